package fund

import (
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Answers are the responses of the API that plans read. Each plan names the members that it needs.
// More meters, readings or claims than its own do no harm.
type Answers struct {
	Now         int64 // unix ms
	Money       phrase.Money
	Agreement   api.Agreement
	Agreements  []api.Agreement // for plans that can have claims of several
	Markets     []api.Market
	Meters      map[string]api.Meter
	Open        []api.Reading                 // the open readings, with the values that their providers signed
	Rows        map[claim.Name][]api.ClaimRow // in order of meter
	Settlements []api.Settlement              // the unreleased ones
	Disputes    []api.Dispute                 // open and ended
}

// openByMeter returns the open readings of each meter in order of measuring.
func (a Answers) openByMeter() map[string][]api.Reading {
	return claimcheck.ByMeter(a.Open)
}

// A row is one meter of a claim, with its quantities in register units.
type row struct {
	api.ClaimRow
	claim                                                claim.Name
	claimed, open, struck, proposed, restored, contested uint64

	// These need the answers Meters and Open.
	base         api.Base // of an open row's meter; its refunded units are without the waiting ones
	wordless     bool     // an open reading states no units
	unseenRepair bool     // it is a repaired house, and the node shows neither its price nor the verdicts on it

	written uint64            // the cell Claimed
	line    int               // in the sheet, or 0 if the sheet lacks the row
	cells   map[string]string // of that line, by title
	derived *verdict          // from a visit or a deduction; it replaces the cells Eligible and Reason
	cast    verdict           // that the plan signs
}

func (a Answers) rowsOf(n claim.Name) []row {
	if len(a.Rows[n]) == 0 { // a sheet may name many unknown claims
		return nil
	}
	rows := make([]row, len(a.Rows[n]))
	open := a.openByMeter()
	for i, r := range a.Rows[n] {
		rows[i] = rowOf(n, r)
		if m, known := a.Meters[r.Meter]; known {
			rows[i].compare(m, open[r.Meter])
		}
	}
	return rows
}

func rowOf(n claim.Name, r api.ClaimRow) row {
	w := row{ClaimRow: r, claim: n}
	w.claimed = w.unitsOf(r.Claimed)
	w.open = w.unitsOf(r.Open)
	w.struck = w.unitsOf(r.Struck)
	w.proposed = w.unitsOf(r.Proposed.ClaimPart)
	w.restored = w.unitsOf(r.Restored)
	if r.Stage == api.ClaimVerifying {
		w.open = max(w.open, w.unitsOf(r.Stated)) // the register of a repaired house does not grow
	}
	if repaired, is := strings.CutPrefix(r.Struck.Units, "-"); is { // as an older node shows a repaired house
		w.claimed += w.unitsOf(api.ClaimPart{Units: repaired})
	}
	for _, d := range r.Disputes {
		w.contested += uint64(d.Units)
	}
	return w
}

// unitsOf returns a part of the row in register units. A part below zero counts as 0.
func (w row) unitsOf(p api.ClaimPart) uint64 {
	if p.Units == "" {
		return 0
	}
	n, _ := entered.ParseQuantity(p.Units, w.Unit, w.Decimals)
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
	return rows[0].inWords(&sum.Units)
}

func counted(n int, noun string) string { return phrase.Count(uint64(n), noun) }
