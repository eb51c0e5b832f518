package table

import (
	"archive/zip"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const (
	// maxWorkbook limits the unpacked size of a workbook, and maxInMemory that of its shared texts.
	maxWorkbook = 1 << 30
	maxInMemory = 128 << 20
	// maxWorkbookCells limits the cells of all sheets that are read. No workbook within maxWorkbook has so many filled ones.
	maxWorkbookCells = 1 << 27
)

// Workbook is an xlsx file. Its sheets are read row by row.
type Workbook struct {
	parts   map[string]*zip.File // by their names in lower case
	names   []string             // of the sheets
	sheets  map[string]link      // by name
	texts   sharedTexts
	formats formats
	cells   int            // that were read
	hidden  map[string]int // the number of hidden rows, by the sheets that were read
}

// A link leads to another part of the workbook.
type link struct {
	ID     string `xml:"Id,attr"`
	Type   string `xml:",attr"`
	Target string `xml:",attr"`
}

// part returns the name of the part to which a link leads.
func (l link) part() string {
	name := strings.ReplaceAll(l.Target, `\`, "/")
	if !path.IsAbs(name) {
		name = path.Join("/xl", name)
	}
	return strings.ToLower(name[1:])
}

// OpenWorkbook opens an xlsx file.
func OpenWorkbook(file io.ReaderAt, size int64) (*Workbook, error) {
	archive, err := zip.NewReader(file, size)
	if err != nil {
		return nil, damaged(err)
	}
	if err := checkSize(archive); err != nil {
		return nil, err
	}
	w := &Workbook{parts: map[string]*zip.File{}, sheets: map[string]link{}, hidden: map[string]int{}}
	for _, f := range archive.File {
		w.parts[strings.ToLower(strings.ReplaceAll(f.Name, `\`, "/"))] = f
	}
	var list struct {
		Links []link `xml:"Relationship"`
	}
	if err := w.decode("xl/_rels/workbook.xml.rels", &list); err != nil {
		return nil, err
	}
	if err := w.readContents(list.Links); err != nil {
		return nil, err
	}
	var styles styleSheet
	if err := w.decode(partOf(list.Links, "styles"), &styles); err != nil {
		return nil, err
	}
	w.formats.styles = styles.formats()
	if err := w.read(partOf(list.Links, "sharedStrings"), w.texts.read); err != nil {
		return nil, err
	}
	return w, nil
}

// partOf returns the name of the only part of a type. Without a link it has the usual name.
func partOf(links []link, kind string) string {
	for _, l := range links {
		if path.Base(l.Type) == kind {
			return l.part()
		}
	}
	return link{Target: kind + ".xml"}.part()
}

// readContents reads the list of sheets, and the settings that change the meaning of cells.
func (w *Workbook) readContents(links []link) error {
	var book struct {
		Properties struct {
			From1904 string `xml:"date1904,attr"`
		} `xml:"workbookPr"`
		Calculation struct {
			OnLoad string `xml:"fullCalcOnLoad,attr"`
		} `xml:"calcPr"`
		Sheets []struct {
			Name string `xml:"name,attr"`
			Link string `xml:"id,attr"`
		} `xml:"sheets>sheet"`
	}
	if err := w.decode("xl/workbook.xml", &book); err != nil {
		return err
	}
	if len(book.Sheets) == 0 {
		return damaged(errors.New("it has no sheet"))
	}
	w.formats.uncalculated = isTrue(book.Calculation.OnLoad)
	w.formats.epoch = time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
	if isTrue(book.Properties.From1904) {
		w.formats.epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	byID := map[string]link{}
	for _, l := range links {
		byID[l.ID] = l
	}
	taken := map[string]bool{}
	for _, sheet := range book.Sheets {
		l, linked := byID[sheet.Link]
		if _, twice := w.sheets[sheet.Name]; twice || linked && taken[l.part()] {
			return damaged(fmt.Errorf("the sheet %.40q is listed twice", sheet.Name))
		}
		taken[l.part()] = true
		w.names = append(w.names, sheet.Name)
		w.sheets[sheet.Name] = l
	}
	return nil
}

func isTrue(value string) bool {
	is, _ := strconv.ParseBool(value) // an absent one is false
	return is
}

// read passes the XML of a part to a function, unless the workbook lacks it.
func (w *Workbook) read(name string, do func(io.Reader) error) error {
	part := w.parts[name]
	if part == nil {
		return nil
	}
	content, err := part.Open()
	if err != nil {
		return damaged(err)
	}
	defer content.Close() //nolint:errcheck // it was only read
	return do(content)
}

// decode reads a part that stays in memory.
func (w *Workbook) decode(name string, into any) error {
	return w.read(name, func(content io.Reader) error {
		if w.parts[name].UncompressedSize64 > maxPart {
			return errLargeWorkbook
		}
		if err := decoderOf(content).Decode(into); err != nil {
			return damaged(err)
		}
		return nil
	})
}

func damaged(err error) error {
	return fmt.Errorf("the workbook is corrupt, download or save it again: %w", err)
}

var errLargeWorkbook = fmt.Errorf("the workbook unpacks to more than %d MiB, or needs too much memory: save the sheet as CSV, or split it", maxWorkbook>>20)

// checkSize adds up the sizes that an archive states. Its reader fails on a part that has more bytes.
func checkSize(archive *zip.Reader) error {
	var all uint64
	for _, f := range archive.File {
		if all += min(f.UncompressedSize64, maxWorkbook+1); all > maxWorkbook {
			return errLargeWorkbook
		}
	}
	return nil
}

// Sheets returns the names of the sheets, also of hidden ones.
func (w *Workbook) Sheets() []string { return w.names }

// HiddenNote returns the note on the hidden rows of a sheet that was read, or "". The sums of a filtered sheet lack them.
func (w *Workbook) HiddenNote(sheet string) string {
	if w.hidden[sheet] == 0 {
		return ""
	}
	return fmt.Sprintf("The sheet %.40q has %s. Hidden rows count like the others, so delete those that must not.",
		sheet, phrase.Count(uint64(w.hidden[sheet]), "hidden row"))
}

// WriteText writes a sheet as a text with tabs between the cells. Each row has the line of its number. Cells have
// their values, not the rounded ones that a spreadsheet shows; days and times are written as 2026-11-30 14:00:00.
// Numbers are without the noise that [WithoutNoise] finds in steps of millionths, which meter data have.
func (w *Workbook) WriteText(sheet string, out io.Writer) error {
	const millionths = 6
	w.formats.decimals = millionths
	lines := csv.NewWriter(out)
	lines.Comma = '\t'
	written := 0
	err := w.each(sheet, sheetColumns, func(r Row) error {
		for written++; written < r.Line; written++ {
			_ = lines.Write(nil) // the next write returns the error too
		}
		return lines.Write(r.Cells)
	})
	if err != nil {
		return err
	}
	lines.Flush()
	return lines.Error()
}

// each calls do for the rows of a sheet that have cells. A row is as wide as those above it, but gets empty cells at its
// end only up to a width. The cells are reused.
func (w *Workbook) each(sheet string, padded int, do func(Row) error) error {
	l := w.sheets[sheet]
	if l.Type != "" && path.Base(l.Type) != "worksheet" { // it has only a chart
		return nil
	}
	if w.parts[l.part()] == nil {
		return damaged(fmt.Errorf("the sheet %q is missing", sheet))
	}
	if err := w.count(sheetColumns); err != nil { // even an empty sheet takes this much work
		return err
	}
	var shape outline
	if err := w.read(l.part(), shape.read); err != nil {
		return err
	}
	w.hidden[sheet] = shape.hidden
	rows := newRowWriter(&shape, padded)
	return w.read(l.part(), func(content io.Reader) error {
		return newCellReader(w, content).each(func(line int, cells []storedCell) error {
			row := rows.of(line, cells)
			if err := w.count(len(row.Cells)); err != nil {
				return err
			}
			return do(row)
		})
	})
}

// count adds cells that were read.
func (w *Workbook) count(cells int) error {
	if w.cells += cells; w.cells > maxWorkbookCells {
		return fmt.Errorf("%w: the workbook has more than %d cells, so split it or delete columns", ErrTooLarge, maxWorkbookCells)
	}
	return nil
}
