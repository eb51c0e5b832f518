package fund

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A point is the register of a meter at a time.
type point struct {
	register uint64
	at       int64
}

// plan adds the readings of one meter, as far as the cluster lacks them.
func (s *submission) plan(m api.Meter, list []delivery) {
	w := s.known[m.Meter]
	w.Meter, w.Market, w.Unit, w.Decimals, w.line = m.Meter, m.Market, m.Unit, m.Decimals, list[0].line
	if !s.isClaimable(m, w.line) {
		return
	}
	start := s.startOf(m, w)
	points := s.pointsOf(m, w, start, list)
	if points == nil {
		return
	}
	units := points[len(points)-1].register - start.register
	if m.Base.MeasuredAt >= s.endOf(m) && units != w.claimed {
		s.Problem(w.line, "meter %s is decided with %s, and the file has %s. Claim more with the next month; for less, tell the admins",
			m.Meter, w.quantity(w.claimed), w.quantity(units))
	}
	if s.hasUnpaidUnits(m, start, points) {
		s.outside++
	}
	planned := len(s.readings)
	points = slices.DeleteFunc(points, func(p point) bool { return p.at <= m.Base.MeasuredAt })
	market := s.markets[m.Market]
	if reason := s.firstRejection(m, w, points, market.MaxGapMs); reason != "" {
		s.Problem(w.line, "meter %s %s", m.Meter, reason)
		return
	}
	if slices.ContainsFunc(market.Scheduled, func(next api.ScheduledMarket) bool { return s.firstRejection(m, w, points, next.MaxGapMs) != "" }) {
		s.urgent++
	}
	before := uint64(m.Base.Register + m.Waiting)
	for _, p := range points {
		for _, r := range s.open[m.Meter] {
			if r.MeasuredAt < p.at && claim.MonthOf(r.MeasuredAt) < s.name.Month {
				before = max(before, uint64(*r.Register))
			}
		}
		s.add(m, w.line, p, p.register-before)
		before = p.register
	}
	if len(s.readings) == planned {
		s.unchanged++
	}
	w.claimed = units
	s.claimed = append(s.claimed, w)
}

// isClaimable records a problem if a meter cannot have readings in the month.
func (s *submission) isClaimable(m api.Meter, line int) bool {
	switch {
	case m.Base == nil:
		s.Problem(line, "meter %s has no start. The admins set it: tallyvault meter set --meter %s --start 0 --counts-from DAY --post", m.Meter, phrase.Quote(m.Meter))
	case s.endOf(m) <= s.beginningOf(m):
		s.Problem(line, "meter %s does not count in %s: it was registered for a later time, or retired before", m.Meter, s.name.Month)
	case s.returned[m.Meter] != 0:
		s.Problem(line, "meter %s was returned to you in %s. Send that month first, with 0 if you give the row up", m.Meter, s.returned[m.Meter])
	case m.Base.MeasuredAt > s.name.Month.End():
		s.Problem(line, "a later month of meter %s is decided, so %s cannot change any more. Leave the row out", m.Meter, s.name.Month)
	default:
		return true
	}
	return false
}

// beginningOf returns the time after which a meter counts in the month.
func (s *submission) beginningOf(m api.Meter) int64 {
	return max((s.name.Month - 1).End(), m.CountsFrom)
}

// endOf returns the time of a meter's last reading in the month.
func (s *submission) endOf(m api.Meter) int64 {
	return min(s.name.Month.End(), cmp.Or(m.Until, s.name.Month.End()))
}

// startOf returns the register of a meter before the month, with the time of the newest reading that stays.
func (s *submission) startOf(m api.Meter, w row) point {
	start := point{uint64(m.Base.Register + m.Waiting), m.Base.MeasuredAt}
	start.register -= min(start.register, w.claimed-w.open) // the decided units of this month
	for _, r := range s.open[m.Meter] {
		if claim.MonthOf(r.MeasuredAt) < s.name.Month {
			start = point{uint64(*r.Register), r.MeasuredAt}
		}
	}
	return start
}

// pointsOf returns the readings that the deliveries of a meter need, or nil after a problem.
func (s *submission) pointsOf(m api.Meter, w row, start point, list []delivery) (points []point) {
	opening, times := s.timesOf(m, start.at)
	switch {
	case len(times) > 1 && w.line > 0 && !list[0].dated:
		s.Problem(w.line, "meter %s: the agreement changes on %s. Add the column Date, with a row for the days before and one for those after",
			m.Meter, words.Time(times[0]))
		return nil
	case opening != nil && list[0].register:
		s.Problem(w.line, "meter %s was last read on %s, and its terms have changed since. Give the units of this month in the column Delivered",
			m.Meter, words.Time(start.at))
		return nil
	}
	register := start.register
	for _, at := range slices.Concat(opening, times) {
		for ; len(list) > 0 && list[0].at <= at; list = list[1:] {
			d := list[0]
			if d.apply(register) < register {
				s.Problem(d.line, "meter %s shows %s, less than the %s before. To claim nothing, give 0 as Delivered. If it was replaced, see tallyvault meter exchange --help",
					m.Meter, w.quantity(d.units), w.quantity(register))
				return nil
			}
			register = d.apply(register)
		}
		points = append(points, point{register, at})
	}
	return points
}

// timesOf returns the times of a meter's readings: at each change of its terms, and at the end. Then no reading covers two
// prices, and nothing is estimated. If the terms changed or a rehearsal ended since a reading before the month, one without
// units opens it.
func (s *submission) timesOf(m api.Meter, since int64) (opening, times []int64) {
	changes := slices.Clone(s.lowered)
	for _, l := range s.lines {
		if l.Market == m.Market {
			changes = append(changes, l.From, l.Until)
		}
	}
	slices.Sort(changes)
	begins, ends := s.beginningOf(m), s.endOf(m)
	gap := max(m.IntervalMs/2, 1) // the cluster refuses closer readings
	skipped := func(at int64) bool { return since < at && at <= begins }
	changed := slices.ContainsFunc(changes, skipped) || skipped(s.markets[m.Market].LiveSince)
	if changed && begins-since >= gap && ends-begins > gap {
		begins++ // the first instant belongs to the month before
		opening = []int64{begins}
	}
	for _, at := range changes {
		if at-begins >= gap && ends-at >= gap {
			times, begins = append(times, at), at
		}
	}
	return opening, append(times, ends)
}

// hasUnpaidUnits reports whether a reading adds units outside the dates of the agreement, and has no price.
func (s *submission) hasUnpaidUnits(m api.Meter, before point, points []point) bool {
	for _, p := range points {
		line, covered := oracle.LineAt(s.lines, m.Market, p.at)
		if p.register > before.register && !covered && line.Price(uint64(s.markets[m.Market].UnitPrice)) == 0 {
			return true
		}
		before = p
	}
	return false
}

// firstRejection returns why the rules would reject a planned reading after the verdict, or "". Like them, it goes from
// the base through all readings that will be open, and compares each with the last one that stands.
func (s *submission) firstRejection(m api.Meter, w row, planned []point, maxGapMs int64) string {
	registers := map[int64]uint64{} // by time
	for _, r := range s.open[m.Meter] {
		registers[r.MeasuredAt] = uint64(*r.Register)
	}
	for _, p := range planned {
		registers[p.at] = p.register
	}
	before, refunded := point{uint64(m.Base.Register + m.Waiting), m.Base.MeasuredAt}, uint64(m.Base.Refunded-m.Waiting)
	for _, at := range slices.Sorted(maps.Keys(registers)) {
		p := point{registers[at], at}
		if reason := rejection(m, w, before, p, refunded, maxGapMs); reason == "" {
			before, refunded = p, 0
		} else if slices.Contains(planned, p) {
			return reason
		}
	}
	return ""
}

// rejection returns why a reading cannot follow another, or "". Refunded units can count again beyond the capacity.
func rejection(m api.Meter, w row, before, p point, refunded uint64, maxGapMs int64) string {
	if p.register < before.register {
		return fmt.Sprintf("has a reading of %s already, with %s more than the file. Claim at least that, or tell the admins",
			words.Time(before.at), w.quantity(before.register-p.register))
	}
	grown, elapsed := p.register-before.register, p.at-before.at
	most := oracle.MostUnits(uint64(m.Capacity), elapsed, maxGapMs)
	switch {
	case m.Highest > 0 && p.register > uint64(m.Highest):
		return fmt.Sprintf("counts %s in all, and this would be %s: a connection is claimed once. If it was struck out, ask the admins for a new id",
			w.quantity(uint64(m.Highest)), w.quantity(p.register))
	case grown-min(grown, refunded) <= most:
		return ""
	case elapsed > maxGapMs:
		return fmt.Sprintf("claims %s, and its capacity allows %s: market %s counts it for at most %s. Check the unit, or ask the admins for a longer --max-gap",
			w.quantity(grown), w.quantity(most), m.Market, phrase.Duration(maxGapMs))
	}
	return fmt.Sprintf("claims %s, and its capacity allows %s in that time. Check the unit, or ask the admins for a higher capacity", w.quantity(grown), w.quantity(most))
}

// add adds a reading unless the cluster has it. It replaces another one of the same time.
func (s *submission) add(m api.Meter, line int, p point, units uint64) {
	quality := claim.Stating(units)
	next := command.Reading{
		Market: m.Market, Meter: m.Meter, Register: p.register, MeasuredAt: time.UnixMilli(p.at),
		ClockSync: quality.ClockSync, MeterStatus: quality.MeterStatus,
	}
	open := s.open[m.Meter]
	if i := slices.IndexFunc(open, func(r api.Reading) bool { return r.MeasuredAt == p.at }); i >= 0 {
		if uint64(*open[i].Register) == p.register {
			return
		}
		if len(open[i].Votes) > 0 {
			s.Problem(line, "meter %s has another value than before, and the verifier has signed that one", m.Meter)
		}
		id, _ := envelope.ParseIdentity(open[i].Identity) // the client has verified it
		next.Supersedes = &id
	}
	if s.isTooOld(m, p.at) {
		s.Problem(line, "meter %s needs a reading of %s, and market %s takes none that is older than %s. The admins can allow more: tallyvault market set --help",
			m.Meter, words.Time(p.at-p.at%1000), m.Market, phrase.Duration(s.markets[m.Market].MaxReadingAgeMs))
	}
	if n := len(open); n > 0 && open[n-1].MeasuredAt > s.name.Month.End() {
		s.Problem(line, "meter %s has a later month that builds on this one. Ask the verifier for the verdict %s, and send both again", m.Meter, api.Resubmit)
	}
	s.readings = append(s.readings, next)
}

func (s *submission) isTooOld(m api.Meter, at int64) bool {
	return s.now-at > s.markets[m.Market].MaxReadingAgeMs
}
