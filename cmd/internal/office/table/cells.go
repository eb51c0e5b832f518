package table

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// The size of a sheet in a spreadsheet.
const (
	sheetColumns = 1 << 14
	sheetRows    = 1 << 20
)

// A cell is a filled cell of a workbook. Its text shows its type.
type storedCell struct {
	column int // from 0
	text   string
	kind   cellKind
}

type cellKind int

const (
	textCell   cellKind = iota
	amountCell          // a number, perhaps with a unit
	typedCell           // a time, a share, a boolean or an error
)

// A cellReader reads the XML of a sheet.
type cellReader struct {
	book   *Workbook
	tokens *tokenReader
	row    int
	column int // of the last cell, from 1
	size   int // of the row's texts
	cells  []storedCell

	inPercent        bool // the style of the row shows percentages
	columnsInPercent [sheetColumns]bool
}

func newCellReader(book *Workbook, content io.Reader) *cellReader {
	return &cellReader{book: book, tokens: newTokenReader(content)}
}

// each calls do for each row that has filled cells.
func (r *cellReader) each(do func(line int, cells []storedCell) error) error {
	for {
		token, err := r.tokens.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		switch t := token.(type) {
		case xml.StartElement:
			err = r.begin(t)
		case xml.EndElement:
			if t.Name.Local == "row" && len(r.cells) > 0 {
				err = do(r.row, r.cells)
				r.cells = r.cells[:0]
			}
		}
		if err != nil {
			return err
		}
	}
}

func (r *cellReader) begin(element xml.StartElement) error {
	switch element.Name.Local {
	case "col":
		r.readColumns(element)
	case "row":
		return r.beginRow(element)
	case "c":
		return r.readCell(element)
	case "extLst": // Extensions have elements of the same names.
		return r.tokens.skip()
	}
	return nil
}

func (r *cellReader) readColumns(element xml.StartElement) {
	if !r.book.formats.of(numberAttribute(element, "style")).percent {
		return
	}
	last := min(numberAttribute(element, "max"), sheetColumns)
	for column := max(numberAttribute(element, "min"), 1); column <= last && !r.columnsInPercent[column-1]; column++ {
		r.columnsInPercent[column-1] = true
	}
}

func (r *cellReader) beginRow(element xml.StartElement) error {
	row, err := strconv.Atoi(attribute(element, "r"))
	if err == nil && row <= r.row {
		return damaged(fmt.Errorf("row %d follows row %d", row, r.row))
	}
	if r.row = max(row, r.row+1); r.row > sheetRows {
		return damaged(fmt.Errorf("row %d cannot be read", r.row))
	}
	if len(r.cells) > 0 {
		return damaged(fmt.Errorf("cells stand outside a row, before row %d", r.row))
	}
	r.column = 0
	r.size = 0
	r.inPercent = r.book.formats.of(numberAttribute(element, "s")).percent
	return nil
}

func (r *cellReader) readCell(element xml.StartElement) error {
	column := columnOf(attribute(element, "r"))
	if column > 0 && column <= r.column {
		return damaged(fmt.Errorf("the cells of row %d are not in order", r.row))
	}
	if r.column = max(column, r.column+1); r.column > sheetColumns {
		return damaged(fmt.Errorf("row %d has more than %d columns", r.row, sheetColumns))
	}
	value, isFormula, err := readValue(r.tokens)
	if err != nil {
		return err
	}
	if isFormula && r.lacksResult(attribute(element, "t"), value) {
		return fmt.Errorf("the formula in row %d, column %d has no result: open the workbook in a spreadsheet, let it calculate, and save it again", r.row, r.column)
	}
	if value == "" {
		return nil
	}
	c, err := r.cellOf(element, value)
	if err != nil || c.text == "" {
		return err
	}
	if r.size += len(c.text); r.size > maxText {
		return errLargeWorkbook
	}
	c.column = r.column - 1
	r.cells = append(r.cells, c)
	return nil
}

func (r *cellReader) lacksResult(kind, value string) bool {
	if value == "" {
		return kind != "str"
	}
	return value == "0" && r.book.formats.uncalculated
}

// cellOf writes a value as its type and its style mean it.
func (r *cellReader) cellOf(element xml.StartElement, value string) (storedCell, error) {
	formats := r.book.formats
	switch attribute(element, "t") {
	case "", "n":
		return r.numberOf(element, strings.TrimSpace(value)), nil
	case "b":
		return storedCell{text: booleanText(isTrue(strings.TrimSpace(value))), kind: typedCell}, nil
	case "e":
		return storedCell{text: "#" + strings.TrimPrefix(oneSpace(value), "#"), kind: typedCell}, nil
	case "d":
		return storedCell{text: formats.isoText(oneSpace(value), numberAttribute(element, "s")), kind: typedCell}, nil
	case "s":
		text, known := r.book.texts.at(strings.TrimSpace(value))
		if !known {
			return storedCell{}, damaged(fmt.Errorf("the text in row %d, column %d is missing", r.row, r.column))
		}
		return storedCell{text: text}, nil
	}
	return storedCell{text: cleanText(value)}, nil
}

// numberOf writes a number. A cell without a style has the first one in Excel, but other programs show it in the style
// of its row or column. So 0.8 among percentages gets a mark with which no reader takes it.
func (r *cellReader) numberOf(element xml.StartElement, number string) storedCell {
	style := numberAttribute(element, "s")
	text := r.book.formats.text(number, style)
	if as := r.book.formats.of(style); as.isTime() || as.percent || as.boolean {
		return storedCell{text: text, kind: typedCell}
	}
	amongShares := r.inPercent || r.columnsInPercent[r.column-1]
	if amongShares && attribute(element, "s") == "" && (text == "1" || strings.HasPrefix(text, "0.")) {
		return storedCell{text: text + " (or a percentage)", kind: typedCell}
	}
	return storedCell{text: text, kind: amountCell}
}

// readValue reads up to the end of a cell or of a shared text. It joins the runs of a text with several fonts.
func readValue(tokens *tokenReader) (value string, isFormula bool, err error) {
	var text []byte
	for depth, inValue := 1, false; depth > 0; {
		token, err := tokens.next()
		if err != nil {
			return "", false, err
		}
		switch t := token.(type) {
		case xml.StartElement:
			inValue = t.Name.Local == "v" || t.Name.Local == "t"
			isFormula = isFormula || t.Name.Local == "f"
			if t.Name.Local == "is" { // the text itself, where a program has also written a value
				text = text[:0]
			}
			if t.Name.Local != "rPh" { // the pronunciation of a Japanese text
				depth++
			} else if err := tokens.skip(); err != nil {
				return "", false, err
			}
		case xml.CharData:
			if inValue {
				text = append(text, t...)
			}
			if len(text) > maxPart {
				return "", false, errLargeWorkbook
			}
		case xml.EndElement:
			inValue = false
			depth--
		}
	}
	return string(text), isFormula, nil
}

// escaped matches characters that XML cannot have, as a workbook writes them.
var escaped = lazyregexp.New(`(?:_x[0-9a-fA-F]{4}_)+`)

// cleanText returns the text of a cell on one line.
func cleanText(text string) string {
	if strings.Contains(text, "_x") {
		text = escaped.ReplaceAllStringFunc(text, func(found string) string {
			var codes []uint16
			for ; found != ""; found = found[len("_x0000_"):] {
				code, _ := strconv.ParseUint(found[2:6], 16, 16) // it has four digits
				codes = append(codes, uint16(code))
			}
			return string(utf16.Decode(codes))
		})
	}
	return oneSpace(text)
}

func oneSpace(text string) string { return strings.Join(strings.Fields(text), " ") }

// sharedTexts are the texts to which cells refer by their number.
type sharedTexts struct {
	all  strings.Builder
	ends []uint32
}

func (s *sharedTexts) read(content io.Reader) error {
	const endBytes = 4
	for tokens := newTokenReader(content); ; {
		token, err := tokens.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if element, is := token.(xml.StartElement); !is || element.Name.Local != "si" {
			continue
		}
		text, _, err := readValue(tokens)
		if err != nil {
			return err
		}
		if s.all.Len()+len(text)+endBytes*len(s.ends) > maxInMemory {
			return errLargeWorkbook
		}
		s.all.WriteString(cleanText(text))
		s.ends = append(s.ends, uint32(s.all.Len())) //nolint:gosec // maxInMemory fits
	}
}

func (s *sharedTexts) at(number string) (string, bool) {
	i, err := strconv.Atoi(number)
	switch {
	case err != nil || i < 0 || i >= len(s.ends):
		return "", false
	case i == 0:
		return s.all.String()[:s.ends[0]], true
	}
	return s.all.String()[s.ends[i-1]:s.ends[i]], true
}

// columnOf returns the column of a name such as AB12, from 1. It returns 0 without letters, and at most one more
// than a sheet has.
func columnOf[Text string | []byte](name Text) (column int) {
	for i := range len(name) {
		letter := name[i] &^ ('a' - 'A')
		if letter < 'A' || letter > 'Z' {
			break
		}
		column = min(26*column+int(letter-'A')+1, sheetColumns+1)
	}
	return column
}

func attribute(element xml.StartElement, name string) string {
	for _, a := range element.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// numberAttribute returns 0 for an attribute that is absent.
func numberAttribute(element xml.StartElement, name string) int {
	text := attribute(element, name)
	if text == "" {
		return 0
	}
	n, _ := strconv.Atoi(text) // likewise for another text
	return n
}
