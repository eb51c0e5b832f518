package outbox

import (
	"context"
	"errors"
	"flag"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

var (
	waveMeters   = flag.Int("wave-meters", 20_000, "meters of each outbox in BenchmarkWave")
	waveOutboxes = flag.Int("wave-outboxes", 4, "outboxes in BenchmarkWave")
)

// wave is a cluster that has settled a reading of each meter. It sends these events as fast as an outbox takes them,
// and accepts new readings at once.
type wave struct {
	*link
	events []api.Event
}

func (w wave) Follow(ctx context.Context, _ client.EventFilter, _ uint64) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		for _, e := range w.events {
			if !yield(e, nil) {
				return
			}
		}
		<-ctx.Done()
		yield(client.Event{}, ctx.Err())
	}
}

func (wave) FinalSize(context.Context) (uint64, error) { return 0, nil }

func (wave) SubmitBatch(_ context.Context, envelopes []envelope.Envelope) []client.Result {
	accepted := api.Outcome{ID: "any", Accepted: true, Leaf: 1 << 40, Result: map[string]string{"first": "energy/1000000000"}}
	return slices.Repeat([]client.Result{{Outcome: accepted}}, len(envelopes))
}

// newWave returns the configuration of an outbox with an accepted reading of each meter, whose cluster is a wave.
func newWave(t testing.TB, meters, perCheckpoint int) Config {
	c := newCommittee(t, 1, func(m *genesis.Market) { m.MaxLiveReadings = 65_536 })
	var ids []string
	for i := range meters {
		ids = append(ids, meterOf(1+i))
	}
	for part := range slices.Chunk(ids, fsm.MaxMetersPerCommand) {
		c.register(part...)
	}
	config := configFor(t, c)
	box := mustOpen(t, config)
	for minute := range 2 { // the first readings become baselines
		var all []Measurement
		for i := range meters {
			all = append(all, measurement(1+i, minute))
		}
		c.attest()
		err := box.Store(all...)
		for more := true; more && err == nil; {
			more, err = box.sendBatch(t.Context())
		}
		c.tick()
		c.tick()
		if err := errors.Join(err, box.applyAll(nil, closedChannel(c.events))); err != nil {
			t.Fatal(err)
		}
		c.events = nil
	}
	box.Close()
	c.attest()
	w := wave{link: config.Cluster.(*link)}
	settlements := slices.DeleteFunc(c.events, func(e api.Event) bool { return e.Kind != fsm.KindSettlement })
	if len(settlements) != meters {
		t.Fatalf("%d of %d readings are settled", len(settlements), meters)
	}
	for part := range slices.Chunk(settlements, perCheckpoint) {
		last := part[len(part)-1].Leaf
		w.events = append(w.events, part...)
		w.events = append(w.events, api.Event{Kind: api.EventCheckpoint, Leaf: last, Checkpoint: &api.Checkpoint{Size: last + 1}})
	}
	config.Cluster = w
	return config
}

func closedChannel(events []api.Event) <-chan api.Event {
	all := make(chan api.Event, len(events))
	for _, e := range events {
		all <- e
	}
	close(all)
	return all
}

// While another writer waits, events are applied in short turns, also those of one checkpoint. No change is lost or repeated.
func TestEventsYieldToOtherWriters(t *testing.T) {
	const meters = 2*shortTurn + 1
	config := newWave(t, meters, meters)
	finals := map[string][]bool{} // by meter
	changes := 0
	config.OnChange = func(s Status) {
		finals[s.Meter] = append(finals[s.Meter], s.Final)
		changes++
	}
	box := mustOpen(t, config)
	box.waiting.Add(1)
	for events := config.Cluster.(wave).events; len(events) > 0; changes = 0 {
		done, err := box.applyFirst(nil, events)
		if err != nil || changes >= 2*shortTurn {
			t.Fatalf("a turn has %d changes: %v", changes, err)
		}
		events = events[done:]
	}
	for i := range meters {
		if got := finals[meterOf(1+i)]; !slices.Equal(got, []bool{false, true}) {
			t.Errorf("meter %d is final: %v", 1+i, got)
		}
	}
}

// BenchmarkWave measures how long new readings take from Store to their acceptance, while the outboxes of one process
// learn that a reading of each meter is settled and final.
func BenchmarkWave(b *testing.B) {
	config := newWave(b, *waveMeters, 5000)
	file, err := os.ReadFile(config.Path)
	if err != nil {
		b.Fatal(err)
	}
	delays := make([][]time.Duration, *waveOutboxes)
	for b.Loop() {
		var all sync.WaitGroup
		for i := range delays {
			own := config
			own.Path = filepath.Join(b.TempDir(), "outbox")
			if err := os.WriteFile(own.Path, file, 0o600); err != nil {
				b.Fatal(err)
			}
			all.Go(func() { delays[i] = append(delays[i], reportDuringWave(b, own)...) })
		}
		all.Wait()
	}
	sorted := slices.Sorted(slices.Values(slices.Concat(delays...)))
	b.ReportMetric(sorted[len(sorted)/2].Seconds()*1000, "p50-ms")
	b.ReportMetric(sorted[len(sorted)*99/100].Seconds()*1000, "p99-ms")
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N**waveMeters**waveOutboxes), "µs/settlement")
}

// reportDuringWave stores some readings five times a second until the wave is over, and returns their delays.
func reportDuringWave(b *testing.B, config Config) (delays []time.Duration) {
	const together = 8
	var final atomic.Int64
	accepted := make(chan struct{}, together)
	config.OnChange = func(s Status) {
		if s.Stage == Accepted {
			accepted <- struct{}{}
		} else if s.Stage == Settled && s.Final {
			final.Add(1)
		}
	}
	box, err := Open(config)
	if err != nil {
		b.Error(err)
		return nil
	}
	defer box.Close()
	ctx, stop := context.WithCancel(b.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		if err := box.Run(ctx); err != nil {
			b.Error(err)
		}
	})
	for round := 0; final.Load() < int64(*waveMeters) && !b.Failed(); round++ {
		began := time.Now()
		var fresh []Measurement
		for i := range together {
			fresh = append(fresh, measurement(1+(round*together+i)%*waveMeters, 2+round))
		}
		if err := box.Store(fresh...); err != nil {
			b.Error(err)
			return nil
		}
		for range together {
			<-accepted
		}
		if round > 0 { // the first one waits for the start of the outbox
			delays = append(delays, time.Since(began))
		}
		_ = wait.Sleep(ctx, 200*time.Millisecond)
	}
	return delays
}

// A faulty node's checkpoint that also has a receipt and an old leaf must not make the outbox repeat it for ever.
func TestCheckpointWithAReceiptEnds(t *testing.T) {
	config := newWave(t, shortTurn, shortTurn)
	events := config.Cluster.(wave).events
	last := &events[len(events)-1]
	last.Receipt, last.Leaf = events[0].Receipt, 0
	final := 0
	config.OnChange = func(s Status) {
		if s.Final {
			final++
		}
	}
	if err := mustOpen(t, config).applyEvents(nil, events); err != nil || final != shortTurn {
		t.Errorf("%d records are final: %v", final, err)
	}
}
