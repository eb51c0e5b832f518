package crosscheck

import (
	"cmp"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The meter's baseline is at the end of the first day, whose energy is added on the third one.
func TestLateUnitsAreComparedWithTheirOwnTime(t *testing.T) {
	for name, c := range map[string]struct {
		late     uint64
		declared intake.LateUnits // if not all of the first day
		statuses map[int]string
		want     string
	}{
		"the file shows them":       {late: 24000},
		"it shows fewer":            {late: 30000, want: "3 owes 48000; "},
		"it has not measured those": {late: 30000, statuses: map[int]string{5: "gap"}, want: "3 late_units; "},
		"fewer are declared":        {late: 24000, declared: intake.LateUnits{To: hour, Units: 1000}, want: "3 owes 25000; "},
		"before the meter counts":   {late: 24000, declared: intake.LateUnits{From: -day, Units: 24000}, want: "3 owes 24000; "},
		"above its capacity":        {late: 24000, declared: intake.LateUnits{To: 1, Units: 24000}, want: "3 owes 24000; "},
	} {
		m := checked{
			terms: api.Meter{RebasedAt: day, Capacity: capacity}, tolerance: usual, settlements: daily(0, 24000, 24000+c.late)[1:],
			file: fileOf(slices.Repeat([]uint64{1000}, 72), c.statuses, false),
		}
		declared := cmp.Or(c.declared, intake.LateUnits{To: day, Units: c.late})
		declared.At = 2*day + hour
		m.addLate([]intake.LateUnits{declared})
		if got := summary(m.result().Comparison); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
