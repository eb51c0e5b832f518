package crosscheck

import (
	"slices"

	"github.com/tallyvault/tallyvault/oracle"
)

// Exclusions has the units that oracles excluded from the compared, held settlements of a meter.
type Exclusions struct {
	Excluded uint64
	Claimed  uint64 // open or restored
	// Claims are the other ones that the file confirms. There are none if their sum is within the tolerance's units.
	Claims []Difference
	// Unclaimable are confirmed too, but the window is over or the admins have decided.
	Unclaimable uint64
}

// dropLowered takes the units by which a meter's excluded total fell from the newest exclusions before that: they were
// credited since, or have left the register. The settlements are in order.
func dropLowered(settlements []settlement) {
	var lowered uint64
	for i := range slices.Backward(settlements) {
		s := &settlements[i]
		both := min(lowered, s.excluded)
		s.excluded -= both
		lowered += s.lowered - both
	}
}

// compareExclusions finds the excluded units that the file confirms. They fit into the meter's shortfall that offsets
// no surplus.
func compareExclusions(entries []entry, file measurement, tolerance Tolerance, shortfall uint64) (x Exclusions) {
	shortfall = minus(shortfall, spentShortfall(entries))
	for _, run := range joinedRuns(entries) {
		shortfall -= confirm(run, file, tolerance, shortfall)
	}
	var open uint64
	for _, e := range entries {
		if !e.held || e.omission != nil {
			continue
		}
		x.Excluded += e.excluded
		x.Claimed += e.claimed
		switch {
		case e.confirmed == 0:
		case e.claimable:
			open += e.confirmed
			x.Claims = append(x.Claims, e.asClaim())
		default:
			x.Unclaimable += e.confirmed
		}
	}
	if open <= tolerance.Units {
		x.Claims = nil
	}
	if x.Unclaimable <= tolerance.Units {
		x.Unclaimable = 0
	}
	return x
}

// spentShortfall returns the claimed units, and those that the meter may have made up in gaps and estimates after an exclusion.
func spentShortfall(entries []entry) (units uint64) {
	isAfter := false
	for _, e := range entries {
		units += e.claimed
		if isAfter && e.omission != nil && e.omission.Reason != OutsideFile {
			units += minus(e.units, e.measured)
		}
		isAfter = isAfter || e.excluded > 0
	}
	return units
}

// joinedRuns returns the sequences of compared entries without any other time between them. In such a time the meter may
// have caught up, so no shortfall before it confirms an exclusion after it.
func joinedRuns(entries []entry) (runs [][]entry) {
	start := 0
	for i, e := range entries {
		if i+1 < len(entries) && areJoined(e, entries[i+1]) {
			continue
		}
		if e.omission == nil {
			runs = append(runs, entries[start:i+1])
		}
		start = i + 1
	}
	return runs
}

// confirm sets the confirmed units of a run, and returns their sum, which is at most a limit. The meter must lack them
// both at the end of their settlement and at the end of the run.
func confirm(run []entry, file measurement, tolerance Tolerance, limit uint64) (sum uint64) {
	start := file.at(run[0].from).most
	lacking := minus(file.at(run[len(run)-1].to).least, start)
	for _, e := range run {
		lacking = minus(lacking, e.accounted())
	}
	limit = min(limit, lacking)
	var accounted uint64
	for i := range run {
		e := &run[i]
		accounted += e.accounted()
		measured := minus(file.at(e.to).most, start)
		units := min(minus(e.excluded, e.claimed), minus(measured, accounted+sum), limit-sum)
		// Two honest meters differ a little, which would confirm the beginning of any false jump.
		if units > e.excluded/2 || !tolerance.allows(units, measured) {
			e.confirmed = units
			sum += units
		}
	}
	return sum
}

// accounted returns the units of the settlement's time that are credited, cut or claimed. Refunded ones stay in it, so
// that no refund confirms an exclusion.
func (s settlement) accounted() uint64 { return s.units + s.cut + s.claimed }

// asClaim states the owed units as the rules want them: with those of earlier claims.
func (e entry) asClaim() Difference {
	return Difference{
		Settlement: e.number, Owed: e.units + e.claimed + e.confirmed, Units: e.confirmed, UnitPrice: e.price, Deadline: e.deadline,
		Reason: oracle.WronglyExcluded,
	}
}

func minus(a, b uint64) uint64 { return a - min(a, b) }
