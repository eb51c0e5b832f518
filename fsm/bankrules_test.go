package fsm

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/treasury"
)

const giro, bankDay = "AT61 1904 3002 3457 3201", "2025-11-01"

func (r *rig) line(l StatementLine) (treasury.Line, bool) {
	n := treasury.Line{BankAccount: giro, Day: l.Day, Credit: l.Credit, Amount: l.Amount, Number: l.Number}
	return r.m.state.book.Line(n.Key())
}

// desk is a committee with 100,000 at its bank.
type desk struct{ *rig }

func newDesk(t *testing.T) desk {
	d := desk{bankWorld(t)}
	d.record(in(100_000, part("deposit", 100_000, "gift")))
	t.Cleanup(func() {
		if d.replay().View().Digest() != d.m.View().Digest() || restore(t, d.rig, d.m.View()).View().Digest() != d.m.View().Digest() || d.m.state.consistent() != nil {
			t.Error("a replay or a snapshot has another state")
		}
	})
	return d
}

func out(units uint64, b ...Booking) StatementLine {
	return StatementLine{Day: bankDay, Amount: amount(units), Bookings: b}
}

func in(units uint64, b ...Booking) StatementLine {
	return StatementLine{Day: bankDay, Credit: true, Amount: amount(units), Bookings: b}
}

func part(kind string, units uint64, reference string) Booking {
	k := Booking{Kind: kind, Amount: amount(units), Reference: reference}
	if !treasury.BookingKind(kind).IsNoted() {
		k.Account = "treasury"
	}
	return k
}

func (d desk) result(kind string, id [32]byte, reference string) Booking {
	w, _ := d.m.state.book.Withdrawal(id)
	return Booking{kind, w.Amount, reference, string(w.Account), id}
}

func (d desk) do(c *Command) string { return summary(d.send(c)[0].Refusal) }

func (d desk) statement(lines ...StatementLine) *Command {
	return d.threshold(&RecordStatement{BankAccount: giro, Lines: lines})
}

// record states a line in place of its last revision, and returns its state.
func (d desk) record(l StatementLine) string {
	old, _ := d.line(l)
	l.Seen = old.Revision
	if outcome := d.do(d.statement(l)); outcome != "accepted" {
		return outcome
	}
	n, _ := d.line(l)
	return string(n.State)
}

func (d desk) final(payee string, units uint64) [32]byte {
	c := d.sign("alice", &Propose{DisbursementBody: DisbursementBody{Title: "t", Destination: "payee/" + payee, Payee: "account " + payee, Amount: amount(units)}})
	d.must(c)
	d.must(d.sign("alice", &Open{Disbursement: c.id}))
	d.must(d.voteOf("alice", c.id), d.voteOf("carol", c.id))
	d.pass(14)
	return c.id
}

func (d desk) pay(id [32]byte, reference string) string {
	return d.do(d.threshold(&Payout{Withdrawal: id, Reference: reference}))
}

func (d desk) is(what string, got, want any) {
	d.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		d.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (d desk) books() uint64 { return d.balance("external/BLOCK") }

func TestBankOneLineWithSeveralBookings(t *testing.T) {
	d := newDesk(t)
	a, b := d.final("acme", 700), d.final("acme", 300)
	d.is("a part is missing", d.record(out(1_015, d.result("paid", a, "x1"), d.result("paid", b, "x2"))), "MalformedPayload bookings other_sum")
	wrong := d.result("paid", b, "x2")
	wrong.Account = "payee/grid"
	d.is("a refused part", d.record(out(1_015, d.result("paid", a, "x1"), wrong, part("debit", 15, "x3"))), "undecided")
	d.is("the other parts", d.withdrawalState(a), "requested")
	d.is("two invoices and a charge", d.record(out(1_015, d.result("paid", a, "x1"), d.result("paid", b, "x2"), part("debit", 15, "x3"))), "decided")
	d.is("books", d.books(), 98_985)
	c := d.final("grid", 500)
	d.pay(c, "tv-1")
	d.is("the return comes first, less a charge", d.record(in(490, d.result("failed", c, "tv-1"), part("debit", 10, "x4"))), "decided")
	d.is("its debit", d.record(out(500, part("noted_out", 500, "tv-1"))), "decided")
	d.is("books", d.books(), 98_975)
	d.is("first of two parts", d.record(out(200, part("noted_out", 200, ""))), "decided")
	d.is("second of two parts", d.record(out(300, d.result("paid", c, "x5"), part("noted_in", 200, ""))), "decided")
	d.is("books", d.books(), 98_475)
}

func TestBankOneSumForAFile(t *testing.T) {
	d := newDesk(t)
	d.must(d.threshold(&Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: amount(900), Reference: "advance"}))
	d.must(d.threshold(&SetAccount{Principal: "city", Address: cityIBAN}))
	sum := out(60 * 9)
	for i := range 60 {
		reference := fmt.Sprint("tv-", i)
		d.must(d.threshold(&Payout{Reference: reference, PaymentTerms: PaymentTerms{"payer/city", amount(9), cityIBAN}}))
		sum.Bookings = append(sum.Bookings, d.result("paid", PayoutID(reference), reference))
	}
	d.must(d.sign("alice", &TakeTransfers{Document: "f", References: mapped(sum.Bookings, func(k Booking) string { return k.Reference })}))
	d.must(d.threshold(&RecordPayout{Withdrawal: PayoutID("tv-7"), Reference: "tv-7", Result: "paid"}))
	d.is("the sum, after one result by the old command", d.record(sum), "decided")
	sum.Number, sum.Account = 1, "payer/city"
	d.is("the file is paid again", d.record(sum), "undecided")
	d.is("a payout without a request", d.do(d.threshold(&Payout{Reference: "tv-x", PaymentTerms: PaymentTerms{"payer/city", amount(9), cityIBAN}})), "InvalidTransition held_back")
	d.is("books", d.books(), 100_360)
}

func TestBankIdentityOfALine(t *testing.T) {
	d := newDesk(t)
	camt := in(5_000, part("deposit", 5_000, "B77"))
	camt.ID = "B77"
	csv := d.threshold(&RecordStatement{BankAccount: "at611904300234573201", Lines: []StatementLine{in(5_000, part("deposit", 5_000, "2025-11-01 50.00"))}})
	d.must(d.statement(camt), csv)
	d.is("two formats, posted together", d.books(), 105_000)
	d.record(out(490, part("debit", 490, "fee a")))
	d.must(d.threshold(&RecordStatement{BankAccount: "savings 12", Lines: []StatementLine{out(490, part("debit", 490, "fee b"))}}))
	d.is("equal fees of two accounts", d.books(), 104_020)
	d.is("a day without movements", d.do(d.threshold(&RecordStatement{BankAccount: giro, Closing: &BankBalance{bankDay, "0"}})), "accepted")
	d.must(d.threshold(&Deposit{Account: "treasury", Asset: treasury.Asset, Amount: amount(30), Reference: "B78"}))
	d.is("the old command came first", d.record(in(30, part("deposit", 30, "B78"))), "undecided")
	d.is("so it is noted", d.record(in(30, part("noted_in", 30, "B78"))), "decided")
	equal := in(30, part("noted_in", 30, "B78"))
	equal.Number = 1
	d.is("one deposit explains one line", d.record(equal), "undecided")
}

func TestBankWayBack(t *testing.T) {
	d := newDesk(t)
	roof := d.final("roofer", 1_240)
	d.record(out(1_240, part("noted_out", 1_240, "")))
	d.is("opened again", d.record(out(1_240)), "undecided")
	d.is("payout", d.pay(roof, "tv-1"), "InvalidTransition held_back")
	d.is("decided again", d.record(out(1_240, d.result("paid", roof, "by hand"))), "decided")
	d.record(in(800, part("deposit", 800, "B4")))
	void := in(800, part("noted_in", 800, "B4"), part("debit", 800, "return of B4"))
	void.Void = true
	d.is("a line of another bank", d.record(void), "void")
	d.is("books", d.books(), 98_760)
	d.must(d.statement(in(800, part("deposit", 800, "B5"))))
	d.is("an older command for it", d.books(), 98_760)
}

func TestBankDelay(t *testing.T) {
	d := newDesk(t)
	d.must(d.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 2}))
	fee := out(490, part("debit", 490, "fee"))
	d.record(fee)
	d.must(d.sign("carol", &Veto{Disbursement: d.m.View().Delayed()[0].Command.id, Reason: "what is it?"}))
	n, _ := d.line(fee)
	d.is("after a veto", n.State, "undecided")
	d.is("again", d.record(fee), "decided")
	second := fee
	second.Number = 1
	d.is("a second fee with that reference", d.record(second), "undecided")
	d.m = restore(t, d.rig, d.m.View())
	d.pass(12)
	d.is("books", d.books(), 99_510)
	replica, signed := d.fresh(), map[Identity]bool{}
	for _, logged := range d.log {
		result := d.repeat(replica, logged)
		for _, o := range result.Outcomes {
			signed[o.ID] = true
		}
		for _, receipt := range result.Receipts {
			if r, is := receipt.Body.(*ThresholdReceipt); is {
				d.is("somebody has signed the identity of a "+r.Command, signed[r.Identity], true)
			}
		}
	}
	lost := out(7, part("debit", 7, "lost"))
	d.record(lost)
	d.pass(1)
	d.begin(d.nextEra())
	n, _ = d.line(lost)
	d.is("after a recovery", n.State, "undecided")
}

func TestBankLargeMonth(t *testing.T) {
	d := newDesk(t)
	var lines []StatementLine
	for i := range 3_100 {
		l := in(5)
		if l.Number = uint32(i); i >= 1_100 {
			l.Bookings = []Booking{part("deposit", 5, fmt.Sprint("B", i))}
		}
		if lines = append(lines, l); len(lines) == 100 {
			d.must(d.statement(lines...))
			lines = nil
		}
	}
	d.is("2,000 lines behind too many undecided ones", d.books(), 110_000)
}

func TestBankTakeOver(t *testing.T) {
	d := newDesk(t)
	d.pay(d.final("acme", 700), "tv-1")
	take := func(who string, replaces *Take) string {
		return d.do(d.sign(who, &TakeTransfers{Document: "f", Replaces: replaces, References: []string{"TV-1"}}))
	}
	d.is("an auditor", take("ada", nil), "Unauthorized")
	d.is("alice", take("alice", nil), "accepted")
	d.is("alice, after a crash", take("alice", nil), "accepted")
	d.is("bob", take("bob", nil), "InvalidTransition taken")
	d.is("bob takes over", take("bob", &Take{"alice", "f"}), "accepted")
	d.is("carol, at the same time", take("carol", &Take{"alice", "f"}), "InvalidTransition taken")
	d.is("alice is back", take("alice", nil), "InvalidTransition taken")
}
