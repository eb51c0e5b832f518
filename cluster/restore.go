package cluster

import (
	"errors"
	"fmt"
	"io"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A snapshotHost supplies the facts that snapshots need and the replicated state does not
// contain.
type snapshotHost interface {
	// newestCheckpoint returns the newest checkpoint with k cosignatures.
	newestCheckpoint() cosign.FinalCheckpoint
	// lastSigned returns the checkpoint that this node signed last. While a snapshot from
	// the leader is received, it runs on Raft's main goroutine, beside Apply.
	lastSigned() proof.Checkpoint
	// proveBase proves a base under a published checkpoint. It runs on Raft's snapshot
	// goroutine, beside Apply.
	proveBase(base snapshot.Base, under cosign.FinalCheckpoint) (chain, evidence []byte, err error)
	// fetchProof fetches a proof that the tree of size leaves continues the one of old
	// leaves. holds verifies it. It runs on the same goroutines as lastSigned.
	fetchProof(size, old uint64, holds func(tlog.TreeProof) error) error
	// checkPlace returns an error unless other members confirm that there were so many leaves
	// after an entry of Raft's log, which has that term.
	checkPlace(place) error
}

// restoredState is a state that was verified from a snapshot but is not installed yet.
type restoredState struct {
	machine *fsm.Machine
	bases   snapshotBases
	gap     *journalGap // the part that neither the journal nor the snapshot contains
}

// readSnapshot verifies a snapshot. A foreign one comes from another node and must not
// end before anything that this node has signed or applied.
func (r *replica) readSnapshot(source io.Reader, foreign bool) (*restoredState, error) {
	x := &restoredState{}
	lacks := false
	receiver := snapshot.Receiver{
		Genesis: r.genesis, Verify: r.verifier.verify, FetchProof: r.proveContinuation, Installed: !foreign,
		KnownTrees: func(size uint64) ([]proof.Checkpoint, error) {
			lacks = r.journalEndsBefore(size)
			return r.knownTrees(size, foreign)
		},
		OnApplied: func(result *fsm.Result, m *fsm.Machine) {
			x.bases.observe(result)
			if !lacks {
				return
			}
			if x.gap == nil {
				x.gap = &journalGap{}
			}
			x.gap.add(result, m.View)
		},
	}
	got, err := receiver.Read(source)
	if err != nil {
		return nil, err
	}
	x.machine, x.bases.proven = got.Machine, got.Base
	switch view := got.Machine.View(); {
	case x.gap != nil && x.gap.target == nil:
		x.gap.target = got.Base.View
	case x.gap == nil && (lacks || r.journal.OutcomeCount() < view.Commands()):
		x.gap = &journalGap{target: view}
	}
	return x, nil
}

// journalEndsBefore reports whether the journal ends before that size, or has a gap.
func (r *replica) journalEndsBefore(size uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.gap != nil || r.journal.Size() < size
}

// knownTrees returns the trees that this node knows itself. A snapshot of size leaves
// must continue them.
func (r *replica) knownTrees(size uint64, foreign bool) ([]proof.Checkpoint, error) {
	// This node computed the journal's leaves before it was restarted.
	at := min(size, r.journal.Size())
	root, err := r.journal.ProvenTree().Root(at)
	if err != nil {
		return nil, fmt.Errorf("root of the journal at %d: %w", at, err)
	}
	known := []proof.Checkpoint{{Size: at, Root: root}}
	view := r.view.Load()
	for what, k := range map[string]proof.Checkpoint{
		"signed": r.host.lastSigned(), "applied": {Size: view.TreeSize(), Root: view.Root()},
	} {
		switch {
		case k.Size <= size:
			known = append(known, k)
		case foreign:
			return nil, &snapshot.Error{Part: snapshot.PartHistory, Err: fmt.Errorf("it ends with %d leaves, and %d are %s here", size, k.Size, what)}
		}
		// A node's own newest snapshot is older than its last signature.
	}
	return known, nil
}

// proveContinuation takes a proof from this node's journal, or fetches it from peers.
func (r *replica) proveContinuation(size, old uint64, holds func(tlog.TreeProof) error) error {
	path, err := r.journal.ProvenTree().ProveTree(size, old)
	if _, short := errors.AsType[*journal.RangeError](err); short {
		return r.host.fetchProof(size, old, holds)
	}
	if err != nil {
		return err
	}
	return holds(path)
}

// Restore implements raft.FSM: it replaces the whole state by that of a snapshot of this
// node. A snapshot that cannot be read changes nothing.
func (r *replica) Restore(source io.ReadCloser) error {
	x, err := r.readSnapshot(source, false)
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	return r.install(x)
}

// install replaces the state by one that was verified from a snapshot.
func (r *replica) install(x *restoredState) error {
	view := x.machine.View()
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.connectJournal(x, view)
	if err == nil {
		r.machine, r.bases = x.machine, x.bases
		r.digests.pending = nil
		if frozen := r.bases.unstated; frozen != nil {
			r.startDigest(frozen)
		}
		r.view.Store(view)
		err = r.host.stateReplaced(view)
	}
	if err != nil {
		r.failed.Store(true)
		r.host.fail(err)
		return err
	}
	r.viewChanged.fire()
	r.gapChanged.fire() // after the view, which those who wake read without the lock
	return nil
}

// connectJournal checks that the journal matches the restored state. If the journal is
// shorter but reaches to the leaves in the snapshot, these are appended; otherwise a gap
// opens. The caller holds the lock.
func (r *replica) connectJournal(x *restoredState, view *fsm.View) error {
	if x.gap != nil {
		x.gap.before = r.view.Load().OutcomeCheck()
		r.setGap(x.gap)
		if t := r.gap.target; r.journal.Size() < t.TreeSize() || r.journal.OutcomeCount() < t.Commands() {
			return nil
		}
		if err := r.writeHeld(); err != nil {
			return fmt.Errorf("restore: write the snapshot's leaves to the journal: %w", err)
		}
	}
	root, err := r.journal.ProvenTree().Root(view.TreeSize())
	if err != nil {
		return fmt.Errorf("restore: root of the journal at %d: %w", view.TreeSize(), err)
	}
	if root != view.Root() {
		return fmt.Errorf("restore: the snapshot and the journal have different roots at %d leaves", view.TreeSize())
	}
	return nil
}
