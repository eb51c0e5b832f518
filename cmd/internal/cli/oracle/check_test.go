package oracle

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/crosscheck"
	"github.com/tallyvault/tallyvault/transport/api"
)

func checkedRoof(c crosscheck.Comparison) checkedMeter {
	return newCheckedMeter(crosscheck.Result{Terms: api.Meter{Meter: "roof", Provider: "sunny", Unit: "MWh", Decimals: 6}, Comparison: c})
}

func TestSmallSurplusesAddUp(t *testing.T) {
	c := crosscheck.Comparison{Compared: 50, Settled: 16_500, Measured: 15_000}
	for range 50 {
		c.Surpluses = append(c.Surpluses, crosscheck.Surplus{Units: 30, UnitPrice: 25_000}) // 0.75 cents
	}
	if m := checkedRoof(c); m.AtStake != "37" || m.SettledKWh != "16.5" || m.Surpluses[0].SurplusKWh != "0.03" {
		t.Errorf("%+v", m)
	}
}

func TestOmissionsAreNamedAndFail(t *testing.T) {
	good := checkedRoof(crosscheck.Comparison{Compared: 1, Omitted: []crosscheck.Omission{{Reason: crosscheck.OutsideFile}}})
	if r := (checkReport{Meters: []checkedMeter{good}, NotInFile: []string{"shed"}}); !r.isComplete() {
		t.Error("settlements after the file, or meters of another grid operator, make a check incomplete")
	}
	unsettled := checkedRoof(crosscheck.Comparison{})
	unsettled.terms.Span = &api.Span{}
	tooLong := checkedRoof(crosscheck.Comparison{Omitted: []crosscheck.Omission{{Reason: crosscheck.OutsideFile, To: 1000}}})
	for want, r := range map[string]checkReport{
		"longer dispute window":      {Meters: []checkedMeter{good, checkedRoof(crosscheck.Comparison{})}},
		"tallyvault settle roof":     {Meters: []checkedMeter{good, unsettled}},
		"must cover all of 1970":     {Meters: []checkedMeter{good, tooLong}},
		"typo. Pass --meter NAME=ID": {Meters: []checkedMeter{good}, NotRegistered: []string{"typo"}},
		"held settlements: blank":    {Meters: []checkedMeter{good}, NotInFile: []string{"blank"}, EmptyValues: 48},
	} {
		if notes := strings.Join(r.notes(), "\n"); r.isComplete() || !strings.Contains(notes, want) {
			t.Errorf("complete: %t, notes:\n%s\nwant %q", r.isComplete(), notes, want)
		}
	}
}

func TestDisputesThatAreRefused(t *testing.T) {
	meters := []checkedMeter{checkedRoof(crosscheck.Comparison{Compared: 1, Surpluses: []crosscheck.Surplus{{Units: 1}}})}
	for want, r := range map[string]checkReport{
		"is your own":   {Meters: meters, reader: "sunny"},
		"unusable rows": {Meters: meters, reader: "olga", RowsRefused: 1},
	} {
		if err := r.checkDisputable(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
