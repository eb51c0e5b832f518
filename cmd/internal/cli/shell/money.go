package shell

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// ClusterMoney returns how the cluster writes amounts. It asks the node once per run. The digits behind
// the point are those of the genesis if that names an asset, since a node could lie about them.
func ClusterMoney(ctx context.Context, c *cli.Context, node *client.Client) (phrase.Money, error) {
	state := stateOf(c)
	if known := state.money.Load(); known != nil {
		return *known, nil
	}
	g, err := OptionalGenesis(c)
	if err != nil {
		return phrase.Money{}, err
	}
	if g == nil {
		g = &genesis.Signed{}
	}
	money := g.Money().Phrase()
	if !namesAsset(g) && ReadingKey(c) != "" {
		node.CatchUp(ctx) // a node that is behind might miss the decision that gave amounts their digits
	}
	switch a, err := client.Read(ctx, node, api.GetAsset, nil); {
	case client.IsCode(err, string(fsm.NotFound)): // a node of an older release: the asset cannot have changed
	case err != nil:
		return phrase.Money{}, fmt.Errorf("requesting the cluster's currency: %w", err)
	case namesAsset(g):
		money.Symbol = a.Symbol
	default:
		money = phrase.Money{Symbol: a.Symbol, Decimals: a.Decimals}
	}
	state.money.Store(&money)
	return money, nil
}

// KnownMoney returns how to write amounts in the text of an outcome. It asks no node, since the outcome must
// be printed in any case: without a genesis, the text has minor units and says so.
func KnownMoney(c *cli.Context) phrase.Money {
	if money := stateOf(c).money.Load(); money != nil {
		return *money
	}
	if g, err := OptionalGenesis(c); err == nil && namesAsset(g) {
		return g.Money().Phrase()
	}
	return phrase.Money{}
}

func namesAsset(g *genesis.Signed) bool { return g != nil && g.Asset != (genesis.Asset{}) }

// TypedMoney returns how to read amounts that a person typed. It asks a node only if the genesis names
// no asset.
func TypedMoney(c *cli.Context) (money phrase.Money, err error) {
	g, err := OptionalGenesis(c)
	if err != nil {
		return phrase.Money{}, err
	}
	if namesAsset(g) {
		return g.Money().Phrase(), nil
	}
	err = Anonymously(func(ctx context.Context, c *cli.Context, node *client.Client) (err error) {
		money, err = ClusterMoney(ctx, c, node)
		return err
	})(c)
	return money, err
}

// AmountToType is a flag for an amount as people write it.
func AmountToType(name, what string) cli.Flag {
	return &cli.StringFlag{Name: name, Usage: what + ", an `AMOUNT` such as 12.50"}
}

// TypedAmount returns the minor units of a flag such as --amount 12.50.
func TypedAmount(c *cli.Context, name string) (fsm.Amount, error) {
	money, err := TypedMoney(c)
	if err != nil {
		return fsm.Amount{}, err
	}
	return AmountFlag(c, money, name)
}

// AmountFlag is TypedAmount for a command that knows already how the cluster writes amounts.
func AmountFlag(c *cli.Context, money phrase.Money, name string) (fsm.Amount, error) {
	minor, err := words.ParseAmount(AmountText(c, money, name), money)
	if err != nil {
		return fsm.Amount{}, Usage("--%s: %v", name, err)
	}
	amount, err := uint128.FromString(minor)
	if err != nil {
		return amount, Usage("--%s %s: this is more than the ledger can hold", name, c.String(name))
	}
	return amount, nil
}

// AmountText returns the text of a flag for an amount. The flags of release dbe36273 read 1.200 as 1.20, so they
// get a warning and a text that leaves no doubt. In newer flags, the parser refuses such an amount.
func AmountText(c *cli.Context, money phrase.Money, name string) string {
	text := c.String(name)
	isNew := name == "amount" && (!slices.Contains([]string{"deposit", "withdraw", "record-payout"}, c.Command.Name) || c.Args().First() == "reverse")
	minor, err := money.Parse(text)
	if err != nil || isNew || words.CheckThousands(text, money) == nil {
		return text
	}
	WarnOfInput(c, "--%s %s is read as %s. Write thousands without a point.", name, text, money.Amount(minor))
	return text + "0"
}

// amountColumns returns the columns of a table that hold amounts. They are easier to compare if they are
// aligned on the right.
func amountColumns(c *cli.Context, rows [][]string) (right []int) {
	money := stateOf(c).money.Load()
	if money == nil || len(rows) == 0 {
		return nil
	}
	for i := range rows[0] {
		if slices.ContainsFunc(rows, func(row []string) bool { return i < len(row) && isAmount(row[i], *money) }) {
			right = append(right, i)
		}
	}
	return right
}

// isAmount reports whether a cell has an amount and nothing else.
func isAmount(cell string, money phrase.Money) bool {
	number, has := strings.CutSuffix(cell, " "+money.Symbol)
	return has && strings.Trim(number, "0123456789,.-+") == ""
}

// Describer describes commands to the person who signs them. She may be offline: then the text has the
// minor units if the genesis names no asset.
func Describer(c *cli.Context, g *genesis.Signed) words.Describer {
	d := words.Describer{Genesis: g, Now: time.Now(), Terminal: OnTerminal(c.App.ErrWriter), Verbose: c.Bool("verbose")}
	if namesAsset(g) {
		return d
	}
	node, err := DialWith(c, client.Config{URLs: c.StringSlice("api"), NoRetry: true}, nil)
	if err != nil {
		return d
	}
	defer node.Close()
	ctx, cancel := OfflineLimit(c)
	defer cancel()
	d.Money, _ = ClusterMoney(ctx, c, node)
	return d
}

// DescriberFrom describes what a node has answered.
func DescriberFrom(ctx context.Context, c *cli.Context, node *client.Client) (words.Describer, error) {
	g, err := OptionalGenesis(c)
	if err != nil {
		return words.Describer{}, err
	}
	money, err := ClusterMoney(ctx, c, node)
	return words.Describer{Genesis: g, Money: money, Now: time.Now(), Terminal: OnTerminal(c.App.Writer) && !c.Bool("json")}, err
}
