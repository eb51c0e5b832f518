package shell

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// fetcher reads a list from a node.
type fetcher[T any] func(ctx context.Context, c *cli.Context, node *client.Client) ([]T, error)

// ListCommand returns a command that prints a list which nodes serve in pages. The table has no rows yet.
func ListCommand[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], table words.Table, row func(T) []string) *cli.Command {
	return listWith(name, what, example, flags, fetch, table, false, func(_ phrase.Money, item T) []string { return row(item) })
}

// MoneyListCommand is ListCommand for rows with amounts.
func MoneyListCommand[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], table words.Table, row func(phrase.Money, T) []string) *cli.Command {
	return listWith(name, what, example, flags, fetch, table, true, row)
}

func listWith[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], table words.Table, hasAmounts bool, row func(phrase.Money, T) []string) *cli.Command {
	return &cli.Command{
		Name:        name,
		Usage:       "list " + what,
		Description: fmt.Sprintf("Lists %s with their current state.\n\n   %s --key auditor.key --genesis genesis.json", what, example),
		Flags:       ReadFlags(flags...),
		Action: Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
			list, err := fetch(ctx, c, node)
			if err != nil {
				return fmt.Errorf("requesting %s: %w", what, err)
			}
			if c.Bool("json") {
				return PrintJSON(c, list)
			}
			var money phrase.Money
			if hasAmounts {
				if money, err = ClusterMoney(ctx, c, node); err != nil {
					return err
				}
			}
			table.Rows = words.Each(list, func(item T) []string { return row(money, item) })
			table.Right = amountColumns(c, table.Rows)
			return PrintTable(c, table)
		}),
	}
}
