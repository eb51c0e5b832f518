package series

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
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
		s := Series{"Rent (hall)", test.every, len(days), first}
		for i, day := range days {
			part := s.Part(fsm.DisbursementBody{Memo: "lease 7"}, i+1, 9)
			if again, n := Of(part.Title); part.Memo != "lease 7, "+day || again != s || n != i+1 {
				t.Errorf("every %s, payment %d: %q, %q, want %s", test.every, i+1, part.Title, part.Memo, day)
			}
			if !s.Has(s.Day(i+1)) || s.Has(s.Day(i+1).Add(time.Hour)) {
				t.Errorf("every %s: %s is not among its days, or another time is", test.every, day)
			}
		}
	}
}
