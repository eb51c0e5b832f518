package fund

import (
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The first paid month must not continue a reading of the rehearsal, or it would move no money.
func TestReadingOpensTheFirstPaidMonth(t *testing.T) {
	month, _ := claim.ParseMonth("2026-11")
	begins, meter := (month - 1).End(), api.Meter{Market: "mwh", IntervalMs: 3_600_000}
	s := submission{name: claim.Name{Month: month}, markets: map[string]api.Market{"mwh": {LiveSince: begins - 86_400_000}}}
	for since, want := range map[int64][]int64{(month - 3).End(): {begins + 1, month.End()}, begins: {month.End()}} {
		e := &entry{meter: meter, start: point{at: since}}
		e.Market = meter.Market
		if times := words.Each(s.stopsOf(e), func(st stop) int64 { return st.at }); !slices.Equal(times, want) {
			t.Errorf("since %d: %v", since, times)
		}
	}
}
