package cluster

import (
	"time"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// The state of a node that catches up says nothing about the leader's work. If all other members are ahead, they can judge
// the leader, and replace it without this node. But the leader decides who is behind. So a lag that others share excuses it
// only while it sends at the least rate. It could send useless bytes, so that excuse also ends after maxExcusedLag.

// maxExcusedLag is how long a lag that other members share excuses a leader.
const maxExcusedLag = 5 * time.Minute

var catchUpPace = transfer.Pace{Patience: forwardTimeout, Rate: transfer.PeerRate}

// A lagSample is what a node knows about its lag at one time.
type lagSample struct {
	leader   string
	received int64 // bytes of entries and snapshots that the leader has ever sent here
	trails   bool  // the peers confirm a lag; the leader's word alone is not enough
	alone    bool  // all peers that answer are ahead
	busy     bool  // many committed entries are here already, and wait to be applied
}

func (n *Node) observeLag() lagSample {
	view, leader := n.View(), n.leader()
	own := Status{Entry: view.Number(), Now: view.Now()}
	peers := n.activePeers()
	s := lagSample{leader: leader, received: n.port.RaftBytesFrom(leader), alone: true}
	s.trails = confirmedDistance(own, peers, n.members.faulty(), false).exceeds(false, n.config.idleTick)
	for _, p := range peers {
		if p.Reached && !own.distanceTo(p.Status).exceeds(false, n.config.idleTick) {
			s.alone = false
		}
	}
	if r := n.raft.Load(); r != nil {
		s.busy = r.CommitIndex() > n.replica.index.Load()+nearEntries
	}
	return s
}

// A lagWatch decides whether this node's lag excuses its leader.
type lagWatch struct {
	last      lagSample
	checked   time.Time
	allowance transfer.Allowance // for the leader's bytes
	leader    string             // the last one that was known
	since     time.Time          // when the lag under that leader began
}

// excuses takes the next sample, and reports whether the leader must not be judged now.
func (w *lagWatch) excuses(s lagSample, now time.Time) bool {
	if w.checked.IsZero() || s.leader != w.last.leader || s.busy {
		w.allowance = catchUpPace.Begin(now)
	} else {
		if w.allowance.Deadline().Before(w.checked) { // an earlier pause leaves no debt
			w.allowance = catchUpPace.Begin(w.checked.Add(-catchUpPace.Patience))
		}
		w.allowance.Moved(int(s.received-w.last.received), now)
	}
	if !w.last.trails {
		w.since = now
	}
	if s.leader != "" && s.leader != w.leader {
		w.leader, w.since = s.leader, now
	}
	w.last, w.checked = s, now
	receives := now.Before(w.allowance.Deadline())
	return s.trails && (s.alone || receives && now.Sub(w.since) < maxExcusedLag)
}
