package explorer

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// firstPage returns the text of the first page for a reader, who may not read what has no answer.
func firstPage(t *testing.T, who api.Reader, a answers) string {
	t.Helper()
	a["/v1/receipts"] = api.Receipts{}
	return wordsOf(pageFor(who, a, "/"))
}

// pageTime is the time of the pages of pageFor: 9 October 2025, 08:53 UTC.
const pageTime = 1_760_000_000_000

// pageFor returns the main part of a page for a reader, who may not read what has no answer.
func pageFor(who api.Reader, a answers, path string) string {
	a["/v1/reader"], a["/v1/asset"] = who, api.Asset{Symbol: "EUR", Decimals: 2}
	p := New(Config{Name: "north", Clock: func() time.Time { return time.UnixMilli(pageTime) }, Read: func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		body, err := a.read(ctx, path, query)
		if no, missing := errors.AsType[*api.Problem](err); missing {
			no.Status = http.StatusForbidden
		}
		return body, err
	}})
	w := httptest.NewRecorder()
	p.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	_, page, _ := strings.Cut(w.Body.String(), "<main")
	return page
}

func wordsOf(page string) string {
	return strings.Join(strings.Fields(tags.ReplaceAllString(page, " ")), " ")
}

func contains(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q:\n%s", want, text)
		}
	}
}

// someTrouble is a full disk, a silent meter of sunny, and the money of city, which ends soon.
func someTrouble() api.Conditions {
	return api.Conditions{Conditions: []api.Condition{
		{Condition: "disk_low", Severity: api.Warning, Object: "node-a", Who: "node-a", Sentence: "The disk of node-a is almost full.", Actor: "its operator", Command: "df -h DIR"},
		{Condition: "meter_silent", Severity: api.Warning, Object: "roof", Market: "energy", Who: "sunny", WhoName: "Sunny Roofs", Sentence: "Meter roof is silent.", Actor: "the provider"},
		{Condition: "payer_low", Severity: api.Warning, Object: "city", Who: "city", WhoName: "City of Harbour", Sentence: "The money of city ends soon.", Actor: "the payer"},
	}}
}

// The first page of a provider or payer begins with its money, and does not mention the machines.
func TestFirstPageOfAProviderAndAPayer(t *testing.T) {
	position := api.Position{Provider: "sunny", Active: true, Totals: api.PositionTotals{Available: "123456", Held: "700", Measured: "0", Credited: "9", PaidOut: "0", Receivable: "0"}}
	provider := firstPage(t, api.Reader{Principal: "sunny", Role: api.KindProvider}, answers{"/v1/conditions": someTrouble(), "/v1/providers/sunny/position": position})
	contains(t, provider, "1,234.56 EUR can be paid out now. One thing waits for you.", "Meter roof is silent Open", "treasury withdraw --amount 1234.56")
	lasts := int64(3 * 24 * 60 * 60 * 1000)
	payer := firstPage(t, api.Reader{Principal: "city", Role: api.KindPayer}, answers{"/v1/conditions": someTrouble(), "/v1/payers/city/position": api.PayerPosition{Payer: "city", Balance: "5000", Receivable: "0", LastsMs: &lasts}})
	contains(t, payer, "50.00 EUR are left. At the present rate the money lasts for 3 days. One thing waits for you.", "The money of city ends soon Open", "One thing waits for others. Meter roof is silent Who can act: Sunny Roofs.")
	if strings.Contains(provider+payer, "disk") {
		t.Errorf("the page is about machines:\n%s\n%s", provider, payer)
	}
}

func TestFirstPageShowsClaims(t *testing.T) {
	claims := func(stage string) api.ClaimList {
		return api.ClaimList{Claims: []api.Claim{{Payer: "grant", Provider: "sunny", Month: "2026-11", Monthly: true, Stage: stage, Sentence: "It waits.", Actor: "they"}}}
	}
	verifier := firstPage(t, api.Reader{Principal: "vera", Role: "oracle"}, answers{"/v1/conditions": api.Conditions{}, "/v1/nodes": api.Nodes{}, "/v1/claims": claims(api.ClaimVerifying)})
	contains(t, verifier, "One thing waits for you.", "Claim grant/sunny/2026-11 It waits.")
	company := firstPage(t, api.Reader{Principal: "sunny", Role: api.KindProvider}, answers{
		"/v1/conditions": api.Conditions{}, "/v1/claims": claims(api.ClaimPayable), "/v1/providers/sunny/position": api.Position{Provider: "sunny", Totals: api.PositionTotals{Available: "5"}},
	})
	if contains(t, company, "waits for others. Claim", "Do not withdraw"); strings.Contains(company, "treasury withdraw") {
		t.Errorf("the page suggests a withdrawal:\n%s", company)
	}
}

// An admin reads first what nobody else can do for him, and then the names of those who can do the rest.
func TestFirstPageOfAnAdmin(t *testing.T) {
	vote := func(title string, missing ...string) api.Disbursement {
		return api.Disbursement{ID: title, Title: title, Amount: "500", Destination: "payee/acme", Status: "voting", Waits: &api.DisbursementWait{For: "votes", Missing: missing, Sentence: "The vote is open; " + strings.Join(missing, " and ") + " can still vote."}}
	}
	lasts := int64(13 * 60 * 60 * 1000)
	text := firstPage(t, api.Reader{Principal: "ann", Role: "admin", Everything: true, Treasury: true}, answers{
		"/v1/conditions": someTrouble(), "/v1/nodes": api.Nodes{}, "/v1/treasury/balance": api.TreasuryBalance{}, "/v1/treasury/course": api.TreasuryCourse{},
		"/v1/treasury/disbursements": api.Disbursements{Disbursements: []api.Disbursement{vote("Roof", "ann", "ben"), vote("Cables", "ben")}},
		"/v1/treasury/withdrawals":   api.Withdrawals{Withdrawals: []api.Withdrawal{{ID: "1", State: "requested", Account: "provider/sunny", Amount: "900", Payee: "Stranger, GB29", NewAddress: true}, {ID: "2", State: "sent", Account: "payee/acme", Amount: "100", Payee: "Acme, AT61", Reference: "P1", TakenBy: "ben"}}},
		"/v1/markets":                api.Markets{Markets: []api.Market{{MarketRow: api.MarketRow{Market: "energy", Unit: "kWh"}}}},
		"/v1/energy/summary":         api.EnergySummary{Markets: []api.MarketSummary{{Market: "energy", OpenDisputes: 1}}},
		"/v1/disputes":               api.Disputes{Disputes: []api.Dispute{{Market: "energy", Number: 1, Opener: "city", Gross: "458", Meter: "roof", Units: 143, Decimals: 1}}},
		"/v1/payers":                 api.Payers{Payers: []api.Payer{{Payer: "city", DisplayName: "City of Harbour", Balance: "5", Receivable: "0", LastsMs: &lasts}}},
	})
	mine, others, _ := strings.Cut(text, "4 things wait for others.")
	contains(t, mine, "4 things wait for you.", "Decide the dispute of City of Harbour Meter roof, 14.3 kWh. 4.58 EUR", "Vote on “Roof” To acme. 5.00 EUR",
		"Order the transfer to sunny The admins have not ordered it yet. To “Stranger, GB29”. The account is new: its owner has never been paid there", "Record whether the transfer to acme arrived Taken to the bank by ben.")
	contains(t, others, "Vote on “Cables” To acme. Who can act: ben.", "Who can act: node-a. What to do df -h DIR", "City of Harbour: 13 hours left")
}

func TestVotesNeeded(t *testing.T) {
	house := api.House{House: "operators", Members: []api.HouseMember{{Weight: 1}, {Weight: 1}, {Weight: 1}}}
	bracket := func(from string, ppm uint32) api.TreasuryBracket {
		return api.TreasuryBracket{FromAmount: from, Terms: api.Terms{Quorum: []api.HouseFloor{{House: "operators", Ppm: ppm}}}}
	}
	v := treasuryView{Rules: api.TreasuryRules{Houses: []api.House{house}, Brackets: []api.TreasuryBracket{bracket("0", 600_000)}}}
	if got := strings.Join(v.VotesNeeded(), " "); got != "Every payment needs 2 of 3 votes." {
		t.Error(got)
	}
	v.Rules.Brackets = append(v.Rules.Brackets, bracket("100", 1_000_000))
	if got := strings.Join(v.VotesNeeded(), " "); got != "A payment below 100 minor units needs 2 of 3 votes. A payment of 100 minor units or more needs 3 of 3 votes." {
		t.Error(got)
	}
}

// Nobody knows when the votes come, so a payment has no dates before its approval.
func TestNoForecastBeforeTheApproval(t *testing.T) {
	p := paymentView{Payment: api.OneDisbursement{
		Disbursement: api.Disbursement{Status: "voting", Destination: "payee/acme", Waits: &api.DisbursementWait{For: "votes", Until: &api.Due{At: 9}, Sentence: "The vote is open; ben can still vote."}},
		Earliest:     &api.Dates{Executed: api.Due{At: 5}, Finalized: api.Due{At: 7}},
	}}
	for _, s := range p.future()[1:] {
		if s.At != 0 {
			t.Errorf("%+v", s)
		}
	}
	p.Payment.Queued = &api.Moment{At: 1}
	if steps := p.future(); steps[1].At != 5 || steps[2].At != 7 {
		t.Errorf("%+v", steps)
	}
}
