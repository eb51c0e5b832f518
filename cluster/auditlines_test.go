package cluster

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/treasury"
)

// newStatementHistory continues a busy history under rules 4, with takes, statements and recoveries.
func newStatementHistory(t *testing.T, seed uint64, steps int, reached simReached) *busyHistory {
	h := newBusyHistory(t, seed, 40, reached)
	for h.view.Rules() < 4 {
		next, _ := fsm.RulesNumbered(h.view.Rules() + 1)
		h.run(reached, []*fsm.Command{h.sign("raise_rules", &fsm.RaiseRules{Rules: next.Number, Release: next.Release})})
	}
	acts := []func() []*fsm.Command{h.read, h.deposit, h.disburse, h.makeTransfer, h.makeTransfer, h.recordOwedDebit, h.recordUsedReference}
	for _, step := range append(slices.Clone(simBankSteps), (*simActor).recordStatement, (*simActor).veto, (*simActor).setAdminRules, (*simActor).endOwed) {
		acts = append(acts, func() []*fsm.Command { return []*fsm.Command{step(&h.simActor)} })
	}
	for step := range steps {
		if step%150 == 100 {
			h.beginEra(reached)
			h.run(reached, []*fsm.Command{h.recordStatement(), h.recordLostPayout(), h.unpause()})
		}
		h.run(reached, h.draw(acts))
		if step%29 == 0 {
			h.restartMachine()
			h.restartBooks()
		}
	}
	return h
}

// makeTransfer lets the payer request a little, with the money for it, and sends that at once.
func (h *busyHistory) makeTransfer() []*fsm.Command {
	units := h.amount(50)
	funds := units.Add(h.view.Book().Owed("payer/city"))
	request := h.sign("withdraw", &fsm.Withdraw{Amount: units, Payee: h.address()}, "city")
	return []*fsm.Command{
		h.sign("deposit", &fsm.Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: funds, Reference: h.reference()}),
		request,
		h.sign("payout", &fsm.Payout{Withdrawal: request.Identity(), Reference: h.reference()}),
	}
}

func (h *busyHistory) statementOf(k fsm.Booking) []*fsm.Command {
	return []*fsm.Command{h.sign("record_statement", &fsm.RecordStatement{BankAccount: simBankAccount, Lines: []fsm.StatementLine{h.lineOf(k)}})}
}

// recordOwedDebit books a little more than an account has.
func (h *busyHistory) recordOwedDebit() []*fsm.Command {
	k := h.booking("debit")
	account, _ := h.view.Ledger().Account(treasury.AccountID(k.Account))
	balance, _ := account.Balance()
	k.Amount = k.Amount.Add(balance)
	return h.statementOf(k)
}

// recordUsedReference books a debit of the treasury, or a hand payment, under the reference of a debit that is owed
// or waits.
func (h *busyHistory) recordUsedReference() []*fsm.Command {
	var used []fsm.Booking
	for p := range h.view.Book().OwedPayouts {
		used = append(used, fsm.Booking{Amount: p.Amount, Reference: p.Reference})
	}
	for _, d := range h.view.Delayed() {
		if b, is := d.Command.Body().(*fsm.Debit); is {
			used = append(used, fsm.Booking{Amount: b.Amount, Reference: b.Reference})
		}
	}
	if len(used) == 0 {
		return nil
	}
	k := used[h.random.IntN(len(used))]
	k.Kind, k.Account = "debit", "treasury"
	if waiting := h.withdrawals(treasury.Requested); len(waiting) > 0 && h.random.IntN(2) == 0 {
		k.Kind, k.Account, k.Amount, k.Withdrawal = "paid", string(waiting[0].Account), waiting[0].Amount, waiting[0].ID
	}
	return h.statementOf(k)
}

// checkReasons requires that the index shows exactly the withdrawals of debits as debits. It returns how many of them
// only a statement has named.
func (h *busyHistory) checkReasons() (ofStatements int) {
	debits, commands := map[fsm.Identity]bool{}, map[fsm.Identity]bool{}
	for _, leaf := range h.leaves {
		_, body, _ := fsm.ParseReceipt(leaf)
		if r, is := body.(*fsm.WithdrawalReceipt); is && r.Withdrawal == fsm.DebitID(r.Reference) {
			debits[r.Withdrawal] = true
		}
		if leaf[0] == fsm.LeafCommand && fsm.FrameType(leaf[1:]) == fsm.TypeDebit {
			c, err := fsm.ParseFrame(leaf[1:])
			h.must(err)
			commands[fsm.DebitID(c.Body().(*fsm.Debit).Reference)] = true
		}
	}
	check := func(m statements.Movement) bool {
		_, body, _ := fsm.ParseReceipt(h.leaves[m.Leaf])
		if r, is := body.(*fsm.WithdrawalReceipt); is {
			if debits[r.Withdrawal] != (m.Reason == statements.Debit) {
				h.t.Errorf("leaf %d has the reason %v: %+v", m.Leaf, m.Reason, r)
			}
			if debits[r.Withdrawal] && !commands[r.Withdrawal] {
				ofStatements++
			}
		}
		return true
	}
	h.readIndex(func(r *statements.Reader) error {
		for _, account := range []string{"payer/city", "provider/sunny"} {
			h.must(r.Movements(account, 0, math.MaxInt32, statements.Place{}, check))
		}
		return nil
	})
	return ofStatements
}

// The second ledger agrees with the state after every entry of histories with statements, and the index of the
// accounts' statements shows their debits as debits.
func TestBooksFollowStatements(t *testing.T) {
	t.Parallel()
	reached := simReached{}
	for _, seed := range testrun.Histories(t, *simHistories*testrun.Size(1, 4)) {
		t.Run(fmt.Sprint("seed ", *simSeed+seed), func(t *testing.T) {
			reached["indexed debit"] += newStatementHistory(t, *simSeed+seed, testrun.Size(400, 900), reached).checkReasons()
		})
	}
	goals := []string{
		"line void", "booking failed", "hand payment", "new era", "indexed debit",
		"notice vetoed of a line", "notice lapsed of a line", "notice executed of a line", "notice owed of a line", "notice dropped of a line",
	}
	if missing := reached.missing(slices.Concat(simBankGoals, goals)); len(missing) > 0 {
		t.Errorf("no history has %q: %v", missing, reached)
	}
}
