package raftguard

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// followerContract has the assumptions about a server that receives messages.
var followerContract = []assumption{
	{
		"the leader is the sender in the header", "Leader carries the proof of a leader, and not its name",
		seated(refuse, 0, func(s *seat) {
			s.append(2, 0, 0, 0)
			if leader, id := s.LeaderWithID(); leader != "b" || id != "b" {
				s.t.Errorf("a follows %q, %q", leader, id)
			}
		}),
	},
	{
		"one message raises the term for ever", "rules 2 to 4 of doc.go exist for it, and the term is read from the setting CurrentTerm before Raft runs",
		seated(refuse, 0, func(s *seat) {
			s.append(1_000, 0, 0, 0)
			if term, err := s.log.GetUint64([]byte("CurrentTerm")); s.CurrentTerm() != 1_000 || term != 1_000 || err != nil {
				s.t.Errorf("the term is %d, and %d on disk: %v", s.CurrentTerm(), term, err)
			}
		}),
	},
	{
		"the commit index applies to entries that the message does not name", "limitCommit lowers it to the last entry of the message",
		seated(refuse, 0, func(s *seat) {
			s.append(2, 1, 1, 0, command(2, 2, "x"), command(3, 2, "y"))
			if s.append(2, 2, 2, 3); s.CommitIndex() != 3 {
				s.t.Errorf("entries up to %d are committed", s.CommitIndex())
			}
		}),
	},
	{
		"entries are compared by index and term alone", "chain.go compares their content, and shows Raft term 0 for an entry that it must replace",
		seated(refuse, 0, func(s *seat) {
			s.append(2, 1, 1, 0, command(2, 2, "x"), command(3, 2, "y"))
			s.append(2, 1, 1, 0, command(2, 2, "other"))
			if s.deletions() != nil {
				s.t.Errorf("it deletes %d", s.deletions())
			}
			s.log.disputed = 2
			s.append(2, 1, 1, 0, command(2, 2, "other"))
			var l raft.Log
			if err := s.log.GetLog(2, &l); err != nil || string(l.Data) != "other" {
				s.t.Errorf("entry 2 is %q: %v", l.Data, err)
			}
			if d := s.deletions(); len(d) != 1 || d[0] != [2]uint64{2, 3} {
				s.t.Errorf("it deletes %d, not the entries from 2 to the end", d)
			}
		}),
	},
	{
		"a snapshot brings its configuration, and deletes entries from the front only", "the log store tells by the last index whether entries are replaced or no longer needed",
		seated(refuse, 0, func(s *seat) {
			s.append(2, 1, 1, 0, command(2, 2, "x"), command(3, 2, "y"), command(4, 2, "z"))
			if err := s.install(2, 10, "a", "b", "c", "d"); err != nil {
				s.t.Fatal(err)
			}
			if c := s.GetConfiguration().Configuration(); len(c.Servers) != 4 || s.AppliedIndex() != 10 {
				s.t.Errorf("after the snapshot, entry %d is applied, and the servers are %v", s.AppliedIndex(), c.Servers)
			}
			if d := s.deletions(); len(d) != 1 || d[0] != [2]uint64{1, 3} {
				s.t.Errorf("it deletes %d", d)
			}
		}),
	},
	{
		"a candidate that gets a snapshot remains one that has a leader", "receiveSnapshot passes a heartbeat to Raft first",
		seated(refuse, 0, func(s *seat) {
			s.await(raft.Candidate)
			if err := s.install(s.CurrentTerm(), 10, "a", "b", "c"); err != nil {
				s.t.Fatal(err)
			}
			if leader, _ := s.LeaderWithID(); s.State() != raft.Candidate || leader != "b" {
				s.t.Errorf("a is a %s and follows %q", s.State(), leader)
			}
		}),
	},
	{
		"a node with a leader votes only if the request names a transfer", "LeadershipTransfer is removed from requests without the leader's signature, and Candidate carries it",
		seated(refuse, 0, func(s *seat) {
			s.append(2, 0, 0, 0)
			for _, transfer := range []bool{false, true} {
				var vote raft.RequestVoteResponse
				m := &raft.RequestVoteRequest{
					RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("c"), Addr: []byte("c")}, Term: 3, Candidate: []byte("an addition"),
					LastLogIndex: math.MaxUint64, LastLogTerm: math.MaxUint64, LeadershipTransfer: transfer,
				}
				if err := s.b.RequestVote("a", "a", m, &vote); err != nil || vote.Granted != transfer || len(vote.Peers) > 0 {
					s.t.Errorf("transfer %v: %+v, %v", transfer, vote, err)
				}
			}
		}),
	},
	{
		"TimeoutNow begins an election without pre-votes", "the leader's signature replaces the pre-votes, and the successor must not follow another leader of its term",
		seated(refuse, 0, func(s *seat) {
			s.append(2, 0, 0, 0)
			m := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("an addition"), Addr: []byte("b")}}
			if err := s.b.TimeoutNow("a", "a", m, new(raft.TimeoutNowResponse)); err != nil {
				s.t.Fatal(err)
			}
			pass(10 * time.Millisecond)
			votes := sent[raft.RequestVoteRequest](s)
			if len(votes) != 2 || !votes[0].LeadershipTransfer || votes[0].Term != 3 || len(sent[raft.RequestPreVoteRequest](s)) > 0 {
				s.t.Fatalf("it requests %d votes, the first with %+v", len(votes), votes)
			}
			s.append(3, 0, 0, 0)
			if leader, _ := s.LeaderWithID(); s.State() != raft.Candidate || leader != "b" {
				s.t.Errorf("a is a %s and follows %q", s.State(), leader)
			}
		}),
	},
	{
		"an unreadable configuration is a panic", "decodeConfiguration recovers from it, before Raft decodes the same bytes",
		func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("there is no panic")
				}
			}()
			raft.DecodeConfiguration([]byte{0xc1})
		},
	},
	{
		"the end of Raft closes its transport", "connections would stay open otherwise",
		func(t *testing.T) {
			var ended *seat
			seated(refuse, 0, func(s *seat) { ended = s })(t)
			if !ended.closed {
				t.Error("the transport is open")
			}
		},
	},
}

// preVotesWith answers requests for pre-votes with an error.
func preVotesWith(text string) answerer {
	return differently(refuse, func(string, *raft.RequestPreVoteRequest) any { return errors.New(text) })
}

// leaderContract has the assumptions about a server that sends messages.
var leaderContract = []assumption{
	{
		"one error to a request for pre-votes counts as a pre-vote", "RequestPreVote returns no text that another member has chosen",
		seated(preVotesWith("unexpected command"), 0, func(s *seat) {
			if pass(10 * time.Second); len(sent[raft.RequestVoteRequest](s)) == 0 {
				s.t.Error("no election begins: the guard could return these errors as they are")
			}
		}),
	},
	{
		"other errors to a request for pre-votes count as none", "RequestPreVote returns them if a member may not become a candidate",
		seated(preVotesWith("no"), 0, func(s *seat) {
			if pass(10 * time.Second); len(sent[raft.RequestVoteRequest](s)) > 0 {
				s.t.Error("an election begins")
			}
		}),
	},
	{
		"all members get the same request for pre-votes, and each election has another one", "preVotesOf finds the count of an election by its request",
		seated(refuse, 0, func(s *seat) {
			pass(10 * time.Second)
			requests := map[*raft.RequestPreVoteRequest]int{}
			for _, m := range sent[raft.RequestPreVoteRequest](s) {
				requests[m]++
			}
			if len(requests) < 4 { // an election takes at most two seconds
				s.t.Errorf("there are %d elections in ten seconds, and await would end too late", len(requests))
			}
			for _, n := range requests {
				if n > 2 {
					s.t.Errorf("a request is sent %d times", n)
				}
			}
		}),
	},
	{
		"a majority of votes is enough", "RequestVote holds votes back until there are k of them, which is more if f > 0",
		seated(differently(agree, func(member string, m *raft.RequestVoteRequest) any {
			if member == "c" {
				return refuse(member, m)
			}
			return nil
		}), 0, func(s *seat) { s.await(raft.Leader) }),
	},
	{
		"a positive answer counts as stored, and a majority commits", "answers without a signature become refusals, and others wait until k members have stored the entries",
		seated(agree, 0, func(s *seat) {
			s.await(raft.Leader)
			if err := s.Apply([]byte("x"), time.Second).Error(); err != nil {
				s.t.Error(err)
			}
		}),
	},
	{
		"a newer term in an answer ends a leadership", "weighTerm compares it with the terms that others name, and a lonely leader steps down with it",
		seated(differently(agree, func(_ string, m *raft.AppendEntriesRequest) any {
			if endsWith(m, "end") {
				return &raft.AppendEntriesResponse{Term: m.Term + 1}
			}
			return nil
		}), 0, func(s *seat) {
			s.await(raft.Leader)
			if err := s.Apply([]byte("end"), time.Second).Error(); !errors.Is(err, raft.ErrLeadershipLost) {
				s.t.Errorf("the leader continues: %v", err)
			}
		}),
	},
	{
		"after a refusal, the leader sends the entries after LastLog", "admit answers like this if the logs differ, and the leader sends earlier entries",
		seated(differently(agree, func(_ string, m *raft.AppendEntriesRequest) any {
			if m.PrevLogEntry > 1 && endsWith(m, "x") {
				return &raft.AppendEntriesResponse{Term: m.Term, LastLog: 1, NoRetryBackoff: true}
			}
			return nil
		}), 0, func(s *seat) {
			s.await(raft.Leader)
			if err := s.Apply([]byte("x"), time.Second).Error(); err != nil {
				s.t.Fatal(err)
			}
			for _, m := range sent[raft.AppendEntriesRequest](s) {
				if m.PrevLogEntry == 1 && endsWith(m, "x") {
					return
				}
			}
			s.t.Error("it never sends earlier entries")
		}),
	},
	{
		"the leader continues after the last entry that its transport leaves in a message", "shorten removes entries from long messages",
		seated(agree, 1, func(s *seat) {
			s.await(raft.Leader)
			var last raft.ApplyFuture
			for range 5 {
				last = s.Apply([]byte("x"), time.Second)
			}
			if err := last.Error(); err != nil {
				s.t.Fatal(err)
			}
			seen := map[uint64]bool{}
			for _, m := range sent[raft.AppendEntriesRequest](s) {
				for _, l := range m.Entries {
					seen[l.Index] = true
				}
			}
			for i := uint64(2); i <= last.Index(); i++ {
				if !seen[i] {
					s.t.Errorf("entry %d is never sent", i)
				}
			}
		}),
	},
	{
		"a transfer of leadership sends TimeoutNow to the successor", "this message carries the leader's signature for the successor",
		seated(agree, 0, func(s *seat) {
			s.await(raft.Leader)
			_ = s.LeadershipTransferToServer("b", "b").Error() // b never leads
			if len(sent[raft.TimeoutNowRequest](s)) != 1 {
				s.t.Error("it does not")
			}
		}),
	},
}
