package cluster

import (
	"context"
	"errors"
	"log/slog"
	"sort"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// epochTotalsEvery is the least time between two looks at new receipts.
	epochTotalsEvery = 100 * time.Millisecond
	// epochTotalsRetry is the pause after a failed read.
	epochTotalsRetry = 30 * time.Second
)

// epochTotals sums the settlements that were paid in the current epoch, and the fees that the treasury
// received. It reads their receipts in the journal, from the beginning of the epoch on. So a restart or a
// snapshot changes no sum, and nodes have equal ones. A journal that it cannot read or parse is a matter
// for the auditor, and leaves the node without these sums while that lasts.
type epochTotals struct {
	leafFollower
	log    *slog.Logger
	newest atomic.Pointer[settledEpoch] // nil until the journal was read, and after an error
}

// settledEpoch has the sums of one epoch.
type settledEpoch struct {
	epoch, count uint64
	volume, fees fsm.Amount // minor units
}

// at returns the sums of the current epoch, unless they are not known yet.
func (t *epochTotals) at(epoch uint64) (settledEpoch, bool) {
	newest := t.newest.Load()
	if newest == nil {
		return settledEpoch{}, false
	}
	if newest.epoch < epoch {
		return settledEpoch{epoch: epoch}, true
	}
	return *newest, true
}

func (t *epochTotals) run(ctx context.Context) {
	failing := false
	for pause(ctx, epochTotalsEvery) {
		changed := t.replica.viewChanged.next()
		// The view comes first, as in the auditor.
		view := t.replica.view.Load()
		if t.replica.journalComplete() {
			if err := t.follow(ctx, view.Epoch(), view.TreeSize()); err != nil && ctx.Err() == nil {
				t.newest.Store(nil)
				if !failing {
					t.log.Error("cannot sum the settlements of the epoch; their metrics are missing until the journal can be read", "error", err)
				}
				failing = true
				pause(ctx, epochTotalsRetry)
				continue
			}
			failing = false
		}
		if !await(ctx, changed) {
			return
		}
	}
}

// follow reads the receipts up to a size of the journal, at which the epoch is the current one.
func (t *epochTotals) follow(ctx context.Context, epoch, size uint64) error {
	sums, known := t.at(epoch)
	if !known {
		start, err := t.startOf(epoch, size)
		if err != nil {
			return err
		}
		t.read, sums.epoch = start, epoch
	}
	err := t.readTo(ctx, size, func(_ uint64, leaf []byte) error {
		if kind := fsm.ReceiptKind(leaf); kind != fsm.KindSettlement && kind != fsm.KindRelease {
			return nil
		}
		_, body, err := fsm.ParseReceipt(leaf)
		if err != nil {
			return err
		}
		switch r := body.(type) {
		case *fsm.SettlementReceipt:
			if r.Status == fsm.StatusHeld && t.epochOf(r.Height) == sums.epoch {
				sums.count++
				sums.volume = sums.volume.AddWrap(r.Gross)
			}
		case *fsm.ReleaseReceipt:
			if !r.Rehearsal && t.epochOf(r.Height) == sums.epoch {
				sums.fees = sums.fees.AddWrap(r.Fee)
			}
		}
		return nil
	})
	if err == nil {
		t.newest.Store(&sums)
	}
	return err
}

func (t *epochTotals) epochOf(height uint64) uint64 {
	return height / t.replica.view.Load().Genesis().EpochBlocks
}

// startOf returns a leaf shortly before the first one of an epoch. It searches by the heights of cuts,
// which follow every leaf soon.
func (t *epochTotals) startOf(epoch, size uint64) (uint64, error) {
	var failed error
	start := sort.Search(int(size), func(i int) bool {
		next := epoch // after the last cut
		err := t.replica.journal.Leaves(uint64(i), size, func(_ uint64, leaf []byte) error {
			if fsm.ReceiptKind(leaf) != fsm.KindCut {
				return nil
			}
			_, body, err := fsm.ParseReceipt(leaf)
			if err != nil {
				return err
			}
			next = t.epochOf(body.(*fsm.CutReceipt).Height)
			return errStopReading
		})
		if err != nil && !errors.Is(err, errStopReading) {
			failed = err
		}
		return next >= epoch
	})
	return uint64(start), failed
}
