package claim

import (
	"math"
	"testing"
)

func TestStatedUnitsNeedBothWords(t *testing.T) {
	for _, units := range []uint64{0, 40_000, math.MaxUint64} {
		q := Stating(units)
		if got, stated := Stated(q.ClockSync, q.MeterStatus); got != units || !stated {
			t.Errorf("%+v states %d, %v", q, got, stated)
		}
	}
	for _, words := range [][2]string{{"ntp", "units.7"}, {"claim", "7"}, {"claim", "units.07"}, {"claim", "units."}, {"claim", "ok"}, {"", ""}} {
		if units, stated := Stated(words[0], words[1]); stated {
			t.Errorf("%q states %d units", words, units)
		}
	}
}

func TestFits(t *testing.T) {
	for name, c := range map[string]struct {
		start            Start
		register, stated uint64
		fits             bool
	}{
		"its own units":                 {Start{Register: 300}, 340, 40, true},
		"a refund has lowered the base": {Start{Register: 100}, 340, 40, false},
		"a register below the start":    {Start{Register: math.MaxUint64}, 39, 40, false},
		"a repaired house":              {Start{Register: 1, Excluded: 1, Highest: 1}, 1, 1, true},
		"a house that was restored":     {Start{Register: 1, Highest: 1}, 1, 1, false},
		"energy that was struck":        {Start{Register: 300, Excluded: 50}, 300, 40, false},
	} {
		if got := c.start.Fits(c.register, c.stated); got != c.fits {
			t.Errorf("%s: fits is %v", name, got)
		}
	}
}

func TestEachReadingStartsAtTheOneBefore(t *testing.T) {
	take := func(s *Start, register, stated uint64) Fit {
		q := Stating(stated)
		return s.Take(register, q.ClockSync, q.MeterStatus)
	}
	energy := &Start{Register: 100}
	house := &Start{Register: 1, Excluded: 1, Highest: 1}
	for i, c := range []struct{ got, want Fit }{
		{take(energy, 340, 40), Fit{Units: 40, Grown: 240, Stated: true, Misfit: true}},
		{take(energy, 350, 10), Fit{Units: 10, Grown: 10, Stated: true}},
		{energy.Take(357, "ntp", "units.1"), Fit{Units: 7, Grown: 7}},
		{take(house, 1, 1), Fit{Units: 1, Stated: true, Repair: true}},
		{take(house, 1, 1), Fit{Units: 1, Stated: true, Misfit: true}},
	} {
		if c.got != c.want {
			t.Errorf("reading %d: %+v, want %+v", i, c.got, c.want)
		}
	}
}
