package query

import (
	"math/big"
	"testing"

	"github.com/tallyvault/tallyvault/treasury"
)

// The state keeps more than 16,000 payments, and an answer shows a part of them.
func TestCourseIsBounded(t *testing.T) {
	const payments, since, now = 20_000, 1_000, 21_000
	var changes []change
	for i := range payments {
		changes = append(changes, change{at: int64(i) + 1, of: &treasury.Disbursement{}, levels: levels{free: *big.NewInt(-1)}})
	}
	moments := momentsOf(changes, &levels{free: *big.NewInt(5)}, since, now)
	if len(moments) > maxEvenMoments+maxSteps+1 {
		t.Errorf("%d moments", len(moments))
	}
	first, last := moments[0], moments[len(moments)-1]
	if first.At != since || first.Free != "19006" || last.At != payments || last.Free != "5" {
		t.Errorf("from %+v to %+v", first, last)
	}
}
