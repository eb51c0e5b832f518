package cluster

import (
	"errors"
	"fmt"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A replica is the state machine as Raft sees it. It owns the only lock around the state
// and writes the results of entries to the journal.
//
// Raft calls it from one goroutine. The lock separates this goroutine from the backfill,
// which writes to the journal only while the journal is behind the state, and hands it
// back to Apply under the lock.
type replica struct {
	genesis    *genesis.Signed
	journal    *journal.Journal
	disk       *diskWatch
	verifier   verifier
	ownEntries ownEntries
	host       replicaHost

	mu      sync.Mutex
	machine *fsm.Machine
	gap     *journalGap // not nil while the journal is behind the state

	recent      atomic.Pointer[recentTree] // not nil during a gap; for readers, which must not wait for the lock
	view        atomic.Pointer[fsm.View]
	index       atomic.Uint64 // Raft's index of the last applied log entry
	working     stopwatch     // of the time that entries take
	applied     atomic.Int64  // time that the state machine took for the last entry
	digests     digester
	places      places
	viewChanged signal // fires when view has changed
	gapChanged  signal // fires when a gap has opened or closed
	// configurationChanged fires when a configuration of Raft is committed.
	configurationChanged signal
	stopping             atomic.Bool // the node stops, and needs no further snapshot
	failed               atomic.Bool // a write failed, or the rules are unknown; nothing is applied any more

	bases snapshotBases // only Raft's goroutine uses them
}

// A replicaHost is the node around a replica. Its methods run on the goroutine on which
// Raft calls Apply and Restore, except where a comment names another one.
type replicaHost interface {
	snapshotHost
	// fail ends the node.
	fail(error)
	// entryApplied receives every applied entry, in order.
	entryApplied(*appliedEntry)
	// ledgerAudited receives the result of each walk over the whole ledger. It runs on a
	// goroutine of its own, beside Apply.
	ledgerAudited(error)
	// membersChanged saves the members of a new state. An error ends the node.
	membersChanged(*fsm.View) error
	// stateReplaced receives a state that was installed from a snapshot. An error ends
	// the node.
	stateReplaced(*fsm.View) error
}

// An appliedEntry is an entry with its result.
type appliedEntry struct {
	index    uint64 // Raft's
	term     uint64 // Raft's
	raw      []byte
	entry    *fsm.Entry
	result   *fsm.Result
	before   *fsm.View // the state before the entry
	view     *fsm.View
	duration time.Duration // to apply it
}

var _ raft.BatchingFSM = (*replica)(nil)

// errStopped is the result of entries that follow a failed write.
var errStopped = errors.New("the node has stopped applying entries")

func newReplica(g *genesis.Signed, j *journal.Journal, d *diskWatch, v verifier, host replicaHost) (*replica, error) {
	machine, err := fsm.New(g)
	if err != nil {
		return nil, err
	}
	r := &replica{genesis: g, journal: j, disk: d, verifier: v, host: host, machine: machine}
	if r.bases.proven, err = snapshot.GenesisBase(g); err != nil {
		return nil, err
	}
	r.view.Store(machine.View())
	return r, nil
}

// Apply implements raft.FSM.
func (r *replica) Apply(l *raft.Log) any { return r.ApplyBatch([]*raft.Log{l})[0] }

// A decoded entry is a log entry before it is applied.
type decoded struct {
	raw       []byte
	entry     *fsm.Entry // nil if raw does not decode
	staleTerm bool
}

// ApplyBatch implements raft.BatchingFSM. The result of an entry is an *fsm.Result or an
// error, and nil for a configuration entry.
func (r *replica) ApplyBatch(logs []*raft.Log) []any {
	defer r.working.begin()()
	batch := r.decode(logs)
	results := make([]any, len(logs))
	for i, l := range logs {
		switch {
		case l.Type == raft.LogConfiguration:
			r.configurationChanged.fire()
		case l.Type != raft.LogCommand:
		case r.failed.Load():
			results[i] = errStopped
		case batch[i].staleTerm:
			results[i] = errStaleTerm
		default:
			results[i] = r.apply(l, batch[i])
		}
		r.index.Store(l.Index)
		r.places.add(place{l.Index, l.Term, r.view.Load().TreeSize()})
	}
	return results
}

// decode parses a batch and verifies all its signatures together, except those of entries
// that this node built itself.
func (r *replica) decode(logs []*raft.Log) []decoded {
	batch := make([]decoded, len(logs))
	var unverified []*fsm.Command
	for i, l := range logs {
		if l.Type != raft.LogCommand {
			continue
		}
		term, raw := splitLog(l.Data, l.Term)
		d := decoded{raw: raw, staleTerm: term != l.Term}
		if !d.staleTerm {
			if d.entry = r.ownEntries.take(term, raw); d.entry == nil {
				// The state machine records an entry that does not decode.
				if e, err := fsm.DecodeEntry(raw); err == nil {
					d.entry = e
					unverified = append(unverified, e.Commands...)
				}
			}
		}
		batch[i] = d
	}
	r.verifier.verify(r.view.Load().Keys(), unverified)
	return batch
}

// apply applies one entry, writes its results to the journal, and then announces it.
func (r *replica) apply(l *raft.Log, d decoded) any {
	// The digest may still be in progress. Waiting for it does not need the lock.
	var digest *[32]byte
	if r.machine.NeedsDigest(d.entry) {
		digest = r.digests.await()
	}
	r.mu.Lock()
	if digest != nil {
		r.machine.SupplyDigest(*digest)
	}
	began := time.Now()
	result := r.machine.Apply(d.raw, d.entry)
	duration := time.Since(began)
	r.applied.Store(int64(duration))
	view := r.machine.View()
	err := r.writeJournal(result, view)
	r.mu.Unlock()
	if err == nil && view.MembersChanged(r.view.Load()) {
		err = r.host.membersChanged(view)
	}
	if err != nil {
		// A result that is not in the journal must be neither answered nor signed.
		r.failed.Store(true)
		r.host.fail(fmt.Errorf("write entry %d to the journal: %w", result.Number, err))
		return errStopped
	}
	if r.bases.observe(result) {
		r.bases.promote(r.host.newestCheckpoint().Size)
	}
	if result.Frozen != nil {
		r.startDigest(result.Frozen)
	}
	before := r.view.Swap(view)
	r.host.entryApplied(&appliedEntry{
		index: l.Index, term: l.Term, raw: d.raw, entry: d.entry, result: result, before: before, view: view, duration: duration,
	})
	r.viewChanged.fire()
	if err := view.CheckRules(); err != nil {
		r.failed.Store(true)
		r.host.fail(err)
	}
	return result
}

// lastApply returns the time that the state machine took for the last entry.
func (r *replica) lastApply() time.Duration { return time.Duration(r.applied.Load()) }

// startDigest computes the digest of a frozen state beside Apply, and then checks its
// ledger.
func (r *replica) startDigest(frozen *fsm.View) {
	r.digests.start(frozen, func() {
		r.viewChanged.fire() // a leader may hold a cut back until now
		r.host.ledgerAudited(frozen.Conserved())
	})
}

// writeJournal writes an entry's leaves and outcomes. The caller holds the lock.
func (r *replica) writeJournal(result *fsm.Result, view *fsm.View) error {
	if r.gap != nil {
		r.recent.Load().add(result)
		r.gap.add(result, func() *fsm.View { return view })
		return nil
	}
	defer r.disk.begin("write to the journal")()
	return writeResult(r.journal, result)
}

// journalComplete reports whether the journal holds all leaves of the state. It does not wait for the entry that is
// being applied: a gap opens before the view that causes it is stored.
func (r *replica) journalComplete() bool { return r.recent.Load() == nil }

// setGap opens a gap, or closes it with nil. The caller holds the lock.
func (r *replica) setGap(gap *journalGap) {
	r.gap = gap
	if gap == nil {
		r.recent.Store(nil)
		return
	}
	recent := newRecentTree(gap.target.Edge())
	for _, result := range gap.held {
		recent.add(result)
	}
	r.recent.Store(recent)
}

// maxHeldBytes limits the leaves that wait in memory until the journal's gap is filled.
// Beyond the limit they are fetched from peers like the others.
const maxHeldBytes = 32 << 20

// A journalGap is the part that the journal lacks up to a state from a snapshot. While
// there is a gap, only the backfill writes to the journal.
type journalGap struct {
	target *fsm.View        // the journal must be filled up to this state
	held   []*fsm.Result    // of the entries applied since, in order
	before fsm.OutcomeCheck // of the state that the snapshot replaced
	bytes  int
}

// add keeps the result of an entry, or moves the target past it. The caller holds the
// replica's lock.
func (g *journalGap) add(result *fsm.Result, view func() *fsm.View) {
	for _, leaf := range result.Leaves {
		g.bytes += len(leaf)
	}
	g.held = append(g.held, result)
	if g.bytes > maxHeldBytes {
		g.target, g.held, g.bytes = view(), nil, 0
	}
}

// gapTarget returns the state that the journal must be filled up to, or nil.
func (r *replica) gapTarget() *fsm.View {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gap == nil {
		return nil
	}
	return r.gap.target
}

// heldOutcome returns the record of an outcome that waits for the end of the gap, or nil.
func (r *replica) heldOutcome(ordinal uint64) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gap == nil {
		return nil
	}
	held := r.gap.held
	i := sort.Search(len(held), func(i int) bool { return held[i].FirstOrdinal+uint64(len(held[i].Outcomes)) > ordinal })
	if i == len(held) || ordinal < held[i].FirstOrdinal {
		return nil
	}
	return held[i].Outcomes[ordinal-held[i].FirstOrdinal].Record()
}

// gapBeginning returns a check of outcomes that saves reading the journal from its first leaf, if the journal has
// all that precedes it.
func (r *replica) gapBeginning() (check fsm.OutcomeCheck) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gap != nil {
		check = r.gap.before
	}
	return check
}

// closeGap hands the journal back to Apply, if filled is still the gap's target. It
// reports whether the gap is closed.
func (r *replica) closeGap(filled *fsm.View) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gap == nil || r.gap.target != filled {
		return false, nil
	}
	if err := r.writeHeld(); err != nil {
		return false, err
	}
	r.gapChanged.fire()
	return true, nil
}

// writeHeld writes the results that were kept since the target, and closes the gap. The
// caller holds the lock.
func (r *replica) writeHeld() error {
	for _, result := range r.gap.held {
		if err := writeResult(r.journal, result); err != nil {
			return err
		}
	}
	r.setGap(nil)
	return nil
}
