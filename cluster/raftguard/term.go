package raftguard

import (
	"slices"
	"time"
)

// One member alone can end a leadership that works only after it has lasted for settledAfter election timeouts, and
// then once in exceptionEvery of them, twice as many, and so on.
const (
	settledAfter   = 20
	exceptionEvery = 60
)

// maxTermStep is how far a term may rise at once, so that a hostile member cannot use up the terms. Every node knows this limit
// from its own term. A clock would be another limit on each node, and one that is ahead would let a node leave the others.
//
// A hostile candidate can raise the term of one node alone, but no further above the others than they would vote for. One
// exception brings the leader up to that node. It ends one term earlier, so that the others still vote for the leader.
const (
	maxTermStep      = 1_000_000
	maxExceptionStep = maxTermStep - 1
)

// An exception lets one member alone name a newer term, since an honest node whose term is ahead could not
// return otherwise. Raft steps down at once, but takes the term only as a candidate. If another member
// is elected before that, the node waits for an exception of that leader.
type exception struct {
	term    uint64 // believed until the penalty for the next exception has passed
	penalty penalty
}

// newerTerm returns the term to use after a member has named one in an answer: a newer one only if an honest
// member is sure to have named it or a later one.
func (g *Guard) newerTerm(from string, named, ours uint64) uint64 {
	if named <= ours {
		return ours
	}
	now, committee := time.Now(), g.Committee()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.terms[from] = named
	var terms []uint64
	for name := range committee.active() {
		if term := g.terms[name]; term > 0 {
			terms = append(terms, term)
		}
	}
	slices.Sort(terms)
	confirmed := uint64(0)
	if e := g.exceptions[from]; e.penalty.applies(now) {
		confirmed = e.term
	}
	if n := len(terms) - 1 - max(1, committee.Faulty); n >= 0 { // also if f = 0, one member alone is not believed
		confirmed = max(confirmed, terms[n])
	}
	return min(max(ours, confirmed), ours+maxTermStep)
}

// termOfVoter returns the term to use after a member has answered a request for votes. If its vote is needed and its term is
// ahead, nobody could lead without believing it alone. So that happens when nobody has led for long.
func (g *Guard) termOfVoter(from string, named, ours uint64) uint64 {
	now := time.Now()
	g.mu.Lock()
	if g.leaderless.IsZero() || g.leaderless.Before(g.leader.since) {
		g.leaderless = now
	}
	long := now.Sub(g.leaderless) >= settledAfter*g.ElectionTimeout
	g.mu.Unlock()
	if long {
		g.endsTerm(from, named, ours)
	}
	return g.newerTerm(from, named, ours)
}

// endsTerm reports whether this node must leave its term, because another member has named a newer one.
func (g *Guard) endsTerm(from string, named, ours uint64) bool {
	if named <= ours {
		return false
	}
	if g.newerTerm(from, named, ours) > ours {
		return true
	}
	now, needed := time.Now(), g.Committee().Needed
	g.mu.Lock()
	defer g.mu.Unlock()
	shortest := 2 * g.ElectionTimeout
	if g.ballot.term == ours && len(g.ballot.followers)+1 >= needed {
		shortest = settledAfter * g.ElectionTimeout
	}
	e := g.exceptions[from]
	if now.Sub(g.leader.since) < shortest || e.penalty.applies(now) {
		return false
	}
	g.exceptions[from] = exception{min(named, ours+maxExceptionStep), e.penalty.next(now, exceptionEvery*g.ElectionTimeout, exceptionEvery*exceptionEvery*g.ElectionTimeout)}
	return true
}
