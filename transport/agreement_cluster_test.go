//go:build system

package transport_test

import (
	"bytes"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// raiseRules activates the newest rules on all nodes.
func (c *threeNodes) raiseRules() {
	c.t.Helper()
	for n := uint32(2); n <= fsm.NewestRules().Number; n++ {
		rules, _ := fsm.RulesNumbered(n)
		c.Threshold(&fsm.RaiseRules{Rules: n, Release: rules.Release})
		c.Until(fmt.Sprint("rules ", n), func() bool {
			return !slices.ContainsFunc(c.Nodes[:], func(node *oneNode) bool { return node.Cluster.View().Rules() < n })
		})
	}
}

// agreementOf returns the first version of an agreement with a price of 1.00 for a kWh.
func agreementOf(payer, provider string, ceiling uint64) *fsm.SetAgreement {
	return &fsm.SetAgreement{
		Payer: payer, Provider: provider, Version: 1, Ceiling: &fsm.Amount{Lo: ceiling},
		Lines: []fsm.AgreementLine{{Market: energy, From: 1, UnitPrice: new(uint64(100))}},
	}
}

// deliver submits a reading, and waits until it is settled or is the baseline.
// Oracles must be running.
func (s *story) deliver(t *testing.T, provider, meter string, register uint64, measured time.Time) (r api.OneReading) {
	t.Helper()
	o := s.accepted(t, provider, "m/"+meter, &fsm.SubmitReading{
		Market: energy, Meter: meter, Register: register, MeasuredAt: measured.UnixMilli(), Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
	s.Until("the result of a reading", func() bool {
		return s.Client("ada", 0).Get(s.Context(), "/v1/readings/energy/"+o.Result["number"], nil, &r) == nil && r.Receipt != nil && r.Final
	})
	return r
}

// readAs returns the answer that a principal gets.
func readAs[T any](t *testing.T, s *story, who, path string) T {
	t.Helper()
	response, body := s.as(t, who, path)
	if response.StatusCode != 200 {
		t.Fatalf("%s as %s: %s", path, who, body)
	}
	return decode[T](t, body)
}

func expectText(t *testing.T, what string, got any, want string) {
	t.Helper()
	if text := fmt.Sprint(got); text != want {
		t.Errorf("%s: %s, want %s", what, text, want)
	}
}

// rules2 uses the reads of rules 2 in the story of three nodes.
func (s *story) rules2(t *testing.T) {
	s.raiseRules()
	s.Threshold(agreementOf("city", "windy", 1<<40))
	var one api.OneAgreement
	s.get(t, "/v1/agreements/city/windy", nil, &one)
	expectText(t, "remaining", one.Remaining, "1099511627776")
	s.get(t, "/v1/agreements", nil, new(api.Agreements))
	s.Threshold(agreementOf("city", "sunny", 1<<40))
	s.attest(t)
	m, _ := s.Nodes[0].Cluster.View().Oracle().Meter(meterA)
	measured := max(m.BaseMeasuredAt+1_000, time.Now().UnixMilli())
	s.deliver(t, m.Provider, meterA, m.BaseRegister+200, time.UnixMilli(measured))
	s.get(t, "/v1/claims", nil, new(api.ClaimList))
	var own api.OneClaim
	s.get(t, s.claims("")[0], nil, &own)
	expectText(t, "claimed", own.Results[0].Claimed.Units, "0.2")
	s.get(t, s.claims("/rows")[0], nil, new(api.ClaimRows))
	s.get(t, s.claims("/evidence")[0], nil, new(api.ClaimEvidence))
	s.get(t, s.claims("/seal")[0], s.lastCut(), new(api.ClaimSeal))
	var evidence api.SettledEvidence
	s.get(t, "/v1/markets/energy/evidence", url.Values{"settlements": {"1,2"}}, &evidence)
	s.get(t, "/v1/proofs", url.Values{"leaves": {fmt.Sprint(uint64(evidence.Bundle.Leaves[0].Leaf))}}, new(api.Bundle))
	s.get(t, "/v1/markets/energy/settled", url.Values{"settlements": {"1,2"}}, new(api.SettledTogether))
	s.get(t, "/v1/admin-rules", nil, new(api.AdminRules))
	s.get(t, "/v1/treasury/owed", nil, new(api.Withdrawals))
	s.pagesOfTheBooks(t)
}

// pagesOfTheBooks reads the two lists from which the books of a period begin, whole and in pages.
func (s *story) pagesOfTheBooks(t *testing.T) {
	var whole, second, none api.Opening
	s.get(t, "/v1/treasury/opening", url.Values{"day": {"2100-01-01"}}, &whole)
	s.get(t, "/v1/treasury/opening", url.Values{"day": {"2100-01-01"}, "after": {whole.Accounts[0].Account}, "limit": {"1"}}, &second)
	s.get(t, "/v1/treasury/opening", url.Values{"day": {"2000-01-01"}}, &none)
	expectText(t, "opening", []any{second.Accounts[0].Account == whole.Accounts[1].Account, second.Next != "", whole.Leaf > 0, len(none.Accounts), none.Leaf}, "[true true true 0 0]")
	var first, next api.PaymentReceipts
	s.get(t, "/v1/treasury/receipts", url.Values{"limit": {"1"}}, &first)
	s.get(t, "/v1/treasury/receipts", url.Values{"after": {first.Next}}, &next)
	expectText(t, "payments", []any{bytes.Contains(first.Receipts[0].Body, []byte(`"deposit"`)), next.Receipts[0].Leaf > first.Receipts[0].Leaf}, "[true true]")
}

// claims returns the paths of the newest claims of both households, with an ending.
func (s *story) claims(ending string) (paths []string) {
	for _, id := range []string{meterA, meterB} {
		m, _ := s.Nodes[0].Cluster.View().Oracle().Meter(id)
		paths = append(paths, fmt.Sprintf("/v1/claims/%s/%s/%s%s", m.Payer, m.Provider, claim.MonthOf(m.BaseMeasuredAt), ending))
	}
	return paths
}

// lastCut returns the parameters of a seal.
func (s *story) lastCut() url.Values {
	cut := s.Nodes[0].Cluster.View().Cut()
	return url.Values{"size": {fmt.Sprint(cut.Size)}, "root": {cut.Root.String()}}
}

func (s *story) seals() []string { return s.claims("/seal?" + s.lastCut().Encode()) }

// privateRules2 gives both households of TestSystemWhoMayRead everything that rules 2 add.
func (s *story) privateRules2(t *testing.T) {
	s.raiseRules()
	for _, h := range []struct {
		payer, provider, meter string
		ceiling                uint64
	}{{"city", "sunny", meterA, 3}, {"town", "windy", meterB, 4}} {
		s.Threshold(agreementOf(h.payer, h.provider, h.ceiling))
		m, _ := s.Nodes[0].Cluster.View().Oracle().Meter(h.meter)
		s.deliver(t, h.provider, h.meter, m.BaseRegister+200, time.UnixMilli(m.BaseMeasuredAt+1_000))
		s.Threshold(&fsm.SetMeters{Meters: []fsm.MeterChange{{Meter: h.meter, Highest: new(uint64(9_000_000))}}})
		s.Threshold(&fsm.SetAccount{Principal: h.provider, Address: "IBAN-OF-" + strings.ToUpper(h.provider)})
	}
	s.Threshold(&fsm.Debit{Account: "provider/windy", Amount: fsm.Amount{Lo: 900_000}, Reference: "fee 1", Note: "FEE-OF-WINDY"})
	s.Threshold(&fsm.SetAdminRules{Threshold: 2, DelayEpochs: 10_000})
	s.Threshold(&fsm.SetAccount{Principal: "windy", Address: "IBAN-OF-WINDY 2"})
}

func TestSystemAgreementInAnswers(t *testing.T) {
	s := twoHouseholds(t)
	s.raiseRules()
	s.attest(t)
	first := agreementOf("city", "sunny", 1_000)
	first.Lines[0].Until = time.Now().Add(time.Hour).UnixMilli()
	s.Threshold(first)
	s.Threshold(agreementOf("town", "windy", 5))
	standing := func() string {
		a := readAs[api.OneAgreement](t, s, "city", "/v1/agreements/city/sunny")
		text := fmt.Sprint(a.Used, " ", a.Remaining, " ", a.Waiting, " ", a.WaitingMeters)
		for _, w := range a.Warnings {
			text += " " + w.Kind
		}
		return text
	}
	s.deliver(t, "sunny", meterA, 0, base)
	s.deliver(t, "sunny", meterA, 7_990, base.Add(time.Hour))
	expectText(t, "below the warning", standing(), "799 201 0 0 end_near")
	s.deliver(t, "sunny", meterA, 8_000, base.Add(2*time.Hour))
	expectText(t, "near the ceiling", standing(), "800 200 0 0 ceiling_near end_near")
	reading := s.deliver(t, "sunny", meterA, 12_500, base.Add(3*time.Hour))
	expectText(t, "above the ceiling", standing(), "1000 0 250 1 ceiling_reached end_near")

	expectText(t, "the register of the cut reading", *reading.Register, "12500")
	meter := readAs[api.Meters](t, s, "sunny", "/v1/meters?details=true").Meters[0]
	expectText(t, "its meter", []any{*meter.Closed.Register, meter.Waiting, meter.WaitingGross}, "[12500 2491 250]")
	settled := readAs[api.OneSettlement](t, s, "city", "/v1/settlements/energy/3")
	expectText(t, "its settlement", []any{*settled.ToRegister, *settled.Cut, len(settled.Receipts), settled.Notices[0].Kind}, "[10009 {3 0 2491 0 1000 1000} 1 notice]")
	expectText(t, "in the list", readAs[api.Settlements](t, s, "city", "/v1/settlements?market=energy").Settlements[2].Cut.Waiting, "2491")

	for _, who := range []string{"city", "sunny", "oracle-a"} {
		history := readAs[api.Receipts](t, s, who, "/v1/receipts?about=agreement+city/sunny")
		if all := history.All(); len(all) != 2 || len(history.Notices) != 1 || !strings.Contains(all[0].Sentence, "2.49 kWh waiting") || all[1].Kind != fsm.KindThreshold {
			t.Errorf("%s reads %+v", who, history)
		}
	}
	expectText(t, "for a stranger", readAs[api.Receipts](t, s, "town", "/v1/receipts?about=agreement+city/sunny").All(), "[]")
	page := readAs[api.Agreements](t, s, "ada", "/v1/agreements?limit=1")
	rest := readAs[api.Agreements](t, s, "ada", "/v1/agreements?after="+url.QueryEscape(page.Next))
	expectText(t, "pages", []any{page.Agreements[0].Name(), rest.Agreements[0].Name(), len(rest.Agreements)}, "[city/sunny town/windy 1]")

	// Released clients cannot parse a notice.
	for filter, want := range map[string]bool{"": false, "&kind=notice,checkpoint": true, "&kind=notice,checkpoint&meter=" + meterB: false} {
		events := s.listenTo(t, s.Nodes[0].URL+"/v1/events?after=0"+filter, s.token(t, "ada"), "").until("a checkpoint", func(e streamBlock) bool { return e.Event == "checkpoint" })
		if got := slices.ContainsFunc(events, func(e streamBlock) bool { return e.Event == fsm.KindNotice }); got != want {
			t.Errorf("a notice with filter %q: %v", filter, got)
		}
	}

	first.Version, first.Ceiling = 2, &fsm.Amount{Lo: 9_000}
	s.Threshold(first)
	expectText(t, "with room", standing(), "1000 8000 250 1 end_near")
	s.deliver(t, "sunny", meterA, 12_500, base.Add(4*time.Hour))
	expectText(t, "after the next reading", standing(), "1250 7750 0 0 end_near")

	// The successor of a moved meter starts above its waiting units.
	last := s.deliver(t, "sunny", meterA, 100_000, base.Add(5*time.Hour))
	expectText(t, "above the new ceiling", standing(), "9000 0 1000 1 ceiling_reached end_near")
	s.Threshold(&fsm.SetMeters{Meters: []fsm.MeterChange{{Meter: meterA, Until: new(last.MeasuredAt + 1)}}})
	expectText(t, "after a move", standing(), "9000 0 0 0 ceiling_reached end_near")
	if said := readAs[api.Explanation](t, s, "sunny", "/v1/explain/meter/"+meterA); !strings.Contains(said.Sentence, "never paid") || len(said.Waits) > 0 {
		t.Errorf("%+v", said)
	}
}

func TestSystemCorrectionsInAnswers(t *testing.T) {
	s := twoHouseholds(t)
	s.raiseRules()
	s.Threshold(&fsm.Deposit{Account: "treasury", Asset: "BLOCK", Amount: fsm.Amount{Lo: 500}, Reference: "bank 1"})
	s.Threshold(&fsm.Debit{Account: "treasury", Amount: fsm.Amount{Lo: 20}, Reference: "fee 1", Note: "bank fee"})
	s.Threshold(&fsm.Debit{Account: "treasury", Amount: fsm.Amount{Lo: 700}, Reference: "fee 2", Note: "large fee"})
	s.Threshold(&fsm.SetBudget{Amount: fsm.Amount{Lo: 300}, Epochs: 24})
	balance := readAs[api.TreasuryBalance](t, s, "ada", "/v1/treasury/balance")
	expectText(t, "balance", []any{balance.Current, balance.Debited, balance.SetAside}, "[480 20 700]")
	for _, m := range readAs[api.TreasuryCourse](t, s, "ada", "/v1/treasury/course").Moments {
		if m.Free != "0" && m.Free != "480" && m.Free != "500" {
			t.Errorf("the treasury never had %+v", m)
		}
	}
	owed := readAs[api.Withdrawals](t, s, "ada", "/v1/treasury/owed").Withdrawals
	expectText(t, "owed", []any{len(owed), owed[0].State, owed[0].Amount, owed[0].Debit}, "[1 owed 700 true]")
	budget := readAs[api.TreasuryRules](t, s, "ada", "/v1/treasury/rules").Budgets[0]
	expectText(t, "budget", []any{budget.Epochs, budget.Spent, budget.Remaining}, "[24 0 300]")

	// An address is new until a payment to it has arrived.
	s.Threshold(&fsm.SetAccount{Principal: "sunny", Address: "Sunny, AT61"})
	terms := fsm.PaymentTerms{Account: "provider/sunny", Amount: fsm.Amount{Lo: 10}, Payee: "Sunny, AT61"}
	s.Threshold(&fsm.Payout{PaymentTerms: terms, Reference: "wire 1"})
	newest := func() any {
		list := readAs[api.Withdrawals](t, s, "sunny", "/v1/treasury/withdrawals?state=requested,sent").Withdrawals
		return []any{len(list), list[0].NewAddress, list[0].Registered}
	}
	expectText(t, "the first payout", newest(), "[1 true Sunny, AT61]")
	s.Threshold(&fsm.RecordPayout{Withdrawal: fsm.PayoutID("wire 1"), Reference: "wire 1", Result: "paid"})
	s.accepted(t, "sunny", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 10}, Payee: "sunny,  at61"})
	expectText(t, "the second one", newest(), "[1 false Sunny, AT61]")

	s.Threshold(&fsm.SetAdminRules{Threshold: 2, DelayEpochs: 10_000})
	waits := s.Threshold(&fsm.SetAccount{Principal: "sunny", Address: "Stranger, GB29"})
	for who, want := range map[string]int{"ada": 1, "sunny": 1, "windy": 0} {
		rules := readAs[api.AdminRules](t, s, who, "/v1/admin-rules")
		if len(rules.Waiting) != want || rules.Threshold != 2 || rules.DelayEpochs != 10_000 || (len(rules.Admins) == 3) != (who == "ada") {
			t.Fatalf("%s reads %+v", who, rules)
		}
		for _, w := range rules.Waiting {
			if e, err := w.Unsigned(); err != nil || e.Identity().String() != waits.ID || fmt.Sprint(w.DueHeight) != waits.Result["waits_until"] {
				t.Errorf("%+v, %v", w, err)
			}
		}
	}
	id, _ := decodeID(t, waits.ID)
	s.accepted(t, "carol", "1", &fsm.Veto{Disbursement: id, Reason: "not hers"})
	expectText(t, "the veto", readAs[api.Receipts](t, s, "sunny", "/v1/receipts?kind=notice&limit=1").Notices[0].Sentence,
		"carol stopped the waiting command set_account with a veto: not hers.")
	expectText(t, "notices of the outcome", len(readAs[api.Outcome](t, s, "ada", "/v1/commands/"+waits.ID).Notices), "2")
}
