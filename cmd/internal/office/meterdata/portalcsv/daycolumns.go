package portalcsv

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// ordinal matches names such as 1, H01, Hour 24 or V96.
var ordinal = lazyregexp.New(`^([^0-9]*)([0-9]{1,3})$`)

// dayCounts are the numbers of columns that files with one day per row have, with the length of
// an interval. One hour more is for the day when clocks go back.
var dayCounts = map[int]time.Duration{
	24: time.Hour, 25: time.Hour, 48: 30 * time.Minute, 50: 30 * time.Minute, 96: 15 * time.Minute, 100: 15 * time.Minute, 288: 5 * time.Minute, 300: 5 * time.Minute,
}

// findDayColumns recognizes files with one day in each row and a column for each interval. The
// names of the columns are times of day or numbers. wanted limits several groups of such columns, as
// H1 to H24 and E1 to E24, to those that the user has named.
func (l *layout) findDayColumns(wanted []valueColumn) (found bool, err error) {
	if l.start == none || l.startClock != none || l.endClock != none || l.period != none || l.columns[l.start].withClock > 0 {
		return false, nil
	}
	groups := l.columnsByNumber()
	if byTime := l.columnsByTime(); dayCounts[len(byTime)] > 0 && (len(groups) == 0 || len(byTime) > len(groups[0])) {
		groups = [][]valueColumn{byTime}
	}
	if len(wanted) > 0 {
		if len(groups) < 2 {
			return false, nil // The columns are meters.
		}
		groups = slices.DeleteFunc(groups, func(group []valueColumn) bool {
			return !slices.ContainsFunc(wanted, func(v valueColumn) bool { return v.index == group[0].index })
		})
	}
	if len(groups) == 0 {
		return false, nil
	}
	flows := map[intervals.Direction]bool{}
	var list []valueColumn
	for _, group := range groups {
		if d := group[0].direction; len(groups) > 1 && (d == "" || flows[d]) {
			return false, l.askForGroup(groups)
		}
		flows[group[0].direction] = true
		first := len(list)
		for _, v := range group {
			v.length, v.series = dayCounts[len(group)], first
			list = append(list, v)
		}
	}
	l.values = list
	return true, l.ignoreBeside(list, len(wanted) > 0)
}

// askForGroup asks which of several groups of columns has the energy.
func (l *layout) askForGroup(groups [][]valueColumn) error {
	var answers []doubt.Answer
	for _, group := range groups {
		prefix := ordinal.FindStringSubmatch(strings.TrimSpace(withoutUnit(l.names[group[0].index])))[1]
		answers = append(answers, doubt.With("meter-columns", prefix+"[0-9]*"))
	}
	return doubt.Ask(fmt.Sprintf("%d groups of columns have the intervals of a day", len(groups)), answers...)
}

// ignoreBeside reports the columns of numbers beside the intervals. As many of them as there are
// intervals may be energy too.
func (l *layout) ignoreBeside(list []valueColumn, chosen bool) error {
	beside := 0
	for i, c := range l.columns {
		if l.isUsed(i) || !c.hasNumbers() || slices.ContainsFunc(list, func(v valueColumn) bool { return v.index == i }) || slices.Contains(calendarNames, strings.ToLower(c.name)) {
			continue
		}
		reason := c.notEnergy(headerUnit(c.name))
		if reason == "" {
			beside++
		}
		l.ignored = append(l.ignored, ignoredColumn{i, cmp.Or(reason, "the file has a column for each interval of a day")})
	}
	if beside >= slices.Min(slices.Collect(maps.Keys(dayCounts))) && !chosen {
		return fmt.Errorf("%d columns of numbers beside the intervals of a day may have energy too: import them from a file of their own", beside)
	}
	return nil
}

// columnsByTime returns the columns whose names are times of day. If the last one is midnight,
// the names are the ends of the intervals.
func (l *layout) columnsByTime() (list []valueColumn) {
	for i, c := range l.columns {
		name := strings.TrimSpace(withoutUnit(c.name))
		if at, _, _, ok := cell.Span(name); ok && !at.HasDate && !l.isUsed(i) {
			v := l.newValue(i)
			v.after = at.Clock
			list = append(list, v)
		}
	}
	if n := len(list); n > 1 && list[0].after > 0 && (list[n-1].after == 0 || list[n-1].after == 24*time.Hour) {
		list[n-1].after = 24 * time.Hour
		step := list[n-1].after - list[n-2].after
		for i := range list {
			list[i].after -= step
		}
	}
	return list
}

// columnsByNumber returns the groups of columns that number the intervals of a day from 0 or 1, in
// the order of the file.
func (l *layout) columnsByNumber() (groups [][]valueColumn) {
	var prefixes []string
	byPrefix := map[string][]valueColumn{}
	for i, c := range l.columns {
		if parts := ordinal.FindStringSubmatch(strings.TrimSpace(withoutUnit(c.name))); parts != nil && !l.isUsed(i) && c.notEnergy(headerUnit(c.name)) == "" {
			number, _ := strconv.Atoi(parts[2]) // it has up to three digits
			v := l.newValue(i)
			v.after = time.Duration(number)
			if byPrefix[parts[1]] == nil {
				prefixes = append(prefixes, parts[1])
			}
			byPrefix[parts[1]] = append(byPrefix[parts[1]], v)
		}
	}
	for _, prefix := range prefixes {
		list := byPrefix[prefix]
		slices.SortFunc(list, func(a, b valueColumn) int { return cmp.Compare(a.after, b.after) })
		first, counted := list[0].after, dayCounts[len(list)] > 0 && list[0].after <= 1
		for i := range list {
			counted = counted && list[i].after == first+time.Duration(i)
			list[i].after = time.Duration(i) * dayCounts[len(list)]
		}
		if counted {
			groups = append(groups, list)
		}
	}
	return groups
}
