package gateway

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

// stageDropped is the label of readings for which the outbox had no room.
const stageDropped = "dropped"

// countedStages are the stages in the cluster that the gateway reports.
var countedStages = []outbox.Stage{
	outbox.Accepted, outbox.Refused, outbox.Baseline, outbox.Rejected, outbox.QuorumFailed, outbox.Settled, outbox.Paid,
}

type metrics struct {
	messages, readings        *prometheus.CounterVec
	usable                    prometheus.Counter
	lastValue                 *prometheus.GaugeVec
	unsent, held, sourcesDown prometheus.Gauge
	unpriced, pricedUntil     prometheus.Gauge
	silent                    prometheus.Gauge
}

// newMetrics registers the metrics, unless the registry is nil. Counters start at zero, so that Prometheus sees the
// first event as an increase.
func newMetrics(registry prometheus.Registerer) *metrics {
	in := promauto.With(registry)
	counter := func(name, help, label string) *prometheus.CounterVec {
		return in.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return in.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	m := &metrics{
		messages:    counter("gateway_messages_total", "Messages for a meter, by result: value, or the reason why it was ignored.", "result"),
		readings:    counter("gateway_readings_total", "Readings that have reached a stage.", "stage"),
		unsent:      gauge("gateway_unsent_readings", "Readings in the outbox that the cluster has not accepted or refused yet."),
		unpriced:    gauge("gateway_unpriced_readings", "Unsent readings that wait because the market's price series ends before them."),
		pricedUntil: gauge("gateway_priced_until_timestamp_seconds", "Unix time at which the price series ends, while readings wait for it; otherwise 0."),
		held:        gauge("gateway_held_meters", "Meters whose values are held because their counter fell, or with --restarts has not counted since a fall or a jump."),
		silent:      gauge("gateway_silent_meters", "Meters without a usable value for two intervals, and at least a minute."),
		sourcesDown: gauge("gateway_sources_down", "Brokers and URLs that fail."),
		lastValue: in.NewGaugeVec(prometheus.GaugeOpts{
			Name: "gateway_last_value_timestamp_seconds", Help: "Unix time of a meter's last usable value.",
		}, []string{"meter"}),
	}
	m.usable = m.messages.WithLabelValues("value")
	for _, fault := range device.Faults() {
		m.messages.WithLabelValues(string(fault))
	}
	for _, stage := range append([]outbox.Stage{outbox.Stored, stageDropped}, countedStages...) {
		m.readings.WithLabelValues(string(stage))
	}
	return m
}
