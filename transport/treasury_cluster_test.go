//go:build system

package transport_test

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// A stoppableClock shows the real time, but none after its limit.
type stoppableClock struct{ limit atomic.Pointer[time.Time] }

func (c *stoppableClock) now() time.Time {
	now := time.Now()
	if limit := c.limit.Load(); limit != nil && now.After(*limit) {
		return *limit
	}
	return now
}

// treasury sends every treasury command through its own route and uses all reads: one
// disbursement is completed, and others end early.
func (s *story) treasury(t *testing.T, clock *stoppableClock) {
	s.Threshold(&fsm.Deposit{Account: "treasury", Asset: "BLOCK", Amount: fsm.Amount{Lo: 10_000}, Reference: "treasury 1"})
	s.Threshold(&fsm.SetPayee{Payee: "acme", Address: "IBAN"})
	nonces := map[string]uint64{}
	base := s.Nodes[1].URL + "/v1/treasury/disbursements"
	send := func(who, path string, cmd any, status int) []byte {
		t.Helper()
		nonces[who]++
		e, err := s.Signer(who).Build(cmd, "9", nonces[who], time.Now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		response, text := s.do(t, http.MethodPost, base+path, "", e.JSON())
		if response.StatusCode != status {
			t.Fatalf("%s: %s %s", path, response.Status, text)
		}
		return text
	}
	propose := func(amount uint64, deps ...[32]byte) (id [32]byte, path string) {
		t.Helper()
		text := send("alice", "", &fsm.Propose{DisbursementBody: fsm.DisbursementBody{
			Title: "inverter", Destination: "provider/sunny", Amount: fsm.Amount{Lo: amount}, Deps: deps, Memo: fmt.Sprint("Invoice no. ", amount),
		}}, http.StatusOK)
		return decodeID(t, decode[api.Outcome](t, text).ID)
	}
	show := func(path string) (d api.OneDisbursement) {
		t.Helper()
		s.get(t, "/v1/treasury/disbursements"+path, nil, &d)
		return d
	}
	decided := func(amount uint64, deps ...[32]byte) (id [32]byte, path string) {
		t.Helper()
		id, path = propose(amount, deps...)
		send("alice", path+"/open", &fsm.Open{Disbursement: id}, http.StatusOK)
		content := [32]byte{}
		copy(content[:], mustHex(t, show(path).Content))
		for _, who := range []string{"alice", "bob"} {
			send(who, path+"/vote", &fsm.Vote{Disbursement: id, Content: content, Verdict: "approve"}, http.StatusOK)
		}
		return id, path
	}
	await := func(path, status string) api.OneDisbursement {
		t.Helper()
		var d api.OneDisbursement
		s.Until(path+" being "+status, func() bool {
			d = api.OneDisbursement{}
			return s.Client("ada", 0).Get(s.Context(), "/v1/treasury/disbursements"+path, nil, &d) == nil && d.Status == status
		})
		return d
	}

	// The window for a rollback lasts five seconds. The clock stands, so that it cannot end between two requests.
	stopped := time.Now()
	clock.limit.Store(&stopped)
	defer clock.limit.Store(nil)
	paid, paidPath := decided(100)
	after, afterPath := decided(200, paid)
	if d := show(afterPath); d.Status != "queued" || d.Waits == nil || d.Waits.For != "dependencies" || len(d.Waits.On) != 1 {
		t.Errorf("%+v", d)
	}
	var why api.Explanation
	s.get(t, "/v1/explain/disbursement"+afterPath, nil, &why)
	if len(why.Waits) == 0 || why.Waits[0].For != "dependencies" || why.Waits[0].Object != "disbursement"+paidPath || why.Disbursement == nil {
		t.Errorf("%+v", why)
	}
	send("bob", afterPath+"/queue", &fsm.Queue{Disbursement: after}, http.StatusOK)
	await(paidPath, "executed") // its bracket has no timelock
	send("bob", paidPath+"/execute", &fsm.Execute{Disbursement: paid}, http.StatusOK)
	_, vetoed := propose(1)
	id, _ := decodeID(t, vetoed[1:])
	send("alice", vetoed+"/amend", &fsm.Amend{Disbursement: id, DisbursementBody: fsm.DisbursementBody{
		Title: "amended", Destination: "payee/acme", Payee: "IBAN", Amount: fsm.Amount{Lo: 2}, Memo: "why", ExpectedReceipts: []fsm.ExpectedReceipt{{Account: "invoice", Amount: fsm.Amount{Lo: 2}}},
	}}, http.StatusOK)
	send("bob", vetoed+"/veto", &fsm.Veto{Disbursement: id, Reason: "doubt"}, http.StatusOK)
	if d := show(vetoed); d.Status != "cancelled" || d.Memo != "why" || d.Payee != "IBAN" || d.Source == nil || len(d.ExpectedReceipts) != 1 {
		t.Errorf("the answer lacks the text of a finished disbursement: %+v", d)
	}
	s.forgotten(t, vetoed[1:])
	cancelledID, cancelled := propose(3)
	send("alice", cancelled+"/cancel", &fsm.Cancel{Disbursement: cancelledID}, http.StatusOK)
	text := send("bob", cancelled+"/veto", &fsm.Veto{Disbursement: cancelledID, Reason: "doubt"}, http.StatusConflict)
	if p := decode[api.Problem](t, text); p.Code != "InvalidTransition" || p.Fields["current"] != "cancelled" || p.Fields["allowed"] != "none" {
		t.Errorf("%s", text)
	}
	text = send("bob", cancelled+"/queue", &fsm.Veto{Disbursement: cancelledID, Reason: "doubt"}, http.StatusBadRequest)
	if p := decode[api.Problem](t, text); p.Fields["reason"] != "other_than_path" {
		t.Errorf("%s", text)
	}
	nonces["bob"]-- // refused before the log, so the nonce is still unused
	text = send("bob", cancelled+"/veto", &fsm.Veto{Disbursement: paid, Reason: "doubt"}, http.StatusBadRequest)
	if p := decode[api.Problem](t, text); p.Fields["field"] != "disbursement" {
		t.Errorf("%s", text)
	}
	nonces["bob"]--
	clock.limit.Store(new(stopped.Add(7 * time.Second))) // the first window ends, and the second one does not
	await(afterPath, "executed")                         // after the first one is finalized
	s.rollback(t, base+afterPath+"/rollback", after)
	clock.limit.Store(nil)
	if d := await(afterPath, "rolled_back"); d.Waits != nil || len(d.Next) != 0 || d.Ending != "committee" {
		t.Errorf("%+v", d)
	}
	s.get(t, "/v1/explain"+afterPath, nil, &why) // by the identity of the command that proposed it
	if why.Status != "accepted" || len(why.Related) != 2 || why.Related[0] != "disbursement"+afterPath {
		t.Errorf("%+v", why)
	}
	s.treasuryReads(t, paidPath[1:])
	_, again := propose(100)
	if d := show(again); len(d.SameInvoice) != 1 || d.SameInvoice[0].ID != paidPath[1:] {
		t.Errorf("the same invoice again: %+v", d.SameInvoice)
	}
	s.get(t, "/v1/explain/disbursement"+again, nil, &why)
	if !strings.Contains(why.Sentence, "Disbursement "+paidPath[1:]+" has the same recipient, amount and text") {
		t.Errorf("%s", why.Sentence)
	}
}

// forgotten checks the answer about a disbursement that the state does not have any more.
func (s *story) forgotten(t *testing.T, vetoed string) {
	t.Helper()
	server := s.another(t, transport.Config{}, nil).server
	d, err := server.ForgottenDisbursement(vetoed)
	if err != nil || d.Status != "cancelled" || d.Ending != "veto" || d.Title != "amended" || d.Amount != "2" || d.Proposer != "alice" || d.Ended == nil {
		t.Errorf("%+v, %v", d, err)
	}
	// Without the text of a payment, nobody knows which invoice it was for.
	if _, err := server.InvoiceOf(&treasury.Disbursement{Status: treasury.Finalized, Source: 1 << 40}); !errors.Is(err, cluster.ErrIncomplete) {
		t.Errorf("a text that this node does not have: %v", err)
	}
	for _, id := range []string{strings.Repeat("ab", 32), "abc"} {
		if _, err := server.ForgottenDisbursement(id); err == nil {
			t.Errorf("%s exists", id)
		}
	}
}

// rollback sends a command of several admins through its own route.
func (s *story) rollback(t *testing.T, path string, id [32]byte) {
	t.Helper()
	e, err := s.Signer("alice").BuildThreshold(&fsm.Rollback{Disbursement: id, Reason: "mistake"}, [16]byte{7}, time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if e, err = s.Signer("bob").AddSignature(e); err != nil {
		t.Fatal(err)
	}
	if response, text := s.do(t, http.MethodPost, path, "", e.JSON()); response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s", response.Status, text)
	}
}

func (s *story) treasuryReads(t *testing.T, paid string) {
	var list api.Disbursements
	s.get(t, "/v1/treasury/disbursements", url.Values{"limit": {"2"}}, &list)
	if len(list.Disbursements) != 2 || list.Next != "3" || list.Disbursements[0].Status != "cancelled" {
		t.Errorf("%+v", list)
	}
	s.get(t, "/v1/treasury/disbursements", url.Values{"before": {list.Next}}, &list)
	if len(list.Disbursements) != 2 || list.Disbursements[1].ID != paid {
		t.Fatalf("%+v", list)
	}
	amount := list.Disbursements[1].Amount
	list = api.Disbursements{}
	s.get(t, "/v1/treasury/disbursements", url.Values{"status": {"finalized,rolled_back"}, "destination": {"provider/sunny"}, "min_amount": {"150"}, "to_epoch": {"99999"}}, &list)
	if len(list.Disbursements) != 1 || list.Disbursements[0].Amount != "200" {
		t.Errorf("%+v", list)
	}
	// The memo of a finished one is only in the journal.
	invoice := sha256.Sum256([]byte("provider/sunny\n" + amount + "\ninvoiceno" + amount))
	list = api.Disbursements{}
	s.get(t, "/v1/treasury/disbursements", url.Values{"destination": {"provider/sunny"}, "invoice": {hex.EncodeToString(invoice[:])}}, &list)
	if len(list.Disbursements) != 1 || list.Disbursements[0].ID != paid {
		t.Errorf("%+v", list)
	}
	var asset api.Asset
	if s.get(t, "/v1/asset", nil, &asset); asset.Symbol == "" {
		t.Errorf("%+v", asset)
	}
	var recorded api.Payouts
	s.get(t, "/v1/treasury/payouts", url.Values{"reference": {"bank"}}, &recorded)
	if recorded.Payouts == nil || len(recorded.Payouts) != 0 {
		t.Errorf("%+v", recorded)
	}
	s.deposits(t)
	if response, text := s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/treasury/withdrawals?state=requested,pai", s.token(t, "ada"), nil); response.StatusCode != http.StatusBadRequest {
		t.Errorf("an unknown state: %s %s", response.Status, text)
	}
	var timeline api.Timeline
	s.get(t, "/v1/treasury/timeline", url.Values{"disbursement": {paid}}, &timeline)
	var actions []string
	for _, e := range timeline.Events {
		var body struct{ Action string }
		if err := json.Unmarshal(e.Body, &body); err != nil {
			t.Fatal(err)
		}
		actions = append(actions, body.Action)
	}
	if got := fmt.Sprint(actions); got != "[propose open vote vote count reserve timelock execute finalize]" {
		t.Errorf("%s", got)
	}
	var balance api.TreasuryBalance
	s.get(t, "/v1/treasury/balance", nil, &balance)
	if balance.Executed != "300" || balance.Compensated != "200" || balance.Reserved != "0" || balance.Current != balance.Free {
		t.Errorf("%+v", balance)
	}
	s.course(t, balance, paid)
	var history api.TreasuryHistory
	s.get(t, "/v1/treasury/history", nil, &history)
	if len(history.Epochs) == 0 || history.Epochs[0].Current != balance.Current {
		t.Errorf("%+v", history)
	}
	var summary api.TreasurySummary
	s.get(t, "/v1/treasury/summary", nil, &summary)
	if summary.Executor.Executed != 2 || summary.Executor.LastSuccess == nil || len(summary.Counts) != 10 || summary.LastChange == nil {
		t.Errorf("%+v", summary)
	}
	var rules api.TreasuryRules
	s.get(t, "/v1/treasury/rules", nil, &rules)
	if len(rules.Houses) != 1 || len(rules.Houses[0].Members) != 3 || len(rules.Brackets) != 2 {
		t.Errorf("%+v", rules)
	}
	var left api.Withdrawals
	s.get(t, "/v1/treasury/withdrawals", nil, &left)
	if len(left.Withdrawals) != 0 {
		t.Errorf("%+v", left)
	}
	var payees api.Payees
	s.get(t, "/v1/treasury/payees", nil, &payees)
	if len(payees.Payees) != 1 || payees.Payees[0].Account != "payee/acme" || payees.Payees[0].Address != "IBAN" {
		t.Errorf("%+v", payees)
	}
	s.exports(t, balance.Executed)
	s.checkCharged(t, "/v1/treasury/export")
	shouted := strings.ToUpper(paid)
	for _, bad := range []string{
		"/v1/treasury/disbursements?status=gone", "/v1/treasury/disbursements?min_amount=1.5", "/v1/treasury/disbursements/abc",
		"/v1/treasury/opening?day=2026-13-01", "/v1/treasury/receipts?after=zz", "/v1/treasury/withdrawals?after=zz", "/v1/treasury/withdrawals?after=" + shouted,
		"/v1/treasury/disbursements/" + shouted, "/v1/treasury/timeline?disbursement=" + shouted, "/v1/explain/disbursement/" + shouted,
	} {
		if response, text := s.do(t, http.MethodGet, s.Nodes[0].URL+bad, s.token(t, "ada"), nil); response.StatusCode < 400 || response.StatusCode > 404 {
			t.Errorf("%s: %s %s", bad, response.Status, text)
		}
	}
}

// exports checks that all nodes return the same bytes at the same index.
func (s *story) exports(t *testing.T, executed string) {
	t.Helper()
	var texts [3][]byte
	s.Until("three exports at one index", func() bool {
		var index [3]api.Uint64
		for i, n := range s.Nodes {
			response, text := s.do(t, http.MethodGet, n.URL+"/v1/treasury/export?consistency=stale", s.token(t, "ada"), nil)
			if response.StatusCode != http.StatusOK {
				t.Fatalf("%s %s", response.Status, text)
			}
			texts[i], index[i] = text, decode[api.TreasuryExport](t, text).Index
		}
		return index[0] == index[1] && index[1] == index[2]
	})
	if !bytes.Equal(texts[0], texts[1]) || !bytes.Equal(texts[1], texts[2]) {
		t.Errorf("exports at one index differ:\n%s\n%s\n%s", texts[0], texts[1], texts[2])
	}
	e := decode[api.TreasuryExport](t, texts[0])
	var document bytes.Buffer
	encoder := json.NewEncoder(&document)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(e); err != nil || !bytes.Equal(document.Bytes(), texts[0]) {
		t.Errorf("%v: the export is not its document:\n%s\n%s", err, texts[0], document.Bytes())
	}
	if e.Format != api.ExportFormat || e.Money.Executed != executed || e.Leaves == 0 || len(e.Accounts) == 0 || len(e.Epochs) == 0 {
		t.Errorf("%s", texts[0])
	}
	checkSums(t, e)
	for i, d := range e.Disbursements {
		if int(d.Sequence) != i+1 {
			t.Errorf("disbursement %d has sequence %d", i+1, d.Sequence)
		}
	}
}

// checkSums checks an export with the sums that /reference names for readers of the format.
func checkSums(t *testing.T, e api.TreasuryExport) {
	t.Helper()
	balances, all := map[string]string{}, []string{}
	for _, a := range e.Accounts {
		balances[a.Account] = a.Balance
		all = append(all, a.Balance)
	}
	held, leaving := []string{}, []string{}
	for _, d := range e.Disbursements {
		if d.Status == "executed" {
			held = append(held, d.Amount)
		}
	}
	for _, w := range e.Withdrawals {
		if w.State != "paid" {
			leaving = append(leaving, w.Amount)
		}
	}
	m := e.Money
	for name, c := range map[string]struct {
		sum  []string
		want string
	}{
		"all accounts": {all, "0"}, "flows": {[]string{m.Initial, m.Accrued, "-" + m.Executed, m.Compensated}, m.Current},
		"free and reserved": {[]string{m.Free, m.Reserved}, m.Current}, "free": {[]string{cmp.Or(balances["treasury"], "0")}, m.Free}, "reserved": {[]string{cmp.Or(balances["treasury/reserved"], "0")}, m.Reserved},
		"held": {held, m.Held}, "leaving": {leaving, m.Leaving},
	} {
		if got := sumOf(t, c.sum...); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// course checks the treasury's money over time: it begins with nothing on its way, changes only by what
// happened, and ends with the balance.
func (s *story) course(t *testing.T, balance api.TreasuryBalance, paid string) {
	t.Helper()
	var past api.TreasuryCourse
	s.get(t, "/v1/treasury/course", nil, &past)
	if len(past.Moments) == 0 {
		t.Fatal("no moment")
	}
	first, last := past.Moments[0], past.Moments[len(past.Moments)-1]
	if first.Reserved != "0" || first.Held != "0" || first.Leaving != "0" {
		t.Errorf("the first moment: %+v", first)
	}
	if last.Free != balance.Free || last.Reserved != balance.Reserved || last.Held != balance.Held || last.Leaving != balance.Leaving {
		t.Errorf("the last moment: %+v, want %+v", last, balance)
	}
	steps := []string{}
	for _, m := range past.Moments {
		if strings.Contains(m.Free+m.Reserved+m.Held+m.Leaving, "-") {
			t.Errorf("less than nothing: %+v", m)
		}
		if m.Disbursement == paid {
			steps = append(steps, m.Step)
		}
	}
	if fmt.Sprint(steps) != "[reserved paid final]" {
		t.Errorf("steps of a payment: %v", steps)
	}
}

func mustHex(t *testing.T, text string) []byte {
	t.Helper()
	raw, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// decodeID parses an id and returns the path of its object.
func decodeID(t *testing.T, text string) (id [32]byte, path string) {
	t.Helper()
	copy(id[:], mustHex(t, text))
	return id, "/" + text
}

// deposits finds a deposit by its whole reference only, and lists all in pages.
func (s *story) deposits(t *testing.T) {
	for reference, want := range map[string]int{"treasury 1": 1, " Treasury  1": 1, "treasury": 0, "1": 0, "a/b": 0, "\u0456": 0} {
		var found api.Deposits
		s.get(t, "/v1/treasury/deposits", url.Values{"reference": {reference}}, &found)
		if len(found.Deposits) != want || found.Deposits == nil {
			t.Errorf("%q: %+v", reference, found)
		}
		for _, d := range found.Deposits {
			if d.Account != "treasury" || d.Amount != "10000" || d.Reference != "treasury 1" || d.At == 0 {
				t.Errorf("%+v", d)
			}
		}
	}
	var all api.Deposits
	s.get(t, "/v1/treasury/deposits", nil, &all)
	if !slices.ContainsFunc(all.Deposits, func(d api.Deposit) bool { return d.Reference == "treasury 1" }) || all.Next != "" {
		t.Errorf("all deposits: %+v", all)
	}
	query := url.Values{"limit": {"1"}}
	for i, want := range all.Deposits {
		var page api.Deposits
		s.get(t, "/v1/treasury/deposits", query, &page)
		if query.Set("after", page.Next); len(page.Deposits) != 1 || page.Deposits[0] != want || (page.Next == "") != (i == len(all.Deposits)-1) {
			t.Errorf("page %d: %+v", i+1, page)
		}
	}
}
