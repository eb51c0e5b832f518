package main

import (
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/files/nodedir"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// addDeprecated adds the commands and flags of earlier releases. They are hidden, but have their
// variables and their keys in configuration files.
func addDeprecated(app *cli.App) {
	node, provider, serve := app.Command("node"), app.Command("provider"), app.Command("serve")
	node.Subcommands = append(node.Subcommands, cancelReplacementCommand())
	provider.Subcommands = append(provider.Subcommands, providerStatementCommand())
	serve.Flags = append(serve.Flags, &cli.BoolFlag{Name: "public-reads", Hidden: true, Usage: "deprecated: the genesis decides"})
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
		Flags: thresholdFlags(&cli.StringFlag{Name: "new", Usage: "`NAME` of the node that was to join"}),
		Action: func(c *cli.Context) error {
			printMessage(c, "\"node cancel-replacement\" is deprecated: use \"tallyvault node cancel-change NODE\".\n")
			if err := requireArguments(c, 0, 0); err != nil {
				return err
			}
			if err := requireFlags(c, "new"); err != nil {
				return err
			}
			return runThreshold(c, "cancel_replacement", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.CancelReplacement{ThresholdHeader: h, Node: c.String("new")}, nil
			})
		},
	}
}

// checkAsset accepts the ledger's name of the asset, and the symbol by which the cluster shows it.
func checkAsset(c *cli.Context) error {
	if asset := c.String("asset"); asset != treasury.Asset {
		money, err := typedMoney(c)
		if err != nil {
			return err
		}
		if asset != money.Symbol {
			return withAdvice(errors.New("--asset "+asset+" is not the asset of this cluster, which holds only "+money.Symbol),
				"If the money is %s, leave out --asset and TALLYVAULT_ASSET.", money.Symbol)
		}
	}
	printMessage(c, "--asset is deprecated: leave it out. --amount is in whole units of the asset that \"tallyvault asset show\" names.\n")
	return nil
}

func refuseVsEtcd(*cli.Context) error {
	return withAdvice(usage("--vs-etcd: the comparison with etcd is a program of its own"),
		"Run it in a checkout of the sources: make bench-etcd DIR=DIR URL=URL")
}

// adoptIfReadsAgree is adopt, but refuses --public-reads unless the records are public anyway: one operator
// cannot open the records of all members. A refused genesis is not stored in the directory.
func adoptIfReadsAgree(c *cli.Context, dir *nodedir.Dir, given *genesis.Signed) (*genesis.Signed, error) {
	if !c.Bool("public-reads") {
		return adopt(c, dir, given)
	}
	if given == nil || given.PublicRecords {
		g, err := adopt(c, dir, given)
		if err != nil {
			return nil, err
		}
		if g.PublicRecords {
			printMessage(c, "--public-reads is deprecated: leave it out. The genesis makes the records public.\n")
			return g, nil
		}
	}
	return nil, withAdvice(errors.New("--public-reads: the genesis decides whether records are public, and in this one they are not"),
		"Start without --public-reads and TALLYVAULT_PUBLIC_READS. For a new cluster, migrate and genesis create offer --public-records.")
}
