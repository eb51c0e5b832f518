package portalcsv

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// group is the streams of one column in one unit. They share all decisions.
type group struct {
	column  int
	unit    unit
	streams []*stream
	traits
	isType bool // the traits are those of a type of rows, see explainTypes

	figures          evidence.Figures
	signs            signs
	step             int64
	power, highPower int64 // see usualPowers
	shape            evidence.Shape
	compared         evidence.Column // see numbers

	reason     string // why it does not count, if other groups explain it
	explains   bool   // it explains another group
	isAddend   bool   // another group has its sum with others
	suspicions []suspicion

	kind     intervals.Kind
	restarts bool // registers that begin at zero every day or month
	negative intervals.Negative
	large    bool // most values belong to a large site, or the user has confirmed them
}

// skipEntry reports a value that is not used.
func (c *collector) skipEntry(s *stream, e entry, reason error) error {
	c.b.BeginPart(c.parts[e.part].Name)
	return c.b.SkipEnergy(int(e.line), c.nameOf(s), e.number.WithUnit(s.unit.kind == powerUnit), reason)
}

// emit decides the kind of each column's values and passes them to the builder. It returns the groups that count.
func (c *collector) emit() ([]*group, error) {
	for _, i := range c.layout.ignored {
		if err := c.b.Ignore(c.layout.names[i.index], i.reason, c.layout.columns[i.index].numbers); err != nil {
			return nil, err
		}
	}
	if err := c.joinParts(); err != nil {
		return nil, err
	}
	if err := c.mergeCategories(); err != nil {
		return nil, err
	}
	if err := c.checkKeys(); err != nil {
		return nil, err
	}
	if err := c.placeAll(); err != nil {
		return nil, err
	}
	groups, err := c.decide()
	if err != nil {
		return nil, err
	}
	given := c.b.Options().Interval > 0
	step := cmp.Or(c.b.Options().Interval.Milliseconds(), stepOf(c.streams))
	c.b.SetInterval(time.Duration(step) * time.Millisecond)
	atEnd := c.labelsAtEnd(step)
	c.b.Summary().Understood.Labels = intervals.LabelStart
	if atEnd {
		c.b.Summary().Understood.Labels = intervals.LabelEnd
	}
	for _, g := range groups {
		for _, s := range g.streams {
			e := emitter{c: c, group: g, stream: s, step: step, given: given, atEnd: atEnd}
			if err := e.emit(); err != nil {
				return nil, err
			}
			s.entries = nil // The builder has them now.
		}
	}
	return groups, nil
}

// isNumbered reports whether labels such as 24:00 or numbers stand for the intervals of a day.
func (c *collector) isNumbered() bool {
	l := c.layout
	return c.lateMidnights || l.numberedLength() > 0 || slices.ContainsFunc(l.timeColumns(), func(i int) bool { return l.columns[i].latest >= 24*time.Hour })
}

// numberedLength returns the length of intervals that have a number or a column within their day, or 0.
func (l *layout) numberedLength() time.Duration {
	if l.period != none || len(l.values) == 0 {
		return l.periodLength
	}
	return l.values[0].length
}

// labelsAtEnd reports whether times without an end of their own stand at the end of their
// interval: by the options, the name of the column, a label of 24:00, or a file that begins one
// interval after midnight and ends at midnight.
func (c *collector) labelsAtEnd(step int64) bool {
	l, o := c.layout, c.b.Options()
	switch {
	case o.Labels != "":
		return o.Labels == intervals.LabelEnd
	case l.start == none && l.end != none:
		return true
	case l.numberedLength() > 0 || l.isPositional():
		return false
	case c.isNumbered():
		return true
	case step > 20*dayMs && c.finest != wholeMonth && l.columns[l.start].label.is(topicIssued) && l.columns[l.start].label.has("date"):
		return true // A bill follows its period.
	}
	zone := cmp.Or(l.clocks(), time.UTC)
	clockOf := func(ms int64) int64 {
		at := time.UnixMilli(ms).In(zone)
		return int64(at.Hour())*hourMs + int64(at.Minute())*60_000 + int64(at.Second())*1000
	}
	all := 0
	for _, s := range c.streams {
		if n := len(s.entries); n > 1 && step < dayMs-hourMs {
			// A file in UTC has whole days of its own, which begin at another time of the zone.
			first := clockOf(s.entries[0].label())
			if s.entries[0].clock == 0 || first != step && first != s.entries[1].label()-s.entries[0].label() || clockOf(s.entries[n-1].label()) != 0 {
				return false
			}
			all++
		}
	}
	return all > 0
}

// mergeCategories joins the streams of a meter whose categories never have values at the same
// time. Such categories are tariffs, not registers.
func (c *collector) mergeCategories() (err error) {
	type key struct {
		id     string
		column int
		unit   intervals.Unit
	}
	left := map[*stream]bool{}
	for _, list := range groupBy(c.streams, func(s *stream) key { return key{s.id, s.column, s.unit.name} }) {
		switch {
		case len(list) > 1 && overlap(list):
			if list, err = c.dropRepeated(list); err != nil {
				return err
			}
		case len(list) == 1 || !slices.ContainsFunc(list, c.standsApart):
			list[0].category = ""
			list = []*stream{joined(list)}
		}
		for _, s := range list {
			left[s] = true
		}
	}
	c.streams = slices.DeleteFunc(c.streams, func(s *stream) bool { return !left[s] })
	return nil
}

// standsApart reports whether a category is no tariff: it is energy into the grid, or a title that names a meter.
func (c *collector) standsApart(s *stream) bool {
	return s.direction == intervals.Export || len(c.layout.categories) == 0 && newLabel(s.category).is(topicMeter)
}

// overlap reports whether streams have many values at the same times. A few are normal on the
// day when clocks go back.
func overlap(list []*stream) bool {
	seen := map[int64]*stream{}
	same, all := 0, 0
	for _, s := range list {
		for _, e := range s.entries {
			if other := seen[e.label()]; other != nil && other != s {
				same++
			}
			seen[e.label()] = s
			all++
		}
	}
	return same*50 > all
}

// decide groups the streams, and returns the groups that count, each with its kind.
func (c *collector) decide() (groups []*group, err error) {
	type key struct {
		column int
		unit   intervals.Unit
	}
	for _, list := range groupBy(c.streams, func(s *stream) key { return key{s.column, s.unit.name} }) {
		s := list[0]
		groups = append(groups, &group{column: s.column, unit: s.unit, streams: list, traits: c.traitsOf(s.column)})
	}
	c.measure(groups)
	if err := c.settleOpen(groups); err != nil {
		return nil, err
	}
	if groups, err = c.explain(groups); err != nil {
		return nil, err
	}
	if err := c.checkShares(groups); err != nil {
		return nil, err
	}
	c.renameValues(groups)
	followOthers(groups)
	if err := c.explainMeters(groups); err != nil {
		return nil, err
	}
	if groups, err = c.explainRows(groups); err != nil {
		return nil, err
	}
	if err := c.checkAlternatives(groups); err != nil {
		return nil, err
	}
	c.streams = nil
	for _, g := range groups {
		if err := c.decideKind(g); err != nil {
			return nil, err
		}
		if err := c.checkConfirmed(g); err != nil {
			return nil, err
		}
		if g.negative, err = c.negativeOf(g, c.directionOf(g.streams[0])); err != nil {
			return nil, err
		}
		c.streams = append(c.streams, g.streams...)
	}
	c.noteFlatRate(groups)
	return groups, nil
}

// renameValues gives the plain name of each meter to the first column that still counts.
func (c *collector) renameValues(groups []*group) {
	explained := map[int]bool{}
	for _, s := range c.streams {
		explained[s.column] = true
	}
	for _, g := range groups {
		delete(explained, g.column)
	}
	for column := range explained {
		c.layout.values[column].isExplained = true
	}
	c.layout.nameValues(c.b.Options())
}

// directionOf returns the flow of a stream: that of its category, else that of its column.
func (c *collector) directionOf(s *stream) intervals.Direction {
	return cmp.Or(s.direction, c.layout.values[s.column].direction)
}

// nameOf returns the name of the meter of a stream.
func (c *collector) nameOf(s *stream) string {
	v := c.layout.values[s.column]
	return nameBy(v.naming, s, v)
}

// formerNameOf returns the name that a stream had while the columns that were left out still took the plain names, or "".
func (c *collector) formerNameOf(s *stream) string {
	v := c.layout.values[s.column]
	if s.id == "" || v.naming == intervals.ByTitle || v.length > 0 {
		return ""
	}
	for i, before := range c.layout.columns[:v.index] {
		if !c.layout.isUsed(i) && before.mayHaveEnergy() {
			return nameBy(intervals.ByTitle, s, v)
		}
	}
	return ""
}

func nameBy(naming intervals.Naming, s *stream, v valueColumn) string {
	name := s.id
	switch {
	case name == "" && s.category != "" && naming == intervals.OnlyColumn:
		return shortName(s.category, v.index)
	case name == "" && v.length > 0: // The column has a time as its name.
		name = "meter"
		if s.column > 0 {
			name += "-" + string(v.direction)
		}
	case name == "":
		name = shortName(cmp.Or(v.name, "meter"), v.index)
	case v.suffixBy(naming) != "":
		name += "-" + shortName(v.suffixBy(naming)[1:], v.index)
	}
	if s.category != "" {
		name += "/" + shortName(s.category, v.index)
	}
	return name
}

// maxName is the length of a column's name that leaves room for a suffix in an id.
const maxName = 54

// shortName returns the name or category of a column so that it can be part of an id. The number
// of the column keeps cut names apart.
func shortName(name string, column int) string {
	name = spellSigns(name)
	if runes := []rune(name); len(runes) > maxName {
		return fmt.Sprintf("%s %d", string(runes[:maxName]), column+1)
	}
	return name
}
