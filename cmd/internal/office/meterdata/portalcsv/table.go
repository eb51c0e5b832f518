package portalcsv

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	tables "github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// cellKind is the form of a cell.
type cellKind int

const (
	blankCell cellKind = iota
	numberCell
	momentCell
	textCell
)

func kindOf(cell string) cellKind {
	cell = strings.TrimSpace(cell)
	if isMissing(cell) {
		return blankCell
	}
	if _, is := plainNumeral(cell); is {
		return numberCell
	}
	return parse(cell).kind
}

// content is a cell that is not blank.
type content struct {
	kind       cellKind
	start, end cell.Moment
	isSpan     bool
	number     cell.Numeral
}

func parse(text string) *content {
	if start, end, isSpan, ok := cell.Span(text); ok {
		return &content{kind: momentCell, start: start, end: end, isSpan: isSpan}
	}
	if n, ok := splitNumeral(text); ok {
		return &content{kind: numberCell, number: n}
	}
	return &content{kind: textCell}
}

// memo keeps the meaning of texts that many rows share, such as the times in a file with many meters.
type memo[T any] map[string]T

func (m memo[T]) get(text string, meaning func(string) T) T {
	found, known := m[text]
	if !known {
		text = strings.Clone(text)
		found = meaning(text)
		m.keep(text, found)
	}
	return found
}

func (m memo[T]) keep(text string, meaning T) {
	const most, longest = 1 << 16, 256
	if len(m) < most && len(text) <= longest {
		m[text] = meaning
	}
}

// record is one record of a file with the number of its first line.
type record struct {
	line  int
	cells []string
}

// count returns the number of cells of a kind.
func (r record) count(kind cellKind) int {
	return countFunc(r.cells, func(cell string) bool { return kindOf(cell) == kind })
}

func countFunc(cells []string, is func(string) bool) (count int) {
	for _, cell := range cells {
		if is(cell) {
			count++
		}
	}
	return count
}

// isBlank reports whether no cell has a value.
func (r record) isBlank() bool {
	return !slices.ContainsFunc(r.cells, func(cell string) bool { return !isMissing(strings.TrimSpace(cell)) })
}

// table is the part of a file that has a header and rows of data.
type table struct {
	part Part
	text tables.Text
	tables.Dialect
	header              []string
	nameless            bool       // no row has the names of the columns
	forms               []string   // units and forms of dates, from the row below the header
	before              []record   // the records above the header
	sample              [][]string // the first rows of data
	from, to            int        // its columns, if other tables stand beside it
	firstLine, lastLine int        // of the data
	halves              []int      // columns whose numbers have two cells, see findHalves
	unnamed             bool       // there are numbers behind the last name of the header
}

// openTable finds the separator and the header of a part.
func openTable(part Part) (t *table, err error) {
	t = &table{part: part}
	if t.text, err = tables.OpenText(part.Open); err != nil {
		return t, err
	}
	var rows []tables.Row
	if t.Dialect, rows, err = t.text.Sample(typedCells); err != nil || len(rows) == 0 {
		return t, cmp.Or(err, errors.New("the file is empty: want a header line first"))
	}
	sample := make([]record, len(rows))
	for i, r := range rows {
		sample[i] = record{part.lineOf(r.Line), r.Cells}
	}
	t.findHeader(sample)
	for _, r := range sample {
		if r.line >= t.firstLine && len(t.sample) < doubt.SampleRows {
			t.sample = append(t.sample, t.join(r.cells))
		}
	}
	return t, nil
}

// typedCells counts cells with times and numbers. A wrong separator leaves them joined, or
// cuts them into pieces. Times count double, because a decimal comma cuts one number into two.
func typedCells(row tables.Row) int {
	if r := (record{cells: row.Cells}); len(r.cells) > 1 {
		return 1 + 4*r.count(numberCell) + 8*r.count(momentCell)
	}
	return 0
}

// each calls do for all records of the part. Their length and the whole content count towards the
// limits of a builder. A pass that only examines the part takes an empty builder, so that its bytes do not
// count twice. The cells are reused.
func (t *table) each(b *intervals.Builder, do func(record) error) error {
	text, err := t.text.Open()
	if err != nil {
		return err
	}
	defer text.Close() //nolint:errcheck // it was only read
	return t.Each(b.LimitRecords(text), func(r tables.Row) error {
		return do(record{t.part.lineOf(r.Line), t.within(t.join(r.Cells))})
	})
}
