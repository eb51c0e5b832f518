package cluster

import (
	"context"
	"time"
)

// flushAfter is how long a checkpoint must stay the newest before its further cosignatures are written.
const flushAfter = 2 * cutEvery

// flushAtRest writes all cosignatures of a checkpoint that no other one follows, until ctx ends and once more then.
func (f *finality) flushAtRest(ctx context.Context) {
	rested := time.NewTimer(flushAfter)
	defer rested.Stop()
	changed := f.published.Changed()
	for ended := false; !ended; {
		select {
		case <-changed:
			changed = f.published.Changed()
			rested.Reset(flushAfter)
			continue
		case <-rested.C:
		case <-ctx.Done():
			ended = true
		}
		if err := f.published.Flush(); err != nil {
			f.fail(err)
			return
		}
	}
}
