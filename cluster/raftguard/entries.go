package raftguard

import (
	"fmt"
	"slices"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"
)

// maxServerBytes is more than a server takes in a configuration.
const maxServerBytes = 256

// errUndecided refuses a configuration that changes votes otherwise than this node's state says. The state may
// be behind: the leader sends the same entries again.
var errUndecided = &postponement{codeUndecided, "its configuration changes votes that the committee has not decided"}

// checkContent returns an error for entries that no honest leader sends. Raft would panic at some of them, now
// or when they are committed.
func (g *Guard) checkContent(m *raft.AppendEntriesRequest) error {
	index, term := m.PrevLogEntry, m.PrevLogTerm
	for _, l := range m.Entries {
		index++
		if l.Index != index || l.Term < term || l.Term > m.Term {
			return misconduct("entry %d of term %d cannot follow entry %d of term %d", l.Index, l.Term, index-1, term)
		}
		term = l.Term
		if err := g.checkSize(l); err != nil {
			return err
		}
		if l.Index <= g.Applied() {
			continue
		}
		switch l.Type {
		case raft.LogCommand, raft.LogNoop, raft.LogBarrier:
		case raft.LogConfiguration:
			if err := g.checkConfiguration(l.Data); err != nil {
				return err
			}
		default:
			return misconduct("entry %d is of the unknown kind %d", l.Index, l.Type)
		}
	}
	return nil
}

// limitCommit lowers the commit index to the last entry of a message. Otherwise Raft would also commit later entries of
// this node's log, which the leader may not have.
func limitCommit(m *raft.AppendEntriesRequest) {
	m.LeaderCommitIndex = min(m.LeaderCommitIndex, m.PrevLogEntry+uint64(len(m.Entries)))
}

// checkSize returns an error for an entry that is larger than those of an honest leader. Every later leader would have
// to send it to nodes that are behind.
func (g *Guard) checkSize(l *raft.Log) error {
	most := 0 // Raft's own entries have no data
	switch {
	case l.Type == raft.LogCommand:
		most = g.MaxCommandBytes
	case l.Type == raft.LogConfiguration:
		most = 2 * maxServerBytes * len(g.Committee().Members) // this node may not know those that join
	}
	if len(l.Data) > most || len(l.Extensions) > ed25519.SignatureSize {
		return misconduct("entry %d has %d bytes and %d of extensions, and may have %d and a signature", l.Index, len(l.Data), len(l.Extensions), most)
	}
	return nil
}

// checkConfiguration compares a configuration with the state of this node. A server without a vote must be a member, too:
// the next leader would remove thousands of others one by one.
func (g *Guard) checkConfiguration(data []byte) error {
	next, err := decodeConfiguration(data)
	if err != nil {
		return err
	}
	now, running := g.Servers()
	if !running {
		return errNotReady
	}
	if len(now.Servers) == 0 {
		return nil // this node joins the committee
	}
	committee := g.Committee()
	for _, s := range next.Servers {
		if !slices.Contains(now.Servers, s) && !slices.ContainsFunc(committee.Members, func(m Member) bool { return m.Name == string(s.ID) }) {
			return fmt.Errorf("%w: %s is not a member", errUndecided, s.ID)
		}
	}
	active, before, after := committee.active(), voters(now), voters(next)
	for _, m := range committee.Members {
		if m.Due {
			active[m.Name] = true
		}
	}
	for name := range active {
		if before[name] && !after[name] {
			return fmt.Errorf("%w: %s loses its vote", errUndecided, name)
		}
	}
	for name := range after {
		if !before[name] && !active[name] {
			return fmt.Errorf("%w: %s gets a vote", errUndecided, name)
		}
	}
	return nil
}

// decodeConfiguration reads a configuration in which each server occurs once. The library panics if it cannot
// read one.
func decodeConfiguration(data []byte) (c raft.Configuration, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = misconduct("its configuration is unreadable: %v", r)
		}
	}()
	c = raft.DecodeConfiguration(data)
	seen := map[raft.ServerID]bool{}
	for _, s := range c.Servers {
		if seen[s.ID] || string(s.Address) != string(s.ID) {
			return c, misconduct("its configuration has %s twice, or at the address %s", s.ID, s.Address)
		}
		seen[s.ID] = true
	}
	return c, nil
}

func voters(c raft.Configuration) map[string]bool {
	out := map[string]bool{}
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			out[string(s.ID)] = true
		}
	}
	return out
}

// shorten keeps the first entries of a message, and Raft sends the rest later. A message ends before a configuration,
// because the others compare that with their applied state. It also ends before it has more than some bytes.
func shorten(m *raft.AppendEntriesRequest, bytes int) {
	size := 0
	for i := 1; i < len(m.Entries); i++ {
		size += len(m.Entries[i-1].Data)
		if l := m.Entries[i]; l.Type == raft.LogConfiguration || size+len(l.Data) > bytes {
			m.Entries = m.Entries[:i]
			return
		}
	}
}
