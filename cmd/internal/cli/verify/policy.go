package verify

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func PolicyCommand() *cli.Command {
	return &cli.Command{
		Name:        "policy",
		Usage:       "get the policy, which you need to verify receipts",
		Subcommands: []*cli.Command{policyGetCommand()},
	}
}

func policyGetCommand() *cli.Command {
	return &cli.Command{
		Name:  "get",
		Usage: "download the current policy, or the policy chain",
		Description: `The policy lists the journal's key, the nodes' cosigner keys, and how many of them must
sign a checkpoint. Get it from a person you trust; or get the chain, which "receipt
verify" checks against the hash of the genesis:

   tallyvault policy get --genesis genesis.json --out policy
   tallyvault policy get --chain --genesis genesis.json --out chain.json

If the committee requires outside witnesses, the policy lists them too. The chain cannot
prove them. Save them once, compare their keys with their operators, and pass the file to
"receipt verify --witnesses":

   tallyvault policy get --only-witnesses --genesis genesis.json \
      --out witnesses

Both files have only Ed25519 keys, so that every verifier reads them. --ml-dsa adds the
witnesses with ML-DSA-44 keys.`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "chain", Usage: "download the chain of policies since the genesis, as JSON"},
			&cli.BoolFlag{Name: "ml-dsa", Usage: "include the required witnesses that have ML-DSA-44 keys"},
			&cli.BoolFlag{Name: "only-witnesses", Usage: "download only the outside witnesses that the committee requires"}, shell.OutFlag("the policy"),
			shell.TypedJSONFlag(),
		}, shell.ClusterFlags()...),
		Action: policyGet,
	}
}

func policyGet(c *cli.Context) error {
	if c.Bool("chain") && c.Bool("only-witnesses") {
		return shell.Usage("pass --chain or --only-witnesses, not both: they are two files")
	}
	if c.Bool("ml-dsa") && !c.Bool("chain") && !c.Bool("only-witnesses") && !c.IsSet("genesis") {
		return shell.Usage("--ml-dsa needs --genesis FILE or --only-witnesses")
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	var text []byte
	var result download
	switch {
	case c.Bool("chain"):
		text, err = node.GetBytes(ctx, string(api.GetPolicy), nil)
	case c.Bool("only-witnesses"):
		text, err = requiredWitnesses(ctx, c, node)
	case c.IsSet("genesis"):
		text, err = provenPolicy(ctx, c, node)
		result.Verified = true
	default:
		text, err = node.Policy(ctx)
	}
	if err != nil {
		return fmt.Errorf("downloading the policy: %w", err)
	}
	return result.write(c, text)
}

// provenPolicy returns the policy of the committee that follows from the genesis, with the witnesses that the node names.
func provenPolicy(ctx context.Context, c *cli.Context, node *client.Client) ([]byte, error) {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	chain, outside, err := fetchWitnesses(ctx, c, node)
	if err != nil {
		return nil, err
	}
	history, err := chain.History(g)
	if err != nil {
		return nil, err
	}
	return history.Newest().Policy.FormatWith(outside), nil
}

func requiredWitnesses(ctx context.Context, c *cli.Context, node *client.Client) ([]byte, error) {
	chain, outside, err := fetchWitnesses(ctx, c, node)
	switch {
	case err != nil || outside.Quorum != proof.NoQuorum:
	case chain.AllWitnesses != "":
		err = shell.WithAdvice(errors.New("without the witnesses that have ML-DSA-44 keys, the file would demand nobody"), "Pass --ml-dsa.")
	default:
		err = shell.WithAdvice(errors.New("the node says that the committee requires no outside witness"), "The admins name them with tallyvault witness set --witness KEY@URL --required 1 --post.")
	}
	return outside.Format(), err
}

// fetchWitnesses returns the policy chain and the witnesses beside it. Nothing proves these, so the reader must compare them.
func fetchWitnesses(ctx context.Context, c *cli.Context, node *client.Client) (chain api.PolicyChain, outside proof.PolicyFile, err error) {
	if chain, err = client.Read(ctx, node, api.GetPolicy, nil); err != nil {
		return chain, outside, err
	}
	if outside, err = chain.Outside(); c.Bool("ml-dsa") {
		outside, err = chain.AllOutside()
	} else if chain.AllWitnesses != "" {
		shell.PrintMessage(c, "This omits the witnesses with ML-DSA-44 keys, and demands less than the committee does. --ml-dsa includes them.\n")
	}
	if err == nil && outside.Quorum != proof.NoQuorum {
		shell.PrintMessage(c, "Outside the committee, a receipt needs %s.\nThis is the word of one node: compare the number with an admin, and the keys with their operators.\n", outside.Words())
	}
	return chain, outside, err
}
