package waiting

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Balance returns the money in an account of the cluster, which is never negative. An account that is not open has none.
func Balance(v *fsm.View, id treasury.AccountID) fsm.Amount {
	account, _ := v.Ledger().Account(id)
	balance, _ := account.Balance()
	return balance
}

// Debt describes the settlements that a payer could not pay yet.
type Debt struct {
	// Queued is the price of the settlements in the payer's queue, and InQueue their number. Receivables are in no
	// account, so their sum can exceed 128 bits.
	Queued  *big.Int
	InQueue uint64
	Since   uint64 // the height of the first of them
	// Settlements also counts those that have left the queue until a dispute ends.
	Settlements uint64
	// Need is the balance with which the rules pay all of them, and Short the part of it that is missing.
	Need, Short *big.Int
}

// PayerDebt returns the debt of a payer. The rules set money aside for the undisputed part of a disputed settlement,
// and for owed payouts and debits, before they pay the queue. So the payer needs that money too.
func PayerDebt(v *fsm.View, payer string) Debt {
	d := Debt{Queued: new(big.Int), Need: new(big.Int), Short: new(big.Int)}
	v.Receivables(payer, func(market string, number uint64) bool {
		set, _ := v.Oracle().Settlement(market, number)
		if d.InQueue == 0 {
			d.Since = set.Height
		}
		d.InQueue++
		d.Queued.Add(d.Queued, set.Rest().Gross.Big())
		return true
	})
	d.Settlements = d.InQueue + uint64(v.CountSuspended(payer, fsm.MaxReceivables))
	if d.Settlements == 0 {
		return d
	}
	account := treasury.Payer(payer)
	d.Need.Add(d.Queued, v.Reserved(payer).Big())
	d.Need.Add(d.Need, v.Book().Owed(account).Big())
	if balance := Balance(v, account).Big(); d.Need.Cmp(balance) > 0 {
		d.Short.Sub(d.Need, balance)
	}
	return d
}

// IsNotSent reports whether a withdrawal failed in a recovery without a payment. Its owner may have cancelled it in
// the lost part.
func IsNotSent(w *treasury.Withdrawal) bool { return w.State == treasury.Failed && w.Payouts == 0 }

// The cause and the next step for a transfer that an undecided line of the bank holds back.
const (
	HeldBack   = "it is held back, since an undecided debit of the bank may have paid it"
	DecideLine = "tallyvault treasury record-statement --post"
)

// RulesWithLines is the first protocol version with take_transfers and record_statement.
const RulesWithLines = 4

// RecordStatement returns the command that records the bank's statement under a protocol version.
func RecordStatement(rules uint32) string {
	if rules < RulesWithLines {
		return "tallyvault treasury record-payout --statement FILE --post"
	}
	return "tallyvault treasury record-statement FILE --post"
}

// DelayedHold returns the type of a command in the admins' delay that holds an open withdrawal back, or "".
func DelayedHold(v *fsm.View, w api.Withdrawal) string {
	delayed, holder := delayedCommands(v), treasury.AccountID(w.Account).Holder()
	if left, debit := claim.AfterDebits(string(holder), Balance(v, holder).Big(), delayed); left.Sign() < 0 {
		return debit.Type.String()
	}
	if change := claim.Replacement(w.Account, w.Payee, delayed); change != nil {
		return change.Type.String()
	}
	return ""
}

func delayedCommands(v *fsm.View) (list []*fsm.Command) {
	for _, d := range v.Delayed() {
		list = append(list, d.Command)
	}
	return list
}

// Hold returns a clause about why no file gets an open withdrawal, or "". It omits what [TransferWarnings] has.
func Hold(w api.Withdrawal) string {
	switch {
	case w.DuplicateOf != "":
		return fmt.Sprintf("it repeats the payment %.12s, for which no return counts any more", w.DuplicateOf)
	case w.AccountOwes != "":
		return "its account owes money, and pays nothing until that has ended"
	case w.HeldBy == fsm.TypeSetAccount.String():
		return "another bank account of its owner waits for the admins' delay"
	case w.HeldBy != "":
		return "a debit or correction that its account cannot cover waits for the admins' delay"
	}
	return ""
}

// IsHeld reports whether the books or its address keep an open withdrawal out of every file.
func IsHeld(w api.Withdrawal) bool { return Hold(w) != "" || addressHold(w) != "" }

// TransferWarnings returns clauses about all that an admin should doubt before she pays an open withdrawal.
func TransferWarnings(w api.Withdrawal) (clauses []string) {
	if w.HeldBack {
		clauses = append(clauses, HeldBack)
	}
	if warning := AddressWarning(w); warning != "" {
		clauses = append(clauses, warning)
	}
	if w.Purpose != nil && len(w.Purpose.SameInvoice) > 0 {
		other := w.Purpose.SameInvoice[0]
		clauses = append(clauses, fmt.Sprintf("its invoice may be paid twice: the payment %.12s has %s", other.ID, invoice.Shared(other.SameNumber, other.Amount == w.Amount)))
	}
	return clauses
}

func addressHold(w api.Withdrawal) string {
	switch {
	case w.Registered != "" && !treasury.AccountID(w.Account).IsPaidTo(w.Payee, w.Registered):
		return fmt.Sprintf("the registered account is another one: %+q", w.Registered)
	case w.Registered == "" && treasury.AccountID(w.Account).IsPayee() && w.State != treasury.Paid.String() && w.State != api.StateOwed:
		return "the payee is no longer registered, so the transfer is held back"
	}
	return ""
}

// AddressWarning returns a clause about the address of an open withdrawal that an admin should doubt, or "".
func AddressWarning(w api.Withdrawal) string {
	switch hold := addressHold(w); {
	case hold != "":
		return hold
	case w.CameBack != "":
		return fmt.Sprintf("the last transfer to this account, %+q, came back or failed, so ask its owner first", w.CameBack)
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
	date := func(height uint64) string { return Date(TreasuryTimeOf(v, height)) }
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
