package signing

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// SingleFlags are the flags of every shortcut for a command with one signature.
func SingleFlags() []cli.Flag {
	own := []cli.Flag{
		&cli.StringFlag{Name: "lane", Value: ownLane, Usage: "sequence of nonces to use"},
		shell.KeyFlag("the signer"), shell.YesFlag(), ValidForFlag(), shell.OutFlag("the command"),
		shell.JSONFlag(), WaitFinalFlag(),
	}
	return append(append(own, previewFlags()...), shell.ClusterFlags()...)
}

// Single is a shortcut for a command with one signature.
type Single struct {
	Name string
	// Build makes the payload. It may read from the node.
	Build func(ctx context.Context, node *client.Client, h fsm.Header) (any, error)
	// Confirmed, if set, runs after the person's confirmation, just before the command is sent.
	Confirmed func() error
	// Accepted, if set, runs after the command was accepted.
	Accepted func(api.Outcome) error
	// Continued means that the caller takes or names the next step, so the outcome names none.
	Continued bool
}

// continued is the note for [Single.Continued].
type continued struct{}

// ownLane is the lane of the commands that people send by hand.
const ownLane = "14"

// RunSingle builds, explains, signs and sends a command with one signature.
func RunSingle(c *cli.Context, name string, build func(h fsm.Header) (any, error)) error {
	return Single{Name: name, Build: func(_ context.Context, _ *client.Client, h fsm.Header) (any, error) { return build(h) }}.Run(c)
}

func (s Single) Run(c *cli.Context) error {
	if err := shell.RequireFlags(c, "key", "genesis"); err != nil {
		return err
	}
	key, err := shell.SigningKey(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	e, err := s.unsigned(ctx, c, node, envelope.KeyID(key.ID()))
	if err != nil {
		return err
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	if c.Bool("check") || c.Bool("dry-run") {
		return preview(c, e, g)
	}
	if err := s.review(c, e, g); err != nil {
		return err
	}
	shell.Noted(c)[continued{}] = s.Continued
	outcome, status, err := SendNumbered(c, node, e, key)
	if err := shell.StatusOr(status, err); err != nil || s.Accepted == nil {
		return err
	}
	return s.Accepted(outcome)
}

// review shows a command in words, and returns an error unless the person confirms it.
func (s Single) review(c *cli.Context, e envelope.Envelope, g *genesis.Signed) error {
	if err := (batch{e}).preview(c, g); err != nil {
		return err
	}
	if err := shell.Confirm(c, "Sign and send this?"); err != nil || s.Confirmed == nil {
		return err
	}
	return s.Confirmed()
}

// unsigned returns the command with the next nonce of its signer.
func (s Single) unsigned(ctx context.Context, c *cli.Context, node *client.Client, signer envelope.KeyID) (envelope.Envelope, error) {
	lane := cmp.Or(c.String("lane"), ownLane)
	nonce, err := node.NextNonce(ctx, signer, lane)
	if err != nil {
		return envelope.Envelope{}, fmt.Errorf("requesting the next nonce of lane %s: %w", lane, err)
	}
	p, err := HeadersFor(c)
	if err != nil {
		return envelope.Envelope{}, err
	}
	payload, err := s.Build(ctx, node, distinct(p.Single(lane, nonce, &signer)))
	if err != nil {
		return envelope.Envelope{}, err
	}
	return Unsigned(s.Name, payload)
}

// distinct shortens the life of a command by a random part of up to 1 %. Otherwise equal payments
// from two terminals with one key would be one command if both begin in the same millisecond, and
// only one would be paid.
func distinct(h fsm.Header) fsm.Header {
	h.ExpiresAt -= rand.Int64N((h.ExpiresAt-h.IssuedAt)/100 + 1)
	return h
}

// Unsigned encodes the payload of a shortcut. It refuses flags with words that the cluster
// does not accept.
func Unsigned(name string, payload any) (envelope.Envelope, error) {
	e := command.Unsigned(name, payload)
	if err := command.Check(e); err != nil {
		return e, shell.Usage("%v", err)
	}
	return e, nil
}
