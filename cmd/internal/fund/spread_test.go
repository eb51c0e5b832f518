package fund

import (
	"math"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

func TestSpreadLoss(t *testing.T) {
	for _, test := range []struct {
		lost        uint64
		parts, want []uint64
	}{
		{40, []uint64{25, 0, 75}, []uint64{10, 0, 30}},
		{2, []uint64{1, 1, 1}, []uint64{0, 1, 1}},
		{9, []uint64{1, 2}, []uint64{1, 2}},
		{1, []uint64{0}, []uint64{0}},
		{math.MaxUint64, []uint64{math.MaxUint64 - 1, 1}, []uint64{math.MaxUint64 - 1, 1}},
	} {
		if got := spreadLoss(test.lost, test.parts); !slices.Equal(got, test.want) {
			t.Errorf("%v lose %d as %v, want %v", test.parts, test.lost, got, test.want)
		}
	}
}

// twoPrices settles 25 kWh at 0.10 and 75 kWh at 0.20.
func twoPrices(t *testing.T, eligible string) (*world, claim.Name) {
	w := newWorld(t, "vera")
	w.settle("2027-12", []string{"e-1,2027-12-15,0,"})
	w.settle("2028-01", []string{"e-1,2028-01-15,0,"})
	return w, w.settle("2028-02", []string{"e-1,2028-02-10,25,", "e-1,2028-02-20,75,"}, "e-1 Reason=sample Eligible="+eligible)
}

// Each way leaves 40 kWh. Contests and decisions are interrupted after their first settlement, and repeated.
func TestUnitsAreWorthTheSameOnEveryWay(t *testing.T) {
	for _, way := range []struct{ eligible, contest, upheld, corrected string }{
		{eligible: "40"},
		{eligible: "80", corrected: "40"},
		{eligible: "0", contest: "40", upheld: "all"},
		{eligible: "0", contest: "x", upheld: "40"},
		{eligible: "20", contest: "50%", upheld: "50%"},
	} {
		w, n := twoPrices(t, way.eligible)
		if way.contest != "" {
			contest, upheld := "e-1 Contest="+way.contest, "e-1 Upheld="+way.upheld
			w.send("sola", Contest(w.answers(), w.filled(n, ContestColumns, contest), "", 1).Payloads[0])
			carryOut(w, "sola", w.contest(n, contest))
			w.asAdmin(Decide(w.answers(), w.filled(n, DecisionColumns, upheld), "", 1).Payloads[0])
			carryOut(w, "ann", w.decide(n, upheld))
		}
		if way.corrected != "" {
			w.release()
			carryOut(w, "ann", w.correct(n, unlimited, "e-1 Eligible="+way.corrected))
		}
		if owed := w.claim(n).Amounts.Owed; owed != "700" {
			t.Errorf("%+v: %s cents are owed, want 700", way, owed)
		}
	}
}

// Earlier releases put the whole contest on the first price.
func TestAnUnevenContestIsNotRepeated(t *testing.T) {
	w, n := twoPrices(t, "0")
	first := w.contest(n, "e-1 Contest=20").Payloads[0].Disputes[0]
	first.Owed = 20 * kWh
	w.send("sola", &fsm.Dispute{Market: "mwh", Reason: oracle.WronglyExcluded, Disputes: []fsm.DisputedSettlement{first}})
	wantNothing(t, w.contest(n, "e-1 Contest=20"))
}
