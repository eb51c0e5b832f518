package claimfile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// An outsider is a row of another month.
type outsider struct {
	meter string
	exact
	problem string
}

// checkMonth makes sure that no row of another month is claimed, or left out without a decision.
func (s *sheet) checkMonth() error {
	hasProof := s.date != nil || len(s.witnesses) > 0 || slices.ContainsFunc(s.valueColumns(), func(c *column) bool { return len(c.months) > 0 })
	if p := s.checkHeading(slices.Concat(s.heading, s.remarks)); p != nil && !hasProof {
		s.file.Problems = append(s.file.Problems, *p)
	}
	s.takeOpenings()
	if len(s.outside) == 0 {
		return nil
	}
	isAbsent := func(o outsider) bool { return s.rows[o.meter] == nil }
	switch {
	case len(s.rows) > 0 && s.Options.Claim.OtherMonths == intervals.Skip:
		s.note("Skipped, as you chose: %s of other months.", count(len(s.outside), "value"))
	case !slices.ContainsFunc(s.outside, isAbsent):
		return s.askOtherMonths()
	default:
		var advice string
		if len(s.rows) > 0 {
			advice = ". To skip the rows of other months, pass " + doubt.Typed(skipOtherMonths().Flags)
		}
		for _, o := range s.outside {
			s.problem(o.Line, "meter %s: %s%s", o.meter, o.problem, advice)
		}
	}
	return nil
}

func (s *sheet) askOtherMonths() error {
	answers := []doubt.Answer{skipOtherMonths()}
	isNextDay := func(o outsider) bool { return o.Until == s.Month.End()+dayMs }
	if s.Options.Labels == "" && !slices.ContainsFunc(s.outside, func(o outsider) bool { return !isNextDay(o) }) {
		if s.outside[0].IsCounter {
			answers = append(answers, doubt.With("labels", string(intervals.LabelStart)).Means("a counter is read at the start of its date"))
		} else {
			answers = append(answers, doubt.With("labels", string(intervals.LabelEnd)).Means("a date is the end of the day before"))
		}
	}
	return doubt.Ask(fmt.Sprintf("it has %s outside %s, the first in line %d", count(len(s.outside), "value"), s.Month, s.outside[0].Line), answers...)
}

// takeOpenings gives each meter the last counter before the month as its opening one. That of the day before is no
// row of another month.
func (s *sheet) takeOpenings() {
	last := map[string]exact{}
	for _, o := range s.outside {
		if o.IsCounter && o.Until != 0 && o.Until <= s.begins() && o.Until > last[o.meter].Until {
			last[o.meter] = o.exact
		}
	}
	used := map[string]bool{}
	for id, before := range last {
		rows := s.rows[id]
		slices.SortStableFunc(rows, func(a, b exact) int { return cmp.Compare(a.Until, b.Until) })
		if len(rows) > 0 && rows[0].IsCounter && rows[0].previous == nil {
			rows[0].previous, rows[0].IsFirstReading = before.steps, true
			used[id] = true
		}
	}
	s.outside = slices.DeleteFunc(s.outside, func(o outsider) bool { return used[o.meter] && o.Until == s.begins() })
}

// chooseStart lets a series of counters begin at its first reading, if the cluster's register is not its start.
func (s *sheet) chooseStart(m Meter, rows []exact) {
	slices.SortStableFunc(rows, func(a, b exact) int { return cmp.Compare(a.Until, b.Until) })
	first, last := rows[0], rows[len(rows)-1]
	hasOpening := slices.ContainsFunc(rows, func(e exact) bool { return e.previous != nil || !e.IsCounter })
	isDocumented := s.closing != nil && registerTitle.Has(s.closing.title)
	isSingle := first.Until == last.Until
	if hasOpening || isSingle && (isDocumented || m.Start > 0) {
		return
	}
	c := run{meter: m, from: first.Until, until: last.Until, step: dayMs, isDocumented: isDocumented}
	var rounding entered.Rounding
	c.first, _ = rounding.Down(first.steps, m.Unit, m.Decimals) // addMeter names a number that is too large
	c.last, _ = rounding.Down(last.steps, m.Unit, m.Decimals)
	if s.startsInFile(c) {
		rows[0].previous, rows[0].IsFirstReading = first.steps, true
	}
}
