package oracle

import (
	"math"
	"math/big"
	"slices"
	"testing"

	"lukechampine.com/uint128"
	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// TestOverCapacity compares with fractions: delta against 1.2 x capacity x elapsed
// hours.
func TestOverCapacity(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		capacity := max(1, anyU64().Draw(t, "capacity"))
		elapsed := rapid.OneOf(rapid.Int64Range(1, 1<<53), rapid.Int64Range(1, 10_000_000)).Draw(t, "elapsed")
		most := new(big.Rat).SetFrac(new(big.Int).Mul(wide(capacity), big.NewInt(12*elapsed)), big.NewInt(10*hourMs))
		edge := new(big.Int).Quo(most.Num(), most.Denom())
		delta := anyU64().Draw(t, "delta")
		if edge.IsUint64() && rapid.Bool().Draw(t, "edge") {
			delta = edge.Uint64() + rapid.Uint64Range(0, 1).Draw(t, "above")
		}
		want := new(big.Rat).SetInt(wide(delta)).Cmp(most) > 0
		meter := meterRow{spec: &meterSpec{capacity: capacity}}
		if got := meter.exceedsCapacity(point{register: delta, measuredAt: elapsed}, elapsed, toleratedTenths); got != want {
			t.Fatalf("%d of at most %v: %v", delta, most.FloatString(3), got)
		}
		// A longer time counts no more than the longest gap.
		if got := MostUnits(capacity, math.MaxInt64, elapsed); delta > got != want {
			t.Fatalf("%d of at most %v: MostUnits returns %d", delta, most.FloatString(3), got)
		}
	})
}

// TestDeviates compares with fractions: the distance against a share.
func TestDeviates(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		m := Market{DeviationPpm: rapid.Uint32Range(0, million).Draw(t, "ppm")}
		quantity := uint128.From64(anyU64().Draw(t, "quantity")).Mul64(rapid.Uint64Range(1, maxIntervalMs).Draw(t, "times"))
		scale := rapid.SampledFrom([]uint64{1, hourMs}).Draw(t, "scale")
		claim, median := anyU64().Draw(t, "claim"), anyU64().Draw(t, "median")
		if rapid.Bool().Draw(t, "near") {
			claim = median + rapid.Uint64Range(0, 9).Draw(t, "by")
		}
		distance := new(big.Int).Sub(wide(claim), wide(median))
		measure := new(big.Rat).SetFrac(quantity.Big(), wide(scale))
		measure.Mul(measure, big.NewRat(int64(m.DeviationPpm), million))
		want := new(big.Rat).SetInt(distance.Abs(distance)).Cmp(measure) > 0
		if got := deviates(m, claim, median, quantity, scale); got != want {
			t.Fatalf("%d from %d, tolerance %v: %v", claim, median, measure.FloatString(3), got)
		}
	})
}

// TestMedian compares with naive medians: it repeats every register by its weight, sorts,
// and takes the value closest to the claim between the two in the middle.
func TestMedian(t *testing.T) {
	register := rapid.OneOf(rapid.Uint64(), rapid.Uint64Range(0, 5))
	property.Check(t, func(t *rapid.T) {
		e := someElectorate(t)
		claim := register.Draw(t, "claim")
		row := liveRow{sub: &submission{register: claim}}
		var written []uint64
		for _, i := range rapid.Permutation(numbersTo(len(e.Members))).Draw(t, "arrival") {
			accept := rapid.IntRange(0, 3).Draw(t, "accept") > 0
			if accept {
				row.accept |= 1 << i
			} else {
				row.reject |= 1 << i
			}
			observed := claim
			if rapid.IntRange(0, 3).Draw(t, "silent") > 0 {
				observed = register.Draw(t, "register")
				row.details = row.details.withObserved(Observed{uint8(i), observed})
			}
			for range e.Members[i].Weight {
				if accept {
					written = append(written, observed)
				}
			}
		}
		if len(written) == 0 {
			return // no reading is accepted without weight
		}
		slices.Sort(written)
		want := min(max(claim, written[(len(written)-1)/2]), written[len(written)/2])
		if got := medianObserved(row, e); got != want {
			t.Fatalf("median is %d, want %d", got, want)
		}
	})
}

// Members with at most half of the accepting weight cannot move the median away from the
// claim, with any values and with any of the others silent.
func TestMinorityCannotMoveMedian(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		e := someElectorate(t)
		row := liveRow{sub: &submission{register: rapid.Uint64().Draw(t, "claim")}, accept: 1<<len(e.Members) - 1}
		var liars uint64
		for i, m := range e.Members {
			switch {
			case liars+m.Weight <= e.Total/2 && rapid.Bool().Draw(t, "lies"):
				liars += m.Weight
				row.details = row.details.withObserved(Observed{uint8(i), rapid.Uint64().Draw(t, "lie")})
			case rapid.Bool().Draw(t, "speaks"):
				row.details = row.details.withObserved(Observed{uint8(i), row.sub.register})
			}
		}
		if got := medianObserved(row, e); got != row.sub.register {
			t.Fatalf("%d of %d moved the median from %d to %d", liars, e.Total, row.sub.register, got)
		}
	})
}

func someElectorate(t *rapid.T) *Electorate {
	var members []Member
	for i := range rapid.IntRange(1, MaxOracles).Draw(t, "members") {
		members = append(members, Member{oracleNamed(i), rapid.Uint64Range(1, 30).Draw(t, "weight")})
	}
	return newElectorate(1, 0, million, members)
}

// The greatest weights do not overflow the sum.
func TestMedianOfLargeWeights(t *testing.T) {
	e := newElectorate(1, 0, million, []Member{{"a", MaxWeight/2 - 1}, {"b", MaxWeight - MaxWeight/2 + 1}})
	row := liveRow{sub: &submission{register: 5}, accept: 0b11}
	row.details = row.details.withObserved(Observed{0, 5}).withObserved(Observed{1, 9})
	if got := medianObserved(row, e); got != 9 {
		t.Errorf("median is %d", got)
	}
	if e.Required != MaxWeight {
		t.Errorf("required is %d of %d", e.Required, uint64(MaxWeight))
	}
}

func numbersTo(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}

// TestRequired compares the required weight with its definition.
func TestRequired(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		total := rapid.OneOf(rapid.Uint64Range(1, 100), rapid.Uint64Range(1, MaxWeight)).Draw(t, "total")
		ppm := rapid.Uint32Range(million/2+1, million).Draw(t, "ppm")
		required := ceilShare(total, ppm)
		enough := func(w uint64) bool {
			return new(big.Int).Mul(wide(w), wide(million)).Cmp(new(big.Int).Mul(wide(uint64(ppm)), wide(total))) >= 0
		}
		if !enough(required) || required > 0 && enough(required-1) || required > total {
			t.Fatalf("%d of %d at %d ppm", required, total, ppm)
		}
	})
}
