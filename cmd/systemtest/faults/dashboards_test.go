//go:build system && linux

package faults

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/deploy/grafana"
)

// drawnWithin is how long the demo may need until every panel has a value. It pays from its treasury
// every half minute, and some figures come from one node only.
const drawnWithin = 3 * time.Minute

// Every query of the dashboards gets a value from the demo, if Prometheus scrapes all nodes, and if it
// scrapes only one.
func TestDashboards(t *testing.T) {
	requireFull(t)
	dir := t.TempDir()
	demo := newProcess(t, filepath.Join(dir, "demo.log"), rig.Program(), "demo", "--stay", "--dir", filepath.Join(dir, "demo"))
	demo.endWith(t)
	demo.start()
	var nodes []string
	rig.AwaitWithin(t, readyWithin, "the demo has nodes", func() (err error) {
		nodes, err = demoTargets(filepath.Join(dir, "demo", "targets.json"))
		return err
	})
	all, one := newPrometheus(t, dir, nodes...), newPrometheus(t, dir, nodes[len(nodes)-1])
	if all == nil {
		return
	}
	// Both are watched at the same time, because some queries have values for a few seconds only.
	for scraped, p := range map[string]*prometheus{"all nodes": all, "one node": one} {
		t.Run(scraped, func(t *testing.T) {
			t.Parallel()
			p.answers(t, grafana.Queries("15s"))
		})
	}
}

// demoTargets reads the addresses of the nodes' metrics, which the demo writes for Prometheus.
func demoTargets(file string) (addresses []string, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var list []struct{ Targets []string }
	err = json.Unmarshal(text, &list)
	for _, node := range list {
		addresses = append(addresses, node.Targets...)
	}
	return addresses, err
}

// answers waits until each query has had a value. A query that Prometheus refuses fails the test at once.
func (p *prometheus) answers(t *testing.T, queries []grafana.Query) {
	t.Helper()
	empty := slices.Clone(queries)
	took := rig.AwaitWithin(t, drawnWithin, "every panel has a value", func() error {
		empty = slices.DeleteFunc(empty, func(q grafana.Query) bool {
			values, err := p.query(q.Expr)
			if err != nil {
				t.Fatalf("%s: %s: %v", q.Panel, q.Expr, err)
			}
			return values > 0
		})
		if len(empty) > 0 {
			return fmt.Errorf("these are empty: %q", empty)
		}
		return nil
	})
	t.Logf("%d queries have values after %.0f s", len(queries), took.Seconds())
}
