package cluster

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// Two of three nodes are enough for the guard, but Raft still needs three of five votes.
func TestLeaversVoteForRemainingMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		leavers, rest := c.shrinkAndLoseTheRest()
		c.start(rest[0])
		c.start(rest[1])
		c.awaitRemoved(leavers...)
		c.awaitVoters(rest...)
		c.must(c.leader(), c.deposit("with two of three"))
	})
}

// Raft has four voters at the handover, so the successor needs the vote of the old leader.
func TestReplaceLeaderOfThreeWithoutAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.stop(c.other(c.leader()))
		c.replaceLeader()
	})
}

func TestStartingNodeReleasesNobody(t *testing.T) {
	var l memberList
	if got := l.refusalStatus(); got == http.StatusForbidden {
		t.Errorf("status %d without Raft's configuration", got)
	}
	l.follow(raft.Configuration{Servers: []raft.Server{{ID: "node-a"}}})
	if got := l.refusalStatus(); got != http.StatusForbidden {
		t.Errorf("status %d with Raft's configuration", got)
	}
}
