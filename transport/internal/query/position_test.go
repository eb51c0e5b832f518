package query

import (
	"math"
	"testing"

	"github.com/tallyvault/tallyvault/oracle"
)

func TestMeterSums(t *testing.T) {
	var sum meterSum
	if got := sum.excludedUnits(); got != "0" {
		t.Errorf("nothing is %q", got)
	}
	span := oracle.Span{Readings: 2, Net: oracle.Amount{Lo: 99}, Settles: 40}
	sum.add(oracle.Meter{Excluded: 18_500, Decimals: 3, Span: span})
	sum.add(oracle.Meter{Excluded: 1, Decimals: 9})
	span.Rehearsal, span.Settles = true, 30
	sum.add(oracle.Meter{Span: span})
	if got := sum.excludedUnits(); got != "18.500000001" || sum.unsettled.String() != "99" || sum.readings != 4 || sum.settles != 30 {
		t.Errorf("%s excluded: %+v", got, sum)
	}
	sum.add(oracle.Meter{Excluded: math.MaxUint64})
	if got := sum.excludedUnits(); got != "18446744073709551633.500000001" {
		t.Errorf("%s", got)
	}
}
