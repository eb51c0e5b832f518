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
	// termsEvery is the pause between two reads of a meter's terms.
	termsEvery = 5 * time.Minute
	// fallenEvery is that pause for a fallen meter, unless its interval is shorter.
	fallenEvery = 30 * time.Second
)

// A look is one read of some meters from the cluster. It runs beside the handling of messages.
type look struct {
	asked map[string]progress
	terms map[string]api.Meter
	err   error
}

// progress is the state of a meter's readings before a look.
type progress struct {
	last   sample
	unsent int
}

// startLook begins a look at the meters that are due. It returns nil if there are none.
func (g *Gateway) startLook(ctx context.Context) (<-chan *look, error) {
	now := time.Now()
	l, err := g.newLook(func(m *served) bool { return now.Sub(m.lookedAt) >= m.pauseOfLooks() })
	if err != nil || len(l.asked) == 0 {
		return nil, err
	}
	done := make(chan *look, 1)
	go func() {
		g.readTerms(ctx, l)
		done <- l
	}()
	return done, nil
}

func (m *served) pauseOfLooks() time.Duration {
	if m.fall == nil {
		return termsEvery
	}
	return min(fallenEvery, time.Duration(m.terms.IntervalMs)*time.Millisecond)
}

// newLook selects meters, after writing their readings to the outbox.
func (g *Gateway) newLook(selects func(*served) bool) (*look, error) {
	if err := g.commit(); err != nil {
		return nil, err
	}
	l, now := &look{asked: map[string]progress{}}, time.Now()
	for id, m := range g.meters {
		if !selects(m) {
			continue
		}
		unsent, _, err := g.box.Unsent(id)
		if err != nil {
			return nil, err
		}
		l.asked[id], m.lookedAt = progress{last: m.last, unsent: unsent}, now
	}
	return l, nil
}

func (g *Gateway) readTerms(ctx context.Context, l *look) {
	ctx, cancel := transfer.WithTimeout(ctx, g.config.Timeout)
	defer cancel()
	l.terms, l.err = narrow.Meters(ctx, g.config.Client, slices.Collect(maps.Keys(l.asked)))
}

// applyLook updates the terms of meters, and lets fallen ones follow the cluster.
func (g *Gateway) applyLook(l *look) error {
	if l.err != nil {
		if times, due := g.log.count("terms"); due {
			g.config.Logger.Warn("cannot read the meters from the cluster", "error", l.err, "times", times)
		}
		return nil
	}
	for id, before := range l.asked {
		m, terms := g.meters[id], l.terms[id]
		if !hasSameScale(m.terms, terms) {
			return fmt.Errorf("the admins have changed the market, provider or decimal places of meter %s: check it, and start the gateway again", id)
		}
		m.changed = m.changed || terms.IntervalMs != m.terms.IntervalMs || terms.Capacity != m.terms.Capacity
		m.terms = terms
		if allClosed := before.unsent == 0 && terms.Pending == 0 && m.last == before.last; allClosed && m.fall != nil {
			m.followCluster()
			g.reportFall(m)
		}
		g.touch(m)
	}
	return nil
}
