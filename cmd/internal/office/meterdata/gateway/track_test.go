package gateway

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/transport/api"
)

const minute = 60_000

// roofTerms has a reading every 10 minutes, in which it counts at most 1,200 Wh. Its base is 5,000 at minute 10.
func roofTerms() api.Meter {
	return api.Meter{
		Meter: "roof", Market: "energy", Provider: "sunny", Unit: "kWh", Decimals: 3, Capacity: 6000, IntervalMs: 10 * minute,
		Base: &api.Base{Register: 5000, MeasuredAt: 10 * minute},
	}
}

func newRoof() *track {
	return &track{terms: roofTerms(), last: sample{Register: 5000, MeasuredAt: 10 * minute}}
}

// play runs a script of steps: MINUTE=REGISTER is a value, MINUTE is a tick, and base:MINUTE=REGISTER[-EXCLUDED] is the
// cluster's base when no reading is open.
func play(t *track, script string) {
	for word := range strings.FieldsSeq(script) {
		word, isBase := strings.CutPrefix(word, "base:")
		word, excluded, _ := strings.Cut(word, "-")
		at, register, isValue := strings.Cut(word, "=")
		number := func(text string) uint64 { n, _ := strconv.ParseUint(text, 10, 64); return n }
		s := sample{Register: number(register), MeasuredAt: int64(number(at)) * minute}
		switch {
		case isBase:
			t.terms.Base = &api.Base{Register: api.Uint64(s.Register), MeasuredAt: s.MeasuredAt, Excluded: api.Uint64(number(excluded))}
			t.followCluster()
		case isValue && t.counter != nil:
			t.count(s)
		case isValue:
			t.observe(s)
		default:
			t.closeSilentInterval(s.MeasuredAt)
		}
	}
}

func written(samples []sample) string {
	var words []string
	for _, s := range samples {
		words = append(words, fmt.Sprintf("%d=%d", s.MeasuredAt/minute, s.Register))
	}
	return strings.Join(words, " ")
}

func TestTrack(t *testing.T) {
	for _, c := range []struct{ name, script, readings, held string }{
		{"the first value of each interval", "12=5010 20=5020 25=5030 31=5040", "20=5020 31=5040", ""},
		{"an unchanged value counts", "20=5000 30=5000", "20=5000 30=5000", ""},
		{"half an interval apart", "29=5010 30=5020 33=5030 34=5040 40=5050", "29=5010 34=5040 40=5050", ""},
		{"silence makes no reading", "20=5010 22=5010 90", "20=5010", ""},
		{"the last change before silence", "20=5010 22=5020 39 40 90", "20=5010 30=5020", ""},
		{"a spike between readings", "20=5010 22=99000 24=5020 30=5030", "20=5010 30=5030", ""},
		{"a zero between readings", "20=5010 22=0 24=5020 30=5030", "20=5010 30=5030", ""},
		{"a zero in place of a reading", "20=0 21=5010", "21=5010", ""},
		{"a zero that lasts and returns", "20=0 30=0 40=0 50=5900", "50=5900", ""},
		{"a small fall that is caught up", "20=4900 30=4950 40=5100", "40=5100", ""},
		{"a reset", "20=5010 21=3 25=9 30=20 40=30", "20=5010", "21=3 30=20 40=30"},
		{"the last value before a reset", "20=5010 27=5020 28=3 34=9", "20=5010 27=5020", "28=3 34=9"},
		{"an exchange", "21=3 30=20 40=30 base:21=3 50=40", "30=20 40=30 50=40", ""},
		{"an exchange at a later time", "21=3 30=20 40=30 base:35=25", "40=30", ""},
		{"an exchange after all values", "21=3 30=20 base:35=25 40=30", "40=30", ""},
		{"an exchange with too high a value", "21=3 30=20 40=30 base:21=500", "", "30=20 40=30"},
		{"no exchange yet", "21=3 30=20 base:10=5000 40=30", "", "21=3 30=20 40=30"},
		{"a second reset", "21=3 30=900 40=1800 50=2 60=9 base:21=3", "30=900 40=1800", "50=2 60=9"},
		{"a zero before the new counter", "20=0 21=4000 30=4010", "", "21=4000 30=4010"},
		{"a new counter that passes the old one", "20=1000 30=2000 40=3000 50=4000 60=5000 70=6000 base:10=5000", "", "20=1000 30=2000 40=3000 50=4000 60=5000 70=6000"},
		{"a young counter that is passed", "20=3700 30=4800 40=5900", "", "20=3700 30=4800 40=5900"},
		{"a restored counter", "20=0 30=1000 40=2000 50=8000 51=8010", "51=8010", ""},
		{"a spike of the new counter", "21=3 30=900 40=1800 50=99000 51=1900", "", "21=3 30=900 40=1800 51=1900"},
		{"a rejected spike", "20=99000 30=5020 40=5030 base:10=5000", "20=99000 30=5020 40=5030", ""},
		{"an excluded spike", "20=99000 30=5020 base:20=99000-94000", "20=99000 30=5020", ""},
	} {
		roof := newRoof()
		play(roof, c.script)
		held := ""
		if roof.fall != nil {
			held = written(roof.fall.Held)
		}
		if got := written(roof.readings); got != c.readings || held != c.held {
			t.Errorf("%s: readings %q and held %q, want %q and %q", c.name, got, held, c.readings, c.held)
		}
	}
}

// A broker can deliver the last value of the old counter and the first of the new one in the same millisecond.
func TestFallInTheMomentOfAReadingKeepsItsFirstValue(t *testing.T) {
	for name, script := range map[string]string{
		"a reading":                       "20=5010 20=0 30=900 40=950 base:20=5010",
		"a value that becomes a reading":  "20=5010 27=5020 27=0 37=900 47=950 base:27=5020",
		"a reading, and two lower values": "20=5010 20=40 20=0 30=900 40=950 base:20=5010",
		"a clock that was set back":       "20=5010 19=0 30=900 40=950 base:20=5010",
	} {
		roof := newRoof()
		play(roof, script)
		first := roof.fall.Held[0]
		if first.Register != 0 || first.MeasuredAt != roof.last.MeasuredAt+1 {
			t.Errorf("%s: the exchange is at %v, want 0 just after %v", name, first, roof.last)
			continue
		}
		roof.terms.Base = &api.Base{MeasuredAt: first.MeasuredAt}
		if roof.followCluster(); roof.fall != nil || roof.last.Register != 950 {
			t.Errorf("%s: after the exchange, the last reading is %v, want 950", name, roof.last)
		}
	}
}

func TestFallKeepsItsFirstAndNewestValues(t *testing.T) {
	roof := newRoof()
	for i := range maxHeld + 10 {
		play(roof, fmt.Sprintf("%d=%d", 20+10*i, i))
	}
	if held := roof.fall.Held; len(held) != maxHeld || held[0].Register != 0 || held[maxHeld-1].Register != maxHeld+9 {
		t.Errorf("%d values, from %v to %v", len(held), held[0], held[len(held)-1])
	}
}

// A long time between two readings would be paid as a gap in a market with a price series.
func TestLongFallIsThinnedEvenly(t *testing.T) {
	roof := newRoof()
	for i := range 2 * maxHeld {
		play(roof, fmt.Sprintf("%d=%d", 20+10*i, i))
	}
	for i, s := range roof.fall.Held[1:] {
		if apart := s.MeasuredAt - roof.fall.Held[i].MeasuredAt; apart > 4*roof.terms.IntervalMs {
			t.Fatalf("value %d follows %d ms after the one before", i+1, apart)
		}
	}
}

func TestExchangeAdvice(t *testing.T) {
	const exchange = "tallyvault meter exchange --meter roof --register 0.003 --measured-at 1970-01-01T00:23:00Z --post\n"
	for script, want := range map[string]string{
		"20=5010 23=3 30=9 base:20=5010":         "from 1970-01-01T00:20:00Z to 1970-01-01T00:23:00Z are not paid.\n",
		"20=5010 22=5025 23=3 30=9 base:20=5010": "the old counter showed 0.015 kWh of them.\n",
		"20=5010 23=3 30=9 base:10=5000":         "tallyvault energy submit-reading --meter roof --register 5.01 --measured-at 1970-01-01T00:20:00Z\n",
	} {
		roof := newRoof()
		play(roof, script)
		roof.readings = nil // as after a commit
		if got := roof.exchangeAdvice(); !roof.needsExchange() || !strings.Contains(got, exchange) || !strings.Contains(got, want) {
			t.Errorf("%s:\n%s\nwant %s", script, got, want)
		}
	}
	for name, script := range map[string]string{
		"a fall of four minutes":             "23=3 27=9",
		"a device that sleeps":               "20=0 30=0 40=0",
		"an earlier total that stands still": "20=4000 30=4000 40=4000",
		"a zero before an earlier total":     "20=0 21=4000 30=4000 40=4000",
		"one small step, long ago":           "20=4000 21=4001 30=4001 40=4001 50=4001",
		"held values that are not yet sent":  "21=3 30=900 40=1800 50=2 60=9 base:21=3",
	} {
		roof := newRoof()
		if play(roof, script); roof.needsExchange() {
			t.Errorf("%s needs an exchange", name)
		}
	}
}

// A device reports at any pace, with zeros in between, and is reset once.
func TestAllButOneIntervalIsPaid(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		roof, now := newRoof(), int64(10*minute)
		interval := roof.terms.IntervalMs
		var values []sample
		report := func(counter uint64, zeros bool) sample {
			for range rapid.IntRange(3, 40).Draw(t, "values") {
				pause := rapid.Int64Range(1, 2*interval).Draw(t, "pause")
				now, counter = now+pause, counter+rapid.Uint64Range(0, uint64(pause/600)).Draw(t, "Wh")
				if zeros && rapid.Bool().Draw(t, "zero") {
					roof.observe(sample{MeasuredAt: now})
				}
				values = append(values, sample{Register: counter, MeasuredAt: now})
				roof.observe(values[len(values)-1])
			}
			return values[len(values)-1]
		}
		old := report(5000, true)
		now++
		first := sample{MeasuredAt: now}
		roof.observe(first)
		newest := report(0, false)
		if roof.fall == nil || roof.fall.Held[0] != first {
			t.Fatalf("the fall is %+v, want one from %v", roof.fall, first)
		}
		if lastOld := roof.last; lastOld.Register < old.Register && old.MeasuredAt-lastOld.MeasuredAt >= interval {
			t.Fatalf("the last reading of the old counter is %v, and its last value %v", lastOld, old)
		}
		roof.terms.Base = &api.Base{MeasuredAt: first.MeasuredAt}
		roof.followCluster()
		roof.closeSilentInterval(now + 2*interval)
		if roof.fall != nil || roof.last.Register != newest.Register {
			t.Fatalf("the last reading is %v, and the last value %v", roof.last, newest)
		}
		before := sample{MeasuredAt: 10 * minute}
		for _, r := range roof.readings {
			if r.MeasuredAt < roof.spacedAfter(before.MeasuredAt) {
				t.Fatalf("%v is too close to %v", r, before)
			}
			shown := uint64(0)
			for _, v := range values {
				if v.MeasuredAt <= r.MeasuredAt {
					shown = v.Register
				}
			}
			if before = r; r.Register > shown {
				t.Fatalf("%v states more than the %d that the device showed", r, shown)
			}
		}
	})
}
