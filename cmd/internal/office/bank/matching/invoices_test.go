package matching_test

import (
	"bytes"
	"encoding/csv"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
	"github.com/tallyvault/tallyvault/treasury"
)

var months = flag.Uint64("months", testrun.Size[uint64](4, 25), "simulate so many months of a treasury")

var suppliers = []treasury.Payee{
	{Name: "acme", Address: "Acme, AT61 1904 3002 3457 3201"},
	{Name: "bolt", Address: "Bolt, AT48 3200 0000 1234 5864"},
	{Name: "kivu", Address: "Kivu, Lake Bank, account 5521"},
}

// payersMoney is in the bank account from the first day, and no invoice may be paid with it.
const payersMoney = 1_000_000

// An invoice has the truth about one debt.
type invoice struct {
	body      fsm.DisbursementBody
	received  int64  // cents that the supplier has
	reference string // of the program, if the transfer that she has was in a file or list
	paidBy    *attempt
}

// An attempt is a disbursement for an invoice.
type attempt struct {
	*invoice
	id treasury.ID
}

// A month is a history of a committee and its bank.
type month struct {
	*committee
	*rand.Rand
	bank       matching.ModelBank
	withIBANs  bool
	attempts   []*attempt
	about      map[string]*attempt // by the bank's reference
	gifts      int64
	recordedTo int // the last day of the last statement
	seen       map[string]int
}

func newServer(t *testing.T) *nodeless.Server {
	server := nodeless.NewServer()
	server.Unknown = func(r *http.Request) { t.Errorf("package nodeless lacks %s", r.URL) }
	return server
}

func newMonth(t *testing.T, server *nodeless.Server, seed uint64) *month {
	m := &month{
		committee: newCommittee(t, server), Rand: rand.New(rand.NewPCG(seed, 0)), withIBANs: seed%2 == 0,
		about: map[string]*attempt{}, recordedTo: 1, seen: map[string]int{},
	}
	m.deposit("payer/city", payersMoney, m.book(payersMoney, "", "payer/city"))
	for _, s := range suppliers {
		m.decree("set_payee", &fsm.SetPayee{Payee: s.Name, Address: s.Address})
	}
	m.gift()
	return m
}

// TestModelOfInvoices lets careless admins run a treasury. They record the statement before each file, run the commands
// that it prints, and answer its questions truly. The bank never pays an invoice twice, and agrees with ledger and books.
func TestModelOfInvoices(t *testing.T) {
	server, seen := newServer(t), map[string]int{}
	for seed := range *months {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newMonth(t, server, seed)
			m.seen = seen
			events := []func(){
				m.propose, m.propose, m.vote, m.vote, m.vote, m.stop, m.gift, m.falseGift, m.changePayee, m.resend,
				m.payByHand, m.payAll, m.sendBack, m.repeat, m.recordStatement,
			}
			for range 27 {
				for range 7 {
					events[m.IntN(len(events))]()
				}
				m.tick(24 * time.Hour)
			}
			m.compare()
		})
	}
	t.Log(seen)
	for _, event := range []string{"by hand", "in parts", "file", "list", "held", "returned", "repeated", "not repeated", "veto", "rollback"} {
		if seen[event] == 0 {
			t.Errorf("no history has the event %q", event)
		}
	}
}

func (m *month) book(cents int64, iban, text string) string {
	reference := m.bank.Book(m.now.Day(), cents, iban, text)
	m.say("BANK %s on day %d: %d, %s", reference, m.now.Day(), cents, text)
	return reference
}

func (m *month) deposit(account string, cents uint64, reference string) {
	m.decree("deposit", &fsm.Deposit{Account: account, Asset: treasury.Asset, Amount: uint128.From64(cents), Reference: reference})
}

func (m *month) gift() {
	m.gifts += 130_000
	m.deposit("treasury", 130_000, m.book(130_000, "", "gift"))
}

// falseGift records money that never came, lets disbursements reserve it, and reverses it.
func (m *month) falseGift() {
	reference := fmt.Sprint("mistake ", m.nonce)
	m.deposit("treasury", 110_000, reference)
	m.vote()
	m.decree("debit", &fsm.Debit{Account: "treasury", Amount: uint128.From64(110_000), Reference: payouts.ReturnOf + reference, Note: "never came"})
}

// pick returns one of the attempts that fit, or nil.
func (m *month) pick(fits func(*attempt) bool) *attempt {
	list := slices.DeleteFunc(slices.Clone(m.attempts), func(a *attempt) bool { return !fits(a) })
	if len(list) == 0 {
		return nil
	}
	return list[m.IntN(len(list))]
}

func (m *month) withStatus(statuses ...treasury.Status) *attempt {
	return m.pick(func(a *attempt) bool {
		d, _ := m.node.View().Book().Get(a.id)
		return slices.Contains(statuses, d.Status)
	})
}

// propose draws from few amounts, so that equal ones are frequent.
func (m *month) propose() {
	s := suppliers[m.IntN(len(suppliers))]
	body := fsm.DisbursementBody{
		Title: fmt.Sprint("invoice ", m.nonce), Destination: "payee/" + s.Name, Payee: s.Address, Amount: uint128.From64(70_000 + 10_000*m.Uint64N(3)),
	}
	in := &invoice{body: body}
	if earlier := m.withStatus(treasury.Voting, treasury.Timelocked); earlier != nil && m.IntN(4) == 0 {
		body.Deps = [][32]byte{earlier.id}
	}
	m.open(in, body)
}

func (m *month) open(in *invoice, body fsm.DisbursementBody) (proposed bool) {
	if !m.send("ann", "propose", &fsm.Propose{DisbursementBody: body}) {
		return false
	}
	a := &attempt{in, treasury.ID(m.last.Identity())}
	m.attempts = append(m.attempts, a)
	m.decree("open", &fsm.Open{Disbursement: a.id})
	return true
}

func (m *month) vote() {
	if a := m.withStatus(treasury.Voting); a != nil {
		d, _ := m.node.View().Book().Get(a.id)
		for _, who := range []string{"ann", "ben"} {
			m.send(who, "vote", &fsm.Vote{Disbursement: a.id, Content: d.Content, Verdict: fsm.VerdictApprove})
		}
	}
}

// stop vetoes a disbursement, or rolls one back with two commands.
func (m *month) stop() {
	if a := m.withStatus(treasury.Executed); a != nil && m.IntN(3) == 0 {
		for _, reason := range []string{"wrong", "forged"} {
			m.send("ann", "rollback", &fsm.Rollback{Disbursement: a.id, Reason: reason})
		}
		m.seen["rollback"]++
	} else if a := m.withStatus(treasury.Voting, treasury.Timelocked); a != nil && m.IntN(3) == 0 {
		m.decree("veto", &fsm.Veto{Disbursement: a.id, Reason: "wrong"})
		m.seen["veto"]++
	}
}

func (m *month) changePayee() {
	s := suppliers[m.IntN(len(suppliers))]
	if m.IntN(3) == 0 {
		s.Address = ""
	}
	m.send("ann", "set_payee", &fsm.SetPayee{Payee: s.Name, Address: s.Address})
}

// resend sends the same bytes again, as a run after a crash does.
func (m *month) resend() { m.submit(m.last) }

// transfer lets the bank pay some of an invoice.
func (m *month) transfer(a *attempt, cents int64, reference string) {
	to, _ := sepa.FindRecipient(a.body.Payee)
	m.about[m.book(-cents, to.IBAN, strings.TrimSpace(reference+" "+a.body.Title))] = a
	a.received, a.reference, a.paidBy = a.received+cents, reference, a
	if a.received > int64(a.body.Amount.Lo) {
		m.fail("the bank has paid %s twice", a.body.Title)
	}
}

// payByHand pays an unpaid invoice in online banking, without a reference.
func (m *month) payByHand() {
	a := m.pick(func(a *attempt) bool {
		w, known := m.node.View().Book().Withdrawal(a.id)
		return known && a.received == 0 && (w.State == treasury.Requested || w.State == treasury.Failed)
	})
	if a == nil || m.owes() {
		return
	}
	if m.IntN(3) == 0 {
		m.transfer(a, 20_000+int64(m.nonce), "")
		m.seen["in parts"]++
	}
	m.transfer(a, int64(a.body.Amount.Lo)-a.received, "")
	m.seen["by hand"]++
}

func (m *month) owes() bool { return !m.node.View().Book().Owed(treasury.Treasury).IsZero() }

// payAll gives the bank a file, and then a list with the transfers that no file can have.
func (m *month) payAll() {
	m.recordStatement()
	m.payDocument("file", payouts.NewID(m.now, uint16(m.nonce)))
	m.payDocument("list", payouts.NewListID(m.now, uint16(m.nonce)))
}

func (m *month) payDocument(kind, id string) {
	books := must(payouts.ReadBooks(m.t.Context(), m.client, euros, nil))
	var candidates []api.Withdrawal
	attempts := map[string]*attempt{}
	for _, a := range m.attempts {
		if w := books.Open[a.id.String()]; w.State == "requested" || w.State == "failed" {
			candidates, attempts[w.ID] = append(candidates, w), a
		}
	}
	ready, apart := payouts.Plan(candidates, payouts.Bank{Books: books, Retry: true, ByHand: kind == "list"})
	if slices.ContainsFunc(apart, payouts.Transfer.Held) {
		m.seen["held"]++
	}
	if len(ready) == 0 {
		return
	}
	rows := must(payouts.Rows(id, ready))
	m.decree("payout", &fsm.Payout{Payouts: rows})
	for i, t := range ready {
		m.transfer(attempts[t.Withdrawal.ID], int64(t.Cents), rows[i].Reference)
		if m.node.View().Book().PayoutAddress(treasury.AccountID(t.Withdrawal.Account)) == "" {
			m.fail("the %s pays the removed %s", kind, t.Withdrawal.Account)
		}
	}
	if m.bank.Balance(m.now.Day()) < payersMoney {
		m.fail("the %s has spent the payer's money", kind)
	}
	m.seen[kind]++
}

// sendBack returns a transfer, before or after its result is recorded.
func (m *month) sendBack() {
	if a := m.pick(func(a *attempt) bool { return a.paidBy == a && a.reference != "" }); a != nil {
		m.about[m.book(a.received, "", "account closed "+a.reference)] = a
		a.received, a.reference, a.paidBy = 0, "", nil
		m.seen["returned"]++
	}
}

// repeat tries to pay any final disbursement again.
func (m *month) repeat() {
	if a := m.withStatus(treasury.Finalized); a != nil && m.openRepeat(a) {
		m.seen["repeated"]++
	} else if a != nil {
		m.seen["not repeated"]++
	}
}

func (m *month) openRepeat(a *attempt) (proposed bool) {
	body := a.body
	body.Summary = claim.RepeatSummary(a.id.String())
	return m.open(a.invoice, body)
}

func (m *month) statementFrom(day int) bankstatement.Statement {
	return must(bankstatement.Parse([]byte(m.bank.Statement(day, m.now.Day(), m.withIBANs)), bankstatement.Options{Money: euros}))
}

// recordStatement gives the program a statement that overlaps the last one, until nothing is left to do.
func (m *month) recordStatement() {
	s := m.statementFrom(1 + m.IntN(m.recordedTo))
	m.recordedTo = m.now.Day()
	for {
		results := matching.Match(s, m.ledger())
		if slices.ContainsFunc(results, m.act) {
			continue
		}
		for _, r := range results {
			if r.Outcome != matching.Before {
				m.fail("%s stays: %v", r.Reference(), r)
			}
		}
		return
	}
}

// act takes the next step for a movement, and reports whether there was one.
func (m *month) act(r *matching.Result) bool {
	for _, c := range r.Changes {
		m.recordResult(c.Payout.Withdrawal, c.Payout.Reference, c.State.String())
	}
	a := m.about[r.Reference()]
	if r.Outcome != matching.Open || a == nil {
		return r.Changes != nil
	}
	for line := range strings.Lines(r.Next) {
		if strings.Contains(line, a.id.String()) && !strings.HasPrefix(line, "if it did:") || strings.HasPrefix(line, "if this is another payment:") ||
			strings.HasPrefix(line, "tallyvault deposit") {
			m.say("%s: %s", r.Reference(), r.Reason)
			m.run(line)
			return true
		}
	}
	return false
}

// compare checks that the bank, the ledger and the exported books agree to the cent.
func (m *month) compare() {
	for m.owes() {
		m.gift()
		m.tick(time.Minute)
	}
	m.recordStatement()
	want := map[string]int64{"assets:bank": m.bank.Balance(m.now.Day()), "equity:contributions": -m.gifts}
	for _, a := range m.attempts {
		d := must(client.Read(m.t.Context(), m.client, api.GetDisbursement.Of(a.id.String()), nil))
		isPaid := d.Transfer != nil && d.Transfer.State == "paid" && d.Returned() == nil
		if isPaid != (a.paidBy == a) {
			m.fail("%s is shown as %+v, and its supplier has %d", d.ID, d.Transfer, a.received)
		}
		if isPaid || d.Reserved || d.Status == "executed" || d.Transfer != nil && d.Transfer.State != "paid" {
			want["expenses:payees:"+strings.TrimPrefix(d.Destination, "payee/")] += int64(a.body.Amount.Lo)
		}
	}
	got := m.exportedBalances()
	for account, cents := range want {
		if got[account] != cents {
			m.fail("the books have %d in %s, want %d", got[account], account, cents)
		}
	}
	if r := must(m.books().Reconcile(m.statementFrom(1), m.ledger())); len(r.Statement)+len(r.Books)+len(r.Perhaps) > 0 {
		m.fail("the month does not reconcile: %+v", r)
	}
}

// exportedBalances returns the closing debits less credits of the trial balance.
func (m *month) exportedBalances() map[string]int64 {
	var file bytes.Buffer
	m.check(m.books().WriteBalances(&file))
	cents := func(cell string) int64 { return must(strconv.ParseInt("0"+strings.Replace(cell, ".", "", 1), 10, 64)) }
	balances := map[string]int64{}
	for _, row := range must(csv.NewReader(&file).ReadAll())[1:] {
		balances[row[0]] = cents(row[6]) - cents(row[7])
	}
	return balances
}
