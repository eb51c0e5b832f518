package cluster

import (
	"context"
	"errors"
	"log/slog"
	"sort"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// epochTotalsRetry is the pause after a failed read.
const epochTotalsRetry = 30 * time.Second

// epochTotals sums the settlements that were paid in the current epoch, and the fees that the treasury received. It gets
// the receipts of each applied entry as they are, without decoding. Those before a state from a snapshot it reads in the
// journal, from the beginning of the epoch on. So a restart or a snapshot changes no sum, and nodes have equal ones. A journal
// that it cannot read or parse is a matter for the auditor, and leaves the node without the sums of that epoch while it lasts.
type epochTotals struct {
	leafFollower
	log *slog.Logger

	mu      sync.Mutex
	sums    settledEpoch
	skipped uint64 // leaves under the last snapshot if sums lacks their receipts, or else 0
}

// settledEpoch has the sums of one epoch.
type settledEpoch struct {
	epoch, count uint64
	volume, fees fsm.Amount // minor units
}

// add adds a receipt of the epoch.
func (s *settledEpoch) add(receipt any) {
	switch r := receipt.(type) {
	case *fsm.SettlementReceipt:
		if r.Status == fsm.StatusHeld {
			s.count++
			s.volume = s.volume.AddWrap(r.Gross)
		}
	case *fsm.ReleaseReceipt:
		if !r.Rehearsal {
			s.fees = s.fees.AddWrap(r.Fee)
		}
	}
}

// at returns the sums of the current epoch, unless they are not known yet.
func (t *epochTotals) at(epoch uint64) (settledEpoch, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.skipped > 0 {
		return settledEpoch{}, false
	}
	if t.sums.epoch < epoch {
		return settledEpoch{epoch: epoch}, true
	}
	return t.sums, true
}

// count adds the receipts of an applied entry.
func (t *epochTotals) count(result *fsm.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if result.Epoch > t.sums.epoch {
		t.sums = settledEpoch{epoch: result.Epoch}
		t.skipped = 0
	}
	for _, receipt := range result.Receipts {
		t.sums.add(receipt.Body)
	}
}

// skipTo begins again at a state from a snapshot, which has so many leaves.
func (t *epochTotals) skipTo(epoch, leaves uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sums = settledEpoch{epoch: epoch}
	t.skipped = leaves
}

// run reads the receipts that snapshots have skipped, until ctx ends.
func (t *epochTotals) run(ctx context.Context) {
	failing := false
	for ctx.Err() == nil {
		changed, filled := t.replica.viewChanged.next(), t.replica.gapChanged.next()
		if err := t.addSkipped(ctx); err != nil && ctx.Err() == nil {
			if !failing {
				t.log.Error("cannot sum the settlements of the epoch; their metrics are missing until the journal can be read", "error", err)
			}
			failing = true
			pause(ctx, epochTotalsRetry)
			continue
		}
		failing = false
		select {
		case <-ctx.Done():
		case <-changed:
		case <-filled:
		}
	}
}

// addSkipped completes the sums, if they lack receipts that the journal has.
func (t *epochTotals) addSkipped(ctx context.Context) error {
	t.mu.Lock()
	epoch, skipped := t.sums.epoch, t.skipped
	t.mu.Unlock()
	if skipped == 0 || !t.replica.journalComplete() {
		return nil
	}
	earlier, err := t.readEpoch(ctx, epoch, skipped)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.skipped == skipped { // neither a new epoch nor another snapshot came meanwhile
		t.sums.count += earlier.count
		t.sums.volume = t.sums.volume.AddWrap(earlier.volume)
		t.sums.fees = t.sums.fees.AddWrap(earlier.fees)
		t.skipped = 0
	}
	return nil
}

// readEpoch sums the receipts of an epoch up to a size of the journal.
func (t *epochTotals) readEpoch(ctx context.Context, epoch, size uint64) (sums settledEpoch, err error) {
	if t.read, err = t.startOf(epoch, size); err != nil {
		return sums, err
	}
	err = t.readTo(ctx, size, func(_ uint64, leaf []byte) error {
		if kind := fsm.ReceiptKind(leaf); kind != fsm.KindSettlement && kind != fsm.KindRelease {
			return nil
		}
		_, body, err := fsm.ParseReceipt(leaf)
		if err == nil && t.epochOf(body.(interface{ Head() fsm.ReceiptHead }).Head().Height) == epoch {
			sums.add(body)
		}
		return err
	})
	return sums, err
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
