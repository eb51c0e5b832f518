package cluster

import (
	"fmt"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// scrape returns the values of the gauges of rules 2, by name and label values.
func scrape(t *testing.T, v *fsm.View, names bool) map[string]float64 {
	registry := prometheus.NewRegistry()
	registry.MustRegister(providerCollector(func(out chan<- prometheus.Metric) {
		collectAgreements(v.Oracle(), v.Now(), names, out)
		collectBudgets(v.Book(), v.Epoch(), names, out)
		collectTreasury(v, out)
		collectAdmins(v, out)
		countProviders(v, out)
	}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			series := f.GetName()
			for _, l := range m.GetLabel() {
				series += " " + l.GetValue()
			}
			values[series] = m.GetGauge().GetValue()
		}
	}
	return values
}

func wantGauges(t *testing.T, got, want map[string]float64) {
	t.Helper()
	for series, value := range want {
		if have, ok := got[series]; !ok || have != value {
			t.Errorf("%s is %v (exported: %t), want %v", series, have, ok, value)
		}
	}
}

func TestGaugesOfRules2(t *testing.T) {
	t.Parallel()
	h := newBusyHistory(t, 0, 0, simReached{})
	do := func(commands ...*fsm.Command) {
		for _, cmd := range commands {
			h.apply(simReached{}, cmd)
		}
		h.now += 10_000
		h.apply(simReached{})
	}
	minor := func(n uint64) fsm.Amount { return fsm.Amount{Lo: n} }
	wantGauges(t, scrape(t, h.view, true), map[string]float64{
		"energy_agreements": 0, "energy_agreement_used_ratio other other": 0, "treasury_budget_spent_ratio all": 0, "tallyvault_admin_threshold": 2,
	})
	do(h.sign("raise_rules", &fsm.RaiseRules{Rules: 2, Release: "v1.1.0"}))
	ends := h.now + 3_600_000
	do(h.sign("set_agreement", &fsm.SetAgreement{
		Payer: "city", Provider: "sunny", Version: 1, Ceiling: new(minor(40)), Lines: []fsm.AgreementLine{{Market: "energy", From: 1, Until: ends, UnitPrice: new(uint64(100))}},
	}), h.sign("set_budget", &fsm.SetBudget{Amount: minor(400), Epochs: 100}), h.sign("set_budget", &fsm.SetBudget{Destination: "payee/acme", Amount: minor(0), Epochs: 9}),
		h.sign("deposit", &fsm.Deposit{Account: "treasury", Asset: "BLOCK", Amount: minor(500), Reference: "grant"}),
		h.sign("debit", &fsm.Debit{Account: "treasury", Amount: minor(7), Reference: "fee", Note: "fee"}))
	do(h.readRegister(0, 1_000, false)...)
	do(h.readRegister(0, 1_650, false)...)
	do(h.approve(fsm.DisbursementBody{Title: "repair", Destination: "provider/sunny", Amount: minor(100)})...)
	for range 9 {
		do()
	}
	do(h.sign("debit", &fsm.Debit{Account: "treasury", Amount: minor(900), Reference: "wrong", Note: "wrong"}),
		h.sign("debit", &fsm.Debit{Account: "payer/city", Amount: minor(30), Reference: "wrong too", Note: "wrong"}),
		h.sign("set_admin_rules", &fsm.SetAdminRules{Threshold: 2, DelayEpochs: 4}), h.sign("set_admin_rules", &fsm.SetAdminRules{Threshold: 1}))
	for names, labels := range map[bool][2]string{true: {"city sunny", "payee/acme"}, false: {"other other", "other"}} {
		wantGauges(t, scrape(t, h.view, names), map[string]float64{
			"energy_agreements": 1, "energy_agreement_used_amount " + labels[0]: 40, "energy_agreement_ceiling_amount " + labels[0]: 40,
			"energy_agreement_used_ratio " + labels[0]: 1, "energy_agreement_waiting_amount " + labels[0]: 25,
			"energy_agreement_end_timestamp_seconds " + labels[0]: float64(ends) / 1_000,
			"treasury_budget_spent_amount all":                    100, "treasury_budget_amount all": 400, "treasury_budget_spent_ratio all": .25, "treasury_budget_spent_ratio " + labels[1]: 1,
			"treasury_owed_payouts": 2, "treasury_owed_amount": 930, "treasury_set_aside_amount": 900, "treasury_debited_amount": 7,
			"tallyvault_admins": 2, "tallyvault_admin_threshold": 2, "tallyvault_admin_delay_seconds": 120, "tallyvault_admin_waiting_commands": 1,
		})
	}
}

// Labels of agreements are bounded. The shared one has the next end that is to come.
func TestLabelsOfAgreements(t *testing.T) {
	h := newBusyHistory(t, 0, 0, simReached{})
	ends := []int64{h.view.Now() - 1_000, 0, h.view.Now() + 9_000, h.view.Now() + 5_000, h.view.Now() + 7_000}
	for i := range metrics.MaxProviders + len(ends) {
		if refusal := h.view.Oracle().SetAgreement(oracle.Clock{}, oracle.Agreement{
			Payer: fmt.Sprintf("p%04d", i), Provider: "sunny", Version: 1, Lines: []oracle.Line{{Market: "energy", Until: ends[i%len(ends)]}},
			Ceilings: []oracle.Ceiling{{Limited: true, Amount: fsm.Amount{Lo: 10}}},
		}); refusal != nil {
			t.Fatal(refusal)
		}
	}
	named, unnamed := scrape(t, h.view, true), scrape(t, h.view, false)
	wantGauges(t, named, map[string]float64{
		"energy_agreements": 261, "energy_agreement_ceiling_amount p0255 sunny": 10, "energy_agreement_ceiling_amount other other": 50,
		"energy_agreement_end_timestamp_seconds other other": float64(ends[3]) / 1_000, "energy_agreement_end_timestamp_seconds p0001 sunny": 0,
	})
	wantGauges(t, unnamed, map[string]float64{"energy_agreement_ceiling_amount other other": 2_610})
	if more := len(named) - len(unnamed); more != metrics.MaxProviders*len(agreementGauges) {
		t.Errorf("names add %d series", more)
	}
}
