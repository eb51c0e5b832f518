package cluster

import (
	"context"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// A leader can send heartbeats and neglect the rest of its work, by a fault or on purpose. Each follower therefore checks the
// duties of its leader:
//
//   - It can be called. One follower cannot tell its own bad link from the leader's, so it asks package health.
//   - It applies the commands that it has taken (forwardwatch.go).
//   - The committee's time advances.
//   - Cuts become final. The follower collects the cosignatures itself before it blames the leader. So it blames
//     none for nodes that cannot sign, and its own readers get the checkpoint.
//   - The leader takes commands. It refuses them only for a reason that this node's state confirms.
//   - Changes of the committee take effect. Otherwise nobody could replace a hostile leader.
//
// A leader that neglects a duty for dutyLimit is not followed for distrustFor. If the next leader does no better, the
// fault may lie elsewhere. So the limit then doubles, until a leader has worked that long. A follower judges these duties
// only while it reaches the leader, keeps up (lag.go), and does not doubt its clock (clockdoubt.go).

const (
	// dutyCheck is the interval between two checks.
	dutyCheck = time.Second
	// unreachableAfter is how long the members must agree that they cannot use their leader. It follows FreshStatus.
	unreachableAfter = 3 * time.Second
	// unreachableFor is how long such a leader is not followed. That is enough for an election, and the node may be
	// needed again soon.
	unreachableFor = 8 * time.Second
	// maxLeniency limits how often the limit doubles: it grows by this factor at most.
	maxLeniency = 16
)

// idleLimit is how long a leader may lead without an entry that the committee applies.
func (c Config) idleLimit() time.Duration { return 3*c.idleTick + 10*c.RaftTimeout }

// dutyLimit is how long a leader may neglect a duty. Under load a tick can take much longer than another entry.
func (c Config) dutyLimit() time.Duration { return 2 * c.idleLimit() }

// A leaderWatch is a follower's memory between two checks.
type leaderWatch struct {
	duties
	lag      lagWatch
	checked  time.Time
	leniency time.Duration // factor for the limit

	unreachable      time.Duration // how long too few members could use the leader
	othersUnlinked   time.Time     // when another member last could not use the leader
	blamed, withheld time.Time     // when AlarmLeader and AlarmForward were last raised
}

// duties measures how long the present leader has neglected its work. It counts only time in which this node can judge
// that leader, also over several terms.
type duties struct {
	leader string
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
	interval := dutyCheck * n.config.timeScale()
	for pause(ctx, interval) {
		now, current := time.Now(), n.termOf(n.leader())
		follows := current.leader != "" && current.leader != n.self.Name
		wasPaused := now.Sub(w.checked) > FreshStatus*n.config.timeScale()
		linked := follows && !wasPaused && n.monitor.alive(current.leader)
		keepsUp := !w.lag.excuses(n.observeLag(), now) && n.replica.journalComplete() && !n.doubtsClock()
		passed := w.advance(now, interval, linked && keepsUp, &n.forwards)
		n.endAlarms(&w, now)

		committee := n.Status().Health(n.View())
		n.replaceUnreachable(&w, current.leader, follows && !linked && committee.ShouldReplace(current.leader))
		if follows && committee.PeerLacksLeader() {
			w.othersUnlinked = now
		}
		if !linked {
			n.excuseLink(current, now.Sub(w.othersUnlinked) < distrustFor, now)
		}
		if keepsUp && n.blameForOverdue(current, now) {
			w.withheld = now
		}
		if linked && keepsUp {
			w.observe(current.leader, n.View(), n.finality.newest().Size, passed)
			w.observeMembers(n, passed)
			n.judge(ctx, &w, collector)
		}
	}
}

// replaceUnreachable stops following a leader that too few members could use in several checks in a row.
func (n *Node) replaceUnreachable(w *leaderWatch, leader string, unreachable bool) {
	if !unreachable {
		w.unreachable = 0
		return
	}
	if w.unreachable += dutyCheck; w.unreachable >= unreachableAfter {
		n.guard.Distrust(leader, unreachableFor*n.config.timeScale())
		n.config.Logger.Warn("too few nodes can call the leader, so this node votes for another", "leader", leader)
		w.unreachable = 0
	}
}

// excuseLink blames the link for the commands that failed or got lost. If other members have the same trouble, they count as
// refused, so a leader gains nothing by short silences.
func (n *Node) excuseLink(current leaderTerm, shared bool, now time.Time) {
	lost := n.forwards.excuseAll(current.term, now)
	if !shared {
		n.forwards.accept()
	} else if lost && current.leader != "" {
		n.forwards.refuse(current, true, n.View().Commands(), now)
	}
}

// endAlarms clears each alarm when the distrust that came with it has ended.
func (n *Node) endAlarms(w *leaderWatch, now time.Time) {
	if now.Sub(w.blamed) > distrustFor*n.config.timeScale() {
		n.alarms.clear(AlarmLeader)
	}
	if now.Sub(w.withheld) > distrustFor {
		n.alarms.clear(AlarmForward)
	}
}

// judge blames a leader that has neglected a duty for too long.
func (n *Node) judge(ctx context.Context, w *leaderWatch, collector *cosignatureCollector) {
	limit := w.leniency * n.config.dutyLimit()
	if fault := n.neglected(ctx, w, collector, limit); fault != "" {
		n.blameLeader(w.leader, fault, limit)
		w.duties, w.leniency, w.blamed = duties{}, min(2*w.leniency, maxLeniency), time.Now()
	} else if w.led > limit {
		w.leniency = 1
	}
	w.checked = time.Now() // collecting cosignatures takes time, and is no pause
}

// advance returns how much of the time since the last check counts against a leader. The rest does not count for
// its refusals either: this node could not judge a leader then, or its process was paused.
func (w *leaderWatch) advance(now time.Time, interval time.Duration, judges bool, forwards *forwardedCommands) (passed time.Duration) {
	elapsed := now.Sub(w.checked)
	if judges {
		passed = min(elapsed, 2*interval)
	}
	forwards.skip(elapsed - passed)
	w.checked = now
	return passed
}

// observe adds the time since the last check.
func (w *leaderWatch) observe(leader string, view *fsm.View, final uint64, passed time.Duration) {
	if leader != w.leader {
		w.duties = duties{leader: leader, median: view.Median(), final: final}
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
	// Without a spare node, one slow clock holds the time back under any leader.
	case w.behind > limit && n.config.Clock().Sub(time.UnixMilli(view.Median())) > limit+allowance && n.Status().Health(view).CanDoWithout(w.leader):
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
