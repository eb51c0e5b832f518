package fund

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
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
	lines    []oracle.Line
	lowered  []int64 // the times at which the ceiling fell
	markets  map[string]api.Market
	meters   map[string]api.Meter     // of the pair
	ids      []string                 // of these, in order
	known    map[string]row           // the rows of the claim, by meter
	returned map[string]claim.Month   // the first earlier month that a meter can send again
	open     map[string][]api.Reading // by meter, in order of measuring

	readings           []command.Reading
	claimed            []row    // the planned meters, each with its units in the sheet
	kept               []string // meters that the sheet lacks, and that were sent before
	absent             int      // other meters that the sheet lacks
	outside, unchanged int      // planned meters
	urgent             int      // those that a scheduled change of their market would reject
}

// Submit plans the readings of a month from a sheet with [DeliveryColumns], at most so many in one command.
// The caller gives each payload a random salt. It needs the answers Now, Agreement, Markets, Meters and Open,
// and the Rows of this claim and of the earlier ones that have returned rows.
func Submit(a Answers, sheet Sheet, month claim.Month, most int) Plan[*fsm.SubmitReadings] {
	s := newSubmission(a, claim.Name{Payer: a.Agreement.Payer, Provider: a.Agreement.Provider, Month: month})
	if a.Now < month.End() {
		s.Problem(0, "%s has not ended yet. Submit it from %s on", month, words.Time(month.End()))
		return Plan[*fsm.SubmitReadings]{Findings: s.Findings}
	}
	delivered := s.readDeliveries(sheet)
	for _, id := range s.ids {
		m := s.meters[id]
		switch w, sent := s.known[id]; {
		case delivered[id] != nil:
			s.plan(m, delivered[id])
		case sent && w.claimed > 0:
			s.kept = append(s.kept, id)
		case sent:
		case m.Waiting > 0 && m.Newest == nil && m.Base.MeasuredAt < s.endOf(m): // only a reading can credit them
			s.plan(m, []delivery{{at: s.endOf(m)}})
		case m.Highest == 0 && s.beginningOf(m) < s.endOf(m):
			s.absent++
		}
	}
	s.summarize()
	return Plan[*fsm.SubmitReadings]{s.payloads(most), s.Findings}
}

func newSubmission(a Answers, n claim.Name) *submission {
	s := &submission{
		name: n, now: a.Now, open: a.openByMeter(),
		markets: map[string]api.Market{}, meters: map[string]api.Meter{}, known: map[string]row{}, returned: map[string]claim.Month{},
	}
	for _, l := range a.Agreement.Lines {
		line := oracle.Line{Market: l.Market, From: l.From, Until: l.Until}
		if l.UnitPrice != nil {
			line.Priced, line.UnitPrice = true, uint64(*l.UnitPrice)
		}
		s.lines = append(s.lines, line)
	}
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
	for earlier, rows := range a.Rows {
		for _, w := range rows {
			if earlier.Month < n.Month && s.canResend(w, earlier.Month) {
				s.returned[w.Meter] = min(cmp.Or(s.returned[w.Meter], earlier.Month), earlier.Month)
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

func (s *submission) summarize() {
	s.Note("Claim %s:", s.name)
	for _, rows := range words.GroupBy(s.claimed, func(w row) string { return w.Market }) {
		market := s.markets[rows[0].Market]
		s.Note("  %s: %s on %s", market.Market, sumOf(rows, func(w row) uint64 { return w.claimed }), counted(len(rows), "meter"))
		if market.Stage == oracle.StageRehearsal || market.LiveSince > (s.name.Month-1).End() {
			s.Note("    This month is a rehearsal there, so it moves no money.")
		}
	}
	if s.outside > 0 {
		s.Note("  warning: the agreement pays nothing for some units of %s, which are outside its dates.", counted(s.outside, "meter"))
	}
	if s.urgent > 0 {
		s.Note("  warning: a shorter --max-gap is scheduled. It rejects %s, unless the verdict comes before.", counted(s.urgent, "meter"))
	}
	if s.unchanged > 0 {
		s.Note("  Sent before, and unchanged: %s.", counted(s.unchanged, "meter"))
	}
	if s.absent > 0 {
		s.Note("  Not in the file, so nothing is claimed for them: %s.", counted(s.absent, "meter"))
	}
	if len(s.kept) > 0 {
		s.Note("  Not in the file, but sent before and still claimed: %s, such as %s. To take one back, give 0 as Delivered.",
			counted(len(s.kept), "meter"), s.kept[0])
	}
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
