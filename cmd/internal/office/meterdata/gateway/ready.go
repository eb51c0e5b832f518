package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

var errNotConnected = errors.New("not connected yet")

// Ready returns why values cannot be read or stored, or nil. An unreachable cluster is no failure: the readings are safe.
func (g *Gateway) Ready() error { return *g.unready.Load() }

func (g *Gateway) updateReady() {
	var unready error
	down := 0
	for _, f := range g.feeds {
		if failure := g.failures[f.source]; failure != nil {
			unready = fmt.Errorf("%s: %w", f.source, failure)
			down++
		}
	}
	g.metrics.sourcesDown.Set(float64(down))
	unready = cmp.Or(unready, g.whyNotStoring())
	g.unready.Store(&unready)
}

// whyNotStoring returns the first reason for which a value would become no reading.
func (g *Gateway) whyNotStoring() error {
	if g.dropping != nil {
		return fmt.Errorf("readings are dropped: %w", g.dropping)
	}
	now := g.config.Client.Now().UnixMilli()
	for _, listed := range g.config.Meters {
		switch m := g.meters[listed.ID]; {
		case m == nil: // the gateway is starting
		case m.stopped != nil:
			return m.stopped
		case m.datedAhead(now) > 0:
			return fmt.Errorf("the last reading of meter %s is dated %s ahead: check the clock of this machine", m.ID, m.datedAhead(now).Round(time.Second))
		}
	}
	return nil
}

// datedAhead returns how far the last reading lies in the future, or 0 if that does not delay the next one by much.
func (t *track) datedAhead(now int64) time.Duration {
	if ahead := t.last.MeasuredAt - now; ahead > min(t.terms.IntervalMs, silentAfter.Milliseconds()) {
		return time.Duration(ahead) * time.Millisecond
	}
	return 0
}
