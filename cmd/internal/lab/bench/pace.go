package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/mod/sumdb/tlog"
	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const (
	// realInterval is the time between two readings of a real meter.
	realInterval = 30 * time.Minute
	// halfDay is the number of credited readings that a meter has on average, if it is settled once a day.
	halfDay = 24
	// frozenLeaves is the number of leaves after which the nodes freeze a state.
	frozenLeaves = 1 << 18
	// settledMeters is the number of meters whose settlements are weighed.
	settledMeters = 50
)

// Pace has the cost of meters that each send their own request every half hour, evenly spread, for one node.
type Pace struct {
	Readings   int     `json:"readings"`
	Seconds    float64 `json:"seconds"`
	P99Ms      float64 `json:"p99_ms"`
	FinalP99Ms float64 `json:"final_p99_ms"`
	// For each reading: the leaves and bytes that stay in the journal, and all bytes written.
	Leaves           float64 `json:"leaves_per_reading"`
	Kept             float64 `json:"kept_bytes_per_reading"`
	KeptBySettlement float64 `json:"kept_settlement_bytes_per_reading"`
	Written          float64 `json:"written_bytes_per_reading"`
	// A state is frozen too rarely for a short run, so WrittenInDay adds its image for each time.
	ImageBytes   int64   `json:"image_bytes"`
	WrittenInDay float64 `json:"written_bytes_in_a_day"`
	Credited     int     `json:"credited_readings"`
	Anonymous    int64   `json:"anonymous_bytes"` // the most that a node had

	from, to uint64 // the leaves of that time
}

// pace gives each meter half a day of credited readings, and then sends at the real pace. The agents are processes
// of the program.
func (r rig) pace(ctx context.Context, fail context.CancelCauseFunc) error {
	agents, err := r.cluster.startAgents(ctx, r.config, fail)
	if err != nil {
		return err
	}
	defer stopAll(agents) //nolint:errcheck // their votes are counted
	p := r.newPhase(settleMarket, "r", "pace", settledPerCore)
	p.open = maxOpen
	side, stop := context.WithCancel(ctx)
	defer stop()
	go p.followClosed(side)
	err = p.fill(ctx)
	if stop(); err == nil {
		err = p.sendAtPace(ctx, &r.summary.Life.Pace)
	}
	for i, meter := range p.fleet.ids[:min(len(p.fleet.ids), settledMeters)] {
		e, unsigned := p.signer.Build(&fsm.Settle{Meter: meter}, "0", uint64(i+1), time.Now(), time.Hour)
		if err = cmp.Or(err, unsigned); err == nil {
			_, err = p.watchers[0].Submit(ctx, e)
		}
	}
	return err
}

// fill sends the readings of half a day as fast as they are credited. The last ones have a signature each, so that a
// large state is frozen. Then it waits until the nodes have nothing left to do.
func (p *phase) fill(ctx context.Context) error {
	if err := p.register(ctx); err != nil {
		return err
	}
	for round := range halfDay {
		if (halfDay-round-1)*len(p.fleet.ids) < frozenLeaves && halfDay*len(p.fleet.ids) > frozenLeaves {
			p.fleet.perSignature = 1
		}
		p.config.Progress.Show(fmt.Sprintf("crediting reading %d of %d of each meter", round+1, halfDay))
		requests, err := p.fleet.sign(ctx, p.signer, p.config.Clients, p.config.Batch, 0)
		if err == nil {
			_, err = p.send(ctx, drive{gate: func(ctx context.Context) error { return p.awaitOpen(ctx, p.open) }}, requests)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(p.awaitOpen(ctx, 0), awaitIndex(ctx, p.parties, p.watchers), p.awaitSnapshot(ctx))
}

// awaitSnapshot makes entries until the first node has a snapshot that began after the call, if a state was frozen.
func (p *phase) awaitSnapshot(ctx context.Context) error {
	leaves, err := p.leaves(ctx)
	if err != nil || leaves < frozenLeaves {
		return err
	}
	n := 0
	return poll(ctx, 100*time.Millisecond, func() (bool, error) {
		n++
		err := p.cluster.SubmitAsAdmins(ctx, p.watchers[0], trial.Deposit("treasury", 1, fmt.Sprint("entry ", n)))
		return imageBytes(p.cluster.nodes[0].dir) > int64(len(p.fleet.ids)), cmp.Or(err, errors.New("there is no snapshot of the frozen state"))
	})
}

// imageBytes returns the size of the largest file in a node's snapshots.
func imageBytes(dir string) (most int64) {
	files, _ := filepath.Glob(filepath.Join(dir, "raft", "snapshots", "*[0-9]", "*")) // the pattern is valid
	for _, path := range files {
		if info, err := os.Stat(path); err == nil {
			most = max(most, info.Size())
		}
	}
	return most
}

// sendAtPace sends single readings for the configured time.
func (p *phase) sendAtPace(ctx context.Context, out *Pace) (err error) {
	if out.from, err = awaitFinal(ctx, p.watchers[0]); err != nil {
		return err
	}
	p.config.Progress.Printf("sending at the real pace for %v", p.config.For)
	side, stop := context.WithCancel(ctx)
	defer stop()
	published, sum, before, began := &finality{}, newCounts(), deviceWrites(p.cluster.nodes), time.Now()
	go published.watch(side, p.watchers[p.leader])
	var mu sync.Mutex
	var senders errgroup.Group
	timed, cancel := context.WithTimeout(ctx, p.config.For)
	defer cancel()
	next := 0
	for range wait.Ticks(timed, realInterval/time.Duration(len(p.fleet.ids))) {
		e, err := signTogether(p.signer, []command.Reading{p.fleet.reading(next % len(p.fleet.ids))}, time.Now())
		if next++; err != nil {
			return err
		}
		senders.Go(func() error {
			d := drive{sender: p.sender, single: true, onAccepted: p.count}
			t, err := d.client(ctx, []request{{e.JSON(), 1, 1}})
			mu.Lock()
			defer mu.Unlock()
			sum.add(t)
			out.noteMemory(p.usage(), time.Since(began), p.config.For)
			return err
		})
	}
	err = senders.Wait()
	out.Readings, out.Seconds, out.Credited = sum.accepted, time.Since(began).Seconds(), halfDay*len(p.fleet.ids)
	out.Written = float64(deviceWrites(p.cluster.nodes)-before) / float64(max(sum.accepted, 1)*p.config.Nodes)
	addTo(p.summary.Refused, sum.refused)
	p.summary.Readings, p.summary.Lost = sum.accepted, p.summary.Lost+sum.lost
	final, late := published.latencies(ctx, sum.samples)
	if err = cmp.Or(err, late); err != nil {
		return err
	}
	out.P99Ms = milliseconds(sum.latency.quantile(99))
	out.FinalP99Ms = milliseconds(final.quantile(99))
	out.to, err = awaitFinal(ctx, p.watchers[0])
	return err
}

// noteMemory keeps the most memory of any node in the second half of a run. In the first, nodes may still hold the
// garbage of the burst that filled their state.
func (p *Pace) noteMemory(nodes []usage, after, whole time.Duration) {
	for _, node := range nodes {
		if after >= whole/2 {
			p.Anonymous = max(p.Anonymous, node.anonymous)
		}
	}
}

// weigh computes what stays of the readings, from the journal of a node that has stopped.
func (p *Pace) weigh(dir string) error {
	j, err := journal.OpenReadOnly(filepath.Join(dir, "journal"))
	if err != nil {
		return err
	}
	defer j.Close() //nolint:errcheck // it only reads
	var readings, settlements scale
	err = j.Leaves(p.from, j.Size(), func(i uint64, leaf []byte) error {
		if i < p.to {
			readings.addLeaf(leaf)
		} else if fsm.ReceiptKind(leaf) == fsm.KindSettlement {
			settlements.addLeaf(leaf)
		}
		return nil
	})
	err = cmp.Or(err, j.Outcomes(0, j.OutcomeCount(), func(_ uint64, record []byte) error {
		o, err := fsm.ParseOutcome(record)
		if err == nil && o.Leaf >= p.from && o.Leaf < p.to {
			readings.addOutcome(o, record)
		}
		return err
	}))
	n, perDay := float64(max(p.Readings, 1)), (24*time.Hour).Seconds()/p.Seconds
	p.Leaves, p.Kept, p.KeptBySettlement = float64(p.to-p.from)/n, readings.bytes()/n, settlements.bytes()/float64(max(settlements.cited, 1))
	p.ImageBytes = imageBytes(dir)
	p.WrittenInDay = p.Written*n*perDay + float64(p.ImageBytes)*(24+float64(p.to-p.from)*perDay/frozenLeaves)
	return err
}

// A scale adds up the bytes that records take for good: compressed in blocks as in a sealed segment, with their hashes
// and rows of the index.
type scale struct {
	leaves, outcomes [][]byte
	rows, cited      int
}

func (s *scale) addLeaf(leaf []byte) {
	s.leaves = append(s.leaves, leaf)
	_, body, _ := fsm.ParseReceipt(leaf) // nil for other leaves
	if s.rows += len(fsm.RefsOf(body)); fsm.ReceiptKind(leaf) == fsm.KindSettlement {
		s.cited += len(body.(*fsm.SettlementReceipt).Readings.List)
	}
}

func (s *scale) addOutcome(o *fsm.Outcome, record []byte) {
	s.outcomes, s.rows = append(s.outcomes, record), s.rows+1
	if _, _, reading := o.FirstReading(); reading {
		s.rows++
	}
}

func (s *scale) bytes() float64 {
	const block, row = 256, 25.3
	packer, _ := zstd.NewWriter(nil) // it has no options
	total := len(s.leaves) * 2 * tlog.HashSize
	for _, sequence := range [][][]byte{s.leaves, s.outcomes} {
		for records := range slices.Chunk(sequence, block) {
			total += len(packer.EncodeAll(slices.Concat(records...), nil))
		}
	}
	return float64(total) + row*float64(s.rows)
}
