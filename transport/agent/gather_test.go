package agent

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/feed"
)

func TestVotesAreGathered(t *testing.T) {
	// Each case begins at a full minute. The readings came one after the other, some milliseconds apart.
	for name, c := range map[string]struct {
		change          func(*marketVoter)
		readings, apart int
		meters          int
		after           time.Duration
		due             int
	}{
		"within the minute":           {nil, 5, 10_000, 5, 62 * time.Second, 0},
		"after it":                    {nil, 8, 10_000, 8, 64 * time.Second, 6},
		"in mode real_time":           {func(w *marketVoter) { w.row.Mode = oracle.ModeRealTime }, 5, 1, 5, time.Second, 5},
		"with --vote-at-once":         {func(w *marketVoter) { w.agent.blockMs = 0 }, 5, 1, 5, time.Second, 5},
		"with an expiry of 20 s":      {func(w *marketVoter) { w.row.ExpiryBlocks = 20 }, 5, 1, 5, 3 * time.Second, 5},
		"with a settlement each 20 s": {func(w *marketVoter) { w.row.BatchIntervalBlocks = 20 }, 5, 1, 5, 3 * time.Second, 5},
		"an import":                   {nil, bulk, 1, bulk, time.Second, bulk},
		"half a meter's limit":        {nil, 8, 1, 2, time.Second, 8},
		"half the market's limit":     {func(w *marketVoter) { w.row.MaxLiveReadings = 10 }, 5, 1, 5, time.Second, 5},
		"a clock that is behind":      {nil, 2, 3_600_000, 2, 121 * time.Second, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := voterWith(10)
			w.agent.blockMs, w.row.Mode, w.row.ExpiryBlocks, w.row.BatchIntervalBlocks = 1000, oracle.ModeBatch, 3600, 86_400
			if w.row.MaxLiveReadings, w.row.MaxPendingPerMeter = 1000, 8; c.change != nil {
				c.change(w)
			}
			var fresh []ballot
			for i := range c.readings {
				fresh = append(fresh, ballot{number: uint64(i + 1), meter: fmt.Sprint(i % c.meters), acceptedAt: time.Now().UnixMilli() + int64(i*c.apart)})
			}
			due, held := w.gather(fresh)
			sleep(t.Context(), c.after)
			if w.held = held; len(held) > 0 {
				var later []ballot
				later, held = w.gather(nil)
				due = append(due, later...)
			}
			if len(due) != c.due || len(due)+len(held) != c.readings || len(held) > 0 && held[0].number != uint64(c.due+1) {
				t.Errorf("%s: %d votes are due and %d held, want %d due", name, len(due), len(held), c.due)
			}
		})
	}
}

// No vote paces an agent that holds them, so it pauses between two requests.
func TestAgentThatHoldsVotesPauses(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	asked := make(chan time.Time, 3)
	w := voterAt(t, func(w http.ResponseWriter, _ *http.Request) {
		select {
		case asked <- time.Now():
			_, _ = w.Write((&feed.Page{}).Encode())
		default:
			stop()
		}
	})
	w.agent.blockMs, w.row.Mode, w.row.ExpiryBlocks, w.row.BatchIntervalBlocks = 1000, oracle.ModeBatch, 3600, 86_400
	w.row.MaxLiveReadings, w.row.MaxPendingPerMeter = 1000, 8
	w.held = []ballot{{number: 1, meter: "m", acceptedAt: time.Now().Add(time.Hour).UnixMilli()}}
	w.run(ctx)
	if first, _, third := <-asked, <-asked, <-asked; third.Sub(first) < 2*gatherPause || len(w.held) != 1 {
		t.Errorf("three requests within %v, and %d votes are held", third.Sub(first), len(w.held))
	}
}
