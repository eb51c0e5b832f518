package review

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// recentDebits is the time for which a debit of the bank is compared with new payments. It covers an invoice's reminders.
const recentDebits = 90 * 24 * time.Hour

// handPayments names the debits of the bank that may have paid an invoice before anybody proposed it.
func (r *reviewer) handPayments(ctx context.Context) error {
	payments, err := r.advanced(ctx)
	payments = slices.DeleteFunc(payments, func(d api.OneDisbursement) bool { return !treasury.AccountID(d.Destination).IsPayee() })
	if len(payments) == 0 {
		return err
	}
	lines, err := banklines.ReadFrom(ctx, r.Node, time.UnixMilli(r.list[0].Header().IssuedAt).Add(-recentDebits))
	if err != nil {
		return err
	}
	var texts []string
	for _, n := range slices.Backward(lines) {
		at := slices.IndexFunc(payments, func(d api.OneDisbursement) bool { return hasRestOf(n, d.Amount) })
		if at >= 0 {
			texts = append(texts, r.handPaymentWords(n, payments[at].Disbursement, true))
			continue
		}
		at = slices.IndexFunc(payments, func(d api.OneDisbursement) bool { return mayHavePaid(n, d.Disbursement) })
		if at < 0 {
			continue
		}
		isBooked, err := r.booksPayout(ctx, n)
		if err != nil {
			return err
		}
		if !isBooked {
			texts = append(texts, r.handPaymentWords(n, payments[at].Disbursement, false))
		}
	}
	r.cautionEach(texts)
	return nil
}

// mayHavePaid reports whether a line would hold a payment back if it were undecided.
func mayHavePaid(n treasury.Line, d api.Disbursement) bool {
	amount, err := strict.ParseAmount(d.Amount)
	if err != nil || n.State == treasury.LineVoid {
		return false
	}
	if n.State == treasury.LineDecided {
		n.State, n.Bookings = treasury.LineUndecided, nil
	}
	return n.HoldsBack(treasury.AccountID(d.Destination), amount)
}

// hasRestOf reports whether a debit has several bookings, of which one has an amount and is no transfer.
func hasRestOf(n treasury.Line, amount string) bool {
	if n.Credit || n.State == treasury.LineVoid || len(n.Bookings) < 2 {
		return false
	}
	return slices.ContainsFunc(n.Bookings, func(k treasury.Booking) bool { return isNoTransfer(k) && k.Amount.String() == amount })
}

// booksPayout reports whether a line is decided as a transfer that the books have.
func (r *reviewer) booksPayout(ctx context.Context, n treasury.Line) (bool, error) {
	if n.State != treasury.LineDecided {
		return false, nil
	}
	for _, k := range n.Bookings {
		if k.Kind == treasury.BookPaid {
			return true, nil
		}
		if k.Kind != treasury.BookNotedOut || k.Reference == "" {
			continue
		}
		if w, found, err := r.payoutUnder(ctx, k.Reference); err != nil || (found && !w.Debit) {
			return found, err
		}
	}
	return false, nil
}

func (r *reviewer) handPaymentWords(n treasury.Line, d api.Disbursement, isRest bool) string {
	name, subject := words.LineName(r.money(), n), "The bank's debit"
	flags := "--reopen " + phrase.Quote(name)
	if isRest && d.Amount != n.Amount.String() { // a reopened line holds back such a part only if it names the payee
		subject, flags = "A part of the bank's debit", flags+" --decide "+phrase.Quote(name+"="+d.Destination)
	}
	line := "Is this invoice paid already? " + subject + " " + name
	if n.Evidence.Text != "" {
		line += ", " + quoted.Text(n.Evidence.Text) + ","
	}
	if n.State == treasury.LineUndecided {
		return line + " is undecided. If it has paid this invoice, decide it with the payment's ID when that is finalized."
	}
	return fmt.Sprintf("%s is booked, but not as a transfer, so it holds nothing back. If it has paid this invoice, reopen it first: "+
		"tallyvault treasury record-statement %s --post", line, flags)
}
