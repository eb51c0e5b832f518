package fsm

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// The bank account of the tests, and a day before their start.
const giro, bankDay = "AT61 1904 3002 3457 3201", "2025-11-01"

var bankPayees = []string{"acme", "roofer", "grid"}

// bankWorld returns a rig under rules 4 with three payees and short windows. Its treasury is empty.
func bankWorld(t testing.TB) *rig {
	r := newRig(t, func(g *genesis.Genesis) { g.EpochBlocks = 2 })
	r.tick()
	r.activate(rules4)
	bracket := genesis.Bracket{
		Quorum: []genesis.Quorum{{House: "operators", Ppm: 600_000}}, VoteWindowEpochs: 4, TimelockEpochs: 2, RollbackWindowEpochs: 1,
	}
	r.must(r.threshold(&SetTreasury{Treasury: genesis.Treasury{GraceEpochs: 20, Brackets: []genesis.Bracket{bracket}}}))
	for _, payee := range bankPayees {
		r.must(r.threshold(&SetPayee{Payee: payee, Address: "account " + payee}))
	}
	return r
}

// invoiceOf returns the body of a payment to one of the payees.
func invoiceOf(payee string, units uint64) DisbursementBody {
	return DisbursementBody{Title: "an invoice", Destination: "payee/" + payee, Payee: "account " + payee, Amount: amount(units)}
}

func debitLine(units uint64, bookings ...Booking) StatementLine {
	return StatementLine{Day: bankDay, Amount: amount(units), Bookings: bookings}
}

func creditLine(units uint64, bookings ...Booking) StatementLine {
	return StatementLine{Day: bankDay, Credit: true, Amount: amount(units), Bookings: bookings}
}

// booking returns a deposit or a debit of the treasury, or a noted booking.
func booking(kind string, units uint64, reference string) Booking {
	k := Booking{Kind: kind, Amount: amount(units), Reference: reference}
	if !treasury.BookingKind(kind).IsNoted() {
		k.Account = "treasury"
	}
	return k
}

// resultOf returns a booking paid or failed, with the terms of its withdrawal.
func (r *rig) resultOf(kind string, id [32]byte, reference string) Booking {
	w, _ := r.m.state.book.Withdrawal(id)
	return Booking{Kind: kind, Amount: w.Amount, Reference: reference, Account: string(w.Account), Withdrawal: id}
}

// signedUnits returns by how much an amount changes the balance at the bank.
func signedUnits(credit bool, units uint64) int {
	if credit {
		return int(units)
	}
	return -int(units)
}

// withRest adds a noted booking, so that the bookings of a line add up to its amount, or else to zero.
func withRest(l StatementLine, explains bool) StatementLine {
	rest := 0
	if explains {
		rest = signedUnits(l.Credit, l.Amount.Lo)
	}
	for _, k := range l.Bookings {
		rest -= signedUnits(treasury.BookingKind(k.Kind).IsCredit(), k.Amount.Lo)
	}
	if rest > 0 {
		l.Bookings = append(l.Bookings, booking("noted_in", uint64(rest), ""))
	} else if rest < 0 {
		l.Bookings = append(l.Bookings, booking("noted_out", uint64(-rest), ""))
	}
	return l
}

func (r *rig) statement(lines ...StatementLine) *Command {
	return r.threshold(&RecordStatement{BankAccount: giro, Lines: lines})
}

// storedLine returns the book's revision of a line, or the zero value.
func (r *rig) storedLine(l StatementLine) treasury.Line {
	stated := l.Line(giro)
	n, _ := r.m.state.book.Line(stated.Key())
	return n
}

// bankBalance returns the money that the books say is at the bank.
func (r *rig) bankBalance() uint64 { return r.balance("external/BLOCK") }

// checkReplicas checks that a replay and a snapshot have the rig's state, which raised no alarm.
func (r *rig) checkReplicas() {
	r.t.Helper()
	v := r.m.View()
	if r.replay().View().Digest() != v.Digest() || restore(r.t, r, v).View().Digest() != v.Digest() {
		r.t.Error("a replay or a snapshot has another state")
	}
	if err := r.m.state.consistent(); err != nil || len(v.Alarms()) > 0 {
		r.t.Errorf("%v, alarms %v", err, v.Alarms())
	}
}
