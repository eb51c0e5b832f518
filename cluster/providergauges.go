package cluster

import (
	"iter"

	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

var (
	descProviders  = describe("energy_provider_total", "Providers, by status.", "status")
	descScore      = describe("energy_reputation_score", "Expected share of a provider's successes, 0 to 1. Without names, only the provider with the most evidence against it, as other.", "provider")
	descConfidence = describe("energy_reputation_confidence", "Confidence in energy_reputation_score, 0 to 1: n / (n + 20) for n events.", "provider")
)

// collectProviders exports the providers and their reputation. The figures come from the
// replicated state, so a restart changes none of them. With names, the first
// [metrics.MaxProviders] by name have their own label, on every node the same ones. The others
// share one, which shows the provider with the most evidence against it.
func collectProviders(providers iter.Seq[oracle.Provider], epoch uint64, names bool, out gaugeSink) {
	export := func(label string, r oracle.Reputation) {
		out.gauge(descScore, float64(r.Score())/1e6, label)
		out.gauge(descConfidence, float64(r.Confidence())/1e6, label)
	}
	count := map[bool]int{}
	var worst *oracle.Reputation
	for p := range providers {
		count[p.Active]++
		r := p.Reputation.At(epoch)
		switch {
		case names && count[true]+count[false] <= metrics.MaxProviders && p.ID != metrics.Other: // a repeated series fails the whole scrape
			export(p.ID, r)
		case worst == nil || evidence(r) < evidence(*worst):
			worst = &r
		}
	}
	if worst != nil {
		export(metrics.Other, *worst)
	}
	out.gauge(descProviders, float64(count[true]), fsm.ProviderActive)
	out.gauge(descProviders, float64(count[false]), fsm.ProviderSuspended)
}

// evidence is below zero if a provider fails more often than it succeeds, and lower with more
// events.
func evidence(r oracle.Reputation) int64 {
	return (int64(r.Score()) - 500_000) * int64(r.Confidence())
}
