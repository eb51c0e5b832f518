package fund

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Answers are the responses of the API that plans read. Each plan names the members that it needs.
// More meters, readings or claims than its own do no harm.
type Answers struct {
	Now         int64 // unix ms
	Agreement   api.Agreement
	Markets     []api.Market
	Meters      map[string]api.Meter
	Open        []api.Reading                 // the open readings, with the values that their providers signed
	Rows        map[claim.Name][]api.ClaimRow // in order of meter
	Settlements []api.Settlement              // the unreleased ones
	Disputes    []api.Dispute                 // open and ended
}

// openByMeter returns the open readings of each meter in order of measuring.
func (a Answers) openByMeter() map[string][]api.Reading {
	byTime := func(x, y api.Reading) int { return cmp.Compare(x.MeasuredAt, y.MeasuredAt) }
	open := map[string][]api.Reading{}
	for _, r := range slices.SortedFunc(slices.Values(a.Open), byTime) {
		open[r.Meter] = append(open[r.Meter], r)
	}
	return open
}

// A row is one meter of a claim, with its quantities in register units.
type row struct {
	api.ClaimRow
	claim                                                claim.Name
	claimed, open, struck, proposed, restored, contested uint64

	line  int               // in the sheet, or 0 if the sheet lacks the row
	cells map[string]string // of that line, by title
}

func (a Answers) rowsOf(n claim.Name) (rows []row) {
	for _, r := range a.Rows[n] {
		units := row{ClaimRow: r}.unitsOf
		w := row{ClaimRow: r, claim: n, claimed: units(r.Claimed), open: units(r.Open), struck: units(r.Struck)}
		w.proposed, w.restored = units(r.Proposed.ClaimPart), units(r.Restored)
		for _, d := range r.Disputes {
			w.contested += uint64(d.Units)
		}
		rows = append(rows, w)
	}
	return rows
}

// unitsOf returns a part of the row in register units. A part below zero counts as 0.
func (w row) unitsOf(p api.ClaimPart) uint64 {
	n, _ := words.ParseQuantity(cmp.Or(p.Units, "0"), w.Unit, w.Decimals)
	return n
}

// verdict returns the units that the votes so far strike out, and a reason.
func (w row) verdict() verdict {
	reason := w.Proposed.Reason
	if n := len(w.Reasons); reason == "" && n > 0 {
		reason = w.Reasons[n-1].Reason
	}
	return verdict{min(w.struck+w.proposed, w.claimed), reason}
}

func (w row) quantity(n uint64) string { return unit.ForPeople(unit.Plain(n, w.Decimals), w.Unit) }

// sumOf writes the sum of some units of each row. The rows are of one market, but their decimals may differ.
func sumOf(rows []row, units func(row) uint64) string {
	var sum claim.Measure
	for _, w := range rows {
		sum.Add((&claim.Terms{Decimals: w.Decimals}).Measure(units(w)))
	}
	return unit.ForPeople(unit.Shift(sum.Units.String(), -claim.Decimals), rows[0].Unit)
}

func counted(n int, noun string) string { return phrase.Count(uint64(n), noun) }
