package claimfile

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// shortestMonth is the number of days in February.
const shortestMonth = 28

var (
	timeOfDay = lazyregexp.New(`\d:\d\d`)
	dayNumber = lazyregexp.New(`(?i)^(?:\pL{1,5}[ _]?)?(\d{1,2})(?:st|nd|rd|th)?$`)
	timeWords = listOf("time- date- datum fecha- data day hour- hora- heure- stunde- zeit- uhrzeit interval- slot ts epoch unix-")
)

// isExport reports whether a table is for the importer. That reads all series but those under the documented titles.
func (g *grid) isExport(o intervals.Options) bool {
	if hasExportFlags(o) {
		return true
	}
	if days := g.dayColumns(); days != nil {
		return hasRepeatedDay(days)
	}
	hasHouses := len(g.free(func(c *column) bool { return connectionsTitle.Has(c.title) })) > 0
	if hasHouses || !g.repeats(func(table.Row) string { return "" }) {
		return false
	}
	values := g.free(func(c *column) bool {
		return c.documented && (o.ValueColumn == "" || g.PlaceOf(o.ValueColumn) == c.place)
	})
	dates := g.free(func(c *column) bool { return c.isDateTitle() && c.most(isDayCell) })
	switch {
	case o.TimeColumn != "" && (len(dates) == 0 || g.PlaceOf(o.TimeColumn) != dates[0].place):
		return true
	case len(dates) == 0:
		hasDevices := slices.ContainsFunc(values, func(c *column) bool { return c.kind == opening })
		return !hasDevices && len(g.free((*column).hasTimes)) > 0
	case g.hasHours(dates[0]):
		return true
	case len(values) == 0: // A sheet finds the end that belongs to a start reading, under any title.
		return len(g.free(func(c *column) bool { return c.kind == opening })) == 0
	}
	return o.ValueColumn == "" && slices.ContainsFunc(values, g.hasRival)
}

func hasExportFlags(o intervals.Options) bool {
	texts := []string{o.ClockColumn, o.EndColumn, o.ExportColumn, o.TypeColumn, string(o.Negative)}
	isPower := o.Unit == intervals.W || o.Unit == intervals.KW
	isWide := o.Layout == intervals.Wide || len(o.MeterColumns)+len(o.EnergyColumns) > 0
	return strings.Join(texts, "") != "" || isPower || isWide
}

// repeats reports whether two rows have the same meter and the same key.
func (g *grid) repeats(key func(table.Row) string) bool {
	seen := map[[2]string]bool{}
	for _, row := range g.Rows {
		both := [2]string{g.meter.of(row), key(row)}
		if seen[both] && both[0] != "" {
			return true
		}
		seen[both] = true
	}
	return false
}

func isDayCell(cell string) bool { return table.IsDate(cell) || whole(cell) > 0 && whole(cell) <= 31 }

// hasTimes reports whether a column may tell the rows of a meter apart by days or hours.
func (c *column) hasTimes() bool {
	if eventWords.in(c.meaning.Words) && !timeWords.in(c.meaning.Words) || c.isMonthTitle() || len(c.distinct()) < 2 {
		return false
	}
	return c.most(c.grid.isDay) || c.most(timeOfDay.MatchString) || timeWords.in(c.meaning.Words)
}

func (c calendar) isDay(cell string) bool {
	_, is := c.day(cell)
	return is
}

// hasHours reports whether a meter has several rows for a day, and they have times.
func (g *grid) hasHours(date *column) bool {
	dayOf := func(row table.Row) string {
		if day, is := cell.Day(date.of(row), false); is {
			return day.String()
		}
		day, _, _ := strings.Cut(date.of(row), " ")
		return day
	}
	hasClocks := func(c *column) bool {
		if c == date {
			return c.most(timeOfDay.MatchString)
		}
		return c.hasTimes() || slices.Contains(c.meaning.Words, "period") && len(c.distinct()) > 1
	}
	return len(g.free(hasClocks)) > 0 && g.repeats(dayOf)
}

// hasRival reports whether a title such as Energy stands beside another column that may have the energy. The importer
// compares them.
func (g *grid) hasRival(value *column) bool {
	isRival := func(c *column) bool {
		return c != value && !c.kind.isAside() && !c.isDateTitle() && c.hasNumbers() && c.overlaps(value)
	}
	return value.kind == someEnergy && len(g.free(isRival)) > 0
}

// A dayColumn has the values of one day.
type dayColumn struct {
	*column
	day string
}

// dayColumns returns the columns of a table that has one for each day, or nil. Their titles are dates, or numbers from 1.
func (g *grid) dayColumns() []dayColumn {
	var dated, numbered []dayColumn
	year := " " + strconv.Itoa(int(g.expected/12))
	inMonth := 0
	for _, c := range g.free(func(*column) bool { return true }) {
		title := strings.TrimSpace(bracketed.ReplaceAllString(c.title, ""))
		if p := dayNumber.FindStringSubmatch(title); p != nil && whole(p[1]) == len(numbered)+1 && len(c.months) == 0 {
			numbered = append(numbered, dayColumn{c, p[1]})
		}
		for _, text := range []string{title, dayInText.FindString(title), title + year} {
			if day, is := g.day(text); is {
				dated = append(dated, dayColumn{c, text})
				if len(dated) > 1 && g.isInWeek(dated[len(dated)-2].day, day.UnixMilli()) {
					inMonth++
				}
				break
			}
		}
	}
	hasDates := len(g.free(func(c *column) bool { return c.isDateTitle() || c.hasTimes() && c.most(g.isDay) })) > 0
	switch {
	case inMonth > 1 || inMonth == 1 && len(dated) == 2 && dated[0].kind != closing:
		return dated
	case len(numbered) >= shortestMonth && len(numbered) <= 31 && !hasDates:
		return numbered
	}
	return nil
}

// isInWeek reports whether a title's day lies within a week of another. Titles such as Oct-26 and Nov-26 are months.
func (g *grid) isInWeek(title string, other int64) bool {
	const week = 7 * dayMs
	return slices.ContainsFunc([]bool{false, true}, func(monthFirst bool) bool {
		day, is := cell.Day(title, monthFirst)
		return is && max(other-day.UnixMilli(), day.UnixMilli()-other) <= week
	})
}

// hasRepeatedDay reports whether the titles are hours.
func hasRepeatedDay(days []dayColumn) bool {
	seen := map[int64]bool{}
	for _, d := range days {
		day, is := d.grid.day(d.day)
		if is && seen[day.UnixMilli()] {
			return true
		}
		seen[day.UnixMilli()] = true
	}
	return false
}
