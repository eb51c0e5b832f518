package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
)

// noSnapshotBefore begins each reason why no snapshot can be taken yet.
const noSnapshotBefore = "no snapshot before "

// Snapshot implements raft.FSM in constant time. It needs a complete journal, because the
// tail of the snapshot refers to it.
func (r *replica) Snapshot() (raft.FSMSnapshot, error) {
	view, published := r.view.Load(), r.host.newestCheckpoint()
	switch {
	case !r.journalComplete():
		return nil, errors.New(noSnapshotBefore + "the journal is complete")
	case published.Size > view.TreeSize():
		return nil, fmt.Errorf(noSnapshotBefore+"the %d leaves of the newest checkpoint are applied", published.Size)
	}
	r.bases.promote(published.Size)
	if base := r.bases.proven; base.Leaf != 0 && base.Leaf >= published.Size {
		return nil, fmt.Errorf(noSnapshotBefore+"a checkpoint includes leaf %d", base.Leaf)
	}
	return &snapshotWriter{
		base: r.bases.proven, published: published, view: view, journal: r.journal, disk: r.disk, host: r.host, stopping: &r.stopping,
	}, nil
}

// takeSnapshot makes Raft take a snapshot now, and waits for it until ctx ends.
func takeSnapshot(ctx context.Context, r *raft.Raft) error {
	select {
	case err := <-spawn(func() error { return r.Snapshot().Error() }):
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A snapshotWriter writes one view to disk.
type snapshotWriter struct {
	base      snapshot.Base
	published cosign.FinalCheckpoint
	view      *fsm.View
	journal   *journal.Journal
	disk      *diskWatch
	host      snapshotHost
	stopping  *atomic.Bool
}

// Persist implements raft.FSMSnapshot. It syncs the journal first: once the snapshot
// exists, Raft may drop the log entries from which the journal could be written again,
// and the snapshot's tail exists only in the journal.
func (s *snapshotWriter) Persist(sink raft.SnapshotSink) error {
	k, onDisk := sink.(*snapshotSink)
	if onDisk {
		k.own = true
	}
	work := s.disk.beginSteps("sync the journal")
	err := s.journal.SyncWithProgress(work.step)
	work.end()
	file := snapshot.Snapshot{Base: s.base, State: s.view}
	if err == nil {
		file.Chain, file.Evidence, err = s.host.proveBase(s.base, s.published)
	}
	before := (*snapshot.Snapshot).WriteBase
	if err == nil && onDisk && s.base.Leaf != 0 && s.view.Rules() > 1 {
		before, err = (*snapshot.Snapshot).WriteWithoutImage, k.store.writeImage(k.ID(), s.base, s.stopping)
	}
	if err == nil {
		err = writeWithTailReference(yieldingWriter{sink, s.stopping}, &file, before)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write a snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}

// A yieldingWriter yields the processor before each write. Encoding a large state would
// otherwise hold a core for a whole time slice while Apply waits. It gives up when the node stops, because Raft waits
// for its snapshot, and a large one takes longer than a stop may.
type yieldingWriter struct {
	io.Writer
	stopping *atomic.Bool
}

func (y yieldingWriter) Write(b []byte) (int, error) {
	if y.stopping.Load() {
		return 0, context.Canceled
	}
	runtime.Gosched()
	return y.Writer.Write(b)
}

// Release implements raft.FSMSnapshot.
func (s *snapshotWriter) Release() {}

// snapshotBases are the states that this node's snapshots can begin with. Views share
// their common parts with the newest state, so keeping a few costs little more than the
// changes since.
type snapshotBases struct {
	proven   snapshot.Base   // the newest one with a final digest
	unproven []snapshot.Base // the digest is in a receipt that is not final yet
	unstated *fsm.View       // frozen; no receipt contains the digest yet
}

// maxUnproven is how many bases may wait for a final receipt. The oldest becomes final
// first, so it stays. If there are more, the newest takes the place of the last one,
// because it is the best to have once all are final.
const maxUnproven = 2

// observe records the state that an entry froze and the digest that it stated. It reports
// whether there was a digest.
func (b *snapshotBases) observe(r *fsm.Result) (stated bool) {
	if r.Cut == nil {
		return false
	}
	for _, receipt := range r.Receipts {
		cut, ok := receipt.Body.(*fsm.CutReceipt)
		if !ok || cut.Digest == nil || b.unstated == nil {
			continue
		}
		if len(b.unproven) == maxUnproven {
			b.unproven = b.unproven[:maxUnproven-1]
		}
		b.unproven = append(b.unproven, snapshot.Base{View: b.unstated, Digest: cut.Digest.Value, Leaf: receipt.Leaf})
		b.unstated = nil
		stated = true
	}
	if r.Frozen != nil {
		b.unstated = r.Frozen
	}
	return stated
}

// promote makes the newest base proven whose receipt is below the final size.
func (b *snapshotBases) promote(final uint64) {
	for len(b.unproven) > 0 && b.unproven[0].Leaf < final {
		b.proven, b.unproven = b.unproven[0], b.unproven[1:]
	}
}
