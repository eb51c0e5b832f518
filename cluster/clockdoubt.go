package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// Replicated time never goes back, so a step into the future stops the cluster until real time arrives there. A wrong
// clock is usually corrected soon. So a node doubts a clock that is ahead of the time that it knows, and the longer the
// further. It still signs its statements: with one node down, one fast clock would otherwise stop the cluster. The leader
// proposes a tick only if a node without doubt vouches for its time.
//
// After a start, a wrong clock looks like an outage. So the doubt is brief then, unless a node that stayed up knows an
// earlier time.
const (
	// clockSlack is how far a clock may be ahead without doubt.
	clockSlack = time.Minute
	// doubtRatio is the excess over clockSlack, divided by the time for which it is doubted: two minutes for each hour.
	doubtRatio = 30
	// briefDoubt limits the doubt after a start. That is enough for NTP after a boot.
	briefDoubt = 30 * time.Second
	// compareEvery is the interval at which a node that doubts after its start requests the time that a peer knows.
	compareEvery = time.Second
)

var errTimeDoubted = errors.New("the clocks of a majority are far ahead of the committee's time, and no node vouches for them yet")

// A ClockDoubt describes a node's doubt about its own clock. It is zero if the node has none.
type ClockDoubt struct {
	// Step is how far the clock is ahead of the time that the node knows.
	Step time.Duration
	// Waited is how long replicated time has stood during the doubt. Left is how much longer it must stand.
	Waited, Left time.Duration
	// Brief reports that the step may be an ordinary outage, so that the doubt lasts 30 s at most.
	Brief bool
	// ContradictedBy names a node that stayed up and knows an earlier time, if this node has seen no tick since its start.
	ContradictedBy string
}

// A doubtTracker decides whether this node doubts its clock. It stores nothing, so a restart begins the wait again.
type doubtTracker struct {
	mu sync.Mutex
	// known is the highest replicated or confirmed time. The monotonic clock carries it on, so it is at least that late.
	known tickTime
	// asked is the first tick for which this process has stated its clock. Only that tick and later ones are certain to be
	// younger than the process. Earlier ones may be from before an outage, even if they arrive from the leader now.
	asked    uint64
	stayedUp bool // the node has applied such a tick

	// since is when the clock went beyond the known time, and stood is the replicated time from which the wait counts.
	// Both are zero while the clock is not ahead.
	since time.Time
	stood tickTime

	// objection is the time that the peer objector knew when it contradicted the clock. It outlasts that peer's process.
	objection tickTime
	objector  string
}

// A replicatedTime is the part of a view that a doubtTracker reads.
type replicatedTime interface {
	Now() int64
	Tick() uint64
}

// confirm records that it is at least so late.
func (j *doubtTracker) confirm(at time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.learn(at.UnixMilli())
}

// learn raises the known time. The caller holds the lock.
func (j *doubtTracker) learn(at int64) {
	if j.known.at.IsZero() || at > j.known.now().UnixMilli() {
		j.known = tickTime{median: at, at: time.Now()}
	}
}

// stated records that a leader has this node's statement for a tick.
func (j *doubtTracker) stated(tick uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.asked == 0 {
		j.asked = tick
	}
}

// contradict records that a peer has stayed up, and knows a time that is far before this node's clock.
func (j *doubtTracker) contradict(peer string, known int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.objector, j.objection = peer, tickTime{median: known, at: time.Now()}
}

// A clockAssessment is the result for one reading of this node's clock.
type clockAssessment struct {
	ClockDoubt
	known    time.Time
	stayedUp bool
	// unchecked reports that the clock is ahead, and that only a peer's contradiction could lengthen the doubt.
	unchecked bool
}

func (c clockAssessment) doubts() bool { return c.Left > 0 }

// assess takes over the time of a view, and assesses a reading of this node's clock.
//
// The wait counts only the time that replicated time loses against the monotonic clock. So it never ends while the
// others go on, and a hostile leader cannot begin it again with small steps.
func (j *doubtTracker) assess(view replicatedTime, reading time.Time) clockAssessment {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := view.Now()
	j.learn(now)
	if j.asked != 0 && view.Tick() >= j.asked {
		j.stayedUp = true
	}
	result := clockAssessment{known: j.known.now(), stayedUp: j.stayedUp}
	if !farAhead(reading, result.known) {
		j.since, j.stood = time.Time{}, tickTime{}
		return result
	}
	if j.since.IsZero() {
		j.since = time.Now()
	}
	if j.stood.at.IsZero() || now > j.stood.now().UnixMilli() {
		j.stood = tickTime{median: now, at: time.Now()}
	}
	doubt := ClockDoubt{Step: reading.Sub(result.known), Waited: j.stood.now().Sub(time.UnixMilli(now))}
	doubt.Left = (doubt.Step-clockSlack)/doubtRatio - doubt.Waited
	switch {
	case j.stayedUp:
	case j.objector != "" && farAhead(reading, j.objection.now()):
		doubt.ContradictedBy = j.objector
	default:
		doubt.Left = min(doubt.Left, briefDoubt-time.Since(j.since))
		doubt.Brief, result.unchecked = true, true
	}
	if doubt.Left > 0 {
		result.ClockDoubt = doubt
	}
	return result
}

func farAhead(reading, of time.Time) bool { return reading.Sub(of) > clockSlack }

// trustedTime returns this node's clock, or the known time while the node doubts the clock.
func (c *committeeClock) trustedTime(view *fsm.View) time.Time {
	reading := c.clock()
	if assessed := c.doubt.assess(view, reading); assessed.doubts() {
		return assessed.known
	}
	return reading
}

// answerComparison states the time that this node knows, if it has stayed up. That is not just its clock, which may have
// jumped ahead together with the caller's, or be set back.
func (c *committeeClock) answerComparison(view *fsm.View) statementAnswer {
	assessed := c.doubt.assess(view, c.clock())
	if !assessed.stayedUp {
		return statementAnswer{}
	}
	return statementAnswer{Known: max(assessed.known.UnixMilli(), c.trustedTime(view).UnixMilli())}
}

// vouched reports whether a node without doubt states the median, or almost as late a time. The first tick of a cluster
// needs no such node, because its genesis may be days old.
func (c *clockCollection) vouched() bool {
	median := time.UnixMilli(fsm.LowerMedian(c.statements))
	return c.first || slices.ContainsFunc(c.statements, func(s fsm.ClockStatement) bool {
		return !slices.Contains(c.doubting, s.Node) && !farAhead(median, time.UnixMilli(s.At))
	})
}

func (n *Node) assessClock() clockAssessment {
	return n.clocks.doubt.assess(n.View(), n.config.Clock())
}

// ClockDoubt returns this node's doubt about its own clock. A node that does not take part yet has none.
func (n *Node) ClockDoubt() ClockDoubt {
	if n.raft.Load() == nil {
		return ClockDoubt{}
	}
	return n.assessClock().ClockDoubt
}

// doubtsClock reports whether this node doubts its clock. It then cannot tell whether its leader should make a tick.
func (n *Node) doubtsClock() bool { return n.ClockDoubt().Left > 0 }

// leaderClock returns the time for this node's entries. A doubted clock would move replicated time ahead by the
// allowance, and heights would then stand for as long.
func (n *Node) leaderClock() time.Time { return n.clocks.trustedTime(n.View()) }

// compareAfterStart requests the time that a peer knows, for as long as this node's clock is ahead after its start.
func (n *Node) compareAfterStart(ctx context.Context, peer string) {
	for {
		assessed := n.assessClock()
		if assessed.stayedUp {
			return
		}
		if assessed.unchecked && n.members.isActive(peer) {
			n.compareWith(ctx, peer)
		}
		if !pause(ctx, compareEvery) {
			return
		}
	}
}

// compareWith records a peer's contradiction. A peer that does not answer, or that runs an older release, has none.
func (n *Node) compareWith(ctx context.Context, peer string) {
	ctx, cancel := transfer.WithTimeout(ctx, callTimeout)
	defer cancel()
	question := n.clocks.request(n.View(), 0)
	question.Compare = true
	a, err := n.calls.statement(ctx, peer, question)
	if err == nil && validTime(a.Known) && farAhead(n.config.Clock(), time.UnixMilli(a.Known)) {
		n.clocks.doubt.contradict(peer, a.Known)
	}
}
