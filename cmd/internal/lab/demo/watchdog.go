package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
)

const (
	// stuckAfter is the longest time without progress. A healthy demo waits at most for two rollback windows of 5 s.
	stuckAfter = 2 * time.Minute
	checkEvery = 100 * time.Millisecond
)

var errStuck = fmt.Errorf("the nodes have applied no command for %v; see the file log in each node's directory", stuckAfter)

// withWatchdog runs work for as long as the counter progress keeps changing. It counts checks instead
// of seconds, which excludes the time in which the process did not run.
func withWatchdog(ctx context.Context, progress func() uint64, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ended <- work(ctx)
	}()
	last := progress()
	for idle := time.Duration(0); idle < stuckAfter; idle += checkEvery {
		if wait.Sleep(ctx, checkEvery) != nil {
			return <-ended
		}
		if now := progress(); now != last {
			last, idle = now, 0
		}
	}
	cancel()
	if err := <-ended; err != nil {
		// With a wrapped cancellation, the caller would take the error for Ctrl-C.
		return fmt.Errorf("%s: %w", err.Error(), errStuck)
	}
	return nil
}

// commandsApplied is the measure of the demo's progress.
func (c *committee) commandsApplied() uint64 { return c.members[0].cluster.View().Commands() }
