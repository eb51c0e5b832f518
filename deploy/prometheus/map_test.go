package prometheus

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/conditions"
)

// figure is a metric that shows how a condition comes, and the panel that has it.
type figure struct{ metric, panel string }

// allFigures shows the conditions that have no figure of their own.
var allFigures = figure{"tallyvault_condition", "What needs somebody now?"}

// figures are the figures of the other conditions.
var figures = map[string]figure{
	"no_majority":               {"tallyvault_members_working", "How many more nodes may fail?"},
	"one_more_failure_stops_us": {"tallyvault_members_working", "How many more nodes may fail?"},
	"node_silent":               {"tallyvault_members_seen", "Is every node healthy?"},
	"not_final":                 {"tallyvault_checkpoint_timestamp_seconds", "How long do outcomes wait to be final?"},
	"market_stalled":            {"oracle_latency_seconds", "Are readings accepted?"},
	"oracle_silent":             {"oracle_excess_latency_seconds", "How long do the oracles need?"},
	"meter_not_counting":        {"energy_reading_reject_total", "Why do readings not count?"},
	"dispute_overdue":           {"energy_active_disputes_total", "Which disputes are open?"},
	"treasury_stalled":          {"treasury_disbursement_overdue", "How many payments are late?"},
	"disbursement_overdue":      {"treasury_disbursement_overdue", "How many payments are late?"},
	"treasury_without_money":    {"treasury_balance", "How much money does the treasury have?"},
	"vote_lapsing":              {"treasury_disbursement_backlog", "Where do payments wait?"},
	"agreement_near_ceiling":    {"energy_agreement_used_ratio", "Which agreements near their ceiling or end?"},
	"agreement_ending":          {"energy_agreement_end_timestamp_seconds", "Which agreements near their ceiling or end?"},
	"units_waiting":             {"energy_agreement_waiting_amount", "Which agreements near their ceiling or end?"},
	"command_waiting":           {"tallyvault_admin_waiting_commands", "What must the admins sign and wait for?"},
	"budget_exhausted":          {"treasury_budget_spent_ratio", "How much of each budget is spent?"},
	"payout_owed":               {"treasury_owed_amount", "What is owed, and what was debited?"},
	"disk_full":                 {"tallyvault_disk_free_bytes", "Is every node healthy?"},
	"disk_low":                  {"tallyvault_disk_free_bytes", "Is every node healthy?"},
	"snapshot_failing":          {"tallyvault_snapshot_timestamp_seconds", "Is every node healthy?"},
	"clock_off":                 {"tallyvault_clock_error_seconds", "Is every node healthy?"},
	"hostile_member":            {"tallyvault_raft_refused_total", "Does a member misbehave?"},
	"versions_differ":           {"tallyvault_build_info", "Is every node healthy?"},
	"certificate_ending":        {"tallyvault_certificate_end_timestamp_seconds", "Is every node healthy?"},
}

// panel is a panel of the dashboards in deploy/grafana.
type panel struct {
	Title   string
	Links   []struct{ URL string }
	Targets []struct{ Expr string }
	board   string // the title of its dashboard, or "all" if every dashboard has the panel
	text    string // its JSON
}

// panels reads all panels in their order.
func panels(t *testing.T) []panel {
	files, err := filepath.Glob("../grafana/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no dashboards: %v", err)
	}
	var all []panel
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var board struct {
			Title  string
			Panels []json.RawMessage
		}
		if err := json.Unmarshal(text, &board); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		for _, raw := range board.Panels {
			p := panel{text: string(raw)}
			if err := json.Unmarshal(raw, &p); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			p.board = strings.TrimPrefix(board.Title, "Tallyvault: ")
			if i := slices.IndexFunc(all, func(other panel) bool { return other.Title == p.Title }); i >= 0 {
				all[i].board = "all"
			} else {
				all = append(all, p)
			}
		}
	}
	return all
}

// ownMetric matches a series of Tallyvault.
var ownMetric = regexp.MustCompile(`\b(tallyvault|treasury|governance|energy|oracle|receipt|settlement|economics)_\w+`)

// metrics returns the names of the metrics in the panel's queries. A histogram has several series.
func (p panel) metrics() []string {
	var names []string
	for _, target := range p.Targets {
		for _, series := range ownMetric.FindAllString(target.Expr, -1) {
			name := strings.TrimSuffix(series, "_bucket")
			if histogram, is := strings.CutSuffix(name, "_seconds_count"); is {
				name = histogram + "_seconds"
			}
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// runbook returns the page that the panel links to.
func (p panel) runbook() string {
	_, page, _ := strings.Cut(p.Links[0].URL, "}/")
	return page
}

const mapHead = `# Conditions, alerts and dashboards

` + "`tallyvault status`" + ` asks all nodes, and lists the raised conditions that your key
may read, each with the first command to run.

The metric ` + "`tallyvault_condition{condition=\"NAME\"}`" + ` counts the objects with a
condition, and the first panel of every dashboard shows it. Scrape every node if
you can, because only the affected node reports ` + "`certificate_ending`" + `,
` + "`conditions_stale`" + `, ` + "`node_cut_off`" + ` and ` + "`time_doubted`" + `.

[tallyvault.rules.yml](../deploy/prometheus/tallyvault.rules.yml) has an alert
for each condition of the first table: ` + "`no_majority`" + ` becomes ` + "`NoMajority`" + `. Its
other alerts cover unreachable nodes, slow oracles, wrong signatures, receipts
that cannot be proved, agents and gateways. An alert resolves a minute after its
cause ends, so a flapping condition sends one notification. If Prometheus
reaches no node, the alerts of conditions resolve although nothing is fixed, and
` + "`NoNodeAnswers`" + ` fires. See [monitoring](monitoring.md) to set up alerts and
dashboards.

<!-- Generated by: go test ./deploy/prometheus -update -->

## Conditions

"Not for claims" means that the condition skips meters whose readings are paid
through [claims](fund.md). For some causes, ` + "`status`" + ` names
somebody else who can act. The last column links to the runbook, and names a
related metric if a dashboard shows one.

` + mapColumns

const mapColumns = "| condition | raised when | who acts | see |\n|---|---|---|---|\n"

const clientsHead = `
## Conditions of the CLI

The CLI raises these itself, so they have no metric and no alert.

` + mapColumns

// observabilityMap writes the page that leads from a condition to its figure and its runbook. The
// dashboards link to the anchors of the conditions.
func observabilityMap(t *testing.T) string {
	all := panels(t)
	var b strings.Builder
	b.WriteString(mapHead)
	rows := conditions.Rows()
	var names []string
	for i, row := range rows {
		f, own := figures[row.Name]
		shown := ", `" + f.metric + "`"
		if !own {
			f, shown = allFigures, ""
		}
		if i := slices.IndexFunc(all, func(p panel) bool { return p.Title == f.panel }); i < 0 || !slices.Contains(all[i].metrics(), f.metric) {
			t.Errorf("condition %s: no panel %q shows %s", row.Name, f.panel, f.metric)
		}
		// Neighbours that differ only in their names share a line.
		names = append(names, row.Name)
		if i+1 < len(rows) && !own && figures[rows[i+1].Name] == (figure{}) && mapRow(row, "") == mapRow(rows[i+1], "") {
			continue
		}
		b.WriteString(mapRow(row, shown, names...))
		names = nil
	}
	b.WriteString(clientsHead)
	for _, row := range []conditions.Row{conditions.NoAnswer, conditions.NotRead, conditions.ToApprove} {
		b.WriteString(mapRow(row, "", row.Name))
	}
	return b.String()
}

// A panel turns red at the limit of its condition.
func TestLimits(t *testing.T) {
	for title, limits := range map[string][]float64{
		"How long do outcomes wait to be final?": {conditions.FinalityDelay.Seconds()},
		"Is every node healthy?":                 {conditions.LowDisk / 100.0, conditions.FullDisk / 100.0, conditions.ClockTolerance.Seconds()},
	} {
		all := panels(t)
		i := slices.IndexFunc(all, func(p panel) bool { return p.Title == title })
		for _, limit := range limits {
			if i < 0 || !strings.Contains(all[i].text, fmt.Sprintf(`"value": %v,`, limit)) {
				t.Errorf("panel %q has no limit %v: change it in deploy/grafana/generate", title, limit)
			}
		}
	}
}

// panelName matches the question of a panel in a runbook.
var panelName = regexp.MustCompile(`panel "([^"]+)"`)

// A page that is written for a panel is the one to which the panel links.
func TestPagesOfPanels(t *testing.T) {
	pages, err := filepath.Glob("../../runbooks/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no runbooks: %v", err)
	}
	all := panels(t)
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range panelName.FindAllStringSubmatch(string(text), -1) {
			i := slices.IndexFunc(all, func(p panel) bool { return p.Title == name[1] })
			if i < 0 || !strings.HasPrefix(all[i].runbook(), filepath.Base(page)) {
				t.Errorf("%s is about the panel %q, which does not exist or links to another page", page, name[1])
			}
		}
	}
}

// panelRow matches the question in a row of a runbook's table of panels.
var panelRow = regexp.MustCompile(`(?m)^\| "([^"]+)" \|`)

// The three main runbooks list panels that their dashboard has, and name every panel that links to them.
func TestRunbooksNameTheirPanels(t *testing.T) {
	all := panels(t)
	for page, board := range map[string]string{
		"treasury.md":            "treasury",
		"energy-stalled.md":      "energy and other markets",
		"receipts-flatlining.md": "receipts",
	} {
		content, err := os.ReadFile("../../runbooks/" + page)
		if err != nil {
			t.Fatal(err)
		}
		text := string(content)
		rows := panelRow.FindAllStringSubmatch(text, -1)
		if len(rows) == 0 || !strings.Contains(text, `"Tallyvault: `+board+`"`) {
			t.Errorf("%s has no table of the panels of the dashboard %q", page, board)
		}
		for _, row := range rows {
			if !slices.ContainsFunc(all, func(p panel) bool { return p.Title == row[1] && p.board == board }) {
				t.Errorf("%s names the panel %q, which the dashboard %q lacks", page, row[1], board)
			}
		}
		for _, p := range all {
			if strings.HasPrefix(p.runbook(), page) && !strings.Contains(text, `"`+p.Title+`"`) {
				t.Errorf("the panel %q links to %s, which does not name it", p.Title, page)
			}
		}
	}
}

// mapRow returns the line of the conditions with these names. shown follows the link to their runbook.
func mapRow(row conditions.Row, shown string, names ...string) string {
	var anchors []string
	for _, name := range names {
		anchors = append(anchors, fmt.Sprintf("<a id=%q></a>`%s`", name, name))
	}
	return fmt.Sprintf("| %s | %s | %s | %s%s |\n", strings.Join(anchors, ", "), row.Threshold, row.Actor, pageLink(row.Runbook), shown)
}

// pageLink returns a link to a runbook or one of its sections, with the name of the page as its text.
func pageLink(target string) string {
	page, _, _ := strings.Cut(target, ".md")
	return fmt.Sprintf("[%s](%s)", page, target)
}

// Every condition with a figure of its own exists.
func TestFigures(t *testing.T) {
	for name := range figures {
		if !slices.ContainsFunc(conditions.Rows(), func(row conditions.Row) bool { return row.Name == name }) {
			t.Errorf("there is no condition %s", name)
		}
	}
}
