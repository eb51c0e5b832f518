package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ErrNotFinal means that a wait ended before a cosigned checkpoint covered a command. The command is in the log,
// and the outcome that comes with the error stands. Do not sign another command.
var ErrNotFinal = errors.New("the command is logged, but no cosigned checkpoint covers it yet")

// waitFinal lets a node delay its answer until a checkpoint covers it.
const waitFinal = "final"

// pollsPerPause is how often a poll uses each pause. So it ends soon after its event, also on a far committee.
const pollsPerPause = 4

// Poll calls done, with growing pauses, until it returns true. It returns the cause of ctx if that ends first.
// A node that is behind answers without ever making progress. So after Config.Patience, the requests
// of each call begin with another node.
func (c *Client) Poll(ctx context.Context, done func() bool) error {
	began, node := time.Now(), c.last.Load()
	for round := 0; !done(); round++ {
		if ctx.Err() != nil || !pause(ctx, round/pollsPerPause, 0) {
			return context.Cause(ctx)
		}
		if time.Since(began) >= c.config.Patience {
			node++
			c.last.Store(node)
		}
	}
	return nil
}

// CatchUp makes the next requests begin with a node that has applied what the leader has. Call it before a read
// that shows a node's own state, such as the asset. It needs a key, and gives up silently if there is no leader.
func (c *Client) CatchUp(ctx context.Context) {
	ctx = readonce.With(ctx, nil) // only a request chooses a node
	// With a leader only a minority is behind, and each of these nodes holds the read until it is late.
	within := func(roundTrip time.Duration) bool {
		ctx, cancel := transfer.WithTimeout(ctx, time.Duration(len(c.endpoints())/2+1)*(c.config.Patience+3*roundTrip))
		defer cancel()
		_, _ = Read(ctx, c, api.GetMarkets, url.Values{"limit": {"1"}})
		return ctx.Err() == nil
	}
	known := c.roundTripTime()
	if !within(known) && c.roundTripTime() > known+c.config.Patience/10 { // the first connection has shown a distance
		within(c.roundTripTime())
	}
}

// roundTripTime returns the longest round trip that a connection has shown, or 0.
func (c *Client) roundTripTime() (longest time.Duration) {
	for _, e := range c.endpoints() {
		longest = max(longest, e.pool.RoundTrip())
	}
	return longest
}

// AwaitFinal waits until a checkpoint that the committee cosigned covers the outcome of a
// command, or ctx ends. The error is then [ErrNotFinal] if a node has reported the outcome.
func (c *Client) AwaitFinal(ctx context.Context, id envelope.Identity) (Outcome, error) {
	var known Outcome
	var err error
	var query url.Values // the first request does not wait, so that the outcome is known if the time runs out
	ended := c.Poll(ctx, func() bool {
		var o Outcome
		o, _, err = c.outcomeFrom(ctx, id, query)
		query = url.Values{"wait": {waitFinal}}
		if o.ID != "" {
			known = o
			return o.Final
		}
		return !IsCode(err, codeNotFound) && ctx.Err() == nil
	})
	switch {
	case ended == nil:
		return known, err
	case known.ID != "":
		return known, notFinal(known, ended)
	case !IsCode(err, codeNotFound):
		ended = errors.Join(ended, err)
	}
	return known, fmt.Errorf("waiting for a cosigned checkpoint over %s: %w", id, ended)
}

// AwaitCheckpoint waits until a checkpoint that the committee cosigned covers an outcome that
// Submit has returned. It needs no key. If ctx ends first, the error is [ErrNotFinal].
func (c *Client) AwaitCheckpoint(ctx context.Context, o Outcome) (Outcome, error) {
	if o.Final {
		return o, nil
	}
	last := o.Leaf
	for _, leaf := range o.Receipts {
		last = max(last, leaf)
	}
	ended := c.Poll(ctx, func() bool {
		size, err := c.FinalSize(ctx)
		return err == nil && size > uint64(last)
	})
	if ended != nil {
		return o, notFinal(o, ended)
	}
	o.Final = true
	return o, nil
}

func notFinal(o Outcome, cause error) error {
	return fmt.Errorf("waiting for a cosigned checkpoint over %s: %w: %w", o.ID, ErrNotFinal, cause)
}

// Receipt waits until the receipt at a journal leaf can be proven, and returns the receipt
// file. Package receipt verifies it. A receipt that the client's key may not read looks like one
// that does not exist yet.
func (c *Client) Receipt(ctx context.Context, leaf uint64) ([]byte, error) {
	var proof []byte
	var err, missing error
	var query url.Values // the first request does not wait, so that the reason is known if the time runs out
	ended := c.Poll(ctx, func() bool {
		proof, err = Read(ctx, c, api.GetReceiptProof.Of(leaf), query)
		query = url.Values{"wait": {waitFinal}}
		if IsCode(err, codeNotFound) {
			missing = err
			return false
		}
		return err == nil || missing == nil || ctx.Err() == nil
	})
	if ended != nil {
		return nil, fmt.Errorf("waiting for the proof of leaf %d: %w", leaf, missing)
	}
	return proof, err
}
