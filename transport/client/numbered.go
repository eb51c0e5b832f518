package client

import (
	"context"
	"crypto"
	"errors"
	"fmt"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// mostDoublings bounds the pause after a lost nonce. Of the programs that compete for one, one
// wins each time, so the others need not wait long.
const mostDoublings = 2

// SubmitNumbered signs a single-signature command and sends it like [Client.Submit]. The
// nonce in its header is only the first attempt: another program with the same key may use it
// first. Then SubmitNumbered signs the command again with the lane's next nonce. It does so
// only after two nodes have confirmed that the nonce is used and that the log lacks the earlier
// bytes: then these can never take effect.
//
// keep, unless it is nil, gets each signed command before it is sent. SubmitNumbered returns
// the command that was sent last, or one without a signature if none was sent. The client's
// key must be the signer's, unless the cluster's records are public.
func (c *Client) SubmitNumbered(ctx context.Context, unsigned envelope.Envelope, key ed25519.PrivateKey, keep func(envelope.Envelope) error) (envelope.Envelope, Outcome, error) {
	return c.SubmitNumberedWith(ctx, unsigned, key, keep)
}

// SubmitNumberedWith is [Client.SubmitNumbered] for any signer with an Ed25519 key. The command may have its
// signature already, so that ctx need not cover the wait for a person.
func (c *Client) SubmitNumberedWith(ctx context.Context, unsigned envelope.Envelope, key crypto.Signer, keep func(envelope.Envelope) error) (envelope.Envelope, Outcome, error) {
	for round := 0; ; round++ {
		e, err := unsigned, error(nil)
		if !keysign.HasSigned(key, e) {
			e, err = command.SignWith(unsigned, key)
		}
		if err != nil {
			return envelope.Envelope{}, Outcome{}, err
		}
		if keep != nil {
			if err := keep(e); err != nil {
				return envelope.Envelope{}, Outcome{}, err
			}
		}
		outcome, err := c.Submit(ctx, e)
		refusal, refused := errors.AsType[*Refused](err)
		if !refused || refusal.Code != string(fsm.NonceReplay) || refusal.Unconfirmed {
			return e, outcome, err
		}
		next, known, err := c.afterReplay(ctx, e, err)
		if next == 0 {
			return e, known, err
		}
		if !pause(ctx, min(round, mostDoublings), 0) {
			return e, outcome, fmt.Errorf("%w: other programs with the same key use the nonces of its lane faster", ErrUnavailable)
		}
		if unsigned, err = command.WithNonce(unsigned, next); err != nil {
			return e, outcome, err
		}
	}
}

// afterReplay finds out whether a command that was refused for its nonce was logged after
// all. If so, it returns the outcome. If the command can never be logged any more, it returns
// the next nonce of the lane.
func (c *Client) afterReplay(ctx context.Context, e envelope.Envelope, refusal error) (next uint64, known Outcome, err error) {
	parsed, err := command.Parse(e)
	if err != nil {
		return 0, Outcome{}, err
	}
	h := parsed.Header()
	last, entry, err := c.LastNonce(ctx, e.Signatures[0].KeyID, h.Lane)
	if err != nil {
		return 0, Outcome{}, errors.Join(refusal, fmt.Errorf("reading the last nonce of lane %s: %w", h.Lane, err))
	}
	known, err = c.OutcomeSince(ctx, e.Identity(), entry)
	switch {
	case known.ID != "" && !IsCode(err, string(fsm.NonceReplay)):
		return 0, known, err
	case known.ID == "" && !IsCode(err, codeNotFound):
		return 0, Outcome{}, fmt.Errorf("%w: %w", ErrUnknown, err)
	case last < h.Nonce:
		return 0, Outcome{}, fmt.Errorf("%w: a node calls nonce %d used, but the last one of lane %s is %d", ErrUnknown, h.Nonce, h.Lane, last)
	}
	return last + 1, known, nil // the nonces of a lane never go back
}
