package main

import (
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

func energy() *dashboard.DashboardBuilder {
	byPair := func(figure string) string { return "max by (payer, provider) (energy_agreement_" + figure + ")" }
	none := map[string]dashboard.ValueMappingResult{"0": {Text: new("none")}}
	return withMarkets(newDashboard("energy and other markets", "For providers, oracles and admins: do readings count, and who keeps them from it?",
		panel{
			question: "Are readings accepted?", at: dashboard.GridPos{X: 0, Y: top, W: 12, H: 8},
			reading: "Readings that enough oracles confirmed. A line at zero while meters send means that the market has stalled.",
			runbook: "energy-stalled.md", unit: aMinute,
			queries: []query{{perMinute("oracle_latency_seconds_count{"+oneMarket+"}", "market"), "{{market}}"}},
		}.graph(),
		panel{
			question: "How long do the oracles need?", at: dashboard.GridPos{X: 12, Y: top, W: 12, H: 8},
			reading: "The 95th percentile of the time until a reading has its votes, beyond the time for which agents hold them on purpose. An alert is raised at 10 s, and another one at 30 s.",
			runbook: "energy-stalled.md#readings-wait-for-votes", unit: seconds, limits: []limit{{10, orange}, {30, red}},
			queries: []query{{quantile(0.95, "oracle_excess_latency_seconds_bucket{"+oneMarket+"}", "$__rate_interval", "market, le"), "{{market}}"}},
		}.graph(),
		panel{
			question: "Why do readings not count?", at: dashboard.GridPos{X: 0, Y: top + 8, W: 8, H: 8},
			reading: "Readings that the committee refused or rejected in this period. Those with quorum_failed expired before enough oracles voted.",
			runbook: "energy-stalled.md#a-meter-sends-and-nothing-counts", without: "All readings of this period count.",
			queries: []query{{expr: inPeriod("energy_reading_reject_total{"+oneMarket+"}", "market, reason") + " > 0"}},
		}.table("Readings", true,
			column{field: "market", title: "Market", width: 90}, column{field: "reason", title: "Reason"}, column{field: "A", title: "Readings", width: 90}),
		panel{
			question: "How reliable are the providers?", at: dashboard.GridPos{X: 8, Y: top + 8, W: 8, H: 8},
			reading: "The expected share of successes, and how sure that is after so few events. A node names its providers only if its operator wishes; " +
				"otherwise other is the worst one.",
			runbook: "register.md#how-reliable-is-a-provider",
			queries: []query{{expr: "max by (provider) (energy_reputation_score)"}, {expr: "max by (provider) (energy_reputation_confidence)"}},
		}.table("Score", false,
			column{field: "provider", title: "Provider"}, column{field: "A", title: "Score", unit: share}, column{field: "B", title: "Confidence", unit: share}),
		panel{
			question: "Which disputes are open?", at: dashboard.GridPos{X: 16, Y: top + 8, W: 8, H: 8},
			reading: "Settlements that somebody disputes, and that the admins have not decided. The money is held until then.",
			runbook: "disputes.md#you-decide", unit: number,
			queries: []query{{"max by (market) (energy_active_disputes_total{" + oneMarket + "})", "{{market}}"}},
		}.graph(),
		panel{
			question: "Does somebody forge commands?", at: dashboard.GridPos{X: 0, Y: top + 16, W: 12, H: 7},
			reading: "Commands with a wrong signature or key, at all scraped nodes. An alert is raised at one a minute, and another one at ten.",
			runbook: "refusals.md#signatureinvalid", unit: aMinute, limits: []limit{{1, orange}, {10, red}},
			queries: []query{{"60 * sum by (reason) (rate(energy_signature_failure_total[$__rate_interval]))", "{{reason}}"}},
		}.graph(),
		panel{
			question: "What do the nodes refuse at once?", at: dashboard.GridPos{X: 12, Y: top + 16, W: 12, H: 7},
			reading: "Commands of this period that were refused before the log, at all scraped nodes. Anybody can send them, and they change nothing.",
			runbook: "refusals.md", without: "No command was refused before the log.",
			queries: []query{{expr: "round(sum by (code) (increase(tallyvault_door_refusals_total[$__range]))) > 0"}},
		}.table("Commands", true, column{field: "code", title: "Code"}, column{field: "A", title: "Commands", width: 110}),
		panel{
			question: "Which agreements near their ceiling or end?", at: dashboard.GridPos{X: 0, Y: top + 23, W: 24, H: 8},
			reading: "Amounts are in minor units. Units above a ceiling wait, and those after the end are never paid. Without names, other has the sums, " +
				"the highest share and the next end.",
			runbook: "alarms.md#an-agreement-nears-its-ceiling-or-its-end",
			queries: []query{
				{expr: byPair("used_ratio")},
				{expr: byPair("used_amount")},
				{expr: byPair("ceiling_amount")},
				{expr: byPair("waiting_amount")},
				{expr: "1000 * " + byPair("end_timestamp_seconds")},
			},
		}.table("Share", true, column{field: "payer", title: "Payer"}, column{field: "provider", title: "Provider"},
			column{field: "A", title: "Share", unit: share, limits: []limit{{0.8, orange}, {1, red}}}, column{field: "B", title: "Used", unit: whole},
			column{field: "C", title: "Ceiling", unit: whole, texts: none}, column{field: "D", title: "Waiting", unit: whole, limits: []limit{{1, orange}}},
			column{field: "E", title: "Ends", unit: fromNow, texts: none}),
		panel{
			question: "How many providers can send readings?", at: dashboard.GridPos{X: 0, Y: top + 31, W: 24, H: 7},
			reading: "Only active providers can, in all markets together. An inactive one has no valid key left, and needs a new one from the admins. " +
				"A suspended one needs their readmission.",
			runbook: "register.md#review-providers-and-oracles", unit: number,
			queries: []query{{"max by (status) (energy_provider_total)", "{{status}}"}},
		}.graph(),
	))
}
