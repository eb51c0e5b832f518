package treasury

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestDaysOfASeries(t *testing.T) {
	for _, test := range []struct{ every, want string }{
		{"month", "2027-12-31 2028-01-31 2028-02-29 2028-03-31 2028-04-30"},
		{"quarter", "2026-11-30 2027-02-28 2027-05-30"},
		{"year", "2028-02-29 2029-02-28 2030-02-28 2031-02-28 2032-02-29"},
		{"week", "2027-02-22 2027-03-01 2027-03-08"},
		{"day", "2026-12-31 2027-01-01"},
	} {
		days := strings.Fields(test.want)
		first, _ := time.Parse(time.DateOnly, days[0])
		s := series{"Rent (hall)", test.every, len(days), first}
		for i, day := range days {
			part := s.part(fsm.DisbursementBody{Memo: "lease 7"}, i+1, 9)
			if again, n := seriesOf(part.Title); part.Memo != "lease 7, "+day || again != s || n != i+1 {
				t.Errorf("every %s, payment %d: %q, %q, want %s", test.every, i+1, part.Title, part.Memo, day)
			}
		}
	}
}

func TestNoPaymentIsScheduledBeforeItsDay(t *testing.T) {
	now := api.Status{Height: 7_200, Now: 1_000_000, BlockMs: 1_000}
	for ms, want := range map[int64]uint64{-5: 0, 0: 0, 1: 3, 3_600_000: 3, 3_600_001: 4} {
		if got := epochFrom(time.UnixMilli(now.Now+ms), now, 3_600); got != want {
			t.Errorf("in %d ms: epoch %d, want %d", ms, got, want)
		}
	}
}
