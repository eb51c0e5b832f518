package raftguard

import (
	"errors"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/peer"
)

// errNoPreVote replaces the text of another member, because Raft counts one text as a vote. That member logs its reason.
var errNoPreVote = errors.New("it refuses the request for pre-votes, or the connection has failed")

// errLateCandidacy holds back a request for votes that Raft sends after it has begun to collect the next pre-votes, as on
// a slow disk. The others would take a request without pre-votes for that of a hostile member.
var errLateCandidacy = errors.New("the election is over")

// RequestVote implements raft.Transport. It returns a vote only once there are enough of them.
func (t *Transport) RequestVote(id raft.ServerID, address raft.ServerAddress, request *raft.RequestVoteRequest, answer *raft.RequestVoteResponse) (err error) {
	defer contain(&err)
	g := t.guard
	g.begin(request.Term)
	sent := *request // Raft sends the same request to all
	if sent.Candidate = t.provePreVotes(request.Term); sent.LeadershipTransfer {
		sent.Candidate = g.keptPermission()
	}
	if len(sent.Candidate) == 0 {
		return errLateCandidacy
	}
	if err := onLiveConnection(func() error { return t.NetworkTransport.RequestVote(id, address, &sent, answer) }); err != nil {
		return err
	}
	answer.Term = g.termOfVoter(string(id), answer.Term, request.Term)
	answer.Granted = answer.Granted && answer.Term == request.Term && g.addVote(request.Term, string(id), answer.Peers, t.stopping)
	return nil
}

// RequestPreVote implements raft.WithPreVote. Without enough members that would vote, no election begins.
func (t *Transport) RequestPreVote(id raft.ServerID, address raft.ServerAddress, request *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) (err error) {
	defer contain(&err)
	g, votes := t.guard, t.preVotesOf(request)
	t.awaitTurn(request.Term)
	sent := time.Now()
	if err := onLiveConnection(func() error { return t.NetworkTransport.RequestPreVote(id, address, request, answer) }); err != nil {
		if _, ours := errors.AsType[*peer.UnreachableError](err); ours {
			return err
		}
		return errNoPreVote
	}
	answer.Term = g.termOfVoter(string(id), answer.Term, request.Term)
	committee := g.Committee()
	answer.Granted = answer.Granted && answer.Term == request.Term &&
		committee.signed(string(id), g.statement(kindPreVote, request.Term, g.Self), answer.Addr) &&
		g.await(votes, string(id), answer.Addr, committee, t.stopping)
	if answer.Granted {
		t.yield(time.Since(sent))
	}
	return nil
}

// provePreVotes returns the pre-votes for a term, with which this node may request votes.
func (t *Transport) provePreVotes(term uint64) proof {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.preVotes.request == nil || t.preVotes.request.Term != term {
		return nil
	}
	return t.guard.proveCount(t.preVotes.votes, kindPreVote)
}

func (t *Transport) preVotesOf(request *raft.RequestPreVoteRequest) *count {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.preVotes.request != request {
		t.guard.endSuccession()
		t.preVotes = preVotes{request, t.guard.newCount(t.guard.sign(kindPreVote, request.Term, t.guard.Self))}
	}
	return t.preVotes.votes
}

// AppendEntries implements raft.Transport.
func (t *Transport) AppendEntries(id raft.ServerID, address raft.ServerAddress, m *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) (err error) {
	defer contain(&err)
	heartbeat := isHeartbeat(m)
	answer.ID = nil // Raft uses an answer again
	if err := t.sendEntries(id, address, m, answer); err != nil {
		t.guard.loseFollower(string(id))
		if errors.Is(err, syscall.ECONNREFUSED) { // a line that breaks resets connections, or is silent
			t.guard.deliveries.stopped(string(id))
		}
		if isPostponed(answer) {
			t.confirmAgain(id, m)
		}
		return err
	}
	if heartbeat && answer.Success {
		t.guard.addFollower(m.Term, string(id), answer.Addr)
	}
	if heartbeat && !answer.Success && answer.Term <= m.Term {
		return errors.New("it refuses the heartbeat of its own leader") // Raft would count it as contact
	}
	if !heartbeat && t.guard.lonely(m.Term) {
		answer.Term, answer.Success = m.Term+1, false // Raft steps down
		return nil
	}
	if err := t.weighTerm(id, answer.Term, m.Term); err != nil || !answer.Success || len(m.Entries) == 0 {
		return err
	}
	committee, last := t.guard.Committee(), m.Entries[len(m.Entries)-1].Index
	if err := t.guard.acceptConfirmation(committee, string(id), m.Term, last, answer.Addr); err != nil || committee.Faulty == 0 {
		return err
	}
	if !t.guard.awaitStored(committee, m.Term, last, t.stopping) {
		return errors.New("too few other members have stored these entries yet")
	}
	return nil
}

// sendEntries sends a message of Raft outside of a pipeline, and waits for the answer.
func (t *Transport) sendEntries(id raft.ServerID, address raft.ServerAddress, m *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if isHeartbeat(m) {
		t.awaitBeat(string(id), m.Term)
		return t.sendHeartbeat(string(id), m, answer)
	}
	t.prepare(string(id), m)
	sent := time.Now()
	err := t.NetworkTransport.AppendEntries(id, address, m, answer)
	t.guard.deliveries.answered(string(id), m, sent, err == nil && answer.Success)
	if err != nil {
		return err
	}
	t.guard.roundTrips.record(string(id), sent)
	return nil
}

// confirmAgain requests confirmations of the last refused entry from the other followers, because one that is behind
// cannot compare the newer ones. It needs them to apply entries, and to replace them.
func (t *Transport) confirmAgain(behind raft.ServerID, refused *raft.AppendEntriesRequest) {
	if len(refused.Entries) == 0 || !t.confirming.CompareAndSwap(false, true) {
		return
	}
	last, committee := refused.Entries[len(refused.Entries)-1], t.guard.Committee()
	var wait sync.WaitGroup
	for name := range committee.active() {
		if name == t.guard.Self || name == string(behind) {
			continue
		}
		wait.Go(func() {
			m := &raft.AppendEntriesRequest{
				RPCHeader: refused.RPCHeader, Term: refused.Term, PrevLogEntry: last.Index, PrevLogTerm: last.Term,
			}
			t.prepare(name, m)
			var answer raft.AppendEntriesResponse
			if err := t.NetworkTransport.AppendEntries(raft.ServerID(name), raft.ServerAddress(name), m, &answer); err == nil && answer.Success {
				t.guard.keepRequested(committee, name, m.Term, m.PrevLogEntry, answer.Addr)
			}
		})
	}
	go func() {
		wait.Wait()
		t.confirming.Store(false)
	}()
}

// isProbe reports whether a message requests the confirmation of the entry before it.
func isProbe(m *raft.AppendEntriesRequest) bool {
	return m.PrevLogEntry > 0 && len(m.Entries) == 0 && m.LeaderCommitIndex == 0
}

// isHeartbeat reports whether the library takes a message for a heartbeat, which changes no log.
func isHeartbeat(m *raft.AppendEntriesRequest) bool {
	return m.PrevLogEntry == 0 && m.PrevLogTerm == 0 && len(m.Entries) == 0 && m.LeaderCommitIndex == 0
}

// prepare adds the proof that this node leads, and the attachment with which followers check entries. A follower
// gets the proof until it has confirmed it, and again after each failure.
func (t *Transport) prepare(follower string, m *raft.AppendEntriesRequest) {
	shorten(m, t.guard.deliveries.entriesBytes(follower))
	var p proof
	var attached []byte
	if !t.guard.followedBy(m.Term, follower) {
		p = t.guard.prove(m.Term)
	}
	if !isHeartbeat(m) {
		attached = t.guard.attach(m.Term, m.PrevLogEntry, m.PrevLogEntry+uint64(len(m.Entries)))
	}
	m.Leader = join(p, t.guard.addMark(attached, m))
}

// weighTerm records the term that a follower names. It returns an error for a newer one that does not count, because Raft
// would step down.
func (t *Transport) weighTerm(id raft.ServerID, named, ours uint64) error {
	if named <= ours || t.guard.endsTerm(string(id), named, ours) {
		return nil
	}
	return errors.New("it names a newer term, and no other member does")
}

// TimeoutNow implements raft.Transport: it lets a follower request votes at once.
func (t *Transport) TimeoutNow(id raft.ServerID, address raft.ServerAddress, m *raft.TimeoutNowRequest, answer *raft.TimeoutNowResponse) error {
	m.ID = t.guard.permit(string(id))
	return onLiveConnection(func() error { return t.NetworkTransport.TimeoutNow(id, address, m, answer) })
}

// closedConnections is how many closed connections to a member the library's pool may hold.
const closedConnections = 3

// onLiveConnection sends a message again if the library has taken a closed connection from its pool. Raft would repeat it
// only in the next election.
func onLiveConnection(send func() error) error {
	err := send()
	for range closedConnections {
		if errors.Is(err, peer.ErrDropped) || errors.Is(err, io.EOF) {
			err = send()
		}
	}
	return err
}
