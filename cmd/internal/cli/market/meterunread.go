package market

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
)

var (
	// moveTitles are the columns of a sheet for meter move.
	moveTitles = []string{"meter", "successor", "to market", "to provider", "to payer"}
	// registeredTitles are the terms in a sheet for meter register. Retire and move accept them if the meters have them.
	registeredTitles = []string{"market", "provider", "payer", "capacity", "interval", "decimals", "counts from", "unit"}
	// endTitles are other names that people give to the column until.
	endTitles = []string{"end", "ends", "end date", "last day", "valid to", "valid until", "expires", "expiry", "retired"}
)

// withOtherTerms adds the columns that only other verbs take, so that [checkUnread] sees their cells.
func withOtherTerms(columns []table.Column) []table.Column {
	return slices.Concat(columns, slices.DeleteFunc(meterColumns(0, "kWh", slices.Concat(setTitles, moveTitles)...), func(other table.Column) bool {
		return slices.ContainsFunc(columns, func(c table.Column) bool { return c.Title == other.Title })
	}))
}

// checkUnread refuses a list that states a term in vain: one that the verb does not take, or one under a similar title.
func checkUnread(list table.List, taken []table.Column) error {
	for i, column := range withOtherTerms(taken) {
		filled := slices.ContainsFunc(list.Rows, func(r table.Row) bool { return r.Cells[i] != "" })
		similar := slices.IndexFunc(list.Ignored, func(title string) bool { return resembles(title, column) })
		switch {
		case i >= len(taken) && filled:
			return fmt.Errorf("this subcommand does not take the column %.40q: delete it; --help lists the flags and columns", list.Titles[i])
		case i < len(taken) && !filled && similar >= 0:
			return fmt.Errorf("the column %.40q is not read: call it %q, with any unit in brackets, or use a clearly different header", list.Ignored[similar], column.Title)
		}
	}
	return nil
}

// resembles reports whether a title probably means a column: it is misspelt, or another name for a quantity or the end.
func resembles(title string, column table.Column) bool {
	name, _, _ := strings.Cut(strings.NewReplacer("[", "(", "_", " ", "-", " ").Replace(strings.ToLower(title)), "(")
	name = strings.TrimSpace(name)
	switch {
	case column.Title == "until" && (strings.HasPrefix(name, column.Title) || slices.Contains(endTitles, name)):
		return true
	case column.Units != nil: // a unit may follow
		if name, _, _ = strings.Cut(name, " "); strings.HasPrefix(name, column.Title) {
			return true
		}
	}
	return len(name) > 3 && slices.Contains(words.Similar(name, slices.Concat(setTitles, moveTitles)), column.Title)
}

// checkEnding refuses a list for retire or move whose other columns may mean something: dates while no end is given, or
// terms that a meter does not have. It takes these terms out of the list.
func (s meterState) checkEnding(l meterList) error {
	if len(l.dated) > 0 && slices.ContainsFunc(l.rows, func(r listedMeter) bool { return r.cells["until"] == "" }) {
		return l.named(fmt.Errorf("the columns %.40q have dates, but are not read, so meters would end now: pass --until, such as --until now, or delete them", l.dated))
	}
	return l.each(func(r listedMeter) error {
		m, err := s.meter(r)
		if err != nil {
			return err
		}
		listed := listedMeter{cells: map[string]string{"meter": m.Meter}, line: r.line}
		for _, title := range registeredTitles {
			listed.cells[title], r.cells[title] = r.cells[title], ""
		}
		ch, err := s.terms(listed, m)
		for _, term := range words.MeterTerms(review.WithoutEqual(ch, m), m.Unit) {
			if err == nil && term.Value != "" {
				err = fmt.Errorf("meter %s does not have the %s %s, and this subcommand does not take that column: correct or delete it; --help lists the flags and columns", m.Meter, term.Name, term.Value)
			}
		}
		return err
	})
}
