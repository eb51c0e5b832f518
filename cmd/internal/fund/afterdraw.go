package fund

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
)

// Sampled has the draws of a sheet's claims, the oldest first.
type Sampled struct {
	Draws  []sampling.Draw
	Deduct bool // otherwise they only lead to warnings
}

// noteChanges warns of the rows of a market that the company has changed since it could know the sample.
func (b *ballot) noteChanges(rows []*visitRow, s Sampled) {
	newest, found := newestDraw(rows, s.Draws)
	if !found {
		return
	}
	var changed, takenBack []string
	uncovered := new(big.Int)
	for _, v := range rows {
		then := newest.Units[v.Meter]
		switch {
		case !b.awaits(*v.row) || v.isReturned():
		case v.units() < v.atDraw && !s.Deduct: // a deduction names them itself
			takenBack = append(takenBack, v.changeFrom(v.atDraw))
		case newest.Units == nil: // another computer has the record
			if v.isResent || v.units() > 0 && b.isSentSince(*v.row, newest) {
				changed = append(changed, v.Meter)
				uncovered.Add(uncovered, v.priceOf(v.open))
			}
		case v.units() > then:
			changed = append(changed, v.changeFrom(then))
			uncovered.Add(uncovered, v.priceOf(v.units()-then))
		}
	}
	if len(changed) > 0 {
		b.caution("  warning: added or changed after the draw, so no sample covers them: %s%s. To draw again, use claim sample with --redraw.%s",
			counted(len(changed), "row"), beside(changed), words.AtStake(b.money, uncovered))
	}
	if len(takenBack) > 0 {
		b.caution("  warning: the company has lowered %s after the draw%s. A deduction (--deduct) counts that as failed.%s",
			counted(len(takenBack), "drawn row"), beside(takenBack), words.AtStake(b.money, b.priceOfDeduction(rows, s)))
	}
}

func (v *visitRow) changeFrom(units uint64) string {
	return fmt.Sprintf("%s from %s to %s", v.Meter, v.quantity(units), v.quantity(v.units()))
}

// newestDraw returns the last draw from the rows of a market.
func newestDraw(rows []*visitRow, draws []sampling.Draw) (_ sampling.Draw, found bool) {
	for _, d := range slices.Backward(draws) {
		tookPart := func(v *visitRow) bool { return d.Sample.Readings[v.Meter] != nil }
		if d.Sample.Claim == rows[0].claim.String() && slices.ContainsFunc(rows, tookPart) {
			return d, true
		}
	}
	return sampling.Draw{}, false
}
