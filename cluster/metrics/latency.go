package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/votehold"
)

// A quorumTimer measures how long the readings of one market wait for their quorum.
type quorumTimer struct {
	market       string
	latency      prometheus.Observer
	latencyAlias prometheus.Observer
	excess       prometheus.Observer
	hold         time.Duration // that agents take on purpose
	byPeople     bool          // verifiers take days, and claim_overdue watches them
}

func (m *Market) quorumTimer(market string, view *fsm.View) quorumTimer {
	row, _ := view.Oracle().Market(market)
	return quorumTimer{
		market:       market,
		latency:      m.latency.WithLabelValues(market),
		latencyAlias: m.latencyAlias.WithLabelValues(market),
		excess:       m.excessLatency.WithLabelValues(market),
		hold:         votehold.Longest(row, int64(view.Genesis().BlockMs)),
		byPeople:     claim.IsMonthly(view, market),
	}
}

// observe takes the times of a reading's acceptance and of its quorum. They are equal if one entry has both.
func (q quorumTimer) observe(acceptedAt, at int64) {
	seconds := float64(max(at-acceptedAt, 0)) / 1_000
	q.latency.Observe(seconds)
	q.latencyAlias.Observe(seconds)
	if !q.byPeople {
		q.excess.Observe(max(seconds-q.hold.Seconds(), 0))
	}
}

// credited observes the readings that an entry has credited. Most entries have those of one market.
func (m *Market) credited(r *fsm.Result, before *fsm.View) {
	var timer quorumTimer
	for i := range r.Credited {
		reading := &r.Credited[i]
		if reading.Market != timer.market {
			timer = m.quorumTimer(reading.Market, before)
		}
		timer.observe(reading.AcceptedAt, r.Now)
	}
}
