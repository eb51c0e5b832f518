package payouts

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// AllRows is the row of a finding about all transfers.
const AllRows = -1

// A Finding is a fact of the books that the signers of a transfer must know.
type Finding struct {
	Row     int    // counted from 0, or AllRows
	Holds   bool   // the transfer must wait; otherwise the fact is only named
	Cause   string // a clause
	Next    string // sentences, or ""
	New     bool   // it is the mark of [NewMark], which tables of transfers have too
	Informs bool   // it describes the transfer, and is no reason for doubt

	Transfer *api.Withdrawal // if New
	Figures  []screen.Fact   // the cause as a table, if it informs of a claim

	inList    string // the cause in a line that has the account already
	mayBePaid bool   // the cause is a debit of the bank
	ordinary  bool   // it only shows signers what the transfer is for
}

// String returns the cause and the next step.
func (f Finding) String() string { return strings.TrimSpace(f.Cause + ". " + f.Next) }

// Check returns the findings on the rows of a payout. Rows without a request share the money of their account, in
// their order. A row for a withdrawal that is not open has no findings, since the cluster refuses it.
func (b Books) Check(rows []fsm.PayoutRow) []Finding {
	var list []api.Withdrawal
	for _, row := range rows {
		if row.IsUnrequested() {
			list = append(list, b.Unrequested(row))
		} else {
			list = append(list, b.Open[fsm.Identity(row.Withdrawal).String()])
		}
	}
	// A transfer that the bank has already made must be recorded, so no obstacle holds it back.
	isMade := func(row int) bool { return row != AllRows && list[row].ID != "" && IsMade(rows[row].Reference) }
	found := slices.DeleteFunc(b.check(list), func(f Finding) bool { return isMade(f.Row) })
	for row, w := range list {
		if isMade(row) {
			cause := Describe(w, b.Money) + ": its reference says that the bank HAS PAID " + strings.Fields(rows[row].Reference)[2] + " " + b.Money.Symbol + " for it"
			found = append(found, Finding{Row: row, Cause: cause, Next: "Sign only if the statement has that debit, and do not transfer that money again. Then record the statement again."})
		}
	}
	return found
}

// Cautions returns the findings on transfers that are ready, without those that every ordinary one has.
func (b Books) Cautions(ready []Transfer) []Finding {
	found := b.check(words.Each(ready, func(t Transfer) api.Withdrawal { return t.Withdrawal }))
	return slices.DeleteFunc(found, func(f Finding) bool { return f.ordinary })
}

// Unrequested returns the withdrawal that a payout without a request makes. It has neither an id nor a state yet.
func (b Books) Unrequested(row fsm.PayoutRow) api.Withdrawal {
	a := b.Accounts[row.Account]
	w := api.Withdrawal{
		Account: row.Account, DisplayName: a.DisplayName, Amount: row.Amount.String(), Payee: row.Payee, Reference: row.Reference,
		Registered: a.PayoutAddress, AccountOwes: a.OwedPayouts,
	}
	w.MarkAddress(b.Paid)
	return w
}

func (b Books) check(list []api.Withdrawal) (found []Finding) {
	if b.Paused {
		found = append(found, Finding{
			Row: AllRows, Cause: "all payments are paused, but a pause cannot stop the bank",
			Next: "Give it no transfer before you know the reason: tallyvault status",
		})
	}
	taken := map[string]*big.Int{} // by the earlier rows without a request
	for i, w := range list {
		if w.Account == "" {
			continue
		}
		needed := new(big.Int) // the money of a withdrawal has left its account already
		if w.ID == "" {
			needed = decimal.MustSum(w.Amount)
			if earlier := taken[w.Account]; earlier != nil {
				needed.Add(needed, earlier)
			}
		}
		if f, held := b.holdOf(w, needed); held {
			f.Row = i
			found = append(found, f)
		} else {
			found = append(found, b.coveredDebit(i, w)...)
			if w.ID == "" {
				taken[w.Account] = needed
			}
		}
		for _, f := range b.cautions(w) {
			f.Row = i
			found = append(found, f)
		}
	}
	return found
}

// holdOf returns the first fact that holds a transfer back.
func (b Books) holdOf(w api.Withdrawal, needed *big.Int) (Finding, bool) {
	if f, found := b.BankDebit(w); found {
		return f, true
	}
	fact, next := b.obstacle(w, needed)
	return hold(w, fact, next), fact != ""
}

func hold(w api.Withdrawal, fact, next string) Finding {
	return Finding{Holds: true, Cause: w.Account + " " + fact, Next: next, inList: "its account " + fact}
}

// obstacle returns the fact about its account that holds a transfer back, and the next step, or "".
func (b Books) obstacle(w api.Withdrawal, needed *big.Int) (fact, next string) {
	a, explain := b.Accounts[holderOf(w)], "tallyvault explain "+phrase.Quote(holderOf(w))
	owes, holder := cmp.Or(w.AccountOwes, a.OwedPayouts), ""
	if holderOf(w) != w.Account {
		holder = "is paid by the treasury, which "
	}
	free := new(big.Int).Sub(decimal.MustSum(a.Balance), decimal.MustSum(a.Owed))
	debit, change := b.uncoveredDebit(w, needed), claim.Replacement(w.Account, w.Payee, b.Waiting)
	switch {
	case slices.Contains(b.Removed, w.Account):
		return "is no longer registered", "Register the payee again, or take the payment back: tallyvault treasury recall --help"
	case w.DuplicateOf != "":
		return fmt.Sprintf("would be paid twice: this repeats the disbursement %.12s, for which no return counts any more", w.DuplicateOf),
			"Record the right deposit for that return, or take this payment back: tallyvault treasury recall --help"
	case owes != "":
		return holder + "owes " + b.Money.Amount(owes) + " for a debit, a correction or a lost payout, and is paid nothing until that has ended", "See what it owes: " + explain
	case w.ID == "" && free.Cmp(needed) < 0:
		return "has only " + b.Money.Amount(free.String()) + " to pay out",
			"Earnings are held until their dispute windows end, and money stays for open readings and fines: " + explain
	case debit != nil:
		return holder + fmt.Sprintf("cannot cover the %s %.12s, which waits for the admins' delay", claim.DebitNoun(debit), debit.Identity()), waitOrVeto(debit)
	case change != nil:
		return fmt.Sprintf("loses this bank account by the command %.12s, which waits for the admins' delay", change.Identity()), waitOrVeto(change)
	case w.Registered != "" && !treasury.AccountID(w.Account).IsPaidTo(w.Payee, w.Registered):
		return fmt.Sprintf("is paid elsewhere: the admins have registered another account, %+q", w.Registered),
			"Take the withdrawal back, and pay to the registered account: tallyvault treasury recall --help"
	}
	return "", ""
}

func holderOf(w api.Withdrawal) string { return string(treasury.AccountID(w.Account).Holder()) }

// uncoveredDebit returns a waiting debit or correction if the balance after a transfer would not cover them all, or nil.
func (b Books) uncoveredDebit(w api.Withdrawal, needed *big.Int) *fsm.Command {
	a := b.Accounts[holderOf(w)]
	left, debit := claim.AfterDebits(holderOf(w), decimal.MustSum(a.Balance), b.Waiting)
	if w.ID == "" {
		left.Sub(left, decimal.MustSum(a.Owed))
	}
	if left.Cmp(needed) >= 0 {
		return nil
	}
	return debit
}

func waitOrVeto(c *fsm.Command) string {
	return "Wait for it. If it is wrong: tallyvault command veto " + phrase.Quote(c.Identity().String()[:12]) + " --reason TEXT"
}

// coveredDebit names a waiting debit that does not hold a transfer back. It may be for the same money all the same.
func (b Books) coveredDebit(row int, w api.Withdrawal) []Finding {
	_, debit := claim.AfterDebits(holderOf(w), new(big.Int), b.Waiting)
	if debit == nil {
		return nil
	}
	id := debit.Identity().String()[:12]
	cause := fmt.Sprintf("%s: the %s %s of %s waits for the admins' delay", Describe(w, b.Money), claim.DebitNoun(debit), id, holderOf(w))
	return []Finding{{Row: row, Cause: cause, Next: "Check that it is not for the same money: tallyvault command show " + phrase.Quote(id)}}
}

// cautions returns the facts about a transfer that do not hold it back.
func (b Books) cautions(w api.Withdrawal) (found []Finding) {
	transfer := Describe(w, b.Money)
	if slices.Contains(b.Suspended, w.Account) {
		found = append(found, Finding{Cause: transfer + ": its owner is SUSPENDED", Next: "Read why before you pay: tallyvault explain " + phrase.Quote(w.Account)})
	}
	if name := correctedName(w); name != "" {
		found = append(found, Finding{Cause: transfer + ": " + name})
	}
	if mark := NewMark(w); mark != "" {
		found = append(found, Finding{Cause: transfer + ": " + mark, New: true, Transfer: &w})
	}
	found = append(found, b.invoiceFindings(w)...)
	if b.mayTakeClaims(w) {
		found = append(found, Finding{Cause: transfer + ": " + claimsUnknown, Informs: true})
	} else if mark := b.ClaimMark(w); mark != "" {
		next := "The claim then shows that as set off, and not as paid. To pay the claim instead: tallyvault treasury recall " + phrase.Quote(w.ID) + " --post"
		found = append(found, Finding{Cause: transfer + ": it " + mark, Next: next})
	}
	if NotSent(w) {
		found = append(found, Finding{Cause: transfer + ": NOT SENT before a recovery", Next: "Its owner may have cancelled it in the lost part: ask her before you pay."})
	}
	return found
}

// Describe returns the amount, the account and the address of a transfer.
func Describe(w api.Withdrawal, money phrase.Money) string {
	source := w.Account
	if treasury.AccountID(w.Account).IsPayee() {
		source = "the treasury for " + w.Account
	}
	return fmt.Sprintf("%s from %s to %s", money.Amount(w.Amount), source, quoted.Text(w.Payee))
}

const claimsUnknown = "NOT COMPARED with the claims whose money it may take, since no node has stated them"

func (b Books) mayTakeClaims(w api.Withdrawal) bool {
	return b.TakenUnknown && awaitsTransferToProvider(w)
}

// ClaimMark names the claims whose money a withdrawal takes, or returns "".
func (b Books) ClaimMark(w api.Withdrawal) string {
	if b.mayTakeClaims(w) {
		return claimsUnknown
	}
	if len(b.Taken[w.ID]) == 0 {
		return ""
	}
	parts := words.Each(b.Taken[w.ID], func(t api.ClaimWithdrawal) string { return b.Money.Amount(t.Amount) + " of claim " + t.Claim })
	return "TAKES " + phrase.List(parts, "and")
}

// NewMark warns of an account to which its owner has never been paid, or that has returned its last transfer.
func NewMark(w api.Withdrawal) string {
	switch {
	case w.CameBack != "":
		return fmt.Sprintf("the last transfer to this account, %+q, CAME BACK or failed: ask its owner before you pay", w.CameBack)
	case !w.NewAddress:
		return ""
	case w.Registered != "" && treasury.AccountID(w.Account).IsPaidTo(w.Payee, w.Registered):
		return "NEW: the first transfer to its registered account"
	}
	return "NEW for this owner, and not registered: ask her before you pay"
}
