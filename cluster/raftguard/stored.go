package raftguard

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/crypto/cryptobyte"
)

// maxConfirmations bounds the confirmations that a node keeps from each member.
const maxConfirmations = 256

// A confirmation is a member's signature that its log contains an entry, and so all entries before it.
type confirmation struct {
	index     uint64
	digest    digest
	signature []byte
}

// stored has the confirmations of one term.
type stored struct {
	term    uint64
	members map[string][]confirmation // in the order of their entries
	// requested has confirmations of old entries, for a node that is behind.
	requested map[string]confirmation
	changed   chan struct{} // closed at the next one
}

func (g *Guard) storedStatement(term uint64, c confirmation) []byte {
	return g.statement(kindStored, term, string(encodePosition(c.index, c.digest)))
}

// confirmStored signs that this node has stored an entry, as the leader's follower in a term.
func (g *Guard) confirmStored(term, index uint64) []byte {
	c := g.chain.Load()
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d, known := c.at(index)
	if !known || term < c.signedTerm {
		return nil
	}
	if term > c.signedTerm {
		c.signedTerm, c.signed = term, 0
	}
	c.signed = max(c.signed, index)
	return ed25519.Sign(g.Key, g.storedStatement(term, confirmation{index: index, digest: d}))
}

// addConfirmation keeps a valid confirmation of a member.
func (g *Guard) addConfirmation(committee Committee, term uint64, member string, c confirmation) {
	g.mu.Lock()
	_, known := find(g.stored.members[member], c.index)
	known = term < g.stored.term || term == g.stored.term && known
	g.mu.Unlock()
	if known || !committee.active()[member] || !committee.signed(member, g.storedStatement(term, c), c.signature) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.beginStored(term)
	list := g.stored.members[member]
	if i, known := find(list, c.index); !known {
		list = slices.Insert(list, i, c)
	}
	if len(list) > maxConfirmations {
		list = slices.Delete(list, 0, 1)
	}
	g.stored.members[member] = list
	close(g.stored.changed)
	g.stored.changed = make(chan struct{})
}

// find returns the place of an entry's confirmation.
func find(list []confirmation, index uint64) (place int, found bool) {
	return slices.BinarySearchFunc(list, index, func(c confirmation, index uint64) int { return cmp.Compare(c.index, index) })
}

// beginStored forgets the confirmations of earlier terms. The caller holds the lock.
func (g *Guard) beginStored(term uint64) {
	if term > g.stored.term || g.stored.members == nil {
		g.stored = stored{term: term, members: map[string][]confirmation{}, requested: map[string]confirmation{}, changed: make(chan struct{})}
	}
}

// awaitStored waits until enough members have stored an entry of this leader's log. It reports false if that takes
// longer than an election, or if the leadership ends first.
func (g *Guard) awaitStored(committee Committee, term, index uint64, stopping <-chan struct{}) bool {
	if index <= g.Applied() {
		return true
	}
	timer := time.NewTimer(2 * g.ElectionTimeout)
	defer timer.Stop()
	for {
		g.mu.Lock()
		g.beginStored(term)
		changed, current := g.stored.changed, g.stored.term == term
		count := 1 // this node
		for _, list := range g.stored.members {
			if len(list) > 0 && list[len(list)-1].index >= index {
				count++
			}
		}
		g.mu.Unlock()
		if !current || count >= committee.Needed {
			return current
		}
		select {
		case <-changed:
		case <-timer.C:
			return false
		case <-stopping:
			return false
		}
	}
}

// acceptConfirmation keeps a follower's confirmation. It returns an error unless the follower has signed that it stores
// the same entries as this leader. Those that are applied here need no signature: one of the two may have deleted them.
func (g *Guard) acceptConfirmation(committee Committee, follower string, term, index uint64, signature []byte) error {
	if !committee.confirms() {
		return nil
	}
	if c, ok := g.openConfirmation(committee, follower, term, index, signature); ok {
		g.addConfirmation(committee, term, follower, c)
	} else if committee.Faulty > 0 && index > g.Applied() {
		return errors.New("it does not confirm that it has stored these entries")
	}
	return nil
}

// keepRequested keeps the confirmation that this leader has requested, if it is valid.
func (g *Guard) keepRequested(committee Committee, follower string, term, index uint64, signature []byte) {
	if c, ok := g.openConfirmation(committee, follower, term, index, signature); ok {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.beginStored(term); term == g.stored.term {
			g.stored.requested[follower] = c
		}
	}
}

// openConfirmation returns a follower's confirmation if the entry is the same here.
func (g *Guard) openConfirmation(committee Committee, follower string, term, index uint64, signature []byte) (x confirmation, ok bool) {
	c := g.chain.Load()
	if c == nil {
		return x, false
	}
	c.mu.Lock()
	d, known := c.at(index)
	c.mu.Unlock()
	x = confirmation{index: index, digest: d, signature: slices.Clone(signature)} // Raft uses the answer's memory again
	return x, known && committee.signed(follower, g.storedStatement(term, x), signature)
}

// An attachment belongs to a message with entries. It has the digest of the entry before them, and the newest
// confirmations that the receiver can compare with its log.
type attachment struct {
	before        digest
	confirmations map[string]confirmation
	mark          []byte // of the entry before them; see history.go
}

// attach returns the attachment of a message with the entries after before, up to last, or nil if no member needs
// one.
func (g *Guard) attach(term, before, last uint64) []byte {
	c := g.chain.Load()
	if c == nil || !g.Committee().confirms() {
		return nil
	}
	c.mu.Lock()
	d, known := c.at(before)
	c.mu.Unlock()
	if !known {
		return nil
	}
	out := d[:]
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stored.term != term {
		return out
	}
	for _, member := range slices.Sorted(maps.Keys(g.stored.members)) { // isRedundant compares attachments
		list := g.stored.members[member]
		i, known := find(list, last)
		if !known {
			i = max(i-1, 0)
		}
		x := list[i]
		if old, ok := g.stored.requested[member]; ok && old.index <= last && (x.index > last || old.index > x.index) {
			x = old
		}
		out = append(append(out, byte(len(member))), member...)
		out = append(append(out, encodePosition(x.index, x.digest)...), x.signature...)
	}
	return out
}

// parseAttachment reads an attachment. It ignores confirmations that are cut short.
func parseAttachment(data []byte) (a attachment, ok bool) {
	rest := cryptobyte.String(data)
	if !rest.CopyBytes(a.before[:]) {
		return a, false
	}
	a.confirmations = map[string]confirmation{}
	for {
		if len(rest) == markBytes {
			a.mark = rest
		}
		var member cryptobyte.String
		x := confirmation{signature: make([]byte, ed25519.SignatureSize)}
		if !rest.ReadUint8LengthPrefixed(&member) || !rest.ReadUint64(&x.index) || !rest.CopyBytes(x.digest[:]) || !rest.CopyBytes(x.signature) {
			return a, true
		}
		a.confirmations[string(member)] = x
	}
}
