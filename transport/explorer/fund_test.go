package explorer

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

const solaClaim = "/claims/grant/sola/2026-11"

// fundAnswers are those of a fund with a rehearsed month, a month without a claim, and a month that is paid in part.
func fundAnswers(name, role string) answers {
	live := api.ClaimTotals{Payable: "400", Amounts: api.ClaimAmounts{Open: "900", Unfunded: "100", Held: "200", Sent: "800", Paid: "5000", Overpaid: "30"}}
	rehearsed := api.ClaimTotals{Amounts: api.ClaimAmounts{Rehearsed: "7000"}}
	all := live
	all.Amounts.Rehearsed = "7000"
	everything := role == "admin" || role == "auditor"
	return answers{
		"/v1/reader": api.Reader{Principal: name, Role: role, Everything: everything, Treasury: everything, Uses: api.Uses{Claims: true}},
		"/v1/asset":  api.Asset{Symbol: "EUR", Decimals: 2}, "/v1/conditions": api.Conditions{}, "/v1/nodes": api.Nodes{},
		"/v1/claims": api.ClaimList{Overview: &api.ClaimOverview{
			ClaimTotals: all, Months: []api.MonthTotals{{Month: "2026-11", ClaimTotals: live}, {Month: "2026-09", ClaimTotals: rehearsed}},
		}},
		"/v1/agreements": api.Agreements{Agreements: []api.Agreement{
			{Ceiling: "10000", Remaining: "4000"},
			{Ceiling: "20000", Remaining: "500"},
			{},
			{Ceiling: "90000", Remaining: "90000", Warnings: []api.AgreementWarning{{Kind: api.Ended}}},
		}},
		"/v1/payers":                  api.Payers{Payers: []api.Payer{{Balance: "30000"}, {Balance: "1"}}},
		"/v1/payers/grant/position":   api.PayerPosition{Balance: "30000"},
		"/v1/providers/sola/position": api.Position{Totals: api.PositionTotals{Available: "0"}},
	}
}

// fundPage returns the text of a page. An answer can be a refusal, also one for a parameter such as "?struck".
func fundPage(a answers, path string) string {
	p := New(Config{Own: true, Clock: time.Now, Read: func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		answer := a[path]
		for name := range query {
			if refusal, is := a["?"+name]; is {
				answer = refusal
			}
		}
		switch answer := answer.(type) {
		case nil:
			return nil, &api.Problem{Status: http.StatusForbidden, Cause: "No answer for " + path}
		case *api.Problem:
			return nil, answer
		}
		return a.read(ctx, path, query)
	}})
	w := httptest.NewRecorder()
	p.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return html.UnescapeString(strings.Join(strings.Fields(tags.ReplaceAllString(w.Body.String(), " ")), " "))
}

func lacks(t *testing.T, text string, unwanted ...string) {
	t.Helper()
	for _, words := range unwanted {
		if strings.Contains(text, words) {
			t.Errorf("the page has %q:\n%s", words, text)
		}
	}
}

var unknownParameter = &api.Problem{Status: http.StatusBadRequest, Code: string(fsm.MalformedPayload)}

func TestFirstPageOfEachRoleInAFund(t *testing.T) {
	whole := []string{
		"Now Claims Agreements Members Journal Nodes", "Other pages: Markets · Treasury", "further claims 300.01 EUR Still owed 15.00 EUR",
		"Paid 50.00 EUR 0.30 EUR overpaid", "ceilings 45.00 EUR of 300.00 EUR and 1 agreement without a ceiling",
	}
	for who, wanted := range map[[2]string][]string{
		{"ann", "admin"}:     whole,
		{"ada", "auditor"}:   whole,
		{"grant", "payer"}:   {"Now Claims Agreements Members Journal", "The fund still owes 15.00 EUR. 300.00 EUR are left"},
		{"sola", "provider"}: {"Now Claims Agreements Members Journal", "Money from the fund Still owed 15.00 EUR"},
		{"vera", "oracle"}:   {"Now Claims Agreements Members Journal", "Verdicts Waiting for a verdict 9.00 EUR"},
	} {
		text := fundPage(fundAnswers(who[0], who[1]), "/")
		contains(t, text, wanted...)
		contains(t, text, "70.00 EUR were accepted in a rehearsal", "November 2026", "All 2 months")
		lacks(t, text, "Payers hold", "This month", "could not read", "partial")
	}
}

func TestAFundSaysWhichSumsItLacks(t *testing.T) {
	more := api.Page{Next: "x"}
	behind := &api.Problem{Status: http.StatusServiceUnavailable, Code: "Unavailable", Fields: map[string]string{"indexed": "1", "leaves": "9"}}
	for _, c := range []struct {
		path   string
		answer any
		want   string
	}{
		{"/v1/agreements", api.Agreements{Page: more}, "are partial"},
		{"/v1/payers", api.Payers{Page: more}, "are partial"},
		{"/v1/claims", api.ClaimList{Page: more, Overview: &api.ClaimOverview{}}, "could not read all unfinished claims"},
		{"/v1/claims", behind, "300.01 EUR Still owed not known"},
		{"?overview", unknownParameter, "The response came from a node of an older release."},
	} {
		a := fundAnswers("ann", "admin")
		a[c.path] = c.answer
		contains(t, fundPage(a, "/"), c.want, "Now Claims Agreements")
	}
}

func TestAClaimStandsForManyDisputes(t *testing.T) {
	a := fundAnswers("ann", "admin")
	a["/v1/markets"] = api.Markets{Markets: []api.Market{{MarketRow: api.MarketRow{Market: "mwh"}}}}
	a["/v1/energy/summary"] = api.EnergySummary{Markets: []api.MarketSummary{{Market: "mwh", OpenDisputes: singleDisputes + 1}}}
	a["/v1/disputes"] = api.Disputes{Disputes: make([]api.Dispute, singleDisputes+1)}
	a["/v1/claims"] = api.ClaimList{Claims: []api.Claim{{Payer: "grant", Provider: "sola", Month: "2026-11", Amounts: api.ClaimAmounts{Contested: "60"}}}}
	contains(t, fundPage(a, "/"), "One thing waits for you.", "Decide the disputes in claim grant/sola/2026-11 0.60 EUR")
}

func TestChartKeepsThePlaceOfAMonthWithoutAClaim(t *testing.T) {
	chart := string((&fund{Claims: fundAnswers("", "")["/v1/claims"].(api.ClaimList)}).Chart())
	contains(t, chart, "October 2026: no claim</title></g>", `class="s4" x="86.00%" width="11.33%" y="52.7" height="97.3"`,
		`class="s2" x="86.00%" width="11.33%" y="23.5" height="29.2"`, `class="s1" x="52.67%"`)
}

func TestClaimShowsStruckRowsAndPayments(t *testing.T) {
	part := api.ClaimPart{Units: "1.5", Amount: "15"}
	results := api.ClaimResults{
		Unit: "kWh", Claimed: api.ClaimPart{Units: "10", Amount: "100"}, Struck: part, Reasons: []api.ClaimReason{{Reason: "not_found", ClaimPart: part}},
	}
	rows := []api.ClaimRow{{Meter: "deducted", ClaimResults: api.ClaimResults{Reasons: []api.ClaimReason{{Reason: "sample"}}}}}
	for i := range struckShown + 1 {
		rows = append(rows, api.ClaimRow{Meter: fmt.Sprint("m-", i), ClaimResults: results})
	}
	for i, status := range []string{fsm.DisputeUpheld, fsm.DisputeDismissed, fsm.DisputeOpen} {
		rows[i+1].Contests = []api.ClaimContest{{ClaimRuling: api.ClaimRuling{Units: 3}, Status: status, Upheld: 2}}
	}
	a := fundAnswers("sola", "provider")
	a["/v1"+solaClaim+"/rows"] = api.ClaimRows{Rows: rows}
	a["/v1"+solaClaim] = api.Claim{
		Results:  []api.ClaimResults{results},
		Returns:  []api.ClaimPayment{{Part: 1, Reference: "first", Amount: "85", Returned: "80", State: "paid"}},
		Payments: []api.ClaimPayment{{Part: 2, Reference: "second", Amount: "80", State: "sent"}},
	}
	contains(t, fundPage(a, solaClaim), "m-0 10 kWh 8.5 kWh Not found Upheld in part : 2 kWh of 3 kWh 0.15 EUR", "Dismissed : 3 kWh", "Not decided yet : 3 kWh",
		"Part 1 first came back after it was recorded as paid 0.85 EUR 0.80 EUR came back Part 2 second not confirmed by the bank yet 0.80 EUR")

	a["?struck"] = unknownParameter
	older := fundPage(a, solaClaim)
	contains(t, older, "m-24 10 kWh", "More struck rows", "does not list dismissed contests")
	lacks(t, older, "deducted", "m-25")
	contains(t, fundPage(a, solaClaim+"?struck=all"), "deducted")
}
