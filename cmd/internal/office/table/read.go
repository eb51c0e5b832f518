package table

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	// maxText limits the text of a sheet that is read into memory, and maxTableCells its cells. A cell needs 16 bytes.
	maxText       = 64 << 20
	maxTableCells = 1 << 23
	// paddedCells is the width up to which a row keeps the empty cells at its end.
	paddedCells = 64
	// rowCells is the memory of a row itself, counted in cells.
	rowCells = 4
)

// ErrTooLarge concerns a table that is not read into memory.
var ErrTooLarge = errors.New("the table is too large")

// Table is the rows of a file that are not empty, without spaces around their cells.
type Table struct {
	Rows      []Row
	Separator rune
	Sheet     string   // its name, in a workbook
	Unread    []string // names of the other sheets that have cells
	Hidden    string   // see [Workbook.HiddenNote]
}

// Read reads a text or workbook. The separator is the one with which the first rows have the highest score. There are
// no rows if that is zero. Only one sheet of a workbook may have a score.
func Read(file []byte, score func(Row) int) (Table, error) {
	return (&File{Content: file}).Read(score)
}

// Read is like the function [Read]. Each call returns rows of its own.
func (f *File) Read(score func(Row) int) (Table, error) {
	return f.ReadChosen(func(string) bool { return true }, score)
}

// ReadChosen is like [Read], and looks only at the chosen sheets of a workbook. A further score applies if those
// before it find no rows.
func (f *File) ReadChosen(isChosen func(sheet string) bool, scores ...func(Row) int) (t Table, err error) {
	switch kind := KindOf(f.Content); kind {
	case "":
		text := Decode(f.Content)
		for _, score := range scores {
			if d, _, most := bestDialect(text, score); most > 0 {
				t.Rows, _, err = split(text, d.Separator, 0)
				t.Separator = d.Separator
				break
			}
		}
		return t, err
	case Excel:
		return f.readSheet(isChosen, scores)
	default:
		return t, KindError{kind}
	}
}

// KindOf is like [Kind] for a whole file. It also names the documents that are zip archives.
func KindOf(file []byte) string {
	kind := Kind(file[:min(len(file), HeadBytes)])
	if kind != Zip {
		return kind
	}
	archive, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return Damaged
	}
	return cmp.Or(ArchiveKind(archive), kind)
}

// readSheet returns the rows of the sheet that has the first score which any has.
func (f *File) readSheet(isChosen func(string) bool, scores []func(Row) int) (found Table, err error) {
	w, err := f.workbook()
	if err != nil {
		return Table{}, err
	}
	var filled, names []string
	best := len(scores) - 1
	for _, name := range w.Sheets() {
		if !isChosen(name) {
			continue
		}
		rows, err := f.rowsOf(name)
		if err != nil {
			return Table{}, fmt.Errorf("sheet %q: %w", name, err)
		}
		if len(rows) > 0 {
			filled = append(filled, name)
		}
		rank := slices.IndexFunc(scores[:best+1], func(score func(Row) int) bool { return sum(rows, score) > 0 })
		if rank < 0 {
			continue
		}
		if rank < best {
			best, names = rank, nil
		}
		found = Table{Rows: rows, Separator: '\t', Sheet: name, Hidden: w.HiddenNote(name)}
		names = append(names, name)
	}
	if len(names) > 1 {
		return Table{}, SheetsError{names}
	}
	for _, name := range filled {
		if name != found.Sheet {
			found.Unread = append(found.Unread, name)
		}
	}
	found.Rows = cloneRows(found.Rows)
	return found, nil
}

// SheetsError says that several sheets of a workbook have a table.
type SheetsError struct{ Names []string }

func (e SheetsError) Error() string {
	return fmt.Sprintf("the sheets %q all have such a table: save the one that counts in a file of its own", e.Names)
}

// A keeper copies rows into memory, and counts their cells.
type keeper struct {
	rows        []Row
	most        int // rows, or 0
	cells, text int
}

// add keeps a row unless it is empty.
func (k *keeper) add(r Row) error {
	filled := len(r.Cells)
	for filled > 0 && strings.TrimSpace(r.Cells[filled-1]) == "" {
		filled--
	}
	if filled == 0 {
		return nil
	}
	width := len(r.Cells)
	if k.most == 0 { // A sample is small, and has the rows as a large file passes them.
		width = max(filled, min(width, paddedCells))
	}
	cells := make([]string, width)
	for i, cell := range r.Cells[:filled] {
		cells[i] = strings.TrimSpace(cell)
		k.text += len(cell)
	}
	if k.cells += len(cells) + rowCells; k.cells > maxTableCells {
		return fmt.Errorf("%w: it has more than %d cells up to line %d, so split it or delete columns", ErrTooLarge, maxTableCells, r.Line)
	}
	if k.text > maxText {
		return fmt.Errorf("%w: it has more than %d MiB of text, so split it", ErrTooLarge, maxText>>20)
	}
	if k.rows = append(k.rows, Row{r.Line, cells}); len(k.rows) == k.most {
		return errEnough
	}
	return nil
}
