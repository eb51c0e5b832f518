//go:build system && linux

package faults

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/operator/readiness"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A town wants to go live. Each row of "tallyvault readiness" turns red for a reason that is real, one after the
// other, and green again after its runbook.
func TestDrillsReadiness(t *testing.T) {
	requireFull(t)
	t.Parallel() // with the other drills
	withWrongClocks(t)
	r, _ := newTestbedOnOwnDisks(t, townRules, func(g *genesis.Genesis) {
		g.Markets[0].FeeBps = 0 // fees come minutes later, which is another week here
	})
	r.trustClocks()
	w := newTownOn(r)
	tested := w.gateReport("gate-report.json", nil)
	w.drill("markets", w.silenceOracles)
	w.drill("disputes", waitForVerdict)
	w.drill("backlog", payUnregistered)
	w.drill("gate, drills and dashboards", w.refuseReports)
	w.drill("metrics", func(l *lookout) { l.installOther(l.nodes[2], tested) })
	w.drill("conditions", loseMajority)
	w.drill("exports, settlement_audit, replay and validation", func(l *lookout) { l.cheat(2) })
	c := newCalendar(w.lookout)
	w.drill("violations", c.stealKey)
	w.drill("providers", c.repairGateway)
	w.drill("timelock", c.forgetPayment)
	w.drill("economics and governor", func(l *lookout) { c.grow(l, tested) })
}

// readiness runs the command with more flags, and returns its answer.
func (l *lookout) readiness(flags ...string) (r readiness.Result) {
	l.t.Helper()
	text := "tallyvault readiness --json " + strings.Join(flags, " ")
	out, err := l.shell(text + " 2>/dev/null")
	if json.Unmarshal([]byte(out), &r) != nil || r.Ready != (err == nil) {
		l.t.Fatalf("%s: %v\n%s", text, err, out)
	}
	return r
}

// turns waits until a row has a state, and returns the row.
func (l *lookout) turns(id string, state readiness.State, flags ...string) (row readiness.Judged) {
	l.t.Helper()
	took := rig.AwaitWithin(l.t, noticedWithin, id+" is "+string(state), func() error {
		if row = l.row(id, flags...); row.State != state {
			return fmt.Errorf("it is %s: %s %s", row.State, row.Figure, row.Reason)
		}
		return nil
	})
	l.t.Logf("NOTICED %s is %s after %.1f s: %s. %s", id, state, took.Seconds(), row.Figure, row.Reason)
	return row
}

// row returns one row of the present report.
func (l *lookout) row(id string, flags ...string) readiness.Judged {
	l.t.Helper()
	if !slices.Contains(flags, withReplay) {
		flags = append(flags, "--skip-replay")
	}
	rows := l.readiness(flags...).Rows
	return rows[slices.IndexFunc(rows, func(r readiness.Judged) bool { return r.ID == id })]
}

// repair follows the runbook of a row.
func (l *lookout) repair(row readiness.Judged, names *strings.Replacer) {
	l.t.Helper()
	page, section, _ := strings.Cut(strings.TrimPrefix(row.Runbook, "runbooks/"), "#")
	l.follow(page, section, names)
}

// withReplay is a flag that changes nothing. It stands for the row that executes a journal again.
const withReplay = "--skip-replay=false"

// gateReport writes the report of a gate that has tested the program of this test, and returns the flag for it.
func (l *lookout) gateReport(name string, change func(*readiness.GateReport)) (flag string) {
	l.t.Helper()
	steps, err := os.ReadFile(filepath.Join(repository, "cmd/internal/operator/readiness/steps.txt"))
	program, failed := os.ReadFile(l.program)
	if err = errors.Join(err, failed); err != nil {
		l.t.Fatal(err)
	}
	sum := sha256.Sum256(program)
	report := readiness.GateReport{
		Format: "tallyvault-gate/1", Commit: strings.Repeat("ab", 20), Version: "v1", Result: "passed",
		Programs: map[string]string{"tallyvault-linux-amd64": hex.EncodeToString(sum[:])},
	}
	for _, step := range strings.Fields(string(steps)) {
		report.Steps = append(report.Steps, readiness.GateStep{Name: step, Result: "passed"})
	}
	if change != nil {
		change(&report)
	}
	text, err := json.Marshal(report)
	if err != nil {
		l.t.Fatal(err)
	}
	return "--gate-report " + l.file(name, string(text))
}

// refuseReports gives reports that are not about the running programs, or not green, and a Prometheus with a wrong
// target.
func (w *town) refuseReports(l *lookout) {
	l.t.Helper()
	failed := func(step string) func(*readiness.GateReport) {
		return func(r *readiness.GateReport) {
			r.Result = "failed"
			i := slices.IndexFunc(r.Steps, func(s readiness.GateStep) bool { return s.Name == step })
			r.Steps[i].Result, r.Steps[i].Reason = "failed", "a test"
		}
	}
	passed := l.gateReport("passed.json", nil)
	for _, c := range []struct {
		row, reason string
		change      func(*readiness.GateReport)
	}{
		{"gate", "about another build", func(r *readiness.GateReport) { r.Programs["tallyvault-linux-amd64"] = strings.Repeat("0", 64) }},
		{"gate", "changes that no commit contains", func(r *readiness.GateReport) { r.Changes = true }},
		{"drills", "a test", failed("drills")},
		{"dashboards", "a test", failed("dashboards")},
	} {
		if row := l.turns(c.row, readiness.Red, l.gateReport("refused.json", c.change)); !strings.Contains(row.Reason, c.reason) {
			l.t.Errorf("%s: %s", c.row, row.Reason)
		}
		l.turns(c.row, readiness.Green, passed)
	}
	if l.alerts == nil {
		return
	}
	lost := newPrometheus(l.t, l.dir, w.ops[0]) // an agent and no node
	l.turns("dashboards", readiness.Red, "--prometheus http://"+lost.address)
	l.turns("dashboards", readiness.Green, "--prometheus http://"+l.alerts.address)
}
