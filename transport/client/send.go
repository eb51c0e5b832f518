package client

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const (
	// commandLife is the longest time for which a command of [Client.Sign] can take effect.
	commandLife = 10 * time.Minute
	// lifeJitter shortens each life at random. Without it, equal payments that two programs sign with
	// one key in one millisecond would be one command.
	lifeJitter = commandLife / 100
)

// SignAndSend signs a command with the client's key, and sends it until its outcome is known or ctx ends.
// payload points to one of fsm's payload types with a single signature, such as [fsm.Withdraw]. The client
// fills in the header and the salt of a copy. The command expires within ten minutes.
//
// The error tells the caller what to do:
//
//   - [*Refused]: two nodes have confirmed the refusal, and the command has no effect.
//   - [*UnknownError]: the command may take effect. Pass its Command to [Client.Send].
//   - [*PendingError]: an earlier command needs [Client.Send] first, and this call signed nothing.
//   - Any other error: the call had no effect.
//
// Concurrent calls take turns, because they share [Config].Lane. If another program uses the nonce first,
// the command gets the next one, as in [Client.SubmitNumbered].
func (c *Client) SignAndSend(ctx context.Context, payload any) (Outcome, error) {
	if err := c.takeTurn(ctx); err != nil {
		return Outcome{}, err
	}
	defer c.endTurn()
	unsigned, _, err := c.prepare(ctx, payload)
	if err != nil {
		return Outcome{}, err
	}
	sent, outcome, err := c.SubmitNumberedWith(ctx, unsigned, c.config.Signer, nil)
	// SubmitNumberedWith returns NonceReplay only if it could not read whether the log has the command.
	if isUndecided(err) || IsCode(err, string(fsm.NonceReplay)) {
		c.unknown.add(sent)
		return Outcome{}, &UnknownError{Command: sent, Cause: err}
	}
	return outcome, err
}

// Sign is the first half of [Client.SignAndSend], for a caller that stores the command before [Client.Send].
// Send several commands in the order of signing: one that is overtaken is refused with NonceReplay.
func (c *Client) Sign(ctx context.Context, payload any) (envelope.Envelope, error) {
	if err := c.takeTurn(ctx); err != nil {
		return envelope.Envelope{}, err
	}
	defer c.endTurn()
	unsigned, nonce, err := c.prepare(ctx, payload)
	if err != nil {
		return envelope.Envelope{}, err
	}
	signed, err := command.SignWith(unsigned, c.config.Signer)
	if err != nil {
		return envelope.Envelope{}, err
	}
	c.reserved = nonce
	return signed, nil
}

// Send sends a signed command until its outcome is known or ctx ends. It never signs a command.
// Unlike [Client.Submit], it assumes that an earlier call or process may have sent the same bytes. So it checks
// a refusal against the log, and its error is either a confirmed [*Refused] or an [*UnknownError].
func (c *Client) Send(ctx context.Context, e envelope.Envelope) (Outcome, error) {
	c.unknown.add(e)
	outcome, err := c.submit(ctx, e, true)
	if isUndecided(err) {
		return Outcome{}, &UnknownError{Command: e, Cause: err}
	}
	c.unknown.remove(e)
	return outcome, err
}

// Signer returns a signer with the client's key and cluster, for an outbox or for commands that
// [Client.Sign] does not make. Its era is the latest one that the client has verified.
func (c *Client) Signer() command.Signer {
	s := command.Signer{External: c.config.Signer}
	cluster, _ := hex.DecodeString(c.config.Cluster) // nodes refuse the tokens and commands of an invalid ID
	copy(s.Cluster[:], cluster)
	if c.committee != nil {
		s.Era = c.committee.eraID()
	}
	return s
}

func (c *Client) takeTurn(ctx context.Context) error {
	select {
	case c.signing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for earlier commands of lane %s: %w", c.config.Lane, ctx.Err())
	}
}

func (c *Client) endTurn() { <-c.signing }

// prepare checks a payload, and returns its unsigned command with the lane's next nonce.
func (c *Client) prepare(ctx context.Context, payload any) (e envelope.Envelope, nonce uint64, err error) {
	body, err := c.checkedCopy(payload)
	if err != nil {
		return e, 0, err
	}
	if readings, ok := body.(*fsm.SubmitReadings); ok {
		if _, err := rand.Read(readings.Salt[:]); err != nil {
			return e, 0, fmt.Errorf("drawing a salt: %w", err)
		}
	}
	signer := c.Signer()
	if signer.Era, err = c.Era(ctx); err != nil {
		return e, 0, err
	}
	// This read also corrects the clock.
	if nonce, err = c.NextNonce(ctx, signer.KeyID(), c.config.Lane); err != nil {
		return e, 0, fmt.Errorf("reading the next nonce of lane %s: %w", c.config.Lane, err)
	}
	nonce = max(nonce, c.reserved+1)
	e, err = signer.Unsigned(body, c.config.Lane, nonce, c.Now(), commandLife-mathrand.N(lifeJitter))
	return e, nonce, err
}

// checkedCopy makes the checks that need no node, and returns a copy of the payload.
func (c *Client) checkedCopy(payload any) (any, error) {
	if c.config.Signer == nil {
		return nil, errors.New("signing a command: the client has no key")
	}
	draft, err := c.Signer().Unsigned(payload, c.config.Lane, 1, c.Now(), commandLife)
	if err != nil {
		return nil, err
	}
	parsed, err := command.Parse(draft)
	if err != nil {
		return nil, err
	}
	if earlier, found := c.unknown.blocking(draft); found {
		return nil, &PendingError{Earlier: earlier}
	}
	return parsed.Body(), nil
}
