package portalcsv

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	tables "github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// Part is one CSV file, or one of several in an archive. Its content is read more than once,
// because the whole file decides the meaning of each row.
type Part struct {
	Name  string // within an archive; empty for a single file
	Title string // of a sheet among several; it may name a direction
	Open  func() (io.ReadCloser, error)
	// Each line from firstLine on has become several, if the file had one column per interval.
	firstLine, several int
}

// readTables passes the values of tables with the same columns to the builder. They count as one
// file. If there are several such files, their intervals may differ in length.
func readTables(b *intervals.Builder, tables []*table, several bool) error {
	isShipped, err := takeFormats(b, tables[0])
	if err != nil {
		return err
	}
	o := b.Options()
	all, err := survey(tables)
	if err != nil {
		return err
	}
	if err := hideColumns(all, o); err != nil {
		return err
	}
	attachForms(all, o)
	if !tables[0].nameless {
		b.Summary().Titles = newLayout(all).names
	}
	from, to, err := chooseTable(all, o)
	if err != nil {
		return err
	}
	columns := all[from:to]
	var parts []Part
	for _, t := range tables {
		if parts = append(parts, t.part); len(columns) < len(all) {
			t.only(from, to)
		}
	}
	if !slices.ContainsFunc(columns, func(c *column) bool { return c.blank+c.numbers+c.moments+c.texts > 0 }) {
		return errors.New("no value in the file: it has a header, but no rows")
	}
	l, err := findLayout(columns, tables[0], o)
	if err != nil {
		return err
	}
	c := &collector{
		b: b, layout: l, parts: parts, several: several, limit: b.Options().Limit,
		shares: l.findShares(), byKey: map[streamKey]*stream{}, finest: severalDays, rows: map[string]int{},
		known: memo[category]{}, typeUnits: memo[unit]{}, qualities: memo[uint16]{}, times: memo[rowTimes]{},
	}
	if err := c.decideMark(tables[0].Separator); err != nil {
		return err
	}
	if err := c.decideDates(o, tables[0].dateHint()); err != nil {
		return err
	}
	for i, t := range tables {
		if err := c.read(t, i); err != nil {
			return inPart(t.part, err)
		}
	}
	c.summarize(tables[0])
	groups, err := c.emit()
	for _, beside := range slices.Concat(all[:from], all[to:]) {
		b.Summary().Columns = append(b.Summary().Columns, intervals.Column{Name: beside.name, Role: intervals.IgnoredRole})
	}
	b.Summary().Columns = append(b.Summary().Columns, l.roles(b.Summary().Ignored)...)
	if err != nil {
		return err
	}
	layout := c.layoutOf(tables[0], all, o, groups)
	layout.IsKnown = layout.IsKnown || isShipped
	b.Summary().Layouts = append(b.Summary().Layouts, layout)
	return nil
}

func inPart(part Part, err error) error {
	if part.Name == "" {
		return err
	}
	return fmt.Errorf("%s in the archive: %w", part.Name, err)
}

// decideDates decides the order of day and month for all columns of dates together.
func (c *collector) decideDates(o intervals.Options, hint intervals.DateOrder) error {
	if yearFirst, err := c.hasYearFirst(o.Dates, hint); err != nil || yearFirst {
		c.order = intervals.YearFirst
		return err
	}
	if o.Dates == intervals.YearFirst { // Only short dates can have it.
		o.Dates = ""
	}
	if hint == intervals.YearFirst {
		hint = ""
	}
	l := c.layout
	var order intervals.DateOrder
	for _, i := range present(l.start, l.end) {
		if hint == "" && l.columns[i].order.firstBig != l.columns[i].order.secondBig {
			hint, _ = l.columns[i].order.decide(false) // One column shows the order of the other.
		}
	}
	for _, i := range present(l.start, l.end) {
		e := l.columns[i].order
		if e.swappable == 0 {
			continue
		}
		if e.firstBig > 0 && e.secondBig > 0 {
			return fmt.Errorf("the column %q mixes day/month and month/day: some dates have the day first, others the month; export the file again without opening it in a spreadsheet", l.names[i])
		}
		own, decided := e.decide(l.hasHours())
		switch {
		case o.Dates != "":
			if decided && own != o.Dates && e.firstMoved+e.secondMoved > 0 && len(o.Forms) > 0 && !o.HasFlag("dates") {
				problem := fmt.Sprintf("the mapping has dates %s, but those from %s on follow each other as %s", o.Dates, e.example, own)
				return doubt.Ask(problem, oneOf("dates", "day-first", "month-first")...)
			}
			if decided && own != o.Dates && e.firstBig+e.secondBig > 0 {
				return doubt.Ask(fmt.Sprintf("--dates is %s, but the file has dates such as %s", o.Dates, e.bigExample), doubt.With("dates", string(own)))
			}
			own = o.Dates
		case !decided && hint != "":
			own = hint
		case !decided && c.mark == intervals.DecimalComma && (!c.open || c.likely):
			own = intervals.DayFirst // No country writes 1,5 and the month first.
		case !decided && order == "":
			return doubt.Ask(fmt.Sprintf("dates such as %s may have the day or the month first", e.example), oneOf("dates", "day-first", "month-first")...)
		case !decided:
			continue
		}
		order = own
	}
	c.order = order
	return nil
}

// hasHours reports whether the rows have times of day, so that several rows belong to one date.
func (l *layout) hasHours() bool {
	return l.period != none || slices.ContainsFunc(l.timeColumns(), func(i int) bool { return l.columns[i].withClock > 0 })
}

// summarize records how the file was understood.
func (c *collector) summarize(t *table) {
	s := c.b.Summary()
	l := c.layout
	c.noteZone()
	s.Layout = intervals.Wide
	var decimal intervals.DecimalMark // empty if all numbers are whole
	if len(l.ids) > 0 {
		s.Layout, s.MeterColumn = intervals.Long, l.names[l.ids[0]]
	}
	if i := l.labelColumn(); i != none {
		s.TimeColumn = l.names[i]
	}
	for _, v := range l.values {
		s.ValueColumns = append(s.ValueColumns, l.names[v.index])
		if m := l.columns[v.index].marks; m.sure != [2]int{} || m.open != [2]int{} {
			decimal = c.mark
		}
	}
	s.Zone = cmp.Or(l.zone, c.zone, l.fixed)
	s.Understood = intervals.Understood{Encoding: t.text.Encoding, Dates: c.order, Decimal: decimal}
	s.Understood.Separator = tables.SeparatorName(t.Separator)
}
