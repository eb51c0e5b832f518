package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// defaultIdleTick is the interval between ticks of an idle cluster.
	defaultIdleTick = 5 * time.Second
	// leastTick is the least time between ticks that wait for a height to be reached.
	leastTick = 50 * time.Millisecond
)

// A tick is an entry that moves the replicated time. It waits here to be numbered.
type tick struct {
	statements []fsm.ClockStatement
	applied    chan error
}

// runTicks proposes ticks until ctx ends: at once when the leadership begins, then when
// an item is due, when it can bring new members or rules into effect, and after idleTick. Only one
// tick is proposed at a time, because clock statements are valid for one tick number. The first
// tick opens the leadership for commands. It closes again while no node vouches for the time.
func (l *leadership) runTicks(ctx context.Context) {
	var last time.Time
	var commands uint64 // applied before the last tick
	var doubted bool    // no node has vouched for the time since the last tick
	for {
		moved := l.replica.viewChanged.next()
		view := l.replica.view.Load()
		if wait := l.untilTick(view, last, commands); wait > 0 {
			select {
			case <-ctx.Done():
			case <-moved:
			case <-l.tickNow:
				last = time.Time{}
			case <-time.After(wait):
			}
			if ctx.Err() != nil {
				return
			}
			continue
		}
		began := time.Now()
		if err := l.proposeTick(ctx, view); err != nil {
			if ctx.Err() != nil {
				return
			}
			if !errors.Is(err, errTimeDoubted) {
				l.log.Warn("could not make a tick", "error", err)
			} else if !doubted {
				doubted = true
				l.accepting.Store(false) // no command would expire while the time stands
				l.log.Warn("the clocks are far ahead of the committee's time, so commands wait until a node vouches for them")
			}
			if !pause(ctx, callPause) {
				return
			}
			continue
		}
		last, doubted = time.Now(), false
		commands = view.Commands()
		l.timeRead.Store(&began)
		if l.timeIsStale() {
			last = time.Time{} // the tick waited for missing nodes, and its statements are old
		}
		l.accepting.Store(true)
	}
}

// timeIsStale reports whether the replicated time lags, because too few nodes have stored a newer tick.
func (l *leadership) timeIsStale() bool {
	return time.Since(*l.timeRead.Load()) > l.idleTick+time.Minute
}

// Tick makes the next tick at once if this node leads. It is for programs that set the clock of
// [Config] forward, as the demo does to make a past of weeks in seconds. The ticker sleeps by the
// monotonic clock, which is right for a running committee: its leader must not tick more often when a
// wall clock jumps. So it cannot notice a new time by itself. A further tick is harmless, because it
// has clock statements of the committee like every other. Tick also confirms this node's clock, which
// the node would doubt after such a step.
func (n *Node) Tick() {
	n.clocks.doubt.confirm(n.config.Clock())
	if l := n.leadership.Load(); l != nil {
		offer(l.tickNow, struct{}{})
	}
}

// untilTick returns how long the next tick can wait. The last one was made at that time, after so many commands.
func (l *leadership) untilTick(view *fsm.View, last time.Time, commands uint64) time.Duration {
	if last.IsZero() {
		return 0
	}
	since := time.Since(last)
	wait := l.idleTick - since
	if view.DueNow() {
		_, paced := l.duePace.waits(l.replica.lastApply())
		return min(wait, paced)
	}
	if view.RaiseDue() && view.Commands() > commands {
		wait = min(wait, cutEvery-since)
	}
	if due, ok := view.NextDue(); ok {
		wait = min(wait, l.untilHeight(view, due, since))
	}
	return max(wait, leastTick-since)
}

// untilHeight estimates the time until a tick can reach a height. It ignores the
// remainder of the last block.
func (l *leadership) untilHeight(view *fsm.View, height uint64, since time.Duration) time.Duration {
	const farBlocks = 1_000
	blocks := min(height-view.Height(), farBlocks)
	reached := view.Now() + int64(blocks)*int64(view.Genesis().BlockMs)
	return time.Duration(reached-l.entryTime(view, since)) * time.Millisecond
}

// entryTime returns the time to which an entry would move the replicated time: this
// node's clock, kept within the committee's bounds. With its own clock alone, a leader
// that is a day ahead would tick without pause as long as anything is due, and one that
// is a day behind would delay due items.
func (l *leadership) entryTime(view *fsm.View, since time.Duration) int64 {
	median := view.Median() + since.Milliseconds()
	return min(max(l.clock().UnixMilli(), median), median+int64(view.Genesis().AllowanceMs))
}

// proposeTick collects the clock statements for one tick and waits until it is applied.
func (l *leadership) proposeTick(ctx context.Context, view *fsm.View) error {
	statements, err := l.clocks.collect(ctx, view)
	if err != nil {
		return err
	}
	t := &tick{statements: statements, applied: make(chan error, 1)}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case l.ticks <- t:
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case err := <-t.applied:
		return err
	}
}

// cutEvery is the least time between two cuts. Each cut costs every node a signature that it syncs to disk. That is little
// beside commands of muchWork units, and under such a load cosignatures take longer. So their cut comes after cutUnderLoad.
// A committee counts as far if its round trip is at least farRoundTrip.
const (
	cutEvery     = 500 * time.Millisecond
	cutUnderLoad = 250 * time.Millisecond
	muchWork     = 256
	farRoundTrip = 150 * time.Millisecond
)

// maxOpenCuts limits the cuts that are proposed and not applied.
const maxOpenCuts = 4

// A cutSchedule follows the proposed entries, so that a cut can travel right behind the commands that it covers. It uses
// the monotonic clock, so that cuts go on when the wall clock is set back.
type cutSchedule struct {
	ticked    bool      // the first tick of the leadership is proposed
	last      time.Time // of the newest cut
	open      []uint64  // numbers of the entries with cuts that may not be applied yet
	uncovered int       // work units of the commands that no cut covers
}

// record adds an entry that is being proposed. A cut covers only the entries before it.
func (s *cutSchedule) record(e *fsm.Entry) {
	s.ticked = s.ticked || len(e.ClockStatements) > 0
	if e.Cut {
		s.last = time.Now()
		s.open = append(s.open, e.Number)
		s.uncovered = 0
	}
	s.uncovered += workOf(e.Commands)
}

// workOf returns the work units of commands. Each has at least one.
func workOf(commands []*fsm.Command) (units int) {
	for _, c := range commands {
		units += c.Work()
	}
	return units
}

// entriesFor returns the entry of some commands, and one that goes ahead of it with a cut. Either may be nil. Nodes sign a cut
// after they have applied all of its entry, so it shares none with commands that take long.
func entriesFor(commands []*fsm.Command, cut bool) (ahead, entry *fsm.Entry) {
	if cut && (len(commands) == 0 || workOf(commands) >= muchWork) {
		ahead = &fsm.Entry{Cut: true}
	}
	if len(commands) > 0 {
		entry = &fsm.Entry{Commands: commands, Cut: cut && ahead == nil}
	}
	return ahead, entry
}

// needed reports whether something waits for a cut. The state does not show the cuts that are still open.
func (s *cutSchedule) needed(view *fsm.View) bool {
	s.open = slices.DeleteFunc(s.open, func(number uint64) bool { return number <= view.Number() })
	switch {
	case !s.ticked || len(view.Alarms()) > 0 || len(s.open) >= maxOpenCuts:
		return false
	case len(s.open) > 0:
		return s.uncovered > 0
	}
	return s.uncovered > 0 || view.NeedsCut()
}

// isCut reports whether the next entry is to be a cut.
func (l *leadership) isCut(view *fsm.View) bool {
	wait, needed := l.untilCut(view)
	return needed && wait <= 0
}

// untilCut reports whether a cut is needed, and how long it must wait.
func (l *leadership) untilCut(view *fsm.View) (wait time.Duration, needed bool) {
	if !l.cuts.needed(view) || l.awaitsDigest(view) {
		return 0, false
	}
	return l.cutInterval(view) - time.Since(l.cuts.last), true
}

// awaitsDigest reports whether the next cut would state a digest that is not ready. That cut would stop Apply, and with
// it all responses. While it is held back, only finality waits.
func (l *leadership) awaitsDigest(view *fsm.View) bool {
	due, owed := view.DigestDue()
	next := view.Cut().Number + uint64(len(l.cuts.open)) + 1
	return owed && next >= due && l.replica.digests.isBusy()
}

// cutInterval returns the least time since the last cut.
func (l *leadership) cutInterval(view *fsm.View) time.Duration {
	if l.replica.digests.isBusy() {
		return l.replica.digests.cutInterval(view.DigestLag())
	}
	interval := cutEvery
	// An early cut is of use only if the cosignatures keep pace.
	applied := view.Cut().Number
	keepPace := l.collector.signaturesOf(applied) != nil || l.collector.signaturesOf(applied-1) != nil
	if l.cuts.uncovered >= muchWork && keepPace {
		interval = cutUnderLoad
	}
	// Finality takes a far committee two round trips. Commands wait at most one more for their cut.
	if trip := l.roundTrip(); trip >= farRoundTrip && l.cuts.uncovered > 0 {
		interval = min(trip, interval)
	}
	return interval
}
