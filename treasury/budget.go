package treasury

import (
	"slices"

	"github.com/tallyvault/tallyvault/internal/sorted"
)

// Limits of budgets. The longest period is a leap year of hours.
const (
	MaxBudgets      = 64
	MaxBudgetEpochs = 8_784
)

// Budget caps what is executed in any Epochs consecutive epochs.
type Budget struct {
	Destination AccountID // empty for all destinations
	Amount      Amount
	Epochs      uint64
	// sums cover the longest period, since the admins may extend this one. A change replaces the slice.
	sums []epochSum
}

// epochSum is the amount that was executed in one epoch.
type epochSum struct {
	epoch  uint64
	amount Amount
}

// Validate checks the budget by itself. One without epochs stands for a removal.
func (g Budget) Validate() *Refusal {
	switch {
	case g.Destination != "" && !g.Destination.isDestination():
		return refuse(InvalidTarget, Field{"reason", ReasonMalformedAccount}, Field{"account", string(g.Destination)})
	case g.Epochs > MaxBudgetEpochs:
		return limitExceeded(LimitBudgetEpochs, MaxBudgetEpochs)
	case g.Amount.Cmp(maxMoney) > 0:
		return malformed("amount", ReasonOutOfRange)
	}
	return nil
}

// within returns the sums of so many epochs that end with one.
func (g Budget) within(epochs, last uint64) []epochSum {
	first := slices.IndexFunc(g.sums, func(s epochSum) bool { return s.epoch+epochs > last })
	if first < 0 {
		return nil
	}
	return g.sums[first:]
}

// Spent returns the amount that was executed in the period that ends with an epoch.
func (g Budget) Spent(epoch uint64) (sum Amount) {
	for _, s := range g.within(g.Epochs, epoch) {
		sum = sum.AddWrap(s.amount)
	}
	return sum
}

// FitsFrom returns the first epoch from one on in which an amount fits, if nothing else is executed until then.
// It returns false for an amount above the whole budget.
func (g Budget) FitsFrom(epoch uint64, amount Amount) (uint64, bool) {
	need := g.Spent(epoch).AddWrap(amount)
	for _, s := range g.within(g.Epochs, epoch) {
		if need.Cmp(g.Amount) > 0 {
			need, epoch = need.SubWrap(s.amount), s.epoch+g.Epochs
		}
	}
	return epoch, need.Cmp(g.Amount) <= 0
}

// SetBudget creates or changes a budget, or removes it if it has no epochs. Payments that wait for a budget are
// tried again at once.
func (b *Book) SetBudget(g Budget) *Refusal {
	old, known := b.budgets.Get(g.Destination)
	switch refused := g.Validate(); {
	case refused != nil:
		return refused
	case g.Epochs == 0 && !known:
		return notFound(KindBudget, string(g.Destination))
	case g.Epochs == 0:
		b.budgets.Delete(g.Destination)
	case !known && b.budgets.Len() >= MaxBudgets:
		return limitExceeded(LimitBudgets, MaxBudgets)
	default:
		g.sums = old.sums
		b.budgets.Set(g.Destination, g)
	}
	sorted.Copy(b.executable).Scan(func(key string, _ struct{}) bool {
		if d := *b.at(key); d.Failure.Detail == DetailBudget && (g.Destination == "" || g.Destination == d.Body.Destination) {
			d.Due, d.Failure.Next = b.height, b.height
			b.store(&d)
		}
		return first(key) <= b.height
	})
	return nil
}

// Budgets yields all budgets: first the one for all destinations, then the others in order.
func (b *Book) Budgets(yield func(Budget) bool) {
	b.budgets.Scan(func(_ AccountID, g Budget) bool { return yield(g) })
}

// budgetsOf returns the budgets that apply to a destination.
func (b *Book) budgetsOf(to AccountID) (list []Budget) {
	for _, key := range [...]AccountID{"", to} {
		if g, ok := b.budgets.Get(key); ok {
			list = append(list, g)
		}
	}
	return list
}

// checkBudgets returns the failure of a payment that does not fit a budget now.
func (b *Book) checkBudgets(c Clock, body Body) (why Failure) {
	latest := b.epoch(c)
	for _, g := range b.budgetsOf(body.Destination) {
		epoch, fits := g.FitsFrom(b.epoch(c), body.Amount)
		if !fits {
			return Failure{Code: ExecutionFailed, Detail: DetailBudget, Subject: string(g.Destination)} // until the budget changes
		}
		if epoch > latest {
			latest, why = epoch, Failure{Code: ExecutionFailed, Detail: DetailBudget, Subject: string(g.Destination), Next: b.height + b.untilEpoch(c, epoch)}
		}
	}
	return why
}

// countInBudgets adds an execution to its budgets. A rollback frees nothing.
func (b *Book) countInBudgets(epoch uint64, to AccountID, amount Amount) {
	for _, g := range b.budgetsOf(to) {
		g.sums = slices.Clone(g.within(MaxBudgetEpochs, epoch))
		if n := len(g.sums); n == 0 || g.sums[n-1].epoch != epoch {
			g.sums = append(g.sums, epochSum{epoch: epoch})
		}
		sum := &g.sums[len(g.sums)-1].amount
		*sum = sum.AddWrap(amount)
		b.budgets.Set(g.Destination, g)
	}
}
