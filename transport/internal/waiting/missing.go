package waiting

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

// Missing is the claim that a company must send first, since the verdict on a later one would close it.
type Missing struct {
	claim.Name
	Later int // the number of later months that are missing too
}

// SubmitCommand returns the command that sends a month.
func SubmitCommand(month claim.Month) string {
	return advice.Command("claim submit", "FILE").With("month", month.String()).String()
}

// arrivals has the months of one pair.
type arrivals struct {
	decided  claim.Month          // the last one with a settled reading
	open     map[claim.Month]bool // those with an open reading
	lacking  map[claim.Month]bool // those that some meter lacks
	compared map[span]bool
}

// A span is the time that a meter has not claimed. Most meters of a pair have the same one.
type span struct {
	market       string
	since, until int64
}

// MissingClaims returns the oldest claim up to a month that each pair has not sent, among the selected meters. A pair owes
// a claim if a meter could deliver within a line of its agreement. An earlier month counts while it can be sent.
func MissingClaims(v *fsm.View, last claim.Month, selects func(oracle.Meter) bool) (list []Missing) {
	pairs := map[claim.Name]*arrivals{} // without a month
	v.Oracle().Meters("", func(m oracle.Meter) bool {
		if !selects(m) || !claim.IsClaimed(v, m) {
			return true
		}
		pair := claim.Name{Payer: m.Payer, Provider: m.Provider}
		if pairs[pair] == nil {
			pairs[pair] = newArrivals()
		}
		pairs[pair].add(v, m, last)
		return true
	})
	for n, a := range pairs {
		if months := a.missing(); len(months) > 0 {
			n.Month = months[0]
			list = append(list, Missing{n, len(months) - 1})
		}
	}
	return list
}

// MissingMonth returns the oldest month that has ended, and that a claimed meter lacks.
func MissingMonth(v *fsm.View, m oracle.Meter) (claim.Month, bool) {
	a := newArrivals()
	a.add(v, m, claim.MonthOf(v.Now())-1)
	if months := a.missing(); len(months) > 0 {
		return months[0], true
	}
	return 0, false
}

func newArrivals() *arrivals {
	return &arrivals{open: map[claim.Month]bool{}, lacking: map[claim.Month]bool{}, compared: map[span]bool{}}
}

func (a *arrivals) add(v *fsm.View, m oracle.Meter, last claim.Month) {
	if m.BaseMeasuredAt > max(m.CountsFrom, m.RebasedAt) { // an exchange is no claim
		a.decided = max(a.decided, claim.MonthOf(m.BaseMeasuredAt))
	}
	if m.Pending > 0 {
		v.Oracle().LiveReadingsOfMeter(m.ID, 0, func(r oracle.Reading) bool {
			a.open[claim.MonthOf(r.MeasuredAt)] = true
			return true
		})
	}
	gap := span{m.Market, max(m.CountsFrom, m.BaseMeasuredAt), last.End()}
	if m.Until != 0 {
		gap.until = min(gap.until, claim.MonthOf(claim.NearestMidnight(m.Until)).End())
	}
	isOver := m.Until != 0 && m.Until <= gap.since
	if m.Highest > 0 || isOver || a.compared[gap] { // a connection may never come
		return
	}
	a.compared[gap] = true
	agreement, _ := v.Oracle().Agreement(m.Payer, m.Provider)
	market, _ := v.Oracle().Market(m.Market)
	for _, month := range claim.Unclaimed(agreement.Lines, m.Market, gap.since, gap.until) {
		if month == last || v.Now()-month.End() <= market.MaxReadingAgeMs {
			a.lacking[month] = true
		}
	}
}

// missing returns the months without any reading, in order.
func (a *arrivals) missing() []claim.Month {
	hasArrived := func(month claim.Month) bool { return month <= a.decided || a.open[month] }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.lacking)), hasArrived)
}
