package table

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// Row is one record of a file, with the number of its first line.
type Row struct {
	Line  int
	Cells []string
}

// Cell returns the cell in a column, or "" if the row has no such column.
func (r Row) Cell(column int) string {
	if column < 0 || column >= len(r.Cells) {
		return ""
	}
	return r.Cells[column]
}

// Filled returns the cells that are not empty.
func (r Row) Filled() (cells []string) {
	for _, cell := range r.Cells {
		if cell != "" {
			cells = append(cells, cell)
		}
	}
	return cells
}

func (r Row) isEmpty() bool {
	return !slices.ContainsFunc(r.Cells, func(cell string) bool { return cell != "" })
}

// Separators are the characters between cells, the most usual one first.
var Separators = []struct {
	Mark rune
	Name string
}{{',', "comma"}, {';', "semicolon"}, {'\t', "tab"}, {'|', "bar"}}

// SeparatorName returns the name of a separator, or "".
func SeparatorName(mark rune) string {
	for _, s := range Separators {
		if s.Mark == mark {
			return s.Name
		}
	}
	return ""
}

// Dialect is the way in which a text separates its cells.
type Dialect struct {
	Separator rune
	Lazy      bool // quotation marks within cells are ordinary characters
	Padded    bool // spaces or tabs follow closing quotation marks
}

// Each calls do for all rows of a text with line feeds, until it returns an error. The cells are reused.
func (d Dialect) Each(text io.Reader, do func(Row) error) error {
	// Lines without quotation marks are cut here, which is several times faster than the library.
	var buffer bytes.Buffer
	separator, row := string(d.Separator), Row{}
	for {
		if _, err := buffer.ReadFrom(io.LimitReader(text, HeadBytes)); err != nil {
			return fmt.Errorf("reading the file: %w", err)
		}
		block := buffer.Bytes()
		end := bytes.LastIndexByte(block, '\n') + 1
		if end == 0 || bytes.IndexByte(block[:end], '"') >= 0 {
			return d.eachQuoted(io.MultiReader(&buffer, text), row.Line, do)
		}
		for line := range strings.Lines(string(buffer.Next(end))) {
			if row.Line++; line == "\n" {
				continue
			}
			row.Cells = row.Cells[:0]
			for cell := range strings.SplitSeq(line[:len(line)-1], separator) {
				if cell != "" && (cell[0] <= ' ' || cell[0] >= utf8.RuneSelf) && d.Separator != '\t' {
					cell = strings.TrimLeftFunc(cell, unicode.IsSpace)
				}
				row.Cells = append(row.Cells, cell)
			}
			if err := do(row); err != nil {
				return err
			}
		}
	}
}

// eachQuoted reads the rows that follow some lines.
func (d Dialect) eachQuoted(text io.Reader, before int, do func(Row) error) error {
	if d.Padded {
		text = &unpadded{lines: bufio.NewReader(text), separator: byte(d.Separator)}
	}
	counted := &cellCounter{text: text, separator: []byte(string(d.Separator))}
	records := csv.NewReader(counted)
	records.Comma, records.LazyQuotes, records.TrimLeadingSpace = d.Separator, d.Lazy, d.Separator != '\t'
	records.FieldsPerRecord, records.ReuseRecord = -1, true
	for {
		counted.cells = 0
		cells, err := records.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if wrong, is := errors.AsType[*csv.ParseError](err); is {
			wrong.StartLine, wrong.Line = before+wrong.StartLine, before+wrong.Line
		}
		if err != nil {
			return fmt.Errorf("reading the file: %w", err)
		}
		line, _ := records.FieldPos(0)
		for i, cell := range cells {
			cells[i] = formulaText(cell)
		}
		if err := do(Row{before + line, cells}); err != nil {
			return err
		}
	}
}

// unpadded drops the spaces and tabs between a closing quotation mark and the end of its cell. Some banks write a tab
// there, so that a spreadsheet keeps a number as text.
type unpadded struct {
	lines     *bufio.Reader
	separator byte
	quoted    bool
}

func (u *unpadded) Read(p []byte) (int, error) {
	for n := range p {
		c, err := u.lines.ReadByte()
		if err != nil {
			return n, err
		}
		p[n] = c
		if c != '"' {
			continue
		}
		if u.quoted = !u.quoted; !u.quoted {
			u.skipPadding()
		}
	}
	return len(p), nil
}

func (u *unpadded) skipPadding() {
	for n := 0; ; n++ {
		next, err := u.lines.Peek(n + 1)
		if errors.Is(err, io.EOF) || err == nil && (next[n] == u.separator || next[n] == '\n') {
			_, _ = u.lines.Discard(n) // they are in the buffer
			return
		}
		if err != nil || next[n] != ' ' && next[n] != '\t' {
			return
		}
	}
}

// maxCells bounds a row. The library needs 40 bytes for each cell, however short it is.
const maxCells = 1 << 17

// A cellCounter ends a row that has too many separators.
type cellCounter struct {
	text      io.Reader
	separator []byte
	cells     int
}

func (c *cellCounter) Read(p []byte) (int, error) {
	if c.cells > maxCells {
		return 0, fmt.Errorf("a row has more than %d cells, so this is no table", maxCells)
	}
	n, err := c.text.Read(p)
	c.cells += bytes.Count(p[:n], c.separator)
	return n, err
}

// formulaText returns the text of a formula such as ="0042", which keeps spreadsheets from
// changing a number.
func formulaText(cell string) string {
	if len(cell) > 3 && strings.HasPrefix(cell, `="`) && strings.HasSuffix(cell, `"`) {
		return cell[2 : len(cell)-1]
	}
	return cell
}

// sampleRows and sampleBytes limit the beginning of a text that shows its separator and its titles.
const (
	sampleRows  = 500
	sampleBytes = 4 << 20
)

// Sample returns the first rows of a text as [Read] does, and the dialect with which they have the highest score.
func (t Text) Sample(score func(Row) int) (Dialect, []Row, error) {
	content, err := t.Open()
	if err != nil {
		return Dialect{}, nil, err
	}
	defer content.Close() //nolint:errcheck // it was only read
	head, err := io.ReadAll(io.LimitReader(content, sampleBytes+1))
	d, rows, _ := bestDialect(string(head), score)
	return d, rows, err
}

func bestDialect(text string, score func(Row) int) (d Dialect, sample []Row, most int) {
	if len(text) > sampleBytes {
		text = text[:cmp.Or(strings.LastIndexByte(text[:sampleBytes], '\n')+1, sampleBytes)]
	}
	for i, s := range Separators {
		rows, dialect, _ := split(text, s.Mark, sampleRows) // a sample has fewer bytes than a table may have cells
		if total := sum(rows, score); total > most || i == 0 {
			d, sample, most = dialect, rows, total
		}
	}
	return d, sample, most
}

func sum(rows []Row, score func(Row) int) (total int) {
	for _, r := range rows {
		total += score(r)
	}
	return total
}

// separatorLine matches the first line with which a file tells Excel its separator.
var separatorLine = lazyregexp.New(`^"?sep=."?\n`)

var errEnough = errors.New("enough rows")

// split returns the rows of a text, or only the first ones if most is not 0. If a quotation mark has no partner, each
// line is a row: else the row would swallow all lines up to the next mark.
func split(text string, separator rune, most int) ([]Row, Dialect, error) {
	if line := separatorLine.FindString(text); line != "" {
		text = text[len(line)-1:]
	}
	d := Dialect{Separator: separator}
	kept := keeper{most: most}
	strict := d.Each(strings.NewReader(text), kept.add)
	if errors.Is(strict, csv.ErrQuote) {
		padded := Dialect{Separator: separator, Padded: true}
		kept = keeper{most: most}
		if err := padded.Each(strings.NewReader(text), kept.add); hasRead(err) {
			d, strict = padded, err
		}
	}
	if !hasRead(strict) {
		d.Lazy = errors.Is(strict, csv.ErrBareQuote)
		kept = keeper{most: most}
		strict = kept.addLines(text, separator)
	}
	if errors.Is(strict, ErrTooLarge) {
		return nil, d, strict
	}
	return kept.rows, d, nil
}

// hasRead reports whether the form of a text has let [Dialect.Each] read as far as it should.
func hasRead(err error) bool {
	return err == nil || errors.Is(err, errEnough) || errors.Is(err, ErrTooLarge)
}

// addLines takes each line as a row.
func (k *keeper) addLines(text string, separator rune) error {
	lazy := Dialect{Separator: separator, Lazy: true}
	before := 0
	for line := range strings.Lines(text) {
		err := lazy.eachQuoted(strings.NewReader(strings.TrimSuffix(line, "\n")), before, k.add)
		before++
		if !hasRead(err) {
			err = k.add(Row{before, []string{line}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
