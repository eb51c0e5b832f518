package cluster

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// startApart runs a committee with the default timing and a round trip between each two nodes, until it is idle.
func startApart(t *testing.T, nodes int, roundTrip time.Duration) (*committee, []*slowlink.Link) {
	t.Helper()
	c := newCommitteeOfSlowBlocks(t, nodes, defaultRaft)
	links := c.net.spread(nodes, slowlink.Shape{RoundTrip: roundTrip})
	c.startAll()
	sleepInBubble(10 * time.Second)
	return c, links
}

// staysHealthy checks for some time that all nodes are ready, follow one leader in one term, reach all peers and have no alarm.
func (c *committee) staysHealthy(length time.Duration, leader string, term uint64) {
	c.t.Helper()
	for range length / (50 * time.Millisecond) {
		sleepInBubble(50 * time.Millisecond)
		for _, m := range c.members {
			s := m.Status()
			if s.Leader != leader || s.Term != term {
				c.t.Fatalf("%s follows %q in term %d, not %s in term %d", s.Node, s.Leader, s.Term, leader, term)
			}
			if len(s.NotReady)+len(s.LocalAlarms) > 0 {
				c.t.Fatalf("%s is not ready for %q, and has the alarms %q", s.Node, s.NotReady, s.LocalAlarms)
			}
			if offset := m.ClockError(); offset.Abs() > 2*time.Second {
				c.t.Fatalf("%s takes its clock for wrong by %s", s.Node, offset)
			}
			for _, p := range s.Peers {
				if !p.Reached {
					c.t.Fatalf("%s has not reached %s for %s", s.Node, p.Name, p.Ago)
				}
			}
		}
	}
}

// An idle committee of three sends less than etcd, which sends 9.5 GB in a month without the headers of its packets.
func TestIdleTraffic(t *testing.T) {
	const (
		measured    = time.Minute
		month       = 30 * 24 * time.Hour
		headerBytes = 66
	)
	for _, roundTrip := range testrun.Size([]time.Duration{0}, []time.Duration{0, 250 * time.Millisecond}) {
		synctest.Test(t, func(t *testing.T) {
			_, links := startApart(t, 3, roundTrip)
			for _, link := range links {
				link.TakeCounts()
			}
			sleepInBubble(measured)
			var bytes, packets int64
			for _, link := range links {
				counts := link.TakeCounts()
				bytes += counts.Up + counts.Down
				packets += counts.Packets
				if counts.Connections > 0 {
					t.Errorf("idle nodes open %d connections", counts.Connections)
				}
			}
			gb := func(bytes int64) float64 { return float64(bytes) * float64(month/measured) / 1e9 }
			plain, whole := gb(bytes), gb(bytes+headerBytes*packets)
			t.Logf("at %s: %.1f GB a month, %.1f with headers; %d packets a second", roundTrip, plain, whole, packets/int64(measured.Seconds()))
			if plain > 6 || whole > 8.5 {
				t.Error("that is too much")
			}
		})
	}
}

// A stall of all links changes nothing, at any moment between two heartbeats and two ticks.
func TestStallKeepsTheLeader(t *testing.T) {
	const stall = 700 * time.Millisecond
	tests := []struct {
		nodes     int
		roundTrip time.Duration
	}{{3, 0}, {3, 300 * time.Millisecond}, {3, 400 * time.Millisecond}, {5, 300 * time.Millisecond}, {7, 300 * time.Millisecond}}
	for _, test := range testrun.Size(tests[:2], tests) {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, links := startApart(t, test.nodes, test.roundTrip)
				leader := c.members[c.leader()].Status()
				for i := range testrun.Size(12, 100) {
					for _, link := range links {
						link.Stall(stall)
					}
					c.staysHealthy(3*stall, leader.Node, leader.Term)
					sleepInBubble(time.Duration(i%20) * 37 * time.Millisecond)
				}
			})
		})
	}
}

// A lost leader is replaced right after the silence limit, although its machine closes no connection, and although the
// others have no connections for Raft to each other yet.
func TestTimeOfAnElection(t *testing.T) {
	tests := []struct {
		nodes           int
		roundTrip, most time.Duration
	}{
		{3, 0, 2 * time.Second},
		{3, 300 * time.Millisecond, 5 * time.Second},
		{3, 600 * time.Millisecond, time.Minute}, // more than the default timeout suits
		{5, 0, 2 * time.Second},
		{5, 300 * time.Millisecond, 10 * time.Second},
		{7, 300 * time.Millisecond, 10 * time.Second},
	}
	for _, test := range testrun.Size(tests[:2], tests) {
		t.Run(fmt.Sprint(test.nodes, test.roundTrip), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := startApart(t, test.nodes, test.roundTrip)
				c.awaitQuiet(c.leader())
				lost := c.leader()
				var others []int
				for i := 1; i < test.nodes; i++ {
					others = append(others, (lost+i)%test.nodes)
				}
				began := time.Now()
				c.net.isolate(func(a, _ int) bool { return a == lost })
				defer c.net.heal()
				c.awaitLeaderAmong(others...)
				t.Logf("the next leader accepts commands after %s", time.Since(began))
				if time.Since(began) > test.most {
					t.Errorf("want %s at most", test.most)
				}
			})
		})
	}
}

// A node takes a peer for dead if their link fails in either direction, and for alive once it works again.
func TestSilentPeerIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startApart(t, 3, 300*time.Millisecond)
		leader := c.leader()
		a, b := (leader+1)%3, (leader+2)%3
		reaches := func(from, to int) bool { return c.members[from].monitor.alive(c.members[to].Name()) }
		c.net.cut(a, b)
		if sleepInBubble(FreshStatus); reaches(b, a) {
			t.Error("a peer whose status does not arrive is alive")
		}
		if sleepInBubble(statusTimeout + time.Second); reaches(a, b) {
			t.Error("a peer that receives nothing is alive")
		}
		c.net.heal()
		if sleepInBubble(10 * time.Second); !reaches(a, b) || !reaches(b, a) {
			t.Error("the peers stay dead")
		}
	})
}

// A far committee works again after all its connections were closed, or have become silent for ever.
func TestCommitteeOutlivesItsConnections(t *testing.T) {
	for name, fault := range map[string]func(*slowlink.Link){"cut": (*slowlink.Link).Cut, "frozen": (*slowlink.Link).Freeze} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, links := startApart(t, 3, 300*time.Millisecond)
				before := c.members[c.leader()].Status().Term
				for _, link := range links {
					fault(link)
				}
				sleepInBubble(25 * time.Second)
				leader := c.members[c.leader()].Status()
				if name == "cut" && leader.Term != before {
					t.Error("new connections take so long that there is an election")
				}
				c.staysHealthy(5*time.Second, leader.Node, leader.Term)
				if _, err := c.members[c.other(c.leader())].ReadIndex(t.Context(), true); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// Changes of different settings at the same time all take effect.
func TestReloadsKeepEachOthersSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, calmRaft).startAll()
		m := c.members[c.leader()]
		r := m.raft.Load()
		want := r.ReloadableConfig()
		want.TrailingLogs++
		var checked <-chan error
		err := m.consensus.reload(r, func(s *raft.ReloadableConfig) {
			checked = spawn(func() error { return m.consensus.checkContact(r) })
			if m.consensus.reloading.TryLock() {
				t.Error("another change can begin")
				m.consensus.reloading.Unlock()
			}
			s.TrailingLogs++
		})
		if err := errors.Join(err, <-checked); err != nil || r.ReloadableConfig() != want {
			t.Errorf("the settings are %+v, want %+v: %v", r.ReloadableConfig(), want, err)
		}
	})
}
