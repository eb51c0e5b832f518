package signing

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// RunBatch is [Multisig.Run] with the reason for each command that failed.
func RunBatch(c *cli.Context, name string, n int, build func(i int, h fsm.ThresholdHeader) any) (left map[int]string, err error) {
	results, err := Multisig{Name: name, N: n, Build: func(i int, h fsm.ThresholdHeader) (any, error) { return build(i, h), nil }}.Run(c)
	left = map[int]string{}
	for i, r := range results {
		if r.Failed {
			left[i] = r.Reason
		}
	}
	return left, err
}

// BuildThreshold builds an unsigned threshold command.
func BuildThreshold(c *cli.Context, name string, build func(h fsm.ThresholdHeader) (any, error)) (e envelope.Envelope, g *genesis.Signed, err error) {
	j, err := Multisig{Name: name, N: 1, Build: func(_ int, h fsm.ThresholdHeader) (any, error) { return build(h) }}.job(c)
	if err != nil {
		return e, nil, err
	}
	return j.list[0], j.g, nil
}

// ReviewAndSign explains a command, asks for confirmation, and signs it with every --key.
func ReviewAndSign(c *cli.Context, e envelope.Envelope, _ *genesis.Signed) (envelope.Envelope, error) {
	j, err := newJob(c, e)
	if err != nil {
		return e, err
	}
	err = j.sign()
	return j.list[0], err
}

// ReportSent prints the outcome of a command that was sent.
func ReportSent(ctx context.Context, c *cli.Context, node *client.Client, e envelope.Envelope, outcome api.Outcome, answer error) (api.Outcome, shell.ExitStatus, error) {
	j, err := newJob(c, e)
	if err != nil {
		return outcome, shell.ExitRefused, err
	}
	j.resume = "Do not sign a new command."
	r, err := j.conclude(ctx, node, e, outcome, answer)
	if r.Failed {
		return r.Outcome, shell.ExitRefused, err
	}
	return r.Outcome, shell.ExitDone, err
}
