// Package customers reads a company's list of customers, and finds houses that look alike.
//
// A list is the company's own xlsx or CSV file. One column names the meters. The others, under any titles, help the
// verifier to find a house. They stay on her computer, and no error quotes them.
package customers

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// maxColumns limits the columns that one list adds to the verifier's sheet.
const maxColumns = 200

// Cell is a filled cell of a list, with the title of its column.
type Cell struct {
	Title string `json:"title"`
	Text  string `json:"text"`
}

// List has the cells of each meter, by its id.
type List map[string][]Cell

var meterTitle = table.Column{Title: "meter", Also: []string{"meter id", "meter no", "meter no.", "meter number", "meter serial"}}

// Read returns the rows of a file that name a claimed meter and have a further cell.
func Read(file []byte, claimed map[string]bool) (List, error) {
	r := reader{claimed: claimed, isText: table.KindOf(file) == ""}
	t, err := table.Read(file, r.score)
	if several, is := errors.AsType[table.SheetsError](err); is {
		return nil, fmt.Errorf("%d sheets have claimed meters: save each that counts in a file of its own, and pass --visits for each", len(several.Names))
	}
	if err != nil {
		return nil, err
	}
	place, err := r.meterColumn(t.Rows)
	if err != nil {
		return nil, err
	}
	titles, err := r.titleRow(t.Rows, place)
	if err != nil {
		return nil, err
	}
	rows, err := t.Below(titles, "")
	switch {
	case err != nil:
		return nil, err
	case slices.ContainsFunc(t.Rows, func(row table.Row) bool { return row.Line == rows.Short && r.meterIn(row.Cell(place)) != "" }):
		return nil, fmt.Errorf("line %d has fewer cells than the others, so the file may be cut off: save it again", rows.Short)
	}
	return r.listOf(rows, place)
}

type reader struct {
	claimed map[string]bool
	isText  bool
}

// meterIn returns the claimed meter that a cell names, or "".
func (r reader) meterIn(cell string) string {
	if id, err := intervals.MeterID(cell); err == nil && r.claimed[id] {
		return id
	}
	return ""
}

// score selects the sheet or the separator. The first rows of a long text may have no claimed meter.
func (r reader) score(row table.Row) int {
	const found = 1000
	switch cells := row.Filled(); {
	case len(cells) < 2:
		return 0
	case slices.ContainsFunc(cells, func(cell string) bool { return r.meterIn(cell) != "" }):
		return found
	case !r.isText:
		return 0
	case slices.ContainsFunc(cells, meterTitle.Has):
		return found
	default:
		return len(cells)
	}
}

// meterColumn returns the place of the column with the most claimed meters. The title Meter comes first, because a
// running number also reads as m-1, m-2 and so on.
func (r reader) meterColumn(rows []table.Row) (int, error) {
	counts, titled := map[int]int{}, map[int]bool{}
	for _, row := range rows {
		for place, cell := range row.Cells {
			if r.meterIn(cell) != "" {
				counts[place]++
			} else if len(counts) == 0 && meterTitle.Has(cell) {
				titled[place] = true
			}
		}
	}
	places := slices.Sorted(maps.Keys(counts))
	if len(titled) > 0 {
		places = slices.DeleteFunc(places, func(place int) bool { return !titled[place] })
	}
	slices.SortStableFunc(places, func(a, b int) int { return counts[b] - counts[a] })
	switch {
	case len(places) == 0:
		return 0, ErrNoMeter
	case len(places) > 1 && counts[places[0]] == counts[places[1]]:
		return 0, fmt.Errorf("columns %d and %d can both name the meters: give only the right one the header Meter", places[0]+1, places[1]+1)
	}
	return places[0], nil
}

// ErrNoMeter concerns a file without a row of any claimed meter.
var ErrNoMeter = errors.New("no row has a claimed meter and its customer")

// titleRow returns the index of the titles. Headings may stand above them, and rows of other meters below.
func (r reader) titleRow(rows []table.Row, place int) (int, error) {
	first := slices.IndexFunc(rows, func(row table.Row) bool { return r.meterIn(row.Cell(place)) != "" })
	found, widest := -1, 1
	for i, row := range rows[:first] {
		width := len(row.Filled())
		if width > 1 && meterTitle.Has(row.Cell(place)) {
			return i, nil
		}
		if width > widest && !strings.ContainsFunc(row.Cell(place), unicode.IsDigit) {
			found, widest = i, width
		}
	}
	if found < 0 {
		return 0, fmt.Errorf("line %d has a meter, and no header stands above it: add a line such as Meter, Name, Address", rows[first].Line)
	}
	return found, nil
}

func (r reader) listOf(rows table.List, meters int) (List, error) {
	list, lines := List{}, map[string]int{}
	titles := titlesOf(rows.Header)
	for _, row := range rows.Whole {
		var cells []Cell
		for place, text := range row.Cells {
			switch {
			case place == meters || text == "":
			case place >= maxColumns:
				return nil, fmt.Errorf("line %d has more than %d columns: delete those that no visit needs", row.Line, maxColumns)
			default:
				cells = append(cells, Cell{titles[place], oneLine(text)})
			}
		}
		id := r.meterIn(row.Cell(meters))
		if id == "" || len(cells) == 0 {
			continue
		}
		if lines[id] > 0 && !slices.Equal(list[id], cells) {
			return nil, fmt.Errorf("line %d: meter %s is in line %d too, with other cells: keep one row for each meter", row.Line, id, lines[id])
		}
		list[id], lines[id] = cells, row.Line
	}
	return list, nil
}

// titlesOf returns a title of its own for each possible column.
func titlesOf(header table.Row) (titles []string) {
	for place := range maxColumns {
		title := oneLine(header.Cell(place))
		for title == "" || slices.Contains(titles, title) {
			title = fmt.Sprint(cmp.Or(title, "Column"), " ", place+1)
		}
		titles = append(titles, title)
	}
	return titles
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// Differing returns the meters that both lists have with other cells, in order.
func (l List) Differing(other List) (meters []string) {
	for meter, cells := range l {
		if theirs, has := other[meter]; has && !slices.Equal(cells, theirs) {
			meters = append(meters, meter)
		}
	}
	slices.Sort(meters)
	return meters
}
