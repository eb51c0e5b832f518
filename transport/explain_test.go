//go:build system

package transport_test

import (
	"fmt"
	"math/big"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// waitingStory is a cluster in which objects wait long enough to be examined.
type waitingStory struct {
	*story
	nonces map[string]uint64
}

// TestSystemExplain follows a reading, its tally and its settlement, from the first moment
// until the money is held, and checks what each is waiting for.
func TestSystemExplain(t *testing.T) {
	c := startWith(t, nil, func(g *genesis.Genesis) {
		m := &g.Markets[0]
		m.ExpiryBlocks, m.DisputeWindowBlocks, m.QuorumThresholdPpm = 3_600, 3*24*3_600, 650_000
		m.UnitPrice, m.FeeBps = 1_000, 100
		empty := *m
		empty.Market = "heat"
		g.Markets = append(g.Markets, empty)
	})
	s := &waitingStory{&story{threeNodes: c, web: insecure(t)}, map[string]uint64{}}
	t.Run("names", s.names)
	t.Run("readings", s.readings)
	t.Run("settlements", s.settlements)
	t.Run("position", s.position)
	t.Run("deprecated statement", s.deprecatedStatement)
	t.Run("walks", s.walks)
	t.Run("commands", s.commands)
	t.Run("ids", s.ids)
	t.Run("exclusions", s.exclusions)
	t.Run("pause", s.pause)
	t.Run("small dispute", s.smallDispute)
}

// smallDispute: a payer without money disputes a thousandth of a settlement. The money for the rest is
// still missing, and the condition stays.
func (s *waitingStory) smallDispute(t *testing.T) {
	s.Threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 500}, Reference: "for the bond"})
	disputed := s.accepted(t, "city", "1", &fsm.Dispute{Market: energy, Disputes: []fsm.DisputedSettlement{{Settlement: 2, Owed: 1_999}}, Reason: oracle.NotOwed}).Entry
	var now api.Conditions
	s.Until("a check after the dispute", func() bool {
		s.get(t, "/v1/conditions", nil, &now)
		return now.Index >= disputed
	})
	if !slices.ContainsFunc(now.Conditions, func(c api.Condition) bool { return c.Condition == "payer_without_money" && c.Object == "city" }) {
		t.Errorf("%+v", now.Conditions)
	}
}

// vote submits one oracle's vote on one reading.
func (s *waitingStory) vote(t *testing.T, who string, number uint64, accept bool, exclusions ...fsm.Exclusion) {
	t.Helper()
	var id oracle.Identity
	s.Until(fmt.Sprintf("reading %d being known to the first node", number), func() (ok bool) {
		id, ok = s.Nodes[0].Cluster.View().Oracle().Identity(energy, number)
		return ok
	})
	attest := &fsm.Attest{Market: energy, Ranges: []fsm.AttestedRange{{From: number, To: number, Hash: oracle.RangeHash([]oracle.Identity{id})}}, Exclusions: exclusions}
	if !accept {
		attest.Rejects = []uint64{number}
	}
	s.nonces[who]++
	e, err := s.Signer(who).Build(attest, "0", s.nonces[who], time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Client("").Submit(s.Context(), e); err != nil {
		t.Fatalf("%s attests to %d: %v", who, number, err)
	}
}

func (s *waitingStory) send(t *testing.T, register uint64, at time.Time) envelope.Envelope {
	t.Helper()
	e := s.Reading(s.next(), register, at)
	if _, err := s.Client("").Submit(s.Context(), e); err != nil {
		t.Fatal(err)
	}
	return e
}

// explained requests an explanation from the first node and checks its status and
// sentence.
func (s *waitingStory) explained(t *testing.T, id, status, words string) api.Explanation {
	t.Helper()
	var e api.Explanation
	s.get(t, "/v1/explain/"+id, nil, &e)
	if e.Status != status || !regexp.MustCompile(words).MatchString(e.Sentence) {
		t.Errorf("%s is %q: %s\nwant %q and %s", id, e.Status, e.Sentence, status, words)
	}
	return e
}

// names: invalid names, and names of missing objects.
func (s *waitingStory) names(t *testing.T) {
	s.Threshold(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{
		{Meter: meterA, Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1},
		{Meter: "windy", Provider: "windy", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1},
	}})
	for _, c := range []struct {
		id, code, detail string
	}{
		{"nobody", "NotFound", "kind object, id nobody"},
		{"energy/1", "NotFound", "kind reading"},
		{"energy/99999999999999999999", "NotFound", "kind reading"},
		{"water/1", "NotFound", "kind market"},
		{"settlement/energy/7", "NotFound", "kind settlement"},
		{"tally/energy/7", "NotFound", "kind reading"},
		{"settlement/energy", "MalformedPayload", "must be MARKET/NUMBER"},
		{"settlement/energy/x", "MalformedPayload", "must be MARKET/NUMBER"},
		{"planet/mars", "MalformedPayload", "unknown kind of object \"planet\"; the kinds are account, admin, agreement, auditor, command"},
		{"command/12", "MalformedPayload", "field id"},
		{strings.Repeat("ab", 32), "NotFound", "sending the same bytes again is safe"},
		{"windy", "MalformedPayload", "use meter/windy or provider/windy"},
		{strings.Repeat("a", 200), "MalformedPayload", "length"},
		{"meter/", "NotFound", "kind meter"},
	} {
		err := s.Client("ada", 0).Get(s.Context(), "/v1/explain/"+c.id, nil, &api.Explanation{})
		if err == nil || !strings.Contains(err.Error(), c.code) || !strings.Contains(err.Error(), c.detail) {
			t.Errorf("%s: %v; want %s and %q", c.id, err, c.code, c.detail)
		}
	}
	s.explained(t, meterA, "idle", `^Meter meter-a of provider sunny, paid by city in market energy, has no baseline yet \(.*\) and is waiting for a reading from sunny\.$`)
	s.explained(t, "meter/windy", "idle", `^Meter windy of provider windy`)
	s.explained(t, "provider/windy", "active", `^Provider windy is active; 0 BLOCK available, 0 held`)
	// Slashes may be percent-encoded.
	s.explained(t, "meter%2Fwindy", "idle", `^Meter windy`)
}

// readings: one collects votes, another waits for it, and both close.
func (s *waitingStory) readings(t *testing.T) {
	first := s.send(t, 1_000, base)
	s.send(t, 3_500, base.Add(time.Hour))
	e := s.explained(t, "energy/1", "pending", `^Reading energy/1 of meter-a is waiting for 65 % of the oracle weight: accepted by 0 %, no vote yet from oracle-a, oracle-b, oracle-c; without a quorum it closes with QuorumFailed in 3,[56][0-9]{2} blocks, about 60 min\.$`)
	if len(e.Waits) != 1 || e.Waits[0].For != api.WaitQuorum || fmt.Sprint(e.Waits[0].Who) != "[oracle/oracle-a oracle/oracle-b oracle/oracle-c]" ||
		e.Waits[0].Need != "20" || e.Waits[0].Have != "0" || e.Waits[0].Short != "20" || e.Reading == nil {
		t.Errorf("%+v", e)
	}
	var outcome api.Outcome
	s.get(t, "/v1/commands/"+first.Identity().String(), nil, &outcome)
	if e.Final && !outcome.Final {
		t.Errorf("the explanation is final before its reading: %+v", outcome)
	}
	s.Until("a final explanation", func() bool { return s.explained(t, "energy/1", "pending", "").Final })
	s.vote(t, "oracle-a", 1, true)
	s.vote(t, "oracle-b", 1, false)
	s.explained(t, "reading/energy/1", "pending", `accepted by 33\.3333 %, rejected by 33\.3333 %, no vote yet from oracle-c; without a quorum`)
	e = s.explained(t, "tally/energy/1", "open", `^The tally of reading energy/1 is waiting for 65 %`)
	var sheet []string
	for _, m := range e.Tally.Members {
		sheet = append(sheet, fmt.Sprint(m.Oracle, " ", m.Weight, " ", m.Vote))
	}
	if got := strings.Join(sheet, ", "); got != "oracle-a 10 accept, oracle-b 10 reject, oracle-c 10 missing" || e.Tally.Required != 20 {
		t.Errorf("the tally is %s: %+v", got, e.Tally)
	}
	for _, who := range []string{"oracle-a", "oracle-b", "oracle-c"} {
		s.vote(t, who, 2, true)
	}
	e = s.explained(t, "energy/2", "accepted", `^Reading energy/2 of meter-a has its quorum and is waiting for 1 earlier open reading of its meter, .*; the first is reading energy/1, which is waiting for 65 % .* no vote yet from oracle-c; without a quorum`)
	if len(e.Waits) != 1 || e.Waits[0].Object != "reading/energy/1" || fmt.Sprint(e.Waits[0].Who) != "[oracle/oracle-c]" || e.Waits[0].Until == nil {
		t.Errorf("%+v", e.Waits)
	}
	s.explained(t, "tally/energy/2", "closed", `reached its quorum: oracles with weight 20 of 30 accepted the reading, and 20 were needed`)
	s.explained(t, meterA, "open", `has no baseline yet \(.*\) and has 2 open readings: reading energy/1 of meter-a is waiting for`)
	// The missing vote decides: the first reading is outvoted, and the second becomes the
	// baseline.
	s.vote(t, "oracle-c", 1, false)
	s.explained(t, "energy/1", "rejected", `^Reading energy/1 of meter-a is rejected \(most oracles found it implausible; the meter counts from .*, and later readings cover no units before that\) and credits nothing`)
	s.explained(t, "energy/2", "baseline", `^Reading energy/2 of meter-a is its meter's baseline`)
	var list api.RejectedReadings
	s.get(t, "/v1/readings/rejected", url.Values{"market": {energy}}, &list)
	if len(list.Readings) != 1 || list.Readings[0].Number != 1 || !strings.Contains(list.Readings[0].Cause, "cover no units before") || list.Readings[0].Meter != meterA {
		t.Errorf("rejected readings: %+v", list)
	}
	s.explained(t, "tally/energy/1", "rejected", `^The tally of reading energy/1 has ended\. Reading energy/1`)
	s.Until("the finality of reading 1", func() bool {
		var e api.Explanation
		s.get(t, "/v1/explain/energy/1", nil, &e)
		return len(e.Waits) == 0 && strings.HasSuffix(e.Sentence, "; final.")
	})
	s.explained(t, meterA, "overdue", `is settled up to register 3\.500 kWh and is waiting for a reading from sunny, expected .* ago\. If the device was exchanged .*: tallyvault meter exchange --meter meter-a --register FIRST_VALUE --measured-at TIME --post\.$`)
}

// settlements: two that the payer cannot pay, and the effect of a deposit.
func (s *waitingStory) settlements(t *testing.T) {
	const unpaid = `\. Settlement energy/1 is receivable: payer city lacks 2,500 BLOCK; a deposit to payer/city, signed by 2 admins, resolves this\.$`
	for i, register := range []uint64{6_000, 8_000} {
		s.send(t, register, base.Add(time.Duration(i+2)*time.Hour))
		for _, who := range []string{"oracle-a", "oracle-b", "oracle-c"} {
			s.vote(t, who, uint64(i+3), true)
		}
	}
	s.explained(t, "energy/3", "settled", `^Reading energy/3 of meter-a is settled by settlement/energy/1: 2,500 BLOCK gross, 25 of it fee.*`+unpaid)
	s.explained(t, "tally/energy/3", "settled", unpaid)
	s.explained(t, meterA, "overdue", unpaid)
	var set api.OneSettlement
	s.get(t, "/v1/settlements/energy/1", nil, &set)
	s.explained(t, fmt.Sprintf("receipt/%d", set.Receipts[0].Leaf), "settlement", `2,475 BLOCK net from city to sunny.*`+unpaid)
	e := s.explained(t, "settlement/energy/1", "receivable", `^Settlement energy/1 of meter-a, 2,475 BLOCK net to sunny and 25 fee, is receivable: payer city lacks 2,500 BLOCK; a deposit to payer/city, signed by 2 admins, resolves this`)
	w := e.Waits[0]
	if w.For != api.WaitFunds || w.Need != "2500" || w.Have != "0" || w.Short != "2500" || w.Unit != "BLOCK" || fmt.Sprint(w.Who) != "[admin/alice admin/bob admin/carol payer/city]" || w.Until != nil {
		t.Errorf("%+v", w)
	}
	s.explained(t, "settlement/energy/2", "receivable", `lacks 4,500 BLOCK, which includes 1 settlement before this one`)
	s.Threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 3_000}, Reference: "bank 1"})
	s.Until("the payment of settlement 1", func() bool {
		var e api.Explanation
		s.get(t, "/v1/explain/settlement/energy/1", nil, &e)
		return e.Status == "held"
	})
	e = s.explained(t, "settlement/energy/1", "held", `is held until its dispute window ends at height [0-9]+ \(in 259,[0-9]{3} blocks, about 3 days\); no action is needed`)
	if w := e.Waits[0]; w.For != api.WaitWindow || w.Until == nil || *w.AboutMs < 250_000_000 || len(w.Who) != 0 {
		t.Errorf("%+v", w)
	}
	e = s.explained(t, "settlement/energy/2", "receivable", `lacks 1,500 BLOCK; `)
	if !slices.Contains(e.Related, "reading/energy/4") || !slices.Contains(e.Related, "provider/sunny") {
		t.Errorf("related: %v", e.Related)
	}
}

// position: the totals agree with the accounts, and lines come in pages.
func (s *waitingStory) position(t *testing.T) {
	var all api.Position
	s.get(t, "/v1/providers/sunny/position", nil, &all)
	addsUp(t, all)
	want := api.PositionTotals{
		Credited: "2475", Released: "0", Held: "2475", Receivable: "1980", Available: "0", Unsettled: "0", PaidOut: "0", Measured: "0",
		Disputed: "0", Refunded: "0", Fined: "0", FinesOwed: "0",
	}
	if all.Totals != want || all.Asset != "BLOCK" || len(all.Lines) != 2 || all.Lines[0].Status != "held" || all.Lines[1].Status != "receivable" {
		t.Errorf("%+v", all)
	}
	if m := all.Markets[0]; len(all.Markets) != 1 || len(m.Due) != 1 || m.Due[0].Amount != "2475" || m.NextRelease == nil ||
		m.Due[0].Date != time.UnixMilli(m.Due[0].At).UTC().Format(time.DateOnly) || m.Due[0].At < all.Now+2*24*3_600_000 {
		t.Errorf("%+v", all.Markets)
	}
	var first, second api.Position
	s.get(t, "/v1/providers/sunny/position", url.Values{"limit": {"1"}}, &first)
	s.get(t, "/v1/providers/sunny/position", url.Values{"limit": {"1"}, "after": {first.Next}}, &second)
	if first.Next != "energy/1" || second.Next != "" || len(first.Lines) != 1 || len(second.Lines) != 1 ||
		second.Lines[0].Number != 2 || second.Totals != all.Totals {
		t.Errorf("page by page: %+v, then %+v", first, second)
	}
	var windy api.Position
	s.get(t, "/v1/providers/windy/position", nil, &windy)
	addsUp(t, windy)
	if len(windy.Lines) != 0 || len(windy.Markets) != 0 {
		t.Errorf("of another provider: %+v", windy)
	}
	for path, code := range map[string]string{
		"/v1/providers/nobody/position":            "NotFound",
		"/v1/providers/sunny/position?after=x":     "MalformedPayload",
		"/v1/providers/sunny/position?after=en/0":  "MalformedPayload",
		"/v1/providers/sunny/position?limit=10000": "MalformedPayload",
	} {
		if err := s.Client("ada", 0).Get(s.Context(), path, nil, &windy); err == nil || !strings.Contains(err.Error(), code) {
			t.Errorf("%s: %v, want %s", path, err, code)
		}
	}
}

// walks: reads that examine more rows than they return cost more.
func (s *waitingStory) walks(t *testing.T) {
	for _, path := range []string{
		"/v1/providers/sunny/position", "/v1/explain/provider/sunny", "/v1/explain/settlement/energy/2", "/v1/digest",
	} {
		s.checkCharged(t, path)
	}
	// The costs of these are known only at the end, or are high: the next requests wait. The search for
	// a command is refused before it begins.
	for _, c := range []struct {
		who, path string
		want      []int
	}{
		{"sunny", "/v1/keys", []int{200, 200, 429}},
		{"sunny", "/v1/providers", []int{200, 200, 429}},
		{"ada", "/v1/readings/rejected", []int{200, 200, 429}},
		{"ada", "/v1/explain/oracle-a", []int{200, 200, 429}},
		{"sunny", "/v1/explain/abcdef", []int{404, 429, 429}},
	} {
		u := s.cheap(t)
		for i, want := range c.want {
			if response, text := s.do(t, "GET", u+c.path, s.token(t, c.who), nil); response.StatusCode != want {
				t.Errorf("%s, request %d: %d %.300s", c.path, i, response.StatusCode, text)
			}
		}
	}
}

// cheap returns the URL of a server whose addresses have a small budget: one long read uses up half
// of it.
func (s *story) cheap(t *testing.T) string {
	limits := transport.Limits{ChecksPerSecond: 0.01, ChecksBurst: 1024}
	return s.another(t, transport.Config{Limits: limits}, func(srv *transport.Server) { srv.SetRowCost(512) }).url
}

// checkCharged checks that the second expensive read is refused, and that cheap reads still work.
func (s *story) checkCharged(t *testing.T, path string) {
	t.Helper()
	u := s.cheap(t)
	for i, get := range []string{path, path, "/v1/markets"} {
		response, text := s.do(t, "GET", u+get, s.token(t, "ada"), nil)
		if want := []int{200, 429, 200}[i]; response.StatusCode != want {
			t.Errorf("%s, request %d, for %s: %d %.300s", path, i, get, response.StatusCode, text)
		}
	}
}

// sumOf adds up amounts of an answer.
func sumOf(t *testing.T, texts ...string) string {
	t.Helper()
	total := new(big.Int)
	for _, text := range texts {
		n, ok := new(big.Int).SetString(text, 10)
		if !ok {
			t.Fatalf("%q is no amount", text)
		}
		total.Add(total, n)
	}
	return total.String()
}

// addsUp checks a whole position against its accounts and its lines.
func addsUp(t *testing.T, s api.Position) {
	t.Helper()
	sum := func(texts ...string) string { return sumOf(t, texts...) }
	lines := map[string]string{"held": "0", "receivable": "0"}
	for _, line := range s.Lines {
		lines[line.Status] = sum(lines[line.Status], line.ToRelease)
	}
	held, receivable, due := "0", "0", "0"
	for _, m := range s.Markets {
		held, receivable = sum(held, m.Held), sum(receivable, m.Receivable)
		for _, d := range m.Due {
			due = sum(due, d.Amount)
		}
	}
	own, locked := s.Accounts[0], s.Accounts[1]
	for what, pair := range map[string][2]string{
		"credited = released + held + refunded":     {s.Totals.Credited, sum(s.Totals.Released, s.Totals.Held, s.Totals.Refunded)},
		"released = available + paid out":           {s.Totals.Released, sum(s.Totals.Available, s.Totals.PaidOut)},
		"credited = credits of the held account":    {s.Totals.Credited, locked.Credits},
		"held = balance of the held account":        {s.Totals.Held, locked.Balance},
		"available = balance of the account":        {s.Totals.Available, own.Balance},
		"held = lines that are held + disputed":     {s.Totals.Held, sum(lines["held"], s.Totals.Disputed)},
		"held = sum over markets + disputed":        {s.Totals.Held, sum(held, s.Totals.Disputed)},
		"held = sum over days + disputed":           {s.Totals.Held, sum(due, s.Totals.Disputed)},
		"receivable = lines that are receivable":    {s.Totals.Receivable, lines["receivable"]},
		"receivable = sum over markets":             {s.Totals.Receivable, receivable},
		"the accounts are the provider's in order":  {own.Account + " " + locked.Account, "provider/" + s.Provider + " provider/" + s.Provider + "/held"},
		"the page holds all lines and nothing else": {s.Next, ""},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%s: %s is not %s", what, pair[0], pair[1])
		}
	}
}

// commands: one that submitted a reading, one that was refused, and one signed by several
// admins.
func (s *waitingStory) commands(t *testing.T) {
	good := s.send(t, 9_000, base.Add(5*time.Hour))
	id := good.Identity()
	e := s.explained(t, id.String(), "accepted", `^Command submit_reading, logged at height [0-9]+, was accepted\. Reading energy/5 of meter-a is waiting for 65 %`)
	if len(e.Waits) != 1 || e.Outcome == nil || e.Related[0] != "reading/energy/5" {
		t.Errorf("%+v", e)
	}
	again := s.Reading(s.next(), 9_001, base.Add(5*time.Hour))
	if _, err := s.Client("sunny").Submit(s.Context(), again); err == nil {
		t.Fatal("two readings of one moment")
	}
	id = again.Identity()
	e = s.explained(t, "command/"+id.String(), "refused", `was refused with SettlementConflict: .*duplicate`)
	if e.Runbook != "runbooks/refusals.md#settlementconflict" {
		t.Errorf("runbook %q", e.Runbook)
	}
	o := s.Threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1_500}, Reference: "bank 2"})
	s.explained(t, o.ID, "accepted", `^Command deposit, logged at height [0-9]+, was accepted; `)
}

// ids: everything that people hold leads to its object.
func (s *waitingStory) ids(t *testing.T) {
	s.Threshold(&fsm.Deposit{Account: "provider/sunny", Asset: "BLOCK", Amount: fsm.Amount{Lo: 900}, Reference: "Wire 2026/77"})
	withdrawal := s.accepted(t, "sunny", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 100}, Payee: "IBAN 1"}).ID
	payment := s.accepted(t, "alice", "1", &fsm.Propose{DisbursementBody: fsm.DisbursementBody{
		Title: "New roof", Memo: "Invoice 77, second part", Destination: "provider/windy", Amount: fsm.Amount{Lo: 7},
	}}).ID
	key := s.Signer("sunny").KeyID().String()
	for _, c := range []struct{ id, status, words string }{
		{"3", "settled", `^Reading energy/3 of`},
		{"reading 3", "settled", `^Reading energy/3 of`},
		{"settlement/1", "held", `^Settlement energy/1 of`},
		{"city", "solvent", `^Payer city has [0-9]+ BLOCK`},
		{"payer/city", "solvent", `^Payer city`},
		{"provider/sunny/held", "open", `^Account provider/sunny/held has a balance of [0-9,]+ BLOCK`},
		{"treasury", "open", `^Account treasury has a balance`},
		{"alice", "active", `^Admin alice has 1 active key`},
		{"oracle/oracle-a", "active", `^Oracle oracle-a has 1 active key; weight 10 of 30 in market energy`},
		{"node-a", "active", `^Node node-a is active; its API is at https://`},
		{key, "active", `^Key [0-9a-f]{32} of provider sunny is active; its scopes are read, `},
		{key[:9], "active", `^Key [0-9a-f]{32} of provider sunny`},
		{"key/" + key[:9], "active", `^Key [0-9a-f]{32} of provider sunny`},
		{withdrawal, "accepted", `^Command withdraw.* was accepted. Withdrawal [0-9a-f]{64} of 100 BLOCK from provider/sunny to "IBAN 1" waits for the admins`},
		{withdrawal[:9], "requested", `next: tallyvault treasury payout [0-9a-f]{64} --reference TEXT`},
		{withdrawal[:4] + " " + withdrawal[4:8] + " " + withdrawal[8:12], "requested", `^Withdrawal`},
		{"wire  2026/77", "threshold", `^Receipt [0-9]+ of .* states the command deposit, signed by .*: account provider/sunny, .*reference Wire 2026/77`},
		{"invoice 77", "draft", `^Disbursement ` + payment},
		{"new ROOF", "draft", `^Disbursement ` + payment},
		{"disbursement/" + payment[:9], "draft", `^Disbursement ` + payment},
	} {
		s.explained(t, url.PathEscape(c.id), c.status, c.words)
	}
	for _, id := range []string{"invoice 7", "receipt/99999999", "key/" + strings.Repeat("ab", 16), "withdrawal/" + payment} {
		if err := s.Client("ada", 0).Get(s.Context(), "/v1/explain/"+url.PathEscape(id), nil, &api.Explanation{}); !client.IsCode(err, "NotFound") {
			t.Errorf("%s: %v, want NotFound", id, err)
		}
	}
	s.Threshold(&fsm.Payout{Withdrawal: [32]byte(mustHex(t, withdrawal)), Reference: "SEPA 9 $(id)"})
	s.explained(t, "sepa%209%20$(id)", "sent", `^Withdrawal .* is approved with reference "SEPA 9 \$\(id\)"; one admin makes the transfer, and the admins must record whether it arrived; next: tallyvault treasury record-payout [0-9a-f]{64} --reference 'SEPA 9 \$\(id\)' --result paid --post`)
	s.latestWithdrawal(t)
	s.returnedWithdrawal(t, withdrawal, "SEPA 9 $(id)")
}

// latestWithdrawal: a list of the latest ones looks beyond its limit.
func (s *waitingStory) latestWithdrawal(t *testing.T) {
	for range 3 {
		s.accepted(t, "sunny", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 1}, Payee: "IBAN 2"})
	}
	var all, latest api.Withdrawals
	s.get(t, "/v1/treasury/withdrawals", nil, &all)
	s.get(t, "/v1/treasury/withdrawals", url.Values{"latest": {"true"}, "limit": {"1"}}, &latest)
	if len(latest.Withdrawals) != 1 || latest.Next != "" {
		t.Fatalf("%+v", latest)
	}
	for _, w := range all.Withdrawals {
		if w.LatestAt() > latest.Withdrawals[0].LatestAt() {
			t.Errorf("%+v is later than %+v", w, latest.Withdrawals[0])
		}
	}
}

// returnedWithdrawal: the list of returns has no other withdrawals, however new they are.
func (s *waitingStory) returnedWithdrawal(t *testing.T, id, reference string) {
	s.Threshold(&fsm.RecordPayout{Withdrawal: [32]byte(mustHex(t, id)), Reference: reference, Result: "paid"})
	for _, deposit := range []string{"return of " + reference, "return of SEPA", "sales"} {
		s.Threshold(&fsm.Deposit{Account: "provider/sunny", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: deposit})
	}
	s.accepted(t, "sunny", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 1}, Payee: "IBAN 2"})
	var list api.Withdrawals
	s.get(t, "/v1/treasury/withdrawals", url.Values{"returned": {"true"}}, &list)
	if len(list.Withdrawals) != 1 || list.Withdrawals[0].ID != id || list.Withdrawals[0].Returned == nil {
		t.Errorf("%+v", list)
	}
}

// pause: everybody learns since when payments are paused and how that ends. Only readers of the
// treasury learn who paused them, and why.
func (s *waitingStory) pause(t *testing.T) {
	s.accepted(t, "alice", "1", &fsm.Pause{Scope: "all", Reason: "a strange transfer"})
	const words = `^Payments from the treasury, withdrawals and payouts are paused since 20[0-9-]+ [0-9:]+ UTC%s\. The pause ends when 2 admins sign: tallyvault treasury unpause --scope all --post\.$`
	body, _ := s.sign(t, "sunny", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 10}, Payee: "IBAN 1"})
	anonymous, named := regexp.MustCompile(fmt.Sprintf(words, "")), regexp.MustCompile(fmt.Sprintf(words, ` by alice \("a strange transfer"\)`))
	// A node may learn of the refusal from the leader before it has applied the pause.
	s.Until("a refusal that names the pause", func() bool {
		_, text := s.do(t, "POST", s.Nodes[0].URL+"/v1/commands", "", body)
		p := decode[api.Problem](t, text)
		return p.Code == "Paused" && anonymous.MatchString(p.Cause) && p.Outcome != nil && p.Outcome.Cause == p.Cause
	})
	for _, reader := range []struct {
		token string
		words *regexp.Regexp
	}{{"", anonymous}, {s.token(t, "sunny"), anonymous}, {s.token(t, "ada"), named}} {
		var found []api.Condition
		s.Until("the condition", func() bool {
			_, text := s.do(t, "GET", s.Nodes[0].URL+"/v1/conditions", reader.token, nil)
			found = decode[api.Conditions](t, text).Conditions
			return slices.ContainsFunc(found, func(c api.Condition) bool { return c.Condition == "paused" })
		})
		if i := slices.IndexFunc(found, func(c api.Condition) bool { return c.Condition == "paused" }); i < 0 || !reader.words.MatchString(found[i].Sentence) {
			t.Errorf("conditions for the token %.9q: %+v", reader.token, found)
		}
	}
	if response, text := s.do(t, "GET", s.Nodes[0].URL+"/v1/conditions", "invalid", nil); response.StatusCode != http.StatusUnauthorized {
		t.Errorf("an invalid token shows conditions as if all others were well: %d %s", response.StatusCode, text)
	}
	var summary api.TreasurySummary
	s.get(t, "/v1/treasury/summary", nil, &summary)
	if len(summary.Pauses) != 1 || summary.Pauses[0].By != "alice" || summary.Pauses[0].Reason != "a strange transfer" {
		t.Errorf("pauses: %+v", summary.Pauses)
	}
	s.Threshold(&fsm.Unpause{Scope: "all"})
	s.Until("the condition being over", func() bool {
		var found api.Conditions
		s.get(t, "/v1/conditions", nil, &found)
		return !slices.ContainsFunc(found.Conditions, func(c api.Condition) bool { return c.Condition == "paused" })
	})
}

// exclusions: oracles disagree about units that do not count, and the last vote decides.
func (s *waitingStory) exclusions(t *testing.T) {
	var before api.Readings
	s.get(t, "/v1/readings", url.Values{"market": {energy}}, &before)
	for _, r := range before.Readings {
		s.vote(t, "oracle-a", uint64(r.Number), true)
		s.vote(t, "oracle-b", uint64(r.Number), true)
	}
	s.send(t, 90_000, base.Add(9*time.Hour))
	number := uint64(before.Last) + 1
	name := fmt.Sprintf("energy/%d", number)
	jump := fsm.Exclusion{Number: number, Total: 80_000, Reason: "step"}
	s.vote(t, "oracle-a", number, true, jump)
	s.vote(t, "oracle-b", number, true)
	e := s.explained(t, name, "accepted", `has its quorum and is waiting for more votes, since the oracles exclude different numbers of units: no vote yet from oracle-c; without them it closes with QuorumFailed in`)
	if len(e.Waits) != 1 || fmt.Sprint(e.Waits[0].Who) != "[oracle/oracle-c]" || e.Waits[0].Until == nil {
		t.Errorf("%+v", e.Waits)
	}
	e = s.explained(t, "tally/"+name, "closed", `reached its quorum`)
	if m := e.Tally.Members[0]; m.Excluded == nil || *m.Excluded != 80_000 || m.ExcludedFor != "step" {
		t.Errorf("%+v", e.Tally)
	}
	s.vote(t, "oracle-c", number, true, jump)
	e = s.explained(t, name, "settled", `80\.000 kWh of the register do not count, since the oracles found that the register jumped`)
	if fmt.Sprint(e.Reading.AcceptedBy) != "[oracle-a oracle-b oracle-c]" || e.Reading.Excluded != 80_000 {
		t.Errorf("%+v", e.Reading)
	}
	s.explained(t, meterA, "overdue", `Of its register, 80\.000 kWh do not count`)
}
