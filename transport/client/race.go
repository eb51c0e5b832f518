package client

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/internal/keysign"
)

// tryNodes makes a request to one node after the other until usable accepts an answer. It
// begins with the node that answered last. won is nil if no answer was usable.
//
// Two URLs can lead to the same node. So an answer is not usable if it comes from a node in except.
// If none is usable and the committee has changed, its new members get the request too.
func (c *Client) tryNodes(ctx context.Context, r request, usable func(attempt) bool) (won *attempt, all []attempt) {
	nodes := c.order()
	won, all = c.raceAt(ctx, nodes, r, usable, nil)
	if won == nil && signerFailure(all) == nil {
		c.FindMembers(ctx)
		won, all = c.raceAt(ctx, c.untried(nodes), r, usable, all)
	}
	if won != nil {
		c.preferNode(won.node)
	}
	return won, all
}

// raceAt runs a race among some endpoints. It appends to the attempts that were made before.
func (c *Client) raceAt(ctx context.Context, nodes []*endpoint, r request, usable func(attempt) bool, all []attempt) (*attempt, []attempt) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	race := &race{
		client: c, request: r, news: make(chan news), over: make(chan struct{}),
		waiting: slices.DeleteFunc(slices.Clone(nodes), func(e *endpoint) bool { return e.isOneOf(r.except) }),
	}
	defer close(race.over)
	for {
		t, ended := race.next(ctx)
		if !ended {
			return nil, all
		}
		t.open = race.anySent() || slices.ContainsFunc(all, attempt.unanswered)
		all = append(all, t)
		if t.err == nil && usable(t) {
			return &all[len(all)-1], all
		}
	}
}

// A race has the attempts of one request at several nodes. A node may be paused or cut off, and the link may be slow. So
// the request goes to a further node only while all that have it are late: they have not begun to answer after
// Config.Patience and two round trips, or they move below the least rate. A long poll for news is not late before
// its end; one for a checkpoint is, since the node may be behind.
//
// A handshake that is late starts the next one. But a request leaves only when it has its turn, so a slow link carries it once.
//
// The caller repeats a race that has no winner. An overlong answer could delay that for hours, so beside one the race
// itself repeats the attempts that have failed.
type race struct {
	client  *Client
	request request
	waiting []*endpoint // that have no attempt yet
	runners []*runner
	news    chan news
	over    chan struct{}

	failed  []*endpoint // where another attempt may succeed
	retryAt time.Time   // of those
}

// A stage is how far an attempt has come.
type stage int

const (
	connecting stage = iota
	ready            // it waits for its turn
	asking
	answering
	ended
)

// A runner is one attempt of a race. Only the race's goroutine changes it.
type runner struct {
	call   *call
	stage  stage
	turn   chan struct{} // closed when the request may leave
	turnAt time.Time
}

// news is the message of an attempt that has reached a stage.
type news struct {
	runner  *runner
	stage   stage
	attempt attempt // when it has ended
}

// next returns the next attempt that ends. It returns false if none is left.
func (r *race) next(ctx context.Context) (attempt, bool) {
	for {
		var late <-chan time.Time
		if again := r.advance(ctx); !again.IsZero() {
			late = time.After(min(time.Until(again), r.client.config.Patience)) // a new stage may be late sooner
		}
		if len(r.runners) == 0 {
			return attempt{}, false
		}
		select {
		case <-late:
		case n := <-r.news:
			if r.record(n) {
				return n.attempt, true
			}
		}
	}
}

// advance gives a turn or starts an attempt, while all running ones are late. It returns when to look again, or
// zero if only news can change anything.
func (r *race) advance(ctx context.Context) time.Time {
	for {
		now := time.Now()
		if at := r.lateAt(asking, answering); at.After(now) {
			return at
		}
		if i := slices.IndexFunc(r.runners, func(other *runner) bool { return other.stage == ready }); i >= 0 {
			next := r.runners[i]
			next.stage, next.turnAt = asking, now
			close(next.turn)
			continue
		}
		if len(r.waiting) == 0 {
			if len(r.failed) == 0 {
				return time.Time{}
			}
			if now.Before(r.retryAt) || !r.anyOverlong() {
				return now.Add(longestPause)
			}
			r.waiting, r.failed = r.failed, nil
		}
		if at := r.lateAt(connecting); at.After(now) {
			return at
		}
		r.start(ctx, r.waiting[0])
		r.waiting = r.waiting[1:]
	}
}

// lateAt returns when all attempts in some stages are late.
func (r *race) lateAt(stages ...stage) (latest time.Time) {
	for _, other := range r.runners {
		if !slices.Contains(stages, other.stage) {
			continue
		}
		// An attempt that has just got its turn has not begun its own time yet.
		for _, at := range []time.Time{other.call.exchange.LateAt(), other.turnAt.Add(r.client.config.Patience)} {
			if at.After(latest) {
				latest = at
			}
		}
	}
	return latest
}

func (r *race) start(ctx context.Context, node *endpoint) {
	own := &runner{call: r.client.newCall(ctx, node, r.request), turn: make(chan struct{})}
	r.runners = append(r.runners, own)
	own.call.awaitTurn = func(ctx context.Context) {
		r.report(news{runner: own, stage: ready})
		select {
		case <-own.turn:
		case <-ctx.Done():
		}
	}
	own.call.onAnswer = func() { r.report(news{runner: own, stage: answering}) }
	go func() {
		t := own.call.finish()
		if t.err == nil && slices.Contains(r.request.except, t.answer.by) {
			t.err = fmt.Errorf("it leads to %s, which has answered before", t.answer.by)
		}
		r.report(news{runner: own, stage: ended, attempt: t})
	}()
}

func (r *race) report(n news) {
	select {
	case r.news <- n:
	case <-r.over:
	}
}

// record notes the stage of an attempt, and reports whether one has ended.
func (r *race) record(n news) bool {
	if !slices.Contains(r.runners, n.runner) {
		return false // it was put back
	}
	n.runner.stage = max(n.runner.stage, n.stage) // a repeated request has its turn already
	switch {
	case n.stage == ended:
		r.runners = slices.DeleteFunc(r.runners, func(other *runner) bool { return other == n.runner })
		r.recordFailure(n.attempt)
	case n.stage == answering && r.request.method == http.MethodGet:
		r.putBackUnanswered()
	}
	return n.stage == ended
}

// recordFailure keeps the node of a failed attempt for a retry, unless only people can end the cause.
func (r *race) recordFailure(t attempt) {
	if t.succeeded() || isLasting(t.err) || keysign.Failed(t.err) {
		return
	}
	r.failed = append(r.failed, t.node)
	if at := time.Now().Add(max(longestPause, t.answer.retryAfter)); at.After(r.retryAt) {
		r.retryAt = at
	}
}

func (r *race) anyOverlong() bool {
	return slices.ContainsFunc(r.runners, func(other *runner) bool { return other.call.exchange.Overlong() })
}

// putBackUnanswered cancels the reads that wait for their first byte, since their answers would share the link with the one
// that has begun. Their nodes get the request again if that one fails or is late.
func (r *race) putBackUnanswered() {
	r.runners = slices.DeleteFunc(r.runners, func(other *runner) bool {
		if other.stage == asking {
			other.call.exchange.End()
			r.waiting = append(r.waiting, other.call.node)
		}
		return other.stage == asking
	})
}

// anySent reports whether a running attempt may have brought the request to its node.
func (r *race) anySent() bool {
	return slices.ContainsFunc(r.runners, func(other *runner) bool { return other.stage >= asking })
}
