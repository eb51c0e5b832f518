package cluster

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// A new node is a full voter before it has one old record. It answers nothing about the history, and does not keep the lead.
func TestNewNodeCosignsBeforeItHasTheJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgedCommittee(t, 3)
		complete := a.leader()
		gone := a.other(complete)
		third := a.third(complete, gone)
		began := time.Now()
		d := a.replace(gone)
		a.awaitVoters(complete, third, d)
		if took := time.Since(began); took > time.Minute || a.members[d].journal.Size() > 0 {
			t.Fatalf("it votes after %s, with %d leaves", took, a.members[d].journal.Size())
		}
		a.eventually("it counts as a voter, and not as a copy", func() error {
			count := a.members[complete].Status().Health(a.members[complete].View()).Count()
			if len(count.Voters) != 3 || count.Spare() != 1 || len(count.Copies) != 2 || len(count.Working) != 2 {
				return errors.New("not yet")
			}
			return nil
		})
		a.stop(third)
		a.mustFinalize(complete)
		a.stop(d)
		a.start(d)
		a.mustFinalize(complete)

		old := a.executed[0]
		if _, _, err := a.members[d].Outcome(old.Identity()); !errors.Is(err, ErrIncomplete) {
			t.Errorf("an old outcome: %v", err)
		}
		if _, err := a.members[d].Receipt(5); !errors.Is(err, ErrIncomplete) {
			t.Errorf("an old receipt: %v", err)
		}
		a.makeLead(d)
		if answer := a.members[d].submitOnce(t.Context(), []*fsm.Command{reparse(t, old)})[0]; answer.Err == nil {
			t.Errorf("the leader with a gap answers a resend with %+v", answer)
		}
		if answer := a.resend(complete, old); answer.Outcome == nil {
			t.Errorf("a resend at the complete follower: %+v", answer)
		}
		a.awaitLeaderAmong(complete)
		if answer := a.resend(d, old); answer.Outcome == nil {
			t.Errorf("a resend under the complete leader: %+v", answer)
		}
		a.starved.Clear()
		a.awaitIntact(d)
		a.checkProof(d, 5)
	})
}

// With f = 1, a follower compares each answer with its own outcome, and looks up each command that reuses a nonce.
func TestFollowerWithAGapAmongFive(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		a := newAgedCommittee(t, 5)
		reading := a.registerMeter()
		d := a.replace(a.other(a.leader()))
		a.awaitVoters(a.runningNodes()...)
		a.must(d, a.deposit("through the new node"))

		first := reading(0)
		a.nonces["sunnym/m-1"]--
		answers, err := a.members[a.leader()].Submit(t.Context(), []*fsm.Command{first, reading(0)})
		mustSucceed(t, err)
		if o := answers[1].Outcome; o == nil || o.Refusal == nil || o.Refusal.Code != fsm.NonceReplay {
			t.Fatalf("the second reading with one nonce: %+v", answers[1])
		}
		a.checkStillRun(d)
	})
}

// Raft's log still has every entry, but its replay would take as long as the journal is.
func TestNewNodeOfALongJournalGetsASnapshot(t *testing.T) {
	for name, waitsAlready := range map[string]bool{"it waits for its admission": true, "the log has no snapshot yet": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, 3, func(c *Config) { c.SnapshotInterval, c.shortSegments = time.Hour, true }).startAll()
				leader := c.leader()
				c.must(leader, c.deposits("long", longJournal*40)...)
				c.awaitAllFinal(leader)
				gone := c.other(leader)
				c.stop(gone)
				d, command := c.addReplacement(c.name(gone))
				if waitsAlready {
					mustSucceed(t, c.members[leader].raft.Load().Snapshot().Error())
					c.start(d)
					c.must(leader, command)
				} else {
					c.must(leader, command)
					sleepInBubble(time.Second)
					c.start(d)
				}
				c.awaitVoters(c.runningNodes()...)
				if first, err := c.members[d].raftStore.FirstIndex(); err != nil || first == 1 {
					t.Errorf("its log begins with entry %d: %v", first, err)
				}
			})
		})
	}
}

// The replacement of a node that has the journal waits until the new one has it too.
func TestReplacementOfACompleteNodeWaitsForTheJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgedCommittee(t, 3)
		leader := a.leader()
		old := a.other(leader)
		d, command := a.addReplacement(a.name(old))
		a.starved.Store(a.name(d), true)
		a.start(d)
		a.must(leader, command)
		sleepInBubble(time.Minute)
		if _, pending := a.members[leader].View().Pending(); !pending || a.members[d].Status().VotesOnly {
			t.Fatal("the new node has cosigned")
		}
		a.starved.Clear()
		a.awaitVoters(leader, a.third(leader, old), d)
		if _, replaced := errors.AsType[*RemovedError](a.members[old].exit(t)); !replaced {
			t.Error("the old node has not ended as a replaced one")
		}
		a.setMember(old, nil)
	})
}

func TestReplacesNoCopy(t *testing.T) {
	const decided = 100
	complete := Status{TreeSize: decided + 1, ReceiptsReady: true}
	gap, started, damaged, linked := complete, complete, complete, complete
	gap.ReceiptsReady = false
	started.TreeSize = 0
	damaged.Faults = []storagefault.Fault{{Part: storagefault.Journal}}
	linked.Links = map[string]bool{"old": true}
	for name, c := range map[string]struct {
		old, other *Status // nil for a node that is not reached
		want       bool
	}{
		"the old node is dead":          {nil, &complete, true},
		"the old node has a gap":        {&gap, &complete, true},
		"the old node has damage":       {&damaged, &complete, true},
		"the old node is complete":      {&complete, &complete, false},
		"the old node has just started": {&started, &complete, false},
		"another node reaches the old":  {nil, &linked, false},
		"another node is dead":          {nil, nil, false},
		"another node has a gap":        {nil, &gap, false},
		"another node has damage":       {nil, &damaged, false},
		"another node has just started": {nil, &started, false},
	} {
		peer := func(name string, s *Status) PeerStatus {
			if s == nil {
				return PeerStatus{Name: name, Status: complete}
			}
			return PeerStatus{Name: name, Reached: true, Status: *s}
		}
		peers := []PeerStatus{peer("old", c.old), peer("other", c.other), peer("third", &complete)}
		for range 2 {
			if replacesNoCopy("old", decided, peers) != c.want {
				t.Errorf("%s: want %v", name, c.want)
			}
			slices.Reverse(peers)
		}
	}
}
