package portalcsv

import (
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
	tables "github.com/tallyvault/tallyvault/cmd/internal/table"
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
	switch {
	case isMissing(cell):
		return blankCell
	case plainDigits(cell):
		return numberCell
	}
	if _, _, _, ok := parseSpan(cell); ok {
		return momentCell
	}
	if _, ok := splitNumeral(cell); ok {
		return numberCell
	}
	return textCell
}

// record is one record of a file with the number of its first line.
type record struct {
	line  int
	cells []string
}

// count returns the number of cells of a kind.
func (r record) count(kind cellKind) int {
	n := 0
	for _, cell := range r.cells {
		if kindOf(cell) == kind {
			n++
		}
	}
	return n
}

// isBlank reports whether no cell has a value.
func (r record) isBlank() bool {
	return !slices.ContainsFunc(r.cells, func(cell string) bool { return !isMissing(strings.TrimSpace(cell)) })
}

// table is the part of a file that has a header and rows of data.
type table struct {
	part      Part
	charset   tables.Charset
	separator rune
	header    []string
	nameless  bool     // no row has the names of the columns
	forms     []string // units and forms of dates, from the row below the header
	before    []record // the records above the header
	lazy      bool     // quotes within cells are ordinary characters
	firstLine int      // of the data
	halves    []int    // columns whose numbers have two cells, see findHalves
	unnamed   bool     // there are numbers behind the last name of the header
}

const (
	// sampleRecords and sampleBytes limit the beginning of a file in which the header must
	// be.
	sampleRecords = 500
	sampleBytes   = 4 << 20
)

// findCharset returns the encoding of a part.
func findCharset(part Part) (tables.Charset, error) {
	content, err := part.Open()
	if err != nil {
		return tables.Charset{}, err
	}
	defer content.Close() //nolint:errcheck // it was only read
	return tables.FindCharset(io.LimitReader(content, intervals.MaxBytes))
}

// openTable finds the separator and the header of a part.
func openTable(part Part) (table, error) {
	t := table{part: part}
	var err error
	if t.charset, err = findCharset(part); err != nil {
		return t, err
	}
	var best []record
	var bestErr error
	most := -1
	for _, s := range tables.Separators {
		with := t
		with.separator = s.Mark
		sample, err := with.sample()
		if errors.Is(err, csv.ErrBareQuote) {
			with.lazy = true
			sample, err = with.sample()
		}
		if score := typedCells(sample); score > most {
			most, best, bestErr, t.separator, t.lazy = score, sample, err, s.Mark, with.lazy
		}
	}
	if bestErr != nil {
		return t, bestErr
	}
	if len(best) == 0 {
		return t, errors.New("the file is empty: want a header line first")
	}
	t.findHeader(best)
	return t, nil
}

// typedCells counts cells with times and numbers. A wrong separator leaves them joined, or
// cuts them into pieces. Times count double, because a decimal comma cuts one number into two.
func typedCells(sample []record) int {
	score := 0
	for _, r := range sample {
		if len(r.cells) > 1 {
			score += 1 + 4*r.count(numberCell) + 8*r.count(momentCell)
		}
	}
	return score
}

var errEnough = errors.New("enough records")

// sample reads the first records.
func (t table) sample() (list []record, err error) {
	size := 0
	err = t.each(func(r record) error {
		for _, cell := range r.cells {
			size += len(cell)
		}
		list = append(list, record{r.line, slices.Clone(r.cells)})
		if len(list) == sampleRecords || size > sampleBytes {
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return list, err
}

// each calls do for all records of the part, with limits on their length and on the whole
// content. The cells are reused.
func (t table) each(do func(record) error) error {
	counter, err := intervals.NewBuilder(intervals.Options{})
	if err != nil {
		return err
	}
	return t.eachCounted(counter, do)
}

// eachCounted is like each, but counts the content towards the limits of a builder.
func (t table) eachCounted(b *intervals.Builder, do func(record) error) error {
	content, err := t.part.Open()
	if err != nil {
		return err
	}
	defer content.Close() //nolint:errcheck // it was only read
	text, err := t.charset.Text(content)
	if err != nil {
		return err
	}
	return tables.Dialect{Separator: t.separator, Lazy: t.lazy}.Each(b.LimitRecords(text), func(r tables.Row) error {
		return do(record{t.part.lineOf(r.Line), t.join(r.Cells)})
	})
}
