//go:build system

package scripts

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

var inProduction = flag.Bool("production", false, "run a committee with the settings of production, for about four minutes")

// TestProduction runs a committee as the runbooks describe it, with no flag or variable that a test would prefer. It is
// silent while all is well, and both Prometheus and watch report each part that stops.
func TestProduction(t *testing.T) {
	if !*inProduction {
		t.Skip("only with -production: make gate STEPS=production")
	}
	p := startProduction(t)

	// The agents vote once a minute. A reading must have waited for longer than a market without batches allows.
	const held = `(oracle_latency_seconds_count - on (instance, market) oracle_latency_seconds_bucket{le=~"10(.0)?"} > 0)`
	p.awaitQuery("the rules have seen a reading that was held", "last_over_time("+held+"[1m:1s] offset 6s)")
	p.checkSilence()

	p.stop("host-c", "host-oda")
	p.awaitQuery("a reading arrives after the agent has stopped", `increase(gateway_readings_total{stage="accepted"}[10s]) > 0 and on () up{job="tallyvault-agent"} offset 10s == 0`)
	p.stop("tallyvault-gateway")
	alerts := []string{"AgentDown", "GatewayDown", "NodeDown", "NodeSilent", "OneMoreFailureStopsUs", "OracleSilent"}
	p.awaitAlerts(alerts...)
	if fired := p.firedAlerts(); !slices.Equal(fired, alerts) {
		t.Errorf("these alerts have fired: %q, want only %q", fired, alerts)
	}
	p.awaitNotifications("node_silent raised (node-c)", "oracle_silent raised (oda)")
	if blamed := p.query(`max_over_time(tallyvault_condition{condition="oracle_silent"}[1h]) > 1`); len(blamed) > 0 {
		p.t.Errorf("an oracle that votes was called silent too: %v", blamed)
	}

	p.skipBackups()
	p.awaitAlerts("BackupOld")
	p.awaitNotifications("backup_old raised", "node_silent cleared (node-c)")
	p.must(p.backup)
	p.awaitNotifications("backup_old cleared")
}

// checkSilence checks that all parts run and are monitored, and that nothing has asked for a person so far.
func (p *production) checkSilence() {
	p.t.Helper()
	if targets := p.query("min_over_time(up[1h]) == 1"); len(targets) != 7 {
		p.t.Errorf("want three nodes, three agents and a gateway, but Prometheus has always reached only %v", targets)
	}
	if fired := p.firedAlerts(); len(fired) > 0 {
		p.t.Errorf("all is well, but these alerts have fired: %q", fired)
	}
	if raised := p.query("max_over_time(tallyvault_condition[1h]) > 0"); len(raised) > 0 {
		p.t.Errorf("all is well, but these conditions were raised: %v", raised)
	}
	if titles := p.phone.titles(); len(titles) > 0 {
		p.t.Errorf("all is well, but watch has sent %q", titles)
	}
	if len(p.query(`ALERTS{alertname="Watchdog"}`)) == 0 {
		p.t.Error("Prometheus does not evaluate the rules")
	}
	p.t.Logf("NOTICED nothing in a healthy committee, after %v", p.age())
}

func (p *production) stop(names ...string) {
	p.t.Helper()
	for _, name := range names {
		if err := p.terminal(name).Interrupt(p.t); err != nil {
			p.t.Fatalf("stopping %s: %v", name, err)
		}
	}
}

// skipBackups restarts the nodes as if the last backup had been made longer ago than they allow. No test can wait for that.
func (p *production) skipBackups() {
	p.t.Helper()
	p.stop("host-a", "host-b")
	files, _ := filepath.Glob(p.dir + "/host-?/data/backup.json") // the pattern is valid
	if len(files) == 0 {
		p.t.Fatal("no node has recorded the backup")
	}
	for _, file := range files {
		var last map[string]any
		text, err := os.ReadFile(file)
		p.check(err)
		p.check(json.Unmarshal(text, &last))
		last["at"] = fmt.Sprint(time.Now().Add(-conditions.BackupNotice - time.Minute).UnixMilli())
		text, err = json.Marshal(last)
		p.check(err)
		p.check(os.WriteFile(file, text, 0o600))
	}
	for _, names := range p.operators {
		p.enterAs(names, pages.Example{Text: startNode})
	}
}

// firedAlerts returns the sorted names of all alerts that have fired so far, except the watchdog.
func (p *production) firedAlerts() (names []string) {
	p.t.Helper()
	for _, labels := range p.query(`max by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="Watchdog"}[1h]))`) {
		names = append(names, labels["alertname"])
	}
	slices.Sort(names)
	return names
}

func (p *production) awaitAlerts(names ...string) {
	p.t.Helper()
	for _, name := range names {
		p.awaitQuery("the alert "+name, fmt.Sprintf(`ALERTS{alertstate="firing", alertname=%q}`, name))
	}
	p.t.Logf("NOTICED %s, after %v", strings.Join(names, ", "), p.age())
}

// awaitNotifications waits until watch has sent messages whose titles begin with these texts.
func (p *production) awaitNotifications(beginnings ...string) {
	p.t.Helper()
	for _, beginning := range beginnings {
		rig.Await(p.t, "the notification "+beginning, func() error {
			return rig.Lacks(strings.Join(p.phone.titles(), "\n"), "(?m)^"+regexp.QuoteMeta(beginning))
		})
	}
}
