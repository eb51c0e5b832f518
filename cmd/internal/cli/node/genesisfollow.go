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
		Description: `After a recovery, new nodes continue the cluster in a new era, and refuse commands for the
old one. This command downloads the policy chain from a node, verifies it against the genesis,
and adds the new era to the file. Existing receipts stay valid, but commands that are still
waiting for signatures must be created again.

   tallyvault genesis follow --genesis genesis.json
   tallyvault genesis follow --genesis genesis.json \
      --api https://new-a.example.org:7200

It refuses if the old committee is still working, if two eras have the same number, or if too
few recovery sheets have signed. In these cases you must decide which era to trust. Get the
era file from somebody you trust, compare its short hash by telephone, and add it offline:

   tallyvault genesis follow --genesis genesis.json --era era.json`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "era", Usage: "`FILE` of an era that you received out of band, and trust like the genesis"}, shell.YesFlag(), shell.TypedJSONFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("genesis"),
		Action: genesisFollow,
	}
}

// followedGenesis is the JSON output of genesis follow.
type followedGenesis struct {
	File    string `json:"file"`
	Era     int    `json:"era"`
	Changed bool   `json:"changed"`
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
	result := followedGenesis{File: c.String("genesis"), Era: len(g.Eras())}
	if newest.Era() == g.Era() {
		return shell.PrintProse(c, result, fmt.Sprintf("%s is up to date: era %d.\n", result.File, result.Era))
	}
	if err := smallfile.Replace(c.String("genesis"), bytes.NewReader(newest.File()), 0o644); err != nil {
		return fmt.Errorf("writing the genesis: %w", err)
	}
	result.Era, result.Changed = len(newest.Eras()), true
	return shell.PrintProse(c, result, fmt.Sprintf("%s is now of era %d.\n", result.File, result.Era))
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
