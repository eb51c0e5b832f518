package table

import (
	"archive/zip"
	"encoding/csv"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"
)

const (
	// maxWorkbook limits the unpacked size of a workbook, and maxInMemory that of its parts which stay in memory.
	maxWorkbook = 1 << 30
	maxInMemory = 128 << 20
	// largeSheet is the size above which a sheet is read from a temporary file.
	largeSheet = 4 << 20
)

// Workbook is an xlsx file.
type Workbook struct {
	archive *zip.Reader
	file    *excelize.File
	formats formats
}

// OpenWorkbook opens an xlsx file. The caller must close it.
func OpenWorkbook(file io.ReaderAt, size int64) (_ *Workbook, err error) {
	defer survive(&err)
	w := &Workbook{}
	if w.archive, err = zip.NewReader(file, size); err != nil {
		return nil, damaged(err)
	}
	if err := checkSize(w.archive, size); err != nil {
		return nil, err
	}
	w.file, err = excelize.OpenReader(io.NewSectionReader(file, 0, size), excelize.Options{RawCellValue: true, UnzipSizeLimit: maxWorkbook, UnzipXMLSizeLimit: largeSheet})
	if err == nil {
		w.formats, err = formatsOf(w.file)
	}
	if err != nil {
		if w.file != nil {
			_ = w.Close() // the first error says more
		}
		return nil, damaged(err)
	}
	return w, nil
}

func damaged(err error) error {
	return fmt.Errorf("the workbook is damaged, download or save it again: %w", err)
}

// survive turns a panic of the library, which trusts some numbers in a file, into an error.
func survive(err *error) {
	if cause := recover(); cause != nil {
		*err = damaged(fmt.Errorf("%v", cause))
	}
}

// checkSize adds up the sizes that an archive states. Its reader fails on a part that has more bytes.
func checkSize(archive *zip.Reader, packed int64) error {
	all, inMemory := uint64(0), uint64(packed)
	for _, f := range archive.File {
		size, name := min(f.UncompressedSize64, maxWorkbook+1), strings.ToLower(f.Name)
		if all += size; size <= largeSheet || !strings.HasPrefix(name, "xl/worksheets/sheet") && name != "xl/sharedstrings.xml" {
			inMemory += size
		}
	}
	if all > maxWorkbook || inMemory > maxInMemory {
		return fmt.Errorf("the workbook unpacks to more than %d MiB, or needs more than %d MiB of memory: save the sheet as CSV, or split it", maxWorkbook>>20, maxInMemory>>20)
	}
	return nil
}

// Close removes the temporary files.
func (w *Workbook) Close() error { return w.file.Close() }

// Sheets returns the names of the sheets, also of hidden ones.
func (w *Workbook) Sheets() []string { return w.file.GetSheetList() }

// WriteText writes a sheet as a text with tabs between the cells. Each row has the line of its number. Cells have
// their values, not the rounded ones that a spreadsheet shows; days and times are written as 2026-11-30 14:00:00.
func (w *Workbook) WriteText(sheet string, out io.Writer) (err error) {
	defer survive(&err)
	content, err := w.open(sheet)
	if err != nil || content == nil {
		return err
	}
	merged, err := findMerged(content)
	if err = errors.Join(err, content.Close()); err != nil {
		return err
	}
	if content, err = w.open(sheet); err != nil {
		return err
	}
	defer content.Close() //nolint:errcheck // it was only read
	rows, err := w.file.Rows(sheet)
	if err != nil {
		return damaged(err)
	}
	defer rows.Close() //nolint:errcheck // it was only read
	styles := &styleReader{tokens: xml.NewDecoder(content), uncalculated: w.formats.uncalculated, taken: true}
	// By column: the last line with a plain number, and how many such lines came after its last title.
	lines, numeric, counts := csv.NewWriter(out), map[int]int{}, map[int]int{}
	lines.Comma = '\t'
	for line, width := 1, 0; rows.Next(); line++ {
		cells, err := rows.Columns()
		if err != nil {
			return damaged(err)
		}
		numbers, err := styles.of(line)
		if err != nil {
			return err
		}
		if width = max(width, len(cells)); len(cells) > 0 {
			cells = append(cells, make([]string, width-len(cells))...)
		}
		for _, n := range numbers {
			if n.column < len(cells) {
				if cells[n.column] = w.formats.text(cells[n.column], n.style); !w.formats.of(n.style).isTime() {
					numeric[n.column] = line
					counts[n.column]++
				}
			}
		}
		for i, cell := range cells {
			if last := numeric[i]; last != line {
				if cells[i] = strings.Join(strings.Fields(cell), " "); counts[i] > 0 {
					cells[i] = amongNumbers(cells[i])
				}
				if cell != "" && strings.Trim(cell, "0123456789.,- ") != "" {
					counts[i] = 0
				}
			}
		}
		merged.fill(line, cells, func(i int) bool {
			return numeric[i] == line || plainNumber.MatchString(strings.Replace(cells[i], ",", ".", 1))
		})
		if err := lines.Write(cells); err != nil {
			return err
		}
	}
	lines.Flush()
	return errors.Join(styles.end(), lines.Error())
}

// open returns the XML of a sheet, or nil for one that has only a chart.
func (w *Workbook) open(sheet string) (io.ReadCloser, error) {
	var list struct {
		Links []struct {
			ID     string `xml:"Id,attr"`
			Type   string `xml:",attr"`
			Target string `xml:",attr"`
		} `xml:"Relationship"`
	}
	text, _ := w.file.Pkg.Load("xl/_rels/workbook.xml.rels")
	links, _ := text.([]byte)
	if err := xml.Unmarshal(links, &list); err != nil {
		return nil, damaged(err)
	}
	id := w.file.WorkBook.Sheets.Sheet[slices.Index(w.Sheets(), sheet)].ID
	for _, link := range list.Links {
		if link.ID != id {
			continue
		}
		if path.Base(link.Type) != "worksheet" {
			return nil, nil
		}
		name := strings.ReplaceAll(link.Target, `\`, "/")
		if !path.IsAbs(name) {
			name = path.Join("/xl", name)
		}
		if content, err := w.archive.Open(name[1:]); err == nil {
			return content, nil
		}
	}
	return nil, damaged(fmt.Errorf("the sheet %q is missing", sheet))
}
