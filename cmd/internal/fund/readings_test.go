package fund

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The first paid month must not continue a reading of the rehearsal, or it would move no money.
func TestReadingOpensTheFirstPaidMonth(t *testing.T) {
	month, _ := claim.ParseMonth("2026-11")
	begins, meter := (month - 1).End(), api.Meter{Market: "mwh", IntervalMs: 3_600_000}
	s := submission{name: claim.Name{Month: month}, markets: map[string]api.Market{"mwh": {LiveSince: begins - 86_400_000}}}
	for since, want := range map[int64][]int64{(month - 3).End(): {begins + 1}, begins: nil} {
		if opening, times := s.timesOf(meter, since); fmt.Sprint(opening, times) != fmt.Sprint(want, []int64{month.End()}) {
			t.Errorf("since %d: %v and %v", since, opening, times)
		}
	}
}
