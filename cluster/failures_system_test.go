//go:build system

package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A leader that is cut off keeps entries that were never committed. The others commit
// different entries, take snapshots and drop their logs; then the network heals. If the
// uncommitted entries reach past the snapshot (hashicorp/raft issue 697), the node must
// not install the same snapshot for ever. If they do not, none of them may remain before
// the snapshot, from where a later leader would send them to others.
func TestSystemConflictingTail(t *testing.T) {
	for store, keep := range logStores {
		for _, tc := range []struct {
			name     string
			stale    int
			reopened int
		}{
			{"reaches past the snapshot", 300, 2},
			{"ends before the snapshot", 30, 1},
		} {
			t.Run(store+"/"+tc.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := newBubble(t, keep)
					old := b.leader(t, -1)
					b.commit(t, old, "common", 10)
					stale := b.nodes[old].raft.Load().LastIndex() + 1
					term := b.nodes[old].raft.Load().CurrentTerm()
					b.cut(old)
					b.propose(old, "stale", tc.stale)
					synctest.Wait()
					if got := b.termOf(t, old, stale+uint64(tc.stale)-1); got != term {
						t.Fatalf("the tail's last entry has term %d", got)
					}
					sleepInBubble(3 * time.Second)
					m := b.leader(t, old)
					b.commit(t, m, "majority", 100)
					sleepInBubble(20 * time.Second)
					if b.termOf(t, m, stale) != 0 {
						t.Fatal("the majority has not forgotten its log")
					}
					b.cut(-1)
					b.agree(t)
					b.commit(t, b.leader(t, -1), "healed", 10)
					b.agree(t)
					for i := range uint64(tc.stale) {
						if b.termOf(t, old, stale+i) == term {
							t.Fatalf("entry %d of the old history is still in the log", stale+i)
						}
					}
					sleepInBubble(time.Minute)
					// The state is restored once for each snapshot received, and once
					// when Raft is reopened.
					if got := b.restored(old); got > 5 {
						t.Errorf("%d snapshots were installed", got)
					}
					if b.opened[old] != tc.reopened {
						t.Errorf("Raft was opened %d times, want %d", b.opened[old], tc.reopened)
					}
				})
			})
		}
	}
}

// A follower that needs a snapshot gets one while entries and further snapshots go on,
// and again after another cut. It catches up each time without a loop.
func TestSystemSlowFollower(t *testing.T) {
	for store, keep := range logStores {
		t.Run(store, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBubble(t, keep)
				leader := b.leader(t, -1)
				slow := (leader + 1) % 3
				for round := range 3 {
					b.cut(slow)
					for n := range 6 {
						b.commit(t, b.leader(t, slow), fmt.Sprintf("away %d %d", round, n), 20)
						sleepInBubble(2 * time.Second)
					}
					b.cut(-1)
					for n := range 6 {
						b.commit(t, b.leader(t, -1), fmt.Sprintf("back %d %d", round, n), 20)
						sleepInBubble(2 * time.Second)
					}
					b.agree(t)
				}
				if got := b.restored(slow); got < 1 || got > 6 {
					t.Errorf("%d snapshots were installed in 3 rounds", got)
				}
				if b.opened[slow] != 1 {
					t.Errorf("Raft was opened %d times", b.opened[slow])
				}
			})
		})
	}
}

// A hostile leader gives three of the others 64 large entries without a command, and leaves for good. The next leaders
// can send their logs nevertheless, so the committee goes on.
func TestSystemHostileLeaderLogsLargeEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.must(0, c.deposits("before", 5)...)
		c.awaitAgreement()
		u := c.hostileLeader()
		for _, m := range c.members[:3] {
			u.logLargeEntries(t, m)
		}
		u.attacker.port.Close()
		c.must(c.leader(), c.deposit("after"))
		c.awaitAgreement()
	})
}

// A hostile leader sends each member a true snapshot with a configuration of Raft in which that member has no vote, and then
// disappears. The members still elect a leader.
func TestSystemSnapshotTakesNoVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := starvingLeader(t)
		for i := range 4 {
			s.change = func(m *raft.InstallSnapshotRequest) {
				servers := raft.DecodeConfiguration(m.Configuration)
				servers.Servers = slices.DeleteFunc(servers.Servers, func(s raft.Server) bool { return string(s.ID) == c.name(i) })
				m.Configuration = raft.EncodeConfiguration(servers)
			}
			s.starve(c, i)
		}
		c.stop(4)
		c.must(c.leader(), c.deposit("after"))
		for i := range 4 {
			if got := len(c.members[i].raft.Load().GetConfiguration().Configuration().Servers); got != 5 {
				t.Errorf("node %d knows %d servers", i, got)
			}
		}
	})
}

// A committee in which the leader or another node has a wrong clock accepts commands of
// clients with right clocks, and no window gets shorter.
func TestSystemOneWrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clocks := &nodeClocks{clocks: map[string]func() time.Time{}}
		c := newCommitteeInMemory(t, 3, clocks.use).startAll()
		reading := c.registerMeter()
		for k, wrong := range wrongClocks {
			for _, leads := range []bool{true, false} {
				i := c.leader()
				if !leads {
					i = c.other(i)
				}
				start, began := c.startTimeCheck(i), time.Now()
				clocks.set(c.nodeDir(i), func() time.Time { return wrong.says(time.Now(), time.Since(began)) })
				c.must(k%3, reading(0))
				c.awaitTicks(i, 2)
				c.must((k+1)%3, reading(0))
				for _, m := range c.members {
					start.check(t, m.View(), 0)
				}
				clocks.set(c.nodeDir(i), nil)
				if t.Failed() {
					t.Fatalf("%s, leader: %v", wrong.name, leads)
				}
			}
		}
		c.awaitAgreement()
	})
}

// A hostile member has raised the term of one node and falls silent. That node lacks the newest entry, so nobody votes for it.
// The others need its vote, and reach its term.
func TestSystemTermOfNodeBehind(t *testing.T) {
	for _, ahead := range []uint64{500, 1_000_000} { // the second is how far a hostile candidate can raise it
		t.Run(strconv.FormatUint(ahead, 10), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { electWithTermAhead(t, ahead) }) })
	}
}
