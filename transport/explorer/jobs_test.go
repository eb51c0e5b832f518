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

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

var (
	anAdmin   = api.Reader{Principal: "ben", Role: "admin", Everything: true}
	aProvider = api.Reader{Principal: "sunny", Role: api.KindProvider}
	aPayer    = api.Reader{Principal: "city", Role: api.KindPayer}
)

// quietCluster has one market, and nothing that waits.
func quietCluster() answers {
	return answers{
		"/v1/asset": api.Asset{Symbol: "EUR", Decimals: 2}, "/v1/conditions": api.Conditions{}, "/v1/nodes": api.Nodes{},
		"/v1/markets":                  api.Markets{Markets: []api.Market{{MarketRow: api.MarketRow{Market: "energy", Unit: "kWh"}}}},
		"/v1/providers/sunny/position": api.Position{Provider: "sunny", Totals: api.PositionTotals{Available: "0"}},
		"/v1/payers/city/position":     api.PayerPosition{Payer: "city", Balance: "5000"},
	}
}

// signedIn returns the first page of a browser that can act. Each command of the product has a form.
func signedIn(who api.Reader, a answers, inboxErr error, posted ...Posted) string {
	a["/v1/reader"] = who
	pages := New(Config{
		Clock:      func() time.Time { return time.UnixMilli(pageTime) },
		FormToken:  func(*http.Request) string { return "token" },
		ReadPosted: func(context.Context, phrase.Money) ([]Posted, error) { return posted, inboxErr },
		ButtonFor: func(command string, _ api.Reader) (Button, bool) {
			if !strings.HasSuffix(command, "--post") {
				return Button{}, false
			}
			return Button{Title: "Form", Path: "/act/new/form"}, true
		},
		Read: func(ctx context.Context, path string, query url.Values) ([]byte, error) {
			body, err := a.read(ctx, path, query)
			if no, missing := errors.AsType[*api.Problem](err); missing {
				no.Status = http.StatusForbidden
			}
			return body, err
		},
	})
	w := httptest.NewRecorder()
	pages.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	_, page, _ := strings.Cut(w.Body.String(), "<main")
	return page
}

func conditionsOf(list ...api.Condition) api.Conditions { return api.Conditions{Conditions: list} }

func TestAPayoutHasOneRow(t *testing.T) {
	a := quietCluster()
	a["/v1/treasury/withdrawals"] = api.Withdrawals{Withdrawals: []api.Withdrawal{
		{ID: "7a", State: "requested", Account: "payee/acme", Amount: "900", Payee: "Acme, AT61", Registered: "Acme, DE89"},
	}}
	a["/v1/conditions"] = conditionsOf(
		api.Condition{Condition: "payee_unpaid", Object: "7a", Actor: waiting.Admins, Sentence: "It will not arrive."},
		api.Condition{Condition: "payout_unrecorded", Object: "treasury", Actor: waiting.Admins, Sentence: "1 payout has no result."},
	)
	order := Posted{ID: "5a", Command: "payout", Words: "Pay 9.00 EUR to payee/acme.\nReference: P1", Objects: []string{"withdrawal/7a"}, MayDecline: true}
	toSign := order
	toSign.Waits = true
	for name, c := range map[string]struct {
		posted []Posted
		want   []string
	}{
		"not ordered":   {nil, []string{"One thing waits for you.", `href="/act/new/form"`}},
		"to be signed":  {[]Posted{toSign}, []string{"One thing waits for you.", `value="5a"`, `value="approve"`}},
		"signed by her": {[]Posted{order}, []string{`class="then" open`, "Reference: P1", `value="decline"`}},
	} {
		t.Run(name, func(t *testing.T) {
			page := signedIn(anAdmin, a, nil, c.posted...)
			contains(t, page, append(c.want, `<p class="no">The registered account is another one`, `<p class="no">It will not arrive.`)...)
			if rows, amounts := strings.Count(page, "<li>"), strings.Count(page, "9.00 EUR"); rows != 1 || amounts == 0 {
				t.Errorf("%d rows:\n%s", rows, wordsOf(page))
			}
		})
	}
	order.MayDecline = false // she has declined it, and may order another one
	contains(t, signedIn(anAdmin, a, nil, order), "One thing waits for you.", "One thing waits for others.")
}

func TestANodeThatIsDownIsTheHeadline(t *testing.T) {
	silent := func(node string) api.Condition {
		return api.Condition{
			Condition: "node_silent", Object: node, Sentence: node + " does not answer n1.", Actor: waiting.Operator,
			Command: "tallyvault node doctor --dir DIR", Runbook: "runbooks/node-down.md",
		}
	}
	stopped := api.Condition{Condition: "no_majority", Severity: api.Critical, Object: "committee", Sentence: "No command is accepted: too few."}
	noInbox := errors.New("n2 has not sent its list")

	a := quietCluster()
	a["/v1/conditions"] = conditionsOf(silent("n2"))
	page := signedIn(anAdmin, a, noInbox)
	contains(t, page, "<h1>Node n2 is down.</h1>", "It is not known whether something waits for you.", "runbooks/node-down.md", "node doctor", `class="then" open`)
	lacks(t, page, "Nothing waits", "page is incomplete")
	lacks(t, signedIn(aProvider, a, nil), "n2")

	a["/v1/conditions"] = conditionsOf(stopped, silent("n3"), silent("n2"))
	contains(t, signedIn(aProvider, a, nil), "<h1>Nodes n2 and n3 are down.</h1>", "One thing needs somebody now.", "No command is accepted")

	a = quietCluster() // the node has not raised the condition yet
	a["/v1/nodes"] = api.Nodes{Nodes: []api.Node{{Node: "n1", Standing: "active", This: true}, {Node: "n2", Standing: "active"}}}
	a["/v1/status"] = api.Status{Node: "n1", Peers: []api.Peer{{Node: "n2", Seen: true}}}
	contains(t, signedIn(anAdmin, a, noInbox), "<h1>Node n2 is down.</h1>")

	a["/v1/conditions"] = conditionsOf(api.Condition{Condition: api.NodeCutOff, Object: "n1", Sentence: "n1 takes no commands."})
	lacks(t, signedIn(anAdmin, a, nil), "is down")
}

func TestADisputeWaitsForEachPartyThatHasNotAgreed(t *testing.T) {
	for _, c := range []struct {
		opener string
		agreed []string
		reader api.Reader
		waits  bool
	}{
		{"sunny", []string{"sunny"}, aPayer, true},
		{"sunny", []string{"sunny"}, aProvider, false},
		{"city", []string{"city"}, aProvider, true},
		{"ann", nil, aPayer, true},
		{"ann", []string{"city"}, aPayer, false},
	} {
		a := quietCluster()
		a["/v1/disputes"] = api.Disputes{Disputes: []api.Dispute{
			{Market: "energy", Number: 1, Meter: "barn", Provider: "sunny", Payer: "city", Opener: c.opener, Agreed: c.agreed, Gross: "7500", Units: 300},
		}}
		page := signedIn(c.reader, a, nil)
		contains(t, page, `href="/disputes/energy/1"`, "75.00 EUR", "Meter barn, 300 kWh.")
		if strings.Contains(page, "One thing waits for you.") != c.waits {
			t.Errorf("%+v:\n%s", c, wordsOf(page))
		}
	}
}

var fell = api.Condition{Condition: api.MeterNotCounting, Object: "roof", Market: "energy", Actor: waiting.Admins, Sentence: "It fell."}

// restarted is a meter whose counter fell to 9.3 kWh.
func restarted() api.Meter {
	return api.Meter{
		Meter: "roof", Provider: "sunny", Unit: "kWh", Decimals: 1, Base: &api.Base{Register: 32_871, MeasuredAt: 1},
		Closed: &api.ClosedReading{Reading: api.Reading{Register: new(api.Uint64(93)), MeasuredAt: 2}},
	}
}

func TestAMeterHasOneRow(t *testing.T) {
	a := quietCluster()
	a["/v1/meters"] = api.Meters{Meters: []api.Meter{restarted()}}
	a["/v1/conditions"] = conditionsOf(
		api.Condition{Condition: api.MeterNotCounting, Object: "roof", Market: "energy", Actor: waiting.Admins, Sentence: "It fell.", Command: "tallyvault meter exchange --post"},
		api.Condition{Condition: api.MeterStalled, Object: "roof", Market: "energy", Actor: waiting.Oracles, Sentence: "Meter roof stalls."},
	)
	page := signedIn(anAdmin, a, nil)
	contains(t, wordsOf(page), "One thing waits for you.", "Meter roof of sunny started again", "Meter roof stalls. up to 9.3 kWh Form")
	lacks(t, page, "for others", "tallyvault meter")

	watched := pageFor(api.Reader{Principal: "ada", Role: "auditor", Everything: true}, a, "/")
	contains(t, watched, `class="then" open`, `href="/meters/roof"`)
	lacks(t, watched, "tallyvault meter", `class="button"`)

	exchange := Posted{ID: "5a", Words: "Exchange meter roof.", Objects: []string{"meter/roof"}, Waits: true, MayDecline: true}
	lacks(t, signedIn(anAdmin, a, nil, exchange), "started again")
}

func TestAMemberSeesHerMonthAndWhatIsUnpaid(t *testing.T) {
	a := quietCluster()
	period := func(name string) []api.DeliveredPeriod {
		return []api.DeliveredPeriod{{Period: name, Units: "14.5", Gross: "400", Net: "380"}}
	}
	a[string(api.GetDelivered)] = api.Delivered{Zone: "UTC", Series: []api.DeliveredSeries{
		{Unit: "GBh", Months: []api.DeliveredPeriod{{Period: "2025-10", Units: "7", Gross: "9", Net: "8"}}},
		{Unit: "kWh", Months: period("2025-10"), Days: period("2025-10-08")},
	}}
	a["/v1/meters"] = api.Meters{Meters: []api.Meter{restarted(), {Meter: "barn", Unit: "kWh", Decimals: 1, Waiting: 25, WaitingGross: "70"}}}
	a["/v1/providers/sunny/position"] = api.Position{
		Provider: "sunny", Totals: api.PositionTotals{Available: "0", Receivable: "120"},
		Markets: []api.PositionMarket{{Market: "energy", Unit: "kWh", ExcludedUnits: "300"}},
		Lines: []api.Settlement{
			{Meter: "barn", Status: "held", Delta: new(api.Uint64(100))},
			{Meter: "barn", Status: "receivable", Delta: new(api.Uint64(15))},
			{Meter: "roof", Status: "receivable", Delta: new(api.Uint64(30))},
		},
	}
	a["/v1/conditions"] = conditionsOf(fell)
	page := signedIn(aProvider, a, nil)
	contains(t, wordsOf(page), "Delivered 14.5 kWh Earned 3.80 EUR", "count GBh: 7 GBh for 0.08 EUR",
		"is held. 300 kWh", "new device. up to 9.3 kWh", "raise it. 2.5 kWh 0.70 EUR", "next deposit. 4.5 kWh 1.20 EUR")
	if charts := strings.Count(page, `class="chart`); charts != 1 {
		t.Errorf("%d charts", charts)
	}
	contains(t, wordsOf(signedIn(aPayer, a, nil)), "Bought 14.5 kWh Cost 4.00 EUR", "Balance 50.00 EUR")
}

func TestATitleDividesNoQuotation(t *testing.T) {
	for text, want := range map[string][2]string{
		"It is due.":                        {"It is due", ""},
		"It lacks 1.50 EUR. Pay.":           {"It lacks 1.50 EUR", "Pay."},
		`"No. 7: \". a" waits: it is late.`: {`"No. 7: \". a" waits`, "It is late."},
		`ends with \`:                       {`ends with \`, ""},
	} {
		if title, rest := firstClause(text); [2]string{title, rest} != want {
			t.Errorf("%s: %q, %q", text, title, rest)
		}
	}
}

func TestEachPayerWithoutMoneyHasHerOwnDeposit(t *testing.T) {
	empty := func(payer string) api.Condition {
		return api.Condition{
			Condition: "payer_without_money", Severity: api.Critical, Object: payer, Who: payer,
			Actor: waiting.PayerAndAdmins, Sentence: "Payer " + payer + " lacks money.",
		}
	}
	a := quietCluster()
	a["/v1/conditions"] = conditionsOf(empty("city"), empty("town"))
	page := signedIn(anAdmin, a, nil)
	contains(t, page, "2 things need somebody now.", `href="/payers/city"`, `href="/payers/town"`)
	if buttons := strings.Count(page, `href="/act/new/form"`); buttons != 2 {
		t.Errorf("%d buttons:\n%s", buttons, wordsOf(page))
	}
}

func TestAPostedEndOfAPauseTakesItsRow(t *testing.T) {
	a := quietCluster()
	a["/v1/conditions"] = conditionsOf(api.Condition{
		Condition: "paused", Object: "treasury", Actor: waiting.Admins,
		Sentence: "Payments are paused. The pause ends when 2 admins sign: tallyvault treasury unpause --scope all --post.",
	})
	voter := anAdmin
	voter.Treasury = true
	contains(t, signedIn(voter, a, nil), `<a href="/treasury">Payments are paused</a>`, "when 2 admins sign.")
	end := Posted{ID: "5a", Words: "End the pause.", Objects: []string{"pause/all"}, Waits: true, MayDecline: true}
	contains(t, signedIn(voter, a, nil, end), "One thing waits for you.", "Approve or decline: End the pause")
}

func TestAnOverdueDisputeWarns(t *testing.T) {
	a := quietCluster()
	a["/v1/energy/summary"] = api.EnergySummary{Markets: []api.MarketSummary{{Market: "energy", OpenDisputes: 1}}}
	a["/v1/disputes"] = api.Disputes{Disputes: []api.Dispute{{Market: "energy", Number: 1, Opener: "city", Gross: "5", Overdue: 50}}}
	a["/v1/status"] = api.Status{Height: 49}
	lacks(t, signedIn(anAdmin, a, nil), "overdue")
	a["/v1/status"] = api.Status{Height: 50}
	contains(t, signedIn(anAdmin, a, nil), "One thing waits for you.", "It is overdue.")
}

func TestALowStartWaitsForAdminsAndThePayer(t *testing.T) {
	a := quietCluster()
	a["/v1/conditions"] = conditionsOf(api.Condition{
		Condition: api.StartTooLow, Object: "roof", Market: "energy", Who: "city", Actor: waiting.PayerOrAdmins, Sentence: "Meter roof was credited 900 kWh.",
	})
	for _, reader := range []api.Reader{anAdmin, aPayer} {
		contains(t, signedIn(reader, a, nil), "One thing waits for you.", `href="/meters/roof"`)
	}
}

func TestALongListSaysWhatItLeavesOut(t *testing.T) {
	a := quietCluster()
	a["/v1/energy/summary"] = api.EnergySummary{Markets: []api.MarketSummary{{Market: "energy", OpenDisputes: 1}}}
	a["/v1/conditions"] = conditionsOf(
		api.Condition{Condition: "dispute_overdue", Object: "committee", Actor: waiting.Admins, Sentence: "1 dispute is overdue."},
		api.Condition{Condition: "vote_lapsing", Object: "7a", Sentence: "The vote on the roof lapses."},
	)
	a[string(api.GetTreasuryBalance)] = api.TreasuryBalance{}
	a[string(api.GetDisbursements)] = api.Disbursements{Page: api.Page{Next: "50"}}
	voter := anAdmin
	voter.Treasury = true
	contains(t, signedIn(voter, a, nil, make([]Posted, mostJobs)...),
		"More disputes may wait", "1 dispute is overdue", "More payments may wait for a vote", "The vote on the roof lapses")
}
