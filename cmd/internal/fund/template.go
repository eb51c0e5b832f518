package fund

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Template returns the sheet that a company fills for a month. It has a row without a value for each meter that can
// have units then. It needs the answers of [RequestOf].
func Template(a Answers, month claim.Month) table.Sheet {
	s := newSubmission(a, month)
	var meters []api.Meter
	for _, id := range s.ids {
		if m := s.meters[id]; s.canClaim(m) {
			meters = append(meters, m)
		}
	}
	titles := templateTitles(meters)
	sheet := table.Sheet{Rows: [][]string{titles}}
	for _, m := range meters {
		row := make([]string, len(titles))
		row[0], row[1] = m.Meter, month.String()
		if at := slices.Index(titles, "Unit"); at >= 0 && !isHouse(m) {
			row[at] = ShownUnit(m.Unit)
		}
		sheet.Rows = append(sheet.Rows, row)
	}
	return sheet
}

// canClaim reports whether a meter counts in the month, and has room for a unit. A house that is paid has none.
func (s *submission) canClaim(m api.Meter) bool {
	if s.beginningOf(m) >= s.endOf(m) {
		return false
	}
	if m.Highest == 0 || m.Base == nil {
		return true
	}
	e := s.entryOf(m, 0)
	return e.registerFor(e.start.register, 1) <= uint64(m.Highest)
}

func isHouse(m api.Meter) bool { return m.Highest > 0 && ShownUnit(m.Unit) != unit.KWh }

// templateTitles returns the columns that some meters need.
func templateTitles(meters []api.Meter) []string {
	titles := []string{"Meter", "Month"}
	counters := slices.DeleteFunc(slices.Clone(meters), isHouse)
	switch {
	case slices.ContainsFunc(counters, func(m api.Meter) bool { return ShownUnit(m.Unit) != unit.KWh }):
		titles = append(titles, "Delivered", "Unit")
	case len(counters) > 0:
		titles = append(titles, "Delivered (kWh)")
	}
	if len(counters) < len(meters) {
		titles = append(titles, "Connections")
	}
	return titles
}
