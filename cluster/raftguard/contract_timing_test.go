package raftguard

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// timingContract has the assumptions about heartbeats and timeouts. The seat has the library's defaults: a timeout of a
// second, and a lease of half a second.
var timingContract = []assumption{
	{
		"VerifyLeader counts answers to earlier messages", "ConfirmLeader replaces it, and counts only heartbeats that were sent later",
		func(t *testing.T) {
			var delayed atomic.Bool
			seated(differently(agree, func(string, *raft.AppendEntriesRequest) any {
				if delayed.Load() {
					pass(300 * time.Millisecond)
				}
				return nil
			}), 0, func(s *seat) {
				s.await(raft.Leader)
				pass(time.Second)
				delayed.Store(true)
				pass(200 * time.Millisecond) // both followers hold a message now
				began := time.Now()
				err := s.VerifyLeader().Error()
				if took := time.Since(began); err != nil || took >= 300*time.Millisecond {
					s.t.Errorf("it takes %s: %v", took, err)
				}
				delayed.Store(false)
				pass(time.Second)
			})(t)
		},
	},
	{
		"each answer to a heartbeat counts as contact, and its term is ignored",
		"AppendEntries turns a refusal into an error, and isRedundant lets the other messages pass, whose answers can end the term",
		seated(differently(agree, func(_ string, m *raft.AppendEntriesRequest) any {
			if isHeartbeat(m) {
				return &raft.AppendEntriesResponse{Term: m.Term + 1}
			}
			return errors.New("no")
		}), 0, func(s *seat) {
			s.await(raft.Leader)
			term := s.CurrentTerm()
			if pass(5 * time.Second); s.State() != raft.Leader || s.CurrentTerm() != term {
				s.t.Errorf("a is a %s in term %d", s.State(), s.CurrentTerm())
			}
		}),
	},
	{
		"an idle leader repeats the commit index, and pauses a tenth to a fifth of the timeout between heartbeats",
		"isRedundant decides about each repetition, and awaitBeat can only delay heartbeats",
		seated(agree, 0, func(s *seat) {
			s.await(raft.Leader)
			pass(10 * time.Second)
			heartbeats, others := 0, 0
			for _, m := range sent[raft.AppendEntriesRequest](s) {
				if isHeartbeat(m) {
					heartbeats++
				} else {
					others++
				}
			}
			if heartbeats < 2*50 || heartbeats > 2*100 || others < 2*100 {
				s.t.Errorf("two followers get %d heartbeats and %d other messages", heartbeats, others)
			}
		}),
	},
	{
		"a follower checks its last contact as soon as its timeout is lowered", "package cluster makes all followers give up a leader at the silence limit, and awaitTurn counts from there",
		seated(refuse, 0, func(s *seat) {
			s.append(2, 0, 0, 0)
			lower := func() {
				c := s.ReloadableConfig()
				c.HeartbeatTimeout -= time.Millisecond
				if err := s.ReloadConfig(c); err != nil {
					s.t.Fatal(err)
				}
				pass(time.Microsecond)
			}
			pass(990 * time.Millisecond)
			if lower(); s.State() != raft.Follower {
				s.t.Errorf("a is a %s before its timeout", s.State())
			}
			pass(10 * time.Millisecond)
			if lower(); s.State() != raft.Candidate {
				s.t.Errorf("a is a %s after its timeout", s.State())
			}
		}),
	},
}
