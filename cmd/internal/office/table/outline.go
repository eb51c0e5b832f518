package table

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// mergedDown matches the tag of cells that are merged, behind its first character.
var mergedDown = lazyregexp.New(`^(?:\w+:)?mergeCell\s[^>]*ref=["']([A-Z]+)([0-9]+):[A-Z]+([0-9]+)`)

// hiddenRow matches the tag of a row that is hidden, also by a filter.
var hiddenRow = lazyregexp.New(`\shidden=["'](1|true)["']`)

const (
	// leastMerged rows share a day or a meter. Titles are often merged over two.
	leastMerged = 3
	// wideGap is the number of empty columns in a run that shrinks to one. A cell behind it is a stray one.
	wideGap = 64
)

// An outline is what the rows of a sheet need in advance: its merged cells, and its columns with cells.
type outline struct {
	merged map[int][]span // by the first row
	spans  int
	used   [sheetColumns]bool
	column int // of the last cell, from 1

	hidden   int  // rows with content that a spreadsheet does not show
	isHidden bool // the last row is one, and is not counted yet
}

// A span is a cell that is merged with those below it.
type span struct {
	column, last int
	text         string
}

// read looks only at the tags of a sheet, which is several times faster than parsing it.
func (o *outline) read(sheet io.Reader) error {
	o.merged = map[int][]span{}
	for tags := bufio.NewReader(sheet); ; {
		tag, err := tags.ReadSlice('<')
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return damaged(err)
		}
		switch string(nameOf(tag)) {
		case "row":
			o.column = 0
			o.isHidden = bytes.Contains(tag, []byte("hidden")) && hiddenRow.Match(tag)
		case "c":
			o.addCell(tag)
		case "mergeCell":
			o.addMerged(tag)
		}
		if o.spans > maxTableCells/rowCells {
			return errLargeWorkbook
		}
	}
}

// nameOf returns the name of a tag that opens an element, without its prefix.
func nameOf(tag []byte) []byte {
	start := 0
	for i, c := range tag {
		switch {
		case c == ':':
			start = i + 1
		case c <= ' ', c == '/', c == '>':
			return tag[start:i]
		}
	}
	return nil
}

// addCell marks the column of a cell that has content. A cell without a name follows the last one.
func (o *outline) addCell(tag []byte) {
	o.column++
	if _, name, named := bytes.Cut(tag, []byte("r=")); named && len(name) > 1 {
		o.column = max(o.column, columnOf(name[1:]))
	}
	if o.column <= sheetColumns && !bytes.Contains(tag, []byte("/>")) {
		o.used[o.column-1] = true
		if o.isHidden {
			o.hidden++
			o.isHidden = false
		}
	}
}

func (o *outline) addMerged(tag []byte) {
	found := mergedDown.FindSubmatch(tag)
	if found == nil {
		return
	}
	first, _ := strconv.Atoi(string(found[2])) // one that is too large is no row
	last, _ := strconv.Atoi(string(found[3]))
	if last-first+1 >= leastMerged {
		o.merged[first] = append(o.merged[first], span{column: columnOf(found[1]) - 1, last: last})
		o.spans++
	}
}

// places returns the place of each column in a row. Those in a wide gap share one.
func (o *outline) places() []int {
	places := make([]int, sheetColumns)
	for column, next := 0, 0; column < sheetColumns; {
		gap := slices.Index(o.used[column:], true)
		run := gap + 1 // the gap and the used column behind it
		if gap < 0 {
			run = sheetColumns - column
		}
		for i := range run {
			places[column+i] = next
			if gap < wideGap || i >= gap-1 {
				next++
			}
		}
		column += run
	}
	return places
}

// A rowWriter turns the filled cells of a sheet into rows.
type rowWriter struct {
	outline *outline
	places  []int
	padded  int // the width up to which a row gets empty cells at its end
	width   int
	cells   []string

	open      map[int]span // by place
	inAmounts []bool       // by column: it has a number below its last title
}

func newRowWriter(o *outline, padded int) *rowWriter {
	return &rowWriter{outline: o, places: o.places(), padded: padded, open: map[int]span{}, inAmounts: make([]bool, sheetColumns)}
}

// of returns the row of some cells.
func (w *rowWriter) of(line int, cells []storedCell) Row {
	w.cells = w.cells[:0]
	for _, c := range cells {
		text := w.textOf(c)
		for len(w.cells) < w.places[c.column] {
			w.cells = append(w.cells, "")
		}
		w.cells = append(w.cells, text)
	}
	w.width = max(w.width, len(w.cells))
	for len(w.cells) < min(w.width, w.padded) {
		w.cells = append(w.cells, "")
	}
	w.repeatMerged(line, cells)
	return Row{line, w.cells}
}

// textOf returns the text of a cell, and follows the kind of its column.
func (w *rowWriter) textOf(c storedCell) string {
	switch c.kind {
	case amountCell:
		w.inAmounts[c.column] = true
	case textCell:
		if strings.Trim(c.text, "0123456789.,- ") != "" {
			w.inAmounts[c.column] = false
		} else if w.inAmounts[c.column] {
			return amongNumbers(c.text)
		}
		return formulaText(c.text)
	case typedCell:
	}
	return c.text
}

// repeatMerged copies the text of a merged cell into the rows below it. An amount is never repeated.
func (w *rowWriter) repeatMerged(line int, cells []storedCell) {
	for _, s := range w.outline.merged[line] {
		at, filled := slices.BinarySearchFunc(cells, s.column, func(c storedCell, column int) int { return c.column - column })
		if filled && cells[at].kind != amountCell && !plainNumber.MatchString(strings.Replace(cells[at].text, ",", ".", 1)) {
			s.text = cells[at].text
			w.open[w.places[s.column]] = s
		}
	}
	for place, s := range w.open {
		if line > s.last {
			delete(w.open, place)
			continue
		}
		for len(w.cells) <= place {
			w.cells = append(w.cells, "")
		}
		if w.cells[place] == "" {
			w.cells[place] = s.text
		}
	}
}
