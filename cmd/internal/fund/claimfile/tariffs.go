package claimfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// A sheet may have a row for each tariff of a meter. Those are its channels, and --channel chooses among them.

// findTariffs takes the column of few words that tells the rows of one meter and time apart, if there are such rows.
// Rows with start readings are ranges, which add up without it.
func (s *sheet) findTariffs() error {
	candidates := s.free(func(c *column) bool {
		hasFew := len(c.distinct()) > 1 && len(c.distinct()) <= fewWords
		return hasFew && c.isAlwaysFilled() && (!c.hasNumbers() || c.hasCounts())
	})
	if len(candidates) == 0 || s.used == nil && s.opening != nil || !s.repeats(s.timeOf) {
		return nil
	}
	at := slices.IndexFunc(candidates, func(c *column) bool {
		return s.hasMeterWithAll(c) && !s.repeats(func(row table.Row) string { return s.timeOf(row) + c.of(row) })
	})
	if at < 0 {
		return nil // the planner names the rows that stand twice
	}
	c := candidates[at]
	s.tariff, c.taken = c, true
	if len(s.Options.Claim.Channels) == 0 {
		return askTariffs(c)
	}
	left := map[string]int{}
	for _, at := range s.sample {
		if row := s.Rows[at]; !s.isChosen(row) {
			left[intervals.QualityWord(c.of(row))]++
		}
	}
	if len(left) == len(c.distinct()) {
		return fmt.Errorf("--channel names no word of the column %s: it has %s", c, byWord(left))
	}
	if len(left) > 0 {
		s.note("Skipped, as you chose: the rows %s.", byWord(left))
	}
	return nil
}

// hasMeterWithAll reports whether one meter has all words of a column. No meter has the names of all customers.
func (s *sheet) hasMeterWithAll(c *column) bool {
	seen := map[string][]string{}
	for _, at := range s.sample {
		name, cell := s.meter.of(s.Rows[at]), c.of(s.Rows[at])
		if !slices.Contains(seen[name], cell) {
			seen[name] = append(seen[name], cell)
		}
		if len(seen[name]) == len(c.distinct()) {
			return true
		}
	}
	return false
}

// timeOf returns the cells that place a row in time.
func (t *times) timeOf(row table.Row) string {
	var text strings.Builder
	text.WriteString(t.date.of(row) + "\n")
	for _, w := range t.witnesses {
		for _, c := range w.columns {
			text.WriteString(c.of(row) + "\n")
		}
	}
	return text.String()
}

func askTariffs(c *column) error {
	var answers []doubt.Answer
	var sum doubt.Answer
	for _, cell := range c.distinct() {
		answers = append(answers, doubt.With("channel", cell))
		sum = sum.And("channel", cell)
	}
	return doubt.Ask(fmt.Sprintf("a meter has several rows, which differ in the column %s. Delete those that are wrong, or choose", c),
		append(answers, sum.Means("their sum"))...)
}

// isChosen reports whether the tariff of a row counts.
func (s *sheet) isChosen(row table.Row) bool {
	if s.tariff == nil {
		return true
	}
	word := intervals.QualityWord(s.tariff.of(row))
	return slices.ContainsFunc(s.Options.Claim.Channels, func(name string) bool { return intervals.QualityWord(name) == word })
}

// addTariffs joins the rows of each meter that have the same time.
func (s *sheet) addTariffs() {
	if s.tariff == nil {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(s.rows)) {
		var sums []exact
		for _, row := range s.rows[id] {
			at := slices.IndexFunc(sums, func(e exact) bool { return e.Until == row.Until && e.IsCounter == row.IsCounter })
			if at < 0 || !s.Meters[id].isEnergy() {
				sums = append(sums, row)
				continue
			}
			sums[at].steps.Add(sums[at].steps, row.steps)
		}
		s.rows[id] = sums
	}
}
