package cluster

import (
	"context"
	"time"
)

// flushAfter is how long a checkpoint must stay the newest before its further cosignatures are written. It is far
// above the gaps between the readings of a small fleet, where each checkpoint would otherwise be written twice.
// A crash loses only cosignatures that the checkpoint does not need to be final.
const flushAfter = 10 * time.Second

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
