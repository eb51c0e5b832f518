package client

import (
	"context"
	"fmt"
	"net/url"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
)

// AwaitFinal waits until a checkpoint that the committee cosigned covers the outcome of a
// command, or ctx ends.
func (c *Client) AwaitFinal(ctx context.Context, id envelope.Identity) (Outcome, error) {
	for round := 0; ; round++ {
		o, _, err := c.outcomeFrom(ctx, id, url.Values{"wait": {"final"}})
		if o.Final || (err != nil && !IsCode(err, codeNotFound) && o.ID == "") {
			return o, err
		}
		if !pause(ctx, round, 0) {
			return o, fmt.Errorf("waiting for a cosigned checkpoint over %s: %w", id, context.Cause(ctx))
		}
	}
}

// AwaitCheckpoint waits until a checkpoint that the committee cosigned covers an outcome that
// Submit has returned, or ctx ends. It needs no key.
func (c *Client) AwaitCheckpoint(ctx context.Context, o Outcome) (Outcome, error) {
	last := o.Leaf
	for _, leaf := range o.Receipts {
		last = max(last, leaf)
	}
	for round := 0; !o.Final; round++ {
		size, err := c.FinalSize(ctx)
		if o.Final = err == nil && size > uint64(last); !o.Final && !pause(ctx, round, 0) {
			return o, fmt.Errorf("waiting for a cosigned checkpoint over %s: %w", o.ID, context.Cause(ctx))
		}
	}
	return o, nil
}

// Receipt waits until the receipt at a journal leaf can be proven, and returns the receipt
// file. Package receipt verifies it. A receipt that the client's key may not read looks like one
// that does not exist yet.
func (c *Client) Receipt(ctx context.Context, leaf uint64) ([]byte, error) {
	var query url.Values // the first request does not wait, so that the reason is known if the time runs out
	var missing error
	for round := 0; ; round++ {
		proof, err := Read(ctx, c, api.GetReceiptProof.Of(leaf), query)
		switch {
		case IsCode(err, codeNotFound):
			missing = err
		case err == nil || missing == nil || ctx.Err() == nil:
			return proof, err
		}
		if ctx.Err() != nil || query != nil && !pause(ctx, round, 0) {
			return nil, fmt.Errorf("waiting for the proof of leaf %d: %w", leaf, missing)
		}
		query = url.Values{"wait": {"final"}}
	}
}
