package agent

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// An agent that kept the market's first parameters would state other excluded totals than one that
// started after the change.
func TestFactsFollowTheMarket(t *testing.T) {
	row := api.MarketRow{Market: "energy", SkewMs: 1000, MaxGapMs: dayMs}
	meters, capacity := 0, api.Uint64(5000)
	w := voterAt(t, func(w http.ResponseWriter, r *http.Request) {
		var answer any = api.Markets{Markets: []api.Market{{MarketRow: row}}}
		if r.URL.Path == "/v1/meters" {
			meters++
			answer = api.Meters{Meters: []api.Meter{{Meter: "m", Market: "energy", Capacity: capacity}}}
		}
		_ = json.NewEncoder(w).Encode(answer)
	})
	w.facts, w.rowAt = map[string]*Facts{}, time.Time{}
	page := []api.Reading{reading(1, 1010, quarter)}
	fetch := func(want Facts) {
		t.Helper()
		if err := w.fetchFacts(t.Context(), page); err != nil {
			t.Fatal(err)
		}
		if got := w.reading(page[0]).Facts; got != want {
			t.Errorf("facts %+v, want %+v", got, want)
		}
	}
	want := Facts{Capacity: 5000, Unit: 1, SkewMs: 1000, MaxGapMs: dayMs}
	fetch(want)
	row.SkewMs, row.MaxGapMs = 2000, 2*dayMs
	fetch(want)
	w.rowAt = w.rowAt.Add(-maxRowAge)
	want.SkewMs, want.MaxGapMs = 2000, 2*dayMs
	fetch(want)
	if meters != 1 {
		t.Errorf("%d requests for meters, want 1", meters)
	}
	// A raised capacity is read before it matters, and a lowered one after some time.
	capacity, want.Capacity, page = 9000, 9000, []api.Reading{reading(1, 3000, quarter)}
	fetch(want)
	capacity = 8500
	fetch(want)
	w.factsAt, want.Capacity = w.factsAt.Add(-maxFactsAge), 8500
	fetch(want)
}
