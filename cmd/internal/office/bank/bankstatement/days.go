package bankstatement

import (
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// findDays chooses the column with the day of the booking, or else that with the most days.
func (t *sheet) findDays() {
	most := 0
	for column := range t.width {
		if t.ignored[column] {
			continue
		}
		days := 0
		for _, r := range t.rows {
			if cell.IsDay(r.Cell(column)) {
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
	dayFirst, monthFirst := t.daysIn(false), t.daysIn(true)
	switch {
	case len(dayFirst) > len(monthFirst):
		t.provenDates = DayFirst
	case len(dayFirst) < len(monthFirst):
		t.monthFirst = true
		t.provenDates = MonthFirst
	case !slices.Equal(dayFirst, monthFirst) && t.hasSlashes():
		t.monthFirst = spanOf(monthFirst) < spanOf(dayFirst)
		t.undecided = true
	}
}

// daysIn returns the days that exist in one order of day and month.
func (t *sheet) daysIn(monthFirst bool) (days []time.Time) {
	for _, r := range t.rows {
		if day, ok := cell.Day(r.Cell(t.day), monthFirst); ok {
			days = append(days, day)
		}
	}
	return days
}

// hasSlashes reports whether a day has a slash. Nobody writes the month first with points.
func (t *sheet) hasSlashes() bool {
	return slices.ContainsFunc(t.rows, func(r table.Row) bool {
		return strings.Contains(r.Cell(t.day), "/") && cell.IsDay(r.Cell(t.day))
	})
}

func spanOf(days []time.Time) time.Duration {
	if len(days) == 0 {
		return 0
	}
	return slices.MaxFunc(days, time.Time.Compare).Sub(slices.MinFunc(days, time.Time.Compare))
}
