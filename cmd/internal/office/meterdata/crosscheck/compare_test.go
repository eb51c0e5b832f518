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
	hour     = 3_600_000
	day      = 24 * hour
	capacity = 5000
)

var usual = Tolerance{Ppm: 20_000, Units: 100}

// fileOf has a value for each hour. statuses marks hours, and leaves out those marked "gap".
func fileOf(wh []uint64, statuses map[int]string, isRegister bool, counted ...string) measurement {
	points, sum := []intervals.Point{{}}, uint64(0)
	for i, value := range wh {
		if statuses[i] != "gap" {
			sum += value
			points = append(points, intervals.Point{IntervalStart: int64(i) * hour, MeasuredAt: int64(i+1) * hour, Register: sum, Quality: statuses[i]})
		}
	}
	return measurement{points: points, doubts: doubtsIn(points, isRegister, counted), capacity: capacity}
}

// daily returns held settlements of consecutive days.
func daily(units ...uint64) (list []settlement) {
	for i, n := range units {
		list = append(list, settlement{
			number: uint64(i + 1), from: int64(i) * day, to: int64(i+1) * day, units: n, price: 25,
			deadline: int64(i+5) * day, held: true, disputable: true,
		})
	}
	return list
}

func summary(c Comparison) (text string) {
	for _, s := range c.Surpluses {
		text += fmt.Sprintf("%d owes %d; ", s.Settlement, s.Owed)
	}
	for _, o := range c.Omitted {
		text += fmt.Sprintf("%d %s; ", o.Settlement, o.Reason)
	}
	if c.Closed > 0 {
		text += fmt.Sprintf("closed %d; ", c.Closed)
	}
	return text
}

func TestCompare(t *testing.T) {
	decided := api.Dispute{Status: fsm.DisputeDismissed, EndedBy: oracle.ByDecision, Units: 2400}
	for _, c := range []struct {
		name     string
		units    []uint64 // of each day; the file has three days of 24,000
		statuses map[int]string
		change   func(s []settlement)
		want     string
	}{
		{name: "equal", units: []uint64{24000, 24000, 24000}},
		{name: "at the tolerance", units: []uint64{24480, 24480, 24480}},
		{name: "too low", units: []uint64{20000, 20000, 20000}},
		{name: "one day too high", units: []uint64{24000, 25441, 24000}, want: "2 owes 24000; "},
		{name: "1 % too high, unevenly", units: []uint64{26240, 22240, 24240}},
		{name: "a catch-up", units: []uint64{14000, 34000, 24000}},
		{name: "a clock that is ahead", units: []uint64{25000, 24000, 23000}},
		{name: "more than a catch-up", units: []uint64{14000, 36000, 24000}, want: "2 owes 34000; "},
		{name: "beyond the file", units: []uint64{24000, 24000, 24000, 99000}, want: "4 outside_file; "},
		{name: "a gap", units: []uint64{26400, 24000, 31000}, statuses: map[int]string{30: "gap"}, want: "1 owes 24000; 3 owes 29000; 2 gap; "},
		{name: "an estimate", units: []uint64{24000, 26400, 24000}, statuses: map[int]string{24: "final-substitute.14.76"}, want: "2 estimate; "},
		{name: "an unknown status", units: []uint64{26400}, statuses: map[int]string{3: "q-7"}, want: "1 estimate; "},
		{name: "a tick without its header", units: []uint64{26400}, statuses: map[int]string{3: "wahr"}, want: "1 estimate; "},
		{name: "measured", units: []uint64{26400}, statuses: map[int]string{3: "actual.79", 4: "revenue-quality", 5: "mine"}, want: "1 owes 24000; "},
		{name: "a shortfall in a gap", units: []uint64{22000, 26000, 26400}, statuses: map[int]string{22: "gap", 23: "gap"}, want: "3 owes 24000; 1 gap; "},
		{name: "a released shortfall", units: []uint64{14000, 34000}, change: func(s []settlement) { s[0].held, s[0].disputable = false, false }},
		{
			name: "a released shortfall that was caught up", units: []uint64{14000, 34000, 26400}, want: "3 owes 24000; ",
			change: func(s []settlement) {
				s[0].held, s[0].disputable, s[1].held, s[1].disputable = false, false, false, false
			},
		},
		{name: "disputed", units: []uint64{26400}, change: func(s []settlement) { s[0].addDispute(api.Dispute{Status: fsm.DisputeOpen, Units: 2397}) }},
		{
			name: "a small admission shields nothing", units: []uint64{26400}, want: "1 owes 24000; ",
			change: func(s []settlement) {
				s[0].addDispute(api.Dispute{Status: fsm.DisputeUpheld, EndedBy: oracle.ByAgreement, Units: 1, Upheld: 1})
			},
		},
		{
			name: "earlier disputes do not widen the tolerance", units: []uint64{26400, 26400, 25000}, want: "3 owes 24000; ",
			change: func(s []settlement) { s[0].disputed, s[1].disputed = 2400, 2400 },
		},
		{name: "decided", units: []uint64{26400, 24000}, change: func(s []settlement) { s[0].addDispute(decided) }, want: "closed 2400; "},
		{name: "units that waited", units: []uint64{24000, 50000}, change: func(s []settlement) { s[0].waiting = true }, want: "2 earlier_units; "},
		{name: "restored units", units: []uint64{24000, 9000}, change: func(s []settlement) { s[1].restores = true }, want: "2 earlier_units; "},
		{
			name: "two settlements of one time", units: []uint64{4000, 22400}, want: "2 owes 20000; ",
			change: func(s []settlement) { s[1].from, s[1].to = s[0].from, s[0].to },
		},
		{
			// The hours at both ends count with at most 100 Wh for the minute inside, which is the capacity.
			name: "readings beside the hour", units: []uint64{26400}, want: "1 owes 24200; ",
			change: func(s []settlement) { s[0].from, s[0].to = hour-60_000, day+hour+60_000 },
		},
	} {
		settlements := daily(c.units...)
		if c.change != nil {
			c.change(settlements)
		}
		file := fileOf(slices.Repeat([]uint64{1000}, 72), c.statuses, false, "mine")
		if got := summary(compare(settlements, file, nil, usual)); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestStepFromAnEstimatedRegisterIsNoMeasurement(t *testing.T) {
	file := fileOf(slices.Repeat([]uint64{1000}, 48), map[int]string{23: "estimated"}, true)
	if got, want := summary(compare(daily(24000, 26400), file, nil, usual)), "1 estimate; 2 estimate; "; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestSumsAndDeadline(t *testing.T) {
	c := compare(daily(24000, 26400, 26400), fileOf(slices.Repeat([]uint64{1000}, 72), nil, false), nil, usual)
	if c.Settled != 76800 || c.Measured != 72000 || c.Deadline != 6*day || c.Surpluses[0].Units != 2400 {
		t.Errorf("%+v", c)
	}
}

func TestRehearsalsAndDebtsCanBeDisputed(t *testing.T) {
	now, market := api.Status{Now: day, Height: 100, BlockMs: 1000}, api.Market{MarketRow: api.MarketRow{DisputeWindowBlocks: 50}}
	height := func(n api.Uint64) *api.Uint64 { return &n }
	for _, c := range []struct {
		set        api.Settlement
		disputable bool
		deadline   int64
	}{
		{api.Settlement{Status: fsm.StatusHeld, ReleaseHeight: height(110)}, true, day + 10_000},
		{api.Settlement{Status: fsm.StatusHeld, ReleaseHeight: height(102)}, false, day + 2000},
		{api.Settlement{Status: fsm.StatusRehearsal, Height: height(90)}, true, day + 40_000},
		{api.Settlement{Status: fsm.StatusReceivable}, true, 0},
		{api.Settlement{Status: fsm.StatusReceivable, Disputed: "1"}, false, 0},
		{api.Settlement{Status: "released", Disputed: "1"}, false, 0},
	} {
		c.set.UnitPrice, c.set.Delta = height(25), height(400)
		if s, err := heldSettlement(c.set, market, now); err != nil || s.disputable != c.disputable || s.deadline != c.deadline {
			t.Errorf("%+v: %+v, %v", c.set, s, err)
		}
	}
}

// Settlements begin and end at any minute, and the file has only hours, with gaps and estimates of zero.
func TestNobodyIsLeftWithLessThanTheTruth(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		const minutes = 12 * 60
		perMinute := rapid.SliceOfN(rapid.Uint64Range(0, capacity/60), minutes, minutes).Draw(t, "Wh")
		hours, statuses := make([]uint64, minutes/60), map[int]string{}
		for i, wh := range perMinute {
			hours[i/60] += wh
		}
		for _, i := range rapid.SliceOfN(rapid.IntRange(1, len(hours)-2), 0, 2).Draw(t, "doubts") {
			hours[i], statuses[i] = 0, rapid.SampledFrom([]string{"gap", "estimated"}).Draw(t, "status")
		}
		file := fileOf(hours, statuses, false)
		cuts := slices.Sorted(slices.Values(rapid.SliceOfNDistinct(rapid.IntRange(0, minutes), 2, 12, rapid.ID).Draw(t, "cuts")))
		percent := rapid.SampledFrom([]uint64{100, 110, 200}).Draw(t, "percent")
		settlements, truths := daily(make([]uint64, len(cuts)-1)...), map[uint64]uint64{}
		for i := range settlements {
			s := &settlements[i]
			for _, wh := range perMinute[cuts[i]:cuts[i+1]] {
				truths[s.number] += wh
			}
			s.from, s.to, s.units = int64(cuts[i])*60_000, int64(cuts[i+1])*60_000, truths[s.number]*percent/100
		}
		first := compare(settlements, file, nil, Tolerance{})
		for _, s := range first.Surpluses {
			settlements[s.Settlement-1].disputed = s.Units
		}
		var left, truth uint64
		for _, s := range settlements {
			left, truth = left+s.units-s.disputed, truth+truths[s.number]
		}
		if left < truth {
			t.Fatalf("%d Wh are left of a true %d: %s", left, truth, summary(first))
		}
		if second := compare(settlements, file, nil, Tolerance{}); len(second.Surpluses) > 0 {
			t.Fatalf("a second check disputes again: %s", summary(second))
		}
	})
}
