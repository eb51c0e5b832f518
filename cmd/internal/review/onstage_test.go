package review

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

// stageAfter returns a stage after some lines of a script, for the functions that are no review.
func stageAfter(t *testing.T, lines ...string) *stage {
	s := newTheatre(t).begin(t)
	for _, line := range lines {
		s.act(line)
	}
	return s
}

// request returns ann's request for some commands of a script.
func (s *stage) request(commands ...string) Request {
	q := s.onStage(Request{Goal: ToPost, Author: true})
	for _, text := range commands {
		q.Commands = append(q.Commands, s.unsigned("ann", text))
	}
	return q
}

func TestOnlyAnEqualRecordMakesACommandNeedless(t *testing.T) {
	const m1, m2 = "meter=m1 provider=sunny payer=city interval_ms=1h capacity=100", "meter=m2 provider=sunny payer=city interval_ms=1h capacity=100"
	s := stageAfter(t,
		"do admins deposit account=treasury amount=100 reference=B1",
		"do admins deposit account=treasury amount=200 reference=B2",
		`do admins debit account=treasury amount=200 reference="return of B2" note=twice`,
		"do admins register_meters market=energy meters=["+m1+"; "+m2+"]",
		"do admins set_meters meters=[meter=m2 until=+1h]")
	for _, c := range []struct{ command, record, warning string }{
		{"deposit account=treasury amount=100 reference=B1", `the deposit "B1" for treasury`, ""},
		{"deposit account=treasury amount=100 reference=B3", "", ""},
		{"deposit account=treasury amount=0 reference=B1", "", ""},
		{"deposit account=treasury amount=101 reference=B1", "", "another amount"},
		{"deposit account=payer/city amount=100 reference=B1", "", "another account"},
		{"deposit account=treasury amount=200 reference=B2", "", "a reversal"},
		{"register_meters market=energy meters=[" + m1 + "]", "1 meter", ""},
		{"register_meters market=energy meters=[" + m1 + "; " + m2 + "]", "2 meters", `this does not undo the retirement of 1 meter; the first is "m2"`},
		{"register_meters market=energy meters=[" + m1 + " counts_from=-1h]", "", ""},
		{"register_meters market=energy meters=[" + m1 + " capacity=101]", "", ""},
		{"register_meters market=ad meters=[" + m1 + "]", "", ""},
	} {
		q := s.request(c.command)
		report := must(FindRecord(t.Context(), q))
		warning := strings.Join(words.Each(report.Findings, func(f Finding) string { return f.Text }), "\n")
		if !MayBeRecorded(q.Commands[0]) || !begins(report.Record, c.record) || !begins(warning, c.warning) {
			t.Errorf("%s: record %q, warning %q", c.command, report.Record, warning)
		}
	}
	if MayBeRecorded(s.unsigned("ann", "unpause scope=all")) {
		t.Error("unpause may have a record")
	}
}

// begins is [strings.HasPrefix], except that only the empty text begins with nothing.
func begins(text, prefix string) bool {
	return strings.HasPrefix(text, prefix) && (text == "") == (prefix == "")
}

func TestARunFindsItsPostedEquivalents(t *testing.T) {
	const fee, other = "debit account=treasury amount=100 reference=F1", "debit account=treasury amount=200 reference=F2"
	s := stageAfter(t, "post cleo "+fee+" note=fee as=fee", "post cleo "+other+" note=fee as=other")
	for want, commands := range map[string][]string{
		"[<other> <fee>]": {other + " note=bank", fee + " note=charge"},
		"[]":              {fee + " note=fee", other + " amount=201 note=fee"},
	} {
		found := must(FindEquivalent(t.Context(), s.request(commands...))).Equivalent
		if got := s.withNames(fmt.Sprint(words.Each(found, func(p client.Pending) string { return ShortID(p.Command) }))); got != want {
			t.Errorf("%q: got %s, want %s", commands, got, want)
		}
	}
}

func TestAnObjectListsItsPostedCommands(t *testing.T) {
	s := stageAfter(t,
		"post cleo deposit account=payer/city amount=100 reference=B1 as=deposit",
		"post cleo set_meters meters=[meter=m1 capacity=100] as=meters")
	for i := range shownPending + 2 {
		s.act(fmt.Sprintf("post cleo set_budget amount=%d epochs=10", i+1))
	}
	on := func(objects ...string) Found {
		return Lookup{Node: s.client, Genesis: s.genesis}.On(t.Context(), objects...)
	}
	for object, want := range map[string]string{"payer/city": "deposit <deposit>", "meter/m1": "set_meters <meters>"} {
		found := on(object)
		text := s.withNames(strings.Join(found.Lines, "\n"))
		isWanted := begins(text, want+" is posted. Signed by cleo; waits for 1 more admin.") && strings.Contains(text, "command approve")
		if len(found.Lines) != 1 || !isWanted || !found.Waits || found.None {
			t.Errorf("%s: %+v", object, found)
		}
	}
	if lines := on("budget/all").Lines; len(lines) != shownPending+1 || !begins(lines[shownPending], "And 2 more") {
		t.Errorf("a long list: %q", lines)
	}
	if found := on("provider/sunny"); !found.None || found.Waits || !on().None {
		t.Errorf("another object: %+v", found)
	}
	for code, lines := range map[string]int{"Unauthorized": 0, "NotFound": 0, "Unavailable": 1} {
		s.act("answer " + code + " /v1/pending")
		if found := on("payer/city"); found.None || found.Waits || len(found.Lines) != lines {
			t.Errorf("%s: %+v", code, found)
		}
	}
}

func TestCommandsAboutKeysBelongToAKeyring(t *testing.T) {
	s := stageAfter(t, "wait 1s")
	for _, text := range []string{"register_principal principal=city role=payer", "register_key principal=city public_key=city-2", "revoke_principal principal=city"} {
		if got := ObjectsOf(must(command.Parse(s.unsigned("ann", text)))); !slices.Equal(got, []string{"keyring/city", "principal/city"}) {
			t.Errorf("%s: %q", text, got)
		}
	}
}

func TestAStatementBelongsToTheTransfersThatItPays(t *testing.T) {
	s := stageAfter(t, "wait 1s")

	text := "record_statement bank_account=giro lines=[day=2027-03-02 amount=700 bookings=[kind=paid amount=700 account=payee/acme reference=P1 withdrawal=W1]]"
	if got := ObjectsOf(must(command.Parse(s.unsigned("ann", text)))); len(got) != 2 || got[0] != "line/2027-03-02 giro -700 0" || !strings.HasPrefix(got[1], "withdrawal/") {
		t.Errorf("%q", got)
	}
}

func TestObjectsOfAPaymentFollowItsWait(t *testing.T) {
	own := []string{"disbursement/d", "withdrawal/d"}
	for wait, more := range map[string][]string{
		treasury.WaitUnpause: {"pause/treasury", "pause/all"},
		treasury.WaitFunds:   {"account/treasury"},
		treasury.WaitRetry:   {"budget/all", "budget/payee/acme"},
	} {
		d := api.Disbursement{ID: "d", Destination: "payee/acme", Waits: &api.DisbursementWait{For: wait}}
		if got := ObjectsOfPayment(d); !slices.Equal(got, slices.Concat(own, more)) {
			t.Errorf("%s: %q", wait, got)
		}
	}
	if got := ObjectsOfPayment(api.Disbursement{ID: "d"}); got != nil {
		t.Errorf("an ended payment: %q", got)
	}
}

func TestDemandsOfCommands(t *testing.T) {
	for name, want := range map[string]struct {
		demand Demand
		signed bool
	}{
		"pause": {NoNode, false}, "set_asset": {AsksNode, false}, "cancel": {AsksNode, false}, "rotate_key": {ComparesMuch, false},
		"revoke_key": {ComparesMuch, true}, "payout": {Guarded, true},
	} {
		if c := templateOf(t, name); DemandOf(c) != want.demand || ChecksSigned(c) != want.signed {
			t.Errorf("%s: demand %d, checked when signed: %t", name, DemandOf(c), ChecksSigned(c))
		}
	}
}

// A hold keeps the command from the cluster, so only a command without one has the cluster's refusal.
func TestADoomedCommandStatesItsReasons(t *testing.T) {
	refusal := &api.Problem{Code: "NotFound"}
	form, stop, hold := Finding{Level: Stop, Text: "form"}, Finding{Level: Stop, Row: 2, Text: "unknown", Refusal: refusal}, Finding{Level: Hold, Text: "twice"}
	for _, c := range []struct {
		reasons []Finding
		text    string
		refusal *api.Problem
	}{
		{[]Finding{form, stop}, "the cluster would refuse payout: form\nrow 2: unknown", refusal},
		{[]Finding{form}, "the cluster would refuse payout: form", nil},
		{[]Finding{hold}, "payout is held back: twice", nil},
		{[]Finding{stop, hold}, "the cluster would refuse payout: row 2: unknown\ntwice", nil},
	} {
		if d := (&Doomed{Name: "payout", Reasons: c.reasons}); d.Error() != c.text || d.Refusal() != c.refusal {
			t.Errorf("got %q with %v, want %q", d, d.Refusal(), c.text)
		}
	}
}

func TestAHandoverNeedsARecentReadingOnlyForOtherParties(t *testing.T) {
	old := api.Meter{Meter: "m1", Provider: "sunny", Payer: "city", IntervalMs: 1000, Base: &api.Base{MeasuredAt: 5000}}
	for _, c := range []struct {
		successor fsm.MeterChange
		until     int64
		gap       bool
	}{
		{fsm.MeterChange{Payer: new("town")}, 6000, false},
		{fsm.MeterChange{Payer: new("town")}, 6001, true},
		{fsm.MeterChange{Provider: new("wind")}, 6001, true},
		{fsm.MeterChange{Provider: new("sunny"), Payer: new("city")}, 6001, false},
	} {
		if got := HandoverGap(old, c.successor, c.until); (got != "") != c.gap {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// A node of an older release does not state whose votes a claim needs.
func TestEachOracleOfItsMarketsMayStrandAClaim(t *testing.T) {
	markets := []api.Market{{Oracles: []api.OracleWeight{{Oracle: "olga"}}}, {Oracles: []api.OracleWeight{{Oracle: "otto"}}}}
	markets[0].Market, markets[1].Market = "energy", "ad"
	energy, ad := []api.ClaimResults{{Market: "energy"}}, []api.ClaimResults{{Market: "ad"}}
	stranded := strandedClaims([]api.Claim{
		{Provider: "open", Stage: api.ClaimVerifying, Results: energy},
		{Provider: "decided", Results: energy},
		{Provider: "of another market", Stage: api.ClaimVerifying, Results: ad},
		{Provider: "stated", Stage: api.ClaimVerifying, Results: energy, Needs: []string{"otto"}},
	}, markets, "olga")
	if len(stranded) != 1 || stranded[0].Provider != "open" {
		t.Errorf("got %+v", stranded)
	}
}

func TestOverviewsSkipOnlyListsOfMeters(t *testing.T) {
	for name, want := range map[string]bool{"register_meters": true, "set_meters": true, "rebase_meter": false} {
		var one client.Listed
		if one.Name = name; ListsMeters(one) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
