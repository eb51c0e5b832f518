package bankstatement

import (
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// otherSpellings turn a day into one that [table.ParseDay] reads.
var otherSpellings = []struct {
	form *lazyregexp.Regexp
	as   string
}{
	{lazyregexp.New(`^(\d{4}) ?[年년] ?(\d\d?) ?[月월] ?(\d\d?) ?[日일].*`), "$1-$2-$3"},
	{lazyregexp.New(`^(\d{1,4}\. ?\d\d?\. ?\d{1,4}) ?\pL?\.(?: .*)?$`), "$1"},
	{lazyregexp.New(`^(20\d{6})[ T]?[0-2]\d:?[0-5]\d:?[0-5]\d$`), "$1"},
	{lazyregexp.New(`^(\d{4})[-. /](\pL{3,})[-. /]+(\d\d?)(?: .*)?$`), "$3 $2 $1"},
	{lazyregexp.New(`^(\pL{3,}\.? \d\d?)(?:st|nd|rd|th)?,? (\d{4})\b.*`), "$1 $2"},
	{lazyregexp.New(`^(\d\d?)(?:st|nd|rd|th| de) (\pL{3,}),? (?:de )?(\d{4})\b.*`), "$1 $2 $3"},
	{lazyregexp.New(`^\d\d?:\d\d(?::\d\d)?,? (.*)`), "$1"},
}

var weekday = lazyregexp.New(`^(?i:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? `)

// parseDay reads a day, also in other digits, or marked as a text for a spreadsheet.
func parseDay(cell string, monthFirst bool) (time.Time, bool) {
	cell = strings.Trim(plain(cell), `'="`)
	if !mayBeDay(cell) {
		return time.Time{}, false
	}
	if day, ok := table.ParseDay(cell, monthFirst); ok {
		return day, true
	}
	cell = cell[len(weekday.FindString(cell)):]
	for _, s := range otherSpellings {
		if s.form.MatchString(cell) {
			cell = s.form.ReplaceAllString(cell, s.as)
			break
		}
	}
	return table.ParseDay(cell, monthFirst)
}

// mayBeDay saves the patterns for most texts and amounts. A day has three numbers, or two and a name, or is packed.
func mayBeDay(cell string) bool {
	numbers, count, named := 0, 0, false
	for i := range len(cell) {
		if !isDigit(cell[i]) {
			named = named || cell[i] >= 'A'
			continue
		}
		count++
		if i == 0 || !isDigit(cell[i-1]) {
			numbers++
		}
	}
	packed := count >= 8 && numbers <= 2 && cell[0] <= '2'
	return len(cell) <= 48 && (numbers >= 3 || numbers == 2 && named || packed)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// isDay reports whether a cell could be a day.
func isDay(cell string) bool {
	if _, ok := parseDay(cell, false); ok {
		return true
	}
	_, ok := parseDay(cell, true)
	return ok
}

// findDays chooses the column with the day of the booking, or else that with the most days.
func (t *sheet) findDays() {
	most := 0
	for column := range t.width {
		if t.ignored[column] {
			continue
		}
		days := 0
		for _, r := range t.rows {
			if isDay(r.Cell(column)) {
				days++
			}
		}
		if days > 0 && titleBooked.MatchString(t.titles.Cell(column)) {
			t.day = column
			return
		}
		if days > most {
			t.day, most = column, days
		}
	}
}

// findOrderOfDays chooses the order of day and month in which more of the days exist, and else the one with the
// shorter time between the first and the last.
func (t *sheet) findOrderOfDays() {
	if t.Dates != "" {
		t.monthFirst = t.Dates == MonthFirst
		t.provenDates = t.Dates
		return
	}
	var days [2][]time.Time
	slashes := false
	for _, r := range t.rows {
		for order := range days {
			if day, ok := parseDay(r.Cell(t.day), order == 1); ok {
				days[order] = append(days[order], day)
				slashes = slashes || strings.Contains(r.Cell(t.day), "/")
			}
		}
	}
	span := func(list []time.Time) time.Duration {
		return slices.MaxFunc(list, time.Time.Compare).Sub(slices.MinFunc(list, time.Time.Compare))
	}
	switch {
	case len(days[0]) > len(days[1]):
		t.provenDates = DayFirst
	case len(days[0]) < len(days[1]):
		t.monthFirst = true
		t.provenDates = MonthFirst
	case slashes && !slices.Equal(days[0], days[1]): // nobody writes the month first with points
		t.monthFirst = span(days[1]) < span(days[0])
		t.undecided = true
	}
}
