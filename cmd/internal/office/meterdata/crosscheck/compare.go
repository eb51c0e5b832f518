package crosscheck

import (
	"cmp"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/oracle"
)

// Reason says why a settlement was not compared.
type Reason string

// The reasons.
const (
	OutsideFile Reason = "outside_file"
	Gap         Reason = "gap"
	Estimate    Reason = "estimate"
	// EarlierUnits means that the settlement has units of another time, which waited for a ceiling or won a dispute.
	EarlierUnits Reason = "earlier_units"
	// LateUnits means that its provider assigns some of its units to a time that the file has not measured. The others are
	// compared.
	LateUnits Reason = "late_units"
	// UnreadAgreement means that the reader may not read the agreement that gave it its prices. Only its units are compared.
	UnreadAgreement Reason = "unread_agreement"
	// MergedPrices means that the series no longer has the steps of its time. Only its units are compared.
	MergedPrices Reason = "merged_prices"
)

// Omission is a held settlement that was not compared.
type Omission struct {
	Settlement uint64
	Reason     Reason
	From, To   int64  // of the gap or estimate, or else of the settlement; unix ms
	Status     string // of an estimate, as the file has it
}

// Difference is a surplus of a settlement, which the file does not show, or a claim of excluded units that it shows.
type Difference struct {
	Settlement  uint64
	Owed, Units uint64
	UnitPrice   uint64 // for one unit of the market; zero in a rehearsal
	Deadline    int64  // unix ms; 0 while the settlement waits for its payer's money
	Reason      string // of its dispute
	// OfValue means that the units stand for a surplus of value, at the settlement's mean. The same settlement can have
	// a surplus of units before it.
	OfValue bool
}

// Comparison is the result for one meter. Quantities are register units of its compared, held settlements.
type Comparison struct {
	Compared          int
	Settled, Measured uint64
	Disputed          uint64 // open or refunded
	// Surpluses can be disputed. There are none if their sum is within the tolerance.
	Surpluses []Difference
	// Closed is a surplus beyond the tolerance that cannot be disputed now.
	Closed   uint64
	Omitted  []Omission
	Deadline int64 // the first of the surpluses or claims, or else of all settlements; 0 if there is none

	Exclusions
	Values
}

func (c Comparison) hasSurplus() bool { return len(c.Surpluses) > 0 || c.Closed > 0 }

// Tolerance bounds the surplus of a meter that is not reported. The larger of both parts applies.
type Tolerance struct {
	Ppm   uint64 // of the measured units
	Units uint64
}

func (t Tolerance) allows(surplus, measured uint64) bool {
	return surplus <= max(t.Units, share(measured, t.Ppm, 1_000_000))
}

// settlement has the facts of a held or released settlement.
type settlement struct {
	number   uint64
	from, to int64
	units    uint64
	price    uint64
	deadline int64

	mean     uint64 // its unit price, also in a rehearsal
	isMean   bool
	agreed   bool
	unpaid   bool   // it waits for its payer's money
	revalued uint64 // disputed units that stand for value, and were measured all the same

	held         bool
	disputable   bool
	disputed     uint64    // units in open disputes, and refunded ones
	unverified   uint64    // late units of a time that the file has not measured
	lateOmission *Omission // that time
	restores     bool      // its units were excluded from another settlement
	waiting      bool      // it leaves units waiting for a ceiling
	cut          uint64    // units of its time that an agreement took out of it

	excluded, lowered uint64 // the rise or fall of the meter's excluded total
	claimable         bool
	claimed           uint64 // excluded units in open disputes, and restored ones
}

// entry is a settlement beside the file.
type entry struct {
	settlement
	omission   *Omission
	measured   uint64
	unmeasured uint64 // the most units in its gaps and estimates
	surplus    uint64 // after the shortfalls
	confirmed  uint64 // excluded units that the file shows, and that nobody has claimed
	excused    uint64 // units above the measured ones that a gap or an estimate may explain
	begins     int64  // the settlement's own start, which another one can share

	valuation
}

// compare compares units, and values too if the market has a series. Otherwise prices is nil.
func compare(settlements []settlement, file measurement, prices *pricing, tolerance Tolerance) Comparison {
	settlements = slices.SortedFunc(slices.Values(settlements), func(a, b settlement) int { return cmp.Compare(a.number, b.number) })
	dropLowered(settlements)
	entries, omitted := entriesOf(settlements, file)
	measure(entries, file)
	shortfall := offsetShortfalls(entries)
	c := Comparison{Omitted: omitted, Exclusions: compareExclusions(entries, file, tolerance, shortfall)}
	if prices == nil {
		c.addSurpluses(entries, tolerance)
	} else {
		c.priceEntries(entries, file, prices)
		c.limitSurpluses(entries, file, tolerance)
		c.addSurpluses(entries, tolerance)
		offsetValues(entries, file, prices)
		c.addValues(entries, file, prices, tolerance)
	}
	if found := slices.Concat(c.Surpluses, c.Claims); len(found) > 0 {
		c.Deadline = 0
		for _, d := range found {
			c.Deadline = earlier(c.Deadline, d.Deadline)
		}
	}
	return c
}

// addSurpluses adds up the held entries, and keeps their surpluses if they exceed the tolerance.
func (c *Comparison) addSurpluses(entries []entry, tolerance Tolerance) {
	var open, base uint64
	for _, e := range entries {
		if !e.held {
			continue
		}
		if e.disputable {
			c.Deadline = earlier(c.Deadline, e.deadline)
		}
		if e.omission != nil {
			c.Omitted = append(c.Omitted, *e.omission)
			continue
		}
		if e.lateOmission != nil {
			c.Omitted = append(c.Omitted, *e.lateOmission)
		}
		c.Compared++
		c.Settled += e.units
		c.Measured += e.measured
		c.Disputed += e.disputed
		if e.surplus > 0 || e.disputed == 0 { // otherwise each dispute would widen the tolerance for the next days
			base += e.measured
		}
		switch {
		case e.surplus == 0:
		case e.disputable:
			open += e.surplus
			c.Surpluses = append(c.Surpluses, e.asSurplus())
		default:
			c.Closed += e.surplus
		}
	}
	if tolerance.allows(c.Closed, base) {
		c.Closed = 0
	}
	if tolerance.allows(open, base) {
		c.Surpluses = nil
	}
	for i, e := range entries {
		isReported := (e.disputable && len(c.Surpluses) > 0) || (!e.disputable && c.Closed > 0)
		if e.held && !isReported {
			entries[i].surplus = 0
		}
	}
}

// earlier returns the earlier of two deadlines. Zero is no deadline.
func earlier(a, b int64) int64 {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// entriesOf returns the ordered settlements whose units belong to their own time, and gives each instant to one of them.
func entriesOf(settlements []settlement, file measurement) (entries []entry, omitted []Omission) {
	var covered int64
	unitsWait := false
	for _, s := range settlements {
		isEarlier := s.restores || unitsWait
		if !s.restores {
			unitsWait = s.waiting
		}
		if isEarlier {
			if s.held {
				omitted = append(omitted, Omission{Settlement: s.number, Reason: EarlierUnits, From: s.from, To: s.to})
			}
			continue
		}
		e := entry{settlement: s, begins: s.from, omission: file.omission(s.from, s.to)}
		if e.omission != nil {
			e.omission.Settlement = s.number
		}
		e.from = min(max(s.from, covered), s.to) // a reading that shows refunded units has two settlements
		covered = max(covered, s.to)
		entries = append(entries, e)
	}
	return entries, omitted
}

func areJoined(first, second entry) bool {
	return first.omission == nil && second.omission == nil && first.to == second.from
}

// measure sets the measured units. For an entry that is not compared, they are only a part.
func measure(entries []entry, file measurement) {
	for i := range entries {
		e := &entries[i]
		start, end := file.at(e.from), file.at(e.to)
		from, to := start.least, end.most
		if e.omission != nil || i > 0 && areJoined(entries[i-1], *e) {
			from = start.byTime
		}
		if e.omission != nil || i+1 < len(entries) && areJoined(*e, entries[i+1]) {
			to = end.byTime
		}
		e.measured, e.unmeasured = to-from, file.unmeasured(e.from, e.to)
	}
}

// offsetShortfalls sets the surpluses. A shortfall offsets those after it, and what is left of it those before. Gaps and
// estimates can hide a shortfall, which the meter makes up as soon as it counts again. It returns the shortfall that is left.
func offsetShortfalls(entries []entry) (shortfall uint64) {
	var hidden uint64
	offset := func(e *entry, by *uint64) {
		both := min(*by, e.surplus)
		*by -= both
		e.surplus -= both
	}
	for i := range entries {
		e := &entries[i]
		counted := minus(e.units-e.disputed+e.revalued, minus(e.unverified, e.excluded))
		shortfall += e.measured - min(e.measured, counted)
		above := counted - min(counted, e.measured)
		switch {
		case e.omission != nil:
			hidden = min(hidden+e.unmeasured-min(e.unmeasured, above), math.MaxInt64)
		case counted >= e.measured && counted > 0:
			e.surplus = above
			offset(e, &shortfall)
			e.excused = min(e.surplus, hidden)
			offset(e, &hidden)
			hidden = 0
		}
	}
	for i := range slices.Backward(entries) {
		offset(&entries[i], &shortfall)
	}
	return shortfall
}

func (e entry) asSurplus() Difference {
	d := Difference{
		Settlement: e.number, Owed: e.units - e.disputed - e.surplus, Units: e.surplus, UnitPrice: e.price, Deadline: e.deadline, Reason: oracle.NotOwed,
	}
	if e.isMean {
		d.Reason = oracle.FalseReading
	}
	return d
}
