package claimfile

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portals"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// headersOf returns the titles by which the mapping of a sheet is found. They are the same in each month.
func (c calendar) headersOf(titles []string) (headers []string) {
	isDay := func(title string) bool { return cell.IsDay(title) || dayNumber.MatchString(title) }
	if others := slices.DeleteFunc(slices.Clone(titles), isDay); len(titles)-len(others) >= shortestMonth {
		titles = append(others, "(a column for each day)")
	}
	for _, title := range titles {
		headers = append(headers, c.inAnyMonth(title))
	}
	return headers
}

// inAnyMonth returns a title without its day, or with the distance of its month from that of the claim.
func (c calendar) inAnyMonth(title string) string {
	if months, words := c.mentions(title); len(months) > 0 {
		return fmt.Sprintf("%s (month %+d)", strings.Join(words, " "), int(months[0])-int(c.expected))
	}
	return dayInText.ReplaceAllString(title, "(a day)")
}

// byNumbers names the columns whose titles change each month by their numbers.
func (g *grid) byNumbers(mapping []doubt.Flag) {
	for i, f := range mapping {
		if at := g.PlaceOf(f.Value); f.NamesColumn() && at >= 0 && g.inAnyMonth(g.Titles[at]) != g.Titles[at] {
			mapping[i].Value = strconv.Itoa(g.Places[at] + 1)
		}
	}
}

// takeMapping completes the options by the mapping for some headers, and returns its lines.
func (r *reader) takeMapping(headers []string) (lines []doubt.Flag, err error) {
	if r.find == nil {
		return nil, nil
	}
	if lines, err = r.find(headers); err != nil || lines == nil {
		return nil, err
	}
	mapping, err := portals.ParseMapping(portals.WithoutOverruled(lines, r.Options, headers))
	if err != nil {
		return nil, err
	}
	r.Options.Answer(mapping)
	r.takeOptions()
	if added := doubt.ValueOf(lines, "add-column"); added != "" && len(r.Options.Claim.AddedColumns) == 0 {
		r.note("warning: the mapping adds the column %q, but a flag overrules that. Omit the flag to claim it too.", added)
	}
	return lines, nil
}

// The roles that a person can give to a column of a sheet.
var (
	meterRole   = doubt.Only("meter", "meter-column")
	usedRole    = valueRole("energy", intervals.IntervalEnergy)
	counterRole = valueRole("counter at the end", intervals.RegisterValue)
	openingRole = doubt.Only("counter at the start", "opening-column")
	addedRole   = doubt.Role{Words: "added to the values", Sets: []doubt.Flag{{Name: "add-column"}}, Extends: []string{"value-column", "add-column"}}
	factorRole  = doubt.Only("factor", "factor-column")
	dateRole    = doubt.Only("date", "time-column")
	unitRole    = doubt.Only("unit", "unit-column")
	statusRole  = doubt.Only("status", "quality-column")
	ignoredRole = doubt.Several("not read", "ignore-column")

	screenRoles = []doubt.Role{meterRole, usedRole, counterRole, openingRole, addedRole, factorRole, dateRole, unitRole, statusRole, ignoredRole}
)

func valueRole(words string, kind intervals.Kind) doubt.Role {
	role := doubt.Only(words, "value-column", "values", "form")
	role.Sets = append(role.Sets, doubt.Flag{Name: "values", Value: string(kind)})
	return role
}

// layout describes how the sheet was read, and returns the mapping that reads the next one in the same way.
func (s *sheet) layout() doubt.Layout {
	l := doubt.Layout{Headers: s.headers, Roles: screenRoles, IsKnown: s.hasDocumentedTitles()}
	roles := s.roles()
	for _, c := range s.columns {
		number := strconv.Itoa(s.Places[c.place] + 1)
		l.Columns = append(l.Columns, doubt.Column{
			Title: cmp.Or(c.title, "column "+number), Names: []string{c.flag, number}, Role: cmp.Or(roles[c], ignoredRole.Words),
			Samples: doubt.Samples(len(s.Rows), func(row int) string { return c.of(s.Rows[row]) }),
		})
	}
	if c := s.firstValues(); c != nil && !s.statesUnit(c) {
		name := cmp.Or(string(s.Options.Unit), cell.Fold(s.commonUnit))
		l.Assumed = append(l.Assumed, doubt.Assumption{Subject: "unit", Value: name, Flag: "unit", Choices: []string{"kwh", "wh", "mwh"}})
	}
	if s.days != nil {
		l.Assumed = append(l.Assumed, doubt.Assumption{
			Subject: "energy of each day, or a register", Value: string(s.kind()), Flag: "values", Choices: []string{"interval", "register"},
		})
	}
	l.Mapping, l.Unsaved = portals.NewMapping(s.pinned(), s.file.Summary, true)
	s.byNumbers(l.Mapping)
	if c := s.onlyValues(); c != nil {
		asEnergy, asCounter := s.sizes(c)
		form := intervals.Form{Values: s.kind(), Usual: asEnergy}
		if form.Values == intervals.RegisterValue {
			form.Usual = asCounter
		}
		l.Mapping = append(l.Mapping, form.Line())
	}
	return l
}

func (s *sheet) hasDocumentedTitles() bool {
	isOwn := func(c *column) bool { return !c.documented && c != s.connections }
	return meterTitle.Has(s.meter.title) && s.factor == nil && !slices.ContainsFunc(s.valueColumns(), isOwn)
}

func (s *sheet) roles() map[*column]string {
	roles := map[*column]string{s.connections: "connections", s.tariff: "tariff", s.includedFactor: "factor, included"}
	give := func(words string, columns ...*column) {
		for _, c := range columns {
			roles[c] = words
		}
	}
	for _, w := range s.witnesses {
		give("month", w.columns...)
	}
	for _, d := range s.days {
		give("values of a day", d.column)
	}
	give("part of the energy", s.parts...)
	give(statusRole.Words, s.statuses...)
	give(addedRole.Words, s.added...)
	give(meterRole.Words, s.meter)
	give(usedRole.Words, s.used)
	give(counterRole.Words, s.closing)
	give(openingRole.Words, s.opening)
	give(factorRole.Words, s.factor)
	give(dateRole.Words, s.date)
	give(unitRole.Words, s.unit)
	return roles
}

// pinned returns the options with a flag for each role that the cells of the next sheet could change. A column with one
// number in all rows stays open, because it has shown nothing yet. So do a sum and its parts, which must agree again.
func (s *sheet) pinned() intervals.Options {
	o := s.Options
	o.MeterColumn = s.meter.flag
	if c := s.onlyValues(); c != nil {
		o.Values = s.kind()
		isOpen := !c.documented || c.kind == someEnergy
		if isOpen && s.days == nil && s.parts == nil {
			o.ValueColumn = c.flag
		}
	}
	if o.ValueColumn != "" && s.closing != nil && s.opening != nil {
		o.OpeningColumn = s.opening.flag
	}
	for _, c := range s.free(func(c *column) bool { return c.hasNumbers() && len(c.distinct()) > 1 && !c.documented }) {
		if !slices.Contains(s.parts, c) {
			o.IgnoredColumns = append(slices.Clip(o.IgnoredColumns), c.flag)
		}
	}
	return o
}

func (s *sheet) firstValues() *column {
	if s.days != nil {
		return s.days[0].column
	}
	return cmp.Or(s.used, s.closing)
}

// onlyValues returns the column that alone gives the units, or nil. The first one stands for the columns of days.
func (s *sheet) onlyValues() *column {
	if s.used != nil && s.closing != nil {
		return nil
	}
	return s.firstValues()
}

func (s *sheet) kind() intervals.Kind {
	if s.daysAreCounters || s.used == nil && s.closing != nil {
		return intervals.RegisterValue
	}
	return intervals.IntervalEnergy
}

func (s *sheet) statesUnit(c *column) bool {
	return c.unit != "" || s.unit != nil || c.most(func(text string) bool { return unitIn(text) != "" })
}

// sizes returns the average Wh of a row if a column has energy, and if it has counters. The second is 0 if most of
// them would fall.
func (s *sheet) sizes(c *column) (asEnergy, asCounter int64) {
	var values, growth, rows, falls float64
	for i, at := range s.sample {
		start := s.startAt(i, c)
		if s.opening != nil && !math.IsNaN(s.opening.at(i)) {
			start = s.opening.at(i)
		}
		if math.IsNaN(c.at(i)) {
			continue
		}
		power, _ := unit.Power(cmp.Or(s.unitOf(c, s.Rows[at]), unit.KWh), "Wh")
		values += c.at(i) * math.Pow10(power)
		growth += max(0, c.at(i)-start) * math.Pow10(power)
		rows++
		if c.at(i) < start-noise {
			falls++
		}
	}
	if 2*falls >= rows {
		growth = 0
	}
	const largest = 1e15
	return int64(min(values/max(rows, 1), largest)), int64(min(growth/max(rows, 1), largest))
}

// checkConfirmed returns a question if the values are of another kind, or in another unit, than the confirmed ones.
func (s *sheet) checkConfirmed() error {
	c := s.onlyValues()
	if c == nil || len(s.Options.Forms) != 1 {
		return nil
	}
	form := s.Options.Forms[0]
	own, other := s.sizes(c)
	confirmed, found := "energy", "counters"
	if s.kind() == intervals.RegisterValue {
		own, other = other, own
		confirmed, found = found, confirmed
	}
	if !s.Options.HasFlag("values") && s.contradicts(form, c, own, other) {
		return doubt.Ask(fmt.Sprintf("the mapping has %s in the column %s, but its values look like %s", confirmed, c, found),
			doubt.With("values", string(intervals.IntervalEnergy)), doubt.With("values", string(intervals.RegisterValue)))
	}
	if !s.Options.HasFlag("unit") && !s.statesUnit(c) && form.IsOutOfScale(own) {
		problem := fmt.Sprintf("the values of the column %s would be about %d Wh, and were %d Wh when the mapping was confirmed", c, own, form.Usual)
		return doubt.Ask(problem, doubt.With("unit", "kwh"), doubt.With("unit", "wh"), doubt.With("unit", "mwh"))
	}
	return nil
}

// contradicts reports whether the other kind of values suits a column better than the confirmed one. own and other are
// its sizes under both.
func (s *sheet) contradicts(form intervals.Form, c *column, own, other int64) bool {
	days := s.days
	if days == nil && s.date != nil && s.opening == nil {
		days = []dayColumn{{column: c}}
	}
	if days != nil {
		notes := s.file.Notes
		found, unclear := s.kindOfDays(days)
		s.file.Notes = notes
		if unclear != nil {
			return s.kind() == intervals.IntervalEnergy && form.IsExceededBy(own)
		}
		if found != "" {
			return found != s.kind()
		}
	}
	if other == 0 || own == other {
		return false
	}
	room := 1.0
	if s.kind() == intervals.IntervalEnergy { // Counters that pass for energy are paid again, so a near miss is enough.
		if form.IsExceededBy(own) {
			return true
		}
		room = 1.5
	}
	return form.Resembles(other) && form.Distance(other) < room*form.Distance(own) && s.areAllCounters(c)
}

// areAllCounters reports whether no value of a column is below the cluster's register.
func (s *sheet) areAllCounters(c *column) bool {
	return s.share(func(i int) bool { return c.at(i) >= s.startAt(i, c)-noise }, c) == 1
}
