package cluster

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
)

// A receipt that does not parse costs the sums of the epoch, and is logged once. The sums return when the journal can be read.
func TestDamagedReceiptOmitsEpochTotals(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	ahead := newHistory(t, h.c)
	ahead.commands(h.c.deposits("elsewhere", 3)...)
	var out bytes.Buffer
	totals := &epochTotals{leafFollower: leafFollower{replica: h.r, share: 1}, log: slog.New(slog.NewTextHandler(&out, nil))}
	leaf := []byte(`{"kind":"settlement",`)
	for size := h.r.journal.Size(); size < ahead.view().TreeSize(); size++ {
		if err := h.r.journal.Append(size, [][]byte{leaf}, []tlog.Hash{tlog.RecordHash(leaf)}); err != nil {
			t.Fatal(err)
		}
	}
	readable := h.view()
	totals.skipTo(readable.Epoch(), ahead.view().TreeSize())
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { totals.run(ctx) })
		defer running.Wait()
		defer cancel()
		pause(ctx, 3*epochTotalsRetry)
		if sums, known := totals.at(readable.Epoch()); known {
			t.Errorf("the node still exports %+v", sums)
		}
		totals.skipTo(readable.Epoch(), readable.TreeSize())
		pause(ctx, 2*epochTotalsRetry)
		if _, known := totals.at(readable.Epoch()); !known {
			t.Error("the sums do not return")
		}
	})
	if strings.Count(out.String(), "level=ERROR") != 1 {
		t.Errorf("the log has\n%s", out.String())
	}
}

// Receipts after a snapshot count at once, and the sums are known when those before it are read.
func TestEpochTotalsFollowAppliedEntries(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.cut()
	totals := &epochTotals{leafFollower: leafFollower{replica: h.r, share: 1}}
	epoch := h.view().Epoch()
	receipts := []fsm.Receipt{
		{Body: &fsm.SettlementReceipt{Status: fsm.StatusHeld, Gross: fsm.Amount{Lo: 40}}},
		{Body: &fsm.SettlementReceipt{Status: fsm.StatusReceivable, Gross: fsm.Amount{Lo: 7}}},
		{Body: &fsm.ReleaseReceipt{Fee: fsm.Amount{Lo: 2}}},
		{Body: &fsm.ReleaseReceipt{Fee: fsm.Amount{Lo: 9}, Rehearsal: true}},
	}
	countedOnce := func() {
		t.Helper()
		want := settledEpoch{epoch: epoch, count: 1, volume: fsm.Amount{Lo: 40}, fees: fsm.Amount{Lo: 2}}
		if got, known := totals.at(epoch); !known || got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	totals.count(&fsm.Result{Epoch: epoch, Receipts: receipts})
	countedOnce()

	totals.skipTo(epoch, h.view().TreeSize())
	totals.count(&fsm.Result{Epoch: epoch, Receipts: receipts})
	if got, known := totals.at(epoch); known {
		t.Errorf("%+v without the receipts under the snapshot", got)
	}
	if err := totals.addSkipped(t.Context()); err != nil {
		t.Fatal(err)
	}
	countedOnce()

	totals.skipTo(epoch, h.view().TreeSize())
	epoch++
	totals.count(&fsm.Result{Epoch: epoch, Receipts: receipts})
	countedOnce()
}
