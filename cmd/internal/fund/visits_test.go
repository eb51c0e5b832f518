package fund

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/customers"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// A visitWorld has a claim of 14 houses and of 100, 200 and 33.333 kWh. Four houses and the first meter are drawn.
type visitWorld struct {
	*world
	n      claim.Name
	draws  []sampling.Draw
	houses []string // in the order of the draw
}

const visitTitles = "Meter,kWh,Connections"

func newVisitWorld(t *testing.T, oracles ...string) *visitWorld {
	w := &visitWorld{world: newWorld(t, append(oracles, "vera")...)}
	w.claimAndDraw("2027-12", 14)
	return w
}

func (w *visitWorld) claimAndDraw(month string, houses int) {
	w.n, w.houses = nameOf(month), nil
	lines := []string{visitTitles, "e-1,100,", "e-2,200,", "e-3,33.3330,"}
	units := map[string]uint64{"e-1": 100 * kWh, "e-2": 200 * kWh, "e-3": 33_333}
	for i := range houses {
		id := fmt.Sprint("h-", i)
		w.houses, lines = append(w.houses, id), append(lines, id+",,1")
		units[id] = 1
	}
	w.passUntil(w.n)
	carryOut(w.world, "sola", w.submit(w.n, lines...))
	a := w.answers()
	s := &claim.Sample{Claim: w.n.String(), Readings: sampling.OpenRows(w.n.Month, a.Rows[w.n], a.openByMeter()).Readings()}
	w.houses = s.Order(w.houses)
	w.draws = []sampling.Draw{{Sample: s, Meters: append([]string{"e-1"}, w.houses[:4]...), Units: units}}
}

// sheet is [world.filled] with visits, which pass unless a change says otherwise.
func (w *visitWorld) sheet(changes ...string) Sheet {
	drawn := map[string]bool{}
	for _, meter := range w.draws[0].Meters {
		drawn[w.n.String()+"/"+meter] = true
		changes = append([]string{meter + " Visit=Pass"}, changes...)
	}
	a := w.answers()
	s, _ := WithVisits(SheetOf(a, []claim.Name{w.n}, drawn, a.Money), w.draws, nil)
	return w.changed(s, VerdictColumns, changes...)
}

// deduct plans one command for each row.
func (w *visitWorld) deduct(s Sheet) Plan[*fsm.Attest] {
	return Sign(w.answers(), s, Sampled{w.draws, true}, "vera", 1)
}

// wantStruck compares the struck units of the energy meters, and of the houses in the order of the draw.
func (w *visitWorld) wantStruck(want string) {
	w.t.Helper()
	rows := w.answers().rowsOf(w.n)
	var got []string
	for _, meter := range append([]string{"e-1", "e-2", "e-3"}, w.houses...) {
		v := rows[slices.IndexFunc(rows, func(r row) bool { return r.Meter == meter })].verdict()
		got = append(got, fmt.Sprint(v.struck, v.reason))
	}
	wantMatch(w.t, strings.Join(got, " "), "^"+want+"( 0)*$")
}

func TestADeductionSurvivesEachInterruption(t *testing.T) {
	for _, oracles := range [][]string{nil, {"officer"}} {
		w := newVisitWorld(t, oracles...)
		visits := []string{"e-1 Visit=not_working Eligible=85", w.houses[1] + " Visit=Not-Found", w.houses[4] + " Eligible=0 Reason=duplicate"}
		visits = append(visits, "e-2 Eligible=100 Reason=no_evidence")
		sheet := w.sheet(visits...)
		first := w.deduct(sheet)
		wantNote(t, first.Findings, `15 kWh of the drawn 100 kWh, or 15%.*19.999 kWh from 2 other rows.*own reason \(e-2\).*1 of 4 visits failed.*2 connections`)
		for range first.Payloads {
			plan := w.deduct(sheet)
			if again := w.deduct(w.sheet(visits...)); fmt.Sprint(again.Problems, again.Notes) != fmt.Sprint(plan.Problems, plan.Notes) {
				t.Fatalf("a new sheet gives %v, and the first one %v", again.Findings, plan.Findings)
			}
			plan.Payloads = plan.Payloads[:1]
			carryOut(w.world, "vera", plan)
		}
		wantNothing(t, w.deduct(sheet))
		wantNothing(t, w.deduct(w.sheet(visits[:2]...)))
		w.wantStruck("15000not_working 115000no_evidence 4999sample 0 1not_found 0 0 1duplicate 1sample 1sample")
	}
}

// A house that fails again has no units after its verdict.
func TestADeductionFromRepairedHouses(t *testing.T) {
	w := newVisitWorld(t)
	carryOut(w.world, "vera", w.sign(w.n, words.Each(w.houses, func(id string) string { return id + " Eligible=0 Reason=not_working" })...))
	w.claimAndDraw("2028-01", 12)
	sheet := w.sheet(w.houses[0] + " Visit=not_working")
	for range 15 {
		plan := w.deduct(sheet)
		plan.Payloads = plan.Payloads[:1]
		carryOut(w.world, "vera", plan)
	}
	wantNothing(t, w.deduct(sheet))
	wantMatch(t, w.claim(w.n).Results[0].Accepted.Units, "^9$")
}

func TestUnitsThatAreTakenBackFail(t *testing.T) {
	w := newVisitWorld(t)
	for _, rows := range [][]string{{"e-1,90,", w.houses[0] + ",,0", w.houses[1] + ",,0"}, {w.houses[1] + ",,1"}} {
		w.pass(time.Second)
		carryOut(w.world, "sola", w.submit(w.n, append([]string{visitTitles}, rows...)...))
	}
	sheet := w.sheet(w.houses[0] + " Visit=")
	plan := w.deduct(sheet)
	wantNote(t, plan.Findings, "Withdrawn from meter e-1 after the draw, and counted as failed: 10 kWh")
	w.draws[0].Units = nil
	wantProblem(t, w.deduct(sheet).Findings, "e-1 was sent again, and this computer has no record")
	carryOut(w.world, "vera", plan)
	w.wantStruck("0 20000sample 3333sample 0 0 0 0 1sample 1sample")
}

func TestMistakesInVisits(t *testing.T) {
	w := newVisitWorld(t)
	for change, want := range map[string]string{
		"e-1 Visit=":                               "has no result",
		"e-1":                                      "missing in the sheet",
		"e-1 Visit=sample":                         "want pass, not_found",
		"e-2 Visit=pass":                           "was not drawn",
		"e-2 Sample=yes Visit=pass":                "in none of the draws",
		"e-1 Eligible=5 Reason=not_found":          "has passed its visit",
		"e-1 Visit=duplicate Reason=not_found":     "make them equal",
		"e-1 Visit=duplicate Eligible=101":         "claims only",
		"e-1 Reason=resubmit":                      "needs its verdict",
		"e-2 Eligible=5 Reason=sample":             "--deduct computes 0 kWh",
		"e-1 Visit=not_found,e-2 Eligible=5":       `the reason is ""`,
		"e-1 Visit=not_found,e-2 Reason=duplicate": "all its units are eligible",
	} {
		wantProblem(t, w.deduct(w.sheet(strings.Split(change, ",")...)).Findings, want)
	}
	sheet := w.sheet("e-1 Visit=not_found", w.houses[0]+" Visit=duplicate")
	plan := Sign(w.answers(), sheet, Sampled{}, "vera", unlimited)
	wantNote(t, plan.Findings, "no deduction is computed")
	carryOut(w.world, "vera", plan)
	w.wantStruck("100000not_found 0 0 1duplicate")
	wantProblem(t, w.deduct(sheet).Findings, "e-2 is signed without this deduction.*"+w.houses[4]+" is signed without")
}

func TestOtherColumnsChangeNoVerdict(t *testing.T) {
	w := newVisitWorld(t)
	var cells []customers.Cell
	for _, title := range []string{"Eligible in %", "reason (old)", "VISIT", "Claim #", "Sample", "Amount", "Name"} {
		cells = append(cells, customers.Cell{Title: title, Text: "=1,5"})
	}
	w.draws[0].Customers = customers.List{"e-1": cells}
	sheet := w.sheet()
	wantMatch(t, sheet.Header.Cells, `Amount owed Visit Looks like List: Eligible in % .* List: Amount Name\]`)
	wantMatch(t, sheet.Whole[0].Cells, `'=1,5\]`)
	wantProblem(t, w.deduct(sheet).Findings, `^\[\]$`)

	own := w.sheet("e-1 Visit=Friday", "e-2 Visit=Monday") // as a person could add it to the sheet of an older release
	own.Header.Cells[own.placesOf(alikeTitle)[0]] = "Team"
	plan := Sign(w.answers(), own, Sampled{}, "vera", unlimited)
	wantNote(t, plan.Findings, `NO RESULT for 1 drawn row \(e-1\)`)
	carryOut(w.world, "vera", plan)
	w.wantStruck("0")
}

func TestAFailureUnderAnotherTitleIsRefused(t *testing.T) {
	w := newVisitWorld(t)
	const refusal = "e-1 has a reason in column 17, which strikes nothing out"
	for renamed, want := range map[string]string{
		"Visit": refusal, "Looks like": refusal, "Looks like,Sample": refusal,
		"Visit,Looks like": `^\[\]$`, // a person's own column in the sheet of an older release
	} {
		sheet := w.sheet("e-1 Visit=not_found")
		for title := range strings.SplitSeq(renamed, ",") {
			sheet.Header.Cells[sheet.placesOf(title)[0]] = "Last month"
		}
		wantProblem(t, Sign(w.answers(), sheet, Sampled{}, "vera", unlimited).Findings, want)
	}
}

// The company knows the sample. It raises a row that will pass and one that nobody visits, and takes a house back.
func TestChangesAfterTheDraw(t *testing.T) {
	w := newVisitWorld(t)
	w.draws[0].Meters = append(w.draws[0].Meters, "e-2")
	w.pass(time.Second)
	carryOut(w.world, "sola", w.submit(w.n, visitTitles, "e-2,290,", "e-3,60,", w.houses[0]+",,0"))
	sheet := w.sheet("e-1 Visit=not_found", w.houses[0]+" Visit=not_found")
	plain := Sign(w.answers(), sheet, Sampled{Draws: w.draws}, "vera", 1)
	wantProblem(t, plain.Findings, `^\[\]$`)
	wantNote(t, plain.Findings, `changed after the draw.*e-2 from 200 kWh to 290 kWh, e-3 from 33.333 kWh.*has lowered 1 drawn row`)
	elsewhere := []sampling.Draw{{Sample: w.draws[0].Sample, Meters: w.draws[0].Meters}}
	unvisited := w.sheet(w.houses[0]+" Visit=", w.houses[1]+" Visit= Sample=")
	wantNote(t, Sign(w.answers(), unvisited, Sampled{Draws: elsewhere}, "vera", 1).Findings,
		`changed after the draw.*\(e-2, e-3\).*NO RESULT for 1 drawn row.*changed after the draw.*`+w.houses[0])
	a := w.answers()
	again := &claim.Sample{Claim: w.n.String(), Readings: sampling.OpenRows(w.n.Month, a.Rows[w.n], a.openByMeter()).Readings()}
	redrawn := Sampled{Draws: append(elsewhere, sampling.Draw{Sample: again})}
	wantNote(t, Sign(a, unvisited, redrawn, "vera", 1).Findings, `changed after the draw.*\(e-2\)`)
	w.deductRowByRow(sheet)
	w.wantStruck("100000not_found 30000sample 20000sample 0 0 0 0 1sample 1sample")
}

func TestARowThatComesAgainIsWarnedOfTheDeduction(t *testing.T) {
	w := newVisitWorld(t)
	carryOut(w.world, "vera", w.deduct(w.sheet("e-1 Visit=not_found", "e-2 Reason=resubmit")))
	w.pass(time.Second)
	carryOut(w.world, "sola", w.submit(w.n, visitTitles, "e-2,200,"))
	a := w.answers()
	sheet := w.changed(SheetOf(a, []claim.Name{w.n}, nil, a.Money), VerdictColumns)
	wantNote(t, Sign(a, sheet, Sampled{Draws: w.draws}, "vera", 1).Findings, "1 of 1 visit failed.*no deduction is computed")
}

func TestADeductedHouseThatPasses(t *testing.T) {
	w := newVisitWorld(t)
	carryOut(w.world, "vera", w.sign(w.n, words.Each(w.houses, func(id string) string { return id + " Eligible=0 Reason=sample" })...))
	w.claimAndDraw("2028-01", 4)
	wantProblem(t, w.deduct(w.sheet()).Findings, "has passed its visit, but is still struck out")
	changes := words.Each(w.houses[1:], func(id string) string { return id + " Eligible=1 Reason=" })
	carryOut(w.world, "vera", w.deduct(w.sheet(append(changes, w.houses[0]+" Visit=")...)))
	wantMatch(t, w.claim(w.n).Results[0].Accepted.Units, "^3$")
}

// deductRowByRow interrupts the run after each row.
func (w *visitWorld) deductRowByRow(sheet Sheet) {
	for range w.deduct(sheet).Payloads {
		plan := w.deduct(sheet)
		plan.Payloads = plan.Payloads[:1]
		carryOut(w.world, "vera", plan)
	}
	wantNothing(w.t, w.deduct(sheet))
}

// 120 of the drawn 300 kWh fail. So the raised row also loses 40% of the 70 kWh that are left above its draw.
func TestAFindingDoesNotSpareRaisedUnits(t *testing.T) {
	w := newVisitWorld(t)
	w.draws[0].Meters = append(w.draws[0].Meters, "e-2")
	w.pass(time.Second)
	carryOut(w.world, "sola", w.submit(w.n, visitTitles, "e-2,290,", "e-3,30,"))
	w.deductRowByRow(w.sheet("e-1 Visit=not_found", "e-2 Visit=no_evidence Eligible=270"))
	w.wantStruck("100000not_found 48000no_evidence 12000sample")
}
