package demo

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
)

func noProgress() uint64 { return 0 }

func waitForever(ctx context.Context) error {
	return poll(ctx, func() (bool, error) { return false, errors.New("3 readings are still open") })
}

func TestWatchdogLetsSlowWorkEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Uint64
		err := withWatchdog(t.Context(), steps.Load, func(ctx context.Context) error {
			for steps.Load() < 5 && wait.Sleep(ctx, stuckAfter-time.Second) == nil {
				steps.Add(1)
			}
			return ctx.Err()
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestWatchdogIgnoresPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paused := func() uint64 {
			<-time.After(stuckAfter)
			return 0
		}
		err := withWatchdog(t.Context(), paused, func(ctx context.Context) error { return wait.Sleep(ctx, 5*stuckAfter) })
		if err != nil {
			t.Error(err)
		}
	})
}

func TestWatchdogEndsStuckWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := withWatchdog(t.Context(), noProgress, waitForever)
		if !errors.Is(err, errStuck) || errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "still open") {
			t.Errorf("got %v, want the missing condition and %q", err, errStuck)
		}
	})
}

func TestWatchdogPassesOnInterrupts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, interrupt)
		if err := withWatchdog(ctx, noProgress, waitForever); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want a cancellation", err)
		}
	})
}
