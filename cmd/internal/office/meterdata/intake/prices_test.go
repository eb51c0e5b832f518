package intake

import (
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func seriesFrom(minute int) *api.SeriesSummary {
	return &api.SeriesSummary{Start: ms(minute), PricedUntil: ms(1000)}
}

func TestIntervalAfterAHoleKeepsItsPrice(t *testing.T) {
	holed := []string{"0.1", "", "", "", "0.2", "0.4"}
	for name, c := range map[string]struct {
		mark   *narrow.Mark
		within Bounds
		want   string
	}{
		"no series":          {nil, Bounds{}, "0:0 30:100 150:300 180:700"},
		"a later series":     {nil, Bounds{Series: seriesFrom(150)}, "0:0 30:100 150:300 180:700"},
		"a series":           {nil, Bounds{Series: seriesFrom(0)}, "0:0 30:100 120:100 150:300 180:700"},
		"thinned":            {nil, Bounds{Series: seriesFrom(0), Every: 3_600_000}, "0:0 30:100 120:100 180:700"},
		"a hole before":      {&narrow.Mark{Register: 5, MeasuredAt: ms(-600)}, Bounds{Series: seriesFrom(-900)}, "0:5 30:105 120:105 150:305 180:705"},
		"a short one before": {&narrow.Mark{Register: 5, MeasuredAt: ms(-1)}, Bounds{Series: seriesFrom(-900)}, "30:105 120:105 150:305 180:705"},
		"a second run":       {&narrow.Mark{Register: 100, MeasuredAt: ms(120)}, Bounds{Series: seriesFrom(0)}, "150:300 180:700 covered 1"},
		"too old":            {&narrow.Mark{MeasuredAt: ms(0)}, Bounds{Series: seriesFrom(0), Oldest: ms(130)}, "150:300 180:700 old 1"},
	} {
		c.within.Latest = ms(500)
		p, err := NewPlan(series(t, 0, holed...), "a", 3, c.mark, c.within)
		if got := show(p); err != nil || got != c.want {
			t.Errorf("%s: %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestANightSkipsNoEnergy(t *testing.T) {
	const day = 24 * 60
	daylight := series(t, day+8*60, slices.Repeat([]string{"0.5"}, 16)...) // from 08:00 to 16:00
	for markAt, want := range map[int]bool{day + 8*60: false, 16 * 60: false, 16*60 - 15: false, 14 * 60: true, -8 * 60: true} {
		p, err := NewPlan(daylight, "a", 3, &narrow.Mark{MeasuredAt: ms(markAt)}, Bounds{Latest: ms(2 * day)})
		if err != nil || p.SkipsEnergy() != want {
			t.Errorf("after a reading at minute %d: %v, %v", markAt, p.SkipsEnergy(), err)
		}
	}
}

func TestEnergyIsNotMovedToAnotherPrice(t *testing.T) {
	for _, finding := range []Finding{Missing, Displaced} {
		for start, want := range map[int]uint64{0: 0, 200: 0, 500: 70} {
			p := Plan{Mark: &narrow.Mark{Register: 100, MeasuredAt: ms(120)}}
			lack := []Difference{{Finding: finding, From: ms(30), To: ms(60), Units: 70}}
			p.Add(lack, true, api.Meter{Capacity: 5000, IntervalMs: 1_800_000}, Bounds{Latest: ms(500), Series: seriesFrom(start)}, ms(500)-ms(0))
			if lack[0].Added != want || (len(p.Readings) == 0) != (want == 0) {
				t.Errorf("%s, series from minute %d: %d added in %q, want %d", finding, start, lack[0].Added, show(p), want)
			}
		}
	}
}

// The series can be cut after the plan was made. The import must not wait for room then.
func TestReadingWithoutAPriceStaysUnsent(t *testing.T) {
	var s sender
	l := &backlog{meter: "a", left: []Reading{{MeasuredAt: ms(30)}, {MeasuredAt: ms(60)}}}
	unpriced := &client.Refused{Code: string(fsm.LimitExceeded), Fields: map[string]string{"reason": oracle.LimitPricedUntil}, Logged: true}
	err := s.record([]part{{l, l.left}}, envelope.Envelope{}, []client.Result{{Err: unpriced}, {Err: unpriced}})
	if err != nil || len(l.left) != 2 || l.stopped == nil || s.result.Refused() != 0 {
		t.Errorf("%v, %+v, %+v", err, l, s.result)
	}
}
