package treasury

import (
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestNoPaymentIsScheduledBeforeItsDay(t *testing.T) {
	now := api.Status{Height: 7_200, Now: 1_000_000, BlockMs: 1_000}
	for ms, want := range map[int64]uint64{-5: 0, 0: 0, 1: 3, 3_600_000: 3, 3_600_001: 4} {
		if got := epochFrom(time.UnixMilli(now.Now+ms), now, 3_600); got != want {
			t.Errorf("in %d ms: epoch %d, want %d", ms, got, want)
		}
	}
}
