package lineplan

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// reopenNamed takes back the decisions on the lines that a person reopens or voids.
func (p *planner) reopenNamed() error {
	for i, name := range slices.Concat(p.Reopen, p.Void) {
		row, err := p.named(name)
		if err != nil {
			return err
		}
		if err := p.reopen(row, i >= len(p.Reopen)); err != nil {
			return fmt.Errorf("the line %s: %w", p.nameOf(row), err)
		}
	}
	return nil
}

// reopen gives a line bookings that add up to zero. A second run finds nothing to change.
func (p *planner) reopen(row *Row, void bool) error {
	switch state := row.stored.State; {
	case row.reopened && row.stated.Void != void:
		return errors.New("pass it to --reopen or to --void, not to both")
	case row.Waits != "" && state != treasury.LineVoid:
		return fmt.Errorf("it waits for signatures. If that is wrong, decline it: tallyvault command decline %s --reason TEXT", phrase.Quote(row.Waits))
	case row.reopened, void && state == treasury.LineVoid:
		return nil
	case !void && state == treasury.LineUndecided && matching.Net(row.stated.Bookings).Sign() == 0:
		row.reopened = true
		return nil
	}
	row.stated.Bookings = nil
	row.stated.Accounts = slices.DeleteFunc(row.stated.Accounts, func(account string) bool { return account == string(treasury.Treasury) })
	cancelled := cancelling(row.stored.Bookings)
	for _, k := range row.stored.Bookings {
		if !k.Kind.IsCredit() && k.Account != "" && k.Account != treasury.Treasury && !cancelled[k] && !void {
			row.holdBack(string(k.Account))
		}
		kept, err := p.takeBack(k, cancelled[k])
		if err != nil {
			return err
		}
		row.stated.Bookings = append(row.stated.Bookings, kept...)
	}
	row.stated.Void, row.reopened, row.Changes = void, true, true
	return nil
}

// takeBack returns the bookings that stay of one: itself as noted, and its reversal. A record that the line has only
// noted loses its line, and stays in the books.
func (p *planner) takeBack(k treasury.Booking, isCancelled bool) ([]fsm.Booking, error) {
	noted := carried(k)
	switch {
	case p.isDelayed(k):
		return nil, fmt.Errorf("its debit %q waits for the admins' delay. A veto makes the line undecided again: tallyvault command pending", k.Reference)
	case isCancelled:
		return []fsm.Booking{noted}, nil
	case k.Account == "":
		return nil, nil
	case k.Kind == treasury.BookFailed:
		return nil, p.reopenDebitOf(k)
	}
	kind := treasury.BookDeposit
	if k.Kind.IsCredit() {
		kind = treasury.BookDebit
	}
	back := p.reversalOf(k)
	account := k.Account
	if record := p.record(k.Reference, k.Kind.IsCredit()); record != nil { // the treasury may have taken over an owed debit
		account = treasury.AccountID(record.Account)
	}
	reversal := matching.Booking(kind, signed(k), back, string(account.Holder()))
	if other, has := p.lineWith(kind, back); has {
		return nil, fmt.Errorf("the line %s takes %q back: reopen that one first", other, k.Reference)
	}
	if done := p.record(back, kind == treasury.BookDeposit); done != nil { // by an older verb
		if done.Amount.CmpAbs(signed(k)) != 0 {
			return nil, fmt.Errorf("a part of %q is taken back already: correct the rest with tallyvault deposit or tallyvault treasury debit", k.Reference)
		}
		reversal = matching.Noted(done.Amount, done.Reference)
	}
	return []fsm.Booking{noted, reversal}, nil
}

// isDelayed reports whether a stored booking is a debit that the ledger does not have yet.
func (p *planner) isDelayed(k treasury.Booking) bool {
	return !k.Kind.IsCredit() && k.Account != "" && p.record(k.Reference, false) == nil
}

// cancelling returns the bookings of a line that cancel each other in pairs. The latest reversal counts, since it may
// take an earlier one back.
func cancelling(bookings []treasury.Booking) map[treasury.Booking]bool {
	paired := map[treasury.Booking]bool{}
	reversals := slices.DeleteFunc(slices.Clone(bookings), func(k treasury.Booking) bool { return !payouts.IsCorrection(k.Reference) })
	slices.SortStableFunc(reversals, func(a, b treasury.Booking) int { return len(b.Reference) - len(a.Reference) })
	for _, back := range reversals {
		at := slices.IndexFunc(bookings, func(k treasury.Booking) bool {
			return !paired[k] && areOpposite(k, back) && isReversal(back.Reference, k.Reference)
		})
		if at >= 0 && !paired[back] {
			paired[back], paired[bookings[at]] = true, true
		}
	}
	return paired
}

// standing returns the bookings of a line that are not cancelled.
func standing(n treasury.Line) []treasury.Booking {
	cancelled := cancelling(n.Bookings)
	return slices.DeleteFunc(slices.Clone(n.Bookings), func(k treasury.Booking) bool { return cancelled[k] })
}

// returnedOn returns the deposit with which a line has taken back its own transfer of a payment.
func returnedOn(n treasury.Line, payment *matching.Record) (treasury.Booking, bool) {
	cancelled := cancelling(n.Bookings)
	isTransfer := func(k treasury.Booking) bool {
		return cancelled[k] && !k.Kind.IsCredit() && payouts.Normal(k.Reference) == payouts.Normal(payment.Reference)
	}
	if slices.ContainsFunc(n.Bookings, isTransfer) {
		for _, k := range n.Bookings {
			isUndone := slices.ContainsFunc(n.Bookings, func(other treasury.Booking) bool {
				return payouts.Normal(other.Reference) == payouts.Normal(payouts.ReturnOf+k.Reference)
			})
			if k.Kind.IsCredit() && isReversal(k.Reference, payment.Reference) && !isUndone {
				return k, true
			}
		}
	}
	return treasury.Booking{}, false
}

// reversalOf returns the reference of the record that takes a booking back. An earlier one may be reversed itself. Its
// correction then counts, or else the next part.
func (p *planner) reversalOf(k treasury.Booking) string {
	isDeposit, back := !k.Kind.IsCredit(), payouts.ReturnOf+k.Reference
	for part := 2; p.record(back, isDeposit) != nil && p.record(payouts.ReturnOf+back, !isDeposit) != nil; part++ {
		if back = payouts.CorrectionOf + back; p.record(back, isDeposit) == nil {
			back = fmt.Sprintf("%s%s, part %d", payouts.ReturnOf, k.Reference, part)
		}
	}
	return back
}

func areOpposite(a, b treasury.Booking) bool {
	return new(big.Int).Add(signed(a), signed(b)).Sign() == 0
}

func isReversal(reference, of string) bool {
	reference, whole := payouts.Normal(reference), payouts.Normal(payouts.ReturnOf+of)
	return reference == whole || strings.HasPrefix(reference, whole+", part ")
}

// record returns a deposit of the ledger, or else a payout or a debit. It is nil if none has the reference.
func (p *planner) record(reference string, isDeposit bool) *matching.Record {
	for _, r := range p.Ledger.Records {
		if (r.State == matching.Deposited) == isDeposit && payouts.Normal(r.Reference) == payouts.Normal(reference) {
			return r
		}
	}
	return nil
}

// lineWith returns the name of the line that has a reference in the direction of a kind of booking.
func (p *planner) lineWith(kind treasury.BookingKind, reference string) (name string, has bool) {
	for _, n := range p.book.Lines {
		for _, k := range n.Bookings {
			if k.Kind.IsCredit() == kind.IsCredit() && payouts.Normal(k.Reference) == payouts.Normal(reference) {
				return words.LineName(p.Ledger.Money, n), true
			}
		}
	}
	return "", false
}

// reopenDebitOf reopens the debit of a transfer that has not come back after all. The transfer stays failed, so that
// line must hold back its repetition until it is decided.
func (p *planner) reopenDebitOf(failed treasury.Booking) error {
	name, has := p.lineWith(treasury.BookPaid, failed.Reference)
	if !has {
		return nil
	}
	row, err := p.named(name)
	if err != nil || row.reopened {
		return err
	}
	if len(row.stored.Bookings) > 1 {
		return fmt.Errorf("the debit of the transfer %q is in the line %s: reopen that one too, and name it first", failed.Reference, name)
	}
	row.holdBack(string(failed.Account))
	return p.reopen(row, false)
}

// restore drops the reversal that this run has added for a booking, and reports whether there is one. The person has
// decided on that booking again.
func (row *Row) restore(isIt func(reversal fsm.Booking) bool) bool {
	at := slices.IndexFunc(row.stated.Bookings, func(k fsm.Booking) bool {
		return !treasury.BookingKind(k.Kind).IsNoted() && payouts.IsCorrection(k.Reference) && row.reopened && isIt(k)
	})
	if at >= 0 {
		row.stated.Bookings = slices.Delete(row.stated.Bookings, at, at+1)
	}
	return at >= 0
}

// corrected returns the reference of the right record, if the line has a reversed one in that direction, or "".
func (row *Row) corrected(amount *big.Int) (reference string) {
	has := map[string]bool{}
	for _, k := range row.stated.Bookings {
		has[payouts.Normal(k.Reference)] = true
	}
	for _, k := range row.stated.Bookings {
		if has[payouts.Normal(payouts.ReturnOf+k.Reference)] && treasury.BookingKind(k.Kind).IsCredit() == (amount.Sign() > 0) {
			reference = payouts.CorrectionOf + k.Reference
		}
	}
	return reference
}
