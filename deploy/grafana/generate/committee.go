package main

import (
	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// top is the height of the panels about the committee.
const top = 8

// newDashboard returns a dashboard with the panels about the committee, and those given.
func newDashboard(title, about string, panels ...cog.Builder[dashboard.Panel]) *dashboard.DashboardBuilder {
	d := dashboard.NewDashboardBuilder("Tallyvault: "+title).Description(about).Tags([]string{"tallyvault"}).
		Time("now-6h", "now").Refresh("30s").Tooltip(dashboard.DashboardCursorSyncCrosshair).
		Link(built[dashboard.DashboardLink]{part: dashboard.DashboardLink{
			Title: "Tallyvault", Type: dashboard.DashboardLinkTypeDashboards, Tags: []string{"tallyvault"}, KeepTime: true,
		}}).
		WithVariable(dashboard.NewDatasourceVariableBuilder(source).Label("Prometheus").Type("prometheus")).
		WithVariable(dashboard.NewTextBoxVariableBuilder(books).Label("Runbooks").Description("Where the runbooks are.").
			Hide(dashboard.VariableHideHideVariable).
			DefaultValue(dashboard.StringOrMap{String: cog.ToPtr("https://github.com/tallyvault/tallyvault/blob/main/runbooks")}))
	for i, p := range append([]cog.Builder[dashboard.Panel]{conditions(), spareNodes(), waiting(), nodes()}, panels...) {
		part, err := p.Build()
		part.Id = cog.ToPtr(uint32(i + 1))
		d.WithPanel(built[dashboard.Panel]{part, err})
	}
	return d
}

// withMarkets adds a choice of markets.
func withMarkets(d *dashboard.DashboardBuilder) *dashboard.DashboardBuilder {
	all := dashboard.VariableOption{
		Selected: cog.ToPtr(true), Text: dashboard.StringOrArrayOfString{ArrayOfString: []string{"All"}},
		Value: dashboard.StringOrArrayOfString{ArrayOfString: []string{"$__all"}},
	}
	return d.WithVariable(dashboard.NewQueryVariableBuilder("market").Label("Market").
		Query(dashboard.StringOrMap{String: cog.ToPtr("label_values(receipt_pending_depth, market)")}).
		Datasource(common.DataSourceRef{Type: cog.ToPtr("prometheus"), Uid: cog.ToPtr("${" + source + "}")}).
		Refresh(dashboard.VariableRefreshOnDashboardLoad).Sort(dashboard.VariableSortAlphabeticalAsc).
		Multi(true).IncludeAll(true).AllValue(".*").Current(all))
}

func conditions() cog.Builder[dashboard.Panel] {
	details := runbook("Who can act, and how", "observability_map.md#${__value.raw}")
	return panel{
		question: "What needs somebody now?", at: dashboard.GridPos{X: 0, Y: 0, W: 8, H: top},
		reading: "Conditions that are raised now, and the number of meters, payers, nodes and so on that have each. Click on one to see who can act. " +
			"`tallyvault status` names them all.",
		runbook: "observability_map.md", without: "No node is reachable.",
		queries: []query{{expr: `max by (condition, severity) (sum by (instance, condition, severity) (tallyvault_condition)) > 0 or on () label_replace(max(tallyvault_condition) == 0, "condition", "nothing", "", "")`}},
	}.table("Severity", false,
		column{field: "severity", title: "Severity", width: 90, texts: map[string]dashboard.ValueMappingResult{"critical": text("critical", red), "warning": text("warning", orange)}},
		column{field: "condition", title: "Condition", link: &details},
		column{field: "A", title: "Objects", width: 80},
	)
}

func spareNodes() cog.Builder[dashboard.Panel] {
	return panel{
		question: "How many more nodes may fail?", at: dashboard.GridPos{X: 8, Y: 0, W: 4, H: top / 2},
		reading: "Only nodes that are ready and reach each other count. Below zero, too few do.",
		runbook: "node-down.md", without: "unknown", limits: []limit{{below, red}, {0, orange}, {1, green}},
		queries: []query{{expr: "max(tallyvault_members_working - tallyvault_members_needed)", name: "nodes"}},
	}.figure()
}

func waiting() cog.Builder[dashboard.Panel] {
	return panel{
		question: "How long do outcomes wait to be final?", at: dashboard.GridPos{X: 8, Y: top / 2, W: 4, H: top / 2},
		reading: "The age of the newest checkpoint while commands or receipts wait for the next one. A few seconds are normal.",
		runbook: "node-down.md#checkpoints-are-not-cosigned", unit: seconds, without: "unknown", limits: []limit{{4, red}},
		queries: []query{{expr: "clamp_min(time() - max(tallyvault_checkpoint_timestamp_seconds), 0) * (min(tallyvault_final_lag_leaves) > bool 0)", name: "age"}},
	}.figure()
}

func nodes() cog.Builder[dashboard.Panel] {
	yes := map[string]dashboard.ValueMappingResult{"0": text("no", red), "1": text("yes", green)}
	of := func(expr string) query { return query{expr: "max by (instance) (" + expr + ")"} }
	return panel{
		question: "Is every node healthy?", at: dashboard.GridPos{X: 12, Y: 0, W: 12, H: top},
		reading: "The nodes that this Prometheus scraped in this period. One is enough to see all conditions. The clock's error is its difference from the committee's time.",
		runbook: "node-down.md",
		queries: []query{
			of("tallyvault_ready or 0 * last_over_time(tallyvault_ready[$__range])"), of("tallyvault_members_seen"), of("tallyvault_disk_free_bytes / tallyvault_disk_size_bytes"), of("tallyvault_clock_error_seconds"),
			of("1000 * tallyvault_snapshot_timestamp_seconds"), of("1000 * tallyvault_certificate_end_timestamp_seconds"),
			{expr: "max by (instance, version) (tallyvault_build_info)"},
		},
	}.table("Node", false,
		column{field: "instance", title: "Node"},
		column{field: "A", title: "Ready", texts: yes, width: 65},
		column{field: "B", title: "Nodes seen", width: 90},
		column{field: "C", title: "Disk free", unit: share, limits: []limit{{below, red}, {0.05, orange}, {0.15, green}}, width: 80},
		column{field: "D", title: "Clock error", unit: seconds, limits: []limit{{below, orange}, {-5, green}, {5, orange}}, width: 95},
		column{field: "E", title: "Snapshot", unit: fromNow, texts: map[string]dashboard.ValueMappingResult{"0": text("none yet", "text")}},
		column{field: "F", title: "Certificate ends", unit: fromNow, texts: map[string]dashboard.ValueMappingResult{"0": text("never", "text")}},
		column{field: "version", title: "Version"},
	)
}

func misconduct(at dashboard.GridPos) cog.Builder[dashboard.Panel] {
	const refused = `increase(tallyvault_raft_refused_total{misconduct="true"}[$__range])`
	return panel{
		question: "Does a member misbehave?", at: at,
		reading: "Messages and entries in this period that no honest node sends, and the number of scraped nodes that got them. A single node may be Byzantine; if f+1 name the same member, it is proven.",
		runbook: "alarms.md#a-hostile-member",
		queries: []query{{expr: "round(sum by (node) (" + refused + "))"}, {expr: "sum by (node) (" + refused + " > bool 0)"}},
	}.table("Messages", true, column{field: "node", title: "Member"},
		column{field: "A", title: "Messages", limits: []limit{{1, red}}}, column{field: "B", title: "Reported by nodes", limits: []limit{{1, orange}, {2, red}}})
}
