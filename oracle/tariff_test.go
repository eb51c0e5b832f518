package oracle

import (
	"math/rand/v2"
	"slices"
	"testing"
)

const minuteMs = 60_000

// minuteTariff is the twin of a tariff whose times are whole minutes after the morning.
type minuteTariff struct {
	flat  uint64
	start int      // of the series
	steps []uint64 // by minute since the start
	lines []Line
}

// price returns the price of the minutes from..to-1.
func (w minuteTariff) price(from, to int) (want ReadingPrice) {
	want.Agreed = len(w.lines) > 0 && w.lines[0].From < morning+int64(to)*minuteMs
	want.Varies = true
	var prices []uint64
	for minute := from; minute < to; minute++ {
		at := morning + int64(minute)*minuteMs + 1
		step := w.flat
		if minute >= w.start {
			step = w.steps[minute-w.start]
		}
		i := slices.IndexFunc(w.lines, func(l Line) bool { return l.From < at && at <= l.end() })
		switch {
		case i < 0 && want.Agreed && at > w.lines[0].From, i >= 0 && w.lines[i].Priced && w.lines[i].UnitPrice == 0:
			// outside the dates
		case i >= 0 && w.lines[i].Priced && step > 0:
			prices = append(prices, w.lines[i].UnitPrice)
		default:
			prices = append(prices, step)
		}
	}
	if len(prices) == 0 {
		return want
	}
	for _, price := range prices {
		want.Mean += price
	}
	want.Mean /= uint64(len(prices))
	want.UnitPrice, want.PaidMs = want.Mean, int64(len(prices))*minuteMs
	if to-from > 90 {
		want.UnitPrice = slices.Min(prices)
	}
	return want
}

func TestTariffAgreesWithTwin(t *testing.T) {
	gaps, outside := 0, 0
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 9))
		w := minuteTariff{flat: 6_000, start: r.IntN(120)}
		p := Prices{Market: "energy", From: morning + int64(w.start)*minuteMs}
		for len(w.steps) < 600 {
			price := min(r.Uint64N(12), 1) * (1 + r.Uint64N(30_000))
			w.steps = append(w.steps, slices.Repeat([]uint64{price}, 1+r.IntN(60))...)
			p.Until, p.UnitPrices = append(p.Until, p.From+int64(len(w.steps))*minuteMs), append(p.UnitPrices, price)
		}
		for from := morning + r.Int64N(200)*minuteMs; r.IntN(3) > 0; {
			l := Line{Market: "energy", From: from, Until: from + (1+r.Int64N(200))*minuteMs, Priced: r.IntN(2) == 0}
			if l.Priced {
				l.UnitPrice = 3_930 * r.Uint64N(4)
			}
			w.lines, from = append(w.lines, l), l.Until+r.Int64N(2)*30*minuteMs
		}
		tariff := NewTariff("energy", w.flat, Series{}.With(p), append([]Line{{Market: "water"}}, w.lines...))
		for range 50 {
			to := w.start + 1 + r.IntN(600)
			from := max(0, to-[]int{1, 15, 60, 90, 91, 300}[r.IntN(6)])
			got := tariff.Price(morning+int64(from)*minuteMs, morning+int64(to)*minuteMs)
			if want := w.price(from, to); got != want {
				t.Fatalf("seed %d, minutes %d to %d: %+v, want %+v", seed, from, to, got, want)
			}
			if got.IsGap() {
				gaps++
			}
			if got.PaidMs < int64(to-from)*minuteMs {
				outside++
			}
		}
	}
	if gaps < 100 || outside < 100 {
		t.Errorf("only %d gaps, and %d readings outside the dates", gaps, outside)
	}
}

func TestTariffAtItsEdges(t *testing.T) {
	series := Series{}.With(quarters(morning, 8_000, 0, 4_050, 12_000, 9_000, 9_000, 9_000))
	tariff := NewTariff("energy", 6_000, series, nil)
	for _, test := range []struct {
		name            string
		from, to        int64
		unitPrice, mean uint64
		varies          bool
	}{
		{"up to the start", -quarter, 0, 6_000, 6_000, false},
		{"over the start", -quarter, quarter, 7_000, 7_000, true},
		{"two seconds late", 2*quarter + 2_000, 3*quarter + 2_000, 4_067, 4_067, true},
		{"90 minutes", 0, MaxMeanMs, 7_008, 7_008, true},
		{"a millisecond more", 0, MaxMeanMs + 1, 0, 7_008, true},
		{"time without a price", 6 * quarter, 8 * quarter, 4_500, 4_500, true},
	} {
		got := tariff.Price(morning+test.from, morning+test.to)
		if got.UnitPrice != test.unitPrice || got.Mean != test.mean || got.Varies != test.varies {
			t.Errorf("%s: %+v", test.name, got)
		}
	}
}
