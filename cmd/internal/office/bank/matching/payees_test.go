package matching_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// finalize approves the newest attempt, and lets its windows pass.
func (m *month) finalize() *attempt {
	m.vote()
	for range 4 {
		m.tick(time.Hour)
	}
	return m.attempts[len(m.attempts)-1]
}

func (m *month) wantFinding(name string, payload any, want string) {
	m.t.Helper()
	if got := fmt.Sprint(must(m.review(m.signed("ann", name, payload))).Findings); !strings.Contains(got, want) {
		m.t.Errorf("the signers of %s read %s, want %s", name, got, want)
	}
}

func (m *month) shown(a *attempt) api.OneDisbursement {
	return must(client.Read(m.t.Context(), m.client, api.GetDisbursement.Of(a.id.String()), nil))
}

func TestAReturnedInvoice(t *testing.T) {
	m := newMonth(t, newServer(t), 0)
	m.propose()
	first := m.finalize()
	m.payAll()
	m.recordStatement()
	deposit := "return of " + first.reference
	m.sendBack()
	m.recordStatement()
	timeline := must(client.Read(t.Context(), m.client, api.GetTreasuryTimeline, url.Values{"disbursement": {first.id.String()}}))
	if back := m.shown(first).Returned(); back == nil || back.Amount != first.body.Amount.String() || len(timeline.Returns) != 1 || !timeline.Returns[0].Final {
		t.Fatalf("the return is %+v, with %d receipts", back, len(timeline.Returns))
	}
	m.wantFinding("propose", &fsm.Propose{DisbursementBody: first.body}, "CAME BACK")

	m.decree("debit", &fsm.Debit{Account: "treasury", Amount: first.body.Amount, Reference: "return of " + deposit, Note: "a mistake"})
	if m.openRepeat(first) {
		t.Fatal("a reversed deposit counts as a return")
	}
	m.deposit("treasury", first.body.Amount.Lo, "correction of "+deposit)
	if !m.openRepeat(first) || m.openRepeat(first) {
		t.Fatal("it must be repeated once")
	}
	m.decree("veto", &fsm.Veto{Disbursement: m.attempts[1].id, Reason: "the same account"})
	if !m.openRepeat(first) {
		t.Fatal("a vetoed repeat counts")
	}
	again := m.finalize()
	if by, same := m.shown(first).Returned().PaidAgainBy, m.shown(again).SameInvoice; by != again.id.String() || same != nil {
		t.Errorf("it is paid again by %q, whose invoice %d others have", by, len(same))
	}
	m.payAll()
	m.compare()
}

func TestARemovedPayee(t *testing.T) {
	m := newMonth(t, newServer(t), 0)
	m.propose()
	removal := &fsm.SetPayee{Payee: strings.TrimPrefix(m.attempts[0].body.Destination, "payee/")}
	m.wantFinding("set_payee", removal, "cannot be executed")
	a := m.finalize()
	m.wantFinding("set_payee", removal, a.id.String()[:12])
	m.decree("set_payee", removal)
	if m.payAll(); a.received != 0 {
		t.Fatal("she is paid")
	}
	m.payByHand() // the books must follow the bank despite the hold
	m.compare()
}

func TestPostedCommandsAgainstATransfer(t *testing.T) {
	m := newMonth(t, newServer(t), 0)
	m.propose()
	id := m.finalize().id
	payout := func(reference string) *fsm.Payout {
		return &fsm.Payout{Payouts: []fsm.PayoutRow{{Withdrawal: id, Reference: reference, PaymentTerms: m.termsOf(fsm.Identity(id))}}}
	}
	must(m.node.Inbox.Post(m.node.View(), "ann", m.signed("ann", "recall", &fsm.Recall{Withdrawals: [][32]byte{id}}), nil))
	m.wantFinding("payout", payout("wire 7"), "a posted recall")
	posted := m.signed("ann", "payout", payout("transfer 2026-12-01 700.00 ~k3fa.b2xq.7mde"))
	must(m.node.Inbox.Post(m.node.View(), "ann", posted, nil))
	if m.send("ann", "payout", payout("TV-20261201-221530-3F9A-0001")) {
		t.Error("the file has the transfer too")
	}
}

func TestMistakesAboutARepeat(t *testing.T) {
	m := newMonth(t, newServer(t), 0)
	m.gift()
	m.propose()
	first := m.finalize()
	m.payAll()
	m.recordStatement()
	deposit, amount := "return of "+first.reference, first.body.Amount
	m.deposit("payer/city", amount.Lo, deposit)
	if m.openRepeat(first) {
		t.Fatal("a deposit for another account counts as a return")
	}
	m.decree("debit", &fsm.Debit{Account: "payer/city", Amount: amount, Reference: "return of " + deposit, Note: "a mistake"})
	m.deposit("treasury", amount.Lo, "correction of "+deposit)

	repeat, plain := first.body, first.body
	repeat.Summary, plain.Title = claim.RepeatSummary(first.id.String()), "once more"
	m.decree("propose", &fsm.Propose{DisbursementBody: plain})
	m.wantFinding("propose", &fsm.Propose{DisbursementBody: repeat}, `"once more", has the same payee and amount`)
	if repeat.Amount = amount.Add64(1); m.open(first.invoice, repeat) {
		t.Fatal("the repeat pays more")
	}

	m.openRepeat(first)
	again := m.finalize()
	m.decree("debit", &fsm.Debit{Account: "treasury", Amount: amount, Reference: "return of correction of " + deposit, Note: "it never came back"})
	if m.payAll(); m.shown(again).Transfer.State != "requested" {
		t.Error("the repeat is not held back")
	}
}
