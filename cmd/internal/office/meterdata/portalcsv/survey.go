package portalcsv

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// column holds the facts about one column in all rows of the file. They decide its role, the
// order of its dates and the form of its numbers.
type column struct {
	name   string
	number int // in the file, from 1
	label  label
	hidden bool            // the options ignore it
	form   *intervals.Form // that a person has confirmed, or nil

	blank, numbers, moments, texts int

	marks             marks
	affix             string // the unit beside its numbers; "?" if they have several
	low, high         int64  // of the numbers, in millionths
	filled            int    // numbers other than zero
	stamps            [stampForms]int
	clocks, fractions int // numbers that can be a time of day

	withDate   int // of the moments
	withClock  int // those with a time of day other than midnight, which many programs add to a date
	spans      int // moments with a start and an end
	withOffset int
	order      dateEvidence
	years      yearEvidence
	last       cell.Moment
	times      int64         // a hash of all moments
	early      []timed       // the first moments that differ from the one before
	moved      bool          // not all moments are the same
	latest     time.Duration // time of day; at least 24 hours if the last label of a day is 24:00

	values map[string]int // texts and whole numbers with their counts, up to maxDistinct
	many   bool           // there are more
}

const (
	// maxDistinct is the number of different texts that a column of categories may have.
	maxDistinct = 256
	// maxColumns bounds the memory for the facts.
	maxColumns = intervals.MaxMeters
)

// survey returns the columns of tables with the same header, which count together.
func survey(tables []*table) (columns []*column, err error) {
	for _, t := range tables {
		if columns, err = t.survey(columns); err != nil {
			return nil, inPart(t.part, err)
		}
	}
	return columns, nil
}

// survey adds all rows of a table to the columns of those before it, and finds its last row with data.
func (t *table) survey(columns []*column) ([]*column, error) {
	if len(t.header) > maxColumns {
		return nil, fmt.Errorf("the file has more than %d columns", maxColumns)
	}
	if columns == nil {
		for i, name := range t.header {
			columns = append(columns, &column{name: name, number: i + 1, label: newLabel(name), values: map[string]int{}, low: math.MaxInt64, high: math.MinInt64})
		}
	}
	parsed := memo[*content]{}
	err := t.each(new(intervals.Builder), func(r record) error {
		if r.line < t.firstLine {
			return nil
		}
		moments, numbers := 0, 0
		for i, c := range columns[:min(len(columns), len(r.cells))] {
			switch c.add(r.cells[i], parsed) {
			case momentCell:
				moments++
				c.noteEarly(r.line)
			case numberCell:
				numbers++
			default:
			}
		}
		if moments > 0 && numbers > 0 || numbers > 1 {
			t.lastLine = r.line
		}
		return nil
	})
	return columns, err
}

// add counts one cell and returns its kind.
func (c *column) add(cell string, parsed memo[*content]) cellKind {
	cell = strings.TrimSpace(cell)
	if isMissing(cell) {
		c.blank++
		return blankCell
	}
	if n, is := plainNumeral(cell); is {
		c.addNumber(n)
		return numberCell
	}
	p := parsed.get(cell, parse)
	switch p.kind {
	case momentCell:
		c.addMoment(p.start)
		if p.isSpan {
			c.spans++
			c.addMoment(p.end)
			c.moments--
		}
	case numberCell:
		c.addNumber(p.number)
	default:
		c.texts++
		c.distinct(cell)
	}
	return p.kind
}

func (c *column) addMoment(m cell.Moment) {
	c.moments++
	c.moved = c.moved || c.moments > 1 && m != c.last
	c.last, c.times = m, c.times*1_000_003+int64((m.Year*13+m.Month)*32+m.Day)+int64(m.Clock)
	if m.HasDate {
		c.withDate++
		c.order.add(m)
		c.years.add(m)
	}
	if m.HasTime {
		if m.Clock%(24*time.Hour) != 0 {
			c.withClock++
		}
		c.latest = max(c.latest, m.Clock)
	}
	if m.HasOffset || m.Zone != "" {
		c.withOffset++
	}
}

// timed is a moment with its line.
type timed struct {
	line int
	cell.Moment
}

// noteEarly keeps the last moment, if it is one of the first different ones.
func (c *column) noteEarly(line int) {
	const sample = 200
	if n := len(c.early); n < sample && c.last.HasDate && (n == 0 || c.early[n-1].Moment != c.last) {
		c.early = append(c.early, timed{line, c.last})
	}
}

func (c *column) addNumber(n cell.Numeral) {
	c.numbers++
	c.marks.add(n)
	if !n.IsZero() {
		c.filled++
	}
	if affix := affixOf(n); affix != c.affix && c.numbers > 1 {
		c.affix = "?"
	} else {
		c.affix = affix
	}
	if n.Sign != "-" && n.Exponent == "" {
		c.addTimeForms(n.Digits)
	}
	if number, err := valueOf(n, intervals.DecimalPoint); err == nil {
		c.low, c.high = min(c.low, number.Micros()), max(c.high, number.Micros())
	}
	if !c.many && !strings.Contains(n.Digits, ".") && !strings.Contains(n.Digits, ",") {
		c.distinct(n.Sign + n.Digits + n.Exponent)
	}
}

// addTimeForms counts the forms of times that a number can be.
func (c *column) addTimeForms(digits string) {
	if _, is := clockOfDigits(digits); is {
		c.clocks++
	}
	if isDayFraction(digits) {
		c.fractions++
	}
	if form := stampForm(digits); form != noStamp {
		c.stamps[form]++
	}
}

func (c *column) distinct(text string) {
	if c.many {
		return
	}
	if _, known := c.values[text]; !known && len(c.values) == maxDistinct {
		c.many, c.values = true, nil
		return
	}
	c.values[strings.Clone(text)]++
}

// isWhole reports whether all numbers are whole.
func (c *column) isWhole() bool { return c.numbers == c.marks.whole }

// hasMoments reports whether the column has dates or times.
func (c *column) hasMoments() bool { return c.moments > c.texts+c.numbers }

// hasNumbers reports whether the column has numbers.
func (c *column) hasNumbers() bool { return c.numbers > 0 && c.numbers >= c.texts+c.moments }

// dateEvidence shows the order of day and month in dates such as 03/04/2026.
type dateEvidence struct {
	swappable               int
	firstBig, secondBig     int // numbers above 12 can only be days
	lastFirst, lastSecond   int
	firstMoved, secondMoved int    // changes from one row to the next
	example, bigExample     string // a date, and one that shows the order
}

func (e *dateEvidence) add(m cell.Moment) {
	if !m.Swappable {
		return
	}
	e.swappable++
	if m.Day > 12 {
		e.firstBig++
	}
	if m.Month > 12 {
		e.secondBig++
	}
	if e.bigExample == "" && max(m.Day, m.Month) > 12 {
		e.bigExample = dateText(m)
	}
	if e.swappable > 1 {
		if m.Day != e.lastFirst {
			e.firstMoved++
		}
		if m.Month != e.lastSecond {
			e.secondMoved++
		}
	}
	e.lastFirst, e.lastSecond = m.Day, m.Month
	if e.example == "" {
		e.example = dateText(m)
	}
}

func dateText(m cell.Moment) string { return fmt.Sprintf("%02d/%02d/%d", m.Day, m.Month, m.Year) }

// decide returns the order. It decides by numbers above 12. Otherwise the number that changes is the day, because
// the values of a file follow each other. Only a file with one value a day can also have one a
// month, on its first day.
func (e dateEvidence) decide(hasClock bool) (order intervals.DateOrder, decided bool) {
	switch {
	case e.firstBig > 0 && e.secondBig > 0:
		return "", false
	case e.firstBig > 0:
		return intervals.DayFirst, true
	case e.secondBig > 0:
		return intervals.MonthFirst, true
	case e.firstMoved > 0 && e.secondMoved == 0 && (hasClock || e.lastSecond != 1):
		return intervals.DayFirst, true
	case e.secondMoved > 0 && e.firstMoved == 0 && (hasClock || e.lastFirst != 1):
		return intervals.MonthFirst, true
	case e.firstMoved == 0 && e.secondMoved == 0 && e.lastFirst == e.lastSecond:
		return intervals.DayFirst, true // 09/09 is the same day in both
	}
	return "", false
}
