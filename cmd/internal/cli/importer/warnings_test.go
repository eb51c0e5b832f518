package importer

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestCutAtLimits(t *testing.T) {
	for _, test := range []struct {
		meter api.Meter
		sent  int
		want  string
	}{
		{api.Meter{Until: 3000, Highest: 4000}, 3, ""},
		{api.Meter{Until: 2999}, 2, "Not sent: 1 reading with 0.002000 MWh (2 kWh). If it was moved"},
		{api.Meter{Until: 999}, 0, "Not sent: 3 readings with 0.003500 MWh (3.5 kWh)"},
		{api.Meter{Highest: 1999}, 1, "at most 0.001999 MWh (1.999 kWh). Not sent: 2 readings with 0.003000 MWh (3 kWh)"},
		{api.Meter{Fresh: true, Base: &api.Base{}}, 3, "so 4 intervals from before that are not sent"},
	} {
		test.meter.Unit, test.meter.Decimals = "MWh", 6
		p := intake.Plan{Mark: &narrow.Mark{Register: 500}, Covered: 4, Readings: []intake.Reading{
			{Register: 1000, MeasuredAt: 1000}, {Register: 2000, MeasuredAt: 2000}, {Register: 4000, MeasuredAt: 3000},
		}}
		if got := strings.Join(cutAtLimits(&p, test.meter), "\n"); len(p.Readings) != test.sent || !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%d readings, %q; want %d, %q", len(p.Readings), got, test.sent, test.want)
		}
	}
}

// A file of intervals goes on from the meter's register. From the lowered base, it would use up the waiting units.
func TestMarkHasWaitingUnits(t *testing.T) {
	if mark := narrow.MarkOf(api.Meter{Base: &api.Base{Register: 700, Refunded: 300}, Waiting: 300}); mark.Register != 1000 {
		t.Errorf("%+v", mark)
	}
}
