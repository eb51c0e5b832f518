package waiting

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Balance returns the money in an account of the cluster, which is never negative. An account that is not open has none.
func Balance(v *fsm.View, id treasury.AccountID) fsm.Amount {
	account, _ := v.Ledger().Account(id)
	balance, _ := account.Balance()
	return balance
}

// IsNotSent reports whether a withdrawal failed in a recovery without a payment. Its owner may have cancelled it in
// the lost part.
func IsNotSent(w *treasury.Withdrawal) bool { return w.State == treasury.Failed && w.Payouts == 0 }

// AddressWarning returns a clause about the address of an open withdrawal that an admin should doubt, or "".
func AddressWarning(w api.Withdrawal) string {
	switch {
	case w.Registered != "" && !treasury.AccountID(w.Account).IsPaidTo(w.Payee, w.Registered):
		return fmt.Sprintf("the registered account is another one: %+q", w.Registered)
	case w.NewAddress && w.Registered != "":
		return "the account is registered, but new: it has never been paid"
	case w.NewAddress:
		return "the account is new: its owner has never been paid there, so ask her before the transfer"
	}
	return ""
}

// maxOwedListed bounds the owed payouts that a sentence names.
const maxOwedListed = 20

// OwedText lists lost payouts and debits that wait for money.
func OwedText(v *fsm.View, list []treasury.LostPayout) string {
	var listed []string
	for _, p := range list[:min(len(list), maxOwedListed)] {
		listed = append(listed, fmt.Sprintf("%s owes %s (reference %+q)", p.Account, v.Money().Phrase().Amount(p.Amount.String()), p.Reference))
	}
	if len(list) > maxOwedListed {
		listed = append(listed, "and others")
	}
	return strings.Join(listed, ", ")
}

// Needed returns the free money with which an approved payment can be reserved: its amount, and the money that is set
// aside. The bank may have made this very payment, so one owed payout like it does not count.
func Needed(v *fsm.View, d *treasury.Disbursement) fsm.Amount {
	aside := v.Book().SetAside()
	for p := range v.Book().OwedPayouts {
		if !aside.IsZero() && p.Account.IsPayee() && p.Account == d.Body.Destination && p.Amount == d.Body.Amount {
			return aside
		}
	}
	return aside.Add(d.Body.Amount)
}

// ForBudget reports whether a payment is due and does not fit a budget.
func ForBudget(d *treasury.Disbursement) bool {
	return d.Status == treasury.Timelocked && d.Failure.Detail == treasury.DetailBudget
}

// BudgetClause says which budget a payment does not fit, and when it will.
func BudgetClause(v *fsm.View, d *treasury.Disbursement) string {
	g := budgetFor(v, treasury.AccountID(d.Failure.Subject))
	date := func(height uint64) string { return dateAfter(v, height-min(height, v.Book().Height())) }
	text := fmt.Sprintf("the budget for %s is %s, and %s of it are spent; ", recipients(treasury.AccountID(d.Failure.Subject)),
		cmp.Or(budgetText(v, g), "removed"), v.Money().Phrase().Amount(g.Spent(v.Epoch()).String()))
	if next := d.Failure.Next; next != 0 && next <= d.Grace {
		return text + "the payment fits on " + date(next) + ", or earlier if the admins raise the budget"
	}
	return text + "the payment expires on " + date(d.Grace) + " unless the admins raise the budget"
}

// budgetFor returns the budget of a destination, or a zero one. The empty destination stands for all.
func budgetFor(v *fsm.View, destination treasury.AccountID) treasury.Budget {
	for g := range v.Book().Budgets {
		if g.Destination == destination {
			return g
		}
	}
	return treasury.Budget{}
}

func recipients(destination treasury.AccountID) string {
	return cmp.Or(string(destination), "all recipients")
}

// budgetText writes a budget, or "" for one without a period, which does not exist.
func budgetText(v *fsm.View, g treasury.Budget) string {
	if g.Epochs == 0 {
		return ""
	}
	return v.Money().Phrase().Amount(g.Amount.String()) + " in " + epochs(v, g.Epochs)
}
