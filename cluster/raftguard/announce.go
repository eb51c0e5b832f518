package raftguard

import (
	"sync"

	"github.com/hashicorp/raft"
)

// Raft sends the commit index with the next entries, or when its commit timeout has passed. Until then a follower cannot
// apply what it has stored: it cosigns no cut, and if f > 0 it answers no client. So the leader announces commits at once.
//
// An announcement travels in the pipeline, behind the entries that it commits. So it waits for no answer, neither to
// these entries nor to the announcement before it.

// An announcer knows the commit index that one follower lacks.
type announcer struct {
	due chan struct{} // holds one request, so that several commits share a message

	mu   sync.Mutex
	end  raft.AppendEntriesRequest // a message without entries that follows the last one sent
	sent uint64                    // the commit index that the follower receives in any case
	// own has the announcements that are not answered yet. Raft receives only their failures, and then sends again.
	own map[*raft.AppendEntriesRequest]struct{}
}

func newAnnouncer() announcer {
	return announcer{due: make(chan struct{}, 1), own: map[*raft.AppendEntriesRequest]struct{}{}}
}

// Announce sends the index of the last committed entry to all followers. It never waits, and does nothing unless this
// node leads.
func (t *Transport) Announce(commit uint64) {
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

// announce sends commit indexes until the pipeline is closed.
func (p *pipeline) announce() {
	for {
		select {
		case <-p.closed:
			return
		case <-p.due:
		}
		if !p.takeTurn() {
			return
		}
		p.announceCommit()
		p.endTurn()
	}
}

// announceCommit sends the commit index if the follower lacks it. The caller has the turn.
func (p *pipeline) announceCommit() {
	t := p.transport
	m := p.announcement(t.committed.Load())
	// The term is read after the index. The commit of a later leader says nothing about the entries of this one.
	if m == nil || m.Term != t.guard.Term() {
		return
	}
	t.prepare(string(p.follower), m)
	if _, attached := split(m.Leader); len(attached) == 0 && t.guard.Committee().confirms() {
		return // the entry is deleted here
	}
	p.sendsOwn(m)
	p.last = lastMessageOf(m)
	_, _ = p.AppendPipeline.AppendEntries(m, new(raft.AppendEntriesResponse))
}

// announcement returns the message with a commit index, or nil if the follower does not need it.
func (a *announcer) announcement(commit uint64) *raft.AppendEntriesRequest {
	a.mu.Lock()
	defer a.mu.Unlock()
	m := a.end
	m.LeaderCommitIndex = min(commit, m.PrevLogEntry)
	if m.LeaderCommitIndex <= a.sent {
		return nil
	}
	return &m
}

// sendsOwn records an announcement.
func (a *announcer) sendsOwn(m *raft.AppendEntriesRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sent = m.LeaderCommitIndex
	a.own[m] = struct{}{}
}

// answersOwn reports whether an answered message is an announcement, and forgets it.
func (a *announcer) answersOwn(m *raft.AppendEntriesRequest) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, own := a.own[m]
	delete(a.own, m)
	return own
}

// sends records a message of Raft, which has a commit index too. Its entries may be committed since Raft has made it.
func (a *announcer) sends(m *raft.AppendEntriesRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.end = raft.AppendEntriesRequest{RPCHeader: m.RPCHeader, Term: m.Term, PrevLogEntry: m.PrevLogEntry, PrevLogTerm: m.PrevLogTerm}
	if n := len(m.Entries); n > 0 {
		a.end.PrevLogEntry = m.Entries[n-1].Index
		a.end.PrevLogTerm = m.Entries[n-1].Term
	}
	a.sent = max(a.sent, min(m.LeaderCommitIndex, a.end.PrevLogEntry))
	a.wake()
}
