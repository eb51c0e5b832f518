package raftguard

import (
	"errors"
	"fmt"
	"time"
)

// longestCandidacy is how many election timeouts a candidate waits at most between two requests for votes.
const longestCandidacy = 16

// checkPreVote returns an error if a member may not become a candidate now. With too few pre-votes it cannot
// request votes, and so changes nobody's term.
func (g *Guard) checkPreVote(from string, term uint64) error {
	if ours := g.Term(); term > ours && term-ours > maxTermStep {
		return fmt.Errorf("it wants to lead term %d, which is too far above term %d", term, ours)
	}
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.idle[from].applies(now):
		return errIdle
	case g.candidates[from].applies(now):
		return errors.New("it requests votes too often")
	}
	return nil
}

// checkCandidate returns an error unless a candidate shows that k members would vote for it, or that the leader
// has chosen it as its successor.
func (g *Guard) checkCandidate(from string, term uint64, p proof) (chosen bool, err error) {
	chosen = g.permitted("", from, term, p)
	if !chosen {
		n, needed := g.statements(p, kindPreVote, term, from), g.Committee().Needed
		_, _, successor := p.permission()
		switch {
		case n < needed && successor:
			return false, errors.New("this node does not know the leader that it succeeds")
		case n < needed && g.possiblePreVotes(p, term, from) >= needed:
			return false, errors.New("a member that would vote for it joins or has left, and one of the two nodes does not know that yet")
		case n < needed && n > 1 && g.Committee().Resized:
			return false, errors.New("it has the pre-votes of a smaller committee, and one of the two nodes may not know of a change yet")
		case n < needed:
			return false, misconduct("it requests votes with %d of %d pre-votes", n, needed)
		}
		if err := g.checkPreVote(from, term); err != nil {
			return false, err
		}
	}
	return chosen, nil
}

// possiblePreVotes returns how many pre-votes of a candidate may count for it. It may know members that joined by a
// decision which this node has not applied yet.
func (g *Guard) possiblePreVotes(p proof, term uint64, from string) int {
	known, strangers := g.Committee().known(), 0
	p.each(func(kind byte, signer string, _ []byte) {
		if kind == kindPreVote && !known[signer] {
			strangers++
		}
	})
	return strangers + g.signers(p, kindPreVote, term, from, known)
}

// countCandidacy makes a candidate wait before its next request for votes, longer each time until it leads. A request
// that reaches Raft can raise the term and end another candidate's election.
func (g *Guard) countCandidacy(from string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.candidates[from] = g.candidates[from].next(time.Now(), g.ElectionTimeout/2, longestCandidacy*g.ElectionTimeout)
}

// permit returns this leader's signature that another member may request votes at once.
func (g *Guard) permit(successor string) []byte {
	return proof{}.add(kindTransfer, g.Self, g.sign(kindTransfer, g.Term(), successor))
}

// keepPermission keeps the permission of the leader that this node follows.
func (g *Guard) keepPermission(from string, permission []byte) error {
	if !g.permitted(from, g.Self, g.Term()+1, permission) {
		return errors.New("it transfers a leadership that it does not have")
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.permission, g.successor = permission, g.Term()+1
	return nil
}

// endSuccession lets this node follow a leader again: it requests pre-votes now, as every other candidate.
func (g *Guard) endSuccession() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.successor = 0
}

func (g *Guard) keptPermission() []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.permission
}

// permitted reports whether the current leader, which is from unless that is empty, has chosen a member to lead
// the next term.
func (g *Guard) permitted(from, candidate string, term uint64, p proof) bool {
	g.mu.Lock()
	l := g.leader
	g.mu.Unlock()
	if l.leader == "" || l.leader == candidate || from != "" && from != l.leader || term != l.term+1 {
		return false
	}
	signer, signature, ok := p.permission()
	return ok && signer == l.leader && g.Committee().signed(signer, g.statement(kindTransfer, l.term, candidate), signature)
}

// permission returns the leader that has signed a permission, which is exactly one statement. A node shows the one that it
// received to others, and more statements could discredit it.
func (p proof) permission() (leader string, signature []byte, ok bool) {
	kind, leader, signature, ok := p.next()
	return leader, signature, ok && kind == kindTransfer && len(p) == 0
}
