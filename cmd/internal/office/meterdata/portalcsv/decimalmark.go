package portalcsv

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	tables "github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

const (
	pointMark = iota
	commaMark
)

var decimalMarks = [2]intervals.DecimalMark{intervals.DecimalPoint, intervals.DecimalComma}

// marks counts the forms of numbers in a column. They show the decimal mark of the file.
type marks struct {
	whole    int       // without any separator
	nothing  int       // those of them that are zero
	zeros    int       // whole, but written as 17.0
	sure     [2]int    // numbers in which the mark (point, comma) must separate a fraction
	open     [2]int    // those with a fraction or thousands
	openZero [2]int    // those of them that end in zero
	example  [2]string // a number that is sure
	shown    string    // an open number
	coarse   bool      // the unit is Wh or W
}

// add counts one number.
func (m *marks) add(n cell.Numeral) {
	shown, isOpen := n.Mark()
	mark := pointMark
	if shown == ',' {
		mark = commaMark
	}
	switch {
	case shown == 0:
		if strings.ContainsAny(n.Digits, " '") {
			return
		}
		m.whole++
		if n.IsZero() {
			m.nothing++
		}
	case isOpen:
		m.open[mark]++
		if m.shown == "" {
			m.shown = strings.Clone(n.Sign + n.Digits)
		}
		if strings.HasSuffix(n.Digits, "0") {
			m.openZero[mark]++
		}
	default:
		if trimmed := strings.TrimRight(n.Digits, "0"); trimmed[len(trimmed)-1] == shown {
			m.zeros++
		}
		m.sure[mark]++
		if m.example[mark] == "" {
			m.example[mark] = strings.Clone(n.Sign + n.Digits)
		}
	}
}

// separatesThousands reports whether the open numbers of a column have thousands. A program
// that always writes three decimals would write them for whole numbers too, except perhaps for
// zero. One that drops zeros would not write 1,650.
func (m marks) separatesThousands(mark int) bool {
	return m.whole > m.nothing && m.open[mark] > 0 && m.sure[mark] == 0 && (m.coarse || m.openZero[mark] > 0 || m.open[mark] >= manyOpen)
}

// manyOpen numbers with three digits after the mark are no accident if decimals can have other
// lengths.
const manyOpen = 8

// decimalMark decides the mark by the numbers of all columns with values. If all of them are open,
// it returns their mark, and decided is false. It returns "" if they contradict each other.
func decimalMark(columns []marks) (mark intervals.DecimalMark, decided bool) {
	var sure, open, implied [2]int
	for _, c := range columns {
		for m := range 2 {
			sure[m] += c.sure[m]
			open[m] += c.open[m]
			if c.separatesThousands(m) {
				implied[1-m]++
			}
		}
	}
	if sure == [2]int{} {
		sure = implied
	}
	decided = sure != [2]int{}
	if !decided {
		sure = open
	}
	switch {
	case sure[pointMark] > 0 && sure[commaMark] > 0:
		return "", false
	case sure[commaMark] > 0:
		return intervals.DecimalComma, decided
	}
	return intervals.DecimalPoint, decided || open == [2]int{}
}

// decideMark decides the decimal mark by the options, or by the numbers of the file.
func (c *collector) decideMark(separator rune) error {
	given := c.b.Options().DecimalBeside(tables.SeparatorName(separator))
	var columns []marks
	for _, v := range c.layout.values {
		column := c.layout.columns[v.index]
		m := column.marks
		m.coarse = v.unit.name == intervals.Wh || v.unit.name == intervals.W
		if column.affix == "?" {
			m.whole, m.nothing = 0, 0 // 990 Wh says nothing about 1.002 kWh.
		}
		columns = append(columns, m)
		c.shown = cmp.Or(c.shown, m.shown)
	}
	mark, decided := decimalMark(columns)
	for _, m := range columns {
		for i, other := range decimalMarks {
			if given != "" && decided && other == mark && mark != given && m.example[i] != "" {
				return doubt.Ask(fmt.Sprintf("--decimal is %s, but the file has numbers such as %s", given, m.example[i]), doubt.With("decimal", string(mark)))
			}
		}
	}
	switch {
	case given != "":
		c.mark = given
		return nil
	case mark == "" && c.shown == "":
		return doubt.Ask("the values have decimal points and decimal commas",
			doubt.With("decimal", "point"), doubt.With("decimal", "comma").Means("the others are then not used"))
	case mark == "":
		return c.askDecimal()
	}
	// Files have semicolons where commas are in numbers.
	c.mark, c.open, c.likely = mark, !decided, (separator == ';') == (mark == intervals.DecimalComma)
	return nil
}

func (c *collector) askDecimal() error {
	return doubt.Ask(fmt.Sprintf("numbers such as %s may have a fraction or thousands", c.shown), oneOf("decimal", "point", "comma")...)
}

// settleOpen decides whether the open numbers have a fraction or thousands, if the file has no other ones. The
// separator of the columns shows it, or a reading that is impossible: no meter counts thousandths of a watt, and few
// count megawatts.
func (c *collector) settleOpen(groups []*group) error {
	if !c.open {
		return nil
	}
	_, asFraction := powersOf(groups)
	tiny := asFraction > 0 && asFraction < evidence.LeastHome
	coarse := !slices.ContainsFunc(groups, func(g *group) bool { return g.unit.name != intervals.Wh && g.unit.name != intervals.W })
	if c.likely && (!tiny || !coarse && c.table.Separator == ',') {
		return nil
	}
	if err := c.scaleOpen(groups, 3); err != nil {
		return err
	}
	switch asThousands, _ := powersOf(groups); {
	case asThousands > evidence.MostSite:
		return c.scaleOpen(groups, -3)
	case tiny && !c.likely && (coarse || c.table.Separator == ','):
		c.mark = decimalMarks[1-slices.Index(decimalMarks[:], c.mark)]
		c.b.Summary().Understood.Decimal = c.mark
		return nil
	}
	return c.askDecimal()
}

// scaleOpen multiplies the open numbers by a power of ten.
func (c *collector) scaleOpen(groups []*group, power int) (err error) {
	for _, g := range groups {
		for _, s := range g.streams {
			for i := range s.entries {
				if e := &s.entries[i]; e.open {
					if e.number, err = e.number.TimesTenTo(power); err != nil {
						return fmt.Errorf("line %d: %w", e.line, err)
					}
				}
			}
		}
	}
	c.measure(groups)
	return nil
}

// powersOf returns the lowest and the highest usual power of the groups that have one, in W.
func powersOf(groups []*group) (lowest, highest int64) {
	for _, g := range groups {
		power := g.highPower
		switch {
		case g.unit.kind == powerUnit:
			power = g.figures.Highest / million
		case g.figures.Rises > 0 && (g.shape.IsRegister() || g.mayCount() && g.figures.Creeps()):
			power = evidence.Watts(g.figures.Counted, g.figures.Span)
		}
		if power > 0 && (lowest == 0 || power < lowest) {
			lowest = power
		}
		highest = max(highest, power)
	}
	return lowest, highest
}
