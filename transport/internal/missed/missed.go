// Package missed keeps the newest reading of each market available to a far oracle agent.
//
// An agent has no request at the node while an answer and its next request are under way. On a long link, the other
// oracles can decide a reading in that time. The far agent would never see it, and its oracle would count as silent until
// the next reading. So a node keeps the state in which that reading was open, and the agent casts a late vote.
package missed

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// keptFor is how long a state is kept. It holds memory that newer states have released.
const keptFor = time.Minute

// A Node publishes states.
type Node interface {
	View() *fsm.View
	Changed() <-chan struct{}
}

// Views has, for each market, a recent state in which its newest reading was open. The zero value is empty.
type Views struct {
	mu      sync.Mutex
	markets map[string]keptView
}

type keptView struct {
	view   *fsm.View
	number uint64 // of the newest reading
	since  time.Time
}

// Run observes the states of a node until ctx ends.
func (v *Views) Run(ctx context.Context, node Node) {
	for {
		changed := node.Changed()
		v.observe(node.View())
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (v *Views) observe(view *fsm.View) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.markets == nil {
		v.markets = map[string]keptView{}
	}
	maps.DeleteFunc(v.markets, func(_ string, k keptView) bool { return time.Since(k.since) > keptFor })
	for m := range view.Oracle().Markets {
		number := view.Oracle().LastNumber(m.ID)
		if number != v.markets[m.ID].number && isOpen(view, m.ID, number) {
			v.markets[m.ID] = keptView{view: view, number: number, since: time.Now()}
		}
	}
}

func isOpen(view *fsm.View, market string, number uint64) (open bool) {
	view.Oracle().LiveReadings(market, max(number, 1)-1, func(oracle.Reading) bool {
		open = true
		return false
	})
	return open
}

// Newest returns a state in which the newest reading of a market was open, and the reading's number. It returns nil if
// the oracle has voted on that reading, if its number is not above after, or if no such state is kept.
func (v *Views) Newest(now *fsm.View, market, principal string, after uint64) (view *fsm.View, number uint64) {
	v.mu.Lock()
	kept := v.markets[market]
	v.mu.Unlock()
	record, isOracle := now.Oracle().OracleRecord(market, principal)
	if !isOracle || kept.number != now.Oracle().LastNumber(market) || kept.number <= max(after, record.Highest) {
		return nil, 0
	}
	return kept.view, kept.number
}
