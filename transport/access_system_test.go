//go:build system

package transport_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// TestSystemWhoMayRead reads through every route as every role and as nobody, and checks that no
// answer names another household. A route, event or receipt that it does not know fails it.
func TestSystemWhoMayRead(t *testing.T) {
	s := twoHouseholds(t)
	commands := map[string]string{} // newest reading of each provider
	for i, registers := range [][2]uint64{{1_111_000, 2_222_000}, {1_111_777, 2_222_888}} {
		for k, p := range []struct{ provider, meter string }{{"sunny", meterA}, {"windy", meterB}} {
			commands[p.provider] = s.accepted(t, p.provider, "m/"+p.meter, &fsm.SubmitReading{
				Market: energy, Meter: p.meter, Register: registers[k], MeasuredAt: base.Add(time.Duration(i) * time.Hour).UnixMilli(),
				Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
			}).ID
		}
	}
	own := s.accepted(t, "sunny", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 10}, Payee: "IBAN-OF-SUNNY"}).ID
	withdrawal := s.accepted(t, "windy", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 10}, Payee: "IBAN-OF-WINDY"}).ID
	paid := s.accepted(t, "alice", "1", &fsm.Propose{DisbursementBody: fsm.DisbursementBody{Title: "inverter", Destination: "provider/windy", Amount: fsm.Amount{Lo: 7}}}).ID
	s.payOut(t, "sunny", own)
	s.payOut(t, "windy", withdrawal)
	s.Threshold(&fsm.SetHouse{House: genesis.House{House: "board", Members: []genesis.Member{{Principal: voter, Weight: 1}}}})
	var settlements [3]api.OneSettlement
	// The oracles stop with this subtest, so later readings stay open.
	if !t.Run("history", func(t *testing.T) { settlements = s.settleAndDispute(t) }) {
		return
	}
	open := map[string]api.Outcome{"sunny": s.openReading(t, "sunny", meterA, 1_333_555), "windy": s.openReading(t, "windy", meterB, 2_444_666)}
	s.privateLines(t)
	s.accepted(t, "alice", "1", &fsm.Pause{Scope: "treasury", Reason: "WHY-PAUSED"})
	budget := s.Threshold(&fsm.SetBudget{Amount: fsm.Amount{Lo: 300}, Epochs: 24}).ID // it waits for the delay
	last := s.Threshold(&fsm.SetProvider{Provider: "windy", Reason: "SEAL-OF-WINDY"})
	s.Until("the last command being final", func() bool { return s.Nodes[0].Cluster.FinalSize() > uint64(last.Leaf) })
	t.Run("open readings", func(t *testing.T) { s.openReadingsByRole(t, open) })
	t.Run("payouts", func(t *testing.T) { s.payoutsByRole(t, withdrawal) })
	t.Run("votes", func(t *testing.T) { s.votesByRole(t, paid, budget) })
	t.Run("figures of markets", s.figuresByRole)
	t.Run("objects", s.objectsByRole)
	t.Run("routes", func(t *testing.T) { s.routesByRole(t, commands, paid) })
	t.Run("leaves", s.leavesByRole)
	t.Run("events", s.eventsByRole)
	t.Run("notices of the bank", s.noticesOfTheBankByRole)
	t.Run("receipts", func(t *testing.T) { s.receiptsByRole(t, settlements) })
	t.Run("guessed commands", s.guessedCommand)
	t.Run("hidden ids", func(t *testing.T) { s.hiddenIDs(t, withdrawal, commands["windy"]) })
	t.Run("pages", func(t *testing.T) { s.pagesByRole(t, paid, withdrawal) })
	t.Run("expired sessions", func(t *testing.T) { s.expiredSessions(t, s.pagePaths(t, paid, withdrawal)) })
	t.Run("expired links", s.expiredLinks)
	t.Run("sessions", s.sessionAttacks)
	// Otherwise the test would look for texts that no answer can contain.
	answers := bytes.Join(s.answers.bodies, nil)
	for secret := range secrets {
		if !bytes.Contains(answers, []byte(secret)) {
			t.Errorf("not even an auditor has seen %q", secret)
		}
	}
}

// settleAndDispute gives both households settlements, disputes and agreements. It returns the first two settlements by number.
func (s *story) settleAndDispute(t *testing.T) (settlements [3]api.OneSettlement) {
	s.attest(t)
	for n := 1; n <= 2; n++ {
		s.Until(fmt.Sprintf("settlement %d being final", n), func() bool {
			return s.Client("ada", 0).Get(s.Context(), fmt.Sprintf("/v1/settlements/%s/%d", energy, n), nil, &settlements[n]) == nil && settlements[n].Final
		})
	}
	s.dispute(t, "sunny", "city", meterA)
	s.dispute(t, "windy", "town", meterB) // an open dispute keeps its settlement in the lists
	number := s.dispute(t, "windy", "town", meterB)
	s.accepted(t, "windy", "3", &fsm.Agree{Market: energy, Disputes: []uint64{number}}) // with a fine
	s.privateRules2(t)
	return settlements
}

// payOut records the bank transfer that pays a provider's withdrawal.
func (s *story) payOut(t *testing.T, provider, withdrawal string) {
	s.Threshold(&fsm.Payout{Withdrawal: [32]byte(mustHex(t, withdrawal)), Reference: "WIRE-OF-" + strings.ToUpper(provider)})
}

// openReading submits the next reading of a meter.
func (s *story) openReading(t *testing.T, provider, meter string, register uint64) api.Outcome {
	m, _ := s.Nodes[0].Cluster.View().Oracle().Meter(meter)
	return s.accepted(t, provider, "m/"+meter, &fsm.SubmitReading{
		Market: energy, Meter: meter, Register: register, MeasuredAt: m.BaseMeasuredAt + 1_000,
		Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
}

// shownOnlyTo checks that routes or pages show a text to admins, auditors and the entitled readers, and to nobody else.
// Unlike checkAnswer, it also fails if the text is hidden from somebody who may read it.
func (s *story) shownOnlyTo(t *testing.T, entitled []string, text string, paths ...string) {
	t.Helper()
	for _, who := range readers {
		b := s.stranger()
		if who != nobody {
			b = s.browserOf(t, who)
		}
		for _, path := range paths {
			var status int
			var body string
			if strings.HasPrefix(path, "/v1/") {
				response, answer := s.as(t, who, path)
				status, body = response.StatusCode, string(answer)
			} else {
				status, body = b.open(t, path)
			}
			checkAnswer(t, who, path, []byte(body))
			shown := status == http.StatusOK && strings.Contains(body, text)
			if want := readsEverything(who) || slices.Contains(entitled, who); shown != want {
				t.Errorf("%s as %q shows %q: %v, want %v: %d %.600s", path, who, text, shown, want, status, body)
			}
		}
	}
}

// openReadingsByRole reads the open reading of each household, which is in the state and in no receipt.
func (s *story) openReadingsByRole(t *testing.T, open map[string]api.Outcome) {
	for _, h := range []struct{ provider, payer, meter string }{{"sunny", "city", meterA}, {"windy", "town", meterB}} {
		o, entitled := open[h.provider], []string{h.provider, h.payer, "oracle-a"}
		const list = "/v1/readings?market=energy"
		reading := "energy/" + o.Result["number"]
		s.shownOnlyTo(t, entitled, o.ID, "/v1/readings/"+reading,
			list, list+"&meter="+h.meter, list+"&meter="+h.meter+"&after=1", list+"&meters="+meterA+","+meterB,
			list+"&signed=true", list+"&signed=true&brief=true")
		s.shownOnlyTo(t, entitled, reading, "/v1/explain/"+reading, "/v1/explain/tally/"+reading)
		s.shownOnlyTo(t, entitled, h.meter, "/find?q="+reading, "/meters/"+h.meter)
		s.shownOnlyTo(t, []string{"oracle-a"}, h.meter, "/v1/feed?market=energy&signed=true")
		s.shownOnlyTo(t, []string{h.provider}, o.ID, "/v1/commands/"+o.ID)
	}
}

// payoutsByRole reads the bank transfer to windy, which not even its payer or a voter may see.
func (s *story) payoutsByRole(t *testing.T, withdrawal string) {
	const reference = "WIRE-OF-WINDY"
	s.shownOnlyTo(t, []string{"windy"}, reference,
		"/v1/treasury/withdrawals", "/v1/treasury/withdrawals?state=sent", "/v1/treasury/withdrawals?account=provider/windy",
		"/v1/explain/withdrawal/"+withdrawal, "/v1/explain/"+withdrawal[:16], "/v1/explain/"+reference,
		"/v1/receipts?kind=withdrawal", "/providers/windy", "/find?q="+withdrawal)
	s.shownOnlyTo(t, nil, reference, "/v1/treasury/payouts", "/v1/treasury/payouts?reference=wire", "/v1/treasury/export", "/treasury.json")
}

// votesByRole reads what a member of a house needs for a vote.
func (s *story) votesByRole(t *testing.T, paid, budget string) {
	s.shownOnlyTo(t, []string{voter}, budget, "/v1/admin-rules", "/v1/explain/"+budget, "/v1/explain/"+budget[:12])
	s.shownOnlyTo(t, []string{voter}, "inverter", "/v1/treasury/disbursements", "/v1/explain/inverter", "/payments", "/payments/"+paid)
	s.shownOnlyTo(t, []string{voter}, paid, "/v1/explain/disbursement/"+paid, "/v1/explain/"+paid[:16])
	s.shownOnlyTo(t, []string{voter}, "WHY-PAUSED", "/v1/receipts?kind=pause", "/v1/treasury/summary", "/treasury")
	s.shownOnlyTo(t, []string{voter}, `"treasury":true`, "/v1/reader")
	s.Until("the condition of the pause", func() bool {
		_, body := s.as(t, "ada", "/v1/conditions")
		return bytes.Contains(body, []byte("WHY-PAUSED"))
	})
	s.shownOnlyTo(t, []string{voter}, "WHY-PAUSED", "/v1/conditions")
}

// figuresByRole reads the totals of each market. They name no household, so checkAnswer cannot notice their leak.
func (s *story) figuresByRole(t *testing.T) {
	for market, oracle := range map[string]string{energy: "oracle-a", "heat": "oracle-h"} {
		s.shownOnlyTo(t, []string{oracle}, `"market":"`+market+`"`,
			"/v1/governor", "/v1/governor?market="+market, "/v1/energy/summary", "/v1/markets/"+market+"/days")
	}
	s.shownOnlyTo(t, nil, `"economy"`, "/v1/governor")
	if one := readAs[api.Governor](t, s, "ada", "/v1/governor?market=heat"); len(one.Markets) != 1 || one.Economy != nil {
		t.Errorf("the governor of one market: %+v", one)
	}
}

// objectsByRole states exactly who reads each other object of windy's household.
func (s *story) objectsByRole(t *testing.T) {
	provider, payer, deal := []string{"windy"}, []string{"town"}, []string{"windy", "town", "oracle-a"}
	key, claim := s.Signer("windy").KeyID().String(), s.claims("")[1]
	debit := fsm.DebitID("fee 1").String()
	delayed := readAs[api.AdminRules](t, s, "windy", "/v1/admin-rules").Waiting[0].ID // the change of its address
	s.shownOnlyTo(t, deal, meterB, "/v1/meters", "/v1/meters?meter="+meterB, "/v1/names?text=meter", "/v1/explain/"+meterB, "/v1/explain/meter/"+meterB,
		"/v1/meters/"+meterB+"/readings", "/v1/meters/"+meterB+"/days", "/v1/energy/delivered?meters="+meterB, "/v1/meters/"+meterB+"/settlements",
		"/v1/settlements?market=energy", "/v1/disputes?market=energy", "/v1/disputes?market=energy&ended=true", "/v1/disputes/energy/2", claim+"/rows")
	s.shownOnlyTo(t, deal, "windy", "/v1/providers/windy/reputation", "/v1/agreements", "/v1/agreements/town/windy", "/v1/explain/town/windy",
		"/v1/explain/agreement/town/windy", "/v1/claims", claim)
	s.shownOnlyTo(t, deal, `"commands":[{`, claim+"/evidence")
	s.shownOnlyTo(t, deal, `"readings":[]`, claim+"/evidence") // no command has readings of others
	s.shownOnlyTo(t, provider, "windy", "/v1/providers", "/v1/provider-service", "/v1/providers/windy/position", "/v1/statements/windy",
		"/v1/explain/provider/windy", "/v1/explain/provider/windy/held", "/v1/names?text=wind")
	s.shownOnlyTo(t, []string{"sunny"}, "sunny", "/v1/explain/sunny") // for windy, a voter gets the disbursement
	s.shownOnlyTo(t, provider, key, "/v1/keys", "/v1/keys?key="+key, "/v1/explain/key/"+key, "/v1/explain/"+key[:12])
	s.shownOnlyTo(t, provider, "m/"+meterB, "/v1/lanes?key="+key)
	s.shownOnlyTo(t, provider, debit, "/v1/treasury/owed", "/v1/explain/fee%201", "/v1/explain/"+debit[:12], "/v1/explain/withdrawal/"+debit)
	s.shownOnlyTo(t, provider, delayed, "/v1/admin-rules", "/v1/explain/"+delayed, "/v1/explain/"+delayed[:12])
	s.shownOnlyTo(t, payer, "town", "/v1/payers", "/v1/payers?soonest=true", "/v1/payers/town/position", "/v1/statements/town",
		"/v1/explain/town", "/v1/explain/payer/town", "/v1/explain/bank-town", "/v1/accounts")
}

// An oracle reads a market as soon as it has weight, and for as long as it still votes there.
func TestSystemOraclesReadWithTheirWeight(t *testing.T) {
	c := startWith(t, nil, func(g *genesis.Genesis) {
		g.EpochBlocks = 3_600 // the electorate stays the same during the test
		g.OracleWeights = g.OracleWeights[:2]
	})
	s := &story{threeNodes: c, web: insecure(t)}
	expect := func(oracle string, status int) {
		t.Helper()
		if response, body := s.as(t, oracle, "/v1/markets/energy/days"); response.StatusCode != status {
			t.Errorf("%s: %d %s", oracle, response.StatusCode, body)
		}
	}
	expect("oracle-c", http.StatusForbidden)
	c.Threshold(&fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: energy, Oracle: "oracle-c", Weight: 10}})
	c.Threshold(&fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: energy, Oracle: "oracle-a"}})
	expect("oracle-c", http.StatusOK)
	expect("oracle-a", http.StatusOK)
}
