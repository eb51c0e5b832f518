package bankstatement

import (
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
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
	var days [2][]time.Time
	slashes := false
	for _, r := range t.rows {
		for order := range days {
			if day, ok := cell.Day(r.Cell(t.day), order == 1); ok {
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
