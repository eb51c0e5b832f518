package fund

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A submission has what the cluster knows of a claim, and the readings that it lacks.
type submission struct {
	Findings
	name     claim.Name
	now      int64
	money    phrase.Money
	lines    []oracle.Line
	lowered  []int64 // the times at which the ceiling fell
	markets  map[string]api.Market
	meters   map[string]api.Meter     // of the pair
	ids      []string                 // of these, in order
	byDigits map[string]string        // the ids without their leading zeros; nil until it is needed
	known    map[string]row           // the rows of the claim, by meter
	returned map[string]claim.Month   // the first earlier month that a meter can send again
	open     map[string][]api.Reading // by meter, in order of measuring

	refundedIn map[string]claim.Month // the last month in which a meter has a refund
	falseUnits map[string][]uint64    // the upheld false readings of a meter

	readings []command.Reading
	claimed  []row                 // the planned meters, each with its units in the sheet
	planned  map[string][]delivery // by meter
	remarks  map[remark][]string
	closes   closings // the months that the verdict closes
	joins    closings // those among them whose units the registers include
}

// Submit plans the readings of a month from a company's file, at most so many in one command.
// The caller gives each payload a random salt. It needs the answers Now, Money, Agreement, Markets, Meters and Open,
// and the Rows of this claim and of the earlier ones that have returned rows. If the file has counters,
// it also needs the Rows of the claims with refunds, and the ended Disputes of their markets.
func Submit(a Answers, file claimfile.File, month claim.Month, most int) Plan[*fsm.SubmitReadings] {
	s := newSubmission(a, month)
	if a.Now < month.End() {
		s.Problem(0, "%s has not ended yet. Submit it from %s on", month, words.Time(month.End()))
		return Plan[*fsm.SubmitReadings]{Findings: s.Findings}
	}
	delivered := s.readDeliveries(file)
	for _, id := range s.ids {
		if m := s.meters[id]; delivered[id] != nil {
			s.plan(m, delivered[id])
		} else if m.Base != nil && !s.hasSeries(m) {
			s.planAbsent(s.entryOf(m, 0))
		}
	}
	s.summarize()
	s.reviewReadings()
	return Plan[*fsm.SubmitReadings]{s.payloads(most), s.Findings}
}

// planAbsent counts a meter that the sheet lacks. It gets a reading without units if only that can credit its waiting units.
func (s *submission) planAbsent(e *entry) {
	m := e.meter
	switch {
	case e.isReturned() && e.sentUnits() == 0:
		s.plan(m, []delivery{{at: s.endOf(m), units: e.settled, dated: true}})
	case e.isReturned():
		s.count(stillReturned, e)
	case e.claimed > 0:
		s.count(kept, e)
	case e.Stage != "":
	case m.Waiting > 0 && m.Newest == nil && m.Base.MeasuredAt < s.endOf(m):
		s.plan(m, []delivery{{at: s.endOf(m)}})
	case m.Highest == 0 && s.beginningOf(m) < s.endOf(m):
		s.count(absent, e)
	}
}

func newSubmission(a Answers, month claim.Month) *submission {
	n := claim.Name{Payer: a.Agreement.Payer, Provider: a.Agreement.Provider, Month: month}
	s := &submission{
		name: n, now: a.Now, open: a.openByMeter(), lines: words.LinesOf(a.Agreement), falseUnits: falseUnitsOf(a.Disputes),
		markets: map[string]api.Market{}, meters: map[string]api.Meter{}, known: map[string]row{},
		returned: map[string]claim.Month{}, refundedIn: map[string]claim.Month{},
		remarks: map[remark][]string{}, closes: closings{}, joins: closings{}, planned: map[string][]delivery{},
	}
	s.money = a.Money
	s.lowered = words.Each(a.Agreement.Earlier, func(c api.EarlierCeiling) int64 { return c.Until })
	for _, m := range a.Markets {
		s.markets[m.Market] = m
	}
	for id, m := range a.Meters {
		if m.Payer == n.Payer && m.Provider == n.Provider {
			s.meters[id] = m
		}
	}
	s.ids = slices.Sorted(maps.Keys(s.meters))
	for _, w := range a.rowsOf(n) {
		s.known[w.Meter] = w
	}
	for other, rows := range a.Rows {
		for _, w := range rows {
			if other.Month < n.Month && s.canResend(w, other.Month) {
				s.returned[w.Meter] = min(cmp.Or(s.returned[w.Meter], other.Month), other.Month)
			}
			if w.Refunded != (api.ClaimPart{}) {
				s.refundedIn[w.Meter] = max(s.refundedIn[w.Meter], other.Month)
			}
		}
	}
	return s
}

// canResend reports whether a row of a month was returned, and the cluster would take it again.
func (s *submission) canResend(w api.ClaimRow, month claim.Month) bool {
	m := s.meters[w.Meter]
	if w.Stage != api.ClaimReturned || m.Base == nil {
		return false
	}
	return m.Base.MeasuredAt < month.End() && !s.isTooOld(m, month.End())
}

// payloads divides the readings into commands.
func (s *submission) payloads(most int) (parts []*fsm.SubmitReadings) {
	rest := s.readings
	slices.SortStableFunc(rest, func(a, b command.Reading) int { return strings.Compare(a.Market, b.Market) })
	for len(rest) > 0 {
		n := command.Fit(rest[:min(len(rest), most)])
		parts = append(parts, command.ReadingsPayload(rest[:n]))
		rest = rest[n:]
	}
	return parts
}
