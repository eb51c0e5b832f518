package review

import (
	"context"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// starvedDependencies warns of each disbursement that would reserve money that its dependencies need. An approved
// disbursement reserves its amount before it waits for them, so they would wait for each other.
func (r *reviewer) starvedDependencies(ctx context.Context) error {
	payments, err := r.advanced(ctx)
	if err != nil {
		return err
	}
	reserved := new(big.Int) // by the earlier dependents of this run
	for _, d := range payments {
		if len(d.Deps) == 0 || !awaitsReservation(d.Disbursement) {
			continue
		}
		if err := r.checkReservation(ctx, d.Disbursement, reserved); err != nil {
			return err
		}
	}
	return nil
}

// checkReservation checks one dependent, and adds its amount to reserved if the free money covers it.
func (r *reviewer) checkReservation(ctx context.Context, d api.Disbursement, reserved *big.Int) error {
	ids, needed, err := r.unfundedDependencies(ctx, d)
	if err != nil {
		return err
	}
	left, err := r.freeMoney(ctx)
	if err != nil {
		return err
	}
	left.Sub(left, reserved).Sub(left, decimal.MustSum(d.Amount))
	if left.Sign() < 0 {
		return nil // it would reserve nothing
	}
	reserved.Add(reserved, decimal.MustSum(d.Amount))
	if short := new(big.Int).Sub(needed, left); short.Sign() > 0 {
		money := r.money()
		r.add(Caution, "once approved, %+q RESERVES %s, and leaves %s of the %s that its dependencies need (%s). They would wait for each other.\n"+
			"  Approve it after its dependencies have reserved their money, or have %s deposited first.",
			d.Title, money.Amount(d.Amount), money.Amount(left.String()), money.Amount(needed.String()),
			words.Line(phrase.List(words.FirstOf(ids, words.ShownProblems), "and")), money.Amount(short.String()))
	}
	return nil
}

// unfundedDependencies returns the direct and indirect dependencies that must still reserve their amounts, and the sum of these.
func (r *reviewer) unfundedDependencies(ctx context.Context, d api.Disbursement) (ids []string, needed *big.Int, err error) {
	needed = new(big.Int)
	seen := map[string]bool{d.ID: true}
	for queue := slices.Clone(d.Deps); len(queue) > 0 && len(seen) <= treasury.MaxGraph; queue = queue[1:] {
		id := queue[0]
		if seen[id] {
			continue
		}
		seen[id] = true
		dependency, err := r.disbursementIfProposed(ctx, id)
		if err != nil {
			return nil, nil, err
		}
		if awaitsReservation(dependency.Disbursement) {
			ids = append(ids, id)
			needed.Add(needed, decimal.MustSum(dependency.Amount))
		}
		if dependency.Ended == nil {
			queue = append(queue, dependency.Deps...)
		}
	}
	return ids, needed, nil
}

func awaitsReservation(d api.Disbursement) bool {
	early := []string{treasury.Draft.String(), treasury.Voting.String(), treasury.Queued.String()}
	return !d.Reserved && slices.Contains(early, d.Status)
}
