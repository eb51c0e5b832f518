package portalcsv

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// none marks a role that no column has.
const none = -1

// present returns the columns without those that are none.
func present(columns ...int) []int {
	return slices.DeleteFunc(columns, func(i int) bool { return i == none })
}

// layout assigns a role to the columns of a table.
type layout struct {
	columns []*column
	names   []string
	// nameless marks a file without a header. Its names only number the columns.
	nameless bool
	unnamed  bool // numbers behind the last name of the header

	// start and end have the date of an interval, and its time of day unless startClock and
	// endClock have that.
	start, startClock, end, endClock int
	// calendar has the columns with the parts of a date, if no column has a whole one.
	calendar []int
	// stamp is the form of times that are plain numbers.
	stamp int
	// period has the number of the interval within its day, from 0 or 1.
	period       int
	periodFirst  int // 0 or 1
	hourPart     hourPart
	periodLength time.Duration
	otherTimes   []int // that are not read
	allTimes     []int // all columns with a part of a time

	ids          []int  // together they name the meter
	meter        string // its number above the header, if no column names it
	categories   []int  // they may distinguish several registers of a meter
	units        []int  // their texts are units
	hasUnitLabel bool   // a line above the header is such as "Unit: kWh"
	strangeUnits int    // it is called Unit, and has none
	typed        int    // its texts name units among other words
	quality      int
	values       []valueColumn
	directions   map[intervals.Direction]int // of the values
	ignored      []ignoredColumn
	ignoredRows  rowFilter
	hasUnknown   bool // a column is ignored only because its title is unknown

	zone       *time.Location // of the file, if given
	fixed      *time.Location // of the clocks in the file, if it names an offset
	winterName string         // of the clocks in the file
}

// ignoredColumn is a column of numbers that are not energy.
type ignoredColumn struct {
	index  int
	reason string
}

// rowFilter selects the rows whose cell in a column matches a pattern. The zero value selects none.
type rowFilter struct {
	column  int
	pattern string
}

func (f rowFilter) matches(cells []string) bool {
	if f.pattern == "" {
		return false
	}
	matches, _ := path.Match(f.pattern, strings.TrimSpace(cellAt(cells, f.column))) // a wrong pattern matches nothing
	return matches
}

func newLayout(columns []*column) *layout {
	l := &layout{columns: columns, start: none, startClock: none, end: none, endClock: none, period: none, hourPart: hourPart{column: none}, typed: none, quality: none}
	for _, c := range columns {
		l.names = append(l.names, c.name)
	}
	return l
}

// findLayout assigns the roles by the given options, then by the names and contents of the
// columns.
func findLayout(columns []*column, t *table, o intervals.Options) (*layout, error) {
	l := newLayout(columns)
	l.zone, l.nameless, l.unnamed = o.TZ, t.nameless, t.unnamed
	if err := checkOptions(o); err != nil {
		return nil, err
	}
	if err := l.findTimes(o); err != nil {
		return nil, err
	}
	l.allTimes = slices.Concat(l.timeColumns(), l.calendar, present(l.hourPart.column))
	l.findZone(t.before)
	if err := l.findKeys(o); err != nil {
		return nil, err
	}
	if name, pattern, is := strings.Cut(o.IgnoredRows, "="); is {
		at, err := l.find(name, "ignore-rows")
		if err != nil {
			return nil, err
		}
		l.ignoredRows = rowFilter{at, pattern}
	}
	if len(o.MeterColumns) == 0 {
		l.meter = meterAbove(t.before)
	}
	above, hasLabel := unitAbove(t.before)
	l.hasUnitLabel = hasLabel
	return l, l.findValues(o, above)
}

// checkOptions rejects options that exclude each other.
func checkOptions(o intervals.Options) error {
	switch {
	case o.Layout == intervals.Long && len(o.MeterColumns) > 0:
		return fmt.Errorf("the file has one value per row: use --meter-column instead of --meter-columns")
	case o.Layout == intervals.Long && !o.Start.IsZero():
		return fmt.Errorf("the file has one value per row: --start cannot replace its time column")
	case o.Layout == intervals.Wide && o.MeterColumn != "":
		return fmt.Errorf("the file has one column per meter: name the columns with --meter-columns, and no meter column")
	case len(o.MeterColumns) > 0 && o.ValueColumn != "":
		return fmt.Errorf("--value-column and --meter-columns exclude each other: give one of them")
	case o.OpeningColumn != "" && o.ValueColumn == "" && len(o.EnergyColumns) != 1:
		return fmt.Errorf("--opening-column needs --value-column, which names the reading at the end")
	}
	return nil
}

// find returns the index of the column that an option names, without regard to letter case, or
// to a unit in brackets. A number that is no title counts the columns of the file.
func (l *layout) find(name, kind string) (int, error) {
	for _, same := range []func(string) bool{
		func(other string) bool { return other == name },
		func(other string) bool {
			return cell.Fold(strings.TrimSpace(other)) == cell.Fold(strings.TrimSpace(name))
		},
		func(other string) bool { return cell.Fold(withoutUnit(other)) == cell.Fold(withoutUnit(name)) },
	} {
		if at := slices.IndexFunc(l.names, same); at >= 0 {
			return at, nil
		}
	}
	if number, err := strconv.Atoi(strings.TrimPrefix(name, "column ")); err == nil {
		if at := slices.IndexFunc(l.columns, func(c *column) bool { return c.number == number }); at >= 0 {
			return at, nil
		}
	}
	return none, fmt.Errorf("no %s column %q in the header %s", kind, name, quoteNames(l.names))
}

// withoutUnit removes a unit in brackets from the end of a name.
func withoutUnit(name string) string {
	at := strings.LastIndexAny(name, "([")
	if at > 0 && unitOf(name[at:]).kind != noUnit {
		return strings.TrimSpace(name[:at])
	}
	return name
}

// isUsed reports whether a column has a role that excludes others.
func (l *layout) isUsed(i int) bool {
	return i == l.start || i == l.startClock || i == l.end || i == l.endClock || i == l.period || i == l.hourPart.column || slices.Contains(l.units, i) || i == l.quality ||
		slices.Contains(l.calendar, i) || slices.Contains(l.ids, i) || slices.Contains(l.categories, i) || l.columns[i].hidden
}

// findKeys finds the columns that name the meter, its registers, units and the quality.
func (l *layout) findKeys(o intervals.Options) (err error) {
	if o.QualityColumn != "" {
		if l.quality, err = l.find(o.QualityColumn, "quality"); err != nil {
			return err
		}
	}
	if err := l.takeKeys(o); err != nil {
		return err
	}
	if o.MeterColumn != "" {
		id, err := l.find(o.MeterColumn, "meter")
		if err != nil {
			return err
		}
		l.ids = []int{id}
	} else if o.Layout != intervals.Wide && len(o.MeterColumns) == 0 && o.Start.IsZero() {
		l.findMeter()
	}
	if len(l.ids) == 0 && o.Layout == intervals.Long {
		return fmt.Errorf("cannot recognize the meter column in the header %s: name it with --meter-column", quoteNames(l.names))
	}
	for i, c := range l.columns {
		if c.hasMoments() && !l.isUsed(i) {
			l.otherTimes = append(l.otherTimes, i)
		}
		if l.isUsed(i) || c.hasMoments() || l.isNamed(i, o.ValueColumn, o.ExportColumn) || c.isConfirmedEnergy() || c.texts+c.numbers == 0 {
			continue
		}
		switch {
		case c.hasUnits() && o.UnitColumn == "":
			l.units = append(l.units, i)
		case c.texts > 0 && !c.many && c.hasDirections(), c.texts > c.numbers && !c.many && (len(c.values) > 1 || c.namesGas()) && c.label.is(topicCategory) && !c.label.is(topicQuality):
			l.categories = append(l.categories, i)
		case l.quality == none && c.label.is(topicQuality) && (c.texts > 0 || c.isWhole()) && headerUnit(c.name).kind == noUnit && !c.many:
			l.quality = i
		}
	}
	l.strangeUnits = slices.IndexFunc(l.columns, func(c *column) bool {
		return c.isCalledUnit() && !c.hasUnits() && (len(l.ids) == 0 || c != l.columns[l.ids[0]])
	})
	l.typed = slices.IndexFunc(l.columns, (*column).namesUnits)
	return nil
}

// takeKeys gives the columns of units and of types the roles that the options name.
func (l *layout) takeKeys(o intervals.Options) error {
	if o.UnitColumn != "" {
		at, err := l.find(o.UnitColumn, "unit")
		if err != nil {
			return err
		}
		l.units = []int{at}
	}
	if o.TypeColumn != "" {
		at, err := l.find(o.TypeColumn, "type")
		if err != nil {
			return err
		}
		l.categories = []int{at}
	}
	return nil
}

// isNamed reports whether one of some options names a column.
func (l *layout) isNamed(i int, names ...string) bool {
	c := l.columns[i]
	return slices.ContainsFunc(names, func(name string) bool {
		return name != "" && (name == c.name || name == strconv.Itoa(c.number) && !slices.Contains(l.names, name))
	})
}

// hideColumns removes all facts about the columns that the options ignore, so that they get no role.
func hideColumns(columns []*column, o intervals.Options) error {
	if len(o.IgnoredColumns) == 0 {
		return nil
	}
	l := newLayout(columns)
	for _, name := range o.IgnoredColumns {
		at, err := l.find(name, "ignored")
		if err != nil {
			return err
		}
		*columns[at] = column{name: columns[at].name, number: columns[at].number, hidden: true}
	}
	return nil
}

// hasUnits reports whether a column has the units of values: its title says so and it has one, or all its texts are
// units, and one of them is of energy, power or a volume. The marks A and W of a quality are no units.
func (c *column) hasUnits() bool {
	known, measures := 0, false
	for text := range c.values {
		if u := unitOf(text); u.kind != noUnit {
			known, measures = known+1, measures || u.kind != otherUnit || u.reason == volume && len(text) > 1
		}
	}
	return c.numbers == 0 && known > 0 && (c.isCalledUnit() || measures && known == len(c.values) && !c.label.is(topicQuality))
}

// isCalledUnit reports whether a title is Unit, Unit 2 or Unit of measure, and not that of a number or a price.
func (c *column) isCalledUnit() bool {
	words := c.label.words
	return len(words) > 0 && topicUnit.has(words[0]) && c.texts > c.numbers && (len(words) == 1 || words[1] == "of" || isSeries(words[1]))
}

// namesGas reports whether a type of rows is gas.
func (c *column) namesGas() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c.values)), func(text string) bool { return newLabel(text).is(topicGas) })
}

// hasDirections reports whether the texts of a column distinguish directions, as in
// "Afname Dag" and "Injectie Dag".
func (c *column) hasDirections() bool {
	if len(c.values) < 2 {
		return false
	}
	for text := range c.values {
		if categoryOf(text).direction == "" && !newLabel(text).is(topicProduction) {
			return false
		}
	}
	return true
}

// usualIDs are names of the column with the meter, the most certain first.
var usualIDs = []string{"meter", "meter_id", "customer_id", "customer", "nmi", "household", "household_id", "site_id", "lclid"}

// findMeter selects the column that names the meter: one with a usual name, else the one with
// the most different values.
func (l *layout) findMeter() {
	best, most := none, 0
	for _, name := range usualIDs {
		if at := slices.IndexFunc(l.names, func(other string) bool { return strings.EqualFold(other, name) }); at >= 0 && !l.isUsed(at) && l.columns[at].canName() {
			best, most = at, l.columns[at].variety()
			break
		}
	}
	if best != none && !l.columns[best].label.has("site") { // A site may have several meters.
		l.ids = []int{best}
		return
	}
	for i, c := range l.columns {
		if l.isUsed(i) || c.isConfirmedEnergy() || !l.hasNumbersBeside(i) || !c.label.is(topicMeter) || !c.canName() || c.label.is(topicQuality) || c.label.is(topicRegister) || c.hasDirections() {
			continue
		}
		if c.variety() > most {
			best, most = i, c.variety()
		}
	}
	if best != none {
		l.ids = []int{best}
	}
}

// hasNumbersBeside reports whether another column can have the values.
func (l *layout) hasNumbersBeside(i int) bool {
	for j, c := range l.columns {
		if j != i && !l.isUsed(j) && c.hasNumbers() && !slices.Contains(calendarNames, strings.ToLower(c.name)) {
			return true
		}
	}
	return i != none && l.columns[i].texts > 0
}

// canName reports whether the values of a column can be the names of meters.
func (c *column) canName() bool {
	return c.texts+c.numbers > 0 && !c.hasMoments() && (c.texts > 0 || c.numbers == c.marks.whole+c.marks.zeros) && headerUnit(c.name).kind == noUnit
}
