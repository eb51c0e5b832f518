package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

const (
	// silentNodePatience bounds how long a node that is down delays the others.
	silentNodePatience = 5 * time.Second
	// farHandshake is enough for the handshake with a node at a round trip of 800 ms.
	farHandshake = 2 * time.Second
	// unlimited is the time of a node until another one has answered. Its request has limits of its own.
	unlimited = 365 * 24 * time.Hour
	// slowNodeGrace bounds how long a node that answers slowly delays the others. Once most requests have ended, and
	// one with an answer, the rest gets as much time again as they took, and this.
	slowNodeGrace = 30 * time.Second
)

var errSlowNode = errors.New("it responds much more slowly than the other nodes")

// noneAnswered returns the refusal that a node gave, or the reasons why there is none.
func (c *Client) noneAnswered(all []attempt, failed NodeErrors) error {
	for _, t := range all {
		if t.err == nil && t.answer.problem != nil && t.answer.status < 500 {
			return refused(t.answer.problem)
		}
	}
	return cmp.Or(signerFailure(all), fmt.Errorf("%w: %w", ErrUnavailable, c.unanswered(failed.or(errors.New("no response was readable")))))
}

// readAll is requestAll for a read, which the memory of the context may have.
func (c *Client) readAll(ctx context.Context, forms ...request) []attempt {
	return readonce.Do(ctx, c.keyOf("all", forms[0]), func() ([]attempt, bool) {
		all := c.requestAll(ctx, forms...)
		return all, ctx.Err() == nil && slices.ContainsFunc(all, attempt.succeeded)
	})
}

// requestAll makes a request to all nodes at the same time. It waits and repeats it if every node that answers
// limits the rate. A request can have several forms: a node that does not know one gets the next.
func (c *Client) requestAll(ctx context.Context, forms ...request) []attempt {
	for round := 0; ; round++ {
		all, limited, others, wait := c.requestEach(ctx, forms), false, false, time.Duration(0)
		for _, t := range all {
			if t.isLimited() {
				limited, wait = true, max(wait, t.answer.retryAfter)
			} else if t.err == nil {
				others = true
			}
		}
		if !limited || others || c.config.NoRetry || !pause(ctx, round, wait) {
			return all
		}
	}
}

// isLimited reports whether the node has refused the request for its rate.
func (t attempt) isLimited() bool {
	return t.err == nil && t.answer.problem != nil && t.answer.problem.Code == codeRateLimited
}

// requestEach makes a request to all nodes, once. If the client learns of a change meanwhile, the new members get
// it too, and the failures of the former ones are left out.
func (c *Client) requestEach(ctx context.Context, forms []request) []attempt {
	nodes := c.endpoints()
	all := c.requestTogether(ctx, nodes, forms, silentNodePatience)
	if ctx.Err() == nil && noneWasInTime(all) { // the client's own link may be the slow one
		for i, again := range c.requestTogether(ctx, nodes, forms, c.config.Timeout) {
			again.sent = again.sent || all[i].sent
			all[i] = again
		}
	}
	c.FindMembers(ctx)
	all = append(all, c.requestTogether(ctx, c.untried(nodes), forms, silentNodePatience)...)
	return slices.DeleteFunc(all, func(t attempt) bool { return t.err != nil && !slices.Contains(c.endpoints(), t.node) })
}

// noneWasInTime reports whether no node has answered, and one might have with more time.
func noneWasInTime(all []attempt) bool {
	answered := slices.ContainsFunc(all, func(t attempt) bool { return t.err == nil })
	return !answered && slices.ContainsFunc(all, func(t attempt) bool { return errors.Is(t.err, context.DeadlineExceeded) })
}

// requestTogether makes a request to some nodes at the same time.
func (c *Client) requestTogether(ctx context.Context, nodes []*endpoint, forms []request, patience time.Duration) []attempt {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	grace := time.AfterFunc(math.MaxInt64, func() { cancel(errSlowNode) })
	defer grace.Stop()
	began := time.Now()
	all := make([]attempt, len(nodes))
	var running sync.WaitGroup
	var ended, answers atomic.Int64
	beginGrace := sync.OnceFunc(func() { grace.Reset(time.Since(began) + slowNodeGrace) })
	answered := make(chan struct{})
	noteAnswer := sync.OnceFunc(func() { close(answered) })
	send := func(i int) {
		running.Go(func() {
			limit := transfer.NewLimit(ctx, unlimited)
			defer limit.End()
			go nodes[i].limitAfter(answered, limit)
			all[i] = c.requestInForms(limit, nodes[i], forms, patience)
			if all[i].err == nil {
				answers.Add(1)
				noteAnswer()
			}
			if all[i].err != nil && errors.Is(context.Cause(ctx), errSlowNode) {
				all[i].err = errSlowNode
			}
			if int(ended.Add(1)) > len(nodes)/2 && answers.Load() > 0 {
				beginGrace()
			}
		})
	}
	ahead := c.clock.correction()
	for i := range nodes {
		send(i)
	}
	running.Wait()

	// Once two nodes have corrected the clock, those that refused the first token get a new one.
	for i := range nodes {
		if c.correctedSince(ahead) && (errors.Is(all[i].err, errClock) || all[i].answer.status == http.StatusUnauthorized) {
			send(i)
		}
	}
	running.Wait()
	return all
}

// limitAfter limits a request to this node once another node has answered. It leaves the caller half of its time for the
// next steps. The wait for a handshake counts from its beginning, so all requests together wait once for a silent node.
func (e *endpoint) limitAfter(answered <-chan struct{}, limit *transfer.Limit) {
	select {
	case <-answered:
	case <-limit.Done():
		return
	}
	deadline, _ := transfer.Deadline(limit)
	half := time.Until(deadline) / 2
	limit.Shorten(half)
	since, silent := e.pool.SilentSince()
	if !silent {
		return
	}
	patience := min(max(half, farHandshake), silentNodePatience)
	select {
	case <-time.After(time.Until(since.Add(patience))):
		if still, silent := e.pool.SilentSince(); silent && still.Equal(since) {
			limit.Shorten(0)
		}
	case <-limit.Done():
	}
}

// requestInForms sends a node one form of a request after the other, until it knows one.
func (c *Client) requestInForms(ctx context.Context, e *endpoint, forms []request, patience time.Duration) (t attempt) {
	for _, r := range forms {
		r.timeout = patience
		if t = c.requestFrom(ctx, e, r); !t.lacksForm() {
			break
		}
	}
	return t
}

// lacksForm reports whether a node has refused a request as an older release refuses a new parameter, or lacks the
// command that the request names.
func (t attempt) lacksForm() bool {
	p := t.answer.problem
	return t.err == nil && p != nil && (p.Code == codeNotFound || p.Code == string(fsm.MalformedPayload))
}
