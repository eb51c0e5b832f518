package fund

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// returnedZero has an open January of 40 kWh behind a returned December without units. The price changes between them.
func returnedZero(t *testing.T, before, after uint64, others ...string) *world {
	w := newWorld(t, append([]string{"vera"}, others...)...)
	w.asAdmin(&fsm.SetAgreement{Payer: "grant", Provider: "sola", Version: 2, Lines: []fsm.AgreementLine{
		{Market: "mwh", From: date("2027-12-01").UnixMilli(), Until: december.Month.End(), UnitPrice: &before},
		{Market: "mwh", From: december.Month.End(), UnitPrice: &after},
	}})
	w.sendSheet(december, delivered, "e-1,0")
	w.sendSheet(january, delivered, "e-1,40")
	if NeedsTerms(w.answers()) {
		t.Error("the terms are read without a returned month")
	}
	w.returnFirst()
	if !NeedsTerms(w.answers()) {
		t.Error("the terms are not read")
	}
	return w
}

func wantUnderpaid(t *testing.T, plan Plan[*fsm.Attest]) {
	t.Helper()
	wantText(t, plan.Left, "e-1: it would be paid too little, on the terms of 2027-12, which is returned. sola must first send that month again")
	if len(plan.Payloads) > 0 {
		t.Errorf("it signs %+v", plan.Payloads[0])
	}
}

func TestARowWaitsForACheaperReturnedMonth(t *testing.T) {
	w := returnedZero(t, 10_000, 20_000)
	wantUnderpaid(t, w.sign(january))
	wantUnderpaid(t, w.sign(january, "e-1 Eligible=0 Reason=not_working"))
	w.settleMonth(december, delivered, "e-1,0")
	carryOut(w, "vera", w.sign(january))
	w.wantUsed("800")
}

func TestASecondOracleWaitsForAReturnedMonth(t *testing.T) {
	w := returnedZero(t, 10_000, 20_000, "officer")
	older := w.answers()
	older.Markets = nil // an older program reads no terms
	carryOut(w, "vera", Sign(older, w.filled(january, VerdictColumns), Sampled{}, "vera", unlimited))
	wantUnderpaid(t, w.approve(january))
}

func TestARowThatWaitsStopsNoApproval(t *testing.T) {
	w := returnedZero(t, 10_000, 20_000, "officer")
	w.sendSheet(january, delivered, "e-2,10")
	carryOut(w, "vera", w.sign(january))

	approval := w.approve(january)
	wantText(t, approval.Left, "e-1: it would be paid too little")
	carryOut(w, "officer", approval)
	if accepted := w.claim(january).Amounts.Accepted; accepted != "200" {
		t.Errorf("%s cents are accepted", accepted)
	}
}

func TestARowWaitsForAReturnedRehearsal(t *testing.T) {
	w := returnedZero(t, 10_000, 10_000)
	a := w.answers()
	for i := range a.Markets {
		a.Markets[i].LiveSince = december.Month.End()
	}
	wantUnderpaid(t, Sign(a, w.filled(january, VerdictColumns), Sampled{}, "vera", unlimited))
}

func TestARowThatLosesNothingDoesNotWait(t *testing.T) {
	for _, c := range []struct {
		name          string
		before, after uint64
		verdicts      []string
		cents         string
	}{
		{"the same price", 10_000, 10_000, nil, "400"},
		{"a price that fell", 20_000, 10_000, nil, "400"},
		{"returned", 10_000, 20_000, []string{"e-1 Reason=resubmit"}, "0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := returnedZero(t, c.before, c.after)
			plan := w.sign(january, c.verdicts...)
			if len(plan.Left) > 0 || len(plan.Payloads) != 1 {
				t.Fatalf("%d commands, and left out: %q", len(plan.Payloads), plan.Left)
			}
			carryOut(w, "vera", plan)
			w.wantUsed(c.cents)
		})
	}
}
