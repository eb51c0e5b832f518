package fund

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A link is a reading of the month, with the units that it states.
type link struct {
	point
	units uint64
}

// plan adds the readings of one meter, as far as the cluster lacks them.
func (s *submission) plan(m api.Meter, list []delivery) {
	if !s.isClaimable(m, list[0].line) {
		return
	}
	e := s.entryOf(m, list[0].line)
	stops := s.stopsOf(e)
	if list[0].register {
		list = s.fromRegisters(e, stops, list)
	}
	if list == nil || !s.hasDates(e, stops, list) {
		return
	}
	planned := len(s.readings)
	if e.isDecided(stops) {
		s.compareDecided(e, totalOf(list))
	} else if chain := s.chainOf(e, stops, list); chain != nil {
		s.addChain(e, chain)
		e.Waiting = e.meter.Waiting
	}
	if len(s.readings) == planned {
		s.count(unchanged, e)
	}
	e.claimed = totalOf(list)
	s.claimed = append(s.claimed, e.row)
	s.planned[m.Meter] = list
}

// isClaimable records a problem if a meter cannot have readings in the month.
func (s *submission) isClaimable(m api.Meter, line int) bool {
	switch {
	case s.hasSeries(m):
		s.Problem(line, "meter %s is in market %s, whose prices vary after %s, so a month's reading would get its lowest price, often 0. "+
			"Leave the row out, and send hourly readings with a gateway or an import. For claims, ask the admins for a market without a price series",
			m.Meter, m.Market, words.Time(s.markets[m.Market].Series.Start))
	case m.Base == nil:
		s.Problem(line, "meter %s has no start. The admins set it: tallyvault meter set --meter %s --start REGISTER --counts-from DAY --post", m.Meter, phrase.Quote(m.Meter))
	case s.endOf(m) <= s.beginningOf(m):
		s.Problem(line, "meter %s does not count in %s: it was registered for a later time, or retired before", m.Meter, s.name.Month)
	case s.returned[m.Meter] != 0:
		s.Problem(line, "meter %s was returned to you in %s. Send that month first, with 0 if you give the row up", m.Meter, s.returned[m.Meter])
	default:
		return true
	}
	return false
}

// hasSeries reports whether a price series governs some of a meter's time in the month.
func (s *submission) hasSeries(m api.Meter) bool {
	return s.markets[m.Market].Series.Governs(s.endOf(m))
}

// compareDecided records a problem if the sheet has other units than a month that takes no more readings.
func (s *submission) compareDecided(e *entry, units uint64) {
	switch {
	case units == e.claimed:
	case e.hasSettled():
		s.Problem(e.line, "meter %s is decided with %s, and the file has %s. Claim more with the next month; for less, tell the admins",
			e.Meter, e.quantity(e.claimed), e.quantity(units))
	default:
		s.rejectClosed(e)
	}
}

func (s *submission) rejectClosed(e *entry) {
	s.Problem(e.line, "a later month of meter %s is decided, or its device was exchanged, so %s cannot change any more. Leave the row out. "+
		"If it has units that were never claimed, %s", e.Meter, s.name.Month, claim.LateUnits)
}

// plus returns a sum, or the largest number if that overflows. No capacity allows it.
func plus(a, b uint64) uint64 { return a + min(b, math.MaxUint64-a) }

// chainOf returns all readings that the month needs behind the base, or nil after a problem. They have the units of the
// sheet, less the settled ones, on top of the start. An open reading between two stops keeps its units.
func (s *submission) chainOf(e *entry, stops []stop, list []delivery) (chain []link) {
	before, counted, next := e.start, e.settled, 0 // of the open readings
	extend := func(at int64, units uint64) {
		before = point{e.registerFor(before.register, units), at}
		counted += units
		chain = append(chain, link{before, units})
	}
	for _, st := range stops {
		due := totalUpTo(list, st.day)
		if st.at <= e.meter.Base.MeasuredAt {
			if st.boundary && due > e.settled {
				s.count(repriced, e)
			}
			continue
		}
		for ; next < len(e.own) && e.own[next].MeasuredAt <= st.at; next++ {
			if at := e.own[next].MeasuredAt; at < st.at {
				extend(at, e.fits[next].Units)
			}
		}
		if due < counted {
			s.Problem(e.line, "meter %s has a reading of %s already, with %s more than the file. Claim at least that, or tell the admins",
				e.Meter, words.Time(before.at), e.quantity(counted-due))
			return nil
		}
		extend(st.at, due-counted)
	}
	return chain
}

// registerFor returns the register that claims units behind another. A house that was struck out repeats its register.
func (e *entry) registerFor(before, units uint64) uint64 {
	if grown := plus(before, units); grown <= uint64(e.meter.Highest) || !e.startAt(before).IsRepair(before, units) {
		return grown
	}
	return before
}

// addChain adds those readings of a chain that the cluster lacks, if the rules would accept them after the verdict.
func (s *submission) addChain(e *entry, chain []link) {
	market := s.markets[e.Market]
	if reason := s.firstRejection(e, chain, market.MaxGapMs); reason != "" {
		s.Problem(e.line, "meter %s %s", e.Meter, reason)
		return
	}
	for _, next := range market.Scheduled {
		if s.firstRejection(e, chain, next.MaxGapMs) != "" {
			s.count(urgent, e)
		}
	}
	if s.hasUnpaidUnits(e.Market, chain) {
		s.count(outside, e)
	}
	s.countRepeatedUnits(e, chain)
	s.countSkippedMonths(e)
	planned := len(s.readings)
	for _, l := range chain {
		s.add(e, l)
	}
	if len(s.readings) > planned && len(e.later) > 0 {
		s.checkLaterMonth(e, chain)
	}
}

// countRepeatedUnits notes a chain that claims struck, refunded or forfeited units again.
func (s *submission) countRepeatedUnits(e *entry, chain []link) {
	var units uint64
	for _, l := range chain {
		units += l.units
	}
	grown := chain[len(chain)-1].register - e.start.register
	switch {
	case grown < units:
		s.count(repaired, e)
	case grown > 0 && e.refunded() > 0:
		s.count(afterRefund, e)
	}
}

// checkLaterMonth checks the next open reading of a meter, once the month before it has these readings.
func (s *submission) checkLaterMonth(e *entry, chain []link) {
	next, before := e.later[0], e.start.register
	if n := len(e.own); n > 0 {
		before = uint64(*e.own[n-1].Register)
	}
	walk := e.startAt(e.start.register)
	for _, l := range chain {
		quality := claim.Stating(l.units)
		walk.Take(l.register, quality.ClockSync, quality.MeterStatus)
	}
	register := walk.Register
	fit := walk.Take(uint64(*next.Register), next.ClockSync, next.MeterStatus)
	hasExpired := len(e.own) == 0 && e.Stage == api.ClaimReturned // the next reading was built on it
	switch {
	case next.MeasuredAt-chain[len(chain)-1].at < e.leastGap():
		s.Problem(e.line, "meter %s has a reading that opens the next month, and the rules take none so shortly before it. "+
			"Ask the verifier for the verdict %s on %s, and send both months again", e.Meter, api.Resubmit, claim.MonthOf(next.MeasuredAt))
	case fit.Stated && !fit.Misfit, !fit.Stated && register == before:
	case next.Status == statusAccepted:
		s.Problem(e.line, "meter %s has a later month that builds on this one, and has its votes. Enter the units that you sent before", e.Meter)
	case fit.Stated:
		s.count(displaces, e)
	case hasExpired && register <= uint64(*next.Register):
		s.count(belowUnstated, e)
	default:
		s.Problem(e.line, "meter %s has a later month that builds on this one. Ask the verifier for the verdict %s, and send both again", e.Meter, api.Resubmit)
	}
}

// hasUnpaidUnits reports whether a reading adds units outside the dates of the agreement, and has no price.
func (s *submission) hasUnpaidUnits(market string, chain []link) bool {
	for _, l := range chain {
		line, covered := oracle.LineAt(s.lines, market, l.at)
		if l.units > 0 && !covered && line.Price(uint64(s.markets[market].UnitPrice)) == 0 {
			return true
		}
	}
	return false
}

// firstRejection returns why the rules would reject a planned reading after the verdict, or "". Like them, it goes from
// the base through all readings that will be open, and compares each with the last one that stands.
func (s *submission) firstRejection(e *entry, chain []link, maxGapMs int64) string {
	registers, planned := map[int64]uint64{}, map[int64]bool{} // by time
	for _, r := range s.open[e.Meter] {
		registers[r.MeasuredAt] = uint64(*r.Register)
	}
	for _, l := range chain {
		registers[l.at], planned[l.at] = l.register, true
	}
	before := point{uint64(e.meter.Base.Register + e.meter.Waiting), e.meter.Base.MeasuredAt}
	refunded := e.refunded()
	for _, at := range slices.Sorted(maps.Keys(registers)) {
		p := point{registers[at], at}
		if reason := e.rejection(before, p, refunded, maxGapMs); reason == "" {
			before, refunded = p, 0
		} else if planned[at] {
			return reason
		}
	}
	return ""
}

// rejection returns why a reading cannot follow another, or "". Refunded units can count again beyond the capacity.
func (e *entry) rejection(before, p point, refunded uint64, maxGapMs int64) string {
	if p.register < before.register {
		return fmt.Sprintf("has a reading of %s already, with %s more than the file. Claim at least that, or tell the admins",
			words.Time(before.at), e.quantity(before.register-p.register))
	}
	grown, elapsed := p.register-before.register, p.at-before.at
	most, highest := oracle.MostUnits(uint64(e.meter.Capacity), elapsed, maxGapMs), uint64(e.meter.Highest)
	const late = "Late units can be spread over several claims"
	switch {
	case highest > 0 && p.register > highest:
		return fmt.Sprintf("counts %s in all, and this would be %s: a connection is claimed once, and again only while it is struck out. Leave the row out",
			e.quantity(highest), e.quantity(p.register))
	case grown-min(grown, refunded) <= most:
		return ""
	case elapsed > maxGapMs:
		return fmt.Sprintf("claims %s, and its capacity allows %s: market %s counts it for at most %s. Check the unit, or ask the admins for a longer --max-gap. %s",
			e.quantity(grown), e.quantity(most), e.Market, span.Exact(maxGapMs), late)
	}
	return fmt.Sprintf("claims %s, and its capacity allows %s in that time. Check the unit, or ask the admins for a higher capacity. %s",
		e.quantity(grown), e.quantity(most), late)
}

// statusAccepted is that of an open reading with its quorum. The rules let nobody supersede it.
const statusAccepted = "accepted"

// add adds a reading unless the cluster has it. It supersedes another one of the same time.
func (s *submission) add(e *entry, l link) {
	quality := claim.Stating(l.units)
	next := command.Reading{
		Market: e.Market, Meter: e.Meter, Register: l.register, MeasuredAt: time.UnixMilli(l.at),
		ClockSync: quality.ClockSync, MeterStatus: quality.MeterStatus,
	}
	if i := slices.IndexFunc(e.own, func(r api.Reading) bool { return r.MeasuredAt == l.at }); i >= 0 {
		if !s.supersedes(e, e.own[i], l) {
			return
		}
		id, _ := envelope.ParseIdentity(e.own[i].Identity) // the client has verified it
		next.Supersedes = &id
	}
	if s.isTooOld(e.meter, l.at) {
		s.Problem(e.line, "meter %s needs a reading of %s, and market %s takes none that is older than %s. "+
			"The admins can allow more: tallyvault market set --help. To claim its units later instead, %s",
			e.Meter, words.Time(l.at-l.at%1000), e.Market, span.Exact(s.markets[e.Market].MaxReadingAgeMs), claim.LateUnits)
	}
	s.readings = append(s.readings, next)
}

// supersedes reports whether an open reading is to be replaced, and records a problem if it must stay.
// The rules allow that until it has its quorum, and drop its votes. A company may do it only to a returned row.
func (s *submission) supersedes(e *entry, old api.Reading, l link) bool {
	units, stated := claim.Stated(old.ClockSync, old.MeterStatus)
	isSame := uint64(*old.Register) == l.register && (units == l.units || !stated && !e.isRepair(l))
	isSigned := slices.ContainsFunc(old.Votes, func(v api.Vote) bool { return v.Vote == "accept" })
	switch returned := e.isReturned(); {
	case isSame && (!returned || old.Status == statusAccepted):
	case old.Status == statusAccepted:
		s.Problem(e.line, "meter %s has a reading with all its votes, which nobody can replace. Once it is settled, tell the admins, who can dispute it", e.Meter)
	case returned && isSigned:
		s.count(losesVotes, e)
		return true
	case returned:
		s.count(sentAgain, e)
		return true
	case isSigned:
		s.Problem(e.line, "meter %s has another value than before, and the verifier has signed that one. "+
			"Enter the old value. Claim more with the next month; for less, tell the admins", e.Meter)
	default:
		return true
	}
	return false
}

// isRepair reports whether a reading repeats the start and states units.
func (e *entry) isRepair(l link) bool {
	return e.startAt(e.start.register).IsRepair(l.register, l.units)
}

func (s *submission) isTooOld(m api.Meter, at int64) bool {
	return s.now-at > s.markets[m.Market].MaxReadingAgeMs
}
