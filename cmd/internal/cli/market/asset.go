package market

import (
	"cmp"
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func AssetCommand() *cli.Command {
	return &cli.Command{
		Name:  "asset",
		Usage: "show or change the cluster's currency",
		Description: `People read and type amounts such as 12.50 EUR. Files, receipts and the API have whole minor
units instead, here 1250.`,
		Subcommands: []*cli.Command{assetShowCommand(), assetSetCommand()},
	}
}

func assetShowCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show the name, the symbol and the decimal places",
		Description: "   tallyvault asset show --genesis genesis.json",
		Flags:       append([]cli.Flag{shell.JSONFlag()}, shell.ClusterFlags()...),
		Action:      shell.Anonymously(showAsset),
	}
}

func showAsset(ctx context.Context, c *cli.Context, node *client.Client) error {
	a, err := client.Read(ctx, node, api.GetAsset, nil)
	if err != nil {
		return err
	}
	money := genesis.Asset{Name: a.Name, Symbol: a.Symbol, Decimals: a.Decimals}.Phrase()
	return shell.PrintProse(c, a, fmt.Sprintf("%s: an amount of 1,250 minor units is written %s.\n", a.Name, money.Amount("1250")))
}

func assetSetCommand() *cli.Command {
	return &cli.Command{
		Name: "set", Usage: "set the name, symbol and decimal places of the currency",
		Description: `Use this if the genesis defines no currency, or to correct its name. The number of decimal
places can be set only once. In the review before a signature, amounts keep the symbol that the
genesis names.

   tallyvault asset set --name Euro --symbol EUR --decimals 2 \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(assetFlags("")...),
		Before: shell.Needs("symbol", "decimals"),
		Action: func(c *cli.Context) error {
			asset, err := TypedAsset(c, "")
			if err != nil {
				return err
			}
			return signing.RunThreshold(c, "set_asset", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.SetAsset{ThresholdHeader: h, Asset: asset}, nil
			})
		},
	}
}

// assetFlags describe an asset. The names of the flags have a prefix.
func assetFlags(prefix string) []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: prefix + "name", Usage: "`NAME` of the currency, such as Euro (default: its symbol)"},
		&cli.StringFlag{Name: prefix + "symbol", Usage: "`SYMBOL` after amounts, such as EUR"},
		&cli.UintFlag{Name: prefix + "decimals", Usage: "`NUMBER` of decimal places, such as 2"},
	}
}

// FoundingAssetFlags are the flags of genesis create. A new cluster has euros unless they say otherwise.
func FoundingAssetFlags() []cli.Flag {
	flags := assetFlags("asset-")
	flags[1].(*cli.StringFlag).Value = "EUR"
	flags[2].(*cli.UintFlag).Value = 2
	return flags
}

func TypedAsset(c *cli.Context, prefix string) (genesis.Asset, error) {
	symbol := c.String(prefix + "symbol")
	name := symbol
	if symbol == "EUR" {
		name = "Euro"
	}
	a := genesis.Asset{
		Name: cmp.Or(c.String(prefix+"name"), name), Symbol: symbol, Decimals: uint8(min(c.Uint(prefix+"decimals"), genesis.MaxDecimals+1)),
	}
	if err := a.Validate(); err != nil {
		return a, shell.Usage("the money is not valid: %v", err)
	}
	return a, nil
}
