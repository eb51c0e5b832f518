package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func policyCommand() *cli.Command {
	return &cli.Command{
		Name:        "policy",
		Usage:       "get the policy, which you need to verify receipts",
		Subcommands: []*cli.Command{policyGetCommand()},
	}
}

func policyGetCommand() *cli.Command {
	return &cli.Command{
		Name:  "get",
		Usage: "download the current policy, or the chain of policies since the genesis",
		Description: `The policy names the journal's key, the nodes' cosigner keys, and how many of them must
sign a checkpoint. Get it from a person you trust; or get the chain, which "receipt
verify" checks against the hash of the genesis:

   tallyvault policy get --genesis genesis.json --out policy
   tallyvault policy get --chain --genesis genesis.json --out chain.json

If the committee requires outside witnesses, the policy names them too. The chain cannot
prove them. Save them once, compare their keys with their operators, and give the file to
"receipt verify --witnesses":

   tallyvault policy get --witnesses --genesis genesis.json --out witnesses`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "chain", Usage: "download the chain of policies since the genesis, as JSON"},
			&cli.BoolFlag{Name: "witnesses", Usage: "download only the outside witnesses that the committee requires"}, outFlag("the policy"),
		}, clusterFlags()...),
		Action: policyGet,
	}
}

func policyGet(c *cli.Context) error {
	if err := requireArguments(c, 0, 0); err != nil {
		return err
	}
	if c.Bool("chain") && c.Bool("witnesses") {
		return usage("give --chain or --witnesses, not both: they are two files")
	}
	ctx, node, done, err := connect(c)
	if err != nil {
		return err
	}
	defer done()
	var text []byte
	switch {
	case c.Bool("chain"):
		text, err = node.GetBytes(ctx, "/v1/policy", nil)
	case c.Bool("witnesses"):
		text, err = requiredWitnesses(ctx, node)
	default:
		text, err = node.Policy(ctx)
	}
	if err != nil {
		return fmt.Errorf("downloading the policy: %w", err)
	}
	return writeOutput(c, text)
}

func requiredWitnesses(ctx context.Context, node *client.Client) ([]byte, error) {
	var chain api.PolicyChain
	if err := node.Get(ctx, "/v1/policy", nil, &chain); err != nil {
		return nil, err
	}
	if chain.Witnesses == "" {
		return nil, withAdvice(errors.New("the committee requires no outside witness"), "The admins name them with tallyvault witness set --required.")
	}
	return []byte(chain.Witnesses), nil
}
