package fund

import (
	"cmp"
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A failedShare is the part of a market's drawn units that failed. Both are in the steps of a [claim.Measure].
type failedShare struct{ failed, drawn big.Int }

// of returns the share of some units, rounded down.
func (s *failedShare) of(units *big.Int) *big.Int {
	part := new(big.Int).Mul(units, &s.failed)
	if part.Sign() == 0 {
		return part
	}
	return part.Quo(part, &s.drawn)
}

func (s *failedShare) percent() string { return unit.Shift(s.of(big.NewInt(10_000)).String(), -2) }

// steps converts register units, since the meters of a market can differ in their decimals.
func (w row) steps(units uint64) *big.Int {
	return &(&claim.Terms{Decimals: w.Decimals}).Measure(units).Units
}

// inWords writes steps in the unit of the row's market.
func (w row) inWords(steps *big.Int) string {
	return unit.ForPeople(unit.Shift(steps.String(), -claim.Decimals), w.Unit)
}

// deduct takes the failed share off the rows of a market that were not drawn. The result does not depend on which of
// them an interrupted run has signed.
func (b *ballot) deduct(rows []*visitRow, order *claim.Sample) {
	share := b.shareOf(rows)
	lost := b.lossesOf(rows, order, share)
	for _, v := range rows {
		b.takeOff(v, lost[v.Meter], share)
	}
	b.noteDeduction(rows, lost, share)
}

// priceOfDeduction returns the money that a deduction would take off the open rows of a market. It changes no verdict.
func (b *ballot) priceOfDeduction(rows []*visitRow, s Sampled) *big.Int {
	trial := &ballot{voter: b.voter, open: b.open, drawn: map[string]bool{}}
	rows = words.Each(rows, func(v *visitRow) *visitRow { return new(*v) })
	order := new(claim.Sample) // without the draw, the marks in the sheet count
	if _, found := newestDraw(rows, s.Draws); found {
		order = cmp.Or(trial.markDrawn(rows, s.Draws), order)
	}
	lost := trial.lossesOf(rows, order, trial.shareOf(rows))
	sum := new(big.Int)
	for _, v := range rows {
		if b.awaits(*v.row) && !v.statesDeduction() {
			kept := v.accepts(v.own)
			sum.Add(sum, v.priceOf(kept))
			sum.Sub(sum, v.priceOf(kept-min(kept, lost[v.Meter])))
		}
	}
	return sum
}

// lossesOf returns the units that each meter loses to a deduction.
func (b *ballot) lossesOf(rows []*visitRow, order *claim.Sample, share *failedShare) map[string]uint64 {
	lost := map[string]uint64{}
	houses := map[string]*visitRow{}
	for _, v := range rows {
		switch {
		case v.isReturned() || v.rest() == 0:
		case v.isDrawn && v.restAboveDraw() > 0 && b.includesDeduction(v):
			b.caution("  warning: all struck units of meter %s count as failed. If some were deducted, enter the Eligible of your visit.", v.Meter)
		case v.isDrawn:
			lost[v.Meter] = share.of(new(big.Int).SetUint64(v.restAboveDraw())).Uint64()
		case v.Highest > 0:
			houses[v.Meter] = v
		case !b.includesDeduction(v):
			lost[v.Meter] = share.of(new(big.Int).SetUint64(v.rest())).Uint64()
		}
	}
	ordered := words.Each(order.Order(slices.Collect(maps.Keys(houses))), func(meter string) *visitRow { return houses[meter] })
	for _, v := range b.housesToStrike(ordered, share) {
		lost[v.Meter] = v.rest()
	}
	return lost
}

// shareOf adds up the drawn rows. Each weighs as much as at the draw, so a company gains nothing by changing it.
func (b *ballot) shareOf(rows []*visitRow) *failedShare {
	share := new(failedShare)
	for _, v := range rows {
		if !v.isDrawn || v.staysDeducted() {
			continue
		}
		b.drawn[v.Meter] = true
		takenBack := v.atDraw - min(v.atDraw, v.units())
		if takenBack > 0 {
			b.Note("  Withdrawn from meter %s after the draw, and counted as failed: %s.", v.Meter, v.quantity(takenBack))
		}
		share.drawn.Add(&share.drawn, v.steps(v.atDraw))
		share.failed.Add(&share.failed, v.steps(min(v.atDraw, takenBack+b.failedUnits(v))))
	}
	return share
}

// statesDeduction reports whether the sheet has a deduction of this month for a row. A house can begin with that of another.
func (v *visitRow) statesDeduction() bool {
	isDeduction := func(e api.ClaimEvent) bool { return e.Reason == oracle.ExcludedSample }
	isEarlier := v.Highest > 0 && slices.ContainsFunc(v.losses(), isDeduction)
	return v.own.reason == oracle.ExcludedSample && !isEarlier
}

// rest returns the units that the verifier's own findings leave of a row.
func (v *visitRow) rest() uint64 {
	if v.statesDeduction() {
		return v.units()
	}
	return v.units() - v.own.struck
}

// restAboveDraw returns the units of a drawn row that its visit leaves, and that took part in no draw.
func (v *visitRow) restAboveDraw() uint64 { return v.rest() - min(v.rest(), v.atDraw) }

// includesDeduction reports whether the sheet repeats an earlier vote with a finding, whose units have the deduction too.
func (b *ballot) includesDeduction(v *visitRow) bool {
	hasVote := !b.awaits(*v.row) || len(v.Voted) > 0
	return hasVote && isFailure(v.own.reason) && v.own == v.verdict()
}

// housesToStrike returns as many whole houses as the share covers: those that are signed as struck, and then the first.
func (b *ballot) housesToStrike(houses []*visitRow, share *failedShare) (struck []*visitRow) {
	all := new(big.Int)
	for _, v := range houses {
		all.Add(all, v.steps(v.rest()))
	}
	turn := func(v *visitRow) int {
		switch {
		case b.awaits(*v.row):
			return 1
		case v.signedStrike() == v.units():
			return 0
		}
		return 2 // its verdict is final, so takeOff records a problem
	}
	slices.SortStableFunc(houses, func(x, y *visitRow) int { return turn(x) - turn(y) })
	left := share.of(all)
	for _, v := range houses {
		if whole := v.steps(v.rest()); whole.Cmp(left) <= 0 {
			left.Sub(left, whole)
			struck = append(struck, v)
		}
	}
	return struck
}

// takeOff derives the verdict of a row that loses some units to the deduction. A verdict has one reason, so a row with a
// finding keeps that.
func (b *ballot) takeOff(v *visitRow, lost uint64, share *failedShare) {
	struck := v.units() - v.rest() + lost
	switch awaits := b.awaits(*v.row); {
	case awaits && v.statesDeduction() && v.own.struck != lost:
		b.Problem(v.line, "meter %s loses %s as sample in the sheet, and --deduct computes %s: restore Eligible and clear Reason, or omit --deduct",
			v.Meter, v.quantity(v.own.struck), v.quantity(lost))
	case lost == 0:
	case !awaits && !v.unseenRepair && struck != v.signedStrike():
		b.Problem(v.line, "meter %s is signed without this deduction, and a verdict is final. If it counts too much, the fund can dispute it. "+
			"In a new sheet, deduct %s%% from the open rows that were not drawn, manually with the reason sample, and sign without --deduct", v.Meter, share.percent())
	case (v.own.struck > 0) != (v.own.reason != ""): // filledVerdict records that
	default:
		v.derived = &verdict{struck, cmp.Or(v.own.reason, oracle.ExcludedSample)}
	}
}

func (b *ballot) noteDeduction(rows []*visitRow, lost map[string]uint64, share *failedShare) {
	var houses, withFinding []string
	total, count := new(big.Int), 0
	for _, v := range rows {
		if lost[v.Meter] == 0 {
			continue
		}
		count++
		total.Add(total, v.steps(lost[v.Meter]))
		if v.Highest > 0 {
			houses = append(houses, v.Meter)
		}
		if isFailure(v.own.reason) {
			withFinding = append(withFinding, v.Meter)
		}
	}
	w := rows[0]
	b.Note("  Failed: %s of the drawn %s, or %s%%.", w.inWords(&share.failed), w.inWords(&share.drawn), share.percent())
	if count == 0 {
		b.Note("  Nothing is deducted from the other rows.")
		return
	}
	b.Note("  Deducted, rounded down: %s from %s%s.", w.inWords(total), counted(count, "other row"), beside(houses))
	if len(withFinding) > 0 {
		b.Note("  On %s, the deduction counts under your own reason%s.", counted(len(withFinding), "row"), beside(withFinding))
	}
}
