package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cluster/internal/priceaudit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	// readAhead is the number of entries that are read and verified before they are
	// applied.
	readAhead = 256
	// progressEvery is the number of leaves between two reports of progress.
	progressEvery = 4_096
)

// errMismatch ends a run after the report has a mismatch.
var errMismatch = errors.New("mismatch")

// An audit is one run.
type audit struct {
	config   Config
	machine  *fsm.Machine
	books    *Books // computed from receipts beside the machine
	prices   priceaudit.Book
	keys     atomic.Pointer[fsm.Keys] // the current keys, for the workers that verify ahead
	report   Report
	compared bool          // whether the journal has reached the checkpoint's size
	reported uint64        // number of leaves at the last report of progress
	owed     chan [32]byte // receives the digest of the last frozen state
	digests  sync.WaitGroup
}

func newAudit(c Config) (*audit, error) {
	machine, err := fsm.New(c.Genesis)
	if err != nil {
		return nil, err
	}
	a := &audit{config: c, machine: machine, books: NewJournalBooks(c.Genesis)}
	if c.Checkpoint != nil {
		a.checkNote(c.Checkpoint)
	}
	if c.Resume != "" && a.report.FirstMismatch == nil {
		if err := a.resume(c.Resume); err != nil {
			return nil, err
		}
	}
	a.keys.Store(a.machine.Keys())
	return a, nil
}

// checkNote reads the checkpoint. Its cosignatures are checked once its size is
// reached, because the committee may change before.
func (a *audit) checkNote(note []byte) {
	cp, err := proof.ReadCheckpoint(note)
	if err != nil {
		_ = a.mismatch(0, nil, nil, "the checkpoint note cannot be read: %v", err)
		return
	}
	if cp.Size == 0 {
		_ = a.mismatch(0, nil, nil, "the checkpoint note is about an empty journal, which no node cosigns")
		return
	}
	a.report.Checkpoint = cp
}

func (a *audit) mismatch(leaf uint64, recorded, computed []byte, format string, args ...any) error {
	reason := fmt.Sprintf(format, args...)
	a.report.FirstMismatch = &Mismatch{Leaf: leaf, Reason: reason, What: reason, Recorded: recorded, Computed: computed}
	return errMismatch
}

// run reads, verifies and applies all entries, in concurrent stages.
func (a *audit) run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	work, inOrder := make(chan *entry, readAhead), make(chan *entry, readAhead)
	group.Go(func() error {
		defer close(work)
		defer close(inOrder)
		return a.read(ctx, work, inOrder)
	})
	for range a.config.Workers {
		group.Go(func() error {
			for e := range work {
				e.prepare(a.keys.Load())
			}
			return nil
		})
	}
	group.Go(func() error { return a.apply(ctx, inOrder) })
	err := group.Wait()
	a.digests.Wait()
	if err != nil && a.report.FirstMismatch == nil {
		return err
	}
	a.summarize()
	return nil
}

// apply applies the entries in order and compares the results.
func (a *audit) apply(ctx context.Context, inOrder <-chan *entry) error {
	for e := range inOrder {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-e.ready:
		}
		if err := a.applyEntry(e); err != nil {
			return err
		}
	}
	// If the reader stopped because of ctx, this is not the end of the journal.
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := a.compareCheckpoint(); err != nil {
		return err
	}
	if !a.compared && a.report.Checkpoint.Size > 0 {
		return a.mismatch(a.report.Leaves, nil, nil, "the journal ends here, but the checkpoint has %d leaves", a.report.Checkpoint.Size)
	}
	return nil
}

// applyEntry applies one entry and compares its leaves.
func (a *audit) applyEntry(e *entry) error {
	if err := a.compareCheckpoint(); err != nil {
		return err
	}
	if err := a.machine.CheckRules(); err != nil {
		return err // nothing is wrong with the journal
	}
	if e.bad != nil {
		leaf := e.leaves[e.badAt]
		if leaf == nil {
			return a.mismatch(e.first+uint64(e.badAt), nil, nil, "it cannot be read: %v", e.bad)
		}
		return a.mismatch(e.first+uint64(e.badAt), leaf, nil, "%s cannot be used: %v", describe(leaf), e.bad)
	}
	result, err := a.replay(e)
	if err != nil {
		return a.mismatch(e.first, e.leaves[0], nil, "%v", err)
	}
	if err := a.compare(e, result); err != nil {
		return err
	}
	for _, r := range result.Receipts {
		if err := a.books.Record(r.Body); err != nil {
			return a.mismatch(r.Leaf, nil, nil, "the %s receipt contradicts the earlier ones: %v", r.Kind, err)
		}
	}
	if leaf, err := a.prices.Record(a.machine, e.parsed, result); err != nil {
		return a.mismatch(leaf, nil, nil, "it contradicts the attested prices: %v", err)
	}
	a.count(e, result)
	if err := a.offerInterim(result); err != nil {
		return err
	}
	if a.config.OnApplied != nil {
		return a.config.OnApplied(a.machine, result)
	}
	return nil
}

// offerInterim calls Config.OnCut if an entry was a cut below the checkpoint.
func (a *audit) offerInterim(result *fsm.Result) error {
	if a.config.OnCut == nil || result.Cut == nil || a.report.Leaves >= a.report.Checkpoint.Size {
		return nil
	}
	return a.config.OnCut(a.report.Leaves, a.machine.View().Root(), a.save)
}

func (a *audit) replay(e *entry) (*fsm.Result, error) {
	if e.parsed == nil {
		result, err := a.machine.ReplayLeaf(e.leaves[0])
		a.keys.Store(a.machine.Keys()) // an era can replace keys
		return result, err
	}
	if a.owed != nil && a.machine.NeedsDigest(e.parsed) {
		a.machine.SupplyDigest(<-a.owed)
	}
	result := a.machine.Apply(e.raw, e.parsed)
	if result.Frozen != nil {
		owed := make(chan [32]byte, 1)
		a.owed = owed
		a.digests.Go(func() { owed <- result.Frozen.Digest() })
	}
	if len(e.parsed.Commands) > 0 {
		a.keys.Store(a.machine.Keys())
	}
	return result, nil
}

// compare reports the first leaf of an entry that differs from the result of applying
// it.
func (a *audit) compare(e *entry, result *fsm.Result) error {
	for i := range max(len(e.leaves), len(result.Leaves)) {
		at := e.first + uint64(i)
		switch {
		case i >= len(result.Leaves):
			return a.mismatch(at, e.leaves[i], nil, "%s is recorded, but applying entry %d does not produce it", describe(e.leaves[i]), result.Number)
		case i >= len(e.leaves):
			return a.mismatch(at, nil, result.Leaves[i], "%s is missing, which applying entry %d produces", describe(result.Leaves[i]), result.Number)
		case !bytes.Equal(e.leaves[i], result.Leaves[i]):
			return a.mismatch(at, e.leaves[i], result.Leaves[i], "%s differs from the result of applying the entry again: %s",
				describe(e.leaves[i]), difference(e.leaves[i], result.Leaves[i]))
		}
	}
	return nil
}

// difference describes the first difference between two leaves.
func difference(recorded, computed []byte) string {
	at := 0
	for at < len(recorded) && at < len(computed) && recorded[at] == computed[at] {
		at++
	}
	around := func(b []byte) []byte { return b[min(max(at-24, 0), len(b)):min(at+24, len(b))] }
	return fmt.Sprintf("from byte %d on, recorded %q, computed %q", at, around(recorded), around(computed))
}

// compareCheckpoint compares the root once the checkpoint's size is reached. It is
// called between entries, since a cut is always at the end of one.
func (a *audit) compareCheckpoint() error {
	cp := a.report.Checkpoint
	if cp.Size == 0 || a.compared || a.report.Leaves < cp.Size {
		return nil
	}
	a.compared = true
	if a.report.Leaves > cp.Size {
		return a.mismatch(cp.Size, nil, nil, "the checkpoint's size lies inside an entry")
	}
	if root := a.machine.View().Root(); root != cp.Root {
		return a.mismatch(cp.Size, nil, nil, "the %d leaves before this one have root %s, but the checkpoint has root %s", cp.Size, root, cp.Root)
	}
	_, cosigners, err := proof.VerifyCheckpoint(a.machine.View().PolicyAt(cp.Size), a.config.Checkpoint)
	if err != nil {
		return a.mismatch(cp.Size, nil, nil, "the checkpoint note does not meet the policy of its size: %v", err)
	}
	if a.report.Cosigners = cosigners; a.config.Save != nil {
		return a.save(a.config.Save)
	}
	return nil
}

func (a *audit) count(e *entry, result *fsm.Result) {
	r := &a.report
	r.Leaves += uint64(len(e.leaves))
	r.Commands += uint64(len(result.Outcomes))
	r.Receipts += uint64(len(result.Receipts))
	if result.Refused {
		r.Refused++
	} else {
		r.Entries++
	}
	if result.Cut != nil {
		r.Cuts++
	}
	if a.config.Progress != nil && r.Leaves-a.reported >= progressEvery {
		a.reported = r.Leaves
		a.config.Progress(r.Leaves, a.config.Source.Size())
	}
}

// summarize fills in the report for the state at the end.
func (a *audit) summarize() {
	v, r := a.machine.View(), &a.report
	r.Root, r.Digest, r.Height, r.Now, r.Alarms = v.Root(), v.Digest(), v.Height(), v.Now(), v.Alarms()
	r.Conserved = v.Conserved() == nil
	r.Books, r.Recomputed, r.NotRecomputed = *a.books, a.prices.Recomputed, a.prices.Apart
	if r.FirstMismatch == nil {
		if err := a.books.CheckState(v); err != nil {
			_ = a.mismatch(r.Leaves, nil, nil, "at the end the ledger disagrees with the receipts: %v", err)
		}
	}
	v.Ledger().Accounts("", func(account treasury.Account) bool {
		amount, negative := account.Balance()
		r.Balances = append(r.Balances, Balance{Account: account.ID, Asset: account.Asset, Amount: amount, Negative: negative})
		return true
	})
	if a.config.Progress != nil {
		a.config.Progress(r.Leaves, a.config.Source.Size())
	}
}
