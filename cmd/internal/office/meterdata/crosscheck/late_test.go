package crosscheck

import (
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The meter's baseline is at the end of the first day, whose energy is added on the third one.
func TestLateUnitsAreComparedWithTheirOwnTime(t *testing.T) {
	for name, c := range map[string]struct {
		late     uint64
		statuses map[int]string
		want     string
	}{
		"the file shows them":       {late: 24000},
		"it shows fewer":            {late: 30000, want: "3 owes 48000; "},
		"it has not measured those": {late: 30000, statuses: map[int]string{5: "gap"}, want: "3 gap; "},
	} {
		m := checked{
			terms: api.Meter{RebasedAt: day}, tolerance: usual, settlements: daily(0, 24000, 24000+c.late)[1:],
			file: fileOf(slices.Repeat([]uint64{1000}, 72), c.statuses, false),
		}
		m.addLate([]intake.LateUnits{{From: 0, To: day, At: 2*day + hour, Units: c.late}})
		if got := summary(m.result().Comparison); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
