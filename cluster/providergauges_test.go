package cluster

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// Labels of providers are bounded. The shared one shows the provider with the most evidence
// against it.
func TestProviderGauges(t *testing.T) {
	bad := func(failures uint64) oracle.Reputation {
		return oracle.Reputation{Meter: oracle.Counter{Failures: failures * 1_000_000}}
	}
	providers := make([]oracle.Provider, metrics.MaxProviders+3)
	for i := range providers {
		providers[i] = oracle.Provider{ID: fmt.Sprintf("p%04d", i), Active: i > 0}
	}
	providers[0].Reputation, providers[metrics.MaxProviders+1].Reputation = bad(1), bad(20)
	providers[1].ID = metrics.Other // which shares the label of that name
	for names, want := range map[bool]int{true: metrics.MaxProviders, false: 1} {
		registry := prometheus.NewRegistry()
		registry.MustRegister(providerCollector(func(out chan<- prometheus.Metric) { collectProviders(slices.Values(providers), 0, names, out) }))
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		confidence := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "energy_reputation_confidence" {
					confidence[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
				}
			}
		}
		if len(confidence) != want || confidence[metrics.Other] != .5 {
			t.Errorf("with names %v: %d labels, other has %v", names, len(confidence), confidence[metrics.Other])
		}
	}
}

// A providerCollector collects with a function.
type providerCollector func(out chan<- prometheus.Metric)

func (providerCollector) Describe(chan<- *prometheus.Desc) {}

func (f providerCollector) Collect(out chan<- prometheus.Metric) { f(out) }

func TestProviderWithoutKeyIsInactive(t *testing.T) {
	t.Parallel()
	h := newBusyHistory(t, 0, 0, simReached{})
	after := func(command *fsm.Command, active, inactive, suspended float64) {
		t.Helper()
		h.apply(simReached{}, command)
		h.now += 10_000
		h.apply(simReached{})
		wantGauges(t, scrape(t, h.view, false), map[string]float64{
			"energy_provider_total active": active, "energy_provider_total inactive": inactive, "energy_provider_total suspended": suspended,
		})
	}
	after(h.sign("raise_rules", &fsm.RaiseRules{Rules: 2, Release: "v1.1.0"}), 1, 0, 0)
	after(h.sign("revoke_principal", &fsm.RevokePrincipal{Principal: "sunny"}), 0, 1, 0)
	after(h.sign("set_provider", &fsm.SetProvider{Provider: "sunny", Reason: "left"}), 0, 0, 1)
}
