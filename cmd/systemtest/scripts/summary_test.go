//go:build system

package scripts

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// summaries OPS: compares the two summaries that the program prints with the metrics at an ops address. The script
// changes nothing meanwhile, so they must agree as soon as the nodes have applied its last command.
func summaries(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: summaries OPS")
	}
	rig.Await(runOf(ts), "metrics that agree with the summaries", func() error {
		want, metrics := metricsOfSummaries(ts), scrape(ts, args[0])
		for name, value := range want {
			if got, exists := metrics[name]; !exists || got != value {
				return fmt.Errorf("%s is %v, and %v in the summary", name, got, value)
			}
		}
		return nil
	})
}

// metricsOfSummaries returns the figures of both summaries, by the names of their metrics.
func metricsOfSummaries(ts *testscript.TestScript) map[string]float64 {
	var markets api.EnergySummary
	var money api.TreasurySummary
	for command, answer := range map[string]any{"market": &markets, "treasury": &money} {
		out, err := quietly(ts, []string{"tallyvault", command, "summary"})
		ts.Check(err)
		ts.Check(json.Unmarshal([]byte(out), answer))
	}
	free, err := strconv.ParseFloat(money.Free, 64)
	ts.Check(err)
	want := map[string]float64{
		`treasury_balance{asset="BLOCK"}`: free, "treasury_disbursement_overdue": float64(money.Executor.Overdue),
		`energy_provider_total{status="active"}`: float64(markets.ActiveProviders), `energy_provider_total{status="suspended"}`: float64(markets.SuspendedProviders),
		`energy_provider_total{status="inactive"}`: float64(markets.InactiveProviders),
	}
	for i, s := range treasury.Statuses() {
		if s.Live() {
			want[fmt.Sprintf("treasury_disbursement_backlog{status=%q}", s)] = float64(money.Counts[i].Count)
		}
	}
	for _, m := range markets.Markets {
		label := fmt.Sprintf("{market=%q}", m.Market)
		want["receipt_pending_depth"+label], want["energy_pending_credits_total"+label] = float64(m.OpenReadings), float64(m.PendingCredits)
		want["energy_active_disputes_total"+label], want["oracle_active_count"+label] = float64(m.OpenDisputes), float64(m.ActiveOracles)
	}
	return want
}

// scrape is readMetrics for a script.
func scrape(ts *testscript.TestScript, address string) map[string]float64 {
	metrics, err := readMetrics(address)
	ts.Check(err)
	return metrics
}

// readMetrics returns the metrics of a node by name and labels.
func readMetrics(address string) (map[string]float64, error) {
	response, err := (&http.Client{Timeout: rig.Patience}).Get("http://" + address + "/metrics")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	metrics := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		if i := strings.LastIndexByte(line, ' '); i > 0 && line[0] != '#' {
			metrics[line[:i]], err = strconv.ParseFloat(strings.TrimSpace(line[i:]), 64)
			if err != nil {
				return nil, err
			}
		}
	}
	return metrics, nil
}
