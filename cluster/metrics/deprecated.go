package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/tallyvault/tallyvault/fsm"
)

// Deprecated: use [Market.Refused].
func (m *Market) DoorRefused(c *fsm.Command, refusal *fsm.Refusal, view *fsm.View) {
	m.Refused(c, refusal, view)
}

// ClockAhead sets the deprecated gauge tallyvault_clock_ahead_seconds.
func (n *Node) ClockAhead(by time.Duration) { n.ahead.Set(by.Seconds()) }

func newClockAhead() prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tallyvault_clock_ahead_seconds",
		Help: "Deprecated: use tallyvault_clock_error_seconds. The same difference, measured only at ticks.",
	})
}
