package fund

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A stop is a time at which a meter needs a reading.
type stop struct {
	at       int64
	day      int64 // the end of the sheet's last day that the reading covers
	boundary bool  // the terms change there
}

// beginningOf returns the time after which a meter counts in the month.
func (s *submission) beginningOf(m api.Meter) int64 {
	return max((s.name.Month - 1).End(), m.CountsFrom)
}

// endOf returns the time up to which a meter counts in the month.
func (s *submission) endOf(m api.Meter) int64 {
	return min(s.name.Month.End(), cmp.Or(m.Until, s.name.Month.End()))
}

// boundariesOf returns the times at which a price or the ceiling changes for a market, in order.
func (s *submission) boundariesOf(market string) []int64 {
	boundaries := slices.Clone(s.lowered)
	for _, l := range s.lines {
		if l.Market == market {
			boundaries = append(boundaries, l.From, l.Until)
		}
	}
	slices.Sort(boundaries)
	return slices.Compact(boundaries)
}

// changedBefore reports whether the terms changed or a rehearsal ended between a meter's start and the month.
func (s *submission) changedBefore(e *entry) bool {
	begins := s.beginningOf(e.meter)
	skipped := func(at int64) bool { return e.start.at < at && at <= begins }
	return slices.ContainsFunc(s.boundariesOf(e.Market), skipped) || skipped(s.markets[e.Market].LiveSince)
}

// stopsOf returns the times of a meter's readings: at each boundary, and at the end. Then no reading covers two prices, and
// nothing is estimated. If the terms changed before the month, a reading without units opens it.
func (s *submission) stopsOf(e *entry) (stops []stop) {
	begins, ends := s.beginningOf(e.meter), s.endOf(e.meter)
	gap := e.leastGap()
	before := begins
	if s.changedBefore(e) && begins-e.start.at >= gap && ends-begins > gap {
		before++ // the first instant belongs to the month before
		stops = append(stops, stop{at: before, day: begins})
	}
	last := stop{at: ends, day: ends}
	for _, at := range s.boundariesOf(e.Market) {
		day := min(claim.NearestMidnight(at), ends)
		last.boundary = last.boundary || claim.NearestMidnight(at) == ends
		if at <= begins || at >= ends {
			continue
		}
		if day <= claim.NearestMidnight(begins) { // no units come before it, so its reading can be later
			at = max(at, before+gap)
		}
		switch {
		case at-before < gap:
		case ends-at >= gap:
			stops = append(stops, stop{at: at, day: day, boundary: true})
			before = at
		case day == ends && !e.hasReadingAt(ends): // no units come after it, so the month can end there
			last.at = at
		}
	}
	return append(stops, last)
}

// hasDates records a problem if a boundary divides the days of a row with units.
func (s *submission) hasDates(e *entry, stops []stop, list []delivery) bool {
	for _, st := range stops {
		if !s.endsDay(e, st) || st.day >= s.endOf(e.meter) {
			continue
		}
		isDivided := func(d delivery) bool { return d.units > 0 && d.covers(st.day) }
		switch {
		case !list[0].dated && totalOf(list) > 0:
			s.Problem(e.line, "meter %s: the agreement changes on %s. Add the column Date, with a row for the days before and one for those after",
				e.Meter, words.Time(st.at))
		case list[0].dated && slices.ContainsFunc(list, isDivided):
			s.Problem(e.line, "meter %s: the agreement changes on %s, within the days of one value. Enter values for single days", e.Meter, words.Time(st.at))
		default:
			continue
		}
		return false
	}
	return true
}

// endsDay reports whether a stop is a boundary that ends one of the meter's days in the month.
func (s *submission) endsDay(e *entry, st stop) bool {
	return st.boundary && st.day > claim.NearestMidnight(s.beginningOf(e.meter))
}
