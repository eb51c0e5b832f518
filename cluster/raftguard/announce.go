package raftguard

import (
	"sync"

	"github.com/hashicorp/raft"
)

// Raft sends the commit index with the next entries, or when its commit timeout has passed. Until then a follower cannot
// apply what it has stored, and if f > 0 it answers no client before that. So the leader announces commits at once.

// An announcer sends the commit index to one follower, beside Raft's pipeline, which would wait for its answers.
type announcer struct {
	due chan struct{} // holds one request, so that several commits share a message

	mu     sync.Mutex
	stored raft.AppendEntriesRequest // up to the last entry that the follower has stored, and without entries
	sent   uint64                    // the commit index that the follower receives in any case
}

// Announce sends the index of the last committed entry to all followers. It never waits, and does nothing unless this
// node leads.
func (t *Transport) Announce(commit uint64) {
	if !t.guard.Committee().confirms() {
		return
	}
	t.committed.Store(commit)
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range t.pipelines {
		p.wake()
	}
}

func (a *announcer) wake() {
	select {
	case a.due <- struct{}{}:
	default:
	}
}

// announce sends commit indexes until the pipeline is closed. A lost one does no harm, because Raft repeats them.
func (p *pipeline) announce() {
	t := p.transport
	for {
		select {
		case <-p.closed:
			return
		case <-p.due:
			m := p.announcement(t.committed.Load())
			if m == nil {
				continue
			}
			t.prepare(string(p.follower), m)
			if _, attached := split(m.Leader); len(attached) > 0 { // otherwise the entry is deleted here
				_ = t.NetworkTransport.AppendEntries(p.follower, p.address, m, new(raft.AppendEntriesResponse))
			}
		}
	}
}

// announcement returns the message with a commit index, or nil if the follower does not need it.
func (a *announcer) announcement(commit uint64) *raft.AppendEntriesRequest {
	a.mu.Lock()
	defer a.mu.Unlock()
	m := a.stored
	if m.LeaderCommitIndex = min(commit, m.PrevLogEntry); m.LeaderCommitIndex <= a.sent {
		return nil
	}
	a.sent = m.LeaderCommitIndex
	return &m
}

// sends records a message of Raft, which has a commit index too.
func (a *announcer) sends(m *raft.AppendEntriesRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sent = max(a.sent, min(m.LeaderCommitIndex, m.PrevLogEntry+uint64(len(m.Entries))))
}

// confirmed records that the follower has stored the entries of a message. They may be committed already.
func (a *announcer) confirmed(m *raft.AppendEntriesRequest) {
	a.mu.Lock()
	a.stored = raft.AppendEntriesRequest{RPCHeader: m.RPCHeader, Term: m.Term, PrevLogEntry: m.PrevLogEntry, PrevLogTerm: m.PrevLogTerm}
	if n := len(m.Entries); n > 0 {
		a.stored.PrevLogEntry, a.stored.PrevLogTerm = m.Entries[n-1].Index, m.Entries[n-1].Term
	}
	a.mu.Unlock()
	a.wake()
}
