package intake

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	halfHour = 30 * 60_000
	aYear    = 365 * 48 * halfHour
)

type failer interface {
	Fatal(...any)
	Fatalf(string, ...any)
}

// cluster has the readings of one meter, which counts at most 3 kWh in half an hour.
type cluster struct {
	t            failer
	meter        api.Meter
	readings     []api.ClosedReading
	disputes     []api.Dispute
	hasRegisters bool // the files have readings of a register instead of intervals
	now          int  // minutes
}

func newCluster(t failer) *cluster {
	return &cluster{t: t, now: 100_000, meter: api.Meter{Capacity: 6000, IntervalMs: halfHour, Decimals: 3, CountsFrom: ms(-600)}}
}

// accept counts a reading, as the rules would.
func (c *cluster) accept(r Reading) {
	closed := api.ClosedReading{Reading: api.Reading{
		Number: api.Uint64(len(c.readings) + 1), Status: "credited", Register: new(api.Uint64(r.Register)), MeasuredAt: r.MeasuredAt, MeterStatus: r.Quality,
	}, From: c.meter.Base}
	if base := c.meter.Base; base == nil {
		closed.Status, c.meter.RebasedAt = string(oracle.Baseline), r.MeasuredAt
	} else if !canFollow(*narrow.MarkOf(c.meter), narrow.Mark{Register: r.Register, MeasuredAt: r.MeasuredAt}, 6000, aYear) || r.MeasuredAt <= base.MeasuredAt || len(r.Quality) > 32 {
		c.t.Fatalf("%+v cannot follow %+v", r, base)
	}
	c.readings, c.meter.Base = append(c.readings, closed), &api.Base{Register: api.Uint64(r.Register), MeasuredAt: r.MeasuredAt}
}

// plan compares a file of half-hours with the cluster. It keeps nothing from earlier runs.
func (c *cluster) plan(adds bool, start int, values ...string) (Plan, []Difference) {
	within := Bounds{Oldest: ms(-600), Latest: ms(c.now)}
	file := series(c.t, start, values...)
	if c.hasRegisters {
		file = registerSeries(c.t, start, values[0], values[1:]...)
	}
	p, err := NewPlan(file, "a", 3, narrow.MarkOf(c.meter), within)
	if err != nil {
		c.t.Fatal(err)
	}
	if _, isCovered := p.CoveredFrom(); !isCovered || p.IsWholeRegister(c.meter.RebasedAt) && c.disputes == nil {
		return p, nil
	}
	ledger := NewLedger(c.meter, c.readings, aYear)
	ledger.AddDisputes(c.disputes)
	differences := p.Compare(ledger)
	p.Add(differences, adds, c.meter, within, aYear)
	return p, differences
}

// run plays steps such as "+60 1 2": an import of 1 and 2 kWh from minute 60, which adds what is missing. "-" is a hole.
// With "!" in front, the oracles reject its readings. It describes the differences of the last one.
func (c *cluster) run(steps ...string) (said string) {
	for _, step := range steps {
		rest, fails := strings.CutPrefix(step, "!")
		words := strings.Split(strings.ReplaceAll(rest, " -", " "), " ")
		var start int
		fmt.Sscan(words[0], &start)
		p, differences := c.plan(rest[0] == '+', start, words[1:]...)
		base := c.meter.Base
		for _, r := range p.Readings {
			if c.accept(r); fails {
				c.readings[len(c.readings)-1].Status = string(oracle.Rejected)
			}
		}
		if said = ""; fails {
			c.meter.Base = base
		}
		for _, d := range differences {
			said += fmt.Sprintf("%s %d-%d: %d of %d, %d added; ", d.Finding, (d.From-ms(0))/60_000, (d.To-ms(0))/60_000, d.Units, d.File, d.Added)
		}
	}
	return said + fmt.Sprint(c.meter.Base.Register)
}

func TestCompare(t *testing.T) {
	const first, second, third = "0 1 1", "60 2 2", "120 1 1"
	for name, c := range map[string]struct {
		steps []string
		want  string
	}{
		"a file again":                  {[]string{first, second, first}, "6000"},
		"a late file":                   {[]string{first, third, second}, "missing 60-120: 4000 of 4000, 0 added; 4000"},
		"it is added":                   {[]string{first, third, "+" + second}, "missing 60-120: 4000 of 4000, 4000 added; 8000"},
		"and only once":                 {[]string{first, third, "+" + second, "+" + second}, "8000"},
		"the file after it is paid":     {[]string{first, third, "+" + second, "+" + third}, "8000"},
		"so is one with all three":      {[]string{first, third, "+" + second, "180 1 1 1", "+30 1 2 2 1 1 1 1 1"}, "11000"},
		"the next file is displaced":    {[]string{first, third, "+" + second, "180 1 1 1"}, "displaced 180-240: 2000 of 2000, 2000 added; 11000"},
		"a rejected addition":           {[]string{first, third, "!+" + second, second}, "missing 60-120: 4000 of 4000, 0 added; 4000"},
		"a file before the baseline":    {[]string{second, "+" + first}, "missing 0-60: 2000 of 2000, 2000 added; 6000"},
		"a hole that is filled":         {[]string{"0 1 - 1", "+0 1 2 1 1"}, "missing 30-90: 2000 of 3000, 2000 added; 5000"},
		"skipped rejected readings":     {[]string{first, "!" + second, third, second}, "missing 60-120: 4000 of 4000, 0 added; 4000"},
		"actual values are lower":       {[]string{"0 1 2 2 1", "+0 1 1.5 1.5 1"}, "surplus 30-90: 1000 of 3000, 0 added; 6000"},
		"they are only shifted":         {[]string{first, second, third, "+0 1 2 1 2"}, "8000"},
		"rounding":                      {[]string{"0 1.0009", "30 1.0009", "60 1", "+0 1.0009 1.0009"}, "3000"},
		"a file of another scale":       {[]string{first, "+0 1000 1000"}, "above_capacity 0-60: 1998000 of 2000000, 0 added; 2000"},
		"a small file in a gap":         {[]string{first, third, "+60 0.1 0.1"}, "unknown 60-150: 200 of 200, 0 added; 4000"},
		"with the file after it":        {[]string{first, third, "+60 0.1 0.1 1", "+60 0.1 0.1"}, "4200"},
		"a part of an added period":     {[]string{first, third, "+" + second, "+60 2"}, "8000"},
		"more than that period has got": {[]string{first, third, "+60 1 1", "+60 2.5"}, "unknown 60-90: 500 of 2500, 0 added; 6000"},
	} {
		if got := newCluster(t).run(c.steps...); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestNothingIsAddedFromBeforeAStartOrAnExchange(t *testing.T) {
	c := newCluster(t)
	c.meter.CountsFrom = ms(30)
	if got, want := c.run("60 1", "+0 1 2"), "before_start 0-30: 1000 of 1000, 0 added; missing 30-60: 2000 of 2000, 2000 added; 3000"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	c = newCluster(t)
	c.run("0 1 1")
	c.meter.Base, c.meter.RebasedAt = &api.Base{Register: 50, MeasuredAt: ms(120)}, ms(120)
	if got, want := c.run("120 1", "+0 1 1 2 2 1"), "before_start 60-120: 4000 of 4000, 0 added; 1050"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestFilesOfARegister(t *testing.T) {
	const first, second, third = "0 1000 1 1", "60 1002 2 2", "120 1006 1 1"
	for name, c := range map[string]struct {
		steps []string
		want  string
	}{
		"a late file is paid already":  {[]string{first, third, "+" + second}, "1008000"},
		"a file before the baseline":   {[]string{second, "+" + first, third}, "1008000"},
		"a reading that was estimated": {[]string{first, "60 1002 2 1", "150 1007 1", "+" + second}, "1008000"},
		"the next one corrects it":     {[]string{"0 1000 1 1.5", "+0 1000 1 1 2"}, "1004000"},
		"a young meter's gap":          {[]string{"0 0 1 1", "120 4 2 2", "+60 2 1 1"}, "unknown 60-150: 2000 of 2000, 0 added; 6000"},
		"with the readings after it":   {[]string{"0 0 1 1", "120 4 2 2", "+60 2 1 1 2 2"}, "missing 60-150: 2000 of 4000, 2000 added; 8000"},
		"none follows yet":             {[]string{"0 1000 1 1.5", first}, "surplus 30-60: 500 of 1000, 0 added; 1002500"},
	} {
		cluster := newCluster(t)
		cluster.hasRegisters = true
		if got := cluster.run(c.steps...); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestRefundsCountInTheirPeriod(t *testing.T) {
	noted := ReturnNote(Difference{From: ms(0), To: ms(60)})
	for name, c := range map[string]struct{ note, file, want string }{
		"the corrected file":        {noted, "+0 1.5 1.5", "6000"},
		"a lower correction":        {noted, "0 1 1.5", "surplus 0-60: 500 of 2500, 0 added; 6000"},
		"a higher one":              {noted, "0 2 1.5", "missing 0-60: 500 of 3500, 0 added; 6000"},
		"it hides no missing day":   {noted, "0 1.5 1.5 0.5 0.5 1 1", "missing 60-150: 1000 of 2000, 0 added; 6000"},
		"a part of its period":      {noted, "+0 2.5", "unknown 0-30: 500 of 2500, 0 added; 6000"},
		"a decision is not undone":  {"", "+0 2 2", "6000"},
		"and counts as its surplus": {"", "0 1.5 1.5", "6000"},
	} {
		cluster := newCluster(t)
		cluster.run("0 2 2", "120 1 1")
		for i := range 3 {
			cluster.readings[i].Paid = &api.ReadingMoney{Settlement: 7}
		}
		cluster.disputes = []api.Dispute{{Settlement: 7, Status: "upheld", Upheld: 1000, Note: c.note}}
		if got := cluster.run(c.file); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestLateUnitsAreNotDatedAtNight(t *testing.T) {
	night := strings.Repeat(" 0", 16)
	day := night + strings.Repeat(" 1", 16) + night
	c := newCluster(t)
	c.run("0"+day, "2880"+day, "+1440"+day, "4320"+day)
	for i, r := range c.readings[1:] {
		if hour := (r.MeasuredAt - ms(0)) / (2 * halfHour) % 24; *r.Register > *c.readings[i].Register && (hour < 8 || hour > 16) {
			t.Errorf("the register grows at %d h", hour)
		}
	}
	if c.meter.Base.Register != 64_000 {
		t.Errorf("%d Wh are paid", c.meter.Base.Register)
	}
}

func TestARefundOnALaterSettlementIsNotAdvisedAgain(t *testing.T) {
	c := newCluster(t)
	c.run("0 2 2", "60 1 1")
	c.readings[4].Paid = &api.ReadingMoney{Settlement: 7}
	c.disputes = []api.Dispute{{Settlement: 7, Status: "upheld", Upheld: 1000}}
	for file, want := range map[string]string{
		"0 2 1":       "unchecked 30-60: 1000 of 1000, 0 added; 6000",
		"0 2 1 1 1":   "6000",
		"0 2 0.5 1 1": "surplus 30-60: 500 of 500, 0 added; 6000",
	} {
		if got := c.run(file); got != want {
			t.Errorf("%s: %s, want %s", file, got, want)
		}
	}
}

func TestAFileThatBeginsWithAnotherRegisterIsNamed(t *testing.T) {
	for first, isNamed := range map[string]bool{"1002": false, "1005": true, "990": true, "8000": false} {
		c := newCluster(t)
		c.hasRegisters = true
		c.run("0 1000 1 1")
		if p, _ := c.plan(false, 60, first, "1"); (p.Contradicts != nil) != isNamed {
			t.Errorf("%s: %v", first, p.Contradicts)
		}
	}
}

func TestAddingEndsAtThePresent(t *testing.T) {
	c := newCluster(t)
	c.now = 215
	if got, want := c.run("0 1 1", "120 1 1", "+60 2 2"), "missing 60-120: 4000 of 4000, 3000 added; 7000"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	c.now = 300
	if got, want := c.run("+60 2 2"), "missing 60-120: 1000 of 4000, 1000 added; 8000"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestARefundIsNoMissingEnergy(t *testing.T) {
	c := newCluster(t)
	c.run("0 1 3")
	c.meter.Base = &api.Base{Register: 2000, MeasuredAt: ms(60), Refunded: 2000}
	if got := c.run("60 2.5 1", "+60 2.5 1"); got != "5500" {
		t.Error(got)
	}
}

func TestLateUnitsKeepTheirText(t *testing.T) {
	l := late{interval{period{ms(0), ms(1440)}, 30_000}, true}
	if got, ok := parseLate("only.mjuohs00.1ffuo0.n5c", ms(2000)); got != l || !ok || l.String() != "only.mjuohs00.1ffuo0.n5c" {
		t.Errorf("%+v is read as %+v, and written as %s", l, got, l)
	}
	for _, status := range []string{"late", "late.1.2", "late.a.-1.3", "final-substitute.14.76.1", "late.zzzzzzzzz.1.1"} {
		if _, ok := parseLate(status, ms(0)); ok {
			t.Errorf("%s names late units", status)
		}
	}
}

// Files of one or more days arrive in any order, with holes and repeats.
func TestEachImportPaysTheTruthOrNamesTheDifference(t *testing.T) {
	const perDay, days = 6, 6
	property.Check(t, func(t *rapid.T) {
		truth := rapid.SliceOfN(rapid.OneOf(rapid.Just(uint64(0)), rapid.Uint64Range(10, 3000)), perDay*days, perDay*days).Draw(t, "Wh")
		c, seen, isSure := newCluster(t), map[int]bool{}, map[int]bool{}
		sum := func(set map[int]bool, more ...int) (wh uint64) {
			for i := range truth {
				if set[i] || slices.Contains(more, i) {
					wh += truth[i]
				}
			}
			return wh
		}
		importDays := func(day, length int, holes, adds bool) {
			var values []string
			var has []int
			for i := day * perDay; i < min(day+length, days)*perDay; i++ {
				if values = append(values, ""); !holes || len(has) == 0 || rapid.IntRange(0, 5).Draw(t, "hole") < 5 {
					values[len(values)-1], has, seen[i] = unit.Plain(truth[i], 3), append(has, i), true
				}
			}
			p, differences := c.plan(adds, 30*day*perDay, values...)
			for _, r := range p.Readings {
				c.accept(r)
			}
			var named uint64
			for _, d := range differences {
				if named += d.Units - d.Added; d.Finding == Surplus || d.Finding == Unchecked || d.Finding == Missing && adds && d.Added < d.Units {
					t.Fatalf("%+v", d)
				}
			}
			paid := uint64(c.meter.Base.Register)
			if paid > sum(seen) || paid+named < sum(isSure, has...) {
				t.Fatalf("%d Wh are paid and %d named, but %d are due and %d known: %+v", paid, named, sum(isSure, has...), sum(seen), differences)
			}
			for _, i := range has {
				isSure[i] = isSure[i] || named == 0
			}
		}
		for range rapid.IntRange(1, 12).Draw(t, "imports") {
			importDays(rapid.IntRange(0, days-1).Draw(t, "day"), rapid.IntRange(1, 3).Draw(t, "days"), rapid.Bool().Draw(t, "holes"), rapid.Bool().Draw(t, "adds"))
		}
		importDays(0, days, false, true)
		readings := len(c.readings)
		for day := range days {
			importDays(day, 1, false, true)
		}
		if paid := uint64(c.meter.Base.Register); paid != sum(seen) || len(c.readings) != readings {
			t.Fatalf("%d of %d Wh are paid, and repetitions have sent %d readings", paid, sum(seen), len(c.readings)-readings)
		}
	})
}
