package trial

import (
	"context"
	"time"
)

// Ticks yields at once, and then at this interval until ctx ends.
func Ticks(ctx context.Context, every time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for yield() {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	}
}
