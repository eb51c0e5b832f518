//go:build system

package transport_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The reads for one claim leave out other meters, months and claims.
func TestSystemReadsOfOneClaim(t *testing.T) {
	v := views{householdsHeldFor(t, 100_000), t, map[string]browser{}, new(uint64)}
	v.raiseRules()
	v.Threshold(agreementOf("city", "sunny", 2_000))
	for provider, meter := range map[string]string{"sunny": meterA, "windy": meterB} {
		v.accepted(t, provider, "m/"+meter, &fsm.SubmitReading{
			Market: energy, Meter: meter, MeasuredAt: base.UnixMilli(), Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
		})
	}
	v.checkOpenReadings(claim.MonthOf(base.UnixMilli()))

	v.attest(t)
	measured := base.Add(time.Hour)
	v.deliver(t, "sunny", meterA, 8_000, measured)
	v.deliver(t, "windy", meterB, 5_000, measured)
	v.accepted(t, "city", "1", &fsm.Dispute{
		Market: energy, Disputes: []fsm.DisputedSettlement{{Settlement: 1, Owed: 7_000}}, Reason: oracle.NotOwed, Note: "too much",
	})
	v.checkClaimFilters(claim.MonthOf(measured.UnixMilli()))
	v.checkBatches()
}

func (v views) checkOpenReadings(month claim.Month) {
	for query, want := range map[string]int{
		"meters=" + meterA + ",unknown," + meterA:               1,
		"meters=" + meterB + "," + meterA:                       2,
		"meters=" + meterB + "," + meterA + "&after=1":          1,
		"meters=" + meterA + "&through=" + month.String():       1,
		"meters=" + meterA + "&through=" + (month - 1).String(): 0,
	} {
		page := readAs[api.Readings](v.t, v.story, "ada", "/v1/readings?market=energy&"+query)
		expectText(v.t, query, len(page.Readings), fmt.Sprint(want))
	}
	both := "meters=" + meterB + ",unknown," + meterA
	expectText(v.t, "a provider's readings", len(readAs[api.Readings](v.t, v.story, "sunny", "/v1/readings?market=energy&"+both).Readings), "1")
	expectText(v.t, "a provider's meters", len(readAs[api.Meters](v.t, v.story, "sunny", "/v1/meters?"+both).Meters), "1")
	first := readAs[api.Meters](v.t, v.story, "ada", "/v1/meters?limit=1&"+both)
	second := readAs[api.Meters](v.t, v.story, "ada", "/v1/meters?after="+first.Next+"&"+both)
	expectText(v.t, "pages", []any{len(first.Meters), len(second.Meters), first.Meters[0].Meter < second.Meters[0].Meter}, "[1 1 true]")
}

func (v views) checkClaimFilters(month claim.Month) {
	for name, want := range map[string]string{
		"city/sunny/" + month.String(): "[1 1]", "town/windy/" + month.String(): "[1 0]", "city/sunny/" + (month - 1).String(): "[0 0]",
	} {
		settlements := readAs[api.Settlements](v.t, v.story, "ada", "/v1/settlements?market=energy&claim="+name).Settlements
		disputes := readAs[api.Disputes](v.t, v.story, "ada", "/v1/disputes?market=energy&claim="+name).Disputes
		expectText(v.t, name, []int{len(settlements), len(disputes)}, want)
	}
	expectText(v.t, "note", readAs[api.Disputes](v.t, v.story, "ada", "/v1/disputes?market=energy&notes=true").Disputes[0].Note, "too much")
	for query, want := range map[string]bool{
		"from=" + month.String(): true, "from=" + (month + 1).String(): false, "until=" + month.String(): true, "until=" + (month - 2).String(): false,
	} {
		expectText(v.t, query, len(readAs[api.ClaimList](v.t, v.story, "ada", "/v1/claims?"+query).Claims) > 0, fmt.Sprint(want))
	}

	v.Threshold(&fsm.Resolve{Market: energy, Resolutions: []fsm.Resolution{{Dispute: 1}}})
	const ended = "/v1/disputes?market=energy&ended=true&since="
	at := readAs[api.Disputes](v.t, v.story, "ada", ended+"0").Disputes[0].EndedAt
	expectText(v.t, "ended then", len(readAs[api.Disputes](v.t, v.story, "ada", fmt.Sprint(ended, at)).Disputes), "1")
	expectText(v.t, "ended later", len(readAs[api.Disputes](v.t, v.story, "ada", fmt.Sprint(ended, at+1)).Disputes), "0")

	for _, path := range []string{
		"/v1/readings?market=energy&through=soon", "/v1/meters?meter=a&meters=b", "/v1/settlements?market=energy&claim=city",
		"/v1/claims?from=2026", "/v1/proofs?leaves=9,8", "/v1/proofs?leaves=", "/v1/proofs?leaves=0",
	} {
		if response, body := v.as(v.t, "ada", path); response.StatusCode != http.StatusBadRequest {
			v.t.Errorf("%s: %d %s", path, response.StatusCode, body)
		}
	}
}

// checkBatches reads two settlements together. The answers end before the one that a provider may not read.
func (v views) checkBatches() {
	const path = "/v1/markets/energy/settled?settlements=1,2"
	all := readAs[api.SettledTogether](v.t, v.story, "ada", path)
	own := readAs[api.SettledTogether](v.t, v.story, "sunny", path)
	expectText(v.t, "settlements, readings and commands", []int{len(all.Settlements), len(all.Readings), len(all.Commands)}, "[2 2 2]")
	expectText(v.t, "those of a provider", []int{len(own.Settlements), len(own.Readings), len(own.Commands)}, "[1 1 1]")

	leaves := []uint64{uint64(all.Settlements[0].Receipts[0].Leaf), uint64(all.Settlements[1].Receipts[0].Leaf), 1 << 40}
	for who, want := range map[string]int{"ada": 2, "sunny": 1} {
		node := v.Client(who, 0)
		files, err := node.Receipts(v.Context(), leaves)
		if err != nil || len(files) != want {
			v.t.Fatalf("%s gets %d proofs: %v", who, len(files), err)
		}
		verifier, err := node.Verifier(v.Context())
		if err != nil {
			v.t.Fatal(err)
		}
		for i, file := range files {
			if proven, err := verifier.Verify(file); err != nil || proven.Leaf != leaves[i] {
				v.t.Errorf("the proof of leaf %d is of leaf %d: %v", leaves[i], proven.Leaf, err)
			}
		}
	}
}
