package governor

import (
	"fmt"
	"math/big"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/statements"
)

// market returns hours in which ten intervals have each price, and none for a price of 0. Each is an epoch.
func market(volumes ...int64) Figures {
	f := NewFigures(0, len(volumes), len(volumes))
	for i, v := range volumes {
		if v > 0 {
			f.Hours[i] = statements.Settled{
				Intervals: big.NewInt(10 * Million), Gross: big.NewInt(v), Net: big.NewInt(v - v/100), Fees: big.NewInt(v / 100),
				Delivered: big.NewInt(400), Possible: big.NewInt(1_000), Priced: big.NewInt(10 * Million * v), Credited: big.NewInt(10 * Million), Rejected: new(big.Int),
			}
			f.Epochs[i].Settled = f.Hours[i]
		}
	}
	return f
}

const firstHour = 1_000

// hourly returns the beginnings of epochs of an hour, and the end of the last one.
func hourly(n int) []int64 {
	began := make([]int64, n+1)
	for i := range began {
		began[i] = (firstHour + int64(i)) * hourMs
	}
	return began
}

func TestEvaluate(t *testing.T) {
	rules := Rules{WindowMs: hourMs, Tolerance: 50_000, Enter: 3, Exit: 2}
	for name, c := range map[string]struct {
		volumes []int64
		steady  string // + steady, - not, ? unknown
	}{
		"a new market":             {[]int64{100_000}, "?"},
		"three steady epochs":      {[]int64{100_000, 100_000, 101_000, 100_000, 100_000}, "?--++"},
		"at the tolerance":         {[]int64{100_000, 105_000, 100_000, 100_000}, "?--+"},
		"beyond the tolerance":     {[]int64{100_000, 105_100, 100_000, 100_000, 100_000}, "?---+"},
		"one jump changes nothing": {[]int64{100_000, 100_000, 100_000, 100_000, 100_000, 100_000, 200_000, 200_000, 200_000}, "?--++++++"},
		"growth without an end":    {[]int64{100_000, 100_000, 100_000, 100_000, 200_000, 400_000, 800_000}, "?--++--"},
		"silence":                  {[]int64{100_000, 100_000, 100_000, 100_000, 0, 0, 0}, "?--+???"},
		"a late beginning":         {[]int64{0, 0, 100_000, 100_000, 100_000, 100_000}, "???--+"},
	} {
		t.Run(name, func(t *testing.T) {
			got := ""
			for _, j := range Evaluate(market(c.volumes...), hourly(len(c.volumes)), firstHour, rules) {
				got += map[bool]map[bool]string{true: {true: "+", false: "-"}, false: {false: "?"}}[j.Known][j.Steady]
				if j.Known != (j.Streak > 0) || j.Known && j.From != 0 {
					t.Errorf("epoch %d: %+v", j.Epoch, j)
				}
			}
			if got != c.steady {
				t.Errorf("got %s, want %s", got, c.steady)
			}
		})
	}
}

// The price of a series is not judged from the first hour that it reaches. That of another market still is.
func TestAVaryingPriceIsNotJudged(t *testing.T) {
	rules := Rules{WindowMs: hourMs, Tolerance: 50_000, Enter: 1, Exit: 1}
	spot, flat := market(100_000, 200_000, 400_000, 100_000), market(100_000, 100_000, 100_000, 300_000)
	spot.SeriesStart = (firstHour + 2) * hourMs
	for want, f := range map[string]Figures{
		"[false true true] [false true true]":  spot,
		"[false true false] [false true true]": NewFigures(0, 4, 4).With(spot).With(flat),
	} {
		var steady, varies []bool
		for _, j := range Evaluate(f, hourly(4), firstHour, rules)[1:] {
			steady, varies = append(steady, j.Steady), append(varies, j.PriceVaries)
		}
		if got := fmt.Sprint(steady, varies); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}

	month := func(n int, value int64) Claim {
		return Claim{Month: n, Rows: 1, Units: big.NewInt(1), Value: big.NewInt(value), Refunded: new(big.Int), PriceVaries: n > 1}
	}
	if j := CompareMonths([]Claim{month(1, 80), month(2, 30)}, "", 3, rules.Tolerance); !j.Steady || !j.PriceVaries {
		t.Errorf("months: %+v", j)
	}
}

// Nights change nothing, and neither do epochs of any length. A new market has the time of its first judgement.
func TestWeeks(t *testing.T) {
	const days = 20
	var volumes []int64
	for range days {
		volumes = append(volumes, make([]int64, 12)...)
		volumes = append(volumes, slices.Repeat([]int64{50_000, 90_000, 40_000}, 4)...)
	}
	figures := market(volumes...)
	all := Evaluate(figures, hourly(len(volumes)), firstHour, Preset())
	if last := all[len(all)-1]; !last.Steady || len(last.Changes) > 0 {
		t.Errorf("%+v", last)
	}
	ready := slices.IndexFunc(all, func(j Judgement) bool { return j.Known })
	if end := hourly(len(volumes))[ready+1]; all[100].From != end || ready != 12+16*24-1 {
		t.Errorf("the first judgement is for epoch %d, which ends at %d; epoch 100 has %+v", ready, end, all[100])
	}
	figures.Epochs = figures.Epochs[:3]
	at := func(hour int64) int64 { return (firstHour + hour) * hourMs }
	daily := Evaluate(figures, []int64{at(400), at(424), at(447), at(448)}, firstHour, Preset())
	if last := daily[2]; !last.Steady || last.Streak != 3 || len(last.Changes) > 0 {
		t.Errorf("epochs of a day, and one of an hour: %+v", last)
	}
}

// The weather is no reason. The others have both values.
func TestReasons(t *testing.T) {
	rules := Rules{WindowMs: 2 * hourMs, Tolerance: 50_000, Enter: 1, Exit: 1}
	for name, c := range map[string]struct {
		change func(*statements.Settled)
		want   string
	}{
		"a dark hour":       {func(h *statements.Settled) { h.Gross, h.Net, h.Fees, h.Delivered = nil, nil, nil, nil }, "[]"},
		"more meters":       {func(h *statements.Settled) { h.Add(market(100).Hours[0]) }, "[]"},
		"another price":     {func(h *statements.Settled) { h.Priced.SetInt64(10 * Million * 300) }, "[{price 100000000 200000000 1000000}]"},
		"refunds":           {func(h *statements.Settled) { h.Net.SetInt64(0) }, "[{margin 990000 495000 -500000}]"},
		"rejected readings": {func(h *statements.Settled) { h.Rejected.SetInt64(5 * Million) }, "[{accepted 1000000 800000 -200000}]"},
	} {
		f := market(100, 100, 100, 100)
		c.change(&f.Hours[3])
		f.Hours[3].Add(statements.Settled{})
		if last := Evaluate(f, hourly(4), firstHour, rules)[3]; fmt.Sprint(last.Changes) != c.want || last.Steady != (c.want == "[]") {
			t.Errorf("%s: %+v", name, last)
		}
	}
	if got := relative(new(big.Int), big.NewInt(5)); got != MostPpm {
		t.Errorf("a change from 0 is %d", got)
	}
}

// Together, markets change if one of their prices does, and not if one of them grows.
func TestMarketsTogether(t *testing.T) {
	for price, want := range map[int64]string{9_000: "[]", 9_900: "[{price 9000000000 9900000000 100000}]"} {
		dear := market(9_000, price)
		dear.Hours[1].Add(market(price).Hours[0])
		all := NewFigures(0, 2, 2).With(market(100, 100)).With(dear).With(market(0, 0))
		if last := Evaluate(all, hourly(2), firstHour, Rules{WindowMs: hourMs, Tolerance: 50_000})[1]; fmt.Sprint(last.Changes) != want || last.Price != nil {
			t.Errorf("%+v", last)
		}
	}
}

func TestCompareMonths(t *testing.T) {
	claim := func(pair string, month int, units, price, returned int64) Claim {
		return Claim{Pair: pair, Market: "mwh", Month: month, Rows: 10, Returned: returned, Units: big.NewInt(units), Value: big.NewInt(units * price), Refunded: new(big.Int)}
	}
	first, open := []Claim{claim("a", 8, 5, 100, 0), claim("b", 8, 50, 300, 0)}, claim("b", 9, 5, 300, 0)
	open.Open = true
	other := claim("a", 10, 5, 100, 0)
	other.Market = "connections"
	for name, c := range map[string]struct {
		more    []Claim
		present int
		want    string // the changes, if it is known
	}{
		"one month":               {nil, 10, ""},
		"other parts of the sum":  {[]Claim{claim("a", 9, 50, 100, 0), claim("b", 9, 5, 300, 0)}, 10, "[]"},
		"a month that goes on":    {[]Claim{claim("a", 9, 5, 100, 0)}, 9, ""},
		"a verdict is missing":    {[]Claim{claim("a", 9, 5, 100, 0), open}, 10, ""},
		"another market has two":  {[]Claim{other}, 11, ""},
		"and a newer month":       {[]Claim{claim("a", 9, 5, 300, 0), other}, 11, "[{price 100000000 300000000 2000000}]"},
		"long ago":                {[]Claim{claim("a", 9, 5, 100, 0)}, 13, ""},
		"one price":               {[]Claim{claim("a", 9, 5, 110, 0), claim("b", 9, 50, 300, 0)}, 12, "[{price 100000000 110000000 100000}]"},
		"rejected readings":       {[]Claim{claim("a", 9, 5, 100, 2)}, 10, "[{accepted 1000000 800000 -200000}]"},
		"nothing was accepted":    {[]Claim{claim("a", 9, 0, 100, 0)}, 10, "[]"},
		"a change that is passed": {[]Claim{claim("a", 9, 5, 200, 0), claim("a", 10, 5, 200, 0)}, 11, "[]"},
	} {
		j := CompareMonths(slices.Concat(first, c.more), "mwh", c.present, 50_000)
		if j.Known != (c.want != "") || j.Known && fmt.Sprint(j.Changes) != c.want || j.Steady != (c.want == "[]") {
			t.Errorf("%s: %+v", name, j)
		}
	}
}

func TestLastSettled(t *testing.T) {
	for _, c := range []struct {
		volumes []int64
		want    int64 // or -1 if there is no epoch
	}{{nil, -1}, {[]int64{0, 0}, 0}, {[]int64{100, 200, 0}, 200}, {[]int64{0, 300}, 300}} {
		last, known := LastSettled(Evaluate(market(c.volumes...), hourly(len(c.volumes)), firstHour, Preset()))
		if known != (c.want >= 0) || known && last.Volume.Int64() != c.want {
			t.Errorf("%v: %+v, %t", c.volumes, last, known)
		}
	}
}
