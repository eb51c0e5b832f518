package intake

import (
	"slices"

	"github.com/tallyvault/tallyvault/oracle"
)

// A run is successive intervals of a file that are compared as a whole, so that more in one makes up for less in another.
type run struct {
	intervals []interval
	lack      Finding // what it means if the cluster has less
	// needs is the period that was corrected as a whole, if the file has only a part of it.
	needs period
}

// runsOf cuts gapless intervals where the meaning of a lack changes.
func (l Ledger) runsOf(gapless []interval) (runs []run) {
	corrected := l.correctedBeyond(periodOf(gapless))
	displaced := slices.DeleteFunc(slices.Clone(l.entries), func(e entry) bool { return !e.isDisplaced })
	lackIn := func(i interval) Finding {
		switch {
		case i.from < l.Start:
			return BeforeStart
		case slices.ContainsFunc(corrected, i.overlaps):
			return Unknown
		case slices.ContainsFunc(displaced, func(e entry) bool { return e.contains(i.period) }):
			return Displaced
		}
		return Missing
	}
	for _, part := range splitBy(gapless, func(a, b interval) bool { return lackIn(a) != lackIn(b) }) {
		r := run{intervals: part, lack: lackIn(part[0])}
		for _, p := range corrected {
			if r.lack == Unknown && p.overlaps(periodOf(part)) {
				r.needs = r.needs.and(p)
			}
		}
		runs = append(runs, r)
	}
	return runs
}

// correctedBeyond returns the periods with late or returned units that do not lie within a file's. Nothing says to which
// of their parts those units belong.
func (l Ledger) correctedBeyond(file period) (list []period) {
	for _, e := range l.entries {
		if e.isLate {
			list = append(list, e.period)
		}
	}
	for _, r := range l.returns {
		if r.isNoted {
			list = append(list, r.period)
		}
	}
	return slices.DeleteFunc(list, file.contains)
}

// unitsIn returns the units of the intervals that overlap a period.
func (r run) unitsIn(p period) (units uint64) {
	for _, i := range r.intervals {
		if i.overlaps(p) {
			units += i.units
		}
	}
	return units
}

// compare returns the differences of one run.
func (r run) compare(l Ledger) []Difference {
	pieces, list := r.countedPieces(l)
	for _, i := range r.intervals {
		pieces = append(pieces, piece{period: i.period, file: i.units})
	}
	d, differs := r.netOfReturns(l, pieces)
	if !differs {
		return list
	}
	if r.lack == Unknown {
		d.NeedsFrom, d.NeedsTo = r.needs.from, r.needs.to
	}
	if d.Finding == Surplus && r.lack == Unknown {
		d.Finding = Unchecked // it may have made up for a lack outside the file
	}
	if length := d.To - d.From; d.Finding != Surplus && d.Finding != BeforeStart && d.File > oracle.MostUnits(uint64(l.meter.Capacity), length, length) {
		d.Finding = AboveCapacity
	}
	return append(list, d)
}

// netOfReturns returns the difference of the pieces after disputes.
func (r run) netOfReturns(l Ledger, pieces []piece) (d Difference, differs bool) {
	whole := periodOf(r.intervals)
	var others []piece
	var taken, takenLater uint64
	withLater := whole
	for _, back := range l.returns {
		switch {
		case back.isNoted && whole.contains(back.period):
			pieces = append(pieces, piece{period: back.period, returnedLeast: back.units, returnedMost: back.units})
		case back.overlaps(whole):
			others, taken = append(others, piece{period: back.period, returnedMost: back.units}), taken+back.units
		case !back.isNoted && back.to > whole.from:
			takenLater, withLater = takenLater+back.units, withLater.and(back.period)
		}
	}
	d, differs = r.net(joined(slices.Concat(pieces, others)))
	if d.Finding != Surplus || taken+takenLater == 0 {
		return d, differs
	}
	// An oracle may dispute a surplus in any settlement that follows it.
	gross, _ := r.net(joined(pieces))
	d.Units = min(d.Units, minus(gross.Units, taken))
	d.Cluster = plus(d.File, d.Units)
	if takenLater > 0 {
		d.Finding, d.NeedsFrom, d.NeedsTo = Unchecked, withLater.from, withLater.to
	}
	return d, d.Units > whole.rounding()
}

// countedPieces returns the cluster's units for the run, and the differences of entries that may hide a gap.
func (r run) countedPieces(l Ledger) (pieces []piece, doubts []Difference) {
	whole := periodOf(r.intervals)
	for _, e := range l.entries {
		if !e.overlaps(whole) {
			continue
		}
		if whole.contains(e.period) {
			pieces = append(pieces, piece{period: e.period, least: e.least, most: e.most})
			continue
		}
		inFile := r.unitsIn(e.period)
		finding := r.judgeGap(l, e, inFile)
		if finding == Missing {
			continue
		}
		most := min(e.most, inFile) // any part of its units may lie outside the file
		pieces = append(pieces, piece{period: e.period, most: most})
		if finding != agreed {
			doubts = append(doubts, Difference{
				Finding: finding, From: e.from, To: e.to, File: inFile, Cluster: e.most, Units: most, NeedsFrom: e.from, NeedsTo: e.to,
			})
		}
	}
	return pieces, doubts
}
