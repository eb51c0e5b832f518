package agent

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tallyvault/tallyvault/transport/client"
)

// pageAhead is a request for a page of readings that runs while the agent votes on the page before.
type pageAhead struct {
	cancel context.CancelFunc
	answer chan pageAnswer
}

type pageAnswer struct {
	client.OpenReadings
	err error
}

// fetch returns the readings after the cursor, and the number of the newest reading. If there are
// more than one page, it requests the next page too, and does not wait for it.
func (w *marketVoter) fetch(ctx context.Context) (client.OpenReadings, error) {
	page := w.awaitPage(ctx)
	if page.err != nil {
		return page.OpenReadings, fmt.Errorf("requesting readings: %w", page.err)
	}
	w.otherBases = page.OtherBases
	w.caughtUp = w.caughtUp || page.Next == ""
	w.agent.recordAnswer(w.market)
	w.agent.metrics.newest.WithLabelValues(w.market).Set(float64(page.Last))
	if n := len(page.Readings.Readings); page.Next != "" && n > 0 {
		w.request(ctx, uint64(page.Readings.Readings[n-1].Number))
	}
	return page.OpenReadings, nil
}

// awaitPage waits for the page after the cursor. It begins again if the client enters a new era meanwhile.
func (w *marketVoter) awaitPage(ctx context.Context) pageAnswer {
	nodes := w.agent.config.Client
	for {
		left := nodes.EraLeft()
		w.enterEra(nodes.Recoveries())
		if w.ahead == nil {
			w.request(ctx, w.cursor)
		}
		select {
		case <-left:
		case page := <-w.ahead.answer:
			w.dropAhead()
			if slices.Equal(w.recoveries, nodes.Recoveries()) {
				return page
			}
		}
	}
}

// enterEra begins with the first open reading again after a recovery. The end of the journal may be lost, with
// readings, votes and meters. New readings then get numbers that the cursor has passed.
func (w *marketVoter) enterEra(recoveries []client.Recovery) {
	if slices.Equal(w.recoveries, recoveries) {
		return
	}
	w.dropAhead()
	clear(w.facts)
	w.recoveries, w.cursor, w.caughtUp, w.waiting, w.held, w.nonce = recoveries, 0, false, nil, nil, 0
}

// request begins to read the readings after a number. A stale state is good enough, since an
// attestation names its readings by hash. Until the agent has caught up it needs linearizable reads,
// which show all votes that this oracle cast before a restart. Then the node answers as soon as
// there is a new reading.
func (w *marketVoter) request(ctx context.Context, after uint64) {
	query := url.Values{"consistency": {"stale"}}
	switch {
	case !w.caughtUp:
		query.Set("consistency", "linearizable")
	case len(w.held) > 0:
		query.Set("wait", "1")
	case len(w.waiting) > 0:
		query.Set("wait", strconv.Itoa(waitingSeconds))
	default:
		query.Set("wait", strconv.Itoa(pollSeconds))
	}
	ctx, cancel := context.WithCancel(ctx)
	ahead := &pageAhead{cancel: cancel, answer: make(chan pageAnswer, 1)}
	go func() {
		defer close(ahead.answer)
		list, err := w.agent.config.Client.Feed(ctx, w.market, after, query)
		ahead.answer <- pageAnswer{list, err}
	}()
	w.ahead = ahead
}

// dropAhead ends the request for the next page and waits for its end.
func (w *marketVoter) dropAhead() {
	if w.ahead == nil {
		return
	}
	w.ahead.cancel()
	for range w.ahead.answer { // until it is closed
	}
	w.ahead = nil
}

func (a *Agent) recordAnswer(market string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastAnswer[market] = time.Now()
}
