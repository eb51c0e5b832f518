package cluster

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// A snapshotStore gives Raft access to the snapshot files, and keeps the log consistent
// with the newest of them.
//
// A snapshot from the leader replaces everything before it. The library does not touch
// the log then, and that can do harm in two ways (hashicorp/raft issue 697):
//
//   - The log reaches past the snapshot with entries that were never committed. The node
//     then answers with the end of this log, the leader finds none of its own entries
//     there, and sends the same snapshot for ever.
//   - The log ends before the snapshot, perhaps with such entries. If the node leads
//     later, it sends them to others as if they led up to the snapshot.
//
// So a log without the snapshot's last entry is dropped once the snapshot is durable
// (Raft, figure 13, rule 7). Term and vote stay. In the second case this is possible
// while the library runs, because it continues from the snapshot. In the first case the
// library has the end of the log in memory, so Raft is stopped and opened again.
type snapshotStore struct {
	*snapshotFiles
	log      *guardedLog
	replica  *replica
	incoming *incomingSnapshots
	conflict chan struct{} // receives a value when Raft must be reopened

	// restoreErr is the reason why the newest snapshot could not be restored. Raft does
	// not return it to its caller.
	restoreErr error

	taken atomic.Pointer[fsm.View] // the state of this node's own latest snapshot

	mu       sync.Mutex
	verified map[string]*restoredState // states from verified snapshots, by snapshot id
}

func newSnapshotStore(inner *snapshotFiles, log *guardedLog, r *replica, o *incomingSnapshots) *snapshotStore {
	return &snapshotStore{
		snapshotFiles: inner, log: log, replica: r, incoming: o, conflict: make(chan struct{}, 1), verified: map[string]*restoredState{},
	}
}

// fitLog makes the log consistent with the newest snapshot before Raft is opened.
func (s *snapshotStore) fitLog() error {
	index, term, err := s.newestEnd()
	if err != nil {
		return err
	}
	first, err := s.log.FirstIndex()
	if err != nil {
		return fmt.Errorf("read Raft's log: %w", err)
	}
	if first > index+1 {
		return missingSnapshot(first, index)
	}
	fit, err := compareLog(s.log, index, term)
	if err != nil || fit == logFits {
		return err
	}
	return s.dropEntries(fit, index)
}

// newestEnd returns the last entry of the newest snapshot, or zeros if there is none.
func (s *snapshotStore) newestEnd() (index, term uint64, err error) {
	kept, err := s.List()
	if err != nil || len(kept) == 0 {
		return 0, 0, err
	}
	return kept[0].Index, kept[0].Term, nil
}

func missingSnapshot(first, snapshotEnd uint64) error {
	return fmt.Errorf("raft's log begins at entry %d and the newest snapshot ends with entry %d: a snapshot is missing, "+
		"or an older one was put back: %s", first, snapshotEnd, rebuildAdvice)
}

// openChain makes the log, its opened chain and the newest snapshot consistent. Only the chain shows where an empty
// log begins. It is shortened before the log, so openChain completes a compaction that a crash has interrupted.
func (s *snapshotStore) openChain() error {
	index, _, err := s.newestEnd()
	if err != nil {
		return err
	}
	first, err := s.log.FirstIndex()
	if err != nil {
		return fmt.Errorf("read Raft's log: %w", err)
	}
	base := s.log.chain.Base()
	if first == 0 && base > index {
		return missingSnapshot(base+1, index)
	}
	if covered := min(base, index); first != 0 && first <= covered {
		if err := s.log.recentLog.DeleteRange(first, covered); err != nil {
			return fmt.Errorf("complete the compaction of Raft's log: %w", err)
		}
	}
	return s.log.chain.FollowSnapshot(index)
}

// rebuildAdvice is the next step when files belong to different histories.
const rebuildAdvice = "this node must be rebuilt from its peers (replace_node)"

// Relations of a log to a snapshot.
const (
	logFits         = iota
	logBehind       // it ends before the snapshot
	logDiverged     // it reaches past the snapshot with another history
	logDisconnected // it continues right after the snapshot, but its earlier entries do not lead there
)

// compareLog compares a log with a snapshot that ends with the entry of that index and
// term. A log that begins right after the snapshot fits.
func compareLog(log raft.LogStore, index, term uint64) (int, error) {
	first, err := log.FirstIndex()
	if err != nil {
		return 0, fmt.Errorf("read Raft's log: %w", err)
	}
	last, err := log.LastIndex()
	if err != nil {
		return 0, fmt.Errorf("read Raft's log: %w", err)
	}
	if last == 0 || first == index+1 {
		return logFits, nil
	}
	if last < index {
		return logBehind, nil
	}
	var l raft.Log
	err = log.GetLog(index, &l)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return 0, fmt.Errorf("read entry %d of Raft's log: %w", index, err)
	}
	switch {
	case err == nil && l.Term == term:
		return logFits, nil
	case err != nil && log.GetLog(index+1, &l) == nil:
		return logDisconnected, nil
	}
	return logDiverged, nil
}

// dropEntries deletes the entries that do not fit a snapshot with that last index.
func (s *snapshotStore) dropEntries(fit int, index uint64) error {
	first, err := s.log.FirstIndex()
	if err != nil {
		return fmt.Errorf("read Raft's log: %w", err)
	}
	last, err := s.log.LastIndex()
	if err != nil {
		return fmt.Errorf("read Raft's log: %w", err)
	}
	if fit == logDisconnected {
		last = index
	}
	err = s.log.chain.Replace(index, func() error { return s.log.recentLog.DeleteRange(first, last) })
	if err != nil {
		return fmt.Errorf("drop entries %d to %d, which the snapshot replaces, from Raft's log: %w", first, last, err)
	}
	return nil
}

// withActiveVoters gives each active member of a state its vote in the configuration of Raft beside it. Raft may do so only
// a few entries later. Until it removes a replaced member too, the configuration is the one between the two changes, whose
// majorities overlap with those before and after it. So every node can check the configuration that a leader sends.
func withActiveVoters(c raft.Configuration, view *fsm.View) raft.Configuration {
	c = c.Clone()
	for _, m := range view.Members() {
		if m.Standing() != fsm.Active {
			continue
		}
		if i := slices.IndexFunc(c.Servers, func(s raft.Server) bool { return string(s.ID) == m.Name }); i >= 0 {
			c.Servers[i].Suffrage = raft.Voter
		} else {
			c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(m.Name), Address: raft.ServerAddress(m.Name)})
		}
	}
	return c
}

// Snapshot implements raft.FSM.
func (m stateMachine) Snapshot() (raft.FSMSnapshot, error) {
	taken, err := m.replica.Snapshot()
	if w, ok := taken.(*snapshotWriter); ok {
		m.snapshots.taken.Store(w.view)
	}
	return taken, err
}

// Create implements raft.SnapshotStore.
func (s *snapshotStore) Create(
	version raft.SnapshotVersion, index, term uint64, servers raft.Configuration, serversIndex uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	if view := s.taken.Load(); view != nil && index <= s.replica.index.Load() { // another node's snapshot is ahead
		servers = withActiveVoters(servers, view)
	}
	inner, err := s.snapshotFiles.Create(version, index, term, servers, serversIndex, t)
	if err != nil {
		return nil, err
	}
	return &snapshotSink{SnapshotSink: inner, store: s, index: index, term: term, servers: servers.Servers}, nil
}

// Open implements raft.SnapshotStore.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, source, err := s.snapshotFiles.Open(id)
	if err == nil {
		meta, source, err = s.completeTail(meta, source)
	}
	if err != nil {
		s.restoreErr = &DamagedSnapshotError{s.path(id), err}
		return nil, nil, err
	}
	return meta, &openSnapshot{source, meta.Index, meta.Term, id, meta.Configuration.Servers}, nil
}

// An openSnapshot carries the Raft index and term of its state, which Raft does not pass
// to the state machine.
type openSnapshot struct {
	io.ReadCloser
	index, term uint64
	id          string
	servers     []raft.Server
}

// rememberVerified keeps the state of a verified snapshot until Raft restores it.
func (s *snapshotStore) rememberVerified(id string, x *restoredState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.verified) // Raft never restored an earlier one
	s.verified[id] = x
}

func (s *snapshotStore) takeVerified(id string) *restoredState {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.verified[id]
	delete(s.verified, id)
	return x
}

// Restore implements raft.FSM. Raft may be reopened only after the state is installed:
// until then the leader waits for the answer, and without it would send the snapshot
// again.
func (m stateMachine) Restore(source io.ReadCloser) error {
	if w, ok := source.(raft.ReadCloserWrapper); ok {
		source = w.WrappedReadCloser()
	}
	opened, ok := source.(*openSnapshot)
	if !ok {
		return errors.New("restore: a snapshot that did not come from this node's store")
	}
	var err error
	if x := m.snapshots.takeVerified(opened.id); x != nil {
		err = m.install(x)
	} else {
		err = m.replica.Restore(source)
	}
	if err == nil && m.snapshots.log.guard != nil {
		err = checkServerNames(m.view.Load(), opened.servers)
	}
	if err != nil {
		m.snapshots.restoreErr = &DamagedSnapshotError{m.snapshots.path(opened.id), err}
		return err
	}
	m.index.Store(opened.index)
	m.places.restart(place{opened.index, opened.term, m.view.Load().TreeSize()})
	if m.snapshots.log.diverged.Load() {
		offer(m.snapshots.conflict, struct{}{})
	}
	return nil
}
