package cluster

import (
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// simBankSteps are the actor's steps of rules 4, after those that make a transfer and a request.
var simBankSteps = []func(*simActor) *fsm.Command{
	(*simActor).payOut, (*simActor).withdraw, (*simActor).takeTransfers, (*simActor).takeTransfers, (*simActor).recordStatement,
}

// simBankGoals are the events of rules 4 that every simulation must reach.
var simBankGoals = []string{"notice taken", "record_statement", "line decided", "line undecided", "booking deposit", "booking debit", "booking paid"}

const simBankAccount = "DE02120300000000202051"

// The references that lines bring have prefixes of their own, so that the receipts show where they come from.
const simBooked, simByHand = "Booked ", "By hand "

// countBank counts the events of rules 4 in a receipt.
func (s simReached) countBank(body any) {
	switch r := body.(type) {
	case *fsm.NoticeReceipt:
		if strings.HasPrefix(r.Fact("reference"), simBooked) {
			s["notice "+r.Event+" of a line"]++
		}
		if r.Event == fsm.NoticeLine {
			s["line "+r.Fact("state")]++
			for _, kind := range []string{"deposit", "debit", "paid", "failed"} {
				if r.Fact(kind) != "" {
					s["booking "+kind]++
				}
			}
		}
	case *fsm.WithdrawalReceipt:
		if r.Action == "paid" && strings.HasPrefix(r.Reference, simByHand) {
			s["hand payment"]++
		}
	}
}

// takeTransfers takes the sent transfers, and replaces the take of the first.
func (a *simActor) takeTransfers() *fsm.Command {
	sent := a.withdrawals(treasury.Sent)
	if len(sent) == 0 {
		return nil
	}
	b := &fsm.TakeTransfers{Document: a.reference(), Replaces: new(fsm.Take(sent[0].Taken))}
	for _, w := range sent {
		if w.Taken == sent[0].Taken {
			b.References = append(b.References, w.Reference)
		}
	}
	return a.sign("take_transfers", b, a.oneOf("alice", "bob"))
}

// recordStatement records a deposit, a fee, a line that stays undecided, and the results of some withdrawals. It also
// ends the older undecided lines, which would hold back payouts for ever.
func (a *simActor) recordStatement() *fsm.Command {
	b := &fsm.RecordStatement{BankAccount: simBankAccount}
	for n := range a.view.Book().UndecidedLines {
		if len(b.Lines) < 8 {
			b.Lines = append(b.Lines, a.decide(n))
		}
	}
	b.Lines = append(b.Lines, a.lineOf(a.booking("deposit")), a.lineOf(a.booking("debit")), a.newLine(false, a.amount(50)))
	for _, w := range a.withdrawals(treasury.Sent, treasury.Unknown, treasury.Requested, treasury.Failed) {
		if a.random.IntN(3) > 0 {
			b.Lines = append(b.Lines, a.resultLine(w))
		}
	}
	return a.sign("record_statement", b)
}

// newLine returns a line of today without bookings. Its number is random, because the actor's state may be stale.
func (a *simActor) newLine(credit bool, amount fsm.Amount) fsm.StatementLine {
	return fsm.StatementLine{Day: time.UnixMilli(a.now).UTC().Format(time.DateOnly), Credit: credit, Amount: amount, Number: a.random.Uint32()}
}

func (a *simActor) booking(kind string) fsm.Booking {
	account := a.oneOf("payer/city", "provider/sunny", "treasury")
	return fsm.Booking{Kind: kind, Amount: a.amount(50), Reference: simBooked + a.reference(), Account: account}
}

// lineOf returns a new line that one booking explains.
func (a *simActor) lineOf(k fsm.Booking) fsm.StatementLine {
	l := a.newLine(treasury.BookingKind(k.Kind).IsCredit(), k.Amount)
	l.Bookings = []fsm.Booking{k}
	return l
}

// resultLine pays or returns a transfer, or pays a waiting withdrawal by hand. Now and then the bank adds a charge.
func (a *simActor) resultLine(w *treasury.Withdrawal) fsm.StatementLine {
	k := fsm.Booking{Kind: a.oneOf("paid", "paid", "failed"), Amount: w.Amount, Reference: w.Reference, Account: string(w.Account), Withdrawal: w.ID}
	if w.Reference == "" || w.State == treasury.Failed {
		k.Kind, k.Reference = "paid", simByHand+a.reference()
	}
	l := a.lineOf(k)
	if charge := a.booking("debit"); !l.Credit && a.random.IntN(2) == 0 {
		l.Amount, l.Bookings = l.Amount.Add(charge.Amount), append(l.Bookings, charge)
	}
	return l
}

// decide books an undecided line as a whole, or voids it.
func (a *simActor) decide(n treasury.Line) fsm.StatementLine {
	l := fsm.StatementLine{Day: n.Day, Credit: n.Credit, Amount: n.Amount, Number: n.Number, Seen: n.Revision, Void: a.random.IntN(3) == 0}
	if !l.Void {
		k := a.booking(map[bool]string{true: "deposit", false: "debit"}[n.Credit])
		k.Amount = n.Amount
		l.Bookings = []fsm.Booking{k}
	}
	return l
}
