//go:build system

package transport_test

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
)

// promised are names on which operators' dashboards and alerts rely. Each changes because of something that
// comes through the API. Package cluster tests two more: no request can break the ledger, which
// settlement_audit_conservation_failures_total counts, and economics_epoch_treasury_inflow_block falls back to zero
// with each of this committee's short epochs. damagedReceipt tests receipt_validation_errors_total.
var promised = []string{
	"governance_disbursements_total", "treasury_disbursement_backlog", "treasury_disbursement_lag_seconds", "treasury_disbursement_overdue",
	"treasury_execution_errors_total", "treasury_balance", "treasury_executor_tick_duration_seconds", "treasury_dependency_failures_total",
	"energy_provider_total", "energy_pending_credits_total", "energy_active_disputes_total", "energy_settlements_total", "energy_settlement_total",
	"energy_slashing_total", "energy_signature_failure_total", "energy_kwh_traded_total", "energy_provider_fulfillment_ms", "energy_rpc_total",
	"energy_rpc_rate_limited_total", "energy_quorum_shortfall_total", "energy_reading_reject_total", "energy_dispute_total",
	"energy_reputation_score", "energy_reputation_confidence", "oracle_latency_seconds", "oracle_excess_latency_seconds", "oracle_reading_latency_seconds",
	"oracle_submission_errors_total", "oracle_active_count", "receipt_emitted_total", "receipt_pending_depth",
	"settlement_audit_balance_total", "economics_epoch_tx_count", "economics_epoch_tx_volume_block",
	"economics_prev_market_metrics_utilization_ppm", "economics_prev_market_metrics_provider_margin_ppm",
}

// figures finds the metrics that change while a test runs. Some soon return to their first value.
type figures struct {
	registry *prometheus.Registry
	first    map[string]float64 // by series
	changed  map[string]bool    // by name
	looked   time.Time
}

// glance looks unless it has just done so.
func (f *figures) glance(t *testing.T) {
	t.Helper()
	if f.registry != nil && time.Since(f.looked) > 50*time.Millisecond {
		f.look(t)
	}
}

func (f *figures) look(t *testing.T) {
	t.Helper()
	f.looked = time.Now()
	starting := f.first == nil
	if starting {
		f.first, f.changed = map[string]float64{}, map[string]bool{}
	}
	for _, family := range gather(t, f.registry) {
		for _, m := range family.GetMetric() {
			series := fmt.Sprint(family.GetName(), m.GetLabel())
			value := m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
			if starting {
				f.first[series] = value
			} else if value != f.first[series] {
				f.changed[family.GetName()] = true
			}
		}
	}
}

func gather(t *testing.T, registry *prometheus.Registry) []*dto.MetricFamily {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families
}

// troubles adds those that the rest of the story lacks.
func (s *story) troubles(t *testing.T) {
	hasty, view := s.Genesis.Markets[0], s.Nodes[0].Cluster.View
	hasty.ExpiryBlocks = 2
	from := view().Epoch() + 3
	s.Threshold(&fsm.SetMarket{Market: hasty, ActivationEpoch: from})
	s.refused(t, "oracle-a", &fsm.Attest{Market: energy, Ranges: []fsm.AttestedRange{{From: 999, To: 999}}}, http.StatusNotFound)
	s.accepted(t, "city", "8", &fsm.Withdraw{Amount: fsm.Amount{Lo: 1}, Payee: "IBAN"})
	s.refused(t, "city", &fsm.Withdraw{Amount: fsm.Amount{Lo: 1}, Payee: "IBAN"}, http.StatusTooManyRequests)
	unpayable := s.approved(t, "provider/unknown")
	s.awaitChange(t, "treasury_execution_errors_total")
	s.awaitChange(t, "treasury_disbursement_overdue")
	s.approved(t, "provider/sunny", unpayable)
	s.accepted(t, "bob", "8", &fsm.Veto{Disbursement: unpayable, Reason: "nobody"})
	s.Until("the epoch in which readings expire soon", func() bool { return view().Epoch() >= from })
	s.accepted(t, "windy", "m/"+meterB, &fsm.SubmitReading{ // no oracle runs
		Market: energy, Meter: meterB, Register: 9_000_000, MeasuredAt: time.Now().UnixMilli(), Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
	s.awaitChange(t, "energy_quorum_shortfall_total")
	s.Threshold(&fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: energy, Oracle: "oracle-c"}})
	s.Threshold(&fsm.SetProvider{Provider: "windy", Reason: "opened meter"})
	var summary api.EnergySummary
	s.get(t, "/v1/energy/summary", nil, &summary)
	if len(summary.Markets) != 1 || summary.Markets[0].Market != energy || summary.ActiveProviders != 1 || summary.SuspendedProviders != 1 {
		t.Errorf("%+v", summary)
	}
}

func (s *story) promisedMetrics(t *testing.T) {
	for _, name := range promised {
		s.awaitChange(t, name)
	}
}

func (s *story) awaitChange(t *testing.T, name string) {
	t.Helper()
	s.Until("a change of "+name, func() bool {
		s.figures.look(t)
		return s.figures.changed[name]
	})
}

func (s *story) refused(t *testing.T, who string, cmd any, status int) {
	t.Helper()
	body, _ := s.sign(t, who, "8", cmd)
	if response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+"/v1/commands", "", body); response.StatusCode != status {
		t.Errorf("%T: %s %s", cmd, response.Status, text)
	}
}

// approved makes the houses approve a disbursement.
func (s *story) approved(t *testing.T, destination string, deps ...[32]byte) [32]byte {
	t.Helper()
	proposal := s.accepted(t, "alice", "8", &fsm.Propose{DisbursementBody: fsm.DisbursementBody{
		Title: "cable", Destination: destination, Amount: fsm.Amount{Lo: 100}, Deps: deps,
	}})
	id, path := decodeID(t, proposal.ID)
	s.accepted(t, "alice", "8", &fsm.Open{Disbursement: id})
	var d api.OneDisbursement
	s.get(t, "/v1/treasury/disbursements"+path, nil, &d)
	for _, who := range []string{"alice", "bob"} {
		s.accepted(t, who, "8", &fsm.Vote{Disbursement: id, Content: [32]byte(mustHex(t, d.Content)), Verdict: fsm.VerdictApprove})
	}
	return id
}

// metricNames: transport/metricnames.txt lists the metrics that the code of this repository defines, as a running
// node has them.
func (s *story) metricNames(t *testing.T) {
	const path = "metricnames.txt"
	ofProcess := []string{"go_", "process_", "raft_", "tallyvault_log_"} // the program around a node installs these
	var names strings.Builder
	for _, f := range gather(t, s.Nodes[0].Registry) { // sorted by name
		if !slices.ContainsFunc(ofProcess, func(prefix string) bool { return strings.HasPrefix(f.GetName(), prefix) }) {
			names.WriteString(f.GetName() + "\n")
		}
	}
	if transport.Updating() {
		if err := os.WriteFile(path, []byte(names.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if committed, err := os.ReadFile(path); err != nil || string(committed) != names.String() {
		t.Errorf("%s differs from the metrics of a node: %v. Run go test -tags system ./transport -run ThreeNodes -update", path, err)
	}
	var report api.NodeReport
	if s.get(t, "/v1/node-report", nil, &report); len(report.Metrics.Missing) > 0 || report.Metrics.Declared < 50 {
		t.Errorf("the node reports %+v", report.Metrics)
	}
}

// metricsPage: docs/metrics.md lists exactly the metrics of a running node and of a running agent.
func (s *story) metricsPage(t *testing.T) {
	const path = "../docs/metrics.md"
	page := ""
	s.Until("the sums of the epoch, which a busy node has later", func() bool {
		page = metricsPage(append(gather(t, s.Nodes[0].Registry), gather(t, s.agent)...))
		return strings.Contains(page, "economics_epoch_tx_count") && strings.Contains(page, "economics_prev_market")
	})
	s.metricNames(t)
	if transport.Updating() {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	committed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ a, b, fault string }{{page, string(committed), "lacks"}, {string(committed), page, "has, and no node exports"}} {
		for line := range strings.Lines(c.a) {
			if !strings.Contains(c.b, line) {
				t.Errorf("%s %s: %sRun go test -tags system ./transport -run ThreeNodes -update", path, c.fault, line)
			}
		}
	}
}
