package claimfile

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// readingDelay is the number of days after a month's end on which a meter may still be read for it.
const readingDelay = 5

// A witness is a column, or a pair of them, that names the month of each row.
type witness struct {
	columns []*column
	monthOf func(cells []string) (claim.Month, bool)
}

// times has the columns that place a row in time.
type times struct {
	*grid
	date       *column
	monthFirst []bool // the orders in which dates are tried
	witnesses  []witness
	ends       map[string]int64 // by date: the results of endOfDay
	agreed     [][]string       // of each witness: the last cells that named the expected month
}

// findTimes gives their roles to all columns with dates or months.
func (g *grid) findTimes(o intervals.Options) (t *times, err error) {
	t = &times{grid: g, ends: map[string]int64{}}
	if t.date, err = g.take("time-column", o.TimeColumn); err != nil {
		return nil, err
	}
	hasMonths := func(c *column) bool { return c.all(g.isMonth) }
	for _, c := range g.free(func(c *column) bool { return c.isDateTitle() && !hasMonths(c) }) {
		if t.date != nil {
			break
		}
		t.date, c.taken = c, true
	}
	if t.date != nil {
		t.chooseOrder(t.date.distinct(), o.Dates)
	}
	for _, c := range g.free(func(c *column) bool { return len(c.distinct()) > 0 && !c.documented }) {
		t.addWitness(c)
	}
	t.addPeriods()
	t.agreed = make([][]string, len(t.witnesses))
	return t, nil
}

func (c calendar) isMonth(cell string) bool {
	_, is := c.cell(cell)
	return is
}

func (c *column) isDateTitle() bool { return dateTitle.Has(c.title) && c.meaning.Unit == "" }

func (c *column) isMonthTitle() bool {
	words := c.meaning.Words
	return monthWords.in(words) && slices.Concat(monthWords, monthQualifiers).covers(words)
}

// addWitness takes a column whose title or cells are those of months or years.
func (t *times) addWitness(c *column) {
	read := t.titledCell
	switch words := c.meaning.Words; {
	case c.isMonthTitle():
	case eventWords.in(words), c.meaning.Unit != "":
		return
	case len(words) == 1 && listOf("year yyyy jahr annee ano anno jaar mwaka").in(words):
		read = t.inYear
	case (monthWords.in(words) || slices.Equal(words, []string{"mm"})) && c.hasNumbersOfMonths():
	case c.all(t.isLikelyMonth), c.most(t.isLikelyMonth) && c.most(hasDigit) && !c.all(isQuantity):
	default:
		return
	}
	c.taken = true
	t.witnesses = append(t.witnesses, witness{[]*column{c}, func(cells []string) (claim.Month, bool) { return read(cells[0]) }})
}

// hasNumbersOfMonths reports whether all cells are numbers of months near the expected one.
func (c *column) hasNumbersOfMonths() bool {
	return c.kind != closing && c.kind != opening && c.all(func(cell string) bool {
		month, is := c.grid.month(0, whole(cell))
		return is && c.grid.isNext(month)
	})
}

// isNext reports whether a month is at most two from the expected one.
func (c calendar) isNext(m claim.Month) bool { return m+2 >= c.expected && m <= c.expected+2 }

// isLikelyMonth reports whether a cell under an unknown title is a month or a period. April may be a customer.
func (c calendar) isLikelyMonth(cell string) bool {
	month, is := c.cell(cell)
	if !is {
		month, is = c.period(cell)
	}
	return is && (c.isNext(month) || hasDigit(cell) && c.isNear(month))
}

// inYear returns the expected month in the year that a cell names.
func (c calendar) inYear(cell string) (claim.Month, bool) {
	year := whole(cell)
	if len(cell) == 2 {
		year += 2000
	}
	month, _ := c.month(year, int(c.expected%12)+1)
	return month, year/100 == 20
}

// addPeriods takes the other columns with dates. Two of them are a period if their titles say so, or if they are a
// month apart.
func (t *times) addPeriods() {
	isEvent := func(c *column) bool {
		return eventWords.in(c.meaning.Words) && !listOf("period- reading").in(c.meaning.Words)
	}
	dated := t.free(func(c *column) bool { return !c.documented && c.most(t.isDay) && !isEvent(c) })
	for _, from := range dated {
		for _, to := range dated {
			if !from.taken && !to.taken && t.isPeriod(from, to) {
				from.taken, to.taken = true, true
				monthOf := func(cells []string) (claim.Month, bool) { return t.between(cells[0], cells[1]) }
				t.witnesses = append(t.witnesses, witness{[]*column{from, to}, monthOf})
			}
		}
	}
	for _, c := range dated {
		if !c.taken && t.date == nil {
			t.addDate(c)
		}
		c.kind = harmless // 30.11.2026 is no number
	}
}

func (c *column) isBeginning() bool {
	return c.meaning.Opening || openingWords.in(c.meaning.Words) || listOf("last von du desde").in(c.meaning.Words)
}

func (t *times) isPeriod(from, to *column) bool {
	isTitled := from.isBeginning() && !to.isBeginning()
	for _, i := range t.sample {
		first, isFirst := t.day(from.of(t.Rows[i]))
		if !isFirst || !t.isDay(to.of(t.Rows[i])) {
			continue
		}
		_, isPeriod := t.between(from.of(t.Rows[i]), to.of(t.Rows[i]))
		last, _ := t.day(to.of(t.Rows[i]))
		days := last.Sub(first) / (24 * time.Hour)
		const quarter = 93 // a longer time is that of a contract
		return from != to && (isTitled && days >= 0 && days <= quarter || isPeriod && days >= shortestMonth-1)
	}
	return false
}

// addDate takes a single date under another title than Date, such as that of the reading. It shows another month only
// if all rows agree on one that is near.
func (t *times) addDate(c *column) {
	isReading := readingWords.in(c.meaning.Words) || c.meaning.Closing
	if !t.hasEnergy || slices.Contains(c.meaning.Words, "last") && !isReading {
		return // the day of a connection, or of the last payment
	}
	monthOf := func(cell string) (claim.Month, bool) {
		day, is := t.day(cell)
		const halfMonth = 15
		switch late := day.UnixMilli() >= t.expected.End(); {
		case c.isBeginning():
			return monthAt(day.AddDate(0, 0, halfMonth)), is
		case late && isReading:
			return monthAt(day.AddDate(0, 0, -halfMonth)), is
		case late: // such as the day on which the sheet was made
			return t.expected, is
		case isReading && !timeOfDay.MatchString(cell):
			return monthAt(day.AddDate(0, 0, -readingDelay)), is
		}
		return monthAt(day), is
	}
	isOther := func(cell string) bool {
		month, is := monthOf(cell)
		return is && month != t.expected && t.isNext(month)
	}
	if c.all(isOther) {
		c.taken = true
		t.witnesses = append(t.witnesses, witness{[]*column{c}, func(cells []string) (claim.Month, bool) { return monthOf(cells[0]) }})
	}
}

// chooseOrder decides whether the day or the month comes first. The month of the claim decides, unless a date rules that out.
func (t *times) chooseOrder(cells []string, given intervals.DateOrder) {
	if given == intervals.DayFirst || given == intervals.MonthFirst {
		t.monthFirst = []bool{given == intervals.MonthFirst}
		return
	}
	var valid, inside [2]int
	either := 0
	for _, text := range cells {
		for i, monthFirst := range []bool{false, true} {
			if day, is := cell.Day(text, monthFirst); is {
				valid[i]++
				if monthAt(day) == t.expected {
					inside[i]++
				}
			}
		}
		if day, is := t.day(text); is && monthAt(day) == t.expected {
			either++
		}
	}
	switch {
	case either == len(cells): // a spreadsheet may have swapped some
		t.monthFirst = []bool{false, true}
	case valid[0] != valid[1]:
		t.monthFirst = []bool{valid[1] > valid[0]}
	default:
		t.monthFirst = []bool{inside[1] > inside[0]}
	}
}

// endOfDay returns the midnight after the day in a cell. A bare number is a day of the given month.
func (t *times) endOfDay(content string, month claim.Month) (end int64, err error) {
	text := content
	if len(content) <= 2 {
		text = fmt.Sprintf("%s-%02d", month, whole(content))
	}
	if end, known := t.ends[text]; known {
		return end, nil
	}
	for _, monthFirst := range t.monthFirst {
		day, valid := cell.Day(text, monthFirst)
		if valid && (end == 0 || monthAt(day) == t.expected) {
			end = day.UnixMilli() + dayMs
		}
	}
	if end <= 0 {
		return 0, t.noDay(content)
	}
	t.ends[text] = end
	return end, nil
}

func (t *times) noDay(cell string) error {
	return fmt.Errorf("%.40q is no day in %s: check --month, or write it like %[2]s-15", cell, t.expected)
}

// monthOf returns the month of a row by all witnesses, and the one that names another than the expected month.
func (t *times) monthOf(row table.Row) (claim.Month, *witness, error) {
	for i, w := range t.witnesses {
		var cells []string
		for _, c := range w.columns {
			cells = append(cells, c.of(row))
		}
		if slices.Contains(cells, "") || slices.Equal(cells, t.agreed[i]) {
			continue
		}
		switch month, is := w.monthOf(cells); {
		case !is:
			return 0, nil, fmt.Errorf("%.60q is no single month: write it like %s. %s", strings.Join(cells, " to "), t.expected, w.advice())
		case month != t.expected:
			return month, &t.witnesses[i], nil
		}
		t.agreed[i] = cells
	}
	return t.expected, nil, nil
}

func (w witness) advice() string {
	var flags []string
	for _, c := range w.columns {
		flags = append(flags, "--ignore-column "+phrase.Quote(c.flag))
	}
	return "If that is not the month of delivery, pass " + strings.Join(flags, " ")
}
