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
