package raftguard

import (
	"errors"
	"time"
)

// A leadership is a term with its proven leader.
type leadership struct {
	term     uint64
	leader   string
	followed []byte          // this node's signature that it follows the leader
	tails    map[string]tail // of the leader's voters, if it has proven its term with votes

	progress uint64    // of the committee
	since    time.Time // when progress rose last, or the term began
	checked  time.Time
	heard    time.Time // when this node last passed a message of the leader to Raft
}

var errIdle = errors.New("the committee applied nothing while it led")

// errSuccessor refuses the messages of a leader while this node requests votes for the same term as the successor of the
// last one. Raft would have a leader and stay a candidate, and then refuse its vote to all others.
var errSuccessor = errors.New("this node wants to lead the same term")

// longestPenalty is how many election timeouts a member waits at most.
const longestPenalty = 64

// follow returns an error unless a member may act as the leader of a term.
func (g *Guard) follow(from string, term uint64, p proof) error {
	if term < g.Term() {
		return nil // Raft refuses an old term itself, and the answer contains the newer one
	}
	now := time.Now()
	g.mu.Lock()
	known, idle, successor := g.leader.term == term && g.leader.leader == from, g.idle[from].applies(now), g.successor == term
	g.mu.Unlock()
	switch {
	case idle:
		return errIdle
	case successor:
		return errSuccessor
	}
	var tails map[string]tail
	if !known {
		var err error
		if tails, err = g.checkProof(from, term, p); err != nil {
			return err
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.adopt(from, term, tails, now); err != nil {
		return err
	}
	if err := g.watchProgress(now); err != nil {
		return err
	}
	g.leader.heard = now
	return nil
}

// adopt records the proven leader of a term. The caller holds the lock.
func (g *Guard) adopt(from string, term uint64, tails map[string]tail, now time.Time) error {
	switch {
	case term < g.leader.term || term == g.leader.term && from == g.leader.leader:
		return nil
	case term == g.leader.term && g.Committee().Faulty == 0:
		return ErrOtherHistory // a member has voted twice, and it need not be this one
	case term == g.leader.term:
		return misconduct("%s leads term %d too: more than %d members are Byzantine", g.leader.leader, term, g.Committee().Faulty)
	}
	next := leadership{term: term, leader: from, progress: g.Progress(), since: now, tails: tails}
	if g.leader.leader == from && g.leader.progress >= next.progress { // another term is no new beginning
		next.since = g.leader.since
	}
	g.leader = next
	delete(g.candidates, from)
	return nil
}

// watchProgress records the committee's progress, and returns an error if the leader does not work: an honest one logs
// the time every few seconds. Each time it stops working, it waits longer. The caller holds the lock.
func (g *Guard) watchProgress(now time.Time) error {
	l := &g.leader
	if now.Sub(l.checked) < g.ElectionTimeout/4 {
		return nil
	}
	l.checked = now
	if progress := g.Progress(); progress > l.progress {
		l.progress, l.since = progress, now
		return nil
	}
	if g.Excused != nil && g.Excused() {
		l.since = now
	}
	if now.Sub(l.since) < g.IdleLimit {
		return nil
	}
	p := g.idle[l.leader].next(now, 4*g.ElectionTimeout, longestPenalty*g.ElectionTimeout)
	g.idle[l.leader], l.since = p, p.until
	return errIdle
}

// Distrust stops this node from following a leader for a while, and from voting for it.
func (g *Guard) Distrust(leader string, length time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if until := time.Now().Add(length); until.After(g.idle[leader].until) {
		g.idle[leader] = penalty{until, length}
	}
}

// confirm returns this node's signature that it follows a leader whose proof it has checked, or nil.
func (g *Guard) confirm(term uint64, leader string) []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	if term != g.leader.term || leader != g.leader.leader {
		return nil
	}
	if g.leader.followed == nil {
		g.leader.followed = g.sign(kindFollow, term, leader)
	}
	return g.leader.followed
}
