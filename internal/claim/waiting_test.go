package claim

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// citing counts how often each month's claim cites a leaf of another month.
type citing struct {
	Memory
	counts map[Step]int
}

func (c *citing) CiteMore(n Name, leaf uint64) { c.counts[Step{leaf, n.Month}]++ }

// A meter waits above its ceiling for three months, and each daily reading has another price.
func TestAWaitingMeterCitesEachLeafOnce(t *testing.T) {
	const days, dayMs = 90, 24 * 60 * 60 * 1_000
	books, first := &citing{counts: map[Step]int{}}, MonthOf(1_800_000_000_000)
	for day := uint64(1); day <= days; day++ {
		Add(books, 2*day, &fsm.SettlementReceipt{
			Market: "energy", Settlement: day, Meter: "m", Payer: "grant", Provider: "sola", UnitPrice: day,
			ToMeasuredAt: first.End() + int64(day)*dayMs, Readings: fsm.CitedReadings{List: []fsm.SettledReading{{Number: day}}},
		})
		Add(books, 2*day+1, &fsm.NoticeReceipt{Event: fsm.NoticeCut, Facts: []fsm.Field{
			{Name: "settlement", Value: fsm.NumberKey("energy", day)},
			{Name: "meter", Value: "m"},
			{Name: "payer", Value: "grant"},
			{Name: "provider", Value: "sola"},
			{Name: "waiting", Value: fmt.Sprint(day)},
		}})
	}
	if books.counts[Step{2, first + 3}] == 0 {
		t.Error("the last month lacks the first settlement")
	}
	for step, n := range books.counts {
		if n > 1 {
			t.Fatalf("%s cites leaf %d %d times", step.Month, step.Leaf, n)
		}
	}
}
