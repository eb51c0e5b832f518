package cluster

import (
	"testing"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/oracle"
)

// due returns the length of the time for which readings are due.
func due(b statements.Base, m oracle.Meter, now int64) int64 {
	from, to := dueOf(statements.Delivery{Base: b}, m, now)
	return max(to-from, 0)
}

func TestExpectedReadings(t *testing.T) {
	const minute, hour, until = 60_000, 60 * 60_000, 1_000 * 60 * 60_000
	for name, c := range map[string]struct {
		base statements.Base
		want int64
	}{
		"a usual meter":       {statements.Base{Since: 5, Newest: until - 5*minute}, 24 * hour},
		"silent for days":     {statements.Base{Since: 5, Newest: until - 400*hour}, 24 * hour},
		"taken away":          {statements.Base{Since: 5, Newest: until - 721*hour}, 0},
		"silent for 4 weeks":  {statements.Base{Since: 5, Newest: until - 672*hour}, 24 * hour}, // more than 1,000 readings
		"before its baseline": {statements.Base{}, 0},
		"new since two hours": {statements.Base{Since: until - 2*hour, Newest: until}, 2 * hour},
		"new in this epoch":   {statements.Base{Since: until + 1, Newest: until + 1}, 0},
		"in an open interval": {statements.Base{Since: until - 239*minute, Newest: until - 29*minute}, 210 * minute},
		"a little late":       {statements.Base{Since: until - 269*minute, Newest: until - 59*minute}, 210 * minute},
		"an interval late":    {statements.Base{Since: until - 270*minute, Newest: until - 60*minute}, 240 * minute},
	} {
		if got := due(c.base, oracle.Meter{IntervalMs: 30 * minute}, until); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
	if got := due(statements.Base{Since: 5, Newest: until - 30*hour}, oracle.Meter{IntervalMs: 100 * hour}, until); got != 100*hour {
		t.Errorf("an interval of more than a day: %d", got)
	}
}

// Nobody expects readings that the rules would refuse, or that can credit nothing.
func TestExpectedReadingsOfEndedMeter(t *testing.T) {
	const hour, until = 60 * 60_000, 1_000 * 60 * 60_000
	for name, c := range map[string]struct {
		meter oracle.Meter
		want  int64
	}{
		"retired today":          {oracle.Meter{Until: until - 4*hour}, 21 * hour},
		"retired last week":      {oracle.Meter{Until: until - 168*hour}, 0},
		"retired tomorrow":       {oracle.Meter{Until: until + 24*hour}, 24 * hour},
		"below its highest":      {oracle.Meter{Highest: 9, BaseRegister: 8, BaseMeasuredAt: until - 30*hour}, 24 * hour},
		"a connection, paid":     {oracle.Meter{Highest: 1, BaseRegister: 1, BaseMeasuredAt: until - 30*hour}, 0},
		"at its highest at noon": {oracle.Meter{Highest: 9, BaseRegister: 9, BaseMeasuredAt: until - 12*hour}, 13 * hour},
	} {
		c.meter.IntervalMs = hour
		if got := due(statements.Base{Since: 5, Newest: until - 200*hour}, c.meter, until); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestReadingsThatWaitForPricesAreNotExpected(t *testing.T) {
	const hour, now, end = 60 * 60_000, 1_000 * 60 * 60_000, 990 * 60 * 60_000
	m, base := oracle.Meter{IntervalMs: hour}, statements.Base{Since: 5, Newest: end - 2*hour}
	for series, want := range map[int64]int64{0: now - hour, end: end, now + hour: now - hour} {
		if _, to := dueOf(statements.Delivery{Base: base}, m, sendableUntil(oracle.Series{Start: series}, m, now)); to != want {
			t.Errorf("with prices until %d, readings are due until %d, want %d", series, to, want)
		}
	}
}
