package raftguard

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A ballot has the votes for this node in one term, and the members that followed it afterwards.
type ballot struct {
	term      uint64
	votes     *count
	followers map[string][]byte

	lonelySince time.Time // when it had enough followers last, or began
}

// A count collects answers until there are enough. Raft itself is content with a majority.
type count struct {
	signatures map[string][]byte // by voter
	enough     chan struct{}     // closed once there are enough
	reached    bool
}

// newCount begins with this node's own answer.
func (g *Guard) newCount(signature []byte) *count {
	return &count{signatures: map[string][]byte{g.Self: signature}, enough: make(chan struct{})}
}

// begin opens the ballot of a term in which this node is a candidate.
func (g *Guard) begin(term uint64) {
	vote := g.signVote(term, g.Self) // before the lock: see Guard
	g.mu.Lock()
	defer g.mu.Unlock()
	if term > g.ballot.term {
		g.ballot = ballot{term: term, votes: g.newCount(vote), followers: map[string][]byte{}}
	}
}

// addVote counts a signed vote, and reports whether there were enough before the election ended.
func (g *Guard) addVote(term uint64, voter string, signature []byte, stopping <-chan struct{}) bool {
	committee := g.Committee()
	if _, ok := g.openVote(committee, voter, term, g.Self, signature); !ok {
		return false
	}
	g.mu.Lock()
	votes := g.ballot.votes
	current := term == g.ballot.term
	g.mu.Unlock()
	return current && g.await(votes, voter, signature, committee, stopping)
}

// await adds an answer and waits for the others. The answer of a member that leaves is no part of k. It still reaches
// the Raft of an active candidate, whose majority may need it until the configuration has changed.
func (g *Guard) await(c *count, voter string, signature []byte, committee Committee, stopping <-chan struct{}) bool {
	active := committee.active()
	if !active[voter] && !active[g.Self] {
		return false
	}
	g.mu.Lock()
	if active[voter] {
		c.signatures[voter] = slices.Clone(signature)
	}
	if len(c.signatures) >= committee.Needed && !c.reached {
		c.reached = true
		close(c.enough)
	}
	g.mu.Unlock()
	timer := time.NewTimer(2 * SilenceLimit(g.ElectionTimeout)) // Raft's longest election
	defer timer.Stop()
	select {
	case <-c.enough:
		return true
	case <-timer.C:
	case <-stopping:
	}
	return false
}

// prove returns the proof that this node leads a term.
func (g *Guard) prove(term uint64) proof {
	g.mu.Lock()
	defer g.mu.Unlock()
	if term != g.ballot.term || !g.ballot.votes.reached {
		return nil
	}
	if g.leader.term < term {
		g.leader = leadership{term: term, leader: g.Self, since: time.Now(), progress: g.Progress()}
	}
	var p proof
	for voter, signature := range g.ballot.votes.signatures {
		p = p.add(kindVote, voter, signature)
	}
	for follower, signature := range g.ballot.followers {
		p = p.add(kindFollow, follower, signature)
	}
	return p
}

// addFollower keeps the signature with which a member confirms that it follows this node.
func (g *Guard) addFollower(term uint64, follower string, signature []byte) {
	if g.followedBy(term, follower) || !g.Committee().signed(follower, g.statement(kindFollow, term, g.Self), signature) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if term == g.ballot.term {
		g.ballot.followers[follower] = slices.Clone(signature) // Raft uses the answer's memory again
	}
}

// loseFollower forgets the signature of a follower that did not answer. It may have started again, and would then
// not know this leader.
func (g *Guard) loseFollower(follower string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.ballot.followers, follower)
}

// lonelyAfter is how many election timeouts a leader may lead with too few followers.
const lonelyAfter = 4

// lonely reports whether too few members have followed this leader for a while. Nothing can be applied then, although
// Raft is content with a majority; and commands that wait for too long would be refused for their age.
func (g *Guard) lonely(term uint64) bool {
	now, needed := time.Now(), g.Committee().Needed
	g.mu.Lock()
	defer g.mu.Unlock()
	b := &g.ballot
	if b.votes == nil || term != b.term || !b.votes.reached {
		return false
	}
	if len(b.followers)+1 >= needed || b.lonelySince.IsZero() {
		b.lonelySince = now
	}
	return now.Sub(b.lonelySince) > lonelyAfter*g.ElectionTimeout
}

// followedBy reports whether a member has confirmed that it follows this node in a term.
func (g *Guard) followedBy(term uint64, follower string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return term == g.ballot.term && g.ballot.followers[follower] != nil
}

// proveCount returns the collected statements, or nil if there are too few.
func (g *Guard) proveCount(c *count, kind byte) (p proof) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c == nil || !c.reached {
		return nil
	}
	for signer, signature := range c.signatures {
		p = p.add(kind, signer, signature)
	}
	return p
}

// preVotes counts the answers to the newest request for pre-votes. Raft sends the same request to all.
type preVotes struct {
	request *raft.RequestPreVoteRequest
	votes   *count
}
