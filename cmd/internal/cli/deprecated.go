package cli

import (
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	treasurycmd "github.com/tallyvault/tallyvault/cmd/internal/cli/treasury"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// addDeprecated adds the commands and flags of earlier releases. They are hidden, but have their
// variables and their keys in configuration files.
func addDeprecated(app *cli.App) {
	node, provider, serve := app.Command("node"), app.Command("provider"), app.Command("serve")
	node.Subcommands = append(node.Subcommands, cancelReplacementCommand())
	provider.Subcommands = append(provider.Subcommands, treasurycmd.ProviderStatementCommand())
	for _, opener := range []*cli.Command{serve, node.Command("doctor")} {
		opener.Flags = append(opener.Flags, &cli.BoolFlag{Name: "public-reads", Hidden: true, Usage: "deprecated: the genesis decides"})
	}
	addCheckedFlag(app.Command("deposit"), &cli.StringFlag{Name: "asset", Hidden: true, Usage: "deprecated: a cluster has one asset"}, checkAsset)
	addCheckedFlag(app.Command("bench"), &cli.StringSliceFlag{Name: "vs-etcd", Hidden: true, Usage: "deprecated: use make bench-etcd"}, refuseVsEtcd)
}

// addCheckedFlag adds a flag, and a check that runs before the command if the flag is set.
func addCheckedFlag(command *cli.Command, flag cli.Flag, check cli.ActionFunc) {
	action := command.Action
	command.Flags = append(command.Flags, flag)
	command.Action = func(c *cli.Context) error {
		if c.IsSet(flag.Names()[0]) {
			if err := check(c); err != nil {
				return err
			}
		}
		return action(c)
	}
}

// visibleFlags returns the flags that the help shows.
func visibleFlags(flags []cli.Flag) []cli.Flag {
	return slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool {
		v, can := f.(cli.VisibleFlag)
		return can && !v.IsVisible()
	})
}

func cancelReplacementCommand() *cli.Command {
	return &cli.Command{
		Name:   "cancel-replacement",
		Hidden: true,
		Usage:  "deprecated: use node cancel-change",
		Description: `It cancels the change that lets a new node join, like "node cancel-change".

   tallyvault node cancel-replacement --new node-d --genesis genesis.json --out cancel.json`,
		Flags:  signing.ThresholdFlags(&cli.StringFlag{Name: "new", Usage: "`NAME` of the node that was to join"}),
		Before: shell.OwnChecks,
		Action: func(c *cli.Context) error {
			shell.PrintMessage(c, "\"node cancel-replacement\" is deprecated: use \"tallyvault node cancel-change NODE --post\".\n")
			if err := shell.RequireArguments(c, 0, 0); err != nil {
				return err
			}
			if err := shell.RequireFlags(c, "new"); err != nil {
				return err
			}
			return signing.RunThreshold(c, "cancel_replacement", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.CancelReplacement{ThresholdHeader: h, Node: c.String("new")}, nil
			})
		},
	}
}

// checkAsset accepts the ledger's name of the asset, and the symbol by which the cluster shows it.
func checkAsset(c *cli.Context) error {
	if asset := c.String("asset"); asset != treasury.Asset {
		money, err := shell.TypedMoney(c)
		if err != nil {
			return err
		}
		if asset != money.Symbol {
			return shell.WithAdvice(errors.New("--asset "+asset+" is not the asset of this cluster, which holds only "+money.Symbol),
				"If the money is %s, omit --asset and TALLYVAULT_ASSET.", money.Symbol)
		}
	}
	shell.PrintMessage(c, "--asset is deprecated: omit it. --amount is in whole units of the asset that \"tallyvault asset show\" names.\n")
	return nil
}

func refuseVsEtcd(*cli.Context) error {
	return shell.WithAdvice(shell.Usage("--vs-etcd: the comparison with etcd is a program of its own"),
		"Run it in a checkout of the sources: make bench-etcd DIR=DIR URL=URL")
}
