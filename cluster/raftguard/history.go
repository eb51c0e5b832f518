package raftguard

import (
	"bytes"
	"errors"

	"github.com/hashicorp/raft"
)

// Raft takes entries with the same index and term for equal. A node that returns from an old disk image votes twice in a
// term, so two honest nodes can have different ones, and Raft would append one history to the other. With f > 0 the
// digests of the logs prevent that. With f = 0 a node has no true digest after a snapshot, so a mark of the previous entry
// stands in for it.

// ErrOtherHistory refuses a leader that contradicts this node in a way that no election explains.
var ErrOtherHistory = errors.New("its log is of another history")

// markBytes is the length of a mark: the beginning of the author's signature. It ends an attachment, where releases before
// 1.3.0 ignore it.
const markBytes = 8

// entry returns an entry of the log, or an empty one.
func (c *Chain) entry(index uint64) (l raft.Log) {
	c.mu.Lock()
	inLog := index > c.base && index <= c.last()
	c.mu.Unlock()
	if !inLog || c.log.GetLog(index, &l) != nil {
		return raft.Log{}
	}
	return l
}

// addMark completes the attachment of a message with entries.
func (g *Guard) addMark(attached []byte, m *raft.AppendEntriesRequest) []byte {
	c := g.chain.Load()
	if c == nil || len(m.Entries) == 0 || g.Committee().Faulty > 0 {
		return attached
	}
	signature := c.entry(m.PrevLogEntry).Extensions
	c.mu.Lock()
	before, known := c.at(m.PrevLogEntry)
	c.mu.Unlock()
	if !known || len(signature) < markBytes {
		return attached
	}
	if attached == nil {
		attached = before[:]
	}
	return append(attached, signature[:markBytes]...)
}

// checkHistory returns ErrOtherHistory if a message has another entry than this node in the same place and term, or in
// place of an applied one.
func (g *Guard) checkHistory(m *raft.AppendEntriesRequest, attached []byte) error {
	c := g.chain.Load()
	if c == nil || len(m.Entries) == 0 || g.Committee().Faulty > 0 {
		return nil
	}
	applied := g.Applied() // before the log is read, whose later entries may be replaced meanwhile
	a, _ := parseAttachment(attached)
	if mine := c.entry(m.PrevLogEntry); mine.Term == m.PrevLogTerm && len(mine.Extensions) > 0 && !bytes.HasPrefix(mine.Extensions, a.mark) {
		return ErrOtherHistory
	}
	for _, theirs := range m.Entries {
		switch mine := c.entry(theirs.Index); {
		case mine.Term == 0:
		case mine.Term == theirs.Term && !bytes.Equal(mine.Data, theirs.Data), mine.Term != theirs.Term && theirs.Index <= applied:
			return ErrOtherHistory
		}
	}
	return nil
}
