package raftguard

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// longestHeartbeatInterval suits followers with the default timeout, also while the leader has a longer one.
const longestHeartbeatInterval = 500 * time.Millisecond

// heartbeatInterval returns the time between the heartbeats of an idle leader.
func heartbeatInterval(electionTimeout time.Duration) time.Duration {
	return min(electionTimeout/2, longestHeartbeatInterval)
}

// SilenceLimit returns the time without a message after which a follower gives up its leader, and a leader its
// followers. So a heartbeat may be late by the election timeout.
func SilenceLimit(electionTimeout time.Duration) time.Duration {
	return heartbeatInterval(electionTimeout) + electionTimeout
}

// nextBeat returns the first time for heartbeats after another time. All followers get theirs at the same times, and so
// notice the loss of their leader together.
func (t *Transport) nextBeat(after time.Time) time.Time {
	began, interval := t.heartbeats.began, heartbeatInterval(t.guard.ElectionTimeout)
	return began.Add(after.Sub(began).Truncate(interval) + interval)
}

// awaitBeat holds a heartbeat of Raft back until it is due. The library has no setting for this: it sends about seven in
// each timeout. A follower that has not confirmed this leader gets them all.
func (t *Transport) awaitBeat(follower string, term uint64) {
	h := t.heartbeats
	l := h.line(follower, term)
	if l == nil || !t.guard.followedBy(term, follower) {
		return
	}
	h.mu.Lock()
	next := l.next
	h.mu.Unlock()
	t.sleep(time.Until(next))
}

// sleep waits for some time, or until Raft stops.
func (t *Transport) sleep(d time.Duration) {
	if d <= 0 {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.stopping:
	}
}

// turnOf returns a member's place among the candidates for a term, or -1. Another member is first in each term, and the
// lost leader has no place.
func (g *Guard) turnOf(member string, term uint64) int {
	candidates := g.Committee().active()
	g.mu.Lock()
	delete(candidates, g.leader.leader)
	g.mu.Unlock()
	place := slices.Index(slices.Sorted(maps.Keys(candidates)), member)
	if place < 0 {
		return place
	}
	return int((uint64(place) + term) % uint64(len(candidates)))
}

// awaitTurn delays the first request for pre-votes after the loss of a leader. All followers notice the loss at about the
// same time. They take turns, so that they do not split the votes, and the first one waits until all have noticed.
func (t *Transport) awaitTurn(term uint64) {
	g := t.guard
	g.mu.Lock()
	heard := g.leader.heard
	g.mu.Unlock()
	if turn := g.turnOf(g.Self, term); turn >= 0 && !heard.IsZero() {
		delay := g.ElectionTimeout/10 + time.Duration(turn)*g.ElectionTimeout/5
		t.sleep(time.Until(heard.Add(SilenceLimit(g.ElectionTimeout) + delay)))
	}
}

// grantedPreVote records a pre-vote of this node for a candidate whose turn is before its own.
func (g *Guard) grantedPreVote(candidate string, term uint64) {
	if turn := g.turnOf(candidate, term); turn < 0 || turn > g.turnOf(g.Self, term) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.yielded = time.Now()
}

// yield delays this node's election until such a candidate can have requested its votes. On long links the turns alone
// are too close together. The delay does not grow while it lasts, so a hostile candidate cannot prevent the election.
func (t *Transport) yield(roundTrip time.Duration) {
	g := t.guard
	g.mu.Lock()
	yielded := g.yielded
	g.mu.Unlock()
	delay := min(2*roundTrip+g.ElectionTimeout/20, g.ElectionTimeout/2)
	t.sleep(time.Until(yielded.Add(delay)))
}

// A lastMessage is the newest message that a pipeline has sent.
type lastMessage struct {
	end, commit uint64 // indexes
	added       []byte // by the guard
	at          time.Time
	dropped     int // repetitions since then
}

// dropsPerPause is how many repetitions of a message are dropped before Raft has to pause. During a handover it repeats
// without any pause until the successor has answered, and would keep a processor busy.
const dropsPerPause = 16

func lastMessageOf(m *raft.AppendEntriesRequest) lastMessage {
	return lastMessage{end: m.PrevLogEntry + uint64(len(m.Entries)), commit: m.LeaderCommitIndex, added: m.Leader, at: time.Now()}
}

// isRedundant reports whether a prepared message has nothing that the one before it had not, and records it otherwise.
// Raft sends the commit index many times in a second, for ever.
//
// A follower gets all messages while its heartbeats fail or are late, and one after each new connection. It may have
// started again, it may be in a newer term, which Raft reads only in these answers, or one connection may be dead. With
// f > 0 a follower may be unable to use a message yet, so it gets one with each heartbeat.
func (t *Transport) isRedundant(follower string, m *raft.AppendEntriesRequest, last *lastMessage) bool {
	next := lastMessageOf(m)
	addsNothing := bytes.Equal(next.added, last.added) || bytes.Equal(next.added, join(nil, nil))
	same := next.end == last.end && next.commit <= last.commit && addsNothing
	if len(m.Entries) == 0 && same && t.mayRest(follower, m.Term, last.at) {
		last.dropped++
		if last.dropped%dropsPerPause == 0 {
			t.sleep(time.Millisecond)
		}
		return true
	}
	*last = next
	return false
}

// mayRest reports whether heartbeats are enough for a follower that got its last other message at some time.
func (t *Transport) mayRest(follower string, term uint64, since time.Time) bool {
	g, h := t.guard, t.heartbeats
	l := h.line(follower, term)
	if l == nil || !since.After(l.opened) {
		return false
	}
	h.mu.Lock()
	newest := l.newest
	h.mu.Unlock()
	if !newest.accepts(term) || time.Since(newest.arrived) > g.ElectionTimeout {
		return false
	}
	return time.Now().Before(t.nextBeat(since)) || !g.Committee().confirms()
}
