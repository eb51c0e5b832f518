package portalcsv

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portals"
)

// The roles that a person can give to a column.
var (
	energyRole  = doubt.Several("energy", "energy-column")
	exportRole  = doubt.Role{Words: "energy into the grid", Sets: []doubt.Flag{{Name: "energy-column"}, {Name: "export-column"}}, Replaces: []string{"export-column"}}
	openingRole = doubt.Only("reading at the start", "opening-column")
	timeRole    = doubt.Only("time", "time-column")
	clockRole   = doubt.Only("time of day", "clock-column")
	endRole     = doubt.Only("end", "end-column")
	meterRole   = doubt.Only("meter", "meter-column", "layout")
	typeRole    = doubt.Only("type of the row", "type-column")
	unitRole    = doubt.Only("unit", "unit-column")
	qualityRole = doubt.Only("quality", "quality-column")
	ignoredRole = doubt.Several("not read", "ignore-column")

	screenRoles = []doubt.Role{energyRole, exportRole, openingRole, timeRole, clockRole, endRole, meterRole, typeRole, unitRole, qualityRole, ignoredRole}
)

// manualTitles are those of the example in the manual.
var manualTitles = []string{"meter", "start", "energy (kwh)"}

// layoutOf describes how a table was read, and returns the mapping that reads the next one in the same way. all has the
// columns of the file, also those of other tables beside it.
func (c *collector) layoutOf(t *table, all []*column, given intervals.Options, groups []*group) doubt.Layout {
	d := doubt.Layout{Headers: newLayout(all).names, Roles: screenRoles, Assumed: c.assumptions(groups), IsNameless: t.nameless}
	d.IsKnown = !slices.ContainsFunc(d.Headers, func(title string) bool { return !slices.Contains(manualTitles, cell.Fold(title)) })
	roles := c.screenRolesOf()
	for _, column := range all {
		shown := doubt.Column{
			Title: cmp.Or(column.name, "column "+strconv.Itoa(column.number)), Names: []string{column.ref(), strconv.Itoa(column.number)},
			Samples: doubt.Samples(len(t.sample), func(row int) string { return cellAt(t.sample[row], column.number-1) }),
			Role:    cmp.Or(roles[column], ignoredRole.Words),
		}
		if shown.Role == exportRole.Words {
			shown.Resets = []doubt.Flag{intervals.Form{Column: column.number}.Line()}
		}
		d.Columns = append(d.Columns, shown)
	}
	l := c.layout
	d.Mapping, d.Unsaved = portals.NewMapping(l.pinned(given), *c.b.Summary(), len(l.ids) > 0 || l.meter != "")
	for _, f := range c.forms(groups) {
		d.Mapping = append(d.Mapping, f.Line())
	}
	return d
}

// screenRolesOf returns the roles of the columns that are read, in words.
func (c *collector) screenRolesOf() map[*column]string {
	l, roles := c.layout, map[*column]string{}
	give := func(role doubt.Role, columns ...int) {
		for _, i := range present(columns...) {
			roles[l.columns[i]] = role.Words
		}
	}
	give(timeRole, l.allTimes...)
	give(clockRole, l.startClock, l.period)
	give(endRole, l.end, l.endClock)
	give(meterRole, l.ids...)
	give(typeRole, l.categories...)
	give(unitRole, l.units...)
	give(qualityRole, l.quality)
	for _, v := range l.values {
		switch {
		case v.isExplained:
			continue
		case v.direction == intervals.Export:
			give(exportRole, v.index)
		default:
			give(energyRole, v.index)
		}
		give(openingRole, v.opening-1)
	}
	return roles
}

// pinned returns the options with a flag for each role that the cells of the next file could change.
func (l *layout) pinned(o intervals.Options) intervals.Options {
	o.EnergyColumns = nil
	for _, v := range l.values {
		if !v.isExplained && v.length == 0 { // The titles alone show the columns of a day.
			o.EnergyColumns = append(o.EnergyColumns, l.columns[v.index].ref())
		}
	}
	pin := func(option *string, columns ...int) {
		if columns = present(columns...); len(columns) == 1 {
			*option = l.columns[columns[0]].ref()
		}
	}
	pin(&o.MeterColumn, l.ids...)
	pin(&o.TypeColumn, l.categories...)
	pin(&o.UnitColumn, l.units...)
	hasFlags := l.start != none && len(l.calendar) == 0 && l.hourPart.column == none && (l.end == none || l.endClock == none)
	if hasFlags { // Other forms of times are found by their titles.
		pin(&o.TimeColumn, l.start)
		pin(&o.ClockColumn, l.startClock, l.period)
		pin(&o.EndColumn, l.end, l.endClock)
	}
	return o
}

// forms returns the form of each column with numbers that matter.
func (c *collector) forms(groups []*group) (list []intervals.Form) {
	l := c.layout
	rows := l.rowsDirection()
	counts := map[int]bool{}
	byColumn := map[int][]*group{}
	for _, g := range groups {
		byColumn[g.column] = append(byColumn[g.column], g)
	}
	for i, v := range l.values {
		if v.isExplained {
			continue
		}
		counts[v.index] = true
		f := intervals.Form{Column: l.columns[v.index].number, Direction: v.direction, Naming: v.naming}
		if v.opening > 0 {
			f.Opening = l.columns[v.opening-1].number
		}
		if own := byColumn[i]; len(own) == 1 && !own[0].figures.IsZero() { // Rows of several types have no one form.
			g := own[0]
			f.Values, f.Unit, f.Negative, f.Usual = g.kind, cmp.Or(g.unit.name, intervals.KWh), g.negative, g.size(g.kind)
			f.Rows = rows
		}
		list = append(list, f)
	}
	for i, column := range l.columns {
		if !counts[i] && !l.isUsed(i) && column.hasNumbers() && !column.isIdle() {
			isPart := slices.ContainsFunc(c.shares, func(s share) bool { return s.column == i })
			list = append(list, intervals.Form{Column: column.number, Values: intervals.NoEnergy, IsPart: isPart})
		}
	}
	return list
}

// assumptions returns the decisions about the values and the times.
func (c *collector) assumptions(groups []*group) (list []doubt.Assumption) {
	add := func(subject, flag string, values []string, choices ...string) {
		slices.Sort(values)
		if value := strings.Trim(strings.Join(slices.Compact(values), ", "), ", "); value != "" {
			list = append(list, doubt.Assumption{Subject: subject, Flag: flag, Value: value, Choices: choices})
		}
	}
	var kinds, stated, assumed, negatives []string
	for _, g := range groups {
		kinds = append(kinds, string(g.kind))
		if unit := string(cmp.Or(g.unit.name, intervals.KWh)); c.layout.statesUnit(c.layout.values[g.column]) {
			stated = append(stated, unit)
		} else {
			assumed = append(assumed, unit)
		}
		if g.figures.Lowest < 0 {
			negatives = append(negatives, string(g.negative))
		}
	}
	s := c.b.Summary()
	add("values of each interval, or a register", "values", kinds, "interval", "register")
	add("unit, as the file states it", "unit", stated)
	add("unit", "unit", assumed, "kwh", "wh", "mwh", "kw", "w")
	add("values below zero", "negative", negatives, "export", "zero")
	add("decimal mark", "decimal", []string{string(s.Understood.Decimal)}, "point", "comma")
	add("order of dates", "dates", []string{string(s.Understood.Dates)}, "day-first", "month-first", "year-first")
	if !c.layout.hasEnds() {
		add("place of a time in its interval", "labels", []string{string(s.Understood.Labels)}, "start", "end")
	}
	if s.Zone != nil {
		add("time zone (--tz)", "tz", []string{s.Zone.String()})
	}
	return list
}
