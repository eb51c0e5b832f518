//go:build system && linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Two gateways in other languages measure for twelve hours without a network.
const (
	offline     = 12 * time.Hour
	halfHour    = 30 * time.Minute
	later       = 2 // half-hours that are measured when the disk is lost
	room        = 4 // pending readings of a meter
	drillWithin = 4 * time.Minute
	wrongBy     = 3 * time.Hour
)

// drill is a testbed with the example programs.
type drill struct {
	*testbed
	programs []*program
	since    time.Time
}

func newDrill(t *testing.T, meters int) *drill {
	t.Helper()
	r := newTestbedOn(t, nil, nil, func(g *genesis.Genesis) {
		row := &g.Markets[0]
		row.MaxPendingPerMeter, row.DisputeWindowBlocks = room, 3
	})
	d := &drill{testbed: r, since: time.Now().Add(-offline - (later+1)*halfHour).Truncate(time.Millisecond)}
	for name, find := range map[string]func() ([]string, func(time.Duration) []string, error){"python": python, "nodejs": nodejs} {
		line, askew, err := find()
		if err != nil {
			t.Logf("SKIPPED: %s: %v", name, err)
			continue
		}
		p := &program{name: name, testbed: r, line: line, withClock: askew, measured: map[measured]uint64{}}
		p.outbox, p.key = filepath.Join(r.dir, name, "outbox"), filepath.Join(r.dir, name+".key")
		d.register(p, meters)
		d.programs = append(d.programs, p)
	}
	if len(d.programs) == 0 {
		t.Skip("SKIPPED: neither python3 with the package cryptography nor node")
	}
	return d
}

// register registers a program's provider and meters.
func (d *drill) register(p *program, meters int) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), readyWithin)
	defer cancel()
	who, err := d.committee.RegisterParties(ctx, d.watchers[0], p.name)
	if err != nil {
		d.t.Fatal(err)
	}
	d.writeKey(p.key, who.Key)
	if err := os.Mkdir(filepath.Dir(p.outbox), 0o700); err != nil {
		d.t.Fatal(err)
	}
	var rows []fsm.MeterRow
	for m := range meters {
		name := fmt.Sprintf("%s-%s-%03d", p.name, who.Suffix, m)
		p.meters = append(p.meters, name)
		rows = append(rows, fsm.MeterRow{
			Meter: name, Provider: who.Provider, Payer: who.Payer, Capacity: capacity, IntervalMs: halfHour.Milliseconds(), Decimals: decimals, CountsFrom: 1,
		})
	}
	if err := d.committee.RegisterMeters(ctx, d.watchers[0], market, rows); err != nil {
		d.t.Fatal(err)
	}
}

// start runs do for all programs at once. The result waits for them.
func (d *drill) begin(what string, do func(p *program) error) (wait func()) {
	began := time.Now()
	var group errgroup.Group
	for _, p := range d.programs {
		group.Go(func() error { return do(p) })
	}
	return func() {
		d.t.Helper()
		if err := group.Wait(); err != nil {
			d.t.Fatalf("%s: %v", what, err)
		}
		d.t.Logf("%s: %v", what, time.Since(began).Round(10*time.Millisecond))
	}
}

func (d *drill) each(what string, do func(p *program) error) {
	d.t.Helper()
	d.begin(what, do)()
}

// accepted returns how many readings the market has accepted, or 0 if no node answers.
func (d *drill) accepted() int {
	for _, w := range d.watchers {
		ctx, cancel := context.WithTimeout(context.Background(), answerWithin)
		var list api.Markets
		err := w.Get(ctx, "/v1/markets", nil, &list)
		cancel()
		if err == nil && len(list.Markets) == 1 {
			return int(list.Markets[0].LastReading)
		}
	}
	return 0
}

// Gateways in Python and Node.js deliver everything that they measured while no node
// could be reached. Gateways and nodes are killed meanwhile, the market is full, clocks
// are wrong, and the gateways' disks are lost. No measurement is lost, and none counts
// twice.
func TestExamplePrograms(t *testing.T) {
	requireFull(t)
	const meters = 200
	d := newDrill(t, meters)
	const halfHours = int(offline / halfHour)
	for _, n := range d.nodes {
		n.Kill()
	}
	d.each("twelve hours are stored", func(p *program) error { return p.measure(0, halfHours, d.since) })
	d.each("no node is there", func(p *program) error {
		_, err := p.run(3, "", "send", "--for", "1")
		return err
	})
	for _, n := range d.nodes {
		n.start()
	}
	d.ready()
	total := len(d.programs) * meters * halfHours
	full := len(d.programs) * meters * room
	d.each("killed while sending", func(p *program) error {
		return p.killed(p.line, func() bool { return d.accepted() >= full/3 }, "send", "--for", "600")
	})
	d.each("the market is full", func(p *program) error {
		var err error
		for range drillWithin / (5 * time.Second) {
			if _, err := p.run(3, "", "send", "--for", "5"); err != nil {
				return err
			}
			if err = p.checkWaiting(); err == nil {
				return nil
			}
		}
		return err
	})
	attesting, quiet := context.WithCancel(context.Background())
	var oracles errgroup.Group
	d.attest(attesting, &oracles)
	t.Cleanup(func() {
		quiet()
		_ = oracles.Wait()
	})
	wait := d.begin("sent, while the leader is killed", func(p *program) error {
		_, err := p.run(0, "", "send", "--for", "600")
		return err
	})
	d.awaitAccepted(full + (total-full)/4)
	leader := d.leader()
	leader.Kill()
	d.awaitAccepted(full + (total-full)/2)
	leader.start()
	wait()
	d.ready()
	d.each("followed to the final outcome", (*program).follow)
	d.each("receipts", (*program).receipt)
	d.each("positions", (*program).position)
	d.each("an impostor", d.impostor)
	d.each("a wrong clock, and the disk is lost", func(p *program) error { return d.loseDisk(p, halfHours, total) })
	d.verifyExamples()
}

func (d *drill) awaitAccepted(n int) {
	d.t.Helper()
	rig.AwaitWithin(d.t, drillWithin, fmt.Sprintf("%d readings are accepted", n), func() error {
		if have := d.accepted(); have < n {
			return fmt.Errorf("%d are", have)
		}
		return nil
	})
}

// impostor runs a server that repeats a node's description of itself, but has another TLS
// key. A program must not send it anything.
func (d *drill) impostor(p *program) error {
	nodes, err := d.watchers[0].GetBytes(context.Background(), "/v1/nodes", nil)
	if err != nil {
		return err
	}
	var told atomic.Int64
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/nodes" || r.Header.Get("Authorization") != "" {
			told.Add(1)
		}
		_, _ = w.Write(nodes)
	}))
	defer server.Close()
	out, err := p.run(3, "", "get", "/v1/meters", "--node", server.URL)
	if err == nil && told.Load() > 0 {
		err = fmt.Errorf("%s trusted an impostor", p.name)
	}
	if err == nil {
		// The same request to the node itself succeeds.
		out, err = p.run(0, "", "get", "/v1/meters?meter="+p.meters[0], "--node", d.committee.URLs[0])
	}
	if err == nil && !strings.Contains(out, p.meters[0]) {
		err = fmt.Errorf("%s reads %s", p.name, out)
	}
	return err
}

// loseDisk sends with a clock that is ahead, and loses the outbox when some readings have
// arrived. Then it stores again what the meters still remember, and sends with a clock
// that is behind.
func (d *drill) loseDisk(p *program, halfHours, before int) error {
	if err := p.measure(halfHours, later, d.since); err != nil {
		return err
	}
	err := p.killed(p.withClock(wrongBy), func() bool { return d.accepted() > before }, "send", "--for", "600")
	if err != nil && !errors.Is(err, errEnded) { // a fast program has sent everything
		return err
	}
	dir := filepath.Dir(p.outbox)
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	if err := p.measure(halfHours-1, later+1, d.since); err != nil {
		return err
	}
	if _, err := p.runAs(p.withClock(-wrongBy), 0, "", "send", "--for", "280"); err != nil {
		return err
	}
	rows, err := p.show()
	for _, row := range rows {
		known := row.Fate == "refused" && row.Code == string(fsm.SettlementConflict) && strings.Contains(row.Detail, "closed")
		if err == nil && row.Fate != "accepted" && !known {
			err = fmt.Errorf("%s: reading %d of %s is %s %s %s", p.name, row.Seq, row.Meter, row.Fate, row.Code, row.Detail)
		}
	}
	return err
}

// verifyExamples stops the nodes, counts the measurements in every journal, and has every
// program verify the receipts offline.
func (d *drill) verifyExamples() {
	d.t.Helper()
	d.checkDigests()
	d.audit(d.count)
	for _, reader := range d.programs {
		for _, p := range d.programs {
			args := []string{"--genesis", d.committee.File, "--chain", p.chainFile(), p.receiptFile(0), p.receiptFile(1)}
			if out, err := reader.run(0, "", "verify", args...); err != nil || strings.Count(out, ": verified, leaf ") != 2 {
				d.t.Errorf("%s verifies receipts of %s: %v\n%s", reader.name, p.name, err, out)
			}
		}
		own := reader.receiptFile(1)
		if out := d.runTallyvault("receipt", "verify", "--policy", d.policyFile(), own); !strings.Contains(out, "1 verified, 0 refused") {
			d.t.Errorf("tallyvault verifies a receipt of %s: %s", reader.name, out)
		}
	}
}

func (d *drill) policyFile() string {
	d.t.Helper()
	file := filepath.Join(d.dir, "policy")
	if err := os.WriteFile(file, d.committee.Genesis.Policy().Format(), 0o600); err != nil {
		d.t.Fatal(err)
	}
	return file
}

// count checks that a journal has accepted each measurement once and no other, and that
// some were refused meanwhile because of clocks and full markets.
func (d *drill) count(dir string) error {
	j, err := journal.OpenReadOnly(dir)
	if err != nil {
		return err
	}
	defer j.Close()
	taken, refused, next := map[measured][]uint64{}, map[fsm.Code]int{}, uint64(0)
	err = j.Leaves(0, j.Size(), func(_ uint64, leaf []byte) error {
		if leaf[0] != fsm.LeafCommand {
			return nil
		}
		record, err := j.Outcome(next)
		if err != nil {
			return err
		}
		next++
		c, err := fsm.ParseFrame(leaf[1:])
		if err != nil {
			return err
		}
		o, err := fsm.ParseOutcome(record)
		if err != nil {
			return err
		}
		for _, r := range c.AcceptedReadings(o) {
			at := measured{r.Meter, r.MeasuredAt}
			taken[at] = append(taken[at], r.Register)
		}
		for _, kind := range o.RefusedReadings() {
			refused[kind.Code] += len(kind.Positions)
		}
		if o.Refusal != nil {
			refused[o.Refusal.Code] += len(c.Readings())
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, p := range d.programs {
		for at, register := range p.measured {
			if got := taken[at]; len(got) != 1 || got[0] != register {
				return fmt.Errorf("meter %s at %d has the registers %v, want %d once", at.meter, at.at, got, register)
			}
			delete(taken, at)
		}
	}
	if len(taken) > 0 {
		return fmt.Errorf("%d readings that no meter measured", len(taken))
	}
	for _, code := range []fsm.Code{fsm.TimestampSkew, fsm.LimitExceeded} {
		if refused[code] == 0 {
			return fmt.Errorf("no reading was refused with %s: %v", code, refused)
		}
	}
	d.t.Logf("refused meanwhile: %v", refused)
	return nil
}
