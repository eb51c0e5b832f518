package main

import (
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

func economics() *dashboard.DashboardBuilder {
	epoch := func(x uint32, question, reading, gauge string) panel {
		return panel{
			question: question, reading: reading + " It starts again at zero with each epoch.", at: dashboard.GridPos{X: x, Y: top, W: 8, H: 7},
			runbook: "markets.md", unit: whole, queries: []query{{"max(" + gauge + ")", "this epoch"}},
		}
	}
	return withMarkets(newDashboard("economics", "For the fund's board and the providers: what was delivered, and what did it cost?",
		epoch(0, "How much is paid for deliveries?", "The gross amount of the settlements, in minor units.", "economics_epoch_tx_volume_block").graph(),
		epoch(8, "How much does the treasury earn?", "The fees that the treasury received, in minor units.", "economics_epoch_treasury_inflow_block").graph(),
		epoch(16, "How many settlements are there?", "Settlements of all markets.", "economics_epoch_tx_count").graph(),
		panel{
			question: "What was delivered?", at: dashboard.GridPos{X: 0, Y: top + 7, W: 12, H: 8},
			reading: "Paid quantities of this period, each in the unit of the market's price, such as kWh. Held settlements wait for the end of their dispute window.",
			runbook: "markets.md",
			queries: []query{
				{expr: "sum by (market) (max without (instance) (increase(energy_kwh_traded_total{" + oneMarket + "}[$__range])))"},
				{expr: inPeriod("energy_settlements_total{"+oneMarket+"}", "market")},
				{expr: "max by (market) (energy_pending_credits_total{" + oneMarket + "})"},
			},
		}.table("Market", false,
			column{field: "market", title: "Market"}, column{field: "A", title: "Quantity", unit: whole},
			column{field: "B", title: "Settlements"}, column{field: "C", title: "Held now"}),
		panel{
			question: "Who delivered?", at: dashboard.GridPos{X: 12, Y: top + 7, W: 12, H: 8},
			reading: "Settlements of this period. A node names its providers only if its operator wishes; otherwise they share the name other.",
			runbook: "register.md#review-providers-and-oracles", queries: []query{{expr: inPeriod("energy_settlements_total{"+oneMarket+"}", "provider, market")}},
		}.table("Settlements", true,
			column{field: "provider", title: "Provider"}, column{field: "market", title: "Market"}, column{field: "A", title: "Settlements"}),
		panel{
			question: "How long does a provider wait for a settlement?", at: dashboard.GridPos{X: 0, Y: top + 15, W: 24, H: 7},
			reading: "The median time from measurement to settlement. Meters that send late and markets that settle once a day make it longer.",
			runbook: "energy-stalled.md", unit: millis,
			queries: []query{{quantile(0.5, "energy_provider_fulfillment_ms_bucket{"+oneMarket+"}", "$__rate_interval", "market, le"), "{{market}}"}},
		}.graph(),
		panel{
			question: "How much of the meters' capacity is used?", at: dashboard.GridPos{X: 0, Y: top + 22, W: 12, H: 7},
			reading: "Units settled in the last whole epoch with a settlement, as a share of the most that their meters could register.",
			runbook: "markets.md#may-a-market-go-live", unit: share,
			queries: []query{{"max by (market) (economics_prev_market_metrics_utilization_ppm{" + oneMarket + "}) / 1e6", "{{market}}"}},
		}.graph(),
		panel{
			question: "What part of the price do providers keep?", at: dashboard.GridPos{X: 12, Y: top + 22, W: 12, H: 7},
			reading: "Of the last whole epoch with a settlement, after fees, refunds and fines. A dispute of an earlier settlement can take it below zero.",
			runbook: "markets.md#may-a-market-go-live", unit: share,
			queries: []query{{"max by (market) (economics_prev_market_metrics_provider_margin_ppm{" + oneMarket + "}) / 1e6", "{{market}}"}},
		}.graph(),
	))
}
