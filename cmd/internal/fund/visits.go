package fund

import (
	"cmp"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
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
	own      verdict // from the cells Eligible, Reason and Visit
	isDrawn  bool
	atDraw   uint64 // the units of a drawn row at that time
	isResent bool   // since any draw that chose it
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

// applyVisits derives the verdicts that follow from the visits of one claim.
func (b *ballot) applyVisits(rows []row, cells map[int]visitCell, s Sampled) {
	hasResults := slices.ContainsFunc(rows, func(w row) bool { return cells[w.line].text != "" })
	if len(s.Draws) == 0 && !slices.ContainsFunc(rows, func(w row) bool { return cells[w.line] != visitCell{} }) {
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
	undeducted, stake := 0, new(big.Int)
	for _, market := range words.GroupBy(all, func(v *visitRow) string { return v.Market }) {
		if failed := b.applyMarket(market, s, hasResults); failed > 0 {
			undeducted += failed
			stake.Add(stake, b.priceOfDeduction(market, s))
		}
	}
	if undeducted > 0 {
		b.caution("  warning: %s of %s failed, and no deduction is computed for the other rows. It would take %s off them. "+
			"For that, pass --deduct, or cancel and tick Deduct in the form.", counted(undeducted, "visit"), rows[0].claim, b.money.Amount(stake.String()))
	}
}

// applyMarket demands a result for each drawn row only if the verifier uses the column Visit. Older sheets lack it.
// It returns the number of failed visits if their deduction is missing.
func (b *ballot) applyMarket(rows []*visitRow, s Sampled, hasResults bool) (undeducted int) {
	problems := len(b.Problems)
	var newest *claim.Sample
	if s.Deduct {
		newest = b.markDrawn(rows, s.Draws)
	} else {
		eachDrawn(rows, s.Draws, func(v *visitRow, d sampling.Draw) {
			v.isDrawn, v.atDraw = true, max(v.atDraw, d.Units[v.Meter])
			v.isResent = v.isResent || b.isSentSince(*v.row, d)
		})
	}
	for _, v := range rows {
		b.readVisit(v, s.Deduct || hasResults && v.isMarked)
	}
	if len(b.Problems) > problems {
		return 0
	}
	failed := b.noteVisits(rows)
	b.noteChanges(rows, s)
	isSpared := func(v *visitRow) bool { return b.awaits(*v.row) && !v.isDrawn && v.own.reason == "" }
	switch {
	case newest != nil:
		b.deduct(rows, newest)
	case s.Deduct:
		b.Note("warning: no row of %s in %s was drawn, so nothing is deducted there.", rows[0].claim, rows[0].Market)
	case failed > 0 && slices.ContainsFunc(rows, isSpared):
		return failed
	}
	return 0
}

// eachDrawn calls yield for each draw of each row of a market, the oldest first.
func eachDrawn(rows []*visitRow, draws []sampling.Draw, yield func(*visitRow, sampling.Draw)) {
	byMeter := map[string]*visitRow{}
	for _, v := range rows {
		byMeter[v.Meter] = v
	}
	for _, d := range draws {
		if d.Sample.Claim != rows[0].claim.String() {
			continue
		}
		for _, meter := range d.Meters {
			if v := byMeter[meter]; v != nil {
				yield(v, d)
			}
		}
	}
}

// markDrawn takes the drawn rows of a market from the draws, and not from the sheet. It returns their newest sample.
func (b *ballot) markDrawn(rows []*visitRow, draws []sampling.Draw) (newest *claim.Sample) {
	for _, v := range rows {
		v.isDrawn, v.atDraw = false, 0
	}
	eachDrawn(rows, draws, func(v *visitRow, d sampling.Draw) {
		v.isDrawn, newest = true, d.Sample
		v.atDraw = max(v.atDraw, b.unitsAtDraw(*v.row, d))
	})
	for _, v := range rows {
		switch {
		case v.isMarked && !v.isDrawn:
			b.Problem(v.line, "meter %s is marked in the column Sample, but is in none of the draws: pass all samples of the sheet with --sample", v.Meter)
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
	if b.isSentSince(w, d) {
		b.Problem(w.line, "meter %s was sent again, and this computer has no record of its units at the draw. "+
			"Sign where you requested the sample, or deduct manually with the reason sample", w.Meter)
	}
	return w.units()
}

// isSentSince reports whether a row has other readings than at a draw, or may have.
func (b *ballot) isSentSince(w row, d sampling.Draw) bool {
	open := words.Each(ofMonth(b.open[w.Meter], w.claim.Month), func(r api.Reading) string { return r.Identity })
	return (w.Resent || len(open) > 0) && !slices.Equal(open, d.Sample.Readings[w.Meter])
}

// readVisit checks the cell Visit against the others, and strikes out a row that failed.
func (b *ballot) readVisit(v *visitRow, needsResult bool) {
	switch result := wordIn(v.text); {
	case result == "":
		b.checkEmptyVisit(v, needsResult)
	case !v.isDrawn:
		b.Problem(v.line, "meter %s has a visit, but was not drawn or has lost its mark in the column Sample: clear Visit, and use Eligible and Reason", v.Meter)
	case result == passed || result == "passed":
		if isFailure(v.own.reason) {
			b.Problem(v.line, "meter %s has passed its visit, but has the reason %s, which a proof counts as a failure: change one of them", v.Meter, v.own.reason)
		} else if b.awaits(*v.row) && v.staysDeducted() {
			b.Problem(v.line, "meter %s has passed its visit, but is still struck out from an earlier sample. "+
				"To accept it, restore Eligible and clear Reason; otherwise clear Visit", v.Meter)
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

func (b *ballot) checkEmptyVisit(v *visitRow, needsResult bool) {
	switch {
	case !b.awaits(*v.row) || v.units() == 0:
	case v.finding > 0 && v.own == (verdict{}):
		b.Problem(v.line, "meter %s has a reason in column %d, which strikes nothing out: only the first column Visit counts, and only beside "+
			"the column %q or with --deduct. Restore these headers, or clear the cell", v.Meter, v.finding, alikeTitle)
	case needsResult && b.lacksResult(v):
		b.Problem(v.line, "meter %s was drawn, and has no result in the column Visit: want %s", v.Meter, visitResults)
	}
}

// lacksResult reports whether a drawn row is about to be accepted without a word on its visit.
func (b *ballot) lacksResult(v *visitRow) bool {
	needsVisit := b.awaits(*v.row) && v.isDrawn && v.units() > 0 && !v.isReturned()
	return needsVisit && v.text == "" && !isFailure(v.own.reason) && !v.staysDeducted()
}

// staysDeducted reports whether a house still has the verdict with which it began, from the deduction of another month.
func (v *visitRow) staysDeducted() bool {
	return v.own.reason == oracle.ExcludedSample && !v.statesDeduction()
}

// failedUnits returns the units that a drawn row loses by its visit.
func (b *ballot) failedUnits(v *visitRow) uint64 {
	switch {
	case v.own.reason == oracle.ExcludedSample:
		return 0
	case b.awaits(*v.row):
		return v.own.struck
	case v.verdict().reason == oracle.ExcludedSample:
		return 0
	case v.restAboveDraw() > 0 && isFailure(v.own.reason): // its signed units have a deduction too
		return v.own.struck
	}
	return v.signedStrike()
}

// noteVisits names the failed visits of a market, and returns their number.
func (b *ballot) noteVisits(rows []*visitRow) int {
	var failed, unvisited []string
	drawn, stake := 0, new(big.Int)
	for _, v := range rows {
		if !v.isDrawn || v.staysDeducted() {
			continue
		}
		drawn++
		if b.failedUnits(v) > 0 {
			failed = append(failed, v.Meter)
		} else if b.lacksResult(v) {
			unvisited = append(unvisited, v.Meter)
			stake.Add(stake, v.priceOf(v.accepts(v.own)))
		}
	}
	if drawn > 0 {
		b.Note("Sample of %s in %s: %d of %s failed%s.", rows[0].claim, rows[0].Market, len(failed), counted(drawn, "visit"), beside(failed))
	}
	if len(unvisited) > 0 {
		b.caution("  warning: the column Visit is not read, or has NO RESULT for %s%s. A proof counts them as passed. Is this the sheet that you filled in? Those rows get %s.",
			counted(len(unvisited), "drawn row"), beside(unvisited), b.money.Amount(stake.String()))
	}
	return len(failed)
}

// beside writes the first of some meters in brackets.
func beside(meters []string) string {
	return unit.Beside(strings.Join(words.FirstOf(meters, words.ShownProblems), ", "))
}
