package prometheus

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/transport/conditions"
)

// alert is a rule, with a series that raises it.
type alert struct {
	name, severity string
	expr           string
	wait           string // how long the expression must be true, or ""
	summary, next  string
	actor          string // who can act
	runbook        string

	series string   // the name of a series
	labels []string // of the series
	bad    string   // its values while the alert must fire, after ten good ones
	good   string   // its first value, with the step to the next one
	carry  []string // labels of the series that the alert has too
	absent bool     // whether it also fires if there is no such series
	beside []input  // other series that the expression needs
}

// input is a series with its values, for promtool.
type input struct{ series, values string }

// isolated selects the nodes that know of no commits, while a quorum does. They cannot tell that from an outage.
const isolated = "tallyvault_commits == 0 and on (job) sum by (job) (tallyvault_commits) >= max by (job) (tallyvault_members_needed)"

// isolatedTest has an isolated node for ten minutes, and then an outage that one node denies.
const isolatedTest = `  - interval: 1m
    input_series:
      - {series: 'tallyvault_condition{instance="a",condition="no_majority"}', values: 1+0x20}
      - {series: 'tallyvault_commits{instance="a"}', values: 0+0x20}
      - {series: 'tallyvault_commits{instance="b"}', values: 1+0x9 0+0x10}
      - {series: 'tallyvault_commits{instance="c"}', values: 1+0x20}
      - {series: 'tallyvault_members_needed{instance="a"}', values: 2+0x20}
    alert_rule_test:
      - {eval_time: 9m, alertname: NoMajority}
`

// testedNode is the label of a condition of one node in the tests of the rules.
const testedNode = `node="node-b"`

// testedInstance is the label that Prometheus gives to every series of a node.
const testedInstance = `instance="a"`

// fillIn matches a word that the reader of a command must replace, such as OBJECT or DIR.
var fillIn = regexp.MustCompile(`\b[A-Z]{2,}\b`)

// firstStep returns the command for the reader of an alert. Metrics name no payer, meter or payment. So
// where a command needs a name, status comes first: it names every object, with its command.
func firstStep(command string) string {
	if fillIn.MatchString(command) {
		return "tallyvault status"
	}
	return command
}

// alerts returns one alert for each condition, and those about figures that are no condition.
func alerts() []alert {
	var all []alert
	for _, row := range conditions.Rows() {
		name, severity := `condition="`+row.Name+`"`, `severity="`+row.Severity+`"`
		a := alert{
			name: alertName(row.Name), severity: row.Severity, expr: "max by (condition) (tallyvault_condition{" + name + "}) > 0",
			summary: row.Question + " " + upperFirst(row.Threshold) + ".", next: firstStep(row.Command), actor: row.Actor, runbook: row.Runbook,
			series: "tallyvault_condition", labels: []string{name, severity}, good: "0+0", bad: "1", carry: []string{name},
		}
		if row.Name == "no_majority" || row.Name == "not_final" {
			a.expr = strings.Replace(a.expr, "})", "} unless on (instance) ("+isolated+"))", 1)
		}
		if row.OfNode() {
			a.expr, a.summary = strings.Replace(a.expr, "(condition)", "(condition, node)", 1), "{{ $labels.node }}: "+a.summary
			a.labels, a.carry = append(a.labels, testedNode), append(a.carry, testedNode)
		}
		all = append(all, a)
	}
	return slices.Concat(all, []alert{
		{
			name: "NoNodeAnswers", severity: "critical", expr: `(sum(up{job="tallyvault"}) or vector(0)) == 0`, wait: "15s",
			summary: "Prometheus reaches no node. Alerts about conditions resolve, although nothing is fixed.",
			next:    "sudo tallyvault node doctor --config /etc/tallyvault/node.yaml", actor: "the operators", runbook: "node-down.md",
			series: "up", labels: []string{`job="tallyvault"`}, good: "1+0", bad: "0", absent: true,
		},
		{
			name: "NodeDown", severity: "warning", expr: `up{job="tallyvault"} == 0`, wait: "30s",
			summary: "Prometheus cannot reach {{ $labels.instance }}.", next: "tallyvault status", actor: "the operators", runbook: "node-down.md",
			series: "up", labels: []string{`job="tallyvault"`}, good: "1+0", bad: "0", carry: []string{testedInstance, `job="tallyvault"`},
		},
		latency("OracleSlow", "warning", 10),
		latency("OracleVerySlow", "critical", 30),
		signatures("SignatureFailures", "warning", 1),
		signatures("ManySignatureFailures", "critical", 10),
		{
			name: "ReceiptsInvalid", severity: "critical",
			expr:    "sum by (instance, market) (increase(receipt_validation_errors_total[15m])) > 0.001 * sum by (instance, market) (increase(receipt_emitted_total[15m]))",
			summary: "{{ $labels.instance }} cannot prove more than 0.1 % of its receipts in market {{ $labels.market }}.",
			next:    "sudo tallyvault audit --genesis /etc/tallyvault/genesis.json --journal /var/lib/tallyvault/journal", actor: "its operator", runbook: "receipts-flatlining.md#receipts-do-not-verify",
			series: "receipt_validation_errors_total", labels: []string{`market="energy"`, `reason="proof"`}, good: "0+0", bad: "5", carry: []string{testedInstance, `market="energy"`},
			beside: []input{{`receipt_emitted_total{instance="a",market="energy"}`, "0+100x60"}},
		},
	}, serviceAlerts())
}

// latency returns an alert about the time that oracles need, beyond that for which the market lets agents hold
// their votes. Half of the readings in its test take a minute.
func latency(name, severity string, seconds int) alert {
	return alert{
		name: name, severity: severity,
		expr:    fmt.Sprintf("max by (market) (histogram_quantile(0.95, sum by (instance, market, le) (rate(oracle_excess_latency_seconds_bucket[5m])))) > %d", seconds),
		summary: fmt.Sprintf("The 95th percentile of the time to a quorum in market {{ $labels.market }} is more than %d s above the time for which agents hold votes.", seconds),
		next:    "tallyvault reading list --status open", actor: "the oracles", runbook: "energy-stalled.md",
		series: "oracle_excess_latency_seconds_bucket", labels: []string{`market="energy"`, `le="60"`}, good: "0+0", bad: "10", carry: []string{`market="energy"`},
	}
}

// signatures returns an alert about refused signatures. Each node counts those that it refused.
func signatures(name, severity string, aMinute int) alert {
	return alert{
		name: name, severity: severity, expr: fmt.Sprintf("sum(increase(energy_signature_failure_total[5m])) > %d", 5*aMinute),
		summary: fmt.Sprintf("More than %d commands a minute have a wrong signature or key.", aMinute), next: "tallyvault status", actor: "the operators", runbook: "refusals.md#signatureinvalid",
		series: "energy_signature_failure_total", labels: []string{`provider="other"`, `reason="signature"`}, good: "0+0", bad: "100",
	}
}

// alertName writes the name of a condition as Prometheus does: no_majority becomes NoMajority.
func alertName(condition string) string {
	parts := strings.Split(condition, "_")
	for i := range parts {
		parts[i] = upperFirst(parts[i])
	}
	return strings.Join(parts, "")
}

func upperFirst(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// rules writes the alerts as a file of rules.
func rules() string {
	var b strings.Builder
	b.WriteString("# Made by \"go test ./deploy/prometheus -update\". Prometheus 2.42 or newer reads it.\ngroups:\n  - name: tallyvault\n    rules:\n")
	for _, a := range alerts() {
		fmt.Fprintf(&b, "      - alert: %s\n        expr: %q\n", a.name, a.expr)
		if a.wait != "" {
			fmt.Fprintf(&b, "        for: %s\n", a.wait)
		}
		fmt.Fprintf(&b, "        keep_firing_for: 1m\n        labels: {severity: %s}\n        annotations:\n          summary: %q\n          who_can_act: %q\n          next_step: %q\n          runbook: %q\n",
			a.severity, a.summary, a.actor, a.next, "runbooks/"+a.runbook)
	}
	b.WriteString("      # Always fires: if it does not reach you, no alert does.\n      - alert: Watchdog\n        expr: vector(1)\n        labels: {severity: none}\n        annotations: {summary: Alerts arrive.}\n")
	return b.String()
}

// ruleTests writes a test for promtool: ten minutes are good, ten and those of the wait are bad, and then all is good again.
func ruleTests() string {
	var b strings.Builder
	b.WriteString("rule_files: [tallyvault.rules.yml]\nevaluation_interval: 1m\ntests:\n")
	for _, a := range alerts() {
		labels := append([]string{testedInstance}, a.labels...)
		fmt.Fprintf(&b, "  - interval: 1m\n    input_series:\n      - {series: %q, values: %q}\n", a.series+"{"+strings.Join(labels, ",")+"}", a.values())
		if strings.HasSuffix(a.series, "_bucket") {
			labels[2] = `le="+Inf"`
			fmt.Fprintf(&b, "      - {series: %q, values: %q}\n", a.series+"{"+strings.Join(labels, ",")+"}", a.values())
			labels[2] = `le="1"`
			fmt.Fprintf(&b, "      - {series: %q, values: \"0+0x60\"}\n", a.series+"{"+strings.Join(labels, ",")+"}")
		}
		for _, other := range a.beside {
			fmt.Fprintf(&b, "      - {series: %q, values: %q}\n", other.series, other.values)
		}
		fmt.Fprintf(&b, "    alert_rule_test:\n      - {eval_time: 9m, alertname: %s}\n%s      - {eval_time: %dm, alertname: %s}\n", a.name, a.fires(), 55+a.waitMinutes(), a.name)
		if a.name == "NoMajority" {
			b.WriteString(isolatedTest + a.fires())
		}
		if a.absent {
			fmt.Fprintf(&b, "  - interval: 1m\n    alert_rule_test:\n%s", a.fires())
		}
	}
	return b.String() + workingGatewaysTest
}

// waitMinutes returns the whole minutes of the alert's wait.
func (a alert) waitMinutes() int {
	wait, _ := time.ParseDuration(a.wait) // 0 without one; promtool refuses a malformed one
	return int(wait.Minutes())
}

// fires writes the expectation that the alert fires five minutes after its wait, with the labels of its series.
func (a alert) fires() string {
	labels, summary := "severity: "+a.severity, a.summary
	for _, l := range a.carry {
		key, value, _ := strings.Cut(l, "=")
		labels += ", " + key + ": " + value
		summary = strings.ReplaceAll(summary, "{{ $labels."+key+" }}", strings.Trim(value, `"`))
	}
	return fmt.Sprintf("      - eval_time: %dm\n        alertname: %s\n        exp_alerts:\n          - exp_labels: {%s}\n            exp_annotations: {summary: %q, who_can_act: %q, next_step: %q, runbook: %q}\n",
		15+a.waitMinutes(), a.name, labels, summary, a.actor, a.next, "runbooks/"+a.runbook)
}

// values returns the good, the bad and again the good values. A counter stays where it is instead.
func (a alert) values() string {
	if strings.HasSuffix(a.series, "_total") || strings.HasSuffix(a.series, "_bucket") {
		return fmt.Sprintf("%sx9 %s+%sx9 %s0+0x40", a.good, a.bad, a.bad, a.bad)
	}
	return fmt.Sprintf("%sx9 %s+0x%d %sx40", a.good, a.bad, 9+a.waitMinutes(), a.good)
}
