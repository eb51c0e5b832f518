package fund

import (
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// Both rows have a decided part, and an open one of 50 kWh. The visit fails, so both lose all that is open.
func TestANewSheetCannotLowerAnInterruptedDeduction(t *testing.T) {
	w := newWorld(t, "vera")
	n := nameOf("2028-02")
	w.passUntil(n)
	send := func(late string) {
		carryOut(w, "sola", w.submit(n, "Meter,Date,kWh", "e-1,2028-02-10,100", "e-1,2028-02-20,"+late, "e-2,2028-02-10,10", "e-2,2028-02-20,"+late))
	}
	send("300")
	verdict := w.sign(n)
	send("50")
	carryOut(w, "vera", verdict)

	a := w.answers()
	sample := &claim.Sample{Claim: n.String(), Readings: sampling.OpenRows(n.Month, a.Rows[n], a.openByMeter()).Readings()}
	visited := visitWorld{world: w, n: n, draws: []sampling.Draw{{Sample: sample, Meters: []string{"e-1"}, Units: map[string]uint64{"e-1": 150 * kWh}}}}
	interrupted := visited.deduct(visited.sheet("e-1 Visit=not_found"))
	interrupted.Payloads = interrupted.Payloads[:1]
	carryOut(w, "vera", interrupted)

	sheet := visited.sheet("e-1 Visit=not_found")
	wantProblem(t, visited.deduct(sheet).Findings, "In a new sheet, deduct 100% .* sign without --deduct")
	carryOut(w, "vera", Sign(w.answers(), sheet, Sampled{Draws: visited.draws}, "vera", 1))
	for _, r := range w.answers().rowsOf(n) {
		if r.struck != 50*kWh {
			t.Errorf("%s has lost %d units", r.Meter, r.struck)
		}
	}
}
