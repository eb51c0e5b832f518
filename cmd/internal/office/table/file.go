package table

import (
	"bytes"
	"slices"
)

// File is a text or workbook that can be read several times, such as after each answer to a question. It keeps the sheets
// that it has parsed, as long as together they need no more memory than one table may.
type File struct {
	Content []byte

	book        *Workbook
	sheets      map[string]parsedSheet
	cells, text int // of these sheets
}

type parsedSheet struct {
	rows []Row
	err  error
}

func (f *File) workbook() (_ *Workbook, err error) {
	if f.book == nil {
		f.sheets = map[string]parsedSheet{}
		f.book, err = OpenWorkbook(bytes.NewReader(f.Content), int64(len(f.Content)))
	}
	return f.book, err
}

// rowsOf returns the rows of a sheet of the opened workbook. The caller must not change them.
func (f *File) rowsOf(sheet string) ([]Row, error) {
	if parsed, found := f.sheets[sheet]; found {
		return parsed.rows, parsed.err
	}
	var kept keeper
	if err := f.book.each(sheet, paddedCells, kept.add); err != nil {
		f.sheets[sheet] = parsedSheet{err: err}
		return nil, err
	}
	if f.cells+kept.cells <= maxTableCells && f.text+kept.text <= maxText {
		f.sheets[sheet] = parsedSheet{rows: kept.rows}
		f.cells += kept.cells
		f.text += kept.text
	}
	return kept.rows, nil
}

func cloneRows(rows []Row) []Row {
	rows = slices.Clone(rows)
	for i := range rows {
		rows[i].Cells = slices.Clone(rows[i].Cells)
	}
	return rows
}
