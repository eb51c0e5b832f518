package fund

import (
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/sampling"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

// The price changes in the skipped month, so a reading opens the next one at its first instant.
func TestASkippedMonthBeforeAnOpeningReading(t *testing.T) {
	w := newWorld(t, "vera")
	february, march := nameOf("2028-02"), nameOf("2028-03")
	skipped := []string{"Meter,Date,kWh", "e-1,2028-02-15,10", "e-1,2028-02-29,20"}
	w.settleMonth(january, delivered, "e-1,0")
	w.sendSheet(march, delivered, "e-1,40")
	wantProblem(t, w.submit(february, skipped...).Findings, "verdict resubmit on 2028-03, and send both months again")

	carryOut(w, "vera", w.sign(march, "e-1 Reason=resubmit"))
	w.settleMonth(february, skipped...)
	w.settleMonth(march, delivered, "e-1,40")
	w.wantUsed("1300")
}

func TestAStrikeWaitsForTheVotesOfALaterMonth(t *testing.T) {
	w := newWorld(t, "vera", "officer")
	w.sendSheet(january, connections, "h-0,1")
	carryOut(w, "vera", w.sign(january))
	w.sendSheet(december, connections, "h-0,1")
	strike := w.sign(december, "h-0 Eligible=0 Reason=not_working")
	wantNothing(t, strike)
	wantText(t, strike.Left, "would change the verdict on 2028-01.*sola must first send that month again")

	w.sendSheet(january, connections, "h-0,0")
	carryOut(w, "vera", w.sign(december, "h-0 Eligible=0 Reason=not_working"))
	carryOut(w, "officer", w.approve(december))
	if struck := w.claim(december).Amounts.Struck; struck != "5000" {
		t.Errorf("%s cents are struck out", struck)
	}
}

func TestASavedVerdictOnAHouseThatIsStruckSince(t *testing.T) {
	w := newWorld(t, "vera")
	w.sendSheet(january, connections, "h-0,1")
	saved := w.sign(january)
	w.sendSheet(december, connections, "h-0,1")
	carryOut(w, "vera", w.sign(december, "h-0 Eligible=0 Reason=not_working"))
	state, _ := w.checked(Plan[*fsm.Resolve]{})
	wantMatch(t, claimcheck.Misfits(state, saved.Payloads[0]), "this vote would count nothing")
	again := w.sign(january)
	wantMatch(t, claimcheck.Misfits(state, again.Payloads[0]), `^\[\]$`)
	carryOut(w, "vera", again)
	w.wantUsed("5000")
}

func TestARowBehindAReturnedMonthStopsNoApproval(t *testing.T) {
	w := submitted(t, "vera", "officer")
	carryOut(w, "vera", w.sign(december))
	carryOut(w, "officer", w.approve(december))
	february := nameOf("2028-02")
	w.sendMonth(january, "e-1,40,")
	w.sendSheet(february, "Meter,Date,kWh,Connections", "e-1,2028-02-15,10,", "h-5,2028-02-15,,1")
	w.dispute("sola", december, "e-1", oracle.FalseReading, 0)
	carryOut(w, "vera", w.sign(february))

	approval := w.approve(february)
	carryOut(w, "officer", approval)
	wantText(t, approval.Left, "meter e-1: no verifier has signed it yet, since 2028-01 must be decided first")
	if accepted := w.claim(february).Amounts.Accepted; accepted != "5000" {
		t.Errorf("%s cents are accepted", accepted)
	}
}

// The company replaces the part after a change of price while the verdict is on its way, so only the first part is decided.
func TestAVerdictCannotChangeTheDecidedPartOfARow(t *testing.T) {
	w := newWorld(t, "vera")
	n := december
	n.Month += 2
	w.passUntil(n)
	carryOut(w, "sola", w.submit(n, "Meter,Date,kWh", "e-1,2028-02-10,100", "e-1,2028-02-20,300"))
	verdict := w.sign(n, "e-1 Eligible=320 Reason=sample")
	carryOut(w, "sola", w.submit(n, "Meter,Date,kWh", "e-1,2028-02-10,100", "e-1,2028-02-20,50"))
	carryOut(w, "vera", verdict)

	for _, eligible := range []string{"79", "131"} {
		wantProblem(t, w.sign(n, "e-1 Reason=sample Eligible="+eligible).Findings, "a part of meter e-1 is decided.* between 80 kWh and 130 kWh")
	}
	for _, changes := range [][]string{nil, {"e-1 Eligible=130 Reason=sample"}} {
		if plan := w.sign(n, changes...); len(plan.Problems) > 0 {
			t.Errorf("%q: %q", changes, plan.Problems)
		}
	}
	a := w.answers()
	sample := &claim.Sample{Claim: n.String(), Readings: sampling.OpenRows(n.Month, a.Rows[n], a.openByMeter()).Readings()}
	visited := visitWorld{world: w, n: n, draws: []sampling.Draw{{Sample: sample, Meters: []string{"e-1"}, Units: map[string]uint64{"e-1": 150 * kWh}}}}
	failed := visited.deduct(visited.sheet("e-1 Visit=not_found Eligible=0 Reason="))
	wantNote(t, failed.Findings, "warning: a part of meter e-1 is decided, so it counts 80 kWh, although the visits leave 0 kWh")
	wantNote(t, failed.Findings, "struck out as not_found: 70 kWh on 1 row")
	carryOut(w, "vera", failed)
	if r := w.answers().rowsOf(n)[0]; r.unitsOf(r.Owed) != 80*kWh {
		t.Errorf("want 80 kWh owed: %+v", r)
	}
}

func TestAnInterruptedDeductionContinuesBesideADecidedPart(t *testing.T) {
	w := newWorld(t, "vera")
	n := nameOf("2028-02")
	w.passUntil(n)
	carryOut(w, "sola", w.submit(n, "Meter,Date,kWh", "e-1,2028-02-10,100", "e-1,2028-02-20,300"))
	verdict := w.sign(n)
	carryOut(w, "sola", w.submit(n, "Meter,Date,kWh", "e-1,2028-02-10,100", "e-1,2028-02-20,50", "e-2,2028-02-10,30", "e-2,2028-02-20,30"))
	carryOut(w, "vera", verdict)

	a := w.answers()
	sample := &claim.Sample{Claim: n.String(), Readings: sampling.OpenRows(n.Month, a.Rows[n], a.openByMeter()).Readings()}
	visited := visitWorld{world: w, n: n, draws: []sampling.Draw{{Sample: sample, Meters: []string{"e-1"}, Units: map[string]uint64{"e-1": 150 * kWh}}}}
	sheet := visited.sheet("e-1 Visit=not_found")
	interrupted := visited.deduct(sheet)
	if len(interrupted.Payloads) < 2 {
		t.Fatalf("want a command of its own for e-1: %+v", interrupted)
	}
	interrupted.Payloads = interrupted.Payloads[:len(interrupted.Payloads)-1]
	carryOut(w, "vera", interrupted)
	carryOut(w, "vera", visited.deduct(sheet))

	rows := w.answers().rowsOf(n)
	if rows[0].struck != 50*kWh || rows[1].struck != 60*kWh {
		t.Errorf("want the open 50 kWh of e-1 and all 60 kWh of e-2 struck out: %+v", rows)
	}
}

func TestAnotherReasonForASignedRowIsNamed(t *testing.T) {
	w := newWorld(t, "vera")
	w.sendSheet(december, delivered, "e-1,40", "e-2,10")
	carryOut(w, "vera", w.sign(december, "e-1 Eligible=30 Reason=not_working"))
	changed := w.sign(december, "e-1 Reason=duplicate")
	wantNote(t, changed.Findings, `warning: meter e-1 stays as it is signed, and does not get the reason "duplicate"`)
	wantNote(t, w.sign(december, "e-2 Reason=duplicate").Findings, "warning: meter e-2 stays as it is signed")
	if same := w.sign(december); len(same.Notes) != len(changed.Notes)-1 {
		t.Errorf("the signed reason gives %q", same.Notes)
	}
}
