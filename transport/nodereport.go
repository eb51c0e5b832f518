package transport

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// These counters are read back by their names. A test fails if the node has none with such a name.
const (
	auditsBalanced = "settlement_audit_balance_total"
	auditsFailed   = "settlement_audit_conservation_failures_total"
	newestAudit    = "settlement_audit_timestamp_seconds"
	receiptsProved = "receipt_proofs_total"
	receiptsFailed = "receipt_validation_errors_total"
)

func (srv *Server) nodeReport(_ context.Context, _ rights.Reader, _ *struct{ Credentials }) (api.NodeReport, error) {
	families, err := srv.config.Registry.Gather()
	if err != nil {
		return api.NodeReport{}, fmt.Errorf("gather the metrics: %w", err)
	}
	now, view := srv.config.Node.Clock(), srv.config.Node.View()
	ended := func(id envelope.KeyID) bool {
		key, known := view.Key(id)
		return known && !key.LiveAt(view.Height())
	}
	return api.NodeReport{
		Facts: srv.now().Facts(), Node: srv.config.Node.Name(), Version: srv.config.Version, Program: programSum(),
		At: now.UnixMilli(), StartedAt: srv.violations.started.UnixMilli(), Violations: srv.violations.report(now, ended),
		LedgerAudits: api.AuditCount{
			Balanced: countOf(families, auditsBalanced),
			Failed:   countOf(families, auditsFailed),
			NewestAt: int64(sumOf(families, newestAudit) * 1_000),
		},
		ReceiptChecks: api.CheckCount{
			Proved: countOf(families, receiptsProved),
			Failed: countOf(families, receiptsFailed),
		},
		Metrics: checkMetrics(srv.config.Registry, families),
	}, nil
}

// sumOf returns the sum of all series of a counter or gauge.
func sumOf(families []*dto.MetricFamily, name string) (sum float64) {
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	return sum
}

func countOf(families []*dto.MetricFamily, name string) api.Uint64 {
	return api.Uint64(sumOf(families, name))
}

// metricNames lists the metrics of a running node, one a line. A test makes it together with
// docs/metrics.md. It lacks those of libraries, which depend on their version and on the system.
//
//go:embed metricnames.txt
var metricNames string

// checkMetrics compares the metrics of this node with metricNames. A metric for each provider or market is complete
// also while there is none.
func checkMetrics(registry *prometheus.Registry, families []*dto.MetricFamily) api.MetricCheck {
	present := labelled(registry)
	for _, f := range families {
		present[f.GetName()] = true
	}
	check := api.MetricCheck{Missing: []string{}}
	for name := range strings.Lines(metricNames) {
		name = strings.TrimSuffix(name, "\n")
		check.Declared++
		if !present[name] {
			check.Missing = append(check.Missing, name)
		}
	}
	return check
}

// labelled returns the names of all registered metrics with labels. The library has them only as text.
func labelled(registry *prometheus.Registry) map[string]bool {
	described, names := make(chan *prometheus.Desc), map[string]bool{}
	go func() {
		registry.Describe(described)
		close(described)
	}()
	for d := range described {
		var name string
		if _, err := fmt.Sscanf(d.String(), "Desc{fqName: %q", &name); err == nil && !strings.Contains(d.String(), "variableLabels: {}") {
			names[name] = true
		}
	}
	return names
}

// prepareProgramSum computes the sum before a report needs it. It waits a minute, so that it does not slow the start.
func prepareProgramSum(ctx context.Context) {
	if wait.Sleep(ctx, time.Minute) == nil {
		programSum()
	}
}

// programSum returns the SHA-256 of the running program's file in hex, or "" if it cannot be read. The first call
// reads the file.
var programSum = sync.OnceValue(func() string {
	// On Linux, this is the program that runs, even if its file was replaced meanwhile.
	f, err := os.Open("/proc/self/exe")
	if err != nil {
		path, _ := os.Executable()
		if f, err = os.Open(path); err != nil {
			return ""
		}
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
})
