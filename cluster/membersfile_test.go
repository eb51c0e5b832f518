package cluster

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// replaceFounders replaces the first founders one after the other, and returns the members.
func (c *committee) replaceFounders(count int) (members []int) {
	c.t.Helper()
	members = []int{0, 1, 2}
	for old := range count {
		fresh, cmd := c.addReplacement(c.name(old), members[:old]...)
		c.stop(old)
		c.start(fresh)
		other := members[(old+1)%len(members)]
		c.awaitReady(other)
		c.must(other, cmd)
		members[old] = fresh
		c.awaitVoters(members...)
		c.awaitReady(fresh)
	}
	return members
}

func namesOf(nodes []genesis.Node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

// After two replacements the genesis verifies no checkpoint, and names no node that could lead.
func TestMissingMemberListIsMadeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3).startAll()
		members := c.replaceFounders(2)
		joined, founder := members[0], members[2]
		for _, trial := range []struct {
			node     int
			snapshot bool
			lost     []string
		}{
			{founder, false, []string{"members.json"}},
			{joined, false, []string{"members.json"}},
			{joined, true, []string{"members.json", "checkpoint"}},
		} {
			i := trial.node
			c.must(i, c.deposit(strings.Join(trial.lost, " ")+c.name(i)))
			c.awaitAllFinal(i)
			if trial.snapshot {
				mustSucceed(t, c.members[i].raft.Load().Snapshot().Error())
			}
			c.remove(i, "members.json")
			if _, _, err := c.dryRun(i); err == nil || !strings.Contains(err.Error(), "members.json is missing while the node runs") {
				t.Errorf("%+v, while it runs: %v", trial, err)
			}
			c.stop(i)
			for _, name := range trial.lost[1:] {
				c.remove(i, name)
			}
			if _, waitsFor, err := c.dryRun(i); err != nil || waitsFor != "" {
				t.Fatalf("%+v: the dry run waits for %q, %v", trial, waitsFor, err)
			}
			if _, err := os.Stat(dataDir(c.nodeDir(i)).members()); err == nil {
				t.Fatal("the dry run has written the list")
			}
			c.start(i)
			saved, err := SavedMembers(c.nodeDir(i))
			if want := []string{"node-c", "node-d", "node-e"}; err != nil || !slices.Equal(namesOf(saved), want) {
				t.Fatalf("%+v: the members are %v, %v", trial, namesOf(saved), err)
			}
			c.awaitReady(i)
		}

		// If the state is damaged too, the sound checkpoint is not blamed.
		c.must(joined, c.deposit("last"))
		c.awaitAllFinal(joined)
		c.stop(joined)
		c.remove(joined, "members.json")
		c.remove(joined, "raft/snapshots/*/state.bin")
		if _, _, err := c.dryRun(joined); err == nil || !strings.Contains(err.Error(), "state.bin") {
			t.Errorf("without the list and the snapshot: %v", err)
		}
	})
}

// The genesis names only one node that still runs, and a joining node needs two.
func TestJoiningNodeNamesPeerNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3).startAll()
		members := c.replaceFounders(2)
		fresh, cmd := c.addReplacement(c.name(members[2]), members[:2]...)
		c.must(members[0], cmd)
		c.awaitAgreement()
		if _, waitsFor, err := c.dryRun(fresh); err != nil || waitsFor != "" {
			t.Errorf("with the node files: %q, %v", waitsFor, err)
		}
		c.joins[fresh].Peers = nil
		if _, waitsFor, err := c.dryRun(fresh); err != nil || !strings.Contains(waitsFor, "peer-node") {
			t.Errorf("without them: %q, %v", waitsFor, err)
		}
		m := c.start(fresh)
		sleepInBubble(2 * callTimeout)
		if err := m.Ready(); err == nil || !strings.Contains(err.Error(), "peer-node") {
			t.Errorf("ready: %v", err)
		}

		// A node that has lost the list of its peers before its state admits it requests the list again.
		mustSucceed(t, m.raftStore.SetUint64(raftTerm, bootstrapTerm+1))
		c.stop(fresh)
		m = c.start(fresh)
		sleepInBubble(2 * callTimeout)
		if err := m.Ready(); err == nil || !strings.Contains(err.Error(), "peer-node") {
			t.Errorf("with a term: %v", err)
		}
	})
}
