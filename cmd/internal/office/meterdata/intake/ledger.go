package intake

import (
	"cmp"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A period is the time after from, up to and including to, in unix ms.
type period struct{ from, to int64 }

func (p period) overlaps(q period) bool { return p.from < q.to && q.from < p.to }
func (p period) contains(q period) bool { return p.from <= q.from && q.to <= p.to }

// and returns the shortest period that contains both. The zero period is none.
func (p period) and(q period) period {
	if p == (period{}) {
		return q
	}
	return period{min(p.from, q.from), max(p.to, q.to)}
}

// An interval is a period with its register units.
type interval struct {
	period
	units uint64
}

// An entry has the units that the cluster counts for a period: the growth between two readings, or late units.
type entry struct {
	period
	// least and most differ if a dispute or a ceiling has lowered the meter's base between the readings.
	least, most uint64
	isLate      bool
	// reading is the one that has the units, and fromRegister the register before it.
	reading      narrow.Mark
	fromRegister uint64
	settlement   uint64 // 0 until the reading is settled
	// isDisplaced means that the reading had only late units, and has taken the place of the period's own readings.
	isDisplaced bool
	// oldest is the earliest time of a reading that the market accepted when this one was signed.
	oldest int64
}

// Ledger says how many units the cluster counts for the periods of one meter, whether they are paid yet or not.
type Ledger struct {
	meter   api.Meter
	entries []entry
	returns []returned
	// Start is the time from which units can be added: that from which the meter counts, or of its last exchange. A
	// baseline above zero is a start too: the register is then the device's own, and later readings would undo an addition.
	Start int64
	// KnownFrom is the time before which the cluster has readings that it does not list, or else 0.
	KnownFrom int64
}

func hasFailed(r api.Reading) bool {
	return r.Status == string(oracle.Rejected) || r.Status == string(oracle.QuorumFailed) || r.Status == string(oracle.Superseded)
}

func markOf(r api.ClosedReading) narrow.Mark {
	return narrow.Mark{Register: uint64(*r.Register), MeasuredAt: r.MeasuredAt}
}

// NewLedger makes the ledger from the closed and open readings of a meter. Of two with the same number, the first counts.
func NewLedger(m api.Meter, readings []api.ClosedReading, maxAgeMs int64) Ledger {
	l := Ledger{meter: m, Start: max(m.CountsFrom, m.RebasedAt), KnownFrom: math.MaxInt64}
	var before *narrow.Mark
	var failed []api.ClosedReading
	for _, r := range inOrder(readings) {
		if hasFailed(r.Reading) {
			failed = append(failed, r)
			continue
		}
		if r.Status == string(oracle.Baseline) && r.MeasuredAt == m.RebasedAt && *r.Register == 0 {
			l.Start = m.CountsFrom
		}
		l.KnownFrom = min(l.KnownFrom, r.MeasuredAt)
		if from, lowered, continues := baseOf(r, before); continues {
			l.KnownFrom = min(l.KnownFrom, from.MeasuredAt)
			for _, step := range append(included(failed, from, r), r) {
				step.Paid = r.Paid
				l.add(from, lowered, step, step.IssuedAt-maxAgeMs+margin.Milliseconds())
				from, lowered = markOf(step), 0
			}
		}
		before, failed = new(markOf(r)), nil
	}
	if m.Base != nil {
		l.KnownFrom = min(l.KnownFrom, m.Base.MeasuredAt)
	}
	if m.Base == nil || l.KnownFrom <= m.RebasedAt {
		l.KnownFrom = 0
	}
	return l
}

// inOrder sorts readings by time. If a time was sent more than once, only its last reading counts.
func inOrder(readings []api.ClosedReading) []api.ClosedReading {
	readings = slices.DeleteFunc(slices.Clone(readings), func(r api.ClosedReading) bool { return r.Register == nil })
	slices.SortStableFunc(readings, func(a, b api.ClosedReading) int {
		return cmp.Or(cmp.Compare(a.MeasuredAt, b.MeasuredAt), cmp.Compare(b.Number, a.Number))
	})
	return slices.CompactFunc(readings, func(a, b api.ClosedReading) bool { return a.MeasuredAt == b.MeasuredAt })
}

// baseOf returns the register from which a reading counts: that of the reading before it, or of a start or an exchange.
// lowered is the number of units by which the cluster's base was below that register.
func baseOf(r api.ClosedReading, before *narrow.Mark) (from narrow.Mark, lowered uint64, continues bool) {
	switch {
	case r.Status == string(oracle.Baseline), r.From == nil && before == nil:
		return from, 0, false
	case r.From == nil, before != nil && r.From.MeasuredAt < before.MeasuredAt:
		return *before, 0, true
	case before != nil && r.From.MeasuredAt == before.MeasuredAt:
		return *before, before.Register - min(before.Register, uint64(r.From.Register)), true
	}
	return narrow.Mark{Register: uint64(r.From.Register), MeasuredAt: r.From.MeasuredAt}, 0, r.From.MeasuredAt < r.MeasuredAt
}

// included returns the failed readings before a counted one, if its register continues theirs.
func included(failed []api.ClosedReading, from narrow.Mark, counted api.ClosedReading) []api.ClosedReading {
	failed = slices.DeleteFunc(failed, func(r api.ClosedReading) bool { return r.MeasuredAt <= from.MeasuredAt })
	for _, r := range failed {
		if uint64(*r.Register) < from.Register || *r.Register > *counted.Register {
			return nil
		}
		from = markOf(r)
	}
	return failed
}

// add enters the growth from a register to a reading. After a base was lowered, the sender may have continued either.
func (l *Ledger) add(from narrow.Mark, lowered uint64, r api.ClosedReading, oldest int64) {
	register := uint64(*r.Register)
	own := entry{period: period{from.MeasuredAt, r.MeasuredAt}, least: minus(register, from.Register), most: math.MaxUint64, oldest: oldest}
	own.reading, own.fromRegister = markOf(r), from.Register
	if r.Paid != nil {
		own.settlement = uint64(r.Paid.Settlement)
	}
	if base := from.Register - lowered; register >= base { // otherwise it has fallen by excluded units
		own.most = register - base
	}
	if carried, ok := parseLate(r.MeterStatus, r.MeasuredAt); ok {
		units := min(carried.units, own.most)
		own.least, own.most, own.isDisplaced = minus(own.least, units), own.most-units, carried.isOnly
		l.entries = append(l.entries, entry{period: carried.period, least: units, most: units, isLate: true, reading: own.reading, settlement: own.settlement})
	}
	l.entries = append(l.entries, own)
}

// LateUnits are units of the period From to To that a reading at a later time has.
type LateUnits struct {
	From, To, At int64
	Units        uint64
}

// Late returns all late units, in the order of their readings.
func (l Ledger) Late() (list []LateUnits) {
	for _, e := range l.entries {
		if e.isLate {
			list = append(list, LateUnits{From: e.from, To: e.to, At: e.reading.MeasuredAt, Units: e.most})
		}
	}
	return list
}

// Settlements returns the numbers of the settlements that have units of a difference's period. The number 0 stands for
// readings that are not settled yet.
func (l Ledger) Settlements(d Difference) (numbers []uint64) {
	for _, e := range l.entries {
		if e.most > 0 && e.overlaps(period{d.From, d.To}) {
			numbers = append(numbers, e.settlement)
		}
	}
	return numbers
}

// minus and plus stop at the ends of the range.
func minus(a, b uint64) uint64 { return a - min(a, b) }
func plus(a, b uint64) uint64  { return a + min(b, math.MaxUint64-a) }
