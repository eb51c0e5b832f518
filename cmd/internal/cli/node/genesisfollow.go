package node

import (
	"bytes"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/serve"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func genesisFollowCommand() *cli.Command {
	return &cli.Command{
		Name:  "follow",
		Usage: "add the cluster's new eras to a genesis file",
		Description: `After a recovery, new nodes continue the cluster in a new era, and refuse commands that
name the old one. This command asks a node for the policy chain, verifies it from the
genesis on, and adds the era to the file. Signatures that were made before still count in
receipts, but commands that wait for signatures must be made again.

   tallyvault genesis follow --genesis genesis.json
   tallyvault genesis follow --genesis genesis.json --api https://new-a.example.org:7200

It refuses while the old committee still works, if two eras have the same number, or if too
few recovery sheets have signed. Then only people can decide. Get the file of the era from
somebody you trust, compare its short hash by telephone, and add it without any node:

   tallyvault genesis follow --genesis genesis.json --era era.json`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "era", Usage: "`FILE` of an era that you received by hand, and trust like the genesis"}, shell.YesFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("genesis"),
		Action: genesisFollow,
	}
}

func genesisFollow(c *cli.Context) error {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	follow := followChain
	if c.IsSet("era") {
		follow = followFile
	}
	newest, err := follow(c, g)
	if err != nil {
		return err
	}
	if newest.Era() == g.Era() {
		return shell.Printf(c, "%s is up to date: era %d.\n", c.String("genesis"), len(g.Eras()))
	}
	if err := smallfile.Replace(c.String("genesis"), bytes.NewReader(newest.File()), 0o644); err != nil {
		return fmt.Errorf("writing the genesis: %w", err)
	}
	return shell.Printf(c, "%s is now of era %d.\n", c.String("genesis"), len(newest.Eras()))
}

// followChain returns the founding at the end of the cluster's policy chain.
func followChain(c *cli.Context, g *genesis.Signed) (*genesis.Signed, error) {
	node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: true})
	if err != nil {
		return nil, err
	}
	defer node.Close()
	ctx, cancel := shell.TimeLimit(c.Context, c)
	defer cancel()
	chain, err := client.Read(ctx, node, api.GetPolicy, nil)
	if err != nil {
		return nil, fmt.Errorf("downloading the policy chain: %w", err)
	}
	steps, err := proof.ParseChain([]byte(chain.Chain))
	if err != nil {
		return nil, err
	}
	newest, err := g.Follow(steps)
	if err != nil {
		return nil, fmt.Errorf("following the cluster: %w", err)
	}
	for _, e := range newest.Eras() {
		if !g.Trusts(e) {
			shell.PrintMessage(c, "%s\n", e.Summary())
		}
	}
	return newest, nil
}

// followFile returns the founding with the era in --era, once the person has confirmed it.
func followFile(c *cli.Context, g *genesis.Signed) (*genesis.Signed, error) {
	e, err := serve.ReadEra(c.String("era"))
	if err != nil {
		return nil, err
	}
	newest, err := g.Receive(e)
	if err != nil {
		return nil, fmt.Errorf("adding the era: %w", err)
	}
	if g.Trusts(e) {
		return g, nil
	}
	shell.PrintMessage(c, "%s\n", e.Summary())
	for _, known := range g.Eras() {
		if !newest.Trusts(known) {
			shell.PrintMessage(c, "It REPLACES era %d with the short hash %s in your file.\n", known.Number, known.ShortHash())
		}
	}
	return newest, shell.Confirm(c, fmt.Sprintf("These nodes will control the cluster for you. Has somebody you trust read the short hash %s to you?", e.ShortHash()))
}
