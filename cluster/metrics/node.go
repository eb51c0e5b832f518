package metrics

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Node measures one node.
type Node struct {
	refused  *prometheus.CounterVec
	messages *prometheus.CounterVec
	final    prometheus.Histogram
	forwards prometheus.Counter
	audits   prometheus.Counter
	failures prometheus.Counter
	audited  prometheus.Gauge
	ahead    prometheus.Gauge
}

// NewNode creates and registers the metrics. Reasons lists every reason for which a
// peer can be refused, and peers the members that may send messages now.
func NewNode(registry prometheus.Registerer, reasons, peers []string) (*Node, error) {
	n := &Node{
		refused: counter("tallyvault_peer_refused_total", "Connections refused on the peer port, by reason.", "reason"),
		messages: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "tallyvault_raft_refused_total", Help: "Messages of another member that this node did not pass to Raft. No honest node sends those with misconduct=\"true\".",
		}, []string{"node", "misconduct"}),
		final: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "tallyvault_final_seconds", Help: "Time from applying a cut to publishing its checkpoint with k cosignatures, measured by the leader.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}),
		forwards: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tallyvault_forwards_overdue_total", Help: "Commands that this node forwarded to a leader and that were not applied in time.",
		}),
		audits: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "settlement_audit_balance_total", Help: "Audits of the whole ledger by this node in which debits and credits were equal.",
		}),
		failures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "settlement_audit_conservation_failures_total", Help: "Audits of the whole ledger by this node in which debits and credits differed.",
		}),
		audited: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "settlement_audit_timestamp_seconds", Help: "Time of the newest audit of the whole ledger by this node; 0 before the first.",
		}),
		ahead: newClockAhead(),
	}
	for _, reason := range reasons {
		n.refused.WithLabelValues(reason)
	}
	for _, peer := range peers {
		for _, misconduct := range []string{"true", "false"} {
			n.messages.WithLabelValues(peer, misconduct)
		}
	}
	return n, register(registry, n.refused, n.messages, n.final, n.forwards, n.audits, n.failures, n.audited, n.ahead)
}

// PeerRefused counts a refused connection.
func (n *Node) PeerRefused(reason string) { n.refused.WithLabelValues(reason).Inc() }

// RaftRefused counts a refused message of a member.
func (n *Node) RaftRefused(member string, misconduct bool) {
	n.messages.WithLabelValues(member, strconv.FormatBool(misconduct)).Inc()
}

// CutFinal records the time that a cut took to become final.
func (n *Node) CutFinal(took time.Duration) { n.final.Observe(took.Seconds()) }

// ForwardsOverdue counts forwarded commands that were not applied in time.
func (n *Node) ForwardsOverdue(count int) { n.forwards.Add(float64(count)) }

// Audited counts an audit of the whole ledger, by its result.
func (n *Node) Audited(at time.Time, err error) {
	n.audited.Set(float64(at.UnixMilli()) / 1_000)
	if err != nil {
		n.failures.Inc()
		return
	}
	n.audits.Inc()
}

func register(registry prometheus.Registerer, all ...prometheus.Collector) error {
	for _, c := range all {
		if err := registry.Register(c); err != nil {
			return err
		}
	}
	return nil
}
