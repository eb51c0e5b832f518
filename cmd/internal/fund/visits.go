package fund

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/sampling"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	passed       = "pass"
	visitResults = "pass, not_found, not_working, duplicate, ineligible or no_evidence"
)

// isFailure reports whether a reason is a finding about the row itself.
func isFailure(reason string) bool {
	return reason != oracle.ExcludedSample && oracle.ValidExclusionReason(reason)
}

// A visitRow is a row of a market whose visits are being read.
type visitRow struct {
	*row
	visitCell
	own     verdict // from the cells Eligible, Reason and Visit
	isDrawn bool
	atDraw  uint64 // the units of a drawn row at that time
}

// units returns the claimed units as they were before the verdict.
func (w row) units() uint64 {
	if w.Stage != api.ClaimReturned && w.hasFailedAgain() {
		return w.written
	}
	return w.claimed
}

func (w row) isReturned() bool { return w.Stage == api.ClaimReturned || w.reason() == api.Resubmit }

// signedStrike returns the units that the votes on a row struck out, before any contest.
func (w row) signedStrike() uint64 {
	return min(w.units(), w.units()-w.claimed+w.verdict().struck+w.restored)
}

// writtenVerdict reads the cells Eligible and Reason. It fails for those whose problem [ballot.filledVerdict] records.
func (w row) writtenVerdict() (verdict, bool) {
	switch {
	case w.isReturned():
		return verdict{reason: api.Resubmit}, true
	case w.line == 0:
		return w.verdict(), true
	}
	eligible, ok := new(Findings).quantity(w, "eligible", w.units())
	return verdict{w.units() - min(eligible, w.units()), w.reason()}, ok && eligible <= w.units()
}

// applyVisits derives the verdicts that follow from the visits of one claim. Without draws, it deducts nothing.
func (b *ballot) applyVisits(rows []row, cells map[int]visitCell, draws []sampling.Draw) {
	if len(draws) == 0 && !slices.ContainsFunc(rows, func(w row) bool { return cells[w.line].text != "" }) {
		return
	}
	var all []*visitRow
	for i, w := range rows {
		own, ok := w.writtenVerdict()
		if !ok {
			return
		}
		cell := cells[w.line]
		all = append(all, &visitRow{row: &rows[i], visitCell: cell, own: own, isDrawn: cell.isMarked, atDraw: w.units()})
	}
	for _, market := range words.GroupBy(all, func(v *visitRow) string { return v.Market }) {
		b.applyMarket(market, draws)
	}
}

func (b *ballot) applyMarket(rows []*visitRow, draws []sampling.Draw) {
	problems := len(b.Problems)
	var newest *claim.Sample
	if len(draws) > 0 {
		newest = b.markDrawn(rows, draws)
	}
	for _, v := range rows {
		b.readVisit(v)
	}
	if len(b.Problems) > problems {
		return
	}
	switch failed := b.noteVisits(rows); {
	case newest != nil:
		b.deduct(rows, newest)
	case len(draws) > 0:
		b.Note("warning: no row of %s in %s was drawn, so nothing is deducted there.", rows[0].claim, rows[0].Market)
	case failed > 0:
		b.Note("  warning: no deduction is computed for the other rows. On the command line, --deduct does that.")
	}
}

// markDrawn takes the drawn rows of a market from the draws, and not from the sheet. It returns their newest sample.
func (b *ballot) markDrawn(rows []*visitRow, draws []sampling.Draw) (newest *claim.Sample) {
	byMeter := map[string]*visitRow{}
	for _, v := range rows {
		v.isDrawn, v.atDraw = false, 0
		byMeter[v.Meter] = v
	}
	for _, d := range draws {
		if d.Sample.Claim != rows[0].claim.String() {
			continue
		}
		for _, meter := range d.Meters {
			if v := byMeter[meter]; v != nil {
				v.isDrawn, newest = true, d.Sample
				v.atDraw = max(v.atDraw, b.unitsAtDraw(*v.row, d))
			}
		}
	}
	for _, v := range rows {
		switch {
		case v.isMarked && !v.isDrawn:
			b.Problem(v.line, "meter %s is marked in the column Sample, but is in none of the draws: give all samples of the sheet with --sample", v.Meter)
		case v.isDrawn && v.isReturned():
			b.Problem(v.line, "meter %s was drawn, so the deduction needs its verdict, and a returned row has none. %s must first send it again, or with 0",
				v.Meter, v.claim.Provider)
		}
	}
	return newest
}

// unitsAtDraw returns the units with which a row was drawn, or records a problem.
func (b *ballot) unitsAtDraw(w row, d sampling.Draw) uint64 {
	if units, recorded := d.Units[w.Meter]; recorded {
		return units
	}
	open := words.Each(ofMonth(b.open[w.Meter], w.claim.Month), func(r api.Reading) string { return r.Identity })
	if (w.Resent || len(open) > 0) && !slices.Equal(open, d.Sample.Readings[w.Meter]) {
		b.Problem(w.line, "meter %s was sent again, and this computer has no record of its units at the draw. "+
			"Sign where you requested the sample, or deduct by hand with the reason sample", w.Meter)
	}
	return w.units()
}

// readVisit checks the cell Visit against the others, and strikes out a row that failed.
func (b *ballot) readVisit(v *visitRow) {
	switch result := wordIn(v.text); {
	case result == "":
		if b.awaits(*v.row) && v.lacksResult() {
			b.Problem(v.line, "meter %s was drawn, and has no result in the column Visit: want %s", v.Meter, visitResults)
		}
	case !v.isDrawn:
		b.Problem(v.line, "meter %s has a visit, but was not drawn or has lost its mark in the column Sample: clear Visit, and use Eligible and Reason", v.Meter)
	case result == passed || result == "passed":
		if isFailure(v.own.reason) {
			b.Problem(v.line, "meter %s has passed its visit, but has the reason %s, which a proof counts as a failure: change one of them", v.Meter, v.own.reason)
		}
	case !isFailure(result):
		b.Problem(v.line, "meter %s has %.30q in the column Visit: want %s", v.Meter, v.text, visitResults)
	case v.isReturned():
		b.Problem(v.line, "meter %s is returned, so its failed visit would strike nothing out: clear Visit until it is sent again, or the reason resubmit", v.Meter)
	case v.units() == 0 && v.atDraw == 0:
		b.Problem(v.line, "meter %s claims nothing, so its failed visit would strike nothing out: clear Visit", v.Meter)
	case v.own.reason != "" && v.own.reason != result:
		b.Problem(v.line, "meter %s has %s in the column Visit, but the reason %.30q: clear Reason, or make them equal", v.Meter, result, v.cells["reason"])
	default:
		v.own = verdict{cmp.Or(v.own.struck, v.units()), result}
		v.derived = &v.own
	}
}

// lacksResult reports whether a row without a cell Visit needs one.
func (v *visitRow) lacksResult() bool {
	needsVisit := v.isDrawn && v.units() > 0 && !v.isReturned()
	return needsVisit && !isFailure(v.own.reason)
}

// failedUnits returns the units that a drawn row loses by its visit.
func (b *ballot) failedUnits(v *visitRow) uint64 {
	switch {
	case v.own.reason == oracle.ExcludedSample:
		return 0
	case b.awaits(*v.row):
		return v.own.struck
	}
	return v.signedStrike()
}

// noteVisits names the failed visits of a market, and returns their number.
func (b *ballot) noteVisits(rows []*visitRow) int {
	var failed []string
	drawn := 0
	for _, v := range rows {
		if !v.isDrawn {
			continue
		}
		drawn++
		if b.failedUnits(v) > 0 {
			failed = append(failed, v.Meter)
		}
	}
	if drawn > 0 {
		b.Note("Sample of %s in %s: %d of %s failed%s.", rows[0].claim, rows[0].Market, len(failed), counted(drawn, "visit"), beside(failed))
	}
	return len(failed)
}

// beside writes the first of some meters in brackets.
func beside(meters []string) string {
	return unit.Beside(strings.Join(words.FirstOf(meters, words.ShownProblems), ", "))
}
