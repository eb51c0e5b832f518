package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// singleFlags are the flags of every shortcut for a command with one signature.
func singleFlags() []cli.Flag {
	own := []cli.Flag{
		&cli.StringFlag{Name: "lane", Value: ownLane, Usage: "sequence of nonces to use"},
		keyFlag("the signer"), yesFlag(), validForFlag(), outFlag("the command"),
		jsonFlag(), waitFinalFlag(),
	}
	return append(append(own, previewFlags()...), clusterFlags()...)
}

// single is a shortcut for a command with one signature.
type single struct {
	name string
	// build makes the payload. It may read from the node.
	build func(ctx context.Context, node *client.Client, h fsm.Header) (any, error)
	// confirmed, if set, runs after the person's confirmation, just before the command is sent.
	confirmed func() error
	// accepted, if set, runs after the command was accepted.
	accepted func(api.Outcome) error
}

// ownLane is the lane of the commands that people send by hand.
const ownLane = "14"

// runSingle builds, explains, signs and sends a command with one signature.
func runSingle(c *cli.Context, name string, build func(h fsm.Header) (any, error)) error {
	return single{name: name, build: func(_ context.Context, _ *client.Client, h fsm.Header) (any, error) { return build(h) }}.run(c)
}

func (s single) run(c *cli.Context) error {
	if err := requireFlags(c, "key", "genesis"); err != nil {
		return err
	}
	key, err := signingKey(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := connect(c)
	if err != nil {
		return err
	}
	defer done()
	e, err := s.unsigned(ctx, c, node, envelope.KeyID(key.ID()))
	if err != nil {
		return err
	}
	g, err := readGenesis(c)
	if err != nil {
		return err
	}
	if c.Bool("check") || c.Bool("dry-run") {
		return preview(c, e, g)
	}
	if err := s.review(c, e, g); err != nil {
		return err
	}
	outcome, status, err := sendNumbered(ctx, c, node, e, key)
	if err := statusOr(status, err); err != nil || s.accepted == nil {
		return err
	}
	return s.accepted(outcome)
}

// review shows a command in words, and returns an error unless the person confirms it.
func (s single) review(c *cli.Context, e envelope.Envelope, g *genesis.Signed) error {
	said, err := describer(c, g).Command(e)
	if err != nil {
		return err
	}
	printMessage(c, "%s", said)
	if err := confirm(c, "Sign and send this?"); err != nil || s.confirmed == nil {
		return err
	}
	return s.confirmed()
}

// unsigned returns the command with the next nonce of its signer.
func (s single) unsigned(ctx context.Context, c *cli.Context, node *client.Client, signer envelope.KeyID) (envelope.Envelope, error) {
	lane := cmp.Or(c.String("lane"), ownLane)
	nonce, err := node.NextNonce(ctx, signer, lane)
	if err != nil {
		return envelope.Envelope{}, fmt.Errorf("requesting the next nonce of lane %s: %w", lane, err)
	}
	p, err := headersFor(c)
	if err != nil {
		return envelope.Envelope{}, err
	}
	payload, err := s.build(ctx, node, distinct(p.Single(lane, nonce, &signer)))
	if err != nil {
		return envelope.Envelope{}, err
	}
	return unsigned(s.name, payload)
}

// distinct shortens the life of a command by a random part of up to 1 %. Otherwise equal payments
// from two terminals with one key would be one command if both begin in the same millisecond, and
// only one would be paid.
func distinct(h fsm.Header) fsm.Header {
	h.ExpiresAt -= rand.Int64N((h.ExpiresAt-h.IssuedAt)/100 + 1)
	return h
}

// unsigned encodes the payload of a shortcut. It refuses flags with words that the cluster
// does not accept.
func unsigned(name string, payload any) (envelope.Envelope, error) {
	e := command.Unsigned(name, payload)
	if err := command.Check(e); err != nil {
		return e, usage("%v", err)
	}
	return e, nil
}

// statusOr returns the error, or else the exit status of a command that was not accepted.
func statusOr(status exitStatus, err error) error {
	if err == nil && status != exitDone {
		return status
	}
	return err
}

// reportAndSave prints the outcome of a command that was sent. If that is unknown and --out has not
// saved the command, it does.
func reportAndSave(ctx context.Context, c *cli.Context, node *client.Client, e envelope.Envelope, outcome api.Outcome, err error) error {
	_, status, err := reportSent(ctx, c, node, e, outcome, err)
	if status == exitUnknown && !c.IsSet("out") {
		saveUnresolved(c, e)
	}
	return statusOr(status, err)
}

// idArgument parses the first argument, an id.
func idArgument(c *cli.Context) (id [32]byte, err error) {
	parsed, err := envelope.ParseIdentity(c.Args().First())
	if err != nil {
		return id, usage("%q is not an id of 64 digits; tallyvault explain %s shows the whole one, and tallyvault treasury list all of them", c.Args().First(), phrase.Quote(c.Args().First()))
	}
	return parsed, nil
}

// maxBodyFile bounds a proposal or a file of rules.
const maxBodyFile = 64 << 10

// readFileOrInput reads a file, or standard input where the path is a dash.
func readFileOrInput(c *cli.Context, path string, most int) ([]byte, error) {
	if path == "-" {
		return smallfile.From(c.App.Reader, "standard input", most)
	}
	return smallfile.Read(path, most)
}

// treasuryVote shows the disbursement before it asks for confirmation. It computes the
// signed hash from the text shown, so a node cannot show one thing and have another signed.
func treasuryVote(c *cli.Context) error {
	if err := requireArguments(c, 1, 1); err != nil {
		return err
	}
	verdict := c.String("verdict")
	if verdict != fsm.VerdictApprove && verdict != fsm.VerdictReject {
		return usage("--verdict must be %s or %s, found %q", fsm.VerdictApprove, fsm.VerdictReject, verdict)
	}
	id, err := idArgument(c)
	if err != nil {
		return err
	}
	return single{name: "vote", build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
		var d api.OneDisbursement
		if err := node.Get(ctx, disbursementPath(c.Args().First()), nil, &d); err != nil {
			return nil, err
		}
		b, content, err := checkedBody(d.Disbursement)
		if err != nil {
			return nil, err
		}
		g, err := readGenesis(c)
		if err != nil {
			return nil, err
		}
		printMessage(c, "%s\n", describer(c, g).Disbursement(b))
		printSameInvoice(c, d.SameInvoice)
		return fsm.Vote{Header: h, Disbursement: id, Content: content, Verdict: verdict}, nil
	}}.run(c)
}

func disbursementPath(id string) string { return "/v1/treasury/disbursements/" + id }
