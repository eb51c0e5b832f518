package statements

import (
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// A reading covers the half-hour before it. No order and no number of readings makes a meter deliver more than the
// time that passed.
func TestDeliveredTime(t *testing.T) {
	const quarter, at = 15 * 60 * 1_000, int64(1_700_000_000_000)
	newestFirst := []int64{0, 1, 2, 3, 4, 5, 6, 7}
	oldestFirst := slices.Clone(newestFirst)
	slices.Reverse(oldestFirst)
	for name, c := range map[string]struct {
		ago  []int64 // measured so many quarters of an hour ago
		want int64   // quarters
	}{
		"each half-hour":           {[]int64{6, 4, 2, 0}, 8},
		"twice as often":           {oldestFirst, 9},
		"and the newest first":     {newestFirst, 9},
		"the same time again":      {[]int64{0, 0, 0}, 2},
		"a gap":                    {[]int64{8, 0}, 4},
		"a gap that closes later":  {[]int64{8, 0, 4, 2, 6}, 10},
		"in part":                  {[]int64{3, 0, 2}, 5},
		"a day late, and too late": {[]int64{94, 97}, 2},
	} {
		for _, batch := range []int{1, 100} {
			x := index(t)
			for part := range slices.Chunk(c.ago, batch) {
				if err := x.Write(facts, func(w *Writer, p Position) (Position, error) {
					var readings []oracle.SubmitReading
					for _, ago := range part {
						readings = append(readings, oracle.SubmitReading{Meter: "roof", MeasuredAt: at - ago*quarter})
					}
					return p, w.Arrive(25, at, readings)
				}); err != nil {
					t.Fatal(err)
				}
			}
			if err := x.Read(func(r *Reader) error {
				before, _ := r.Delivery("roof", 2)
				d, err := r.Delivery("roof", 3)
				if covered := d.Covered(at-dayMs, at); covered != c.want*quarter || before.Covered(0, at) != 0 || d.DelayMs != slices.Min(c.ago)*quarter {
					t.Errorf("%s, in batches of %d: %d quarters, want %d; %+v", name, batch, covered/quarter, c.want, d)
				}
				return err
			}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// For days, a meter sends each minute. However many gaps it has, the share of the last day is right.
func TestShareOfADay(t *testing.T) {
	const minute, end = 60_000, 3 * 24 * 60
	for name, c := range map[string]struct {
		sends        func(i int64) bool
		jitter, pace int64
		percent      int64
	}{
		"all, with a clock that wavers": {func(int64) bool { return true }, 5_000, minute, 100},
		"every other one":               {func(i int64) bool { return i%2 == 0 }, 0, minute, 50},
		"nine of ten":                   {func(i int64) bool { return i%10 != 5 }, 0, minute, 90},
		"all, since a day":              {func(i int64) bool { return i%2 == 0 || i > end-24*60 }, 0, minute, 100},
		"a fifth too slowly":            {func(int64) bool { return true }, 0, 72_000, 83},
	} {
		var d Delivery
		for i := range int64(end + 1) {
			if c.sends(i) {
				d.add(i*c.pace+i%3*c.jitter, minute, i*c.pace+minute/2)
			}
		}
		if got := (d.Covered(end*c.pace-dayMs, end*c.pace)*100 + dayMs/2) / dayMs; got != c.percent || len(d.covered) > mostSpans {
			t.Errorf("%s: %d %% in %d spans", name, got, len(d.covered))
		}
	}
}

// Receipts of an epoch do not change the base from before it.
func TestBaseBeforeAnEpoch(t *testing.T) {
	at := func(height uint64) fsm.ReceiptHead { return fsm.ReceiptHead{Height: height, At: 1_000 + int64(height)} }
	x := index(t)
	add(t, x, 1, []any{
		&fsm.ReadingReceipt{ReceiptHead: at(15), Meter: "roof", Status: string(oracle.Baseline), MeasuredAt: 900},
		&fsm.SettlementReceipt{ReceiptHead: at(35), Meter: "roof", Status: fsm.StatusRehearsal, FromMeasuredAt: 900, ToMeasuredAt: 1_010},
		&fsm.SettlementReceipt{ReceiptHead: at(36), Meter: "roof", Status: fsm.StatusRehearsal, FromMeasuredAt: 1_010, ToMeasuredAt: 1_020},
		&fsm.ThresholdReceipt{ReceiptHead: at(55), Command: "rebase_meter", Facts: []fsm.Field{{Name: "meter", Value: "roof"}}},
	})
	if err := x.Read(func(r *Reader) error {
		for epoch, want := range map[uint64]Base{5: {900, 1_020}, 6: {1_055, 1_055}} {
			if got, _, err := r.Service("roof", 0, epoch); got != want || err != nil {
				t.Errorf("before epoch %d: %+v, want %+v; %v", epoch, got, want, err)
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}
