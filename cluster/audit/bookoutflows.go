package audit

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// An outflowBook follows the money that leaves under rules 2: payouts, debits, recalls and what is owed.
type outflowBook struct {
	active   bool                // whether rules 2 are
	balances map[string]*big.Int // of the books, before the receipt
	budgets  budgetBook

	addresses  map[string]string // by account
	references map[string]bool   // of the payouts under rules 2
	owed       map[string]owedPayout
	// inherited is set if payouts may be owed since rules 1, which state that in no receipt.
	inherited                      bool
	setAside, debited, compensated big.Int

	// steps are those of withdrawals that wait for the receipt of their command. needs is its type.
	steps []*fsm.WithdrawalReceipt
	needs fsm.Type
}

// An owedPayout is a lost payout, a debit or a row of a correction for which an account lacks the money.
type owedPayout struct {
	Account, Amount string
	Tail            treasury.Correction
}

func (p owedPayout) String() string {
	if p.Tail != (treasury.Correction{}) {
		return fmt.Sprintf("%s of %s for the correction %+v", p.Amount, p.Account, p.Tail)
	}
	return p.Amount + " of " + p.Account
}

func newOutflowBook(g *genesis.Signed, balances map[string]*big.Int) outflowBook {
	return outflowBook{
		balances: balances, budgets: budgetBook{g.EpochBlocks, map[string]*budget{}},
		addresses: map[string]string{}, references: map[string]bool{}, owed: map[string]owedPayout{},
	}
}

// normal returns the form in which references are compared.
func normal(reference string) string {
	return strings.ToLower(strings.Join(strings.Fields(reference), " "))
}

// madeBy reports whether a withdrawal has the id that a debit or a payout derives from its reference.
func madeBy(command fsm.Type, r *fsm.WithdrawalReceipt) bool {
	return r.Withdrawal == sha256.Sum256([]byte(command.String()+" "+normal(r.Reference)))
}

func isPayee(account string) bool { return strings.HasPrefix(account, "payee/") }

func (b *outflowBook) record(body any) error {
	switch r := body.(type) {
	case *fsm.RulesReceipt:
		b.active = true
	case *fsm.WithdrawalReceipt:
		if b.active {
			return b.withdrawal(r)
		}
	case *fsm.ThresholdReceipt:
		return b.command(r)
	case *fsm.NoticeReceipt:
		return b.notice(r)
	case *fsm.DisbursementReceipt:
		return b.disbursement(r)
	case *fsm.DisputeReceipt:
		if r.IsCorrection() && r.Status == fsm.DisputeUpheld {
			row := rowOf(r)
			return b.endOwed(row.Tail.Reference(), owedPayout{"provider/" + row.Provider, row.Amount, row.Tail})
		}
	}
	return nil
}

func (b *outflowBook) disbursement(r *fsm.DisbursementReceipt) error {
	switch r.Action {
	case "rollback":
		b.compensated.Add(&b.compensated, r.Amount.Big())
	case "execute":
		return b.budgets.execute(r)
	case "reserve":
		// The bank may have paid this very disbursement, so an owed payout like it needs no money of its own.
		need := new(big.Int).Add(&b.setAside, r.Amount.Big())
		if free := cmp.Or(b.balances["treasury"], new(big.Int)); b.setAside.Sign() > 0 && free.Cmp(need) < 0 {
			for p := range maps.Values(b.owed) {
				if isPayee(p.Account) && p == (owedPayout{Account: r.Destination, Amount: r.Amount.String()}) && free.Cmp(&b.setAside) >= 0 {
					return nil
				}
			}
			return fmt.Errorf("disbursement %s reserves %v of %v, although %v are set aside", r.Disbursement, r.Amount, free, &b.setAside)
		}
	}
	return nil
}

// withdrawal records a step of a withdrawal, and keeps it if only a command of the admins can explain it.
func (b *outflowBook) withdrawal(r *fsm.WithdrawalReceipt) error {
	_, owner, _ := strings.Cut(r.Account, "/")
	switch r.Action {
	case "withdraw":
		if r.Account == "treasury" {
			b.debited.Add(&b.debited, r.Amount.Big())
		} else if r.By == owner {
			return b.checkAddress(r)
		}
	case "recall":
		if r.Account == "treasury" {
			b.compensated.Add(&b.compensated, r.Amount.Big())
			return b.await(fsm.TypeRecall, r)
		}
	case "payout":
		return b.payout(r)
	case "paid": // straight after its payout it is a lost one, and the bank has chosen the address
		if n := len(b.steps); n > 0 && b.needs == fsm.TypePayout && b.steps[n-1].Withdrawal == r.Withdrawal {
			b.steps = b.steps[:n-1]
		}
	}
	return nil
}

func (b *outflowBook) payout(r *fsm.WithdrawalReceipt) error {
	reference := normal(r.Reference)
	if b.references[reference] {
		return fmt.Errorf("the reference %q is used twice", r.Reference)
	}
	b.references[reference] = true
	if _, owed := b.owed[reference]; owed {
		return b.endOwed(r.Reference, owedPayout{Account: r.Account, Amount: r.Amount.String()})
	}
	if madeBy(fsm.TypeDebit, r) || r.Account == "treasury" {
		return b.await(fsm.TypeDebit, r)
	}
	return b.await(fsm.TypePayout, r)
}

func (b *outflowBook) await(command fsm.Type, r *fsm.WithdrawalReceipt) error {
	if len(b.steps) > 0 && (b.needs != command || b.steps[0].Entry != r.Entry || command == fsm.TypeDebit) {
		return b.checkExplained()
	}
	b.steps, b.needs = append(b.steps, r), command
	return nil
}

// checkExplained returns an error if a step still waits for its command.
func (b *outflowBook) checkExplained() error {
	if len(b.steps) > 0 {
		return fmt.Errorf("withdrawal %s has the step %s without a command %v", b.steps[0].Withdrawal, b.steps[0].Action, b.needs)
	}
	return nil
}

func (b *outflowBook) checkAddress(r *fsm.WithdrawalReceipt) error {
	switch registered := b.addresses[r.Account]; {
	case registered == "" && madeBy(fsm.TypePayout, r):
		return fmt.Errorf("withdrawal %s has no request, and %s has no payout account", r.Withdrawal, r.Account)
	case registered != "" && !treasury.IsRegisteredAddress(r.Payee, registered):
		return fmt.Errorf("withdrawal %s goes to %q, but %s has the payout account %q", r.Withdrawal, r.Payee, r.Account, registered)
	}
	return nil
}

// command records a threshold receipt, which follows the steps that its command made.
func (b *outflowBook) command(r *fsm.ThresholdReceipt) (err error) {
	steps := b.steps
	if len(steps) > 0 && (r.Command != b.needs.String() || r.Entry != steps[0].Entry) {
		return b.checkExplained()
	}
	b.steps = nil
	switch r.Command {
	case fsm.TypePayout.String():
		for _, step := range steps {
			err = cmp.Or(err, b.checkAddress(step))
		}
	case fsm.TypeRecordPayout.String():
		b.inherited = b.inherited || !b.active && (r.Fact("state") == fsm.NoticeOwed || r.Fact("recorded") != "")
	case fsm.TypeDebit.String():
		booked := b.owed[normal(r.Fact("reference"))]
		if len(steps) > 0 && madeBy(fsm.TypeDebit, steps[0]) && steps[0].Reference == r.Fact("reference") {
			booked = owedPayout{Account: steps[0].Account, Amount: steps[0].Amount.String()}
		}
		if stated := (owedPayout{Account: r.Fact("account"), Amount: r.Fact("amount")}); booked != stated {
			return fmt.Errorf("debit %q is %v, but no such amount has left or is owed", r.Fact("reference"), stated)
		}
	case fsm.TypeSetAccount.String():
		b.addresses[r.Fact("account")] = r.Fact("address")
	case fsm.TypeSetBudget.String():
		return b.budgets.set(r)
	}
	return err
}

func (b *outflowBook) notice(r *fsm.NoticeReceipt) error {
	tail, _ := r.Correction()
	p := owedPayout{r.Fact("account"), r.Fact("amount"), tail}
	reference := r.Fact("reference")
	_, owed := b.owed[normal(reference)]
	switch {
	case r.Event == fsm.NoticeDropped && (owed || !b.inherited):
		return b.endOwed(reference, p)
	case r.Event != fsm.NoticeOwed:
		return nil
	case owed || b.references[normal(reference)]:
		return fmt.Errorf("the reference %q is used twice", reference)
	}
	amount, err := numberIn(r, "amount")
	if b.owed[normal(reference)] = p; err == nil && p.ofTreasury() {
		b.setAside.Add(&b.setAside, amount)
	}
	return err
}

func (p owedPayout) ofTreasury() bool { return p.Account == "treasury" || isPayee(p.Account) }

// endOwed deletes an owed payout that is paid or dropped.
func (b *outflowBook) endOwed(reference string, p owedPayout) error {
	if owed, ok := b.owed[normal(reference)]; !ok || owed != p {
		return fmt.Errorf("the payout %q ends as %v, which is not owed", reference, p)
	}
	delete(b.owed, normal(reference))
	if amount, _ := new(big.Int).SetString(p.Amount, 10); p.ofTreasury() {
		b.setAside.Sub(&b.setAside, amount)
	}
	return nil
}

func (b *outflowBook) compare(v *fsm.View) (err error) {
	book, has := v.Book(), v.Book().Balance()
	known, setAside := 0, new(big.Int).Set(&b.setAside)
	book.OwedPayouts(func(row treasury.LostPayout) bool {
		p := owedPayout{string(row.Account), row.Amount.String(), row.Correction}
		if booked, ok := b.owed[normal(row.Reference)]; ok || !b.inherited {
			known, err = known+1, differ(fmt.Sprintf("the owed payout %q", row.Reference), p, booked)
		} else if b.active && p.ofTreasury() {
			setAside.Add(setAside, row.Amount.Big())
		}
		return err == nil
	})
	for account, address := range b.addresses {
		err = cmp.Or(err, differ("the payout account of "+account, book.PayoutAddress(treasury.AccountID(account)), address))
	}
	v.Ledger().Accounts("", func(a treasury.Account) bool {
		if id := string(a.ID); !isPayee(id) && b.addresses[id] == "" && book.PayoutAddress(a.ID) != "" {
			err = cmp.Or(err, fmt.Errorf("%s has a payout account without a receipt", id))
		}
		return err == nil
	})
	return cmp.Or(err, b.checkExplained(), differ("the number of owed payouts", known, len(b.owed)), differ("the money set aside", has.SetAside, setAside),
		differ("the treasury's debits", has.Debited, &b.debited), differ("the money that came back to the treasury", has.Compensated, &b.compensated),
		b.budgets.compare(book, v.Epoch()))
}
