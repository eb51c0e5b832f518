package main

import (
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

func receipts() *dashboard.DashboardBuilder {
	return withMarkets(newDashboard("receipts", "For auditors and everybody who relies on a receipt: is every decision proved?",
		panel{
			question: "Are receipts flowing?", at: dashboard.GridPos{X: 0, Y: top, W: 12, H: 8},
			reading: "Receipts of closed readings, settlements and releases. Those of no market concern the treasury and the committee.",
			runbook: "receipts-flatlining.md", unit: aMinute,
			queries: []query{{perMinute("receipt_emitted_total{"+oneMarket+"}", "market"), "{{market}}"}},
		}.graph(),
		panel{
			question: "How many readings have no receipt yet?", at: dashboard.GridPos{X: 12, Y: top, W: 12, H: 8},
			reading: "Accepted readings that are not closed. The number rises while oracles are not voting, and falls when they have voted.",
			runbook: "receipts-flatlining.md#clear-a-backlog", unit: number,
			queries: []query{{"max by (market) (receipt_pending_depth{" + oneMarket + "})", "{{market}}"}},
		}.graph(),
		panel{
			question: "How many records are not final?", at: dashboard.GridPos{X: 0, Y: top + 8, W: 12, H: 8},
			reading: "Records that a node has applied and that no checkpoint covers. Their receipts come with the next checkpoint, normally within seconds.",
			runbook: "node-down.md#checkpoints-are-not-cosigned", unit: number,
			queries: []query{{"max by (instance) (tallyvault_final_lag_leaves)", "{{instance}}"}},
		}.graph(),
		panel{
			question: "How many receipts cannot be proved?", at: dashboard.GridPos{X: 12, Y: top + 8, W: 6, H: 8},
			reading: "Requests in this period for a receipt that a node could not prove from its journal. Each one means a corrupt journal.",
			runbook: "receipts-flatlining.md#receipts-do-not-verify", limits: []limit{{1, red}},
			queries: []query{{"round(sum(increase(receipt_validation_errors_total{" + oneMarket + "}[$__range])))", "not proved"}},
		}.figure(),
		panel{
			question: "Do the books balance?", at: dashboard.GridPos{X: 18, Y: top + 8, W: 6, H: 8},
			reading: "Audits of the whole ledger in this period in which debits and credits differed. The nodes then sign nothing more.",
			runbook: "alarms.md", limits: []limit{{1, red}},
			queries: []query{{"round(sum(increase(settlement_audit_conservation_failures_total[$__range])))", "failed audits"}},
		}.figure(),
	))
}
