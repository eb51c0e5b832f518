package table

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// Column is a column that a list is known to have. Letter case, spaces, underscores and a remark in brackets make no
// difference in its title.
type Column struct {
	Title    string
	Also     []string // other titles for it
	Units    []string // remarks that need no brackets, as in "Capacity in kW"
	Optional bool
	Coarse   bool // its numbers have fewer than three decimals, so the usual mark of a file does not make 50.000 one
}

// List is the rows of a file below its titles.
type List struct {
	Rows    []Row    // with one cell for each of the known columns, in their order
	Totals  []Row    // likewise; see [List.CheckTotals]
	Titles  []string // of the known columns as the file has them; "" for one that it lacks
	Remarks []string // of the known columns, such as kW for "Capacity (kW)"
	Ignored []string // titles of the other columns that have cells
	Unread  []string // names of the other sheets that have cells
	Hidden  string   // see [Workbook.HiddenNote]
	Short   int      // line of the last row of a CSV file, if only that has fewer cells than the titles: the file may be cut off

	Header Row   // all titles
	Whole  []Row // all cells of each of Rows, as the file has them
	Places []int // of the known columns in Header and Whole, or -1

	numbers   []int // the places of the known columns that have units
	coarse    []int // and of those that are [Column.Coarse]
	ignored   []int // the places of Ignored
	separator rune  // between the cells of the file
	decimal   string
}

// ListOptions are a person's answers to the questions of a list.
type ListOptions struct {
	Decimal string // "point", "comma", or "" if the file must show it
}

// With returns the options with further flags.
func (o ListOptions) With(flags []doubt.Flag) (ListOptions, error) {
	for _, f := range flags {
		if err := o.Set(f.Name, f.Value); err != nil {
			return o, err
		}
	}
	return o, nil
}

// Set applies one flag.
func (o *ListOptions) Set(flag, value string) error {
	if flag != decimalFlag {
		return fmt.Errorf("--%s is no option of a list", flag)
	}
	if _, known := marks[value]; !known {
		return fmt.Errorf("--%s %.20q: want point or comma", flag, value)
	}
	o.Decimal = value
	return nil
}

// ReadList reads a text or workbook with known columns, in any order. Lines may stand above the titles. It leaves
// out rows that repeat the titles or have none of the known cells, and sets rows of totals apart.
func (o ListOptions) ReadList(file []byte, columns []Column) (List, error) {
	chance := min(1, strings.Count(required(columns), ",")) // One title may be there by chance, unless the list needs no more.
	t, err := Read(file, func(r Row) int { return max(0, titlesIn(r, columns)-chance) })
	if err != nil {
		return List{}, err
	}
	if len(t.Rows) == 0 {
		return List{}, fmt.Errorf("no line has the column headers: want %s", required(columns))
	}
	first, most := 0, 0
	for i, r := range t.Rows[:min(len(t.Rows), sampleRows)] {
		if count := titlesIn(r, columns); count > most {
			first, most = i, count
		}
	}
	l := List{Unread: t.Unread, Hidden: t.Hidden, Header: t.Rows[first], separator: t.Separator, decimal: o.Decimal}
	if err := l.findColumns(columns); err != nil {
		return l, fmt.Errorf("line %d: %w", l.Header.Line, err)
	}
	if at := slices.IndexFunc(t.Rows[:first], l.looksLikeRow); at >= 0 {
		return l, fmt.Errorf("line %d looks like a row of the list, but stands above its header in line %d: move or delete it", t.Rows[at].Line, l.Header.Line)
	}
	if err := l.addRows(t.Rows[first+1:]); err != nil {
		return l, err
	}
	l.findIgnored(t.Rows[first+1:])
	l.findShort(t.Rows[first+1:])
	return l, nil
}

// titlesIn returns the number of known columns whose titles a row has.
func titlesIn(r Row, columns []Column) (count int) {
	for _, c := range columns {
		if slices.ContainsFunc(r.Cells, c.has) {
			count++
		}
	}
	return count
}

// placeOf returns the place of the title that a person has named or counted, or -1.
func placeOf(name string, titles Row) int {
	name = strings.TrimSpace(name)
	if n, err := strconv.Atoi(name); err == nil && strings.ContainsFunc(titles.Cell(n-1), unicode.IsLetter) {
		return n - 1
	}
	return slices.IndexFunc(titles.Cells, func(title string) bool { return title != "" && strings.EqualFold(title, name) })
}

// looksLikeRow reports whether a row has a number, and a cell in each known column.
func (l List) looksLikeRow(r Row) bool {
	lacks := func(place int) bool { return place >= 0 && r.Cell(place) == "" }
	return !slices.ContainsFunc(l.Places, lacks) && slices.ContainsFunc(r.Cells, isNumber)
}

// addRows takes the known cells of the rows below the titles.
func (l *List) addRows(rows []Row) error {
	titles := l.Header.Filled()
	for _, r := range rows {
		filled := r.Filled()
		if slices.Equal(filled, titles) {
			continue
		}
		known := Row{Line: r.Line, Cells: make([]string, len(l.Places))}
		for i, place := range l.Places {
			known.Cells[i] = r.Cell(place)
		}
		beyond := Row{Cells: r.Cells[min(l.width(), len(r.Cells)):]}
		switch {
		case len(filled) < len(titles)-1 && cell.IsTotal(filled[0]):
			l.Totals = append(l.Totals, known)
		case l.separator == ',' && !beyond.isEmpty():
			return fmt.Errorf("line %d has more cells than the header: write decimals with a point, and put a text with a comma in quotation marks", r.Line)
		case !known.isEmpty():
			l.Rows = append(l.Rows, known)
			l.Whole = append(l.Whole, r)
		}
	}
	return nil
}

// width returns the number of cells for which the titles have room. [Read] drops many empty ones at their end.
func (l List) width() int {
	if cells := l.Header.Cells; len(cells) == paddedCells && cells[paddedCells-1] == "" {
		return maxCells
	}
	return len(l.Header.Cells)
}

// findIgnored lists the unknown columns that have cells.
func (l *List) findIgnored(rows []Row) {
	titles := l.Header.Filled()
	used := make([]bool, len(l.Header.Cells))
	for _, r := range rows {
		_, isTotal := slices.BinarySearchFunc(l.Totals, r.Line, func(total Row, line int) int { return total.Line - line })
		if isTotal || slices.Equal(r.Filled(), titles) {
			continue
		}
		for i, cell := range r.Cells[:min(len(used), len(r.Cells))] {
			used[i] = used[i] || cell != ""
		}
	}
	for i, title := range l.Header.Cells {
		if used[i] && !slices.Contains(l.Places, i) {
			l.Ignored = append(l.Ignored, title)
			l.ignored = append(l.ignored, i)
		}
	}
}

// findShort sets Short.
func (l *List) findShort(rows []Row) {
	if l.separator == '\t' || len(l.Rows) == 0 {
		return
	}
	short := slices.IndexFunc(rows, func(r Row) bool { return len(r.Cells) < min(len(l.Header.Cells), paddedCells) })
	if short == len(rows)-1 && rows[short].Line == l.Rows[len(l.Rows)-1].Line {
		l.Short = rows[short].Line
	}
}

// IgnoredWith returns the titles of the ignored columns in which at least half of the filled cells are of a kind.
func (l List) IgnoredWith(kind func(cell string) bool) (titles []string) {
	filled := make([]int, len(l.ignored))
	ofKind := make([]int, len(l.ignored))
	for _, r := range l.Whole {
		for i, place := range l.ignored {
			if place >= len(r.Cells) {
				break
			}
			if r.Cells[place] == "" {
				continue
			}
			filled[i]++
			if kind(r.Cells[place]) {
				ofKind[i]++
			}
		}
	}
	for i, title := range l.Ignored {
		if ofKind[i] > 0 && 2*ofKind[i] >= filled[i] {
			titles = append(titles, title)
		}
	}
	return titles
}

// IsDate reports whether a cell has a day or a month, in any usual order.
func IsDate(text string) bool { return cell.IsDay(text) || cell.IsDay(text+"-01") }

// findColumns finds the place of each column among the titles.
func (l *List) findColumns(columns []Column) error {
	titles := l.Header.Cells
	for _, c := range columns {
		at := slices.IndexFunc(titles, c.has)
		switch {
		case at < 0 && !c.Optional:
			return fmt.Errorf("no column has the header %q: want %s", c.Title, required(columns))
		case at >= 0 && slices.ContainsFunc(titles[at+1:], c.has):
			return fmt.Errorf("two columns can be %q: rename or delete one of them", c.Title)
		}
		remark, _ := c.remarkIn(l.Header.Cell(at))
		l.Places = append(l.Places, at)
		l.Titles = append(l.Titles, l.Header.Cell(at))
		l.Remarks = append(l.Remarks, remark)
		if c.Units != nil {
			l.numbers = append(l.numbers, at)
		}
		if c.Coarse {
			l.coarse = append(l.coarse, at)
		}
	}
	return nil
}

func required(columns []Column) string {
	var titles []string
	for _, c := range columns {
		if !c.Optional {
			titles = append(titles, c.Title)
		}
	}
	return strings.Join(titles, ", ")
}

func (c Column) has(title string) bool {
	_, has := c.remarkIn(title)
	return has
}

// remarkIn returns the remark of a title, if that is one of the column.
func (c Column) remarkIn(title string) (remark string, has bool) {
	if title == "" {
		return "", false
	}
	name, remark := splitTitle(title)
	for _, unit := range c.Units {
		lower := strings.ToLower(unit)
		if end := len(title) - len(unit); (name == c.Title+" "+lower || name == c.Title+" in "+lower) && end > 0 && strings.EqualFold(title[end:], unit) {
			return title[end:], true
		}
	}
	return remark, name == c.Title || slices.Contains(c.Also, name)
}

// splitTitle returns the words of a title in lower case, and its remark.
func splitTitle(title string) (name, remark string) {
	title = strings.TrimPrefix(cell.Western(title), "ï»¿") // a byte order mark that a spreadsheet has read as Latin-1
	if at := strings.IndexAny(title, "(["); at > 0 {
		title, remark = title[:at], strings.Trim(title[at:], "()[]:* ")
	}
	return strings.Join(strings.FieldsFunc(strings.ToLower(title), func(r rune) bool { return strings.ContainsRune(" \u00a0\n_-:*#", r) }), " "), remark
}
