package cluster

import (
	"cmp"
	"iter"
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// The labels of the gauges in this file name principals only if the operator wishes, and their number is bounded.

var (
	descProviders  = describe("energy_provider_total", "Providers, by status: active, inactive (no valid key left), or suspended (with or without a key).", "status")
	descScore      = describe("energy_reputation_score", "Expected share of a provider's successes, 0 to 1. Without names, only the provider with the most evidence against it, as other.", "provider")
	descConfidence = describe("energy_reputation_confidence", "Confidence in energy_reputation_score, 0 to 1: n / (n + 20) for n events.", "provider")
)

// countProviders exports the number of providers with each status.
func countProviders(v *fsm.View, out gaugeSink) {
	count := map[string]int{fsm.ProviderActive: 0, fsm.ProviderKeyless: 0, fsm.ProviderSuspended: 0}
	v.Oracle().Providers("", func(p oracle.Provider) bool {
		count[v.ProviderStatus(p)]++
		return true
	})
	for status, n := range count {
		out.gauge(descProviders, float64(n), status)
	}
}

// collectProviders exports the reputation of the providers. The figures come from the
// replicated state, so a restart changes none of them. With names, the first
// [metrics.MaxProviders] by name have their own label, on every node the same ones. The others
// share one, which shows the provider with the most evidence against it.
func collectProviders(providers iter.Seq[oracle.Provider], epoch uint64, names bool, out gaugeSink) {
	export := func(label string, r oracle.Reputation) {
		out.gauge(descScore, float64(r.Score())/1e6, label)
		out.gauge(descConfidence, float64(r.Confidence())/1e6, label)
	}
	count := 0
	var worst *oracle.Reputation
	for p := range providers {
		count++
		r := p.Reputation.At(epoch)
		switch {
		case names && count <= metrics.MaxProviders && p.ID != metrics.Other: // a repeated series fails the whole scrape
			export(p.ID, r)
		case worst == nil || evidence(r) < evidence(*worst):
			worst = &r
		}
	}
	if worst != nil {
		export(metrics.Other, *worst)
	}
}

// evidence is below zero if a provider fails more often than it succeeds, and lower with more
// events.
func evidence(r oracle.Reputation) int64 {
	return (int64(r.Score()) - 500_000) * int64(r.Confidence())
}

// Gauges of the limits that admins set: agreements and budgets. They are in the order of [usage.export].
var (
	agreementGauges = []*prometheus.Desc{
		describe("energy_agreement_used_amount", "Gross that is credited under an agreement, less refunds and corrections. For other, the sum.", "payer", "provider"),
		describe("energy_agreement_ceiling_amount", "Ceiling of an agreement; 0 without one. For other, the sum.", "payer", "provider"),
		describe("energy_agreement_used_ratio", "Used share of the ceiling; 0 without one. For other, the highest.", "payer", "provider"),
		describe("energy_agreement_waiting_amount", "Price of the units that wait for room below the ceiling. For other, the sum.", "payer", "provider"),
		describe("energy_agreement_end_timestamp_seconds", "End of an agreement's last line; 0 without one. For other, the next end that is to come.", "payer", "provider"),
	}
	budgetGauges = []*prometheus.Desc{
		describe("treasury_budget_spent_amount", "Executed in the present period of a budget. The destination all is the budget for all. For other, the sum.", "destination"),
		describe("treasury_budget_amount", "The most that a budget allows in its period; 0 without one. For other, the sum.", "destination"),
		describe("treasury_budget_spent_ratio", "Spent share of a budget; 0 without one. For other, the highest.", "destination"),
	}
)

// usage has the figures of one limit, or of those that share a label.
type usage struct {
	used, limit, ratio, waiting float64
	ends                        int64 // unix ms
}

// usageOf returns the figures of a limit. One of zero is used up.
func usageOf(used, limit fsm.Amount) usage {
	u := usage{used: metrics.Float(used), limit: metrics.Float(limit), ratio: 1}
	if u.limit > 0 {
		u.ratio = u.used / u.limit
	}
	return u
}

func (u *usage) add(more usage, now int64) {
	u.used, u.limit, u.waiting, u.ratio = u.used+more.used, u.limit+more.limit, u.waiting+more.waiting, max(u.ratio, more.ratio)
	if more.ends > now {
		u.ends = min(cmp.Or(u.ends, more.ends), more.ends)
	}
}

func (u usage) export(gauges []*prometheus.Desc, out gaugeSink, labels ...string) {
	values := [...]float64{u.used, u.limit, u.ratio, u.waiting, float64(u.ends) / 1_000}
	for i, d := range gauges {
		out.gauge(d, values[i], labels...)
	}
}

// collectAgreements exports the agreements. With names, the first [metrics.MaxProviders] have their own labels, on
// every node the same ones. The others share one.
func collectAgreements(s *oracle.State, now int64, names bool, out gaugeSink) {
	var others usage
	count := 0
	s.Agreements("", "", func(a oracle.Agreement) bool {
		u := usageOf(a.NetUsed(), a.Ceiling().Amount)
		if !a.Ceiling().Limited {
			u.ratio = 0
		}
		for _, l := range a.Lines {
			u.ends = max(u.ends, cmp.Or(l.Until, math.MaxInt64))
		}
		if u.ends == math.MaxInt64 {
			u.ends = 0
		}
		s.WaitingMeters(a.Payer, a.Provider, func(m oracle.Meter) bool {
			u.waiting += metrics.Float(m.WaitingGross)
			return true
		})
		if count++; names && count <= metrics.MaxProviders {
			u.export(agreementGauges, out, a.Payer, a.Provider)
		} else {
			others.add(u, now)
		}
		return true
	})
	others.export(agreementGauges, out, metrics.Other, metrics.Other)
	out.gauge(descAgreements, float64(count))
}

// collectBudgets exports the budgets. Without names, those for single destinations share a label.
func collectBudgets(book *treasury.Book, epoch uint64, names bool, out gaugeSink) {
	var all, others usage
	for g := range book.Budgets {
		switch u := usageOf(g.Spent(epoch), g.Amount); {
		case g.Destination == "":
			all = u
		case names:
			u.export(budgetGauges, out, string(g.Destination))
		default:
			others.add(u, 0)
		}
	}
	all.export(budgetGauges, out, "all")
	others.export(budgetGauges, out, metrics.Other)
}
