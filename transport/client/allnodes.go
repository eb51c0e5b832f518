package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// inboxTimeout bounds how long a node that is down delays the others.
const inboxTimeout = 5 * time.Second

// noneAnswered returns the refusal that a node gave, or the reasons why there is none.
func (c *Client) noneAnswered(all []attempt, failed NodeErrors) error {
	for _, t := range all {
		if t.err == nil && t.answer.problem != nil && t.answer.status < 500 {
			return refused(t.answer.problem)
		}
	}
	return cmp.Or(signerFailure(all), fmt.Errorf("%w: %w", ErrUnavailable, c.unanswered(failed.or(errors.New("no answer was readable")))))
}

// requestAll makes a request to all nodes at the same time. It waits and repeats it if every node that answers
// limits the rate.
func (c *Client) requestAll(ctx context.Context, r request) []attempt {
	for round := 0; ; round++ {
		all, limited, others, wait := c.requestEach(ctx, r), false, false, time.Duration(0)
		for _, t := range all {
			if p := t.answer.problem; t.err == nil && p != nil && p.Code == codeRateLimited {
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

// requestEach makes a request to all nodes, once. If the client learns of a change meanwhile, the new members get
// it too, and the failures of the former ones are left out.
func (c *Client) requestEach(ctx context.Context, r request) []attempt {
	nodes := c.endpoints()
	all := c.requestTogether(ctx, nodes, r)
	c.FindMembers(ctx)
	all = append(all, c.requestTogether(ctx, c.untried(nodes), r)...)
	return slices.DeleteFunc(all, func(t attempt) bool { return t.err != nil && !slices.Contains(c.endpoints(), t.node) })
}

// requestTogether makes a request to some nodes at the same time.
func (c *Client) requestTogether(ctx context.Context, nodes []*endpoint, r request) []attempt {
	r.timeout = inboxTimeout
	all := make([]attempt, len(nodes))
	var running sync.WaitGroup
	send := func(i int) { running.Go(func() { all[i] = c.requestFrom(ctx, nodes[i], r) }) }
	ahead := c.ahead.Load()
	for i := range nodes {
		send(i)
	}
	running.Wait()

	// Once two nodes have corrected the clock, those that refused the first token get a new one.
	for i := range nodes {
		if c.ahead.Load() != ahead && (errors.Is(all[i].err, errClock) || all[i].answer.status == http.StatusUnauthorized) {
			send(i)
		}
	}
	running.Wait()
	return all
}
