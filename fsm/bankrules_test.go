package fsm

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/treasury"
)

// treasurer is a rig for the cases that a treasurer meets in the bank's statements.
type treasurer struct{ *rig }

// newTreasurer begins with 100,000 at the bank. The end of the test checks a replay and a snapshot.
func newTreasurer(t *testing.T) treasurer {
	r := treasurer{bankWorld(t)}
	r.records("decided", creditLine(100_000, booking("deposit", 100_000, "gift")))
	t.Cleanup(r.checkReplicas)
	return r
}

// gets sends a command, and checks the summary of its outcome.
func (r treasurer) gets(want string, c *Command) {
	r.t.Helper()
	if got := summary(r.send(c)[0].Refusal); got != want {
		r.t.Errorf("%s: got %q, want %q", c.Name(), got, want)
	}
}

// records states a line in place of its last revision, and checks its state afterwards.
func (r treasurer) records(want treasury.LineState, l StatementLine) {
	r.t.Helper()
	l.Seen = r.storedLine(l).Revision
	r.must(r.statement(l))
	r.hasLine(want, l)
}

func (r treasurer) hasLine(want treasury.LineState, l StatementLine) {
	r.t.Helper()
	if got := r.storedLine(l).State; got != want {
		r.t.Errorf("the line of %v is %q, want %q; outcomes %+v", l.Amount, got, want, r.last.Outcomes)
	}
}

func (r treasurer) hasAtTheBank(want uint64) {
	r.t.Helper()
	if got := r.bankBalance(); got != want {
		r.t.Errorf("the books have %d at the bank, want %d", got, want)
	}
}

// finalInvoice returns the id of a new withdrawal of a payee.
func (r treasurer) finalInvoice(payee string, units uint64) [32]byte {
	id := r.newApproved(invoiceOf(payee, units))
	r.pass(14)
	return id
}

func (r treasurer) payout(id [32]byte, reference string) *Command {
	return r.threshold(&Payout{Withdrawal: id, Reference: reference})
}

// delayDebits lets debits wait for four heights.
func (r treasurer) delayDebits() { r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 2})) }

func (r treasurer) debit(account string, units uint64, reference string) *Command {
	return r.threshold(&Debit{Account: account, Amount: amount(units), Reference: reference, Note: "a fee"})
}

// Two invoices were paid in one transfer, and the bank added a charge.
func TestBookingsOfALineCountAllOrNone(t *testing.T) {
	r := newTreasurer(t)
	first, second := r.resultOf("paid", r.finalInvoice("acme", 700), "x1"), r.resultOf("paid", r.finalInvoice("acme", 300), "x2")
	charge := booking("debit", 15, "x3")
	r.gets("MalformedPayload bookings other_sum", r.statement(debitLine(1_015, first, second)))

	wrong := second
	wrong.Account = "payee/grid"
	r.records("undecided", debitLine(1_015, first, wrong, charge))
	r.hasAtTheBank(100_000)
	r.records("decided", debitLine(1_015, first, second, charge))
	r.hasAtTheBank(98_985)
}

// A transfer comes back, less a charge, before its debit is recorded. The invoice is then paid in two parts.
func TestReturnBeforeItsDebit(t *testing.T) {
	r := newTreasurer(t)
	id := r.finalInvoice("grid", 500)
	r.must(r.payout(id, "tv-1"))
	r.records("decided", creditLine(490, r.resultOf("failed", id, "tv-1"), booking("debit", 10, "charge")))
	r.records("decided", debitLine(500, booking("noted_out", 500, "tv-1")))
	r.hasAtTheBank(99_990)

	r.records("decided", debitLine(200, booking("noted_out", 200, "")))
	r.records("decided", debitLine(300, r.resultOf("paid", id, "by hand"), booking("noted_in", 200, "")))
	r.hasAtTheBank(99_490)
}

// The bank books a file as one sum, of which the old command has recorded one transfer. Then it pays the file again.
func TestOneSumForAFile(t *testing.T) {
	const transfers = 60
	r := newTreasurer(t)
	r.must(r.threshold(&Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: amount(900), Reference: "advance"}))
	r.must(r.threshold(&SetAccount{Principal: "city", Address: cityIBAN}))
	payout := func(reference string) *Command {
		return r.threshold(&Payout{Reference: reference, PaymentTerms: PaymentTerms{"payer/city", amount(9), cityIBAN}})
	}
	sum, take := debitLine(transfers*9), &TakeTransfers{Document: "file"}
	for i := range transfers {
		reference := fmt.Sprint("tv-", i)
		r.must(payout(reference))
		take.References = append(take.References, reference)
		sum.Bookings = append(sum.Bookings, r.resultOf("paid", PayoutID(reference), reference))
	}
	r.must(r.sign("alice", take))
	r.must(r.threshold(&RecordPayout{Withdrawal: PayoutID("tv-7"), Reference: "tv-7", Result: "paid"}))
	r.records("decided", sum)

	sum.Number, sum.Accounts = 1, []string{"payer/city"}
	r.records("undecided", sum)
	r.gets("InvalidTransition held_back", payout("one more"))
	r.hasAtTheBank(100_360)
}

func TestLineCountsOnceInAnyFormat(t *testing.T) {
	r := newTreasurer(t)
	camt, csv := creditLine(5_000, booking("deposit", 5_000, "B77")), creditLine(5_000, booking("deposit", 5_000, "2025-11-01 50.00"))
	camt.ID = "B77"
	r.must(r.statement(camt), r.threshold(&RecordStatement{BankAccount: "at611904300234573201", Lines: []StatementLine{csv}}))
	r.hasAtTheBank(105_000)
}

func TestEqualLinesOfTwoBankAccountsBothCount(t *testing.T) {
	r := newTreasurer(t)
	r.records("decided", debitLine(490, booking("debit", 490, "fee a")))
	r.must(r.threshold(&RecordStatement{BankAccount: "savings 12", Lines: []StatementLine{debitLine(490, booking("debit", 490, "fee b"))}}))
	r.hasAtTheBank(99_020)
}

func TestStatementWithoutLinesStatesItsBalances(t *testing.T) {
	r := newTreasurer(t)
	o := r.must(r.threshold(&RecordStatement{BankAccount: "giro", Opening: &BankBalance{"2025-10-01", "-5"}, Closing: &BankBalance{bankDay, "0"}}))[0]
	const facts = "[{bank_account giro} {opening_day 2025-10-01} {opening -5} {closing_day 2025-11-01} {closing 0} {recorded 0}]"
	prints(t, facts+" "+facts+" []", o.Result, r.last.Receipts[0].Body.(*ThresholdReceipt).Facts, o.RefusedLines())
}

func TestDepositOfTheOldCommandExplainsOneLine(t *testing.T) {
	r := newTreasurer(t)
	r.must(r.threshold(&Deposit{Account: "treasury", Asset: treasury.Asset, Amount: amount(30), Reference: "B78"}))
	r.records("undecided", creditLine(30, booking("deposit", 30, "B78")))
	noted := creditLine(30, booking("noted_in", 30, "B78"))
	r.records("decided", noted)
	noted.Number = 1
	r.records("undecided", noted)
	r.hasAtTheBank(100_030)
}

func TestReopenedLineHoldsBackItsPayment(t *testing.T) {
	r := newTreasurer(t)
	id := r.finalInvoice("roofer", 1_240)
	r.records("decided", debitLine(1_240, booking("noted_out", 1_240, "")))
	r.records("undecided", debitLine(1_240))
	r.gets("InvalidTransition held_back", r.payout(id, "tv-1"))
	r.records("decided", debitLine(1_240, r.resultOf("paid", id, "by hand")))
	r.hasAtTheBank(98_760)
}

// A line came from the file of another bank. A command that was written before it cannot bring it back.
func TestVoidLineStaysVoid(t *testing.T) {
	r := newTreasurer(t)
	older := r.statement(creditLine(800, booking("deposit", 800, "B5")))
	r.records("decided", creditLine(800, booking("deposit", 800, "B4")))
	void := creditLine(800, booking("noted_in", 800, "B4"), booking("debit", 800, "return of B4"))
	void.Void = true
	r.records("void", void)
	r.must(older)
	r.hasLine("void", void)
	r.hasAtTheBank(100_000)
}

// A waiting debit survives a restart, and its receipt has the identity that the admins signed.
func TestDebitOfALineWaitsForTheDelay(t *testing.T) {
	r := newTreasurer(t)
	r.delayDebits()
	fee := debitLine(490, booking("debit", 490, "fee"))
	signed := r.must(r.statement(fee))[0].ID
	fee.Number = 1
	r.records("undecided", fee) // the reference has a line while it waits
	r.m = restore(t, r.rig, r.m.View())
	r.pass(3)
	r.hasAtTheBank(100_000)
	r.pass(1)
	r.hasAtTheBank(99_510)
	var identities []Identity
	for _, receipt := range r.last.Receipts {
		if debit, is := receipt.Body.(*ThresholdReceipt); is {
			identities = append(identities, debit.Identity)
		}
	}
	prints(t, fmt.Sprint([]Identity{signed}), identities)
}

// However a waiting debit ends without being booked, its line is undecided, and can be decided again.
func TestLineOfAnEndedDebitIsUndecided(t *testing.T) {
	for name, end := range map[string]func(treasurer){
		"a veto": func(r treasurer) {
			r.must(r.sign("carol", &Veto{Disbursement: r.m.View().Delayed()[0].Command.id, Reason: "what is it?"}))
		},
		"a recovery": func(r treasurer) {
			r.pass(1)
			r.begin(r.nextEra())
		},
		"a revoked signer": func(r treasurer) {
			r.must(r.thresholdBy(&RevokePrincipal{Principal: "bob"}, "alice", "carol"))
			r.pass(4)
			r.people["bob"] = testKey("bob 2")
			r.must(r.thresholdBy(r.keyRegistration("bob", r.people["bob"]), "alice", "carol"))
		},
		"a debit of another amount":  func(r treasurer) { r.must(r.debit("treasury", 49, "FEE")) },
		"a debit of another account": func(r treasurer) { r.must(r.debit("payer/city", 490, "fee")) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newTreasurer(t)
			r.delayDebits()
			fee := debitLine(490, booking("debit", 490, "fee"))
			r.records("decided", fee)
			end(r)
			r.hasLine("undecided", fee)
			r.records("decided", fee)
			r.pass(4)
			r.hasLine("decided", fee)
			r.hasAtTheBank(99_510)
		})
	}
}

// The owner of a debit reads its note, and the text of a sum may name others.
func TestOnlyADebitOfAWholeLineHasItsText(t *testing.T) {
	r := newTreasurer(t)
	whole, sum := debitLine(5, booking("debit", 5, "whole")), debitLine(7, booking("debit", 5, "part"), booking("noted_out", 2, ""))
	whole.Text, sum.Text = "a fee", "a fee and the rent"
	r.must(r.statement(whole, sum))
	for reference, want := range map[string]string{"whole": "a fee", "part": "part"} {
		w, _ := r.m.View().Book().Withdrawal(treasury.ID(DebitID(reference)))
		prints(t, want, w.Payee)
	}
}

func TestEqualDebitKeepsTheLineDecided(t *testing.T) {
	r := newTreasurer(t)
	r.delayDebits()
	fee := debitLine(490, booking("debit", 490, "fee"))
	r.records("decided", fee)
	r.must(r.debit("treasury", 490, "fee"))
	r.pass(4)
	r.hasLine("decided", fee)
	r.hasAtTheBank(99_510)
}

// A payer lacks the money for a debit. If the admins drop it, the books lack the line's amount.
func TestLineOfADroppedDebitIsUndecided(t *testing.T) {
	r := newTreasurer(t)
	owed := debitLine(490, Booking{Kind: "debit", Amount: amount(490), Reference: "reversal", Account: "payer/city"})
	r.records("decided", owed)
	r.must(r.threshold(&RecordPayout{Reference: "reversal", Result: "failed", PaymentTerms: PaymentTerms{"payer/city", amount(490), ""}}))
	r.hasLine("undecided", owed)

	r.records("decided", owed)
	r.records("decided", debitLine(490, booking("debit", 490, "reversal"))) // the treasury bears it
	prints(t, "4 0", r.storedLine(owed).Revision, r.m.View().Book().Owed("payer/city"))
	r.hasAtTheBank(99_510)
}

func TestTakeOver(t *testing.T) {
	r := newTreasurer(t)
	r.must(r.payout(r.finalInvoice("acme", 700), "tv-1"))
	for _, step := range []struct {
		who      string
		replaces *Take
		want     string
	}{
		{"ada", nil, "Unauthorized"},
		{"alice", nil, "accepted"},
		{"alice", nil, "accepted"}, // after a crash
		{"bob", nil, "InvalidTransition taken"},
		{"bob", &Take{"alice", "file"}, "accepted"},
		{"carol", &Take{"alice", "file"}, "InvalidTransition taken"},
		{"alice", nil, "InvalidTransition taken"},
	} {
		r.gets(step.want, r.sign(step.who, &TakeTransfers{Document: "file", Replaces: step.replaces, References: []string{"TV-1"}}))
	}
}

// Another admin's pay run is approved while a line with two hand payments waits for its signature.
func TestARefusedLineHoldsBackAllThatItWouldHavePaid(t *testing.T) {
	d := newTreasurer(t)
	panels, roof := d.finalInvoice("acme", 700), d.finalInvoice("roofer", 300)
	byHand := d.statement(debitLine(1_000, d.resultOf("paid", panels, "by hand 1"), d.resultOf("paid", roof, "by hand 2")))
	d.must(d.threshold(&Payout{Withdrawal: panels, Reference: "tv-1"}))
	d.must(byHand)
	take := d.sign("alice", &TakeTransfers{Document: "file", References: []string{"tv-1"}})
	for _, c := range []*Command{take, d.threshold(&Payout{Withdrawal: roof, Reference: "tv-2"})} {
		if got := summary(d.send(c)[0].Refusal); got != "InvalidTransition held_back" {
			t.Errorf("%s is %s", c.Name(), got)
		}
	}
}

// The debit names no recipient, and another line pays the invoice while its decision waits for a signature.
func TestARefusedLineKeepsItsHoldOnTheAmount(t *testing.T) {
	d := newTreasurer(t)
	panels, roof := d.finalInvoice("acme", 700), d.finalInvoice("roofer", 700)
	guess, other := debitLine(700, d.resultOf("paid", panels, "by hand 1")), debitLine(700, d.resultOf("paid", panels, "by hand 2"))
	other.Number = 1
	d.must(d.statement(other))
	d.must(d.statement(guess))
	if got := summary(d.send(d.threshold(&Payout{Withdrawal: roof, Reference: "tv-1"}))[0].Refusal); got != "InvalidTransition held_back" {
		t.Errorf("the other payout of that amount is %s", got)
	}
}

// A payout without a request meets the hold before any other rule has looked at its amount.
func TestTheHoldAcceptsAnyAmount(t *testing.T) {
	d := treasurer{bankWorld(t)}
	d.records("decided", creditLine(100_000, booking("deposit", 100_000, "gift")))
	d.must(d.threshold(&Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: amount(900), Reference: "advance"}))
	d.must(d.threshold(&SetAccount{Principal: "city", Address: cityIBAN}))
	d.records("decided", debitLine(15, booking("debit", 15, "fee")))
	d.records("undecided", debitLine(15, booking("noted_out", 15, "fee"), booking("deposit", 15, "return of fee")))
	greatest := Amount{Lo: 1<<64 - 1, Hi: 1<<64 - 1}
	d.gets("InsufficientFunds", d.threshold(&Payout{Reference: "tv-1", PaymentTerms: PaymentTerms{"payer/city", greatest, cityIBAN}}))
}

func TestATransferThatTheBankHasDebitedIsNotTaken(t *testing.T) {
	d := newTreasurer(t)
	d.must(d.threshold(&Payout{Withdrawal: d.finalInvoice("acme", 700), Reference: "tv-1"}))
	d.must(d.statement(debitLine(700, booking("noted_out", 700, "tv-1"))))
	if got := summary(d.send(d.sign("alice", &TakeTransfers{Document: "file", References: []string{"tv-1"}}))[0].Refusal); got != "InvalidTransition has_line" {
		t.Errorf("the take is %s", got)
	}
}

func TestAVetoReopensOnlyALineThatLosesItsDebit(t *testing.T) {
	d := newTreasurer(t)
	veto := func() {
		d.must(d.sign("carol", &Veto{Disbursement: d.m.View().Delayed()[0].Command.id, Reason: "no"}))
	}
	owed := debitLine(490, Booking{Kind: "debit", Amount: amount(490), Account: "payer/city", Reference: "B1"})
	d.must(d.statement(owed))
	d.must(d.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 50}))
	d.must(d.threshold(&Debit{Account: "treasury", Amount: amount(490), Reference: "B1", Note: "the treasury bears it"}))
	if veto(); d.storedLine(owed).State != treasury.LineDecided {
		t.Errorf("the payer still owes the debit, and its line is %+v", d.storedLine(owed))
	}

	noFee := debitLine(700, booking("debit", 700, "B2"))
	noFee.Accounts = []string{"treasury"}
	d.must(d.statement(noFee))
	veto()
	if n := d.storedLine(noFee); !n.HoldsBack("payee/acme", amount(700)) {
		t.Errorf("a vetoed fee holds nothing back: %+v", n)
	}
}
