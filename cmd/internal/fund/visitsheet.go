package fund

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/customers"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// The columns that [WithVisits] always adds. A sheet of an older release can have a person's own column Visit, so that
// one counts only together with the other.
const (
	visitTitle = "Visit"
	alikeTitle = "Looks like"
)

// WithVisits adds the columns for the visits of some draws to a sheet from [SheetOf]. alike is from [customers.Alike].
// It also returns the number of rows with such a mark.
func WithVisits(s table.Sheet, draws []sampling.Draw, alike map[string]string) (_ table.Sheet, marked int) {
	lists := map[string][]customers.Cell{} // by CLAIM/METER
	for _, d := range draws {
		for meter, cells := range d.Customers {
			lists[d.Sample.Claim+"/"+meter] = cells
		}
	}
	keyOf := func(cells []string) string { return cells[claimPlace] + "/" + cells[meterPlace] }
	own := append(slices.Clone(s.Rows[0]), visitTitle, alikeTitle)
	titles, places := slices.Clone(own), map[string]int{}
	for _, cells := range s.Rows[1:] {
		for _, c := range lists[keyOf(cells)] {
			if places[c.Title] == 0 {
				places[c.Title] = len(titles)
				titles = append(titles, listTitle(c.Title, own))
			}
		}
	}
	rows := [][]string{titles}
	for _, cells := range s.Rows[1:] {
		mark := alike[keyOf(cells)]
		if mark != "" {
			marked++
		}
		wide := slices.Concat(cells, []string{"", mark}, make([]string, len(places)))
		for _, c := range lists[keyOf(cells)] {
			wide[places[c.Title]] = c.Text
		}
		rows = append(rows, wide)
	}
	s.Rows = rows
	return s, marked
}

// listTitle returns a title of a company's list that no plan can take for one of the sheet's own.
func listTitle(title string, own []string) string {
	if slices.ContainsFunc(own, func(taken string) bool { return shareColumn(strings.ToLower(taken)).Has(title) }) {
		return "List: " + title
	}
	return title
}

// visitCell has the cells Visit and Sample of a line.
type visitCell struct {
	text     string
	isMarked bool
	finding  int // the first column with a reason that may be meant as Visit; from 1, or 0
}

// placesOf returns the places of a title among all columns. "Visit (date)" counts only if there is no "Visit".
func (s Sheet) placesOf(title string) []int {
	var exact, similar []int
	for place, cell := range s.Header.Cells {
		if strings.EqualFold(cell, title) {
			exact = append(exact, place)
		} else if (table.Column{Title: strings.ToLower(title)}).Has(cell) {
			similar = append(similar, place)
		}
	}
	if len(exact) > 0 {
		return exact
	}
	return similar
}

// visitCells returns the cells of a sheet by line.
func (s Sheet) visitCells(deducts bool) map[int]visitCell {
	visit, sample := -1, -1
	if places := s.placesOf("Sample"); len(places) > 0 {
		sample = places[0]
	}
	titled, hasAlike := s.placesOf(visitTitle), len(s.placesOf(alikeTitle)) > 0
	if len(titled) > 0 && (deducts || hasAlike) {
		visit = titled[0]
	}
	isRenamed := hasAlike && len(titled) == 0
	cells := map[int]visitCell{}
	for _, r := range s.Whole {
		cell := visitCell{text: r.Cell(visit)}
		cell.isMarked, _ = table.Tick(r.Cell(sample))
		for place, text := range slices.Backward(r.Cells) {
			mayBeVisit := slices.Contains(titled, place) || isRenamed && cell.isMarked
			if mayBeVisit && isFailure(wordIn(text)) {
				cell.finding = place + 1
			}
		}
		cells[r.Line] = cell
	}
	return cells
}
