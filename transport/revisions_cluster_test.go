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

// The rows of a meter add up to its total after disputes of both kinds.
func TestSystemReadingsShowTheirDisputes(t *testing.T) {
	v := viewsOf(t)
	v.Threshold(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{
		{Meter: "roof", Provider: "sunny", Payer: "city", Capacity: 50_000, IntervalMs: 900_000, Decimals: 3, CountsFrom: 1},
	}})
	at := time.Now().Add(-3 * time.Hour)
	v.decideOnRoof(at, 1_000, 0, true)
	v.decideOnRoof(at.Add(time.Hour), 90_000, 0, false)
	v.decideOnRoof(at.Add(2*time.Hour), 13_000, 4_000, true)
	v.catchUp()
	settlement := v.Nodes[0].Cluster.View().Oracle().LastSettlement(energy)
	agreed := func(opener, other, reason string, owed uint64) {
		o := v.accepted(t, opener, "7", &fsm.Dispute{Market: energy, Reason: reason, Disputes: []fsm.DisputedSettlement{{Settlement: settlement, Owed: owed}}})
		number, _ := strconv.ParseUint(o.Result["first"], 10, 64)
		v.accepted(t, other, "7", &fsm.Agree{Market: energy, Disputes: []uint64{number}})
	}
	agreed("sunny", "city", oracle.WronglyExcluded, 11_000)
	agreed("city", "sunny", oracle.NotOwed, 2_000)

	v.catchUp()
	var one api.OneSettlement
	err := v.Client("city", 0).Get(v.Context(), string(api.GetSettlement.Of(energy, strconv.FormatUint(settlement, 10))), nil, &one)
	if err != nil || one.ReclaimedUnits != 3_000 {
		t.Errorf("%d units are reclaimed: %v", one.ReclaimedUnits, err)
	}
	v.page("city", "/meters/roof", "In 30 days 5 kWh", "8 kWh, counted from 1.000 kWh; the oracles excluded 4 kWh",
		"3 kWh restored after a dispute 6 kWh refunded after a dispute")
	v.page("sunny", "/meters/roof", "Earned 125 BLOCK", "198 BLOCK +75 BLOCK -148 BLOCK")
}
