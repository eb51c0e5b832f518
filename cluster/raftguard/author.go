package raftguard

import (
	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"
)

// The leader that logs an entry signs it, so that nobody can log one in its name later, and so that two entries in one
// place convict it. The signature is in the entry's Extensions, which Raft stores and sends with it. With f > 0 an entry
// that nobody has signed is never stored, so the leader that sends one has made it up. With f = 0 nobody checks the signatures.
// Leaders make them anyway, because the committee may grow, and its new nodes then receive the old entries.

func (g *Guard) entryStatement(l *raft.Log) []byte {
	return g.statement(kindEntry, l.Term, string(encodePosition(l.Index, digest{}.follow(l))))
}

// SignEntries signs the entries that this node logs as the leader, before they are stored.
func (g *Guard) SignEntries(logs []*raft.Log) {
	g.mu.Lock()
	term, led := g.ballot.term, g.ballot.votes != nil && g.ballot.votes.reached
	g.mu.Unlock()
	if !led {
		return
	}
	for _, l := range logs {
		if len(l.Extensions) == 0 && l.Term == term {
			l.Extensions = ed25519.Sign(g.Key, g.entryStatement(l))
		}
	}
}

// AuthorOf returns the member that logged an entry as the leader, or "" if it is not signed.
func (g *Guard) AuthorOf(l *raft.Log) string {
	if len(l.Extensions) != ed25519.SignatureSize {
		return ""
	}
	committee, statement := g.Committee(), g.entryStatement(l)
	for _, m := range committee.Members {
		if committee.signed(m.Name, statement, l.Extensions) {
			return m.Name
		}
	}
	return ""
}

// errUnknownAuthor refuses entries of a member that joined by a decision which this node has not applied yet.
var errUnknownAuthor = &postponement{codeUnknownAuthor, "a member that this node does not know yet has signed its entries"}

// checkAuthors returns how many entries of a message can be stored now: those before the first one with an unknown author.
// A leader has signed the entries of its own term, and earlier leaders the others.
func (g *Guard) checkAuthors(leader string, m *raft.AppendEntriesRequest) (known int, err error) {
	committee, author, applied := g.Committee(), leader, g.Applied()
	if committee.Faulty == 0 {
		return len(m.Entries), nil
	}
	for i, l := range m.Entries {
		if l.Term == m.Term {
			author = leader
		}
		founding := l.Index == 1 && l.Type == raft.LogConfiguration // Raft's first configuration has no author
		if l.Index <= applied || founding || committee.signed(author, g.entryStatement(l), l.Extensions) {
			continue
		}
		if l.Term == m.Term {
			return i, misconduct("it has not signed its entry %d of term %d", l.Index, l.Term)
		}
		author = g.AuthorOf(l)
		switch {
		case author != "":
		case len(l.Extensions) != ed25519.SignatureSize || l.Index == applied+1: // all earlier members are known then
			return i, misconduct("no member has signed its entry %d of term %d", l.Index, l.Term)
		default:
			return i, nil
		}
	}
	return len(m.Entries), nil
}

// convicted returns the member that logged two different entries in the same place, or "".
func (g *Guard) convicted(one, other *raft.Log) string {
	if one.Index != other.Index || one.Term != other.Term || (digest{}).follow(one) == (digest{}).follow(other) {
		return ""
	}
	if author := g.AuthorOf(one); author == g.AuthorOf(other) {
		return author
	}
	return ""
}
