package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// A node becomes ready only near the committee, and stops being ready only far from it. So a follower under load does
// not change back and forth. Times are counted in idle ticks, because the replicated time moves in such steps.
const (
	// nearEntries includes Raft's own entries, which never reach the state machine.
	nearEntries, nearTicks = 256, 2
	// farEntries is well above the lag that a leader allows its followers.
	farEntries, farTicks = 2 * maxTrailing, 3
	// readyTicks is how many idle ticks a ready node may miss.
	readyTicks = 4
)

// A distance is how far the state of a node is behind that of the committee.
type distance struct {
	entries uint64
	time    time.Duration // of the replicated clock
}

// exceeds reports whether a distance is too long for a node that is ready, or for one that is not ready yet.
func (d distance) exceeds(ready bool, idleTick time.Duration) bool {
	if ready {
		return d.entries > farEntries || d.time > farTicks*idleTick
	}
	return d.entries > nearEntries || d.time > nearTicks*idleTick
}

// distanceTo returns how far a status is behind another one.
func (s Status) distanceTo(ahead Status) distance {
	if ahead.Entry <= s.Entry {
		return distance{}
	}
	d := distance{entries: ahead.Entry - s.Entry}
	if ahead.Now > s.Now {
		const longestMs = int64(1<<63-1) / int64(time.Millisecond)
		d.time = time.Duration(min(ahead.Now-s.Now, longestMs)) * time.Millisecond
	}
	return d
}

// confirmedDistance returns a distance that two sources confirm. Raft's own figures are not enough: a follower learns only
// of the commits that it has stored, and so seems up to date while it receives old entries.
//
// The sources are f+1 peers, and at least two. If the node's own clock shows that its state is stale, the leader alone is
// enough: it may be the only peer that runs.
func confirmedDistance(own Status, peers []PeerStatus, faulty int, stale bool) (d distance) {
	var entries []uint64
	var times []time.Duration
	for _, p := range peers {
		if !p.Reached {
			continue
		}
		reported := own.distanceTo(p.Status)
		entries, times = append(entries, reported.entries), append(times, reported.time)
		if stale && p.Name == own.Leader {
			d = reported
		}
	}
	slices.Sort(entries)
	slices.Sort(times)
	if i := len(entries) - 1 - max(faulty, 1); i >= 0 {
		d.entries = max(d.entries, entries[i])
		d.time = max(d.time, times[i])
	}
	return d
}

// activePeers returns the statuses of the other active members.
func (n *Node) activePeers() []PeerStatus {
	return n.monitor.list(slices.DeleteFunc(n.members.peers(), func(peer string) bool { return !n.members.isActive(peer) }))
}

// distance returns how far this node is behind, by Raft's figures or by those of the active members.
func (n *Node) distance(s Status) distance {
	stale := n.config.Clock().Sub(time.UnixMilli(s.Now)) > farTicks*n.config.idleTick
	d := confirmedDistance(s, n.activePeers(), n.members.faulty(), stale)
	d.entries = max(d.entries, s.CommitIndex-min(s.CommitIndex, s.AppliedIndex))
	return d
}

// NotReady lists the reasons why clients should not use a node now.
type NotReady struct{ Reasons []string }

func (e *NotReady) Error() string { return "not ready: " + strings.Join(e.Reasons, "; ") }

// Ready returns nil if clients can use this node, and a *NotReady otherwise. A ready node
// reaches a leader, is not far behind, can read the whole journal, has lost no open file, receives
// ticks and has no alarm. The evidence of a contradicting cosignature raises a local
// alarm, but does not count here: a dishonest peer must not put honest nodes out of
// service. The same is true of a hostile member. Ready does not wait for a slow disk.
func (n *Node) Ready() error {
	if reasons := n.ownStatus().NotReady; len(reasons) > 0 {
		return &NotReady{reasons}
	}
	return nil
}

// judgeReadiness completes a status with the node's lag and with the reasons why it is not ready.
func (n *Node) judgeReadiness(s *Status) {
	if s.Fork != nil { // the lengths of two histories are no lag
		s.NotReady = []string{"the committee has two histories"}
		return
	}
	d := n.distance(*s)
	s.Lag, s.LagMs = d.entries, d.time.Milliseconds()
	s.Behind = d.exceeds(n.wasReady.Load(), n.config.idleTick)
	add := func(bad bool, format string, args ...any) {
		if bad {
			s.NotReady = append(s.NotReady, fmt.Sprintf(format, args...))
		}
	}
	if waits := n.waitingFor.Load(); waits != nil {
		add(true, "the node is waiting %s", *waits)
	} else {
		add(s.Role == RoleStopped, "the node is not running")
	}
	add(n.draining.Load(), "the node is stopping")
	add(s.Leader == "", "there is no leader")
	add(s.Leader == n.self.Name && n.activeLeadership() == nil, "the leader is not ready yet")
	add(s.Leader != "" && s.Leader != n.self.Name && !n.monitor.heardWithin(s.Leader, silentAfter), "this node's calls do not reach the leader")
	add(s.Behind, "the node is %s", s.lagText())
	add(s.TreeSize < s.FinalSize, "the node has applied %s of the %s leaves that are final", phrase.Number(s.TreeSize), phrase.Number(s.FinalSize))
	others := len(s.NotReady)
	add(!s.ReceiptsReady, "the journal is not complete yet: %s of %s leaves", phrase.Number(s.TreeSize-s.MissingLeaves), phrase.Number(s.TreeSize))
	add(s.hasFault(storagefault.Journal), "a part of the journal cannot be read")
	ofJournal := len(s.NotReady) - others
	add(s.hasFault(storagefault.OpenFile), "the node writes to a file that was deleted, moved or replaced")
	noTicks := s.LastTickMs < 0 || s.LastTickMs > readyTicks*n.config.idleTick.Milliseconds()
	add(noTicks, "no recent clock tick")
	if doubt := n.ClockDoubt(); !s.Behind && doubt.stopsService(noTicks) { // a node that is behind knows only an old time
		add(true, "the node's clock is %s ahead of the last time that it knows, as after an outage, so it waits up to %s",
			phrase.Rounded(doubt.Step.Milliseconds()), phrase.Rounded(doubt.Left.Milliseconds()))
	}
	add(len(s.Alarms) > 0, "replicated alarm: %s", strings.Join(s.Alarms, ", "))
	add(slices.Contains(s.LocalAlarms, AlarmForward), "local alarm: %s", AlarmForward)
	s.VotesOnly = ofJournal > 0 && ofJournal == len(s.NotReady) && !n.finality.heldBack.Load() && !s.SignsNothing()
	n.wasReady.Store(len(s.NotReady) == 0 || s.VotesOnly)
}

// stopsService reports whether a node with this doubt is not ready. A wrong clock leaves it ready while ticks arrive. But
// the ticks that it applies after a start may be old ones from the log.
func (d ClockDoubt) stopsService(noTicks bool) bool {
	afterStart := d.Brief || d.ContradictedBy != ""
	return d.Left > 0 && (noTicks || afterStart)
}

func (s Status) hasFault(part storagefault.Part) bool {
	return slices.ContainsFunc(s.Faults, func(f storagefault.Fault) bool { return f.Part == part && !f.Over })
}

// lagText says how far a node is behind. The state before the first entry has only the time of the genesis.
func (s Status) lagText() string {
	text := phrase.Number(s.Lag) + " log " + phrase.Verb(s.Lag, "entry", "entries")
	if s.LagMs >= time.Second.Milliseconds() && s.Entry > 0 {
		text += " and " + phrase.Rounded(s.LagMs)
	}
	return text + " behind the committee"
}
