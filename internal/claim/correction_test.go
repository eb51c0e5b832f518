package claim

import (
	"math"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// paidSettlement has 1.001 units at 125, and 0.9 of a minor unit from the settlement before.
func paidSettlement() *fsm.SettlementReceipt {
	return &fsm.SettlementReceipt{
		Payer: "grant", Provider: "sola", Meter: "e-1", Status: fsm.StatusHeld,
		Delta: 1_001, Decimals: 3, UnitPrice: 125, RemainderBefore: 900, Gross: fsm.Amount{Lo: 126},
	}
}

func correctionStep(number uint64, status string, units, gross uint64) *fsm.DisputeReceipt {
	return &fsm.DisputeReceipt{
		Dispute: number, Status: status, Opener: fsm.CorrectionOpener, Reason: oracle.NotOwed,
		Payer: "grant", Provider: "sola", Meter: "e-1", Units: units, Gross: fsm.Amount{Lo: gross},
	}
}

func TestCorrectionsInStepsTakeAsMuchAsOne(t *testing.T) {
	whole := RestOf(paidSettlement())
	for _, step := range []uint64{1, 7, 13, 500} {
		rest, sum := whole, fsm.Amount{}
		for rest.Units > 0 {
			units := min(step, rest.Units)
			sum = sum.Add(rest.Amount(units))
			rest.Take(units, rest.Amount(units))
			if want := whole.Amount(whole.Units - rest.Units); sum != want {
				t.Fatalf("steps of %d take %v with %d units left, and one correction %v", step, sum, rest.Units, want)
			}
		}
		if sum != whole.Gross {
			t.Errorf("steps of %d take %v of %v", step, sum, whole.Gross)
		}
	}
}

func TestRowsThatContradictTheirSettlement(t *testing.T) {
	otherMeter := correctionStep(1, fsm.DisputeOpen, 400, 50)
	otherMeter.Meter = "e-2"
	for name, c := range map[string]struct {
		row    *fsm.DisputeReceipt
		counts bool
	}{
		"all":            {correctionStep(1, fsm.DisputeOpen, 1_001, 126), true},
		"a part":         {correctionStep(1, fsm.DisputeOpen, 400, 50), true},
		"rounded down":   {correctionStep(1, fsm.DisputeOpen, 10, 1), true},
		"rounded up":     {correctionStep(1, fsm.DisputeOpen, 10, 2), true},
		"another meter":  {otherMeter, false},
		"another price":  {correctionStep(1, fsm.DisputeOpen, 400, 51), false},
		"too many units": {correctionStep(1, fsm.DisputeOpen, math.MaxUint64, 126), false},
	} {
		var h History
		h.Add(paidSettlement())
		if h.Add(c.row) != c.counts || h.Corrected.IsZero() == c.counts {
			t.Errorf("%s: corrected %v, mistakes %v", name, h.Corrected, h.Mistakes)
		}
		dropped := *c.row
		dropped.Status = fsm.DisputeDismissed
		if h.Add(&dropped) != c.counts || h.Rest != RestOf(paidSettlement()) || !h.Corrected.IsZero() {
			t.Errorf("%s: after the drop the rest is %+v", name, h.Rest)
		}
	}
	rehearsal := paidSettlement()
	rehearsal.Status = fsm.StatusRehearsal
	if RestOf(rehearsal).Contradiction(correctionStep(1, fsm.DisputeOpen, 1_001, 126)) == "" {
		t.Error("a rehearsal can be corrected")
	}
}
