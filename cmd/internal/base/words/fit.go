package words

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
)

// A Table is a list with the rules for a terminal that is too narrow for it. The rules name columns by their headers.
type Table struct {
	// Header is nil for a list of labels with their values. The last column of such a list wraps.
	Header []string
	Rows   [][]string
	Right  []int // the columns that are aligned on the right

	IDs      []string // columns of IDs whose first digits are enough
	Prose    string   // the column of free text, which wraps
	Optional []string // the columns that may be omitted, in that order
	Empty    string   // the sentence that a terminal shows if there is no row
	OnStderr bool     // a pipe behind the command does not get the table

	// Piped maps a header to the one that releases printed, which a pipe still gets.
	Piped map[string]string
}

const (
	// shortIDDigits is the length of a shortened ID.
	shortIDDigits = 12
	// minProseWidth is the narrowest column in which wrapped text is still readable.
	minProseWidth = 16
)

var (
	longID      = regexp.MustCompile(`\b[0-9a-f]{32,64}\b`)
	preciseTime = regexp.MustCompile(`^(\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d)\.\d+( UTC|Z)?$`)
)

// Fit returns the text of a table. A pipe gets all of it, as from [Columns]. If a terminal is too narrow, Fit shortens
// IDs and times, wraps the free text, and omits optional columns. If that is not enough, each cell gets a line with
// its header. Fit never cuts a value.
func (t Table) Fit(width terminal.Width) string {
	if width == terminal.None {
		t.Header = Each(t.Header, func(header string) string { return cmp.Or(t.Piped[header], header) })
		return Columns(t.lines(), t.Right...)
	}
	if len(t.Rows) == 0 && t.Empty != "" {
		return width.Fold(t.Empty) + "\n"
	}
	if text := t.aligned(); width.Fits(text) {
		return text
	}
	t = t.shortened()
	narrower := t
	for omitted := 0; ; omitted++ {
		if text := narrower.wrapped(width).aligned(); width.Fits(text) {
			return text + t.omittedNote(t.Optional[:omitted], width)
		}
		if omitted == len(t.Optional) {
			return width.Fold(t.records())
		}
		narrower = narrower.without(t.Optional[omitted])
	}
}

func (t Table) lines() [][]string {
	if t.Header == nil {
		return t.Rows
	}
	return append([][]string{t.Header}, t.Rows...)
}

func (t Table) aligned() string { return align(t.lines(), t.Right, terminal.Shown) }

// shortened returns the table with the first digits of its IDs, and with times in whole seconds.
func (t Table) shortened() Table {
	t.Rows = Each(t.Rows, slices.Clone)
	for _, row := range t.Rows {
		for i, cell := range row {
			if i < len(t.Header) && slices.Contains(t.IDs, t.Header[i]) {
				cell = longID.ReplaceAllStringFunc(cell, func(id string) string { return id[:shortIDDigits] })
			}
			row[i] = preciseTime.ReplaceAllString(cell, "$1$2")
		}
	}
	return t
}

// wrapped returns the table with its free text continued in further rows.
func (t Table) wrapped(width terminal.Width) Table {
	widths := columnWidths(t.lines(), terminal.Shown)
	prose := slices.Index(t.Header, t.Prose)
	if t.Header == nil {
		prose = len(widths) - 1
	} else if t.Prose == "" || prose < 0 {
		return t
	}
	room := int(width)
	for i, w := range widths {
		if i != prose {
			room -= w + len(gutter)
		}
	}
	if room < minProseWidth {
		return t
	}
	var rows [][]string
	for _, row := range t.Rows {
		if prose >= len(row) {
			rows = append(rows, row)
			continue
		}
		next := slices.Clone(row)
		for _, text := range terminal.Width(room).Wrap(row[prose]) {
			next[prose] = text
			rows, next = append(rows, next), make([]string, len(row))
		}
	}
	t.Rows = rows
	return t
}

// without returns the table without one column.
func (t Table) without(header string) Table {
	at := slices.Index(t.Header, header)
	if at < 0 {
		return t
	}
	remove := func(row []string) []string {
		if at >= len(row) {
			return row
		}
		return slices.Concat(row[:at], row[at+1:])
	}
	var right []int
	for _, i := range t.Right {
		if i < at {
			right = append(right, i)
		} else if i > at {
			right = append(right, i-1)
		}
	}
	t.Header, t.Rows, t.Right = remove(t.Header), Each(t.Rows, remove), right
	return t
}

func (t Table) omittedNote(headers []string, width terminal.Width) string {
	if len(headers) == 0 {
		return ""
	}
	remedy := "Add | cat to see all."
	if t.OnStderr {
		remedy = "Widen it to see all."
	}
	return width.Fold("Hidden to fit the terminal: "+strings.Join(Each(headers, strings.TrimSpace), ", ")+". "+remedy) + "\n"
}

// records returns one line for each cell, because a row that the terminal breaks would put values below the wrong header.
func (t Table) records() string {
	if t.Header == nil {
		return t.aligned()
	}
	var records []string
	for _, row := range t.Rows {
		var fields [][]string
		for i, cell := range row[:min(len(row), len(t.Header))] {
			if cell = strings.TrimSpace(cell); cell != "" {
				fields = append(fields, []string{strings.TrimSpace(t.Header[i]), cell})
			}
		}
		records = append(records, Columns(fields))
	}
	return strings.Join(records, "\n")
}
