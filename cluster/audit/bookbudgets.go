package audit

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// allDestinations is the destination of a budget in its receipt, if it has none.
const allDestinations = "all"

// A budgetBook follows the budgets of the treasury.
type budgetBook struct {
	epochBlocks uint64
	rows        map[string]*budget // by destination
}

type budget struct {
	Amount   *big.Int
	Epochs   uint64
	Executed map[uint64]fsm.Amount // by epoch, since its creation
}

func (b budgetBook) set(r *fsm.ThresholdReceipt) (err error) {
	destination := r.Fact("destination")
	g := cmp.Or(b.rows[destination], &budget{Executed: map[uint64]fsm.Amount{}})
	if g.Epochs, err = strconv.ParseUint(r.Fact("epochs"), 10, 64); err != nil {
		return fmt.Errorf("its epochs are %q", r.Fact("epochs"))
	}
	if b.rows[destination] = g; g.Epochs == 0 {
		delete(b.rows, destination)
	}
	g.Amount, err = numberIn(r, "amount")
	return err
}

// execute adds an execution to its budgets, and checks that it fits.
func (b budgetBook) execute(r *fsm.DisbursementReceipt) error {
	epoch := r.Height / b.epochBlocks
	for _, destination := range []string{allDestinations, r.Destination} {
		g := b.rows[destination]
		if g == nil {
			continue
		}
		maps.DeleteFunc(g.Executed, func(old uint64, _ fsm.Amount) bool { return old+treasury.MaxBudgetEpochs <= epoch })
		g.Executed[epoch] = g.Executed[epoch].AddWrap(r.Amount)
		if spent := g.spent(epoch); spent.Cmp(g.Amount) > 0 {
			return fmt.Errorf("disbursement %s lifts the budget for %s to %v, above its %v", r.Disbursement, destination, spent, g.Amount)
		}
	}
	return nil
}

// spent returns the sum of the period that ends with an epoch.
func (g *budget) spent(last uint64) *big.Int {
	var sum fsm.Amount
	for epoch, amount := range g.Executed {
		if epoch+g.Epochs > last {
			sum = sum.AddWrap(amount)
		}
	}
	return sum.Big()
}

func (b budgetBook) compare(book *treasury.Book, epoch uint64) error {
	const form = "%v of %v in %d epochs"
	has, want := map[string]string{}, map[string]string{}
	for g := range book.Budgets {
		has[cmp.Or(string(g.Destination), allDestinations)] = fmt.Sprintf(form, g.Spent(epoch), g.Amount, g.Epochs)
	}
	for destination, g := range b.rows {
		want[destination] = fmt.Sprintf(form, g.spent(epoch), g.Amount, g.Epochs)
	}
	return differ("the budgets", has, want)
}
