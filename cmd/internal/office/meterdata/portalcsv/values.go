package portalcsv

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// valueColumn is a column with values to import.
type valueColumn struct {
	index       int
	name        string // of the column, without its unit
	unit        unit
	direction   intervals.Direction
	naming      intervals.Naming
	opening     int  // the number of the column with the reading before, from 1; 0 if there is none
	unitAt      int  // the column with the unit of each value, or none
	known       bool // its unit or name is one of energy
	doubtful    bool // it is unknown beside such columns, and counts only if it explains them
	tentative   bool // it is doubtful too, but is left out without a question
	isExplained bool // other columns have its energy, so it does not count
	assumed     bool // its unit is that of the lines above the header, or kWh
	hasOwnUnit  bool // its title or its cells state one
	// after is the start of the interval within the day, if each row has a whole day.
	after  time.Duration
	length time.Duration
	series int // index of the first column of the same day
}

// findValues selects the columns with energy: those that the options name, else by their names
// and units.
func (l *layout) findValues(o intervals.Options, above []unit) (err error) {
	explicit, err := l.namedValues(o)
	if err != nil {
		return err
	}
	chosen := explicit
	isDay := false
	if o.ValueColumn == "" && o.ExportColumn == "" && !l.unnamed {
		if isDay, err = l.findDayColumns(explicit); err != nil {
			return err
		}
	}
	if isDay {
		chosen = l.values
	} else if len(chosen) == 0 {
		if l.unnamed {
			return l.askValueColumn("the rows have more numbers than the header has names; if they are the decimals of 0,5, export the file with semicolons")
		}
		if chosen, err = l.recognizeValues(); err != nil {
			return err
		}
	}
	if len(o.EnergyColumns) > 0 && !isDay {
		if err := l.ignoreOthers(chosen, o); err != nil {
			return err
		}
	}
	isNamed := o.ValueColumn != "" || o.ExportColumn != "" || len(o.MeterColumns) > 0
	l.values, l.directions = chosen, map[intervals.Direction]int{}
	for i := range l.values {
		if err := l.setUnit(&l.values[i], o, above, isNamed); err != nil {
			return err
		}
	}
	for _, v := range chosen {
		l.directions[v.direction]++
	}
	l.nameValues(o)
	return nil
}

// namedValues returns the columns that the options name.
func (l *layout) namedValues(o intervals.Options) (list []valueColumn, err error) {
	if list, err = l.energyColumns(o); err != nil {
		return nil, err
	}
	if len(list) > 0 { // They include the columns of the other flags.
		o.ValueColumn, o.MeterColumns = "", nil
	}
	if o.ValueColumn != "" {
		at, err := l.find(o.ValueColumn, "value")
		if err != nil {
			return nil, err
		}
		list = append(list, l.newValue(at))
	}
	if o.OpeningColumn != "" && len(list) > 0 {
		at, err := l.find(o.OpeningColumn, "opening")
		if err != nil {
			return nil, err
		}
		list[0].opening = at + 1
	}
	for _, pattern := range o.MeterColumns {
		found := false
		for i, name := range l.names {
			matches, err := path.Match(pattern, name)
			if err != nil {
				return nil, fmt.Errorf("meter column pattern %q: %w", pattern, err)
			}
			if !matches && !l.isNamed(i, pattern) && !strings.EqualFold(withoutUnit(name), pattern) || i == l.start || i == l.end || l.columns[i].hidden {
				continue
			}
			found = true
			if !slices.ContainsFunc(list, func(v valueColumn) bool { return v.index == i }) {
				list = append(list, l.newValue(i))
			}
		}
		if !found {
			return nil, fmt.Errorf("no meter column %q in the header %s", pattern, quoteNames(l.names))
		}
	}
	if o.ExportColumn == "" {
		return list, nil
	}
	at, err := l.find(o.ExportColumn, "export")
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		if list, err = l.recognizeValues(); err != nil {
			return nil, err
		}
		list = slices.DeleteFunc(list, func(v valueColumn) bool { return v.direction == intervals.Export })
	}
	list = slices.DeleteFunc(list, func(v valueColumn) bool { return v.index == at })
	for i := range list {
		list[i].direction = intervals.Import
	}
	exported := l.newValue(at)
	exported.direction = intervals.Export
	return append(list, exported), nil
}

func (l *layout) newValue(i int) valueColumn {
	c := l.columns[i]
	u := headerUnit(c.name)
	if u.kind == noUnit && c.affix != "?" {
		u = unitOf(c.affix)
	}
	return valueColumn{index: i, name: withoutUnit(c.name), unit: u, hasOwnUnit: u.kind != noUnit, direction: c.label.direction()}
}

// calendarNames are names of columns whose numbers are never energy.
var calendarNames = []string{
	"", "row", "index", "id", "year", "month", "week", "day", "hour", "minute",
	"day_type", "weekday", "day_of_week", "dst", "daylight_savings_status", "holiday",
}

// factors are names for the ratio of a transformer.
var factors = topicOf(`-faktor factor facteur fattore multipli- -konstante constant- coefficient- ratio wandler- mnozn-`)

func (c *column) isFactor() bool {
	return c.label.is(factors) && c.isWhole() && c.low > 0 && c.high > million
}

func factorProblem(c *column) string {
	return fmt.Sprintf("the column %q has a factor such as %d, and the import multiplies nothing; if the values need it, multiply them in a spreadsheet",
		c.name, c.high/million)
}

// recognizeValues selects the columns of energy. If some have a unit of energy or a usual name,
// the others are something else.
func (l *layout) recognizeValues() ([]valueColumn, error) {
	var list []valueColumn
	hasNumbers := l.hasNumbersBeside(none)
	for i, c := range l.columns {
		// In a file without any value, the names of the columns must do.
		if l.isUsed(i) || c.hasMoments() || !c.hasNumbers() && (hasNumbers || c.texts > 0) || slices.Contains(calendarNames, strings.ToLower(c.name)) || c.isIdentifier() && l.hasNumbersBeside(i) {
			continue
		}
		if c.isFactor() {
			return nil, l.askValueColumn(factorProblem(c) + ", else name their column")
		}
		v := l.newValue(i)
		reason := c.notEnergy(v.unit)
		if reason == "" && c.label.has("charge") && slices.ContainsFunc(l.columns, func(c *column) bool { return c.label.has("discharge") }) {
			reason = battery
		}
		if reason != "" {
			l.ignored = append(l.ignored, ignoredColumn{i, reason})
			continue
		}
		v.known = v.unit.kind != noUnit || v.direction != "" || c.label.is(topicProduction) || c.label.is(topicDelivery) || c.label.is(topicRegister) || c.label.is(topicEnergy)
		v.doubtful = isCredit(c.label, v.unit)
		list = append(list, v)
	}
	if l.nameless {
		list = slices.DeleteFunc(list, l.isOneNumber)
		if len(list) != 1 {
			return nil, l.askValueColumn("the file has no names of columns, and several have numbers")
		}
	}
	list = l.dropUnknown(list)
	list = l.pairReadings(list)
	l.nameDelivery(list)
	list = l.dropPower(list)
	list = l.dropNet(list)
	list = l.dropHouse(list)
	if len(list) == 0 {
		if len(l.ignored) > 0 {
			return nil, &noEnergy{l.askValueColumn(fmt.Sprintf("no column of energy: %q is %s", l.names[l.ignored[0].index], l.ignored[0].reason))}
		}
		return nil, fmt.Errorf("no column of numbers in the header %s: name the column with --value-column, or those of several meters with --meter-columns", quoteNames(l.names))
	}
	return list, nil
}

// notEnergy returns the reason why a column of numbers has no energy.
func (c *column) notEnergy(u unit) string {
	switch l := c.label; {
	case u.kind == otherUnit:
		return u.reason
	case l.is(topicCost) && !isCredit(l, u):
		return money
	case l.is(topicGas) || l.has("extra", "device"): // the second meter on the port of a smart meter
		return "gas"
	case l.mentions(selfUse...):
		return "energy used where it was produced"
	case u.kind == powerUnit && l.is(topicPeak):
		return "a highest or lowest power, not an average"
	case u.kind == noUnit && l.namesOtherQuantity():
		return "not energy"
	}
	if u.kind == energyUnit && c.label.is(averages) {
		return comparison
	}
	return c.label.asideReason()
}

// isCredit reports whether a title names prepaid energy. Its numbers can prove the meaning of other columns.
func isCredit(l label, u unit) bool { return u.kind == energyUnit && l.has("credit") }

// namesOtherQuantity reports whether a title names a quantity such as amperes or a count. A bare "Counter" is a register.
func (l label) namesOtherQuantity() bool {
	return l.is(topicOther) && !l.isCurrentReading() && !slices.Equal(l.words, []string{"counter"})
}

// isCurrentReading reports whether "current" in a title means the latest one, and not amperes.
func (l label) isCurrentReading() bool {
	return l.has("current") && (l.isRegister() || slices.Equal(l.words, []string{"current", "reading"}))
}

// isIdentifier reports whether all numbers are larger than any energy, as those of products are.
func (c *column) isIdentifier() bool {
	const least = 1_000_000_000_000
	return c.numbers > 0 && c.isWhole() && c.low/million >= least
}

// isOneNumber reports whether all cells with a value have the same whole number.
func (l *layout) isOneNumber(v valueColumn) bool {
	c := l.columns[v.index]
	return !c.many && len(c.values) <= 1 && c.moments == 0 && c.low >= c.high && c.isWhole()
}

// dropUnknown leaves out columns without a unit of energy or a usual name, if others have one.
// Where no column has a unit, an unknown column with fractions may be energy, and stays as doubtful.
func (l *layout) dropUnknown(list []valueColumn) []valueColumn {
	known := slices.ContainsFunc(list, func(c valueColumn) bool { return c.known })
	withUnit := slices.ContainsFunc(list, func(c valueColumn) bool { return c.unit.kind != noUnit })
	if !known {
		return l.dropCodes(list)
	}
	var kept []valueColumn
	for _, c := range list {
		column := l.columns[c.index]
		switch {
		case c.known && (c.unit.kind != noUnit || !withUnit || c.direction != ""):
			kept = append(kept, c)
		case c.known:
			l.ignored = append(l.ignored, ignoredColumn{c.index, "it names no unit, and another column has one of energy"})
			l.hasUnknown = true
		case !withUnit && column.isWhole() && l.mayBeStepsOf(column, list):
			c.tentative = true
			kept = append(kept, c)
		case withUnit || column.isWhole():
			l.ignored = append(l.ignored, ignoredColumn{c.index, unknownName})
			l.hasUnknown = true
		default:
			c.doubtful = true
			kept = append(kept, c)
		}
	}
	return kept
}

const unknownName = "its name is not one of energy"

// mayBeStepsOf reports whether a column may have the intervals of the only known column, which is a register.
func (l *layout) mayBeStepsOf(c *column, list []valueColumn) bool {
	known := slices.DeleteFunc(slices.Clone(list), func(v valueColumn) bool { return !v.known })
	if len(known) != 1 || c.texts > 0 || c.low < 0 || c.low == c.high {
		return false
	}
	register := l.columns[known[0].index]
	return register.label.is(topicRegister) || register.label.has("reading")
}

// dropCodes leaves out the columns that always have the same whole number, such as that of a product or a contract.
// A few rows do not show that. In a row of titles such as m1 and m2, each is a meter.
func (l *layout) dropCodes(list []valueColumn) []valueColumn {
	const someRows = 3
	if !slices.ContainsFunc(list, l.isOneNumber) {
		return list
	}
	varying := map[string]bool{}
	for _, v := range list {
		if !l.isOneNumber(v) {
			varying[l.columns[v.index].label.quantity()] = true
		}
	}
	return l.drop(list, "always the same number", func(v valueColumn) bool {
		c := l.columns[v.index]
		isMeter := c.high > 0 && c.high < 1000*million && (c.numbers < someRows || varying[c.label.quantity()])
		return len(varying) > 0 && l.isOneNumber(v) && !isMeter
	})
}

const production = "production"

// flow is the quantity that a column counts, so that it is not imported twice.
func (l *layout) flow(v valueColumn) string {
	if v.direction == "" && l.columns[v.index].label.is(topicProduction) {
		return production
	}
	return string(v.direction)
}

// drop returns the columns without some, which it reports as ignored.
func (l *layout) drop(list []valueColumn, reason string, is func(valueColumn) bool) (kept []valueColumn) {
	for _, v := range list {
		if is(v) {
			l.ignored = append(l.ignored, ignoredColumn{v.index, reason})
		} else {
			kept = append(kept, v)
		}
	}
	return kept
}

// dropPower leaves out the average power of a flow that has a column of energy too.
func (l *layout) dropPower(list []valueColumn) []valueColumn {
	return l.drop(list, "average power; the column of energy counts", func(v valueColumn) bool {
		return v.unit.kind == powerUnit && slices.ContainsFunc(list, func(other valueColumn) bool {
			return other.unit.kind != powerUnit && (l.flow(v) == "" || l.flow(other) == "" || l.flow(other) == l.flow(v))
		})
	})
}

// dropNet leaves out a net column if import and export have columns of their own.
func (l *layout) dropNet(list []valueColumn) []valueColumn {
	l.nameExport(list)
	if !has(list, intervals.Import) || !has(list, intervals.Export) {
		return list
	}
	return l.drop(list, "the difference of import and export", func(v valueColumn) bool { return v.direction == intervals.Net })
}

// nameValues decides the names of meters in files that name the meter in each row: the plain name for the first column
// that counts, -export for energy fed into the grid, and the title for others.
func (l *layout) nameValues(o intervals.Options) {
	plain, exported := false, false
	for i := range l.values {
		v := &l.values[i]
		switch {
		case v.isExplained:
		case len(l.values) == 1:
			v.naming = intervals.OnlyColumn
		case v.direction == intervals.Export && !exported:
			v.naming, exported = intervals.ByExport, true
		case !plain:
			v.naming, plain = intervals.FirstColumn, true
		default:
			v.naming = intervals.ByTitle
		}
	}
	l.nameAsConfirmed(o)
}

func (v valueColumn) suffixBy(naming intervals.Naming) string {
	switch naming {
	case intervals.ByExport:
		return "-export"
	case intervals.ByTitle:
		return "-" + v.name
	default:
		return ""
	}
}
