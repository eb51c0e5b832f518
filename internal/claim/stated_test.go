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
