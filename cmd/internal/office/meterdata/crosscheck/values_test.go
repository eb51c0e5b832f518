package crosscheck

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	minute = 60_000
	origin = 1000 * day
)

// A scene has a meter that counts Wh in a market in MWh. Its times are minutes since the origin.
type scene struct {
	prices      []uint64 // of each quarter hour from seriesStart on; 9,000 before it
	seriesStart int
	lines       []oracle.Line

	truth, reported []uint64 // Wh of each minute
	readings        []int    // after the baseline at 0
	batch           int      // readings of a settlement
	fileStep        int
}

func at(minutes int) int64 { return origin + int64(minutes)*minute }

func total(wh []uint64) (sum uint64) {
	for _, n := range wh {
		sum += n
	}
	return sum
}

func every(step, first, last int) (minutes []int) {
	for m := first; m <= last; m += step {
		minutes = append(minutes, m)
	}
	return minutes
}

// byQuarter puts the Wh of each quarter hour into its first minute.
func byQuarter(wh ...uint64) []uint64 {
	minutes := make([]uint64, 15*len(wh))
	for i, n := range wh {
		minutes[15*i] = n
	}
	return minutes
}

func (s scene) pricing() *pricing {
	p := oracle.Prices{From: at(s.seriesStart), UnitPrices: s.prices}
	for i := range s.prices {
		p.Until = append(p.Until, at(s.seriesStart+15*(i+1)))
	}
	return newPricing(api.Market{MarketRow: api.MarketRow{Market: "solar", UnitPrice: 9000}}, oracle.Series{}.With(p), s.lines)
}

func (s scene) settlements() (list []settlement) {
	tariff, base := s.pricing().tariff, 0
	for readings := range slices.Chunk(s.readings, s.batch) {
		set, value := settlement{number: uint64(len(list) + 1), from: at(base), held: true, disputable: true, deadline: 1}, uint64(0)
		for _, r := range readings {
			price := tariff.Price(at(base), at(r))
			units := total(s.reported[base:r]) * uint64(price.PaidMs) / uint64(at(r)-at(base))
			set.cut += total(s.reported[base:r]) - units
			set.units, value, base = set.units+units, value+units*price.UnitPrice, r
			set.to, set.isMean, set.agreed = at(r), price.Varies, price.Agreed
		}
		set.mean = value / max(set.units, 1)
		set.price = set.mean
		list = append(list, set)
	}
	return list
}

func (s scene) file() measurement {
	points := []intervals.Point{{MeasuredAt: origin}}
	for _, end := range every(s.fileStep, s.fileStep, len(s.truth)) {
		points = append(points, intervals.Point{IntervalStart: at(end - s.fileStep), MeasuredAt: at(end), Register: total(s.truth[:end])})
	}
	return measurement{points: points, capacity: 12_000}
}

// check compares as [Check] does: the times of the readings are known only in a second round.
func (s scene) check(settlements []settlement, tolerance Tolerance) Comparison {
	prices := s.pricing()
	if c := compare(settlements, s.file(), prices, tolerance); !(Result{Comparison: c}).needsHistory() {
		return c
	}
	for _, r := range s.readings {
		prices.readings = append(prices.readings, at(r))
	}
	return compare(settlements, s.file(), prices, tolerance)
}

func disputesOf(c Comparison) (text string) {
	for _, d := range c.Surpluses {
		text += fmt.Sprintf("%d %s %d; ", d.Settlement, d.Reason, d.Owed)
	}
	if c.Unearned > 0 {
		text += fmt.Sprintf("unearned %d; ", c.Unearned)
	}
	if !c.Uncertain.IsZero() {
		text += fmt.Sprintf("uncertain %d; ", c.Uncertain.Lo/1_000_000)
	}
	c.Surpluses = nil
	return text + summary(c)
}

func TestValues(t *testing.T) {
	// Two hours. Each earns 40.51 cents for 8,000 Wh, a mean of 5,063. Its rounding is a shortfall of about one unit.
	prices, truth := []uint64{8000, 0, 4050, 12000, 8000, 0, 4050, 12000}, byQuarter(2000, 2500, 2200, 1300, 2000, 2500, 2200, 1300)
	moved := byQuarter(2000, 2500, 2200, 1300, 2000, 1000, 2200, 2800) // the second hour earns 58.51 cents, a mean of 7,313
	agreed := []oracle.Line{{Market: "solar", From: 1, Priced: true, UnitPrice: 7860}}
	for _, c := range []struct {
		name   string
		scene  func(*scene)
		change func([]settlement)
		want   string
	}{
		{name: "honest"},
		{name: "moved to a dear step", scene: func(s *scene) { s.reported = moved }, want: "2 not_owed 5541; "},
		{name: "moved, and each reading is settled", scene: func(s *scene) { s.reported, s.batch = moved, 1 }, want: "8 not_owed 1300; "},
		{name: "moved to a cheap step", scene: func(s *scene) { s.reported = byQuarter(1500, 3000, 2200, 1300, 2000, 2500, 2200, 1300) }},
		{
			name: "false units in a dear step", want: "1 false_reading 6700; 1 not_owed 4922; ",
			scene: func(s *scene) { s.truth = byQuarter(2000, 2500, 2200, 0, 2000, 2500, 2200, 1300) },
		},
		{
			name: "the same before the payer has paid", want: "1 not_owed 4922; ", change: func(s []settlement) { s[0].unpaid = true },
			scene: func(s *scene) { s.truth = byQuarter(2000, 2500, 2200, 0, 2000, 2500, 2200, 1300) },
		},
		{
			name: "false units that earn nothing", want: "unearned 2500; ",
			scene: func(s *scene) { s.truth = byQuarter(2000, 0, 2200, 1300, 2000, 2500, 2200, 1300) },
		},
		{
			name: "frozen, with a dear catch-up in the next settlement", want: "2 not_owed 6579; ", // 40.51 of 58.51 cents
			scene: func(s *scene) { s.reported = byQuarter(2000, 1000, 2200, 1300, 2000, 2500, 2200, 2800) },
		},
		{name: "frozen, with a cheaper catch-up", scene: func(s *scene) { s.reported = byQuarter(2000, 2500, 2200, 300, 3000, 2500, 2200, 1300) }},
		{name: "a gap", scene: func(s *scene) { s.readings = []int{105, 120} }},
		{
			name: "a gap excuses no other settlement", want: "2 not_owed 1300; ",
			scene: func(s *scene) { s.reported, s.readings, s.batch = moved, []int{105, 120}, 1 },
		},
		{name: "an hourly meter", scene: func(s *scene) { s.readings = []int{60, 120} }},
		{name: "an hourly file", scene: func(s *scene) { s.fileStep = 60 }, want: "uncertain 39; "},
		{name: "an agreed price", scene: func(s *scene) { s.lines = agreed }},
		{name: "moved out of a step of zero", scene: func(s *scene) { s.lines, s.reported = agreed, moved }, want: "2 not_owed 6288; "},
		{
			name: "an unread agreement", scene: func(s *scene) { s.reported = moved }, want: "2 unread_agreement; ",
			change: func(s []settlement) { s[1].agreed = true },
		},
		{name: "the series starts within a reading", scene: func(s *scene) { s.seriesStart, s.prices, s.readings = 15, prices[1:], []int{30, 60, 120} }},
		{name: "the window is over", scene: func(s *scene) { s.reported = moved }, change: func(s []settlement) { s[1].disputable = false }, want: "closed 2459; "},
		{
			name: "disputed value is no shortfall of units", want: "1 false_reading 6700; 1 not_owed 4921; ",
			scene: func(s *scene) { s.reported, s.truth = moved, byQuarter(2000, 2500, 2200, 0, 2000, 2500, 2200, 1300) },
			change: func(s []settlement) {
				s[1].addDispute(api.Dispute{Status: fsm.DisputeOpen, Reason: oracle.NotOwed, Units: 2460})
			},
		},
	} {
		s := scene{prices: prices, truth: truth, reported: truth, readings: every(15, 15, 120), batch: 4, fileStep: 15}
		if c.scene != nil {
			c.scene(&s)
		}
		settlements := s.settlements()
		if c.change != nil {
			c.change(settlements)
		}
		first := s.check(settlements, usual)
		if got := disputesOf(first); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if again := s.check(disputed(settlements, first), usual); len(again.Surpluses) > 0 {
			t.Errorf("%s: a second check disputes again: %s", c.name, disputesOf(again))
		}
	}
}

func disputed(settlements []settlement, c Comparison) []settlement {
	settlements = slices.Clone(settlements)
	for _, d := range c.Surpluses {
		settlements[d.Settlement-1].addDispute(api.Dispute{Status: fsm.DisputeOpen, Reason: d.Reason, Units: api.Uint64(d.Units)})
	}
	return settlements
}

// The first reading shows 2,000 Wh at 12,000, and they are refunded. The second one has 2,500 Wh more than the lowered
// base, so the rules settle 2,000 of them at the old price.
func TestUnitsThatReturnAtAnOldPrice(t *testing.T) {
	for name, c := range map[string]struct {
		truth []uint64
		step  uint64 // the price of the second reading
		flat  bool   // the first one is before the series
		want  string
	}{
		"they were false, and the true ones are cheap": {byQuarter(0, 2500), 1000, false, "2 not_owed 167; "},
		"the true ones are as dear":                    {byQuarter(0, 2500), 12_000, false, ""},
		"they were true":                               {byQuarter(2000, 500), 1000, false, ""},
		"they were true, and are not valued":           {byQuarter(2000, 500), 1000, true, "2 earlier_units; "},
	} {
		s := scene{prices: []uint64{12_000, c.step}, truth: c.truth, readings: []int{15, 30}, fileStep: 15}
		settlements := []settlement{quarterAt(1, 0, 2000, 12_000), quarterAt(2, 15, 2000, 12_000), quarterAt(3, 15, 500, c.step)}
		settlements[0].isMean = !c.flat
		settlements[0].addDispute(api.Dispute{Status: fsm.DisputeUpheld, Reason: oracle.FalseReading, Upheld: 2000})
		first := s.check(settlements, usual)
		if got := disputesOf(first); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if again := s.check(disputed(settlements, first), usual); len(again.Surpluses) > 0 {
			t.Errorf("%s: a second check disputes again: %s", name, disputesOf(again))
		}
	}
}

// The rules return the true units of two refunds in one settlement, and only the second refund has a mean price.
func TestUnitsThatReturnFromSeveralRefunds(t *testing.T) {
	s := scene{prices: []uint64{12_000, 12_000, 1000}, truth: byQuarter(2000, 2000, 500), readings: []int{15, 30, 45}, fileStep: 15}
	settlements := []settlement{quarterAt(1, 0, 2000, 12_000), quarterAt(2, 15, 2000, 12_000), quarterAt(3, 30, 4000, 12_000), quarterAt(4, 30, 500, 1000)}
	settlements[0].isMean = false
	for i := range 2 {
		settlements[i].addDispute(api.Dispute{Status: fsm.DisputeUpheld, Reason: oracle.FalseReading, Upheld: 2000})
	}
	if got := disputesOf(s.check(settlements, usual)); got != "3 earlier_units; " {
		t.Error(got)
	}
}

// The first dispute is open, so the units that return are those of the second settlement, which has no mean price.
func TestAnOpenDisputeExplainsNoReturnedUnits(t *testing.T) {
	s := scene{prices: []uint64{1000, 12_000, 1000}, truth: byQuarter(2000, 2000, 500), readings: []int{15, 30, 45}, fileStep: 15}
	settlements := []settlement{quarterAt(1, 0, 2000, 1000), quarterAt(2, 15, 2000, 12_000), quarterAt(3, 30, 2000, 12_000), quarterAt(4, 30, 500, 1000)}
	settlements[1].isMean = false
	settlements[0].addDispute(api.Dispute{Status: fsm.DisputeOpen, Reason: oracle.FalseReading, Units: 2000})
	settlements[1].addDispute(api.Dispute{Status: fsm.DisputeUpheld, Reason: oracle.FalseReading, Upheld: 2000})
	if got := disputesOf(s.check(settlements, usual)); got != "3 earlier_units; " {
		t.Error(got)
	}
}

// quarterAt returns a held settlement of the quarter hour after a minute.
func quarterAt(number uint64, from int, units, price uint64) settlement {
	return settlement{number: number, from: at(from), to: at(from + 15), units: units, price: price, mean: price, isMean: true, held: true, disputable: true, deadline: 1}
}

func TestMergedStepsAreNoReference(t *testing.T) {
	p := newPricing(api.Market{}, oracle.Series{Start: 1, Steps: slices.Repeat([]oracle.Step{{Until: day}}, oracle.MaxSteps)}, nil)
	if old, later := p.obstacle(settlement{from: hour}), p.obstacle(settlement{from: day}); old != MergedPrices || later != "" {
		t.Errorf("%q, %q", old, later)
	}
}

func drawScene(t *rapid.T) scene {
	const minutes = 12 * 60
	s := scene{
		prices:   rapid.SliceOfN(rapid.SampledFrom([]uint64{0, 1, 4050, 8000, 30_000}), minutes/15, minutes/15).Draw(t, "prices"),
		batch:    rapid.SampledFrom([]int{1, 3, 100}).Draw(t, "batch"),
		fileStep: rapid.SampledFrom([]int{5, 15, 60, minutes}).Draw(t, "file step"),
	}
	for _, wh := range rapid.SliceOfN(rapid.Uint64Range(0, 200), minutes/5, minutes/5).Draw(t, "Wh") {
		s.truth = append(s.truth, wh, wh, wh, wh, wh)
	}
	for m := 0; m < minutes; {
		m = min(m+rapid.SampledFrom([]int{4, 15, 15, 60, 90, 200}).Draw(t, "pause"), minutes)
		s.readings = append(s.readings, m)
	}
	s.reported = s.truth
	return s
}

func TestHonestMetersHaveNoSurplusOfValue(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		s := drawScene(t)
		s.seriesStart = rapid.SampledFrom([]int{0, 2}).Draw(t, "start")
		if rapid.Bool().Draw(t, "agreed") {
			s.lines = []oracle.Line{{Market: "solar", From: 1, Until: at(200), Priced: true, UnitPrice: 7860}, {Market: "solar", From: at(200)}}
		}
		if c := s.check(s.settlements(), Tolerance{Units: 1}); c.hasSurplus() || c.Unearned > 0 {
			t.Fatal(disputesOf(c))
		}
	})
}

// The provider reports its true energy at other times. Disputes must leave it what the true times earn.
func TestDisputesLeaveTheTrueValue(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		s := drawScene(t)
		value := func(settlements []settlement) (sum uint64) {
			for _, set := range settlements {
				sum += (set.units - set.disputed) * set.mean
			}
			return sum
		}
		s.readings = every(15, 15, len(s.truth))
		honest := value(s.settlements())
		shift := rapid.IntRange(1, len(s.truth)-1).Draw(t, "shift")
		s.reported = slices.Concat(s.truth[shift:], s.truth[:shift])
		settlements := s.settlements()
		first := s.check(settlements, usual)
		left := value(disputed(settlements, first))
		if left < min(honest, value(settlements)) {
			t.Fatalf("%d are left of %d: %s", left, honest, disputesOf(first))
		}
		if allowed := honest/50 + 200*30_000; s.fileStep <= 15 && left > honest+allowed {
			t.Fatalf("%d are left for a true %d: %s", left, honest, disputesOf(first))
		}
		if again := s.check(disputed(settlements, first), usual); len(again.Surpluses) > 0 {
			t.Fatalf("a second check disputes again: %s", disputesOf(again))
		}
	})
}
