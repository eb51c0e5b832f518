package cluster

import (
	"context"
	"errors"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// After a crash the journal lacks its end, and Raft replays the log only under a leader. A node may need that end
// to detect that the leader has another history. It then applies the entries up to its last signature itself: they
// are committed.

// An earlyReplay is shared between that replay and Raft.
type earlyReplay struct {
	mu    sync.Mutex // held while either uses the replica
	ahead uint64     // the last entry that was applied early, or 0 once Raft has passed it
}

// replayEarly waits until it is wanted, and applies the entries up to this node's last signature, unless Raft has done so.
func (n *Node) replayEarly(ctx context.Context) {
	if !await(ctx, n.replayWanted) {
		return
	}
	defer close(n.replayDone)
	early := &n.consensus.early
	early.mu.Lock()
	defer early.mu.Unlock()
	for next := n.replica.index.Load() + 1; next <= n.finality.signer.Applied() && ctx.Err() == nil; next++ {
		var l raft.Log
		if n.raftStore.GetLog(next, &l) != nil {
			return // the store ends the node if it is corrupt
		}
		n.replica.Apply(&l)
		early.ahead = next
	}
}

// A skippingMachine keeps Raft from applying the entries of an early replay again.
type skippingMachine struct {
	raft.BatchingFSM
	*earlyReplay
}

// ApplyBatch implements raft.BatchingFSM. No caller waits for the result of an entry from before the start.
func (m skippingMachine) ApplyBatch(logs []*raft.Log) []any {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, l := range logs {
		if l.Index > m.ahead {
			m.ahead = 0
			return append(make([]any, i), m.BatchingFSM.ApplyBatch(logs[i:])...)
		}
	}
	return make([]any, len(logs))
}

// Snapshot implements raft.FSM. Raft would store a state that is ahead of it under a wrong index.
func (m skippingMachine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ahead > 0 {
		return nil, errors.New(noSnapshotBefore + "Raft has replayed its log")
	}
	return m.BatchingFSM.Snapshot()
}

// Restore implements raft.FSM.
func (m skippingMachine) Restore(source io.ReadCloser) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.BatchingFSM.Restore(source)
	if err == nil {
		m.ahead = 0
	}
	return err
}
