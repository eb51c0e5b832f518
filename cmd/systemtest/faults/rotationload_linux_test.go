//go:build system

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

// Each gateway of the rotation stores so many measurements at a time, with this pause.
const (
	storedAtOnce = 3
	storeEvery   = time.Second
)

// backlog is the number of unsettled measurements at which a meter pauses. A gateway sends one reading of a meter per
// round trip, so on a busy machine it would fall ever further behind a fixed rate.
const backlog = 45

// A roof is a gateway with one meter, in any of the three languages.
type roof struct {
	name          string
	store         func([]outbox.Measurement) error
	allPaid       func() error
	restart       func() // nil if it is a service
	stopMeasuring func()
	fail          func(format string, args ...any)

	mu    sync.Mutex
	since time.Time
	count int // of stored measurements
}

func (s *roof) meter() string { return "roof-" + s.name }

// units returns what the meter has counted since its first measurement.
func (s *roof) units() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return uint64(max(s.count, 1)-1) * step
}

func (s *roof) measure() {
	s.mu.Lock()
	defer s.mu.Unlock()
	var next []outbox.Measurement
	for range storedAtOnce {
		s.count++
		at := s.since.Add(time.Duration(s.count) * interval)
		next = append(next, outbox.Measurement{Market: market, Meter: s.meter(), Register: uint64(s.count) * step, MeasuredAt: at})
	}
	if err := s.store(next); err != nil {
		s.fail("%s cannot store: %v", s.name, err)
	}
}

// startGateways starts the gateway in Go, and those in the other languages that this machine has.
func (r *rotation) startGateways() {
	r.t.Helper()
	r.startGateway("go", r.goGateway)
	for name, find := range map[string]func() ([]string, func(time.Duration) []string, error){"python": python, "nodejs": nodejs} {
		line, _, err := find()
		if err != nil {
			r.t.Logf("SKIPPED: %s: %v", name, err)
			continue
		}
		r.startGateway(name, func(s *roof) { r.libraryGateway(s, line) })
	}
}

// startGateway registers the key and the meter of a gateway, starts it, and lets it measure.
func (r *rotation) startGateway(name string, start func(*roof)) {
	r.t.Helper()
	s := &roof{name: name, since: time.Now().Add(-history).Truncate(time.Second), fail: r.t.Errorf}
	r.must("tallyvault key new --principal sunny --role provider --genesis genesis.json --out " + name + ".key")
	r.must("tallyvault key register " + name + ".json --gateway" + bothAdmins)
	row := fsm.MeterRow{
		Meter: s.meter(), Provider: "sunny", Payer: "city", Capacity: capacity, IntervalMs: interval.Milliseconds(), Decimals: decimals, CountsFrom: 1,
	}
	if err := r.committee.RegisterMeters(r.t.Context(), r.watchers[0], market, []fsm.MeterRow{row}); err != nil {
		r.t.Fatal(err)
	}
	start(s)
	s.stopMeasuring = r.inBackground(func(ctx context.Context) {
		for wait.Sleep(ctx, storeEvery) == nil {
			if s.units() < r.settledUnits()[s.meter()]+backlog*step {
				s.measure()
			}
		}
	})
	r.gateways = append(r.gateways, s)
}

// inBackground runs a function until the result is called, or the test ends.
func (r *rotation) inBackground(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	r.t.Cleanup(stop)
	return stop
}

func (r *rotation) libraryGateway(s *roof, line []string) {
	r.t.Helper()
	p := &program{name: s.name, testbed: r.testbed, line: line, outbox: r.path(s.name + "/outbox"), key: r.path(s.name + ".key")}
	if err := os.Mkdir(r.path(s.name), 0o700); err != nil {
		r.t.Fatal(err)
	}
	s.store = func(next []outbox.Measurement) error {
		_, err := p.run(0, jsonLines(next), "add")
		return err
	}
	if s.name == "nodejs" {
		// No other program may use its outbox, so it reads the meter's file: from the beginning, after each start.
		file, err := os.Create(r.path("nodejs.meter"))
		if err != nil {
			r.t.Fatal(err)
		}
		r.t.Cleanup(func() { _ = file.Close() })
		s.store = func(next []outbox.Measurement) error {
			_, err := file.WriteString(jsonLines(next))
			return err
		}
		line = slices.Concat([]string{"bash", "-c", `exec "$@" < <(exec tail -n +1 -f --pid=$$ "$0")`, file.Name()}, line)
	}
	s.allPaid = func() error {
		r.stopService(s.name)
		if _, err := p.run(0, "", "follow", "--until-done", "--for", "60"); err != nil {
			return err
		}
		rows, err := p.show()
		if i := slices.IndexFunc(rows, func(row shown) bool { return !row.Done || row.Fate != "released" && row.Detail != "baseline" }); i >= 0 {
			return fmt.Errorf("%+v", rows[i])
		}
		return err
	}
	s.measure()
	r.startService(s.name, slices.Concat(line, []string{"run", "--outbox", p.outbox})...)
}

func jsonLines(measurements []outbox.Measurement) string {
	var lines strings.Builder
	for _, m := range measurements {
		fmt.Fprintf(&lines, `{"meter":%q,"register":"%d","measured_at":%d}`+"\n", m.Meter, m.Register, m.MeasuredAt.UnixMilli())
	}
	return lines.String()
}

func (r *rotation) goGateway(s *roof) {
	r.t.Helper()
	box, stop := r.runOutbox()
	s.store = func(next []outbox.Measurement) error { return box.Store(next...) }
	s.restart = func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		stop()
		box, stop = r.runOutbox()
	}
	s.allPaid = func() error {
		for status, err := range box.Statuses("", time.Time{}) {
			if err != nil || !status.Done() || status.Stage != outbox.Paid && status.Stage != outbox.Baseline {
				return errors.Join(err, fmt.Errorf("%+v", status))
			}
		}
		return nil
	}
}

// runOutbox runs the gateway in Go, with the key that its file has now.
func (r *rotation) runOutbox() (box *outbox.Outbox, stop func()) {
	r.t.Helper()
	key, err := keytext.ReadSigningKey(r.path("go.key"))
	if err != nil {
		r.t.Fatal(err)
	}
	nodes, err := client.Dial(client.Config{Genesis: r.committee.Genesis, Key: key, ChainFile: r.path("go.chain")})
	if err != nil {
		r.t.Fatal(err)
	}
	signer := command.Signer{Key: key, Cluster: r.committee.Genesis.Cluster}
	box, err = outbox.Open(outbox.Config{Path: r.path("go.outbox"), Cluster: nodes, Signer: signer, Provider: "sunny"})
	if err != nil {
		r.t.Fatal(err)
	}
	return box, r.inBackground(func(ctx context.Context) {
		defer nodes.Close()
		if err := errors.Join(box.Run(ctx), box.Close()); err != nil {
			r.t.Errorf("the gateway in Go: %v", err)
		}
	})
}
