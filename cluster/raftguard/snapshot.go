package raftguard

import (
	"errors"
	"io"
	"os"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// errKnownSnapshot skips a snapshot of entries that are applied here. The leader sends one if it was misled about
// this node's log, and continues with the entries after it.
var errKnownSnapshot = errors.New("its entries are applied here")

// errOldSnapshot skips a snapshot of an earlier term. The answer contains the newer one.
var errOldSnapshot = errors.New("its sender does not lead any more")

// errEarlySnapshot refuses a snapshot until an honest member is sure to have stored its last entry. A higher number
// could exhaust the log.
var errEarlySnapshot = errors.New("no other member confirms that the log is as long as its snapshot")

// expectSnapshot follows the leader that sends a snapshot, checks the message before it, and keeps the digest of its last
// entry.
func (g *Guard) expectSnapshot(from string, m *raft.InstallSnapshotRequest) error {
	if m.Term < g.Term() {
		return errOldSnapshot
	}
	p, attached := split(m.Leader)
	if err := g.follow(from, m.Term, p); err != nil {
		return err
	}
	a, _ := parseAttachment(attached)
	if err := g.checkSnapshot(from, m, a); err != nil {
		return err
	}
	if c := g.chain.Load(); c != nil && g.Committee().Faulty > 0 {
		return c.expect(m.LastLogIndex, a.before)
	}
	return nil
}

// checkSnapshot checks the message before a snapshot. The state in the snapshot decides about the configuration.
func (g *Guard) checkSnapshot(from string, m *raft.InstallSnapshotRequest, a attachment) error {
	if _, err := decodeConfiguration(m.Configuration); err != nil {
		return err
	}
	if m.SnapshotVersion != raft.SnapshotVersionMax { // older ones have another configuration
		return misconduct("its snapshot has version %d", m.SnapshotVersion)
	}
	if m.LastLogTerm > m.Term || m.ConfigurationIndex > m.LastLogIndex {
		return misconduct("its snapshot of term %d ends with entry %d of term %d, and has the configuration of entry %d",
			m.Term, m.LastLogIndex, m.LastLogTerm, m.ConfigurationIndex)
	}
	if m.LastLogIndex <= g.Applied() {
		return errKnownSnapshot
	}
	committee, others := g.Committee(), 0
	if g.chain.Load() == nil {
		return nil
	}
	for member, x := range a.confirmations {
		if member != from && x.index >= m.LastLogIndex && committee.active()[member] && committee.signed(member, g.storedStatement(m.Term, x), x.signature) {
			others++
		}
	}
	if others < committee.Faulty {
		return errEarlySnapshot
	}
	return nil
}

// A storedSnapshot is the file of a snapshot that has arrived. Once Raft has read it, it takes no space any more.
type storedSnapshot struct{ *os.File }

// Read implements io.Reader.
func (s storedSnapshot) Read(b []byte) (int, error) {
	n, err := s.File.Read(b)
	if errors.Is(err, io.EOF) {
		_ = s.Truncate(0) // otherwise its space is free when the file is closed
	}
	return n, err
}

// receiveSnapshot stores a snapshot before it passes it on. Raft does nothing else while it reads one, so a slow leader
// would stop this node. A leader of release 1.1.1 or earlier sends it whole, and not in parts.
func (t *Transport) receiveSnapshot(from string, m raft.RPC) {
	request := m.Command.(*raft.InstallSnapshotRequest)
	p, inParts := unmarked[part](request.Peers)
	if !inParts {
		p = newPart(request.Size)
	}
	a, err := t.arrivalOf(from, p)
	var stored int64
	if err == nil {
		stored, err = a.store(p.Offset, request.Size, m.Reader)
	}
	switch {
	case err != nil:
		if !inParts || storagefault.OfFile(err) {
			t.discard(a)
		}
		t.guard.OnRefused(from, err)
		skipSnapshot(m, nil, err)
	case stored == p.Length && (!inParts || p.Offset == p.Length):
		defer t.discard(a)
		t.install(a, m)
	default:
		m.Respond(&raft.InstallSnapshotResponse{RPCHeader: raft.RPCHeader{ID: marked(stored)}, Term: request.Term}, nil)
	}
}

// install passes a snapshot that has arrived on to Raft. If the leader has lost the connection meanwhile and repeats
// its message, it gets the same answer.
//
// A heartbeat comes first. Raft would take the leader from the snapshot and stay a candidate, if it is one. It would then
// refuse its vote to all others for ever, because it has a leader.
func (t *Transport) install(a *arrival, m raft.RPC) {
	if !t.admit(a.from, &m) { // the leader or this node's log may have changed since
		return
	}
	if a.installing.CompareAndSwap(false, true) {
		a.expiry.Stop()
		request := *m.Command.(*raft.InstallSnapshotRequest)
		request.Size = a.whole.Length
		request.Peers = nil
		t.exchange(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: request.RPCHeader, Term: request.Term}})
		if answer, ok := t.exchange(raft.RPC{Command: &request, Reader: storedSnapshot{a.file}}); ok {
			a.answer = &answer
		}
		close(a.installed)
	}
	<-a.installed
	if a.answer != nil {
		m.RespChan <- *a.answer
	}
}

// exchange passes a message on to Raft and returns the answer, unless the transport is closed first.
func (t *Transport) exchange(m raft.RPC) (answer raft.RPCResponse, ok bool) {
	answers := make(chan raft.RPCResponse, 1)
	m.RespChan = answers
	select {
	case t.messages <- m:
	case <-t.closed:
		return answer, false
	}
	select {
	case answer = <-answers:
		return answer, true
	case <-t.closed:
		return answer, false
	}
}
