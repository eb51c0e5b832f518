package fund

import (
	"slices"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A point is the register of a meter at a time.
type point struct {
	register uint64
	at       int64
}

// An entry is the state of one meter in the month that its company submits.
type entry struct {
	row      // as the cluster has it, with the first line of the sheet
	meter    api.Meter
	start    point  // the open reading of an earlier month, or else the base plus the waiting units
	excluded uint64 // the excluded units that no such reading claims again
	settled  uint64 // the units of the month that are decided

	own, later []api.Reading // open, in this month and behind it
	fits       []claim.Fit   // of own
	joinsGap   bool          // its units include those of skipped months
}

// entryOf returns the entry of a meter that has a base.
func (s *submission) entryOf(m api.Meter, line int) *entry {
	e := &entry{row: s.known[m.Meter], meter: m, excluded: uint64(m.Base.Excluded)}
	e.Meter, e.Market, e.Unit, e.Decimals = m.Meter, m.Market, m.Unit, m.Decimals
	e.claim, e.line = s.name, line
	e.start = point{uint64(m.Base.Register + m.Waiting), m.Base.MeasuredAt}
	if claim.MonthOf(m.Base.MeasuredAt) >= s.name.Month {
		e.settled = e.claimed - min(e.claimed, e.open)
	}
	walk := e.startAt(e.start.register)
	for _, r := range s.open[m.Meter] {
		fit := walk.Take(uint64(*r.Register), r.ClockSync, r.MeterStatus)
		switch month := claim.MonthOf(r.MeasuredAt); {
		case month < s.name.Month:
			e.start = point{walk.Register, r.MeasuredAt}
			e.excluded = walk.Excluded
		case month == s.name.Month:
			e.own = append(e.own, r)
			e.fits = append(e.fits, fit)
		default:
			e.later = append(e.later, r)
		}
	}
	return e
}

// startAt returns the state of the meter behind a reading with this register.
func (e *entry) startAt(register uint64) claim.Start {
	return claim.Start{Register: register, Excluded: e.excluded, Highest: uint64(e.meter.Highest)}
}

// isDecided reports whether the base has passed all stops of the month.
func (e *entry) isDecided(stops []stop) bool {
	return e.meter.Base.MeasuredAt >= stops[len(stops)-1].at
}

// hasSettled reports whether a reading of the month is decided, also one without units.
func (e *entry) hasSettled() bool {
	if e.settled > 0 {
		return true
	}
	if e.Stage == "" {
		return false
	}
	base := e.meter.Base.MeasuredAt
	if e.meter.RebasedAt != 0 && e.meter.RebasedAt < base && claim.MonthOf(base) == e.claim.Month {
		return true
	}
	return e.Stage != api.ClaimReturned && len(e.own) == 0
}

// leastGap returns the shortest time between two readings that the rules accept.
func (e *entry) leastGap() int64 { return max((e.meter.IntervalMs+1)/2, 1) }

func (e *entry) hasReadingAt(at int64) bool {
	return e.meter.Base.MeasuredAt == at || slices.ContainsFunc(e.own, func(r api.Reading) bool { return r.MeasuredAt == at })
}

// refunded returns the units by which false readings have lowered the base. They include forfeited ones.
func (e *entry) refunded() uint64 { return uint64(e.meter.Base.Refunded - e.meter.Waiting) }

// sentUnits returns the units of the open readings of the month.
func (e *entry) sentUnits() (sum uint64) {
	for _, fit := range e.fits {
		sum = plus(sum, fit.Units)
	}
	return sum
}

// isReturned reports whether the open readings of the month must be replaced. Older nodes do not show that in the row.
func (e *entry) isReturned() bool {
	misfits := slices.ContainsFunc(e.fits, func(fit claim.Fit) bool { return fit.Misfit })
	return misfits || len(e.own) > 0 && e.Stage == api.ClaimReturned
}
