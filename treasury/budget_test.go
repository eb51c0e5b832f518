package treasury

import (
	"fmt"
	"testing"
)

func TestBudgetFitsFrom(t *testing.T) {
	g := Budget{Amount: units(100), Epochs: 5, sums: []epochSum{{2, units(90)}, {7, units(30)}, {8, units(20)}, {10, units(40)}}}
	for amount, want := range map[uint64]uint64{10: 10, 11: 12, 40: 12, 41: 13, 60: 13, 61: 15, 100: 15, 101: 0} {
		if got, fits := g.FitsFrom(10, units(amount)); fits != (want > 0) || fits && got != want {
			t.Errorf("%d fit from epoch %d (%v), want %d", amount, got, fits, want)
		}
	}
}

func TestBudgetsAreLimited(t *testing.T) {
	m := found(t, 0)
	budget := func(i int, epochs uint64) *Refusal {
		return m.b.SetBudget(Budget{Destination: PayeeAccount(fmt.Sprint("p", i)), Amount: units(1), Epochs: epochs})
	}
	for i := range MaxBudgets {
		m.refused(budget(i, MaxBudgetEpochs), "accepted")
	}
	m.checkInvariants()
	m.refused(budget(MaxBudgets, 1), "LimitExceeded budgets")
	m.refused(budget(0, MaxBudgetEpochs+1), "LimitExceeded budget_epochs")
	m.refused(budget(0, 1), "accepted")
	m.refused(budget(0, 0), "accepted")
	m.refused(budget(MaxBudgets, 1), "accepted")
}

// A budget keeps the sums of the longest period and no more, so an extended one counts earlier executions. Copies stay as they were.
func TestBudgetKeepsTheLongestPeriod(t *testing.T) {
	m := found(t, 0)
	m.refused(m.b.SetBudget(Budget{Amount: units(1), Epochs: 1}), "accepted")
	const last = MaxBudgetEpochs + 5
	for epoch := range uint64(last + 1) {
		m.b.countInBudgets(epoch, Provider("sun"), units(1))
	}
	before := m.b.Copy()
	m.b.countInBudgets(last, Provider("sun"), units(1))
	m.refused(m.b.SetBudget(Budget{Amount: units(1), Epochs: MaxBudgetEpochs}), "accepted")
	if g := restored(t, m.b).budgetsOf(Provider("sun"))[0]; len(g.sums) != MaxBudgetEpochs || g.Spent(last) != units(MaxBudgetEpochs+1) {
		t.Errorf("%d sums, %v spent", len(g.sums), g.Spent(last))
	}
	if spent := before.budgetsOf(Provider("sun"))[0].Spent(last); spent != units(1) {
		t.Errorf("the copy has spent %v", spent)
	}
}

// An admin's request to execute cannot pass a budget.
func TestExecuteObeysBudget(t *testing.T) {
	m := found(t, 100)
	m.refused(m.b.SetBudget(Budget{Amount: units(9), Epochs: 1}), "accepted")
	m.decide("a", pay(10))
	m.pass(10)
	_, r := m.b.Execute(m.l, m.c, "ben", idOf("a"))
	m.refused(r, "ExecutionFailed budget")
	m.refused(m.b.SetBudget(Budget{}), "accepted")
	m.tick()
	m.is("a", Executed)
}
