package statements

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

var midnight = head("2026-11-02 00:00:00").At

// night returns a settlement of the two hours before midnight and the two after it. Its readings are an hour before
// midnight, an hour after it, and at its end.
func night(number uint64, change func(*fsm.SettlementReceipt)) *fsm.SettlementReceipt {
	r := &fsm.SettlementReceipt{
		ReceiptHead: head("2026-11-20 00:00:00"), Market: "energy", Settlement: number, Status: fsm.StatusHeld, Meter: "roof", Provider: "sunny", Payer: "city",
		Readings: fsm.CitedReadings{List: make([]fsm.SettledReading, 3)}, FromMeasuredAt: midnight - 2*hourMs, ToMeasuredAt: midnight + 2*hourMs,
		FromRegister: 1_000, ToRegister: 1_100, Delta: 100, Decimals: MarketDecimals, Gross: units(1_000), Fee: units(10), Net: units(990),
	}
	if change != nil {
		change(r)
	}
	return r
}

func refund(settlement, upheld, amount uint64, opener string) *fsm.DisputeReceipt {
	return &fsm.DisputeReceipt{
		ReceiptHead: head("2026-12-24 00:00:00"), Market: "energy", Settlement: settlement, Status: fsm.DisputeUpheld, Meter: "roof", Provider: "sunny", Payer: "city",
		Opener: opener, Reason: oracle.NotOwed, Units: upheld, Upheld: upheld, Gross: units(amount), Refund: units(amount),
	}
}

func TestEnergyAroundMidnight(t *testing.T) {
	excluding := func(r *fsm.SettlementReceipt) {
		r.Readings.List[0], r.ExcludedAfter, r.Delta = fsm.SettledReading{Excluded: 60, Reason: "rate"}, 60, 40
	}
	restoring := func(r *fsm.SettlementReceipt) {
		r.Readings.List, r.Restores, r.Delta, r.Gross, r.Fee = nil, 1, 60, units(600), units(0)
	}
	owed := func(r *fsm.SettlementReceipt) { r.Status = fsm.StatusReceivable }
	paidLater := func(r *fsm.SettlementReceipt) { r.Readings.List = nil }
	superseded := &fsm.ReadingReceipt{ReceiptHead: head("2026-11-20 00:00:00"), Meter: "roof", Status: "superseded", MeasuredAt: midnight - hourMs, Register: 1_001}
	for name, c := range map[string]struct {
		receipts []any
		want     string // units, gross and fee before and after midnight
	}{
		"by its readings":          {[]any{night(1, nil)}, "[{80 800 8} {20 200 2}]"},
		"paid later":               {[]any{night(1, owed), night(1, paidLater)}, "[{80 800 8} {20 200 2}]"},
		"a rehearsal":              {[]any{night(1, func(r *fsm.SettlementReceipt) { r.Status = fsm.StatusRehearsal }), refund(1, 5, 50, "city")}, "[{0 0 0} {0 0 0}]"},
		"excluded":                 {[]any{night(1, excluding)}, "[{20 500 5} {20 500 5}]"},
		"restored":                 {[]any{night(1, excluding), night(2, restoring)}, "[{80 1100 5} {20 500 5}]"},
		"restored, then corrected": {[]any{night(1, excluding), night(2, restoring), refund(2, 10, 100, fsm.CorrectionOpener)}, "[{70 1000 5} {20 500 5}]"},
		"refunded":                 {[]any{night(1, nil), refund(1, 30, 300, "city")}, "[{70 700 10} {0 0 0}]"},
		"corrected by too much":    {[]any{night(1, nil), refund(1, 500, 5_000, fsm.CorrectionOpener)}, "[{0 0 0} {0 0 10}]"},
		"corrected elsewhere":      {[]any{night(1, nil), refund(7, 30, 300, fsm.CorrectionOpener)}, "[{80 800 8} {20 200 2}]"},
		"more than 64 bits": {
			[]any{night(1, func(r *fsm.SettlementReceipt) { r.Gross = uint128.From64(1e19).Mul64(1e6) })},
			"[{80 8000000000000000000000000 8} {20 2000000000000000000000000 2}]",
		},
	} {
		for _, batch := range []int{1, 10} {
			x := index(t)
			var readings []oracle.SubmitReading
			for _, p := range []point{{2, 1_100}, {-1, 1_001}, {1, 1_091}, {-1, 1_070}} { // they arrive in any order
				readings = append(readings, oracle.SubmitReading{Meter: "roof", MeasuredAt: midnight + p.at*hourMs, Register: p.units})
			}
			if err := x.Write(facts, func(w *Writer, at Position) (Position, error) { return at, w.Arrive(1, midnight, readings) }); err != nil {
				t.Fatal(err)
			}
			add(t, x, batch, append([]any{superseded}, c.receipts...))
			for _, got := range energyOfAll(t, x, []int64{midnight - dayMs, midnight, midnight + dayMs}) {
				if got != c.want {
					t.Errorf("%s, in writes of %d: %s, want %s", name, batch, got, c.want)
				}
			}
		}
	}
}

// energyOfAll writes the periods of the meter, its provider, its payer and its market.
func energyOfAll(t *testing.T, x *Index, bounds []int64) (all []string) {
	t.Helper()
	err := x.Read(func(r *Reader) error {
		periods, _, _, err := r.MeterEnergy("roof", bounds)
		all = append(all, fmt.Sprint(periods))
		for _, account := range append(parties("sunny", "city"), marketAccount("energy")) {
			found := energyOf(make([]tally, len(bounds)-1), 0)
			err = errors.Join(err, r.Energy(account, bounds, func(_ string, periods []Energy) { found = periods }))
			all = append(all, fmt.Sprint(found))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// A step of many years is divided evenly too, but only its readable days get rows.
func TestEnergyOfALongStep(t *testing.T) {
	x := index(t)
	add(t, x, 1, []any{night(1, func(r *fsm.SettlementReceipt) {
		r.FromMeasuredAt, r.ToMeasuredAt, r.Delta, r.Gross = midnight-10_000*dayMs, midnight, 10_000, units(20_000)
	})})
	for _, got := range energyOfAll(t, x, []int64{midnight - EnergyDays*dayMs, midnight - dayMs, midnight, midnight + dayMs}) {
		if want := "[{399 798 0} {1 2 1} {0 0 0}]"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	if got := energyOfAll(t, x, []int64{0, midnight - 2*EnergyDays*dayMs})[1]; got != "[{0 0 0}]" {
		t.Errorf("old days have %s", got)
	}
}

func TestLongStepsFillAWrite(t *testing.T) {
	for span, want := range map[int64]uint64{hourMs: 1_000, 365 * dayMs: daysPerWrite/364 + 1} {
		var added uint64
		err := index(t).Write(facts, func(w *Writer, at Position) (Position, error) {
			for ; added < 1_000 && !w.IsFull(); added++ {
				r := night(added+1, func(r *fsm.SettlementReceipt) { r.FromMeasuredAt = r.ToMeasuredAt - span })
				if err := w.add(added, r); err != nil {
					return at, err
				}
			}
			return at, nil
		})
		if err != nil || added != want {
			t.Errorf("a write takes %d settlements of %d ms, want %d: %v", added, span, want, err)
		}
	}
}

func TestPointsSurviveTheirEncoding(t *testing.T) {
	points := []point{{midnight, math.MaxUint64}, {midnight - 7, 0}, {midnight + hourMs, 5}, {midnight + 2*hourMs, 4}}
	d := decoderOf(appendPoints(nil, points))
	if got := d.points(); !slices.Equal(got, points) || d.err != nil || len(d.rest) > 0 {
		t.Errorf("%v, %v", got, d.err)
	}
}

// BenchmarkEnergyOfAYear reads a market by day. Its rows do not depend on the number of its meters.
func BenchmarkEnergyOfAYear(b *testing.B) {
	x := index(b)
	add(b, x, 1, []any{night(1, func(r *fsm.SettlementReceipt) {
		r.FromMeasuredAt, r.Delta, r.Gross, r.Fee = midnight-365*dayMs, 1e13, units(1e11), units(1e9)
	})})
	var bounds []int64
	for day := range int64(366) {
		bounds = append(bounds, midnight+(day-365)*dayMs-hourMs)
	}
	for b.Loop() {
		if err := x.Read(func(r *Reader) error { return r.MarketEnergy("energy", bounds, func(string, []Energy) {}) }); err != nil {
			b.Fatal(err)
		}
	}
}
