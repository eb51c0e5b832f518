package waiting

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// ClaimPayments returns the bank transfers of a claim.
func ClaimPayments(v *fsm.View, n claim.Name) (list []api.ClaimPayment) {
	for part := 1; part <= claim.MaxParts; part++ {
		for _, id := range n.PaymentIDs(part) {
			if w, known := v.Book().Withdrawal(treasury.ID(id)); known && w.Account == treasury.Provider(n.Provider) {
				list = append(list, api.ClaimPayment{Part: part, Withdrawal: w.ID.String(), Reference: w.Reference, Amount: w.Amount.String(), State: w.State.String()})
			}
		}
	}
	return list
}

// limitPayable lowers the payable amount of a claim to the money that its provider can be paid, less that for her later
// claims: other outflows are taken from the oldest ones. It returns the part that has left her account, and the part
// that waiting debits will take.
func limitPayable(v *fsm.View, c *api.Claim, later *big.Int) (gone, debited *big.Int) {
	payable := decimal.MustSum(c.Payable) // this node wrote it
	lower := func(balance *big.Int) *big.Int {
		room := new(big.Int).Sub(balance, later)
		if room.Sign() < 0 {
			room.SetInt64(0)
		}
		if payable.Cmp(room) <= 0 {
			return new(big.Int)
		}
		lacking := new(big.Int).Sub(payable, room)
		payable = room
		return lacking
	}
	var delayed []*fsm.Command
	for _, d := range v.Delayed() {
		delayed = append(delayed, d.Command)
	}
	account := treasury.Provider(c.Provider)
	balance := Balance(v, account).Big()
	left, _ := claim.AfterDebits(string(account), balance, delayed)
	gone = lower(balance)
	debited = lower(left)
	c.Payable = payable.String()
	return gone, debited
}

// ClaimStage adds the stage of a claim, with the next step, and limits its payable amount.
func ClaimStage(v *fsm.View, c *api.Claim, markets map[string]*claim.Sums, open []ClaimReading, later *big.Int) {
	var all claim.Sums
	month, _ := claim.ParseMonth(c.Month)
	resendable := false
	for market, s := range markets {
		m, _ := v.Oracle().Market(market)
		c.Monthly = c.Monthly || claim.IsMonthly(v, market)
		resendable = resendable || s.Returned > 0 && v.Now()-month.End() <= m.MaxReadingAgeMs
		all.Unreleased, all.Disputes = all.Unreleased+s.Unreleased, all.Disputes+s.Disputes
		all.Release = max(all.Release, int64(v.WindowEnd(market, uint64(s.Release))), int64(v.Height()))
	}
	gone, debited := limitPayable(v, c, later)
	if len(open) > 0 || all.Disputes > 0 {
		c.DecidedAt = 0
	}
	money, name := v.Money().Phrase(), phrase.Quote(c.Name())
	set := func(stage, actor, command, format string, args ...any) {
		c.Stage, c.Actor, c.Command, c.Sentence = stage, actor, command, fmt.Sprintf(format, args...)
	}
	sheet, sent := "tallyvault claim sheet "+name+" --out FILE", slices.IndexFunc(c.Payments, func(p api.ClaimPayment) bool { return p.State != "paid" && p.State != "recalled" })
	switch {
	case len(open) > 0:
		set(api.ClaimVerifying, Oracles, sheet, "%s.", Verdicts(v, open))
	case all.Disputes > 0:
		set(api.ClaimContested, Admins, sheet, "The admins must decide %s about %s.", phrase.Count(uint64(all.Disputes), "dispute"), money.Amount(c.Amounts.Contested))
	case c.Amounts.Unfunded != "0":
		set(api.ClaimUnfunded, PayerAndAdmins, "tallyvault explain "+phrase.Quote("payer/"+c.Payer), "%s lacks the money for %s.", v.Called(c.Payer), money.Amount(c.Amounts.Unfunded))
	case resendable:
		set(api.ClaimReturned, Provider, "tallyvault claim submit FILE --month "+phrase.Quote(c.Month), "%s must send %s again.", v.Called(c.Provider), phrase.Count(uint64(c.Returned), "row"))
	case all.Unreleased > 0 && c.Rehearsal && c.Amounts.Held == "0":
		set(api.ClaimHeld, "", "", "It is a rehearsal, so no money moves. %s can still contest struck rows.", v.Called(c.Provider))
	case all.Unreleased > 0:
		set(api.ClaimHeld, "", "", "The money is held until %s. Until then %s can contest struck rows.", Date(TimeOf(v, uint64(all.Release))), v.Called(c.Provider))
	case debited.Sign() > 0:
		set(api.ClaimHeld, Admins, "tallyvault admin rules", "The payment waits for the end of the admins' delay.")
	case c.Payable != "0":
		set(api.ClaimPayable, Admins, "tallyvault claim pay "+name+" --post", "The admins can pay %s.", money.Amount(c.Payable))
	case sent >= 0 && c.Payments[sent].State == treasury.Failed.String():
		set(api.ClaimSent, Admins, "tallyvault treasury payouts --retry --post", "The transfer %s has failed.", c.Payments[sent].Reference)
	case sent >= 0:
		set(api.ClaimSent, Admins, "tallyvault treasury record-payout --statement FILE --post", "The bank has not confirmed the transfer %s yet.", c.Payments[sent].Reference)
	case c.Amounts.Paid != "0":
		set(api.ClaimPaid, "", "", "The bank has paid %s.", money.Amount(c.Amounts.Paid))
	case c.Rehearsal:
		set(api.ClaimClosed, "", "", "It was a rehearsal, so no money moved.")
	default:
		set(api.ClaimClosed, "", "", "Nothing is to be paid.")
	}
	if debited.Sign() > 0 {
		c.Sentence += fmt.Sprintf(" A waiting debit of %s takes %s of its money.", v.Called(c.Provider), money.Amount(debited.String()))
	}
	if gone.Sign() > 0 {
		c.Sentence += fmt.Sprintf(" %s of its money went another way, such as a withdrawal of %s or a fine.", money.Amount(gone.String()), v.Called(c.Provider))
	}
}
