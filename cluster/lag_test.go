package cluster

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

func TestHowLongALagExcusesALeader(t *testing.T) {
	const hour = 3_600
	steady := func(bytes int64) func(int) int64 { return func(int) int64 { return bytes } }
	pauses := func(second int) int64 {
		if second%40 < 20 {
			return 3 * transfer.PeerRate
		}
		return 0
	}
	for _, c := range []struct {
		name  string
		lag   lagSample
		bytes func(second int) int64
		want  time.Duration
	}{
		{"not behind", lagSample{}, steady(1 << 20), 0},
		{"nothing arrives", lagSample{trails: true}, steady(0), 30 * time.Second},
		{"half the least rate", lagSample{trails: true}, steady(transfer.PeerRate / 2), time.Minute},
		{"the least rate", lagSample{trails: true}, steady(transfer.PeerRate), maxExcusedLag},
		{"a line that breaks", lagSample{trails: true}, pauses, maxExcusedLag},
		{"a slow disk", lagSample{trails: true, busy: true}, steady(0), maxExcusedLag},
		{"all others are ahead", lagSample{trails: true, alone: true}, steady(0), time.Hour},
	} {
		var w lagWatch
		c.lag.leader = "node-a"
		second := 0
		for second < hour && w.excuses(c.lag, time.Unix(int64(1_000+second), 0)) {
			c.lag.received += c.bytes(second)
			second++
		}
		if got := time.Duration(second) * time.Second; got != c.want {
			t.Errorf("%s: excused for %s, want %s", c.name, got, c.want)
		}
	}
}

// A commitHider is the transport of a leader that can tell all followers but one of no further commits.
type commitHider struct {
	*raftguard.Transport
	spared raft.ServerID
	shown  atomic.Uint64 // the last commit that the others learn; 0 for all
}

func (*commitHider) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (h *commitHider) AppendEntries(id raft.ServerID, at raft.ServerAddress, m *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	if shown := h.shown.Load(); shown > 0 && id != h.spared {
		m.LeaderCommitIndex = min(m.LeaderCommitIndex, shown)
	}
	return h.Transport.AppendEntries(id, at, m, a)
}

// A leader that keeps most followers behind, and sends them little, is still blamed for the commands that it withholds.
func TestALeaderThatCausesALagIsBlamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hostile, spared = 4, 3
		c := newCommitteeInMemory(t, 5, calmRaft, func(config *Config) { config.idleTick = defaultIdleTick })
		hider := &commitHider{spared: raft.ServerID(c.name(spared))}
		c.prepare = func(i int, n *Node) {
			if honest := n.consensus.newTransport; i == hostile {
				n.consensus.newTransport = func() raft.Transport {
					hider.Transport = honest().(*raftguard.Transport)
					return hider
				}
			}
		}
		c.startAll().makeLead(hostile)
		c.hostile = c.name(hostile)
		sleepInBubble(2 * time.Second)
		hider.shown.Store(c.members[hostile].raft.Load().CommitIndex())
		follower := c.members[0]
		follower.forwards.add([]*fsm.Command{c.deposit("withheld")}, follower.termOf(c.hostile), time.Now())

		sleepInBubble(forwardTimeout - time.Second)
		if !follower.observeLag().trails {
			t.Fatal("the follower is not behind")
		}
		sleepInBubble(6 * time.Second)
		if alarms := follower.Status().LocalAlarms; !slices.Contains(alarms, AlarmForward) {
			t.Errorf("the follower's alarms are %v", alarms)
		}
	})
}
