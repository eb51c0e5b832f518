package intake

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// series reads one meter of half-hours from a start in minutes. An empty value is a gap.
func series(t interface{ Fatal(...any) }, start int, values ...string) intervals.Series {
	c, err := intervals.NewBuilder(intervals.Options{Interval: 30 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	meter, err := c.Meter("a", "")
	if err != nil {
		t.Fatal(err)
	}
	for i, v := range values {
		if err := c.Add(meter, intervals.Value{Line: i + 1, Start: at(start + 30*i).UnixMilli(), Text: v}); err != nil {
			t.Fatal(err)
		}
	}
	file, err := c.Build()
	if err != nil {
		t.Fatal(err)
	}
	return file.Series[0]
}

func at(minute int) time.Time {
	return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(minute) * time.Minute)
}

func ms(minute int) int64 { return at(minute).UnixMilli() }

// show formats the readings of a plan as minute:register.
func show(p Plan) string {
	var said []string
	for _, r := range p.Readings {
		said = append(said, fmt.Sprintf("%d:%d", (r.MeasuredAt-ms(0))/60_000, r.Register))
	}
	text := strings.Join(said, " ")
	if p.Covered > 0 {
		text += fmt.Sprintf(" covered %d", p.Covered)
	}
	if p.TooOld > 0 {
		text += fmt.Sprintf(" old %d", p.TooOld)
	}
	if p.Future > 0 {
		text += fmt.Sprintf(" future %d", p.Future)
	}
	if p.Straddling != nil {
		text += fmt.Sprintf(" torn %d-%d", (p.Straddling.From-ms(0))/60_000, (p.Straddling.To-ms(0))/60_000)
	}
	return strings.TrimSpace(text)
}

func TestArrange(t *testing.T) {
	four := []string{"0.1", "0.2", "0.4", "0.8"}
	for _, c := range []struct {
		name           string
		start          int
		values         []string
		mark           *narrow.Mark
		oldest, latest int
		want           string
	}{
		{"a new meter begins with its baseline", 0, four, nil, -1000, 1000, "0:0 30:100 60:300 90:700 120:1500"},
		{"a mark before the file", 60, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(0)}, -1000, 1000, "90:5100 120:5300 150:5700 180:6500"},
		{"a mark where the file begins", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(0)}, -1000, 1000, "30:5100 60:5300 90:5700 120:6500"},
		{"a mark within", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(60)}, -1000, 1000, "90:5400 120:6200 covered 2"},
		{"a mark at the end", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(120)}, -1000, 1000, "covered 4"},
		{"a mark after the end", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(999)}, -1000, 1000, "covered 4"},
		{"a mark between the ends of intervals", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(70)}, -1000, 1000, "120:5800 covered 2 torn 60-90"},
		{"a mark in the last interval", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(119)}, -1000, 1000, "covered 3 torn 90-120"},
		{"a mark in the first interval", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(1)}, -1000, 1000, "60:5200 90:5600 120:6400 torn 0-30"},
		{"a mark in a gap", 0, []string{"0.1", "", "", "0.8"}, &narrow.Mark{Register: 5000, MeasuredAt: ms(70)}, -1000, 1000, "120:5800 covered 1"},
		{"readings that are too old, followed by others", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(0)}, 80, 1000, "90:5700 120:6500 old 2"},
		{"all too old, with a mark", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(0)}, 500, 1000, "old 4"},
		{"readings of a new meter that are too old", 0, four, nil, 80, 1000, "90:0 120:800 old 3"},
		{"all too old, without a mark", 0, four, nil, 500, 1000, "old 4"},
		{"the future", 0, four, &narrow.Mark{Register: 5000, MeasuredAt: ms(0)}, -1000, 70, "30:5100 60:5300 future 2"},
		{"all in the future", 0, four, nil, -1000, -10, "future 4"},
		{
			"a register that just fits into 64 bits", 0, four, &narrow.Mark{Register: 1<<64 - 1501, MeasuredAt: ms(0)}, -1000, 1000,
			"30:18446744073709550215 60:18446744073709550415 90:18446744073709550815 120:18446744073709551615",
		},
	} {
		p, err := NewPlan(series(t, c.start, c.values...), "a", 3, c.mark, Bounds{Oldest: ms(c.oldest), Latest: ms(c.latest)})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		if got := show(p); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
	if _, err := NewPlan(series(t, 0, four...), "a", 3, &narrow.Mark{Register: 1<<64 - 1500, MeasuredAt: ms(0)}, Bounds{Latest: ms(1000)}); err == nil {
		t.Error("a register above 64 bits was accepted")
	}
}

// TestDenseValues plans values that are closer together than the readings of the meter. An
// import that is interrupted continues from any of them.
func TestDenseValues(t *testing.T) {
	six := []string{"0.1", "0.2", "0.4", "0.8", "1.6", "3.2"}
	for _, c := range []struct {
		every int // minutes
		mark  *narrow.Mark
		want  string
	}{
		{30, nil, "0:0 30:100 60:300 90:700 120:1500 150:3100 180:6300"},
		{60, nil, "0:0 60:300 120:1500 180:6300"},
		{89, nil, "0:0 60:300 120:1500 180:6300"},
		{1000, nil, "0:0 180:6300"},
		{60, &narrow.Mark{Register: 5000, MeasuredAt: ms(30)}, "90:5600 150:8000 180:11200 covered 1"},
		{60, &narrow.Mark{Register: 5000, MeasuredAt: ms(-600)}, "30:5100 90:5700 150:8100 180:11300"},
	} {
		p, err := NewPlan(series(t, 0, six...), "a", 3, c.mark, Bounds{Oldest: ms(-1000), Latest: ms(1000), Every: int64(c.every) * 60_000})
		if got := show(p); err != nil || got != c.want {
			t.Errorf("every %d minutes: %s %v, want %s", c.every, got, err, c.want)
		}
	}
}

// TestInterrupted imports a file in parts: the last reading of each part is the mark of
// the next one. However often the import is interrupted, the register ends at the file's
// sum, rounded down, and no time is sent twice.
func TestInterrupted(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) string {
			return fmt.Sprintf("0.%07d", rapid.IntRange(0, 9_999_999).Draw(t, "value"))
		}), 1, 20).Draw(t, "values")
		s := series(t, 0, values...)
		decimals := rapid.IntRange(0, 8).Draw(t, "decimals")
		exact := new(big.Rat)
		for _, v := range values {
			r, _ := new(big.Rat).SetString(v)
			exact.Add(exact, r)
		}
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
		exact.Mul(exact, new(big.Rat).SetInt(unit))
		want := new(big.Int).Quo(exact.Num(), exact.Denom())

		every := rapid.Int64Range(0, 3*60*60_000).Draw(t, "every")
		var mark *narrow.Mark
		sent := map[int64]bool{}
		for range 2 * len(values) {
			p, err := NewPlan(s, "a", decimals, mark, Bounds{Oldest: ms(-1), Latest: ms(10_000), Every: every})
			if err != nil {
				t.Fatal(err)
			}
			if len(p.Readings) == 0 {
				break
			}
			n := rapid.IntRange(1, len(p.Readings)).Draw(t, "sent")
			for _, r := range p.Readings[:n] {
				if sent[r.MeasuredAt] || mark != nil && r.MeasuredAt <= mark.MeasuredAt {
					t.Fatalf("%d was sent twice", r.MeasuredAt)
				}
				sent[r.MeasuredAt] = true
				mark = &narrow.Mark{Register: r.Register, MeasuredAt: r.MeasuredAt}
			}
		}
		if mark.Register != want.Uint64() || len(sent) != len(values)+1 && every < 60*60_000 {
			t.Fatalf("the register ends at %d after %d readings, the values add up to %s", mark.Register, len(sent), exact.FloatString(9))
		}
	})
}

// TestRegistersAsTheyAre plans files with readings of a register that shows 8350 kWh.
func TestRegistersAsTheyAre(t *testing.T) {
	ms := func(minutes int) int64 { return at(minutes).UnixMilli() }
	for _, c := range []struct {
		name  string
		start int
		mark  *narrow.Mark
		want  []Reading
	}{
		{"a new meter", 0, nil, []Reading{{Register: 8_350_274, MeasuredAt: ms(0)}, {Register: 8_350_774, MeasuredAt: ms(30)}, {Register: 8_351_774, MeasuredAt: ms(60)}}},
		{"an overlapping file", 0, &narrow.Mark{Register: 8_350_774, MeasuredAt: ms(30)}, []Reading{{Register: 8_351_774, MeasuredAt: ms(60)}}},
		{"a file that begins later", 60, &narrow.Mark{Register: 8_350_000, MeasuredAt: ms(0)}, []Reading{{Register: 8_350_274, MeasuredAt: ms(60)}, {Register: 8_350_774, MeasuredAt: ms(90)}, {Register: 8_351_774, MeasuredAt: ms(120)}}},
		{"readings that began at 0", 60, &narrow.Mark{Register: 120_000, MeasuredAt: ms(0)}, []Reading{{Register: 120_500, MeasuredAt: ms(90)}, {Register: 121_500, MeasuredAt: ms(120)}}},
		{"readings that began at 0, overlapping", 0, &narrow.Mark{Register: 120_000, MeasuredAt: ms(30)}, []Reading{{Register: 121_000, MeasuredAt: ms(60)}}},
	} {
		p, err := NewPlan(registerSeries(t, c.start, "8350.274", "0.5", "1"), "a", 3, c.mark, Bounds{Oldest: ms(-1000), Latest: ms(1000)})
		if err != nil || !slices.Equal(p.Readings, c.want) {
			t.Errorf("%s: %v\ngot  %v\nwant %v", c.name, err, p.Readings, c.want)
		}
	}
}

// registerSeries is [series] for readings of a register with a first value.
func registerSeries(t interface{ Fatal(...any) }, start int, first string, values ...string) intervals.Series {
	b, err := intervals.NewBuilder(intervals.Options{Interval: 30 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	meter, err := b.Meter("a", "")
	if err != nil {
		t.Fatal(err)
	}
	number, err := intervals.ParseDecimal(first)
	if err != nil {
		t.Fatal(err)
	}
	meter.BeginRegister(number)
	for i, v := range values {
		if err := b.Add(meter, intervals.Value{Line: i + 1, Start: at(start + 30*i).UnixMilli(), Length: 1_800_000, Text: v}); err != nil {
			t.Fatal(err)
		}
	}
	f, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return f.Series[0]
}
