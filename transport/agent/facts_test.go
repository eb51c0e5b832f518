package agent

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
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

// The meters of a page can lie at both ends of a large fleet. Only an old node, which refuses the filter, has to list it.
func TestFactsOfAPageAreRequestedByName(t *testing.T) {
	for _, old := range []bool{false, true} {
		var fleet []api.Meter
		for i := range 5 * pageSize {
			fleet = append(fleet, api.Meter{Meter: fmt.Sprintf("roof-%030d", i), Market: "energy", Capacity: api.Uint64(1000 + i)})
		}
		listed := 0
		w := voterAt(t, func(w http.ResponseWriter, r *http.Request) {
			query := r.URL.Query()
			if old && query.Has("meters") {
				w.Header().Set("Content-Type", api.ProblemContentType)
				w.WriteHeader(http.StatusBadRequest)
				_ = json.NewEncoder(w).Encode(api.Problem{Code: "MalformedPayload", Status: http.StatusBadRequest})
				return
			}
			var page api.Meters
			named := strings.Split(query.Get("meters"), ",")
			for _, m := range fleet {
				if len(page.Meters) == pageSize {
					page.Next = page.Meters[pageSize-1].Meter
				} else if m.Meter > query.Get("after") && (!query.Has("meters") || slices.Contains(named, m.Meter)) {
					page.Meters = append(page.Meters, m)
				}
			}
			listed += len(page.Meters)
			_ = json.NewEncoder(w).Encode(page)
		})
		var page []api.Reading
		for i := 0; i < len(fleet); i += 10 {
			r := reading(uint64(i+1), 1010, quarter)
			r.Meter = fleet[i].Meter
			page = append(page, r)
		}
		if err := w.fetchFacts(t.Context(), page); err != nil {
			t.Fatal(err)
		}
		for i, r := range page {
			if got := w.factsOf(r.Meter).Capacity; got != uint64(1000+10*i) {
				t.Fatalf("old node %t: %s has the capacity %d", old, r.Meter, got)
			}
		}
		if !old && listed != len(page) {
			t.Errorf("the node listed %d meters for %d readings", listed, len(page))
		}
	}
}
