package raftguard

import (
	"cmp"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"
)

// maxUnapplied is how many entries a node stores at most before it applies them. A hostile leader could send more and
// more, and never let them be applied.
const maxUnapplied = 4096

var errFull = &postponement{codeFull, "too many entries wait to be applied"}

var errNotReady = errors.New("this node does not take part in Raft yet")

// receive passes the messages of one member on to Raft until the transport is closed.
func (t *Transport) receive(from string, in *inbox) {
	c := t.config
	c.Stream = in
	receiver, refusals := raft.NewNetworkTransportWithConfig(&c), rate.NewLimiter(refusalsPerSecond, refusalsPerSecond)
	t.mu.Lock()
	t.receivers[from] = receiver
	t.mu.Unlock()
	receiver.SetHeartbeatHandler(func(m raft.RPC) {
		if !t.receiveHeartbeat(from, m) {
			t.pause(refusals)
		}
	})
	defer func() {
		_ = receiver.Close()
		receiver.CloseStreams()
	}()
	for {
		select {
		case m := <-receiver.Consumer():
			if !t.admit(from, &m) {
				t.pause(refusals)
				continue
			}
			if m.Reader != nil {
				go t.receiveSnapshot(from, m)
				continue
			}
			select {
			case t.messages <- m:
			case <-t.closed:
				return
			}
		case <-t.closed:
			return
		}
	}
}

// refusalsPerSecond limits how many messages of a member this node refuses in a second, because it checks signatures
// before. More messages of that member wait. An honest one is refused less often.
const refusalsPerSecond = 200

// pause waits after a refusal if there were too many.
func (t *Transport) pause(refusals *rate.Limiter) {
	wait := refusals.Reserve().Delay()
	if wait == 0 {
		return
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.closed:
	}
}

// receiveHeartbeat passes a heartbeat on to Raft, which answers it at once. If it has a proof, the answer gets this
// node's signature that it follows the leader. It reports false if it refuses the heartbeat.
func (t *Transport) receiveHeartbeat(from string, m raft.RPC) bool {
	handle := t.heartbeatHandler()
	if handle == nil {
		m.Respond(nil, errNotReady)
		return true
	}
	if !t.admit(from, &m) {
		return false
	}
	answers, sender := make(chan raft.RPCResponse, 1), m.RespChan
	m.RespChan = answers
	p, _ := split(m.Command.(*raft.AppendEntriesRequest).Leader)
	handle(m)
	select {
	case answer := <-answers:
		if a, ok := answer.Response.(*raft.AppendEntriesResponse); ok && a.Success && len(p) > 0 {
			a.Addr = t.guard.confirm(a.Term, from)
		}
		sender <- answer
	default: // Raft is stopping
	}
	return true
}

// admit checks a message. It answers the message itself if Raft must not receive it.
func (t *Transport) admit(from string, m *raft.RPC) bool {
	err := t.adapt(from, m)
	if err == nil {
		return true
	}
	if errors.Is(err, errOtherLog) {
		// Raft answers like this if the terms differ. The leader sends earlier entries.
		m.Respond(&raft.AppendEntriesResponse{Term: m.Command.(*raft.AppendEntriesRequest).Term, LastLog: t.guard.Applied(), NoRetryBackoff: true}, nil)
		return false
	}
	if known := errors.Is(err, errKnownSnapshot); known || errors.Is(err, errOldSnapshot) {
		term := max(m.Command.(*raft.InstallSnapshotRequest).Term, t.guard.Term())
		go skipSnapshot(*m, &raft.InstallSnapshotResponse{Term: term, Success: known}, nil)
		return false
	}
	t.guard.OnRefused(from, err)
	if _, crashed := errors.AsType[*Crash](err); crashed {
		t.disconnect(from)
	}
	if m.Reader == nil {
		m.Respond(postponed(err), err)
	} else {
		go skipSnapshot(*m, nil, err)
	}
	return false
}

// skipSnapshot reads a snapshot, which comes before the next message, and then answers.
func skipSnapshot(m raft.RPC, response any, err error) {
	_, _ = io.Copy(io.Discard, m.Reader)
	m.Respond(response, err)
}

// adapt checks a message, and changes it and its answer where Raft must behave differently. It records leaders,
// candidates and permissions that the message proves.
func (t *Transport) adapt(from string, message *raft.RPC) (err error) {
	defer contain(&err)
	g := t.guard
	if err := checkSender(from, message.Command); err != nil {
		return err
	}
	switch m := message.Command.(type) {
	case *raft.AppendEntriesRequest:
		p, attached := split(m.Leader)
		if err := g.follow(from, m.Term, p); err != nil {
			return err
		}
		return t.adaptEntries(from, message, m, attached)
	case *raft.InstallSnapshotRequest:
		return t.guard.expectSnapshot(from, m)
	case *raft.RequestVoteRequest:
		chosen, err := g.checkCandidate(from, m.Term, m.Candidate)
		if err != nil {
			return err
		}
		g.countCandidacy(from)
		m.LeadershipTransfer = m.LeadershipTransfer && chosen
		if g.gaveUp() {
			m.LastLogTerm, m.LastLogIndex = math.MaxUint64, math.MaxUint64
		}
		t.changeAnswer(message, func(answer *raft.RPCResponse) {
			if vote, ok := answer.Response.(*raft.RequestVoteResponse); ok && vote.Granted {
				vote.Peers = g.signVote(vote.Term, from)
			}
		})
	case *raft.TimeoutNowRequest:
		return g.keepPermission(from, m.ID)
	case *raft.RequestPreVoteRequest:
		if err := g.checkPreVote(from, m.Term); err != nil {
			return err
		}
		if g.gaveUp() {
			m.LastLogTerm, m.LastLogIndex = math.MaxUint64, math.MaxUint64
		}
		t.changeAnswer(message, func(answer *raft.RPCResponse) {
			if vote, ok := answer.Response.(*raft.RequestPreVoteResponse); ok && vote.Granted {
				vote.Addr = g.sign(kindPreVote, m.Term, from)
				g.grantedPreVote(from, m.Term)
			}
		})
	default:
		return misconduct("it sends the unknown message %T", m)
	}
	return nil
}

// checkSender returns an error if a message names another sender than the member that sent it.
func checkSender(from string, command any) error {
	m, ok := command.(raft.WithRPCHeader)
	if !ok {
		return misconduct("it sends the unknown message %T", command)
	}
	header := m.GetRPCHeader()
	if _, transfer := command.(*raft.TimeoutNowRequest); transfer {
		header.ID = header.Addr // ID has the permission
	}
	if string(header.ID) != from || string(header.Addr) != from {
		return misconduct("it sends a message in the name of %q", header.ID)
	}
	return nil
}

// adaptEntries checks a leader's entries. Some have to wait until this node has applied others, as a configuration for
// the decision behind it. Raft then receives the message without entries. It may commit earlier ones, and the leader
// sends the same again.
func (t *Transport) adaptEntries(from string, message *raft.RPC, m *raft.AppendEntriesRequest, attached []byte) error {
	g := t.guard
	if m.Term < g.Term() || isHeartbeat(m) {
		return nil
	}
	if slices.Contains(m.Entries, nil) {
		return misconduct("it sends a missing entry")
	}
	end := g.end()
	if m.PrevLogEntry > end { // Raft requests the missing entries
		m.Entries, m.LeaderCommitIndex = nil, 0
		return nil
	}
	if m.PrevLogEntry == 0 && g.NeedsSnapshot != nil && g.NeedsSnapshot() {
		return errors.New("it sends the log from its first entry on, and this node needs a snapshot")
	}
	if err := g.checkHistory(m, attached); err != nil {
		return err
	}
	probe, skipped := isProbe(m), g.skipDeleted(m)
	waits := g.checkContent(m)
	if waits != nil && !errors.Is(waits, errUndecided) {
		return waits
	}
	known, err := g.checkAuthors(from, m)
	if err != nil {
		return err
	}
	var rest error // refuses the entries after those with known authors
	if known < len(m.Entries) {
		m.Entries, rest = m.Entries[:known], errUnknownAuthor
	}
	if known == 0 && waits == nil {
		waits = rest
	}
	if waits == nil {
		limitCommit(m)
	}
	conflict, err := g.matchLog(from, m, attached, skipped)
	if err != nil {
		return err
	}
	if n := len(m.Entries); waits == nil && n > 0 && m.Entries[n-1].Index > end && end > g.Applied()+maxUnapplied {
		waits = errFull
	}
	if waits != nil {
		if m.LeaderCommitIndex <= g.Applied() {
			return waits
		}
		m.Entries, m.LeaderCommitIndex = nil, min(m.LeaderCommitIndex, m.PrevLogEntry)
	} else if conflict > 0 {
		g.chain.Load().dispute(conflict)
	}
	if waits != nil || len(m.Entries) > 0 || probe {
		t.answerEntries(message, m.Term, m.PrevLogEntry+uint64(len(m.Entries)), cmp.Or(waits, rest))
	}
	return nil
}

// answerEntries adds this node's signature to the answer when Raft has stored the entries up to last, or refuses the rest.
func (t *Transport) answerEntries(message *raft.RPC, term, last uint64, refusal error) {
	t.changeAnswer(message, func(answer *raft.RPCResponse) {
		if c := t.guard.chain.Load(); c != nil {
			c.dispute(0)
		}
		a, ok := answer.Response.(*raft.AppendEntriesResponse)
		switch {
		case !ok || !a.Success:
		case refusal != nil:
			*answer = raft.RPCResponse{Response: postponed(refusal), Error: refusal}
		default:
			a.Addr = t.guard.confirmStored(term, last)
		}
	})
}

// changeAnswer changes the answer of Raft before the sender receives it.
func (t *Transport) changeAnswer(m *raft.RPC, change func(*raft.RPCResponse)) {
	answers, sender := make(chan raft.RPCResponse, 1), m.RespChan
	m.RespChan = answers
	go func() {
		select {
		case answer := <-answers:
			change(&answer)
			sender <- answer
		case <-t.closed:
		}
	}()
}
