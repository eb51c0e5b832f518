package claimfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

const (
	// sheetBytes is the size from which a file goes to the importer, which keeps one row at a time.
	sheetBytes = 64 << 20
	// headRows are searched for the titles.
	headRows = 500
)

// errNoSheet says that a file is no table with a column of meters.
var errNoSheet = errors.New("no table with a column of meters")

// A grid is a table with a column of meters.
type grid struct {
	table.List
	calendar
	heading              []table.Row // the lines above the titles; line 0 is the name of the sheet
	columns              []*column
	meter                *column
	hasEnergy, hasHouses bool  // by the registered meters of its rows
	sample               []int // the rows that show what a column has: those of registered meters, if there are any
}

// readGrid reads a file as a table, and finds its titles and its column of meters.
func (r *reader) readGrid() (*grid, error) {
	info, err := r.source.Store.Stat(r.source.Name)
	if err != nil {
		return nil, err
	}
	isTable := r.Format == meterdata.Auto || r.Format == meterdata.CSV
	if !isTable || info.Size() > sheetBytes {
		return nil, errNoSheet
	}
	content, err := r.source.Whole(sheetBytes)
	if err != nil {
		return nil, err
	}
	t, err := r.readTable(content)
	if err != nil {
		return nil, err
	}
	first := r.findTitles(t.Rows)
	if first < 0 {
		return nil, errNoSheet
	}
	g := &grid{calendar: calendar{r.Month}, heading: append([]table.Row{{Cells: []string{t.Sheet}}}, t.Rows[:first]...)}
	t.Rows = r.joinTitles(t.Rows, first)
	r.headers = g.headersOf(t.Rows[first].Cells)
	if _, err := r.takeMapping(r.headers); err != nil {
		return nil, err
	}
	separator := table.SeparatorName(t.Separator)
	r.file.Summary.Titles = t.Rows[first].Cells
	r.file.Summary.Understood.Separator = separator
	g.List, err = t.Below(first, string(r.Options.DecimalBeside(separator)))
	if errors.Is(err, table.ErrTooLarge) {
		return nil, errNoSheet
	}
	if err != nil {
		return nil, err
	}
	if err := g.findColumns(r.Options.IgnoredColumns); err != nil {
		return nil, err
	}
	return g, r.findMeters(g)
}

// readTable returns the sheet with the documented title of meters, or else that with registered meters.
func (r *reader) readTable(content *table.File) (table.Table, error) {
	isChosen := func(sheet string) bool {
		matches := func(pattern string) bool { return meterdata.MatchesSheet(pattern, sheet) }
		return len(r.Options.Sheets) == 0 || slices.ContainsFunc(r.Options.Sheets, matches)
	}
	t, err := content.ReadChosen(isChosen, r.titlesIn, r.metersIn)
	if kind, is := errors.AsType[table.KindError](err); is && isPacked(kind.Kind) || errors.Is(err, table.ErrTooLarge) {
		return t, errNoSheet
	}
	several, is := errors.AsType[table.SheetsError](err)
	switch {
	case !is:
		return t, err
	case len(r.Options.Sheets) > 0: // the importer reads them as parts of the same meters
		return t, errNoSheet
	}
	var answers []doubt.Answer
	for _, name := range several.Names {
		answers = append(answers, doubt.With("worksheet", name))
	}
	return t, doubt.Ask(fmt.Sprintf("the sheets %.40q all have such a table", several.Names), answers...)
}

// isPacked reports whether a kind of file is one that only the importer opens.
func isPacked(kind string) bool {
	return kind == table.Zip || kind == "binary data" || strings.Contains(kind, "gzip")
}

// titlesIn returns the number of documented titles in a row that has the title of meters.
func (r *reader) titlesIn(row table.Row) (count int) {
	isMeterTitle := func(cell string) bool {
		return meterTitle.Has(cell) || cell != "" && strings.EqualFold(cell, r.Options.MeterColumn)
	}
	if len(row.Cells) < 2 || !slices.ContainsFunc(row.Cells, isMeterTitle) {
		return 0
	}
	for _, title := range []table.Column{dateTitle, deliveredTitle, usageTitle, energyTitle, previousTitle, registerTitle, connectionsTitle} {
		if slices.ContainsFunc(row.Cells, title.Has) {
			count++
		}
	}
	if count == 0 && len(row.Filled()) < shortestMonth && r.metersIn(row) > 0 { // a fact above the titles, such as "Meter,123"
		return 0
	}
	return count + 1
}

// metersIn scores a row with a registered meter and a further cell. More cells and a longer name score higher,
// because a wrong separator can cut the meter 2 out of the number 2,40.
func (r *reader) metersIn(row table.Row) int {
	at := slices.IndexFunc(row.Cells, r.names.isMeter)
	if len(row.Cells) < 2 || at < 0 {
		return 0
	}
	return len(row.Cells) + len(row.Cells[at])
}

// findTitles returns the place of the row of titles, or -1. Unknown titles stand above the first registered meter.
func (r *reader) findTitles(rows []table.Row) int {
	rows = rows[:min(len(rows), headRows)]
	best, most := -1, 0
	for i, row := range rows {
		if count := r.titlesIn(row); count > most {
			best, most = i, count
		}
	}
	if best >= 0 {
		return best
	}
	first := slices.IndexFunc(rows, func(row table.Row) bool { return r.metersIn(row) > 0 && hasValue(row) })
	for i := first - 1; i >= 0; i-- {
		filled := rows[i].Filled()
		isFull := len(filled) > 1 && 2*len(filled) > len(rows[first].Filled())
		if isFull && (!hasNumber(rows[i]) || len(filled) > shortestMonth) && r.metersIn(rows[i]) == 0 {
			return i
		}
	}
	return min(first, 1) - 1
}

// joinTitles makes one row of two rows of titles, such as Reading above both Previous and Current.
func (r *reader) joinTitles(rows []table.Row, first int) []table.Row {
	if first+1 == len(rows) || hasNumber(rows[first+1]) || r.metersIn(rows[first+1]) > 0 {
		return rows
	}
	upper, lower := rows[first], rows[first+1]
	joined := table.Row{Line: upper.Line}
	var group string
	spans := false
	for i := range max(len(upper.Cells), len(lower.Cells)) {
		if upper.Cell(i) == "" && lower.Cell(i) != "" && i > 0 && lower.Cell(i-1) != "" {
			spans = true
		} else {
			group = upper.Cell(i)
		}
		joined.Cells = append(joined.Cells, strings.TrimSpace(lower.Cell(i)+" "+group))
	}
	if !spans {
		return rows
	}
	return slices.Replace(rows, first, first+2, joined)
}

func hasValue(row table.Row) bool { return hasNumber(row) || slices.ContainsFunc(row.Cells, isBox) }

func hasNumber(row table.Row) bool { return slices.ContainsFunc(row.Cells, isQuantity) }

// findMeters finds the column of meters, and the rows that have registered ones.
func (r *reader) findMeters(g *grid) (err error) {
	titled := g.free(func(c *column) bool { return meterTitle.Has(c.title) })
	switch {
	case r.Options.MeterColumn != "":
		g.meter, err = g.named("meter-column", r.Options.MeterColumn)
	case len(titled) == 1:
		g.meter = titled[0]
	default:
		g.meter, err = r.chooseMeters(g, titled)
	}
	if err != nil {
		return err
	}
	g.meter.taken = true
	g.MoveTotals(g.isTotal(r.names))
	g.sampleRows(func(row table.Row) bool {
		m, known := r.names.find(g.meter.of(row))
		g.hasEnergy = g.hasEnergy || m.isEnergy()
		g.hasHouses = g.hasHouses || known && !m.isEnergy()
		return known
	})
	return nil
}

// chooseMeters returns the column that has the company's meters. A running number may look like m-1, m-2 and so on.
func (r *reader) chooseMeters(g *grid, titled []*column) (*column, error) {
	candidates := g.free(func(c *column) bool {
		if len(titled) > 0 && !slices.Contains(titled, c) || c.isRowNumber() && !isMeterTitle(c.meaning) {
			return false
		}
		return c.most(r.names.isMeter)
	})
	for _, isBetter := range []func(*column) bool{
		func(c *column) bool { return c.meaning.Unit == "" },
		func(c *column) bool { return isMeterTitle(c.meaning) || !c.all(isQuantity) },
	} {
		if better := slices.DeleteFunc(slices.Clone(candidates), func(c *column) bool { return !isBetter(c) }); len(better) > 0 {
			candidates = better
		}
	}
	if len(candidates) == 0 {
		candidates = titled
	}
	if len(candidates) == 0 {
		candidates = g.free(func(c *column) bool {
			return isMeterTitle(c.meaning) && slices.ContainsFunc(c.distinct(), r.names.isMeter)
		})
	}
	differs := func(c *column) bool { return !slices.Equal(c.distinct(), candidates[0].distinct()) }
	switch {
	case len(candidates) == 0:
		return nil, errNoSheet
	case slices.ContainsFunc(candidates, differs):
		return nil, doubt.Ask("several columns can have the meters", eachColumn("meter-column", candidates)...)
	}
	return candidates[0], nil
}

func isMeterTitle(m portalcsv.Meaning) bool {
	return m.Meter && !slices.Equal(m.Words, []string{"nr"}) || slices.Contains(m.Words, "id")
}

// isTotal returns the test for a row with the label of a total in place of its meter or its time.
func (g *grid) isTotal(n names) func(table.Row) bool {
	hasLabel := func(text string) bool { return slices.ContainsFunc(strings.Fields(text), cell.IsTotal) }
	times := g.free(func(c *column) bool { return timeWords.in(c.meaning.Words) })
	return func(row table.Row) bool {
		name := g.meter.of(row)
		switch {
		case name == "":
			return slices.ContainsFunc(row.Cells, hasLabel)
		case n.isMeter(name):
			return slices.ContainsFunc(times, func(c *column) bool { return !hasDigit(c.of(row)) && hasLabel(c.of(row)) })
		}
		return hasLabel(name)
	}
}

// sampleRows chooses the rows of the sample. If none passes the test, it has all rows.
func (g *grid) sampleRows(passes func(table.Row) bool) {
	g.sample = nil
	for i, row := range g.Rows {
		if passes(row) {
			g.sample = append(g.sample, i)
		}
	}
	if len(g.sample) == 0 && len(g.Rows) > 0 {
		g.sampleRows(func(table.Row) bool { return true })
	}
	for _, c := range g.columns {
		c.cells = nil
	}
}
