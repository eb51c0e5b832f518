package demo

import (
	"sync/atomic"
	"time"
)

// clock is the clock of all nodes and people of the demo. It shows the present, unless it stands at a moment of
// the past. A clock that stands makes a past of equal steps, however slow the machine is.
type clock struct {
	stands atomic.Int64  // unix ms; 0 in the present
	ahead  time.Duration // of this machine, in the present
}

func (c *clock) now() time.Time {
	if at := c.stands.Load(); at != 0 {
		return time.UnixMilli(at)
	}
	return time.Now().Add(c.ahead)
}

func (c *clock) standAt(moment time.Time) { c.stands.Store(moment.UnixMilli()) }

func (c *clock) showPresent() { c.stands.Store(0) }
