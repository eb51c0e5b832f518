//go:build !wrongclock

package serve

import (
	"time"
)

// nodeClock returns the clock of a node.
func nodeClock() func() time.Time { return time.Now }
