package cluster

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/fsm"
)

// recentBytes limits the entries that are kept in memory for followers that lag a little:
// a few seconds of entries at full speed.
const recentBytes = 16 << 20

// A recentLog is Raft's log with its last entries in memory, so that followers and Apply
// do not have to read recent entries back from disk.
//
// The library has a cache for this, which limits the number of entries, but ours differ a
// thousandfold in size. On the leader that cache also retains more than the entries: each
// one is part of the future that its proposer waited for, and with it the result of
// Apply. This cache copies the entries out and limits their bytes.
type recentLog struct {
	raft.LogStore

	mu    sync.RWMutex
	logs  []raft.Log // without gaps, the oldest first
	bytes int        // of their data
}

// GetLog implements raft.LogStore.
func (r *recentLog) GetLog(index uint64, into *raft.Log) error {
	if r.recall(index, into) {
		return nil
	}
	return r.LogStore.GetLog(index, into)
}

func (r *recentLog) recall(index uint64, into *raft.Log) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if len(r.logs) == 0 || index < r.logs[0].Index || index-r.logs[0].Index >= uint64(len(r.logs)) {
		return false
	}
	*into = r.logs[index-r.logs[0].Index]
	return true
}

// StoreLog implements raft.LogStore.
func (r *recentLog) StoreLog(l *raft.Log) error { return r.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. It caches entries once they are on disk.
func (r *recentLog) StoreLogs(logs []*raft.Log) error {
	if err := r.LogStore.StoreLogs(logs); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range logs {
		if n := len(r.logs); n > 0 && r.logs[n-1].Index+1 != l.Index {
			r.forget()
		}
		r.logs = append(r.logs, *l)
		r.bytes += len(l.Data)
	}
	for len(r.logs) > 0 && r.bytes > recentBytes {
		r.bytes -= len(r.logs[0].Data)
		r.logs[0] = raft.Log{} // the underlying array lives on for a while, but must not retain the data
		r.logs = r.logs[1:]
	}
	return nil
}

// DeleteRange implements raft.LogStore.
func (r *recentLog) DeleteRange(from, to uint64) error {
	r.mu.Lock()
	r.forget()
	r.mu.Unlock()
	return r.LogStore.DeleteRange(from, to)
}

// forget empties the cache. The caller holds the lock.
func (r *recentLog) forget() { r.logs, r.bytes = nil, 0 }

// A guardedLog is the log that Raft uses. After installing a snapshot, Raft deletes
// entries from the front without checking the log.
type guardedLog struct {
	*recentLog
	diverged atomic.Bool // the log belongs to another history than the newest snapshot
	// snapshotEnd is the last entry of the newest snapshot that this run of Raft has stored, or 0.
	snapshotEnd atomic.Uint64
	// floor returns the index of the last entry that this node knows to be applied; nil stands for 0.
	floor func() uint64
	term  func() uint64
	chain *raftguard.Chain // nil in tests without other members
	guard *raftguard.Guard // nil in the same tests
}

// GetLog implements raft.LogStore. An entry that is not the leader's, although it has the same index and term, gets
// a term for which Raft replaces it.
func (g *guardedLog) GetLog(index uint64, into *raft.Log) error {
	err := g.recentLog.GetLog(index, into)
	if err == nil && g.chain.Disputes(index) {
		into.Term = 0
	}
	return err
}

// StoreLog implements raft.LogStore.
func (g *guardedLog) StoreLog(l *raft.Log) error { return g.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (g *guardedLog) StoreLogs(logs []*raft.Log) error {
	if g.guard != nil {
		g.guard.SignEntries(logs)
	}
	if err := g.recentLog.StoreLogs(logs); err != nil {
		return err
	}
	return g.chain.Append(logs)
}

// errApplied refuses to delete applied entries from the end of the log. No honest leader requests that.
var errApplied = errors.New("the leader's entries contradict entries that are applied here")

// DeleteRange implements raft.LogStore. A log that is about to be dropped keeps its
// front: after a crash, the entry at the snapshot's end is the evidence that the log must
// be dropped. Deleting from an empty log does nothing.
func (g *guardedLog) DeleteRange(from, to uint64) error {
	last, err := g.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	if to < last {
		return g.deleteFront(from, g.lastUnneeded(to))
	}
	if g.floor != nil && from <= g.floor() {
		return errApplied
	}
	if g.chain != nil {
		if err := g.chain.Cut(from, g.term()); err != nil {
			return err
		}
	}
	return g.recentLog.DeleteRange(from, to)
}

// maxKeptEntries limits the entries that are kept for a follower after a snapshot, beyond those that Raft keeps.
const maxKeptEntries = 1 << 16

// lastUnneeded returns the last entry, up to an index, that no follower needs to continue from its snapshot.
//
// A follower may still receive the newest snapshot, so its last entry stays too. Once there is a newer snapshot, Raft
// needs the term of that entry from the log to send the entries after it.
func (g *guardedLog) lastUnneeded(index uint64) uint64 {
	if end := g.snapshotEnd.Load(); end > 0 {
		index = min(index, end-1)
	}
	if g.guard == nil {
		return index
	}
	first, needed := g.guard.FirstNeeded()
	if !needed || first > index || index-first >= maxKeptEntries {
		return index
	}
	return max(first, 1) - 1
}

// deleteFront deletes the first entries, except from a log that is about to be dropped.
func (g *guardedLog) deleteFront(from, to uint64) error {
	if to < from || g.diverged.Load() {
		return nil
	}
	if err := g.chain.Shorten(to); err != nil {
		return err
	}
	return g.recentLog.DeleteRange(from, to)
}

// dropFirstEntry makes Raft send a snapshot to a joining node. Otherwise the node would replay a long journal from
// the log before it can cosign. index is the last entry of the newest snapshot.
func (g *guardedLog) dropFirstEntry(index uint64) error {
	first, err := g.FirstIndex()
	if err != nil || first != 1 || index <= first {
		return err
	}
	return g.deleteFront(first, first)
}

// trailingBytes limits the entries that are kept behind a snapshot, for followers that lag. Raft limits their number.
const trailingBytes = 128 << 20

// trim deletes the entries that a snapshot covers, up to its index, except for the newest ones that fit into some bytes.
func (g *guardedLog) trim(index uint64, bytes int) error {
	first, err := g.FirstIndex()
	if err != nil || first == 0 || index < first+uint64(bytes/fsm.MaxEntryBytes) {
		return err
	}
	for at := index; at > first; at-- {
		var l raft.Log
		if err := g.recentLog.GetLog(at, &l); err != nil {
			return nil //nolint:nilerr // a gap after a snapshot of the leader, or the store has ended the node
		}
		if bytes -= len(l.Data); bytes < 0 {
			return g.deleteFront(first, at-1)
		}
	}
	return nil
}
