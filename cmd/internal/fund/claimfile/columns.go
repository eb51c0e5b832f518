package claimfile

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// A column is one column of a grid.
type column struct {
	grid    *grid
	place   int
	title   string
	flag    string // its name on the command line: the title, or its number if that is not unique
	meaning portalcsv.Meaning
	months  []claim.Month // that the title names
	unit    string        // likewise

	kind       kind
	documented bool // the title is
	taken      bool // it has a role, or a flag ignores it
	ignored    bool

	cells   []string // see distinct
	settled *table.List
	floats  []float64
}

// findColumns describes the columns by their titles. A row of units below the titles is a part of them.
func (g *grid) findColumns(ignored []string) error {
	titles := slices.Clone(g.Titles)
	if len(g.Rows) > 0 && !slices.ContainsFunc(g.Rows[0].Cells, hasDigit) && isUnits(g.Rows[0]) {
		for i, cell := range g.Rows[0].Cells {
			if cell != "" && cell != "-" {
				titles[i] += " (" + strings.Trim(cell, "()[]") + ")"
			}
		}
		g.Rows, g.Whole = g.Rows[1:], g.Whole[1:]
	}
	uses := map[string]int{}
	for _, title := range g.Titles {
		uses[strings.ToLower(title)]++
	}
	for place, title := range titles {
		c := &column{grid: g, place: place, title: title, flag: g.Titles[place], meaning: portalcsv.MeaningOf(title)}
		if c.flag == "" || uses[strings.ToLower(c.flag)] > 1 {
			c.flag = strconv.Itoa(g.Places[place] + 1)
		}
		c.findKind()
		c.unit = c.titleUnit()
		g.columns = append(g.columns, c)
	}
	g.sampleRows(func(table.Row) bool { return true })
	for _, name := range ignored {
		if c, err := g.named("ignore-column", name); err == nil { // a saved format may name one that this file lacks
			c.taken, c.ignored = true, true
		}
	}
	return nil
}

func hasDigit(cell string) bool { return strings.ContainsAny(cell, "0123456789") }

// isUnits reports whether a row has a unit of energy, and otherwise only dashes and currencies.
func isUnits(row table.Row) bool {
	isOther := func(cell string) bool { return cell != "-" && !isUnit(cell) && !capitals.MatchString(cell) }
	return slices.ContainsFunc(row.Cells, isUnit) && !slices.ContainsFunc(row.Filled(), isOther)
}

// findKind sets the kind and the months of the title.
func (c *column) findKind() {
	months, words := c.grid.mentions(c.title)
	c.months = months
	if day, is := c.grid.day(dayInText.FindString(c.title)); is && len(months) == 0 {
		if c.meaning.Register || readingWords.in(c.meaning.Words) {
			day = day.AddDate(0, 0, -readingDelay)
		}
		c.months = []claim.Month{monthAt(day)}
	}
	for _, d := range documentedKinds {
		if d.title.Has(c.title) {
			c.kind, c.documented = d.kind, true
			return
		}
	}
	if len(c.months) == 0 {
		words = c.meaning.Words
	}
	c.kind = kindOf(c.title, c.meaning, words)
}

// named returns the column that a flag names.
func (g *grid) named(flag, name string) (*column, error) {
	at := g.PlaceOf(name)
	if number, err := strconv.Atoi(name); at < 0 && err == nil {
		at = slices.Index(g.Places, number-1)
	}
	if at < 0 {
		return nil, fmt.Errorf("--%s %.40q: the headers in line %d are %.40q", flag, name, g.Header.Line, g.Header.Filled())
	}
	return g.columns[at], nil
}

// take gives a role to the column that a flag names. It returns nil without a name.
func (g *grid) take(flag, name string) (*column, error) {
	if name == "" {
		return nil, nil
	}
	c, err := g.named(flag, name)
	if err != nil {
		return nil, err
	}
	if c.taken {
		return nil, fmt.Errorf("--%s %.40q: that column has another role, or is ignored", flag, name)
	}
	c.taken = true
	return c, nil
}

// free returns the columns without a role that pass a test.
func (g *grid) free(passes func(*column) bool) (list []*column) {
	for _, c := range g.columns {
		if !c.taken && passes(c) {
			list = append(list, c)
		}
	}
	return list
}

// unitColumn returns the column that has the unit of each row, or nil.
func (g *grid) unitColumn() *column {
	isUnitOfMarket := func(cell string) bool { return isUnit(cell) || connectionsTitle.Has(cell) }
	if list := g.free(func(c *column) bool { return c.all(isUnitOfMarket) }); len(list) > 0 {
		return list[0]
	}
	return nil
}

func (g *grid) statusColumns() []*column {
	return g.free(func(c *column) bool {
		claimsHouses := connectionsTitle.Has(c.title) && (g.hasHouses || !g.hasEnergy || !c.isAlwaysFilled())
		return len(c.distinct()) > 0 && c.meaning.Unit == "" && !claimsHouses && c.isStatus()
	})
}

// eachColumn returns an answer for each of some columns.
func eachColumn(flag string, columns []*column) (answers []doubt.Answer) {
	for _, c := range columns {
		answers = append(answers, doubt.With(flag, c.flag))
	}
	return answers
}

// of returns the cell of a row, or "" if there is no such column.
func (c *column) of(row table.Row) string {
	if c == nil {
		return ""
	}
	return row.Cells[c.place]
}

func (c *column) String() string { return fmt.Sprintf("%.40q", c.flag) }

// distinct returns the different cells of the sample that are not empty, in order of their first rows.
func (c *column) distinct() []string {
	if c.cells == nil {
		seen := map[string]bool{"": true}
		c.cells = []string{}
		for _, i := range c.grid.sample {
			if cell := c.of(c.grid.Rows[i]); !seen[cell] {
				seen[cell] = true
				c.cells = append(c.cells, cell)
			}
		}
	}
	return c.cells
}

// all reports whether the column has cells, and all of them pass a test.
func (c *column) all(passes func(cell string) bool) bool {
	cells := c.distinct()
	return len(cells) > 0 && !slices.ContainsFunc(cells, func(cell string) bool { return !passes(cell) })
}

// most reports whether at least half of the different cells pass a test. The first ones stand for a long column.
func (c *column) most(passes func(cell string) bool) bool {
	cells := c.distinct()
	cells = cells[:min(len(cells), headRows)]
	passed := 0
	for _, cell := range cells {
		if passes(cell) {
			passed++
		}
	}
	return passed > 0 && 2*passed >= len(cells)
}

func (c *column) isAlwaysFilled() bool {
	return !slices.ContainsFunc(c.grid.sample, func(i int) bool { return c.of(c.grid.Rows[i]) == "" })
}

// isRowNumber reports whether the column counts several rows, from 1 on.
func (c *column) isRowNumber() bool {
	cells := c.distinct()
	for i, cell := range cells {
		if strings.TrimSuffix(cell, ".") != strconv.Itoa(i+1) {
			return false
		}
	}
	return len(cells) > 1 && len(cells) == len(c.grid.sample)
}

// isQuantity reports whether a cell has a number, and no unit or one of energy.
func isQuantity(cell string) bool {
	_, unit, isNumber := table.SplitUnit(cell)
	return isNumber && hasDigit(cell) && (unit == "" || isUnit(unit))
}

// at returns the number in a row of the sample, or NaN. It serves to compare columns, and is never claimed.
func (c *column) at(sampled int) float64 {
	if c.floats == nil {
		list, err := c.quantities()
		c.floats = make([]float64, len(c.grid.sample))
		for i, row := range c.grid.sample {
			cell := strings.Replace(c.of(c.grid.Rows[row]), ",", ".", 1) // the likely mark, if it is still open
			if err == nil {
				cell = list.Rows[row].Cells[0]
			}
			number, _, _ := table.SplitUnit(cell)
			value, invalid := strconv.ParseFloat(number, 64)
			if invalid != nil {
				value = math.NaN()
			}
			c.floats[i] = value
		}
	}
	return c.floats[sampled]
}

// highest returns the highest number of the sample, and at least 0.
func (c *column) highest() (most float64) {
	for i := range c.grid.sample {
		if c.at(i) > most {
			most = c.at(i)
		}
	}
	return most
}

// share returns the part of the sample's rows that pass a test, among those with a number in each of some columns.
// It is NaN without such a row.
func (g *grid) share(passes func(sampled int) bool, columns ...*column) float64 {
	var rows, passed float64
	for i := range g.sample {
		if slices.ContainsFunc(columns, func(c *column) bool { return math.IsNaN(c.at(i)) }) {
			continue
		}
		rows++
		if passes(i) {
			passed++
		}
	}
	return passed / rows
}

// overlaps reports whether a row has numbers in both columns.
func (c *column) overlaps(other *column) bool {
	return c.grid.share(func(int) bool { return true }, c, other) > 0
}

// isBelow reports whether a column can have the counters before those of another. Some devices may be new.
func (c *column) isBelow(other *column) bool {
	return c.grid.share(func(i int) bool { return c.at(i) <= other.at(i) }, c, other) >= 0.5
}
