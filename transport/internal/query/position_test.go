package query

import (
	"math"
	"testing"

	"github.com/tallyvault/tallyvault/oracle"
)

func TestMeterSums(t *testing.T) {
	var sum meterSum
	if got := sum.excludedUnits(); got != "0" {
		t.Errorf("nothing is %q", got)
	}
	span := oracle.Span{Readings: 2, Net: oracle.Amount{Lo: 99}, Settles: 40}
	sum.add(oracle.Meter{Excluded: 18_500, Decimals: 3, Span: span})
	sum.add(oracle.Meter{Excluded: 1, Decimals: 9})
	span.Rehearsal, span.Settles = true, 30
	sum.add(oracle.Meter{Span: span})
	if got := sum.excludedUnits(); got != "18.500000001" || sum.unsettled.String() != "99" || sum.readings != 4 || sum.settles != 30 {
		t.Errorf("%s excluded: %+v", got, sum)
	}
	sum.add(oracle.Meter{Excluded: math.MaxUint64})
	if got := sum.excludedUnits(); got != "18446744073709551633.500000001" {
		t.Errorf("%s", got)
	}
}

func TestOpenReadingsAreValuedByTheirSteps(t *testing.T) {
	const noon, quarter = 1_764_000_000_000, 900_000
	state, clock := oracle.NewState(), oracle.Clock{Now: noon + 4*quarter}
	must := func(refusal *oracle.Refusal) {
		t.Helper()
		if refusal != nil {
			t.Fatal(refusal)
		}
	}
	state.UseRules(4)
	must(state.AddMarket(oracle.Market{
		ID: "spot", Noun: "meter", Unit: "MWh", Asset: "BLOCK", UnitPrice: 7_777, SkewMs: 1_000, MaxReadingAgeMs: 96 * quarter, MaxGapMs: 96 * quarter,
		QuorumThresholdPpm: 600_000, ExpiryBlocks: 100, DisputeWindowBlocks: 100, DisputeEpochs: 1, MaxPendingPerMeter: 10, MaxLiveReadings: 10,
		Mode: oracle.ModeBatch, BatchIntervalBlocks: 10, Stage: oracle.StageLive,
	}))
	must(state.AddProvider("sun"))
	must(state.SetOracleWeight("spot", "ada", 1))
	state.BeginEpoch(clock, 0)
	m := oracle.Meter{ID: "roof", Market: "spot", Provider: "sun", Payer: "city", Capacity: 20_000, IntervalMs: quarter, Decimals: 6}
	must(state.AddMeter(m))
	_, refusal := state.SetPrices(clock, oracle.Prices{
		Market: "spot", From: noon, Until: []int64{noon + quarter, noon + 2*quarter, noon + 4*quarter}, UnitPrices: []uint64{8_000, 0, 4_000},
	}, 8_000)
	must(refusal)
	for i, register := range []uint64{2_100, 4_600, 50, 5_600} { // the third one fell, and earns nothing
		reading := oracle.SubmitReading{Market: "spot", Meter: m.ID, Register: register, MeasuredAt: noon + int64(i+1)*quarter, IssuedAt: clock.Now}
		_, _, refusal := state.Submit(clock, "sun", reading, oracle.Identity{byte(i + 1)})
		must(refusal)
	}
	m.BaseRegister, m.BaseMeasuredAt = 100, noon
	if got, want := valueOfOpen(state, m).Uint64(), uint64(2_000*8_000+1_000*4_000); got != want {
		t.Errorf("%d, want %d", got, want)
	}
}
