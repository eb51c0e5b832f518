package fund

import (
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A Register sheet has the counters of devices, and a claim has units. This file converts the first into the second.
// The counter before a meter's first row is usually its start. After a false reading or an exchange it may not be,
// and the sheet must then state it in the column Previous register.

const (
	dayMs       = 24 * 3_600_000
	askPrevious = "Add the column Previous register (kWh), with the counter at which the row's units began, or enter the units as Delivered"
)

// fromRegisters returns the rows of a Register sheet with the units of each, or nil after a problem.
func (s *submission) fromRegisters(e *entry, stops []stop, list []delivery) []delivery {
	if e.isDecided(stops) {
		return s.fromDecidedRegisters(e, list)
	}
	if !s.hasClearRanges(e, list) {
		return nil
	}
	settled, rest := s.splitAtBase(e, list)
	if len(rest) == 0 {
		return settled
	}
	counter, known := s.counterBefore(e, rest)
	if !known {
		return nil
	}
	rest = s.differences(e, counter, rest)
	if rest == nil || !s.hasBoundaryValues(e, stops, rest) {
		return nil
	}
	return append(settled, rest...)
}

// fromDecidedRegisters returns rows whose sum can be compared with the decided units.
func (s *submission) fromDecidedRegisters(e *entry, list []delivery) []delivery {
	last := list[len(list)-1]
	decided := []delivery{{line: last.line, at: last.at, dated: true, units: e.claimed}}
	switch {
	case last.counter == e.start.register && e.meter.Base.MeasuredAt <= s.endOf(e.meter):
		return decided
	case list[0].previous != nil:
		return s.differences(e, *list[0].previous, list)
	case !e.hasSettled() || e.meter.Base.MeasuredAt > s.name.Month.End():
		s.rejectClosed(e)
		return nil
	case len(s.gapsOf(e)) > 0 || e.meter.RebasedAt == e.meter.Base.MeasuredAt: // the register is not the device's counter
		s.count(uncompared, e)
		return decided
	}
	if last.counter > e.start.register {
		decided[0].units = plus(e.claimed, last.counter-e.start.register)
	} else {
		decided[0].units -= min(e.claimed, e.start.register-last.counter)
	}
	return decided
}

// splitAtBase replaces the rows that a settled reading of the month covers by one row with the settled units. They may be
// those of an exchanged device, whose counter must not be compared with the new register.
func (s *submission) splitAtBase(e *entry, list []delivery) (settled, rest []delivery) {
	if !e.hasSettled() {
		return nil, list
	}
	first := 0
	if list[0].previous == nil {
		for first < len(list) && s.isBeforeBase(e, list[first:]) {
			first++
		}
	} else {
		first = -1
		for i, d := range list {
			if d.previous != nil && *d.previous == e.start.register {
				first = i
			}
		}
		if first < 0 { // the rows state the whole month
			return nil, list
		}
	}
	s.count(partlySettled, e)
	return []delivery{{line: e.line, at: e.start.at, dated: list[0].dated, units: e.settled}}, list[first:]
}

// isBeforeBase reports whether the first of some rows was read before the base. On the day of the base, the values decide.
func (s *submission) isBeforeBase(e *entry, rows []delivery) bool {
	d := rows[0]
	switch {
	case d.at <= e.start.at:
		return true
	case !d.dated || d.previous != nil || d.at-e.start.at >= dayMs:
		return false
	case d.counter < e.start.register || len(rows) > 1 && rows[1].counter < d.counter:
		return true
	}
	return d.counter-e.start.register > oracle.MostUnits(uint64(e.meter.Capacity), d.at-e.start.at, s.markets[e.Market].MaxGapMs)
}

// counterBefore returns the counter at which the units of some rows began, or records why that would be a guess.
func (s *submission) counterBefore(e *entry, rows []delivery) (counter uint64, known bool) {
	if previous := rows[0].previous; previous != nil {
		if *previous != e.start.register && !s.beginsWithExchange(e) {
			if !rows[0].isFirstReading { // the reader has named those
				s.count(otherCounter, e)
			}
			if *previous < e.start.register && !e.hasSettled() {
				s.count(countedBefore, e)
			}
		}
		return *previous, true
	}
	begins := s.beginningOf(e.meter)
	if s.changedBefore(e) && claim.NearestMidnight(e.start.at) < claim.NearestMidnight(begins) {
		s.Problem(e.line, "meter %s was last read on %s, and its terms have changed since. Enter the units of this month in the column Delivered",
			e.Meter, words.Time(e.start.at))
		return 0, false
	}
	last := rows[len(rows)-1].counter
	isSent := len(e.own) > 0 && plus(e.start.register, e.sentUnits()) == last
	if s.beginsWithExchange(e) && !e.hasSettled() && !isSent {
		s.Problem(e.line, "the register of meter %s began anew on %s, so the units of the old device would be lost. Give each device a row. %s",
			e.Meter, words.Time(e.start.at), askPrevious)
		return 0, false
	}
	if e.followsExchange() && !s.beginsWithExchange(e) {
		s.count(afterExchange, e)
	}
	e.joinsGap = true
	return s.counterAfterRefunds(e, last)
}

// followsExchange reports whether the device was exchanged within the month of the start, and before it.
func (e *entry) followsExchange() bool {
	at := e.meter.RebasedAt
	return at > e.meter.CountsFrom && at < e.start.at && claim.MonthOf(at) == claim.MonthOf(e.start.at)
}

// beginsWithExchange reports whether the base of a meter lies behind the first day of the month.
func (s *submission) beginsWithExchange(e *entry) bool {
	return claim.NearestMidnight(e.start.at) > claim.NearestMidnight(s.beginningOf(e.meter))
}

// counterAfterRefunds returns the counter before the month, given the last one in it. A false reading lowers the register,
// but not the device's counter. If the counter was right, its growth since the start includes the refunded units.
// Only the company can say which is true, so a row that it has sent before keeps its units.
func (s *submission) counterAfterRefunds(e *entry, last uint64) (counter uint64, known bool) {
	start, gaps := e.start.register, s.gapsOf(e)
	if len(gaps) == 0 || last < plus(start, slices.Min(gaps)) {
		return start, true
	}
	if sent := e.sentUnits(); len(e.own) > 0 && sent <= last {
		if counter = last - sent; counter == start || counter > start && slices.Contains(gaps, counter-start) {
			return counter, true
		}
	}
	refunded := slices.Min(gaps)
	s.Problem(e.line, "meter %s had %s clawed back as a false reading. This row is %s with them, and %s without. %s",
		e.Meter, e.quantity(refunded), e.quantity(last-start), e.quantity(last-start-refunded), askPrevious)
	return 0, false
}

// gapsOf returns the units by which false readings may have left a meter's register below the device's counter.
// A rebase sets the register to the counter again.
func (s *submission) gapsOf(e *entry) (gaps []uint64) {
	if refunded := e.refunded(); refunded > 0 {
		gaps = append(gaps, refunded)
	}
	if month, refunded := s.refundedIn[e.Meter]; !refunded || e.meter.RebasedAt >= month.End() {
		return gaps
	}
	var all uint64
	for _, units := range s.falseUnits[e.Meter] {
		all += units
		gaps = append(gaps, units, all)
	}
	return gaps
}

// falseUnitsOf returns the units of each upheld false reading, by meter.
func falseUnitsOf(disputes []api.Dispute) map[string][]uint64 {
	units := map[string][]uint64{}
	for _, d := range disputes {
		if d.Reason == oracle.FalseReading && d.Upheld > 0 {
			units[d.Meter] = append(units[d.Meter], uint64(d.Upheld))
		}
	}
	return units
}

// differences returns the rows with the growth of the counter in each, or nil after a problem.
func (s *submission) differences(e *entry, counter uint64, rows []delivery) []delivery {
	rows = slices.Clone(rows)
	for i, d := range rows {
		if d.previous != nil {
			counter = *d.previous
		}
		if d.counter < counter {
			s.Problem(d.line, "meter %s shows %s, less than the %s before. To claim nothing, enter 0 as Delivered. "+
				"If the device was replaced, see tallyvault meter exchange --help", e.Meter, e.quantity(d.counter), e.quantity(counter))
			return nil
		}
		rows[i].units = d.counter - counter
		counter = d.counter
	}
	return rows
}

// hasBoundaryValues records a problem if the sheet does not say what a counter showed at a boundary. Otherwise the units
// before it would get the terms of the time after it.
func (s *submission) hasBoundaryValues(e *entry, stops []stop, rows []delivery) bool {
	if !rows[0].dated {
		return true // hasDates checks those
	}
	for _, st := range stops {
		if !s.endsDay(e, st) || st.at <= e.start.at {
			continue
		}
		next := slices.IndexFunc(rows, func(d delivery) bool { return d.at >= st.day })
		if next >= 0 && (rows[next].at == st.day || rows[next].units == 0) {
			continue
		}
		s.Problem(e.line, "meter %s: the agreement changes on %s. Add a row with its register at the end of %s, or enter the units as Delivered",
			e.Meter, words.Time(st.at), time.UnixMilli(st.day-1).UTC().Format(time.DateOnly))
		return false
	}
	return true
}
