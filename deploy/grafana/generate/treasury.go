package main

import (
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

func treasury() *dashboard.DashboardBuilder {
	return newDashboard("treasury", "For admins and payees: is there money, are approved payments made, and are all nodes honest?",
		panel{
			question: "How much money does the treasury have?", at: dashboard.GridPos{X: 0, Y: top, W: 10, H: 8},
			reading: "The available balance in minor units of each asset. Money that is promised to others is not in it.",
			runbook: "treasury.md#it-is-stuck", unit: whole,
			queries: []query{{"max by (asset) (treasury_balance)", "{{asset}}"}},
		}.graph(),
		panel{
			question: "Where do payments wait?", at: dashboard.GridPos{X: 10, Y: top, W: 10, H: 8},
			reading: "Payments that have not ended, by status. A vote needs people, a time lock expires automatically, and an executed payment can still be rolled back.",
			runbook: "treasury.md#it-waits", unit: number,
			queries: []query{{"max by (status) (treasury_disbursement_backlog)", "{{status}}"}},
		}.graph(),
		panel{
			question: "How many payments are late?", at: dashboard.GridPos{X: 20, Y: top, W: 4, H: 4},
			reading: "Payments that were due by time and are not executed. If it stays above zero, the treasury is stuck.",
			runbook: "treasury.md#it-is-stuck", limits: []limit{{1, red}},
			queries: []query{{"max(treasury_disbursement_overdue)", "late"}},
		}.figure(),
		panel{
			question: "How long does a payment take?", at: dashboard.GridPos{X: 20, Y: top + 4, W: 4, H: 4},
			reading: "The median time from approval to execution in this period. The time lock is a part of it.",
			runbook: "treasury.md#it-waits", unit: seconds, without: "no payment",
			queries: []query{{quantile(0.5, "treasury_disbursement_lag_seconds_bucket", "$__range", "le"), "median"}},
		}.figure(),
		panel{
			question: "What became of the payments?", at: dashboard.GridPos{X: 0, Y: top + 8, W: 12, H: 8},
			reading: "Payments that reached each status in this period.",
			runbook: "treasury.md", queries: []query{{expr: inPeriod("governance_disbursements_total", "status")}},
		}.table("Payments", true, column{field: "status", title: "Status"}, column{field: "A", title: "Payments"}),
		panel{
			question: "Why did payments fail?", at: dashboard.GridPos{X: 12, Y: top + 8, W: 12, H: 8},
			reading: "Failed attempts to execute a payment in this period, by reason. A payment without money is tried again until it expires.",
			runbook: "treasury.md#it-is-stuck", queries: []query{{expr: inPeriod("treasury_execution_errors_total", "reason")}},
		}.table("Attempts", true, column{field: "reason", title: "Reason"}, column{field: "A", title: "Attempts", limits: []limit{{1, orange}}}),
		panel{
			question: "How much of each budget is spent?", at: dashboard.GridPos{X: 0, Y: top + 16, W: 8, H: 8},
			reading: "The spent share in the present period of each budget. A payment that does not fit waits. Without names, other is the fullest budget for one destination.",
			runbook: "alarms.md#a-payment-waits-for-a-budget", unit: share, limits: []limit{{1, red}},
			queries: []query{{"max by (destination) (treasury_budget_spent_ratio)", "{{destination}}"}},
		}.graph(),
		panel{
			question: "What is owed, and what was debited?", at: dashboard.GridPos{X: 8, Y: top + 16, W: 8, H: 8},
			reading: "Lost payouts and debits that wait for money, the part that the treasury sets aside, and all debits that it has paid, in minor units.",
			runbook: "recover-committee.md#a-lost-payout-is-owed", unit: whole,
			queries: []query{{"max(treasury_owed_amount)", "owed"}, {"max(treasury_set_aside_amount)", "set aside"}, {"max(treasury_debited_amount)", "debited"}},
		}.graph(),
		panel{
			question: "What must the admins sign and wait for?", at: dashboard.GridPos{X: 16, Y: top + 16, W: 8, H: 8},
			reading: "Any admin can veto a command that waits for the delay. Protocol version 1 has no delay, and keeps the threshold of the genesis.",
			runbook: "alarms.md#a-command-waits-for-the-delay", unit: number,
			queries: []query{
				{"max(tallyvault_admin_waiting_commands)", "commands wait"},
				{"max(tallyvault_admin_delay_seconds) / 3600", "hours of delay"},
				{"max(tallyvault_admin_threshold)", "must sign"},
				{"max(tallyvault_admins)", "admins"},
				{"max(tallyvault_rules)", "rules"},
			},
		}.figure(),
		misconduct(dashboard.GridPos{X: 0, Y: top + 24, W: 24, H: 8}),
	)
}
