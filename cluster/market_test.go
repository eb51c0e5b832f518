package cluster

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm"
)

// attestedReading submits one reading of meter m-1, and two oracles attest to it.
func (c *committee) attestedReading(i int, register uint64, measuredAt int64) *fsm.Outcome {
	c.t.Helper()
	reading := c.command(fsm.SubmitReading{
		Header: c.single("sunny", "m/m-1"), Market: "energy", Meter: "m-1", Register: register, MeasuredAt: measuredAt,
		Quality: fsm.Quality{ClockSync: "ok", MeterStatus: "ok"},
	}, "submit_reading", "sunny")
	outcome := c.must(i, reading)[0].Outcome
	n := c.members[c.leader()].View().Oracle().LastNumber("energy")
	id := reading.Identity()
	for k, who := range []string{"oracle-a", "oracle-b"} {
		c.must((i+k)%3, c.command(fsm.Attest{
			Header: c.single(who, "0"), Market: "energy", Ranges: []fsm.AttestedRange{{From: n, To: n, Hash: sha256.Sum256(id[:])}},
		}, "attest", who))
	}
	return outcome
}

// checkEpochTotals: a node that starts in the epoch of a settlement or release sums it, also if it was there
// before, and one that starts later does not.
func checkEpochTotals(t *testing.T, r *replica, settlement, release uint64) {
	t.Helper()
	paid, free := receiptAt[*fsm.SettlementReceipt](t, r, settlement), receiptAt[*fsm.ReleaseReceipt](t, r, release)
	last := free.Height / r.view.Load().Genesis().EpochBlocks
	for epoch := paid.Height / r.view.Load().Genesis().EpochBlocks; epoch <= last+1; epoch++ {
		totals := &epochTotals{leafFollower: leafFollower{replica: r, share: 1}}
		want := settledEpoch{epoch: epoch}
		if epoch == totals.epochOf(paid.Height) {
			want.count, want.volume = 1, paid.Gross
		}
		if epoch == last {
			want.fees = free.Fee
		}
		totals.skipTo(epoch, r.journal.Size())
		for range 2 { // the second time, there is nothing new
			if err := totals.addSkipped(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if got, known := totals.at(epoch); !known || got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}

func receiptAt[R any](t *testing.T, r *replica, number uint64) R {
	t.Helper()
	leaf, err := r.journal.Leaf(number)
	if err != nil {
		t.Fatal(err)
	}
	_, body, err := fsm.ParseReceipt(leaf)
	if err != nil {
		t.Fatal(err)
	}
	return body.(R)
}

// events are counted once, and figures do not depend on a restart.
var (
	events = map[string]float64{
		"energy_settlements_total": 1, "energy_settlement_total": 1, "energy_kwh_traded_total": 4, "oracle_latency_seconds": 2,
		"oracle_reading_latency_seconds": 2, "energy_provider_fulfillment_ms": 1, "energy_reading_reject_total": 0,
	}
	figures = map[string]float64{
		"energy_provider_total": 1, "oracle_active_count": 3, "energy_pending_credits_total": 0, "treasury_balance": 1,
	}
)

// parties are names of principals. Unless a setting allows it, no metric contains them.
var parties = []string{"sunny", "city", "alice", "bob", "oracle-a", "oracle-b"}

func counted(registry *prometheus.Registry, want map[string]float64) error {
	families, err := registry.Gather()
	if err != nil {
		return err
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if slices.Contains(parties, l.GetValue()) {
					return fmt.Errorf("%s names %s", f.GetName(), l.GetValue())
				}
			}
			got[f.GetName()] += m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
	}
	var errs []error
	for name, want := range want {
		if value, exists := got[name]; !exists || value != want {
			errs = append(errs, fmt.Errorf("%s is %v, want %v", name, got[name], want))
		}
	}
	return errors.Join(errs...)
}
