package prometheus

const (
	agentJob   = `job="tallyvault-agent"`
	gatewayJob = `job="tallyvault-gateway"`
)

// serviceAlerts returns the alerts about agents and gateways, which have ops addresses of their own.
func serviceAlerts() []alert {
	unsent := gatewayAlert("GatewayCannotSend", "gateway_unsent_readings", "10m",
		"cannot reach the cluster, or must keep its readings for now", "gateway.md#when-readings-are-not-sent")
	// A busy gateway always has some readings under way.
	unsent.expr = `gateway_unsent_readings - gateway_unpriced_readings > 0 unless on (job, instance) increase(gateway_readings_total{stage="accepted"}[5m]) > 0`
	unsent.beside = []input{{`gateway_unpriced_readings{instance="a"}`, "0+0x80"}}

	refused := gatewayAlert("GatewayLosesReadings", "gateway_readings_total", "",
		"has had readings refused, or has dropped them from a full outbox", "gateway.md#monitor-it")
	refused.expr = `sum by (job, instance) (increase(gateway_readings_total{stage=~"refused|dropped"}[30m])) > 0`
	refused.labels = []string{`stage="refused"`}

	return []alert{
		{
			name: "AgentDown", severity: "warning", expr: "up{" + agentJob + "} == 0", wait: "30s",
			summary: "Prometheus cannot reach the oracle agent at {{ $labels.instance }}.", next: "systemctl status tallyvault-agent",
			actor: "the oracle", runbook: "energy-stalled.md#an-oracle-is-silent",
			series: "up", labels: []string{agentJob}, good: "1+0", bad: "0", carry: []string{testedInstance, agentJob},
		},
		{
			name: "GatewayDown", severity: "warning", expr: "up{" + gatewayJob + "} == 0", wait: "30s",
			summary: "Prometheus cannot reach the gateway at {{ $labels.instance }}.", next: "systemctl status tallyvault-gateway",
			actor: "the provider", runbook: "gateway.md#monitor-it",
			series: "up", labels: []string{gatewayJob}, good: "1+0", bad: "0", carry: []string{testedInstance, gatewayJob},
		},
		gatewayAlert("GatewaySourceDown", "gateway_sources_down", "5m",
			"cannot read a broker or URL", "gateway.md#monitor-it"),
		gatewayAlert("GatewayMeterSilent", "gateway_silent_meters", "",
			"has had no value of a meter for two intervals", "gateway.md#monitor-it"),
		unsent,
		refused,
		gatewayAlert("GatewayWaitsForPrices", "gateway_unpriced_readings", "15m",
			"has readings after the end of the price series", "gateway.md#when-readings-wait-for-their-prices"),
		// Some inverters show zero all night.
		gatewayAlert("GatewayHoldsMeter", "gateway_held_meters", "24h",
			"has held the values of a fallen counter for a day", "gateway.md#when-a-counter-falls"),
	}
}

// gatewayAlert returns the alert for a gauge that stays above zero.
func gatewayAlert(name, gauge, wait, trouble, runbook string) alert {
	return alert{
		name: name, severity: "warning", expr: gauge + " > 0", wait: wait,
		summary: "The gateway at {{ $labels.instance }} " + trouble + ".", next: "sudo journalctl -u tallyvault-gateway",
		actor: "the provider", runbook: runbook,
		series: gauge, good: "0+0", bad: "1", carry: []string{testedInstance},
	}
}

// workingGatewaysTest has gateways that can send: one is busy, and one waits only for prices.
const workingGatewaysTest = `  - interval: 1m
    input_series:
      - {series: 'gateway_unsent_readings{instance="busy"}', values: 3+0x60}
      - {series: 'gateway_unpriced_readings{instance="busy"}', values: 0+0x60}
      - {series: 'gateway_readings_total{instance="busy",stage="accepted"}', values: 0+600x60}
      - {series: 'gateway_unsent_readings{instance="waiting"}', values: 2+0x60}
      - {series: 'gateway_unpriced_readings{instance="waiting"}', values: 2+0x60}
    alert_rule_test:
      - {eval_time: 1h, alertname: GatewayCannotSend}
`
