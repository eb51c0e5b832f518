package agent

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the agent's metrics. All labels have closed sets of values: markets
// and references come from the policy, reasons from [Reasons].
type metrics struct {
	verdicts     *prometheus.CounterVec
	attestations *prometheus.CounterVec
	troubles     *prometheus.CounterVec
	references   *prometheus.CounterVec
	processed    *prometheus.GaugeVec
	newest       *prometheus.GaugeVec
	waiting      *prometheus.GaugeVec
	seconds      *prometheus.HistogramVec
}

// newMetrics creates the metrics and registers them, unless the registry is nil.
func newMetrics(registry prometheus.Registerer) *metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	byMarket := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, []string{"market"})
	}
	m := &metrics{
		verdicts:     counter("oracle_agent_verdicts_total", "Readings evaluated, by market, vote and reason.", "market", "vote", "reason"),
		attestations: counter("oracle_agent_attestations_total", "Attestations whose outcome is known, by market and result (accepted or refused).", "market", "result"),
		troubles:     counter("oracle_agent_troubles_total", "Errors after which the agent paused and retried, by market.", "market"),
		references:   counter("oracle_agent_reference_reads_total", "Attempts to read a reference, by result (read, unchanged or failed).", "reference", "result"),
		processed:    byMarket("oracle_agent_judged_number", "Number of the last reading that was evaluated."),
		newest:       byMarket("oracle_agent_newest_number", "Number of the market's newest reading, as last returned by a node."),
		waiting:      byMarket("oracle_agent_waiting_readings", "Readings that wait for a reference."),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "oracle_agent_vote_seconds", Help: "Time from a reading's acceptance to the outcome of this oracle's vote on it.",
			Buckets: []float64{.05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 1800},
		}, []string{"market"}),
	}
	if registry != nil {
		registry.MustRegister(m.verdicts, m.attestations, m.troubles, m.references, m.processed, m.newest, m.waiting, m.seconds)
	}
	return m
}

// begin lets the counters of a policy's markets and references start at zero, so that Prometheus sees the
// first event as an increase.
func (m *metrics) begin(p Policy) {
	for _, market := range p.Markets() {
		m.troubles.WithLabelValues(market)
		m.waiting.WithLabelValues(market)
		m.seconds.WithLabelValues(market)
		for _, result := range []string{"accepted", "refused"} {
			m.attestations.WithLabelValues(market, result)
		}
		for _, r := range Reasons() {
			for _, vote := range []Vote{Accept, Reject, Abstain} {
				m.verdicts.WithLabelValues(market, string(vote), string(r.Reason))
			}
		}
	}
	for name, source := range p.References {
		if source.Meters != "" {
			continue // made from readings
		}
		for _, result := range []string{"read", "unchanged", "failed"} {
			m.references.WithLabelValues(name, result)
		}
	}
}

func (m *metrics) attested(market, result string) {
	m.attestations.WithLabelValues(market, result).Inc()
}

func (m *metrics) reference(name, result string) { m.references.WithLabelValues(name, result).Inc() }

// voted records the time between a reading's acceptance and the outcome of the
// vote.
func (m *metrics) voted(market string, acceptedAt int64, now time.Time) {
	m.seconds.WithLabelValues(market).Observe(max(0, now.Sub(time.UnixMilli(acceptedAt)).Seconds()))
}
