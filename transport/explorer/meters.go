package explorer

import (
	"html/template"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// meterRow is a meter with its newest reading, and what became of that.
type meterRow struct {
	api.Meter
	Last     int64  // when the newest reading was measured; 0 if there is none
	Register string // that it showed
	fate
	Week  template.HTML // what the meter delivered on the last seven days
	Month figure        // and in this month; only on the page of a payer
}

// fate says in words what became of a reading, and how to colour the word.
type fate struct{ Word, Class, Why string }

// meterList is a page of meters, by name.
type meterList struct {
	Rows   []meterRow
	Counts api.MeterCounts // of all pages
	Next   string          // the next page begins after this name
	Zone   string          // of the days and months in the rows, or "" if they have none
}

const metersShown = 50 // on one page

// meters reads a page of meters. Filters of the API follow as pairs.
func (v *visit) meters(f frame, filters ...string) meterList {
	found, err := v.tryMeters(filters...)
	v.fail(err)
	return f.meterList(found)
}

// tryMeters reads meters with their details, unless the node's index is behind.
func (v *visit) tryMeters(filters ...string) (api.Meters, error) {
	query := stale(append([]string{"details", "true", "limit", decimalText(metersShown)}, filters...)...)
	found, err := try(v, api.GetMeters, query)
	if query.Del("details"); isBehind(err) {
		return try(v, api.GetMeters, query)
	}
	return found, err
}

func (f frame) meterList(found api.Meters) (out meterList) {
	for _, m := range found.Meters {
		row := meterRow{Meter: m}
		row.describe(f)
		out.Rows = append(out.Rows, row)
	}
	if out.Next = found.Next; found.Counts != nil {
		out.Counts = *found.Counts
	}
	return out
}

// readEnergy adds what each meter delivered.
func (l *meterList) readEnergy(v *visit, f frame) {
	if len(l.Rows) == 0 || !f.ShowsGateways() {
		return
	}
	var ids []string
	for _, m := range l.Rows {
		ids = append(ids, m.Meter.Meter)
	}
	months := 0
	if v.request.PathValue(api.KindPayer) != "" {
		months = 1
	}
	count := v.energyOfMeters(f, ids, "days", decimalText(weekDays), "months", decimalText(months))
	l.Zone = count.Zone
	for _, s := range count.Series {
		if i := slices.Index(ids, s.Meter); i >= 0 {
			l.Rows[i].Week, l.Rows[i].Month = s.sparks(l.Rows[i].Days), s.Month()
		}
	}
}

// metersOf reads the meters of a provider or payer for its page, and returns the address of the page with the
// next ones.
func (v *visit) metersOf(f frame, kind, name string) (out meterList, next string) {
	out = v.meters(f, kind, name, "after", v.request.URL.Query().Get("after"))
	out.readEnergy(v, f)
	if out.Next != "" {
		next = f.object(kind, name) + "?" + url.Values{"after": {out.Next}}.Encode() + "#meters"
	}
	return out, next
}

// describe says when the newest reading was measured, and what became of it. A reading is open, or counts and
// waits for its settlement, or is closed.
func (m *meterRow) describe(f frame) {
	m.fate = fate{"No reading yet", "wait", "The provider's gateway has sent none."}
	if !f.ShowsGateways() {
		m.fate = fate{Word: "Not claimed yet"}
	}
	if f.Behind() {
		m.fate = fate{Word: "Not known yet"}
	}
	closed := m.Closed
	if closed != nil {
		m.show(f, closed.Register, closed.MeasuredAt, f.fate(*closed, m.Unit))
	}
	if m.Base != nil && m.Base.MeasuredAt > m.Last {
		why := ""
		if m.Span != nil {
			why = phrase.Count(uint64(m.Span.Readings), "reading") + " for " + f.Amount(m.Span.Gross) + ", settled together"
		}
		m.show(f, &m.Base.Register, m.Base.MeasuredAt, fate{"Counted", "ok", why})
	}
	if m.Newest != nil && m.Newest.MeasuredAt > m.Last {
		m.show(f, &m.Newest.Register, m.Newest.MeasuredAt, fate{Word: "Being checked", Why: phrase.Count(uint64(m.Pending), "reading") + " on which the oracles vote"})
	}
	switch {
	case m.Until != 0 && m.Until <= f.now.UnixMilli() && m.Pending == 0:
		m.fate = fate{Word: "Retired", Why: "It accepts no later readings."}
		if m.Waiting > 0 {
			m.Why += " So " + m.waiting(f) + " above the ceiling cannot be credited."
		}
	case m.Waiting > 0:
		m.fate = fate{"Units wait", "wait", m.waiting(f) + " did not fit below the ceiling of the agreement."}
	case m.Highest != 0 && m.Base != nil && m.Base.Register+m.Base.Refunded >= m.Highest:
		m.fate = fate{"Complete", "ok", "It has reached its highest register."}
	case m.Condition == api.MeterSilent:
		m.fate = fate{"Not reporting", "wait", "It should send every " + span.Exact(m.IntervalMs) + "."}
	case m.Condition != api.MeterNotCounting:
	case closed != nil && closed.Paid == nil && (m.Base == nil || closed.MeasuredAt > m.Base.MeasuredAt):
		m.fate = fate{"Earns nothing", "no", sentence.Of(closed.Cause)}
		if closed.Reason == string(oracle.OverCapacity) {
			m.Word, m.Class = "Units wait", "wait"
		}
	default:
		m.fate = fate{"Counts in part", "no", "The oracles excluded units of its latest readings."}
	}
}

// waiting writes the units that wait for room below a ceiling, with their price.
func (m *meterRow) waiting(f frame) string {
	return f.Units(m.Waiting, m.Decimals, m.Unit) + " for " + f.Amount(m.WaitingGross)
}

func (m *meterRow) show(f frame, register *api.Uint64, at int64, what fate) {
	m.Last, m.fate = at, what
	if register != nil {
		m.Register = f.counter(*register, m.Decimals, m.Unit)
	}
}

// fate says what became of a closed reading.
func (f frame) fate(r api.ClosedReading, unit string) fate {
	switch {
	case r.Paid != nil && r.Paid.Cut != nil:
		return fate{"Cut by the agreement", "wait", f.paid(*r.Paid, unit) + f.cut(r.Paid.Cut, unit)}
	case r.Paid != nil:
		return fate{"Counted", "ok", f.paid(*r.Paid, unit)}
	case r.Status == "baseline":
		return fate{Word: "Starting point", Why: "The next readings are measured from here."}
	case r.Status == "superseded":
		return fate{Word: "Replaced", Why: "A later command has another value for the same moment."}
	}
	return fate{"Earned nothing", "no", sentence.Capital(r.Cause) + "."}
}

// settled is the amount of a settlement: what the provider gets, or what the payer pays.
func (f frame) settled(p api.ReadingMoney) string {
	if f.Paying {
		return f.Amount(p.Gross)
	}
	return f.Amount(p.Net)
}

// paid says what a settlement earned or cost.
func (f frame) paid(p api.ReadingMoney, unit string) string {
	text := f.Measured(p.Units, unit) + ", " + f.settled(p)
	if p.Readings > 1 {
		text += " for " + phrase.Count(uint64(p.Readings), "reading")
	}
	switch p.Status {
	case "receivable":
		text += ", which the payer still owes"
	case "rehearsal":
		text += ", in a rehearsal: no money moves"
	}
	for _, r := range p.Revisions() {
		one := f.revision(r, unit)
		text += "; " + one.Words + ", " + one.Amount
	}
	return text
}

// cut continues a text about a settlement with the units that an agreement took out of it.
func (f frame) cut(c *api.Cut, unit string) (text string) {
	for _, part := range cutParts(c) {
		text += "; " + f.Units(part.Units, c.Decimals, unit) + " " + part.Words
	}
	return text
}

func cutParts(c *api.Cut) []waiting.CutPart {
	return waiting.CutParts(c, "outside the dates, never paid", "above the ceiling, left to wait", "above the ceiling, lost")
}
