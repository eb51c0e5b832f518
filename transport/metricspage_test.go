//go:build system

package transport_test

import (
	"fmt"
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"
)

const metricsIntroduction = `# Metrics
A node serves these Prometheus metrics at the endpoint ` + "`/metrics`" + ` on its ops address, and an oracle agent on its own. ` + "`go test -tags system ./transport -run ThreeNodes -update`" + ` makes this
page from a running committee, and fails if a metric is missing here or there. ` + "`/v1/node-report`" + ` names those that a running node lacks.

- **Markets, treasury, receipts and economics** describe the committee and are equal on all nodes that are up to date. If you scrape several nodes, use
  ` + "`max without (instance)`" + `. Only if the meaning names this node, each node counts its own events: use ` + "`sum`" + `.
- **Counters** begin at 0 when a node starts, with every value that their labels can have. Use ` + "`increase()`" + `. Entries that a node replays or catches up with do not count.
- **Gauges** of the committee come from its state and its receipts, so a restart changes none.
- The label ` + "`provider`" + ` is ` + "`other`" + ` unless the node runs with ` + "`--provider-metrics`" + `. Some names begin with energy although the metric covers all markets.
- **Agreements and budgets** follow the same flag. With it, the first 256 agreements by payer and provider, and all budgets, have their own labels, and whoever
  can scrape the node reads their amounts. All others share the label ` + "`other`" + `.

[observability_map.md](../runbooks/observability_map.md) leads from a question to its metric.
`

// sections of the page, with the beginnings of their metrics' names. The first match counts.
var sections = []struct {
	title, note string
	prefixes    []string
}{
	{"Oracle agent", "", []string{"oracle_agent_"}},
	{"Markets", "", []string{"energy_", "oracle_"}},
	{"Receipts and audits", "", []string{"receipt_", "settlement_"}},
	{"Treasury", "", []string{"treasury_", "governance_"}},
	{"Economics", "", []string{"economics_"}},
	{"API", "", []string{"tallyvault_http_", "tallyvault_event_", "tallyvault_door_"}},
	{"Node and committee", "", []string{"tallyvault_"}},
	{"Raft library", "Durations are in milliseconds. A series with an empty label only marks the beginning at 0.\n\n", []string{"raft_"}},
	{"Go runtime and process", "", []string{""}},
}

// units have the ends of names that state a unit.
var units = []struct{ end, unit string }{
	{"_timestamp_seconds", "unix seconds"},
	{"_seconds", "seconds"},
	{"_seconds_total", "seconds"},
	{"_bytes", "bytes"},
	{"_bytes_total", "bytes"},
	{"_ms", "milliseconds"},
	{"_amount", "minor units"},
	{"_block", "minor units"},
	{"treasury_balance", "minor units"},
	{"kwh_traded_total", "unit of the market"},
}

// metricsPage lists metrics by section and name.
func metricsPage(families []*dto.MetricFamily) string {
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	tables := make([]strings.Builder, len(sections))
	for _, f := range families {
		section := 0
		for !slices.ContainsFunc(sections[section].prefixes, func(p string) bool { return strings.HasPrefix(f.GetName(), p) }) {
			section++
		}
		unit := ""
		for _, u := range units {
			if unit == "" && strings.HasSuffix(f.GetName(), u.end) {
				unit = u.unit
			}
		}
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, "`"+l.GetName()+"`")
		}
		fmt.Fprintf(&tables[section], "| `%s` | %s | %s | %s | %s |\n",
			f.GetName(), strings.ToLower(f.GetType().String()), unit, strings.Join(labels, ", "), strings.ReplaceAll(f.GetHelp(), "|", "\\|"))
	}
	var page strings.Builder
	page.WriteString(metricsIntroduction)
	for i, s := range sections {
		fmt.Fprintf(&page, "\n## %s\n%s| name | type | unit | labels | meaning |\n|---|---|---|---|---|\n%s", s.title, s.note, tables[i].String())
	}
	return page.String()
}
