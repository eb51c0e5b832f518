package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// defaultIdleTick is the interval between ticks of an idle cluster.
	defaultIdleTick = 5 * time.Second
	// leastTick is the least time between ticks that wait for a height to be reached.
	leastTick = 50 * time.Millisecond
)

// A tick is an entry that moves the replicated time. It waits here to be numbered. One without statements only
// marks a cut.
type tick struct {
	statements []fsm.ClockStatement
	applied    chan error
}

// runTicks proposes ticks until ctx ends: at once when the leadership begins, then when
// an item is due, when a cut is needed, and when the cluster is idle. Only one tick is
// proposed at a time, because clock statements are valid for one tick number. The first
// tick opens the leadership for commands.
func (l *leadership) runTicks(ctx context.Context) {
	var last time.Time
	for {
		moved := l.replica.viewChanged.next()
		view := l.replica.view.Load()
		if wait := l.untilTick(view, last); wait > 0 {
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
		began, bare := time.Now(), l.onlyCutIsDue(view, last)
		if err := l.proposeTick(ctx, view, bare); err != nil {
			if ctx.Err() != nil {
				return
			}
			l.log.Warn("could not make a tick", "error", err)
			if !pause(ctx, callPause) {
				return
			}
			continue
		}
		if bare {
			continue
		}
		last = time.Now()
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
// has clock statements of the committee like every other.
func (n *Node) Tick() {
	if l := n.leadership.Load(); l != nil {
		offer(l.tickNow, struct{}{})
	}
}

// untilTick returns how long the next tick can wait.
func (l *leadership) untilTick(view *fsm.View, last time.Time) time.Duration {
	if last.IsZero() || view.DueNow() {
		return 0
	}
	since := time.Since(last)
	wait := l.idleTick - since
	if view.NeedsCut() && len(view.Alarms()) == 0 {
		wait = min(wait, l.cutLimiter.delay())
	}
	if due, ok := view.NextDue(); ok {
		wait = min(wait, l.untilHeight(view, due, since))
	}
	return max(wait, leastTick-since)
}

// onlyCutIsDue reports whether the next tick needs no clock statements. They stay in the journal, and with the
// cosignatures beside them they are larger than a reading.
func (l *leadership) onlyCutIsDue(view *fsm.View, last time.Time) bool {
	_, changes := view.Pending()
	_, raises := view.Raise()
	due, waits := view.NextDue()
	since := time.Since(last)
	return since < l.idleTick*3/4 && !changes && !raises && view.NeedsCut() && !view.DueNow() && (!waits || l.untilHeight(view, due, since) > 0)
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
func (l *leadership) proposeTick(ctx context.Context, view *fsm.View, bare bool) (err error) {
	t := &tick{applied: make(chan error, 1)}
	if !bare {
		if t.statements, err = l.clocks.collect(ctx, view); err != nil {
			return err
		}
	}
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

// cutLimiter limits the cuts, over ticks and command entries together. It uses
// the monotonic clock, so that cuts go on when the wall clock is set back.
type cutLimiter struct {
	mu   sync.Mutex
	last time.Time
}

// cutEvery is the least time between two cuts. Each cut costs every node a signature that it
// syncs to disk. That is little beside an entry of largeEntry bytes, and under such a load cosignatures
// take longer, so it can be a cut after cutUnderLoad.
const (
	cutEvery     = 500 * time.Millisecond
	cutUnderLoad = 150 * time.Millisecond
	largeEntry   = 32 << 10
)

// delay returns how long the next cut has to wait.
func (l *cutLimiter) delay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(cutEvery-time.Since(l.last), 0)
}

// allow reports whether a cut may be made now, and counts it. An early one waits only for cutUnderLoad.
func (l *cutLimiter) allow(early bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if since := time.Since(l.last); since < cutUnderLoad || since < cutEvery && !early {
		return false
	}
	l.last = time.Now()
	return true
}
