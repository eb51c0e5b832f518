//go:build system

package transport_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The causes of losses come from the journal, and reach only those who may read the meter.
func TestSystemLosses(t *testing.T) {
	v := viewsOf(t)
	v.Threshold(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{
		{Meter: "roof", Provider: "sunny", Payer: "city", Capacity: 5_000, IntervalMs: 900_000, Decimals: 3, CountsFrom: 1},
	}})
	at := time.Now().Add(-3 * time.Hour)
	decide := func(register, excluded uint64, accept bool) {
		at = at.Add(15 * time.Minute)
		v.decideOnRoof(at, register, excluded, accept)
	}
	decide(1_000, 0, true)
	decide(940, 0, false)
	v.page("sunny", "/meters/roof", "lower than before")
	v.explain("sunny", "roof", "overdue", "fell from 1.000 kWh to 0.940 kWh", "meter exchange")
	for i := uint64(1); i <= 3; i++ {
		decide(1_000+i*3_000, i*2_000, true)
	}
	decide(28_000, 0, true)
	last := v.Nodes[0].Cluster.View().Oracle().LastSettlement(energy)
	v.accepted(t, "city", "7", &fsm.Dispute{Market: energy, Reason: oracle.NotOwed, Disputes: []fsm.DisputedSettlement{{Settlement: last}}})

	const readers = "carol ada city sunny oracle-a"
	v.condition(api.UnitsExcluded, readers, "6.000 kWh", "at night")
	v.condition(api.ExclusionsRepeated, readers, "3 readings")
	v.condition(api.ProviderDisputed, readers, "city disputes 1.000 kWh")
	v.condition(api.MeterNotCounting, readers, "18.000 kWh")
	v.explain("sunny", "roof", "overdue", "18.000 kWh", "wait", "not: exchange")
	v.page("sunny", "/meters/roof", "Units wait", "lower than before", "is not paid for 6.000 kWh")
	v.page("sunny", "/providers/sunny", "is not paid for 6.000 kWh", "city disputes", "18.000 kWh")
	v.page("sunny", "/", "2 things wait for you", "is not paid for 6.000 kWh", "Answer the dispute of city", "send the admins your evidence",
		"Excluded by the oracles", "The last reading of meter roof did not count", "18 kWh")
	v.page("city", "/payers/city", "repeated exclusions")
	v.page("carol", "/", "repeated exclusions")
	v.page("windy", "/", "not: Meter roof")
}

// decideOnRoof submits a reading, on which all oracles vote alike.
func (v views) decideOnRoof(at time.Time, register, excluded uint64, accept bool) {
	o := v.accepted(v.t, "sunny", "m/roof", &fsm.SubmitReading{
		Market: energy, Meter: "roof", Register: register, MeasuredAt: at.UnixMilli(), Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
	number, _ := strconv.ParseUint(o.Result["number"], 10, 64)
	var id oracle.Identity
	v.Until("the reading on the first node", func() (known bool) {
		id, known = v.Nodes[0].Cluster.View().Oracle().Identity(energy, number)
		return known
	})
	for _, who := range []string{"oracle-a", "oracle-b", "oracle-c"} {
		a := &fsm.Attest{Market: energy, Ranges: []fsm.AttestedRange{{From: number, To: number, Hash: oracle.RangeHash([]oracle.Identity{id})}}}
		if !accept {
			a.Rejects = []uint64{number}
		}
		if excluded > 0 {
			a.Exclusions = []fsm.Exclusion{{Number: number, Total: excluded, Reason: oracle.ExcludedNight}}
		}
		v.accepted(v.t, who, "7", a)
	}
}
