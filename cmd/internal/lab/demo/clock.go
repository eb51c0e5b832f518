package demo

import (
	"sync"
	"sync/atomic"
	"time"
)

// maxJump is well below the five minutes by which the time in a command may differ from that of the nodes.
const maxJump = time.Minute

// clock is the clock of all nodes and people of the demo. It shows the present, unless it stands at a moment of
// the past. A clock that stands makes a past of equal steps, however slow the machine is.
type clock struct {
	stands atomic.Int64 // unix ms; 0 in the present
	// steady makes the clock fall behind instead of jumping by more than maxJump, after it has stood or the process
	// was paused. A committee that stays needs the true time, because people use it.
	steady bool

	mu    sync.Mutex
	ahead time.Duration // of this machine, in the present
	last  time.Time     // the newest result in the present
}

func (c *clock) now() time.Time {
	if at := c.stands.Load(); at != 0 {
		return time.UnixMilli(at)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now().Add(c.ahead).Round(0) // the monotonic clock leaves out the sleep of a laptop
	if latest := c.last.Add(maxJump); c.steady && !c.last.IsZero() && now.After(latest) {
		c.ahead -= now.Sub(latest)
		now = latest
	}
	c.last = now
	return now
}

func (c *clock) standAt(moment time.Time) { c.stands.Store(moment.UnixMilli()) }

func (c *clock) showPresent() { c.stands.Store(0) }
