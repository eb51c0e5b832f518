package raftguard

import (
	"testing"
	"testing/synctest"
)

// The vote of a member that leaves reaches Raft only beside k votes of active members.
func TestVoteOfALeaverIsNoPartOfK(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guards := newGuards(t)
		g, leaver := guards[0], 4
		g.Committee().Members[leaver].Active = false
		g.begin(6)
		vote := func(i int) bool { return g.addVote(6, guards[i].Self, guards[i].signVote(6, g.Self), nil) }
		if vote(1) || vote(2) || vote(leaver) {
			t.Error("three active members and a leaver elect a leader")
		}
		if !vote(3) || !vote(leaver) {
			t.Error("a vote is withheld from Raft although four active members have voted")
		}
	})
}
