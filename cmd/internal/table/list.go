package table

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Column is a column that a list is known to have. Letter case, spaces, underscores and a remark in brackets make no
// difference in its title.
type Column struct {
	Title    string
	Also     []string // other titles for it
	Units    []string // remarks that need no brackets, as in "Capacity in kW"
	Optional bool
}

// List is the rows of a file below its titles.
type List struct {
	Rows    []Row    // with one cell for each of the known columns, in their order
	Titles  []string // of the known columns as the file has them; "" for one that it lacks
	Remarks []string // of the known columns, such as kW for "Capacity (kW)"
	Ignored []string // titles of the other columns that have cells
	Unread  []string // names of the other sheets that have cells
	Short   int      // line of the last row of a CSV file, if only that has fewer cells than the titles: the file may be cut off
	// others has the filled cells of each column in Ignored.
	others [][]string
	// separator is between the cells of the file.
	separator rune
}

// ReadList reads a text or workbook with known columns, in any order. Lines may stand above the titles. It leaves
// out rows that repeat the titles, have a total, or have none of the known cells.
func ReadList(file []byte, columns []Column) (List, error) {
	known := func(r Row) (count int) {
		for _, c := range columns {
			if slices.ContainsFunc(r.Cells, c.has) {
				count++
			}
		}
		return count
	}
	chance := min(1, strings.Count(required(columns), ",")) // One title may be there by chance, unless the list needs no more.
	t, err := Read(file, func(r Row) int { return max(0, known(r)-chance) })
	if err != nil {
		return List{}, err
	}
	rows, separator, first := t.Rows, t.Separator, 0
	for i, r := range rows[:min(len(rows), sampleRows)] {
		if known(r) > known(rows[first]) {
			first = i
		}
	}
	if len(rows) == 0 {
		return List{}, fmt.Errorf("no line has the titles of the columns: want %s", required(columns))
	}
	titles, l := rows[first], List{Unread: t.Unread, separator: separator}
	places, err := l.findColumns(titles, columns)
	if err != nil {
		return l, fmt.Errorf("line %d: %w", titles.Line, err)
	}
	for _, r := range rows[:first] {
		if !slices.ContainsFunc(places, func(place int) bool { return place >= 0 && r.Cell(place) == "" }) && slices.ContainsFunc(r.Cells, withPoint.MatchString) {
			return l, fmt.Errorf("line %d looks like a row of the list, but stands above its titles in line %d: move or delete it", r.Line, titles.Line)
		}
	}
	used := make([][]string, len(titles.Cells))
	for _, r := range rows[first+1:] {
		if slices.Equal(r.Filled(), titles.Filled()) || len(r.Filled()) < len(titles.Filled())-1 && total.MatchString(r.Filled()[0]) {
			continue
		}
		if beyond := (Row{Cells: r.Cells[min(len(used), len(r.Cells)):]}); len(beyond.Filled()) > 0 && separator == ',' {
			return l, fmt.Errorf("line %d has more cells than the titles: write decimals with a point, and put a text with a comma in quotation marks", r.Line)
		}
		row := Row{Line: r.Line}
		for _, place := range places {
			row.Cells = append(row.Cells, r.Cell(place))
		}
		if len(row.Filled()) > 0 {
			l.Rows = append(l.Rows, row)
		}
		for i := range used {
			if r.Cell(i) != "" {
				used[i] = append(used[i], r.Cell(i))
			}
		}
	}
	for i, title := range titles.Cells {
		if used[i] != nil && !slices.Contains(places, i) {
			l.Ignored, l.others = append(l.Ignored, title), append(l.others, used[i])
		}
	}
	short := slices.IndexFunc(rows[first:], func(r Row) bool { return len(r.Cells) < len(titles.Cells) })
	if separator != '\t' && first+short == len(rows)-1 && len(l.Rows) > 0 && l.Rows[len(l.Rows)-1].Line == rows[first+short].Line {
		l.Short = rows[first+short].Line
	}
	return l, nil
}

// IgnoredWith returns the titles of the ignored columns in which at least half of the filled cells are of a kind.
func (l List) IgnoredWith(kind func(cell string) bool) (titles []string) {
	for i, cells := range l.others {
		if 2*len(slices.DeleteFunc(slices.Clone(cells), kind)) <= len(cells) {
			titles = append(titles, l.Ignored[i])
		}
	}
	return titles
}

// IsDate reports whether a cell has a day or a month, in any usual order.
func IsDate(cell string) bool {
	_, dayFirst := ParseDay(cell, false)
	_, monthFirst := ParseDay(cell, true)
	_, month := ParseDay(cell+"-01", false)
	return dayFirst || monthFirst || month
}

// findColumns returns the place of each column among the titles, or -1.
func (l *List) findColumns(titles Row, columns []Column) (places []int, err error) {
	for _, c := range columns {
		at := slices.IndexFunc(titles.Cells, c.has)
		switch {
		case at < 0 && !c.Optional:
			return nil, fmt.Errorf("no column has the title %q: want %s", c.Title, required(columns))
		case at >= 0 && slices.ContainsFunc(titles.Cells[at+1:], c.has):
			return nil, fmt.Errorf("two columns can be %q: rename or delete one of them", c.Title)
		}
		remark, _ := c.remarkIn(titles.Cell(at))
		places, l.Titles, l.Remarks = append(places, at), append(l.Titles, titles.Cell(at)), append(l.Remarks, remark)
	}
	return places, nil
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
	title = strings.TrimPrefix(title, "ï»¿") // a byte order mark that a spreadsheet has read as Latin-1
	if at := strings.IndexAny(title, "(["); at > 0 {
		title, remark = title[:at], strings.Trim(title[at:], "()[]:* ")
	}
	return strings.Join(strings.FieldsFunc(strings.ToLower(title), func(r rune) bool { return strings.ContainsRune(" \u00a0\n_-:*#", r) }), " "), remark
}

var (
	// withPoint and withComma match numbers by their decimal mark. The other one, spaces or apostrophes may separate
	// thousands.
	withPoint = regexp.MustCompile(`^\+?([0-9]+|[1-9][0-9]{0,2}([,'’ \x{a0}\x{202f}][0-9]{3})+)(\.[0-9]+)?$`)
	withComma = regexp.MustCompile(`^\+?([0-9]+|[1-9][0-9]{0,2}([.'’ \x{a0}\x{202f}][0-9]{3})+)(,[0-9]+)?$`)

	power = regexp.MustCompile(`^[0-9]([.,][0-9]{1,14})?[eE][-+]?[0-9]{1,2}$`) // of ten
	total = regexp.MustCompile(`(?i)^(totals?|sum|summe|gesamt|totaal):?$`)

	errMixed = errors.New("the column has decimal points and decimal commas: write all its numbers in one way")
)

// SettleNumbers rewrites the numbers of a column as 1234.5. The whole column shows its decimal mark. If it leaves
// that open, as 1,250 does, only the usual mark of a file with this separator is accepted. Against the usual mark,
// thousands need a cell that can only have them, such as 1.250,5. Other cells stay as they are.
func (l List) SettleNumbers(column int) error {
	var point, comma, grouped bool
	for _, r := range l.Rows {
		asPoint, asComma := withPoint.MatchString(r.Cells[column]), withComma.MatchString(r.Cells[column])
		grouped = grouped || (asPoint || asComma) && strings.Count(r.Cells[column], ".")+strings.Count(r.Cells[column], ",") > 1
		if point, comma = point || asPoint && !asComma, comma || asComma && !asPoint; point && comma {
			return fmt.Errorf("line %d: %w", r.Line, errMixed)
		}
	}
	usual := map[rune]string{',': ".", ';': ","}[l.separator]
	for _, r := range l.Rows {
		if power.MatchString(r.Cells[column]) {
			value, _ := strconv.ParseFloat(strings.Replace(r.Cells[column], ",", ".", 1), 64) // it is a number
			r.Cells[column] = strconv.FormatFloat(value, 'f', -1, 64)
			continue
		}
		cell, form, mark := r.Cells[column], withPoint, '.'
		if comma || !point && usual == "," {
			form, mark = withComma, ','
		}
		unusual := usual != string(mark)
		if thousands := strings.ContainsAny(cell, ".,") && !strings.ContainsRune(cell, mark); form.MatchString(cell) &&
			(!point && !comma && (thousands || unusual && strings.ContainsRune(cell, mark)) || thousands && unusual && !grouped) {
			return fmt.Errorf("line %d: %q may have decimals or thousands: leave out a separator of thousands, or add a 0 to the decimals", r.Line, cell)
		}
		if form.MatchString(cell) {
			r.Cells[column] = strings.Map(func(c rune) rune {
				switch {
				case c == mark:
					return '.'
				case c < '0' || c > '9':
					return -1
				}
				return c
			}, cell)
		}
	}
	return nil
}
