package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// The auditor follows the journal, and detects a change of the books or of the ledger.
func TestAuditorFindsWhichSideIsWrong(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	a := &auditor{leafFollower: leafFollower{replica: h.r, share: 1}}
	agrees := func() error { return a.compare(context.Background(), h.view()) }
	h.commands(h.c.deposits("audited", 3)...)
	if err := agrees(); err != nil {
		t.Fatal(err)
	}
	h.commands(h.c.deposits("later", 3)...)
	if err := agrees(); err != nil {
		t.Fatal(err)
	}
	if a.read != h.view().TreeSize() {
		t.Errorf("%d leaves are read of %d", a.read, h.view().TreeSize())
	}
	// Faulty memory has changed the ledger that the auditor reads.
	h.view().Ledger().Post([]treasury.Leg{{From: treasury.External("BLOCK"), To: "payer/city", Amount: fsm.Amount{Lo: 1}}})
	if err := agrees(); err == nil || !strings.Contains(err.Error(), "external/BLOCK has") {
		t.Errorf("a changed ledger: %v", err)
	}
	h.commands(h.c.deposits("last", 1)...) // the state itself was not touched
	if err := agrees(); err != nil {
		t.Fatal(err)
	}
	// The state does not contain this receipt's effect.
	err := a.books.Record(&fsm.ThresholdReceipt{Command: "deposit", Facts: []fsm.Field{
		{Name: "account", Value: "payer/city"}, {Name: "asset", Value: "BLOCK"}, {Name: "amount", Value: "5"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if err := agrees(); err == nil {
		t.Error("a receipt of nothing is not noticed")
	}
}

// Unreadable leaves are a fault of the disk, not of the books: the auditor reports no comparison, and goes on once it
// can read them.
func TestAuditorSeparatesUnreadableFromWrong(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("unreadable", 3)...)
	path := filepath.Join(filepath.Dir(h.r.journal.Files()[0].Path), "leaves", "0000000000.plain")
	flip(t, path, 100)
	synctest.Test(t, func(t *testing.T) {
		results := make(chan error, 100)
		a := &auditor{
			leafFollower: leafFollower{replica: h.r, share: 1}, path: filepath.Join(t.TempDir(), "audited"), every: time.Minute,
			onCompared: func(err error) { results <- err },
		}
		ctx, stop := context.WithCancel(t.Context())
		ended := spawn(func() error { a.run(ctx); return nil })
		sleepInBubble(10*time.Minute + time.Second)
		if len(results) > 0 {
			t.Errorf("reported a comparison: %v", <-results)
		}
		flip(t, path, 100)
		if err := <-results; err != nil {
			t.Errorf("after the repair: %v", err)
		}
		stop()
		<-ended
	})
}

// A node with wrong books stops signing, raises an alarm and still serves reads.
func TestBrokenBooksStopSigning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		c := newCommitteeInMemory(t, 3, func(config *Config) {
			if strings.HasSuffix(config.Dir, "n0") {
				config.Registry = registry
			}
		}).startAll()
		m := c.members[0]
		before := c.must(0, c.deposit("before"))
		c.awaitFinal(0, before[0].Outcome.Receipts[0]+1) // no signature is in progress after this
		m.booksAudited(errors.New("for the test"))
		if err := counted(registry, map[string]float64{"settlement_audit_conservation_failures_total": 1}); err != nil {
			t.Error(err)
		}
		last := m.finality.newestOwn()
		answers := c.must(1, c.deposit("after"))
		c.awaitFinal(0, answers[0].Outcome.Receipts[0]+1) // the two other nodes suffice, and this one publishes
		if now := m.finality.newestOwn(); now != last {
			t.Errorf("it signed %d leaves, and %d before", now, last)
		}
		if alarms := m.Status().LocalAlarms; !slices.Contains(alarms, AlarmBooks) {
			t.Errorf("alarms %v", alarms)
		}
		if _, err := m.Leaf(answers[0].Outcome.Receipts[0]); err != nil {
			t.Error(fmt.Errorf("a receipt cannot be read: %w", err))
		}
	})
}

// newestOwn returns the largest size that this node has signed.
func (f *finality) newestOwn() (size uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, o := range f.ownCosignatures {
		size = max(size, o.checkpoint.Size)
	}
	return size
}

// After a restart the auditor continues with its books, unless they are damaged or those of another journal.
func TestAuditorKeepsItsBooks(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	other := newHistory(t, h.c)
	other.commands(h.c.deposits("elsewhere", 20)...)
	path := filepath.Join(t.TempDir(), "audited")
	run := func(of *history) (resumed uint64, log string) {
		ctx, stop := context.WithCancel(t.Context())
		var logged bytes.Buffer
		a := &auditor{leafFollower: leafFollower{replica: of.r, share: 1}, path: path, every: time.Millisecond, log: slog.New(slog.NewTextHandler(&logged, nil))}
		a.onCompared = func(err error) {
			if resumed = a.saved; err != nil || a.compared.Load() != of.view().TreeSize() {
				t.Errorf("compared %d leaves: %v", a.compared.Load(), err)
			}
			stop()
		}
		a.run(ctx)
		stop()
		return resumed, logged.String()
	}
	for round, before := 0, uint64(0); round < 3; round, before = round+1, h.view().TreeSize() {
		h.commands(h.c.deposits(fmt.Sprint("round ", round), 3)...)
		if resumed, log := run(h); resumed != before || log != "" {
			t.Errorf("continued at %d, want %d: %s", resumed, before, log)
		}
	}
	if resumed, log := run(other); resumed != 0 || !strings.Contains(log, "another journal") {
		t.Errorf("with other books it continued at %d: %s", resumed, log)
	}
	if resumed, log := run(h); resumed != 0 || !strings.Contains(log, "another journal") {
		t.Errorf("with the books of a longer journal it continued at %d: %s", resumed, log)
	}
	if err := os.Truncate(path, 100); err != nil {
		t.Fatal(err)
	}
	if resumed, log := run(other); resumed != 0 || !strings.Contains(log, "corrupt") {
		t.Errorf("with damaged books it continued at %d: %s", resumed, log)
	}
}

func TestFollowersRestDuringADigest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := leafFollower{replica: new(replica), share: leafShare, load: loadMeter{looked: time.Now()}}
		f.replica.digests.running.Add(1)
		time.AfterFunc(900*time.Millisecond, func() { f.replica.digests.running.Add(-1) })
		began := time.Now()
		if f.rest(t.Context(), time.Minute); time.Since(began) != time.Second {
			t.Errorf("it rested for %v, want until its next look after the digest", time.Since(began))
		}
	})
}

// A reader of the journal rests only while the node is busy and nobody waits for it.
func TestFollowersRestOnlyOnABusyNode(t *testing.T) {
	for _, c := range []struct {
		load   time.Duration // between two pauses of 100 ms
		urgent bool
		want   time.Duration
	}{
		{2 * time.Millisecond, false, 0},
		{50 * time.Millisecond, true, 0},
		{50 * time.Millisecond, false, (leafShare - 1) * time.Second},
		{5 * time.Second, false, (leafShare - 1) * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := leafFollower{replica: new(replica), share: leafShare, urgent: func() bool { return c.urgent }, load: loadMeter{looked: time.Now()}}
			go func() {
				for pause(t.Context(), 100*time.Millisecond) {
					end := f.replica.working.begin()
					pause(t.Context(), c.load)
					end()
				}
			}()
			sleepInBubble(time.Second)
			began := time.Now()
			if f.rest(t.Context(), time.Second); time.Since(began) != c.want {
				t.Errorf("%+v: it rested for %v", c, time.Since(began))
			}
		})
	}
}
