package cluster

import (
	"context"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// A hostile leader can log entries and neglect the rest of its work. With f > 0 each follower therefore checks the
// duties of its leader:
//
//   - The committee's time advances.
//   - Cuts become final. The follower collects the cosignatures itself before it blames the leader. So it blames
//     none for nodes that cannot sign, and its own readers get the checkpoint.
//   - The leader takes commands. It refuses them only for a reason that this node's state confirms.
//   - Changes of the committee take effect. Otherwise nobody could replace a hostile leader.
//
// A leader that neglects a duty for dutyLimit is not followed for distrustFor. If the next leader does no better, the
// fault may lie elsewhere. So the limit then doubles, until a leader has worked that long.

const (
	// dutyCheck is the interval between two checks.
	dutyCheck = time.Second
	// maxLeniency limits how often the limit doubles: it grows by this factor at most.
	maxLeniency = 16
)

// idleLimit is how long a leader may lead without an entry that the committee applies.
func (c Config) idleLimit() time.Duration { return 3*c.idleTick + 10*c.RaftTimeout }

// dutyLimit is how long a leader may neglect a duty. Under load a tick can take much longer than another entry.
func (c Config) dutyLimit() time.Duration { return 2 * c.idleLimit() }

// A leaderWatch measures how long the present leader has neglected its duties. It counts only time in which this node
// follows that leader, also over several terms.
type leaderWatch struct {
	leader   string
	checked  time.Time
	leniency time.Duration // factor for the limit

	led    time.Duration // since the last fault
	median int64         // the committee's time at the last check
	behind time.Duration // how much less the committee's time has advanced than real time
	final  uint64        // size of the newest checkpoint at the last check
	waits  time.Duration // how long a cut has waited to become final
	undone time.Duration // how long Raft's configuration has differed from the state
	change time.Duration // how long a change of the committee has been pending
	joined bool          // the necessary nodes sign, so the change can take effect
}

// watchLeader checks the leader until ctx ends.
func (n *Node) watchLeader(ctx context.Context) {
	collector := &cosignatureCollector{
		finality: n.finality, calls: n.calls, self: n.self.Name, monitor: n.monitor, onFinal: func(fsm.Cut) {}, onChangeSigned: func() {},
	}
	w := leaderWatch{leniency: 1, checked: time.Now()}
	var blamed time.Time
	var lag lagWatch
	interval := dutyCheck * n.config.timeScale()
	for n.members.awaitFaulty(ctx) && pause(ctx, interval) {
		now, leader := time.Now(), n.leader()
		follows := leader != "" && leader != n.self.Name
		passed := w.advance(now, interval, follows, &n.forwards)
		if now.Sub(blamed) > distrustFor*n.config.timeScale() {
			n.alarms.clear(AlarmLeader)
		}
		catchesUp := lag.excuses(n.observeLag(), now) || !n.replica.journalComplete()
		if !follows {
			continue
		}
		w.observe(leader, n.View(), n.finality.newest().Size, passed)
		w.observeMembers(n, passed)
		if catchesUp {
			continue // this node cannot judge
		}
		limit := w.leniency * n.config.dutyLimit()
		if fault := n.neglected(ctx, &w, collector, limit); fault != "" {
			n.blameLeader(leader, fault, limit)
			blamed = time.Now()
			w = leaderWatch{leniency: min(2*w.leniency, maxLeniency), checked: blamed}
		} else if w.led > limit {
			w.leniency = 1
		}
	}
}

// advance returns how much of the time since the last check counts against a leader. The rest does not count for
// its refusals either: this node had no leader then, or its process was paused.
func (w *leaderWatch) advance(now time.Time, interval time.Duration, follows bool, forwards *forwardedCommands) (passed time.Duration) {
	elapsed := now.Sub(w.checked)
	if follows {
		passed = min(elapsed, 2*interval)
	}
	forwards.skip(elapsed - passed)
	w.checked = now
	return passed
}

// observe adds the time since the last check.
func (w *leaderWatch) observe(leader string, view *fsm.View, final uint64, passed time.Duration) {
	if leader != w.leader {
		*w = leaderWatch{leader: leader, checked: w.checked, leniency: w.leniency, median: view.Median(), final: final}
		return
	}
	w.led += passed
	w.behind = max(0, w.behind+passed-time.Duration(view.Median()-w.median)*time.Millisecond)
	w.waits += passed
	if final > w.final || view.Cut().Size <= final || len(view.Alarms()) > 0 {
		w.waits = 0
	}
	w.median, w.final = view.Median(), final
}

// observeMembers adds the time for which changes of the committee have waited.
func (w *leaderWatch) observeMembers(n *Node, passed time.Duration) {
	view := n.View()
	near := func(peer string) bool { return n.monitor.caughtUp(peer, view.Number()) }
	w.undone += passed
	if servers, running := n.servers(); !running || nextStep(view.Members(), servers, w.leader, n.monitor.alive, near).kind == stepNone {
		w.undone = 0
	}
	w.change += passed
	if _, pending := view.Pending(); !pending {
		w.change, w.joined = 0, false
	}
}

// neglected returns the duty that the leader has neglected for longer than the limit, or "".
func (n *Node) neglected(ctx context.Context, w *leaderWatch, collector *cosignatureCollector, limit time.Duration) string {
	view := n.View()
	allowance := time.Duration(view.Genesis().AllowanceMs) * time.Millisecond
	switch {
	// If the clocks of the committee were set back, its time waits for them. Then this node's clock shows no delay.
	case w.behind > limit && n.config.Clock().Sub(time.UnixMilli(view.Median())) > limit+allowance:
		return "it holds the committee's time back"
	case n.forwards.refusedFor(n.termOf(w.leader)) > w.leniency*forwardTimeout*n.config.timeScale():
		return "it takes no commands"
	case w.waits > limit:
		if collector.collect(ctx, view.Cut()) {
			return "it collects no cosignatures, although enough nodes sign"
		}
		w.waits = limit / 2 // try again later
	case w.undone > limit:
		return "it does not bring Raft's configuration into line"
	case w.change > limit && w.waits < limit/2: // cuts do become final
		// The new node may have been ready only for a moment. So the leader gets more time.
		ready := collector.collect(ctx, view.Cut()) && collector.completesChange(view)
		if ready && w.joined {
			return "it does not bring a change of the committee into effect"
		}
		w.joined, w.change = ready, limit/2
	}
	return ""
}

// completesChange reports whether the collected cosignatures can bring the pending change of the committee into effect.
func (c *cosignatureCollector) completesChange(view *fsm.View) bool {
	signed := c.signaturesOf(view.Cut().Number)
	return signed != nil && view.CompletesChange(signed)
}

// blameLeader stops following a leader for a while.
func (n *Node) blameLeader(leader, fault string, limit time.Duration) {
	n.alarms.raise(AlarmLeader)
	n.guard.Distrust(leader, distrustFor*n.config.timeScale())
	n.config.Logger.Error("the leader neglects its work, so this node does not follow it for a while", "leader", leader, "reason", fault, "within", limit)
}

// The state of a node that catches up says nothing about the leader's work. But the leader decides who is behind. So a lag
// excuses it only while it sends at the least rate. It could send useless bytes, so the excuse also ends after maxExcusedLag,
// unless all other members are ahead: they can judge the leader, and replace it without this node.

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
	return s.trails && receives && (s.alone || now.Sub(w.since) < maxExcusedLag)
}
