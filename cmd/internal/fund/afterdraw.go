package fund

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/sampling"
)

// Sampled has the draws of a sheet's claims, the oldest first.
type Sampled struct {
	Draws  []sampling.Draw
	Deduct bool // otherwise they only lead to warnings
}

// noteChanges warns of the rows of a market that the company has changed since it could know the sample.
func (b *ballot) noteChanges(rows []*visitRow, s Sampled) {
	newest, recorded := newestRecord(rows, s.Draws)
	if !recorded {
		return
	}
	var grown, takenBack []string
	for _, v := range rows {
		then := newest.Units[v.Meter]
		switch {
		case !b.awaits(*v.row) || v.isReturned():
		case v.units() > then:
			grown = append(grown, v.changeFrom(then))
		case v.units() < then && v.isDrawn && !s.Deduct: // a deduction names them itself
			takenBack = append(takenBack, v.changeFrom(then))
		}
	}
	if len(grown) > 0 {
		b.Note("  warning: added or raised after the draw, so no sample covers them: %s%s. To draw again, use claim sample with --redraw.",
			counted(len(grown), "row"), beside(grown))
	}
	if len(takenBack) > 0 {
		b.Note("  warning: the company has lowered %s after the draw%s. On the command line, --deduct counts that as failed.",
			counted(len(takenBack), "drawn row"), beside(takenBack))
	}
}

func (v *visitRow) changeFrom(units uint64) string {
	return fmt.Sprintf("%s from %s to %s", v.Meter, v.quantity(units), v.quantity(v.units()))
}

// newestRecord returns the last draw from the rows of a market, and whether this computer has their units at that time.
func newestRecord(rows []*visitRow, draws []sampling.Draw) (_ sampling.Draw, recorded bool) {
	for _, d := range slices.Backward(draws) {
		tookPart := func(v *visitRow) bool { return d.Sample.Readings[v.Meter] != nil }
		if d.Sample.Claim == rows[0].claim.String() && slices.ContainsFunc(rows, tookPart) {
			return d, d.Units != nil
		}
	}
	return sampling.Draw{}, false
}
