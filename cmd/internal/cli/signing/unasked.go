package signing

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// asideLane is the lane of [SendAside]. A script may hold signed commands for the next nonces of any lane that it
// knows. Only migrations use this one too, and with the keys of oracles.
const asideLane = "15"

// SendAside sends commands of one kind that a verb needs besides its own work, in order, until one fails. It asks no
// question, and leaves --out, --json and standard output to the verb. It stores nothing, so a second command with the
// same content must be harmless.
func SendAside(c *cli.Context, node *client.Client, key keyfile.Signer, commands []Single) error {
	list, err := checkAside(c, node, key, commands)
	if err != nil {
		return err
	}
	defer shell.ForgetReads(c)
	for _, e := range list {
		signed, err := command.SignWith(e, key.Signer)
		if err != nil {
			return err
		}
		ctx, cancel := shell.TimeLimit(c.Context, c) // the time to touch a token does not count
		_, _, err = node.SubmitNumberedWith(ctx, signed, key.Signer, nil)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// checkAside builds the commands, runs their guard, and prints their cautions.
func checkAside(c *cli.Context, node *client.Client, key keyfile.Signer, commands []Single) (list batch, err error) {
	ctx, cancel := shell.TimeLimit(c.Context, c)
	defer cancel()
	if list, err = buildAside(ctx, c, node, envelope.KeyID(key.ID()), commands); err != nil {
		return nil, err
	}
	j, err := newJob(c, list...)
	if err != nil {
		return nil, err
	}
	report, err := review.Guard(ctx, review.Request{
		Commands: list, Goal: review.ToSubmit, Keys: []envelope.KeyID{key.ID()}, Author: true, Node: node, Words: shell.Describer(c, j.g),
	})
	j.print(report.Findings)
	return list, err
}

func buildAside(ctx context.Context, c *cli.Context, node *client.Client, signer envelope.KeyID, commands []Single) (list batch, err error) {
	nonce, err := node.NextNonce(ctx, signer, asideLane)
	if err != nil {
		return nil, fmt.Errorf("requesting the next nonce of lane %s: %w", asideLane, err)
	}
	headers, err := HeadersFor(c)
	if err != nil {
		return nil, err
	}
	headers.Life = 0 // --valid-for is meant for the verb's own commands
	for i, one := range commands {
		payload, err := one.Build(ctx, node, distinct(headers.Single(asideLane, nonce+uint64(i), &signer)))
		if err != nil {
			return nil, err
		}
		e, err := Unsigned(one.Name, payload)
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	return list, nil
}
