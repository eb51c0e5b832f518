package raftguard

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// A digest covers an entry of Raft's log and all entries before it.
type digest [sha256.Size]byte

// follow returns the digest of the entry after that of d.
func (d digest) follow(l *raft.Log) digest {
	h := sha256.New()
	h.Write(d[:])
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	h.Write(head[:])
	h.Write(l.Data)
	return digest(h.Sum(nil))
}

// A Chain has the digests of the entries in Raft's log. Raft itself compares entries by index and term, and a
// hostile leader can give the same index and term to different entries.
//
// The digest before the first entry is on disk, because it follows from entries that are deleted. With a snapshot,
// the leader sends the digest of its last entry. A false one does no harm: the node then agrees with nobody, and
// the next leader corrects it.
type Chain struct {
	settings raft.StableStore
	log      raft.LogStore

	mu      sync.Mutex
	proven  bool     // the digest before the first entry did not come with a snapshot, or others have the same
	base    uint64   // index before the first entry
	digests []digest // that of the base, and those of the entries after it
	// disputed is the first entry that differs from the leader's of the same term, or 0.
	disputed uint64
	// signed is the last entry that this node has confirmed in a term. Its leader cannot take it back.
	signedTerm, signed uint64
}

// Keys of settings in Raft's stable store.
var (
	keyChainBase     = []byte("ChainBase")     // before the first entry of the log
	keyChainSnapshot = []byte("ChainSnapshot") // of the last entry of the leader's newest snapshot
)

func encodePosition(index uint64, d digest) []byte {
	return append(binary.BigEndian.AppendUint64(nil, index), d[:]...)
}

// position reads a setting. A missing one is the position before the first entry of all.
func (c *Chain) position(key []byte) (index uint64, d digest, err error) {
	value, err := c.settings.Get(key)
	if err != nil && err.Error() != "not found" {
		return 0, d, fmt.Errorf("read the digest before Raft's log: %w", err)
	}
	if len(value) < 8+len(d) {
		return 0, d, nil
	}
	return binary.BigEndian.Uint64(value), digest(value[8:]), nil
}

// keepBase stores the digest before the first entry. A longer value stands for one that is not proven. The caller holds
// the lock.
func (c *Chain) keepBase(index uint64, d digest) error {
	value := encodePosition(index, d)
	if !c.proven {
		value = append(value, 0)
	}
	return c.settings.Set(keyChainBase, value)
}

// prove ends the doubt about the digest that came with a snapshot. The caller holds the lock.
func (c *Chain) prove() {
	if !c.proven {
		c.proven = true
		c.proven = c.keepBase(c.base, c.digests[0]) == nil
	}
}

// NewChain returns the chain of a log, which is empty before Open.
func NewChain(log raft.LogStore, settings raft.StableStore) *Chain {
	return &Chain{log: log, settings: settings, digests: make([]digest, 1)}
}

// Open computes the digests of all entries. The node is in that term of Raft.
func (c *Chain) Open(term uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	base, d, err := c.position(keyChainBase)
	if err != nil {
		return err
	}
	value, _ := c.settings.Get(keyChainBase) // it was read above
	c.base, c.digests, c.proven = base, []digest{d}, len(value) <= 8+len(d)
	if err := c.load(); err != nil {
		return err
	}
	// An earlier run may have confirmed the entries up to one of this term.
	if c.signedTerm, c.signed = term, 0; c.term(c.last()) == term {
		c.signed = c.last()
	}
	return nil
}

// load adds the digests of the entries in the log that are not known yet. The caller holds the lock.
func (c *Chain) load() error {
	last, err := c.log.LastIndex()
	if err != nil {
		return fmt.Errorf("read Raft's log: %w", err)
	}
	for index := c.last() + 1; index <= last; index++ {
		var l raft.Log
		if err := c.log.GetLog(index, &l); err != nil {
			return fmt.Errorf("read entry %d of Raft's log: %w", index, err)
		}
		c.digests = append(c.digests, c.digests[len(c.digests)-1].follow(&l))
	}
	return nil
}

// correct replaces the digest of an applied entry by that of the leader. The caller holds the lock.
func (c *Chain) correct(index uint64, d digest) error {
	if err := c.keepBase(index, d); err != nil {
		return err
	}
	c.base, c.digests, c.disputed = index, []digest{d}, 0
	return c.load()
}

// Base returns the index before the first entry that has a digest.
func (c *Chain) Base() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.base
}

// last returns the index of the last entry. The caller holds the lock.
func (c *Chain) last() uint64 { return c.base + uint64(len(c.digests)) - 1 }

// end returns the last entry.
func (c *Chain) end() tail {
	c.mu.Lock()
	defer c.mu.Unlock()
	index := c.last()
	d, _ := c.at(index)
	return tail{c.term(index), index, d}
}

// term returns the term of an entry in the log, or 0. The caller holds the lock.
func (c *Chain) term(index uint64) uint64 {
	var l raft.Log
	if index <= c.base || c.log.GetLog(index, &l) != nil {
		return 0
	}
	return l.Term
}

// at returns the digest of an entry. The caller holds the lock.
func (c *Chain) at(index uint64) (digest, bool) {
	if index < c.base || index > c.last() {
		return digest{}, false
	}
	return c.digests[index-c.base], true
}

// Append adds entries that are in the log now. The first one of an empty log follows a snapshot.
func (c *Chain) Append(logs []*raft.Log) error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range logs {
		if l.Index != c.last()+1 {
			if err := c.continueSnapshot(l.Index - 1); err != nil {
				return err
			}
		}
		c.digests = append(c.digests, c.digests[len(c.digests)-1].follow(l))
	}
	return nil
}

// Disputes reports whether Raft must replace an entry although its term is that of the leader's.
func (c *Chain) Disputes(index uint64) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.disputed > 0 && index >= c.disputed
}

var errTakenBack = misconduct("it replaces an entry that this node has confirmed in its term")

// dispute marks the first entry that Raft must replace, until Raft has handled the message.
func (c *Chain) dispute(index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.disputed = index
}

// Cut removes the digests from an entry on, before the entries are deleted.
func (c *Chain) Cut(from, term uint64) error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if term == c.signedTerm && from <= c.signed {
		return errTakenBack
	}
	if from > c.base && from <= c.last() {
		c.digests = c.digests[:from-c.base]
	}
	c.disputed = 0
	return nil
}

// Shorten moves the base to an entry, before the entries up to it are deleted.
func (c *Chain) Shorten(to uint64) error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d, known := c.at(to)
	if !known || to == c.base {
		return nil
	}
	if err := c.keepBase(to, d); err != nil {
		return err
	}
	c.digests = append([]digest(nil), c.digests[to-c.base:]...)
	c.base = to
	return nil
}

// expect stores the digest that a leader sends with a snapshot.
func (c *Chain) expect(index uint64, d digest) error {
	return c.settings.Set(keyChainSnapshot, encodePosition(index, d))
}

// Replace deletes entries that a snapshot replaces. It ends with the entry of that index.
func (c *Chain) Replace(index uint64, deleteEntries func() error) error {
	if c == nil {
		return deleteEntries()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.continueSnapshot(index); err != nil {
		return err
	}
	if err := deleteEntries(); err != nil {
		return err
	}
	return c.load()
}

// FollowSnapshot lets an empty log begin after the last entry of a snapshot, so that no earlier one is stored in it.
func (c *Chain) FollowSnapshot(index uint64) error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.digests) > 1 || c.base >= index {
		return nil
	}
	return c.continueSnapshot(index)
}

// continueSnapshot begins again after the entry of that index, with the digest that came with the snapshot. The caller
// holds the lock.
func (c *Chain) continueSnapshot(index uint64) error {
	at, d, err := c.position(keyChainSnapshot)
	if err != nil {
		return err
	}
	if at != index {
		d = digest{} // agrees with nobody until the next snapshot
	}
	c.proven = false
	if err := c.keepBase(index, d); err != nil {
		return err
	}
	c.base, c.digests, c.disputed = index, []digest{d}, 0
	return nil
}
