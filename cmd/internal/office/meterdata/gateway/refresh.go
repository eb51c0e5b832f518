package gateway

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// refreshEvery is the pause between two reads of a meter's terms.
	refreshEvery = 5 * time.Minute
	// fallenEvery is that pause for a fallen meter, unless its interval is shorter.
	fallenEvery = 30 * time.Second
)

// A refresh is one read of some meters from the cluster. It runs beside the handling of messages.
type refresh struct {
	before map[string]progress
	terms  map[string]api.Meter
	err    error
}

// progress is the state of a meter's readings.
type progress struct {
	last   sample
	unsent int
}

func (m *served) needsRefresh() bool {
	pause := refreshEvery
	if m.fall != nil || m.isRebased() || m.isBehind() {
		pause = min(fallenEvery, time.Duration(m.terms.IntervalMs)*time.Millisecond)
	}
	return time.Since(m.refreshedAt) >= pause
}

// newRefresh writes the new readings to the outbox, and selects meters. It returns nil if it selects none.
func (g *Gateway) newRefresh(selects func(*served) bool) (*refresh, error) {
	if err := g.commit(); err != nil {
		return nil, err
	}
	before := map[string]progress{}
	for id, m := range g.meters {
		if !selects(m) {
			continue
		}
		unsent, _, err := g.box.Unsent(id)
		if err != nil {
			return nil, err
		}
		before[id], m.refreshedAt = progress{last: m.last, unsent: unsent}, time.Now()
	}
	if len(before) == 0 {
		return nil, nil
	}
	return &refresh{before: before}, nil
}

// readTerms completes a refresh. It uses no meter, so it may run in another goroutine.
func (g *Gateway) readTerms(ctx context.Context, r *refresh) *refresh {
	ctx, cancel := transfer.WithTimeout(ctx, g.config.Timeout)
	defer cancel()
	r.terms, r.err = narrow.Meters(ctx, g.config.Client, slices.Collect(maps.Keys(r.before)))
	return r
}

// applyRefresh updates the terms of meters, and lets fallen ones follow the cluster.
func (g *Gateway) applyRefresh(r *refresh) error {
	if r.err != nil {
		if times, due := g.log.count("terms"); due {
			g.config.Logger.Warn("cannot read the meters from the cluster", "error", r.err, "times", times)
		}
		return nil
	}
	for id, before := range r.before {
		m, terms := g.meters[id], r.terms[id]
		if !hasSameScale(m.terms, terms) {
			return fmt.Errorf("the admins have changed the market, provider or decimal places of meter %s: check it, and start the gateway again", id)
		}
		m.changed = m.changed || terms.IntervalMs != m.terms.IntervalMs || terms.Capacity != m.terms.Capacity
		m.terms = terms
		// The cluster may have accepted a reading just after the read, so the outbox is checked before it.
		allClosed := before.unsent == 0 && m.last == before.last && terms.Pending == 0
		if allClosed && m.stopped == nil {
			g.follow(m)
		}
		g.touch(m)
	}
	return nil
}

// isRebased reports whether the cluster's register has a start that the meter's counter does not know.
func (t *track) isRebased() bool { return t.counter != nil && t.counter.RebasedAt < t.terms.RebasedAt }

// follow compares a meter whose readings are all closed with the cluster's register.
func (g *Gateway) follow(m *served) {
	mark := narrow.MarkOf(m.terms)
	switch {
	case m.fall != nil:
		m.followCluster()
		if m.fall != nil && m.Restarts && mark != nil { // the fall is from a run without the declaration
			m.startCounter(*mark)
		}
		g.reportFall(m)
	case m.isRebased() && mark != nil && *mark != m.last: // the admins have exchanged the meter
		m.startCounter(*mark)
	case m.isRebased():
		m.counter.RebasedAt, m.changed = m.terms.RebasedAt, true
	case m.isBehind():
		m.last.Register = m.leastRegister()
	}
}
