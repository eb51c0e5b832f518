package gateway

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

// finishEvery is the pause between two checks for unsent readings after the end of the input.
const finishEvery = 100 * time.Millisecond

// UnfinishedError lists the values of an ended input that are unsent, were left out or may not count.
type UnfinishedError struct {
	Reasons []string
	// OnlyUnsent means that all values are in the outbox, and the next run sends them.
	OnlyUnsent bool
}

func (e *UnfinishedError) Error() string {
	return "the input has ended, but " + strings.Join(e.Reasons, "; ")
}

// sendRest sends what the gateway has after the end of the input, and returns the number of unsent readings.
func (g *Gateway) sendRest(ctx context.Context) (unsent int, err error) {
	deadline := g.config.Client.Now().Add(g.config.Timeout).UnixMilli()
	if unsent, err = g.drain(ctx, deadline); err != nil || unsent > 0 {
		return unsent, err
	}
	if err := g.refreshFalls(ctx); err != nil { // an exchange may have been approved since the last run
		return 0, err
	}
	return g.drain(ctx, deadline)
}

// result returns an error if a value is unsent, was left out or may not count. The outbox must have stopped, because it
// reports a refusal only after the reading has ceased to count as unsent.
func (g *Gateway) result(unsent int) error {
	if err := g.whyStopped(); err != nil {
		return SettingsError{err}
	}
	reasons := g.leftOut()
	onlyUnsent := len(reasons) == 0
	if unsent > 0 {
		reasons = append(reasons, keptForNextRun(unsent, g.priceWait()))
	}
	if len(reasons) == 0 {
		return nil
	}
	return &UnfinishedError{Reasons: reasons, OnlyUnsent: onlyUnsent}
}

func keptForNextRun(unsent int, prices outbox.PriceWait) string {
	kept := fmt.Sprintf("the outbox keeps %s for the next run", phrase.Count(uint64(unsent), "unsent reading"))
	switch {
	case prices.Readings == 0:
		return kept
	case prices.PricedUntil.IsZero():
		return fmt.Sprintf("%s, because market %s has no price yet for %s", kept, prices.Market, words.Time(prices.Oldest.UnixMilli()))
	}
	return fmt.Sprintf("%s, because market %s has prices only until %s", kept, prices.Market, words.Time(prices.PricedUntil.UnixMilli()))
}

// patience ends when the number of unsent readings has not fallen for some time.
type patience struct {
	timeout time.Duration
	until   int64
	unsent  int
}

func (p *patience) isOver(now int64, unsent int) bool {
	if unsent < p.unsent {
		p.until = now + p.timeout.Milliseconds()
	}
	p.unsent = unsent
	return now > p.until
}

// drain waits until all readings are sent that are due by the deadline, and returns the number of unsent ones.
func (g *Gateway) drain(ctx context.Context, deadline int64) (unsent int, err error) {
	waits := patience{timeout: g.config.Timeout, until: deadline}
	for range wait.Ticks(ctx, finishEvery) {
		now, waiting := g.config.Client.Now().UnixMilli(), false
		for _, m := range g.meters {
			m.releaseWaiting(now)
			g.touch(m)
			if due := m.waitingUntil(); due != 0 && due <= deadline {
				waiting = true
			}
		}
		if err := g.commit(); err != nil {
			return 0, err
		}
		if unsent, err = g.reportBacklog(); err != nil {
			return 0, err
		}
		if waits.isOver(now, unsent) || unsent == 0 && !waiting {
			break
		}
	}
	return unsent, nil
}

func (g *Gateway) refreshFalls(ctx context.Context) error {
	r, err := g.newRefresh(func(m *served) bool { return m.fall != nil })
	if r == nil {
		return err
	}
	return g.applyRefresh(g.readTerms(ctx, r))
}

// whyStopped returns the errors of all stopped meters.
func (g *Gateway) whyStopped() error {
	var causes []error
	for _, m := range g.config.Meters {
		causes = append(causes, g.meters[m.ID].stopped)
	}
	return errors.Join(causes...)
}

// leftOut describes the values of this run that are in no accepted or unsent reading.
func (g *Gateway) leftOut() (reasons []string) {
	if g.ignored > 0 {
		reasons = append(reasons, phrase.Count(uint64(g.ignored), "line")+" had no usable value")
	}
	if g.ignored+g.values == 0 {
		reasons = append(reasons, "it had no value")
	}
	if g.doubtful.Load() {
		reasons = append(reasons, "not all readings may count, as the log explains")
	}
	for _, id := range slices.Sorted(maps.Keys(g.meters)) {
		m := g.meters[id]
		if due := m.waitingUntil(); due != 0 {
			reasons = append(reasons, fmt.Sprintf("the last value of meter %s is not stored, because its next reading is due at %s", id, words.Time(due)))
		}
		if m.fall != nil {
			reasons = append(reasons, fmt.Sprintf("the values of meter %s are held, because its counter fell", id))
		}
		if m.isBehind() || m.counter != nil && m.counter.Doubt != nil {
			reasons = append(reasons, fmt.Sprintf("the last value of meter %s waits until its counter counts on", id))
		}
	}
	return reasons
}
