package lineplan

import (
	"cmp"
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

// checkDecided refuses a decision on a decided line, unless it is the one that the line has. So a run can be repeated.
func (p *planner) checkDecided(row *Row) error {
	switch {
	case row.stated.Void:
		return fmt.Errorf("the line is void. If the bank has it, add --reopen %s", p.nameOf(row))
	case slices.Equal(row.decision.Items, []string{itemLater}) || p.repeats(row):
		return nil
	case row.Waits != "":
		return fmt.Errorf("another decision waits for signatures. If that is wrong, decline it: tallyvault command decline %s --reason TEXT", phrase.Quote(row.Waits))
	}
	return fmt.Errorf("the line is decided otherwise. To change that, add --reopen %s", p.nameOf(row))
}

// repeats reports whether each item of a decision has a booking of the line, and no other booking needed a decision.
func (p *planner) repeats(row *Row) bool {
	bookings := standing(row.stored)
	left, hasPayment := slices.Clone(bookings), false
	for _, item := range row.decision.Items {
		isIt := func(k treasury.Booking) bool { return p.standsFor(k, item) }
		if !slices.ContainsFunc(bookings, isIt) {
			return false
		}
		left, hasPayment = slices.DeleteFunc(left, isIt), hasPayment || !p.isAccount(strings.Split(item, ":")[0])
	}
	left = slices.DeleteFunc(left, func(k treasury.Booking) bool { return k.Kind.IsNoted() && k.Account != "" }) // an earlier revision has made it
	isCharge := hasPayment && len(left) == 1 && left[0].Account == treasury.Treasury
	return len(left) == 0 || isCharge || row.HasParts()
}

// standsFor reports whether a booking is one that an item of a decision makes.
func (p *planner) standsFor(k treasury.Booking, item string) bool {
	if item == itemNoted {
		return k.Kind.IsNoted()
	}
	if account, typed, hasAmount := strings.Cut(item, ":"); p.isAccount(account) {
		minor, _ := p.Ledger.Money.Parse(typed) // a wrong amount is that of no booking
		return cmp.Or(payouts.RefundedBy(k.Reference), string(k.Account)) == account && (!hasAmount || minor == k.Amount.String())
	}
	item = payouts.Normal(strings.TrimPrefix(item, itemNoted+":"))
	for _, reference := range []string{payouts.Normal(k.Reference), strings.TrimPrefix(payouts.Normal(k.Reference), payouts.ReturnOf)} {
		payment := cmp.Or(p.record(reference, false), new(matching.Record))
		isPosted := func(posted fsm.Booking) bool {
			return payouts.Normal(posted.Reference) == reference && strings.HasPrefix(fsm.Identity(posted.Withdrawal).String(), item)
		}
		if strings.HasPrefix(reference, item) || strings.HasPrefix(payment.Withdrawal, item) || slices.ContainsFunc(p.pending, isPosted) {
			return true
		}
	}
	return false
}

// checkHeir refuses an account for the rest of a line whose remaining bookings leave it nothing, or less than nothing.
// That is so after the veto of a reversal.
func (d *deciding) checkHeir(rest *big.Int) error {
	kept := standing(d.row.stored)
	if d.row.reopened || d.heir == "" || d.heir == itemNoted || d.hasPayment || rest.Sign() == d.last.Amount.Sign() {
		return nil
	}
	isHeirs := func(k treasury.Booking) bool { return d.standsFor(k, d.heir) }
	switch {
	case rest.Sign() == 0 && slices.ContainsFunc(kept, isHeirs):
		return nil
	case len(kept) == 0 || slices.ContainsFunc(kept, func(k treasury.Booking) bool { return k.Kind.IsCredit() != d.row.stated.Credit }):
		return d.checkShares(rest)
	}
	return fmt.Errorf("the line still has other bookings (%s). To replace them, add --reopen %s",
		strings.Join(words.Each(kept, func(k treasury.Booking) string { return words.Booking(d.Ledger.Money, k) }), "; "), d.nameOf(d.row))
}

// checkShares refuses amounts that leave nothing for the account that is to take the rest.
func (d *deciding) checkShares(rest *big.Int) error {
	if rest.Sign() != 0 {
		return fmt.Errorf("its amounts exceed the line by %s", d.Ledger.Money.Amount(new(big.Int).Abs(rest).String()))
	}
	return nil
}

// checkDelay refuses a deposit beside the reversal of another one that has not taken effect. Until then both accounts
// could withdraw the money, and a veto would leave it with both.
func (d *deciding) checkDelay() error {
	var reversal string
	deposits := false
	for _, k := range d.lineOf(d.row).Bookings {
		waits := (k.Kind == treasury.BookDebit && d.HasDelay) || (k.Kind == treasury.BookNotedOut && d.isDelayed(k))
		if waits && payouts.IsCorrection(k.Reference) {
			reversal = k.Reference
		}
		deposits = deposits || (k.Kind == treasury.BookDeposit && !payouts.IsCorrection(k.Reference))
	}
	switch {
	case reversal == "" || !deposits:
		return nil
	case d.row.reopened:
		return fmt.Errorf("the reversal %q must wait for the admins' delay. Pass only --reopen now, and decide the line when that has taken effect", reversal)
	}
	return fmt.Errorf("the reversal %q still waits. Decide the line when that has taken effect: tallyvault command pending", reversal)
}
