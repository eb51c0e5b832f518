package intake

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestWhatBecomesOfRejectedEnergy(t *testing.T) {
	zero, some := api.Uint64(0), api.Uint64(7)
	upTo := func(ms int64) api.Meter { return api.Meter{Base: &api.Base{MeasuredAt: ms}} }
	for name, c := range map[string]struct {
		reading api.Reading
		meter   api.Meter
		want    [3]int // rejected, early, left
	}{
		"a later one counts":          {api.Reading{MeasuredAt: 20, Register: &some}, upTo(30), [3]int{1, 0, 0}},
		"a later one is open":         {api.Reading{MeasuredAt: 20, Register: &some}, api.Meter{Newest: &api.Base{MeasuredAt: 30}}, [3]int{1, 0, 0}},
		"the last one":                {api.Reading{MeasuredAt: 30, Register: &some}, upTo(20), [3]int{1, 0, 1}},
		"before the meter counts":     {api.Reading{MeasuredAt: 20, Register: &some, Reason: "unobserved"}, upTo(30), [3]int{1, 1, 0}},
		"the baseline":                {api.Reading{MeasuredAt: 10, Register: &zero}, upTo(30), [3]int{1, 1, 0}},
		"the last of the file before": {api.Reading{MeasuredAt: 10, Register: &some}, upTo(30), [3]int{}},
	} {
		v := Verdict{Credited: true}
		v.add(c.reading, c.meter, Span{From: 10, To: 30})
		if got := [3]int{v.Rejected, v.Early, v.Left}; got != c.want || v.LeavesEnergyOut() != (c.want[1]+c.want[2] > 0) {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

// All readings of a new meter were rejected, and the file is imported again. Only new rejections leave energy out.
func TestRejectionsBeforeASecondImport(t *testing.T) {
	m, file := api.Meter{Pending: 2, Newest: &api.Base{MeasuredAt: 20}}, Span{From: 10, To: 20, IsFirst: true, Earlier: 2}
	for number, want := range map[api.Uint64]bool{1: false, 3: true} {
		var v Verdict
		if v.add(api.Reading{Number: number, MeasuredAt: 10}, m, file); v.LeavesEnergyOut() != want {
			t.Errorf("a rejected baseline with number %d: %+v", number, v)
		}
	}
}
