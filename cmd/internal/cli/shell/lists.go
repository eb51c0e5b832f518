package shell

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// fetcher reads a list from a node.
type fetcher[T any] func(ctx context.Context, c *cli.Context, node *client.Client) ([]T, error)

// ListCommand returns a command that prints a list which nodes serve in pages.
func ListCommand[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], head []string, row func(T) []string) *cli.Command {
	return listWith(name, what, example, flags, fetch, head, func(context.Context, *cli.Context, *client.Client) (func(T) []string, error) { return row, nil })
}

// MoneyListCommand is ListCommand for rows with amounts.
func MoneyListCommand[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], head []string, row func(phrase.Money, T) []string) *cli.Command {
	return listWith(name, what, example, flags, fetch, head, func(ctx context.Context, c *cli.Context, node *client.Client) (func(T) []string, error) {
		money, err := ClusterMoney(ctx, c, node)
		return func(item T) []string { return row(money, item) }, err
	})
}

func listWith[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], head []string, rowFor func(context.Context, *cli.Context, *client.Client) (func(T) []string, error)) *cli.Command {
	return &cli.Command{
		Name:        name,
		Usage:       "list " + what,
		Description: fmt.Sprintf("Lists %s with their current state.\n\n   %s --key auditor.key --genesis genesis.json", what, example),
		Flags:       append(append(flags, ReaderKeyFlag(), StaleFlag(), JSONFlag()), ClusterFlags()...),
		Action: Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
			list, err := fetch(ctx, c, node)
			if err != nil {
				return fmt.Errorf("requesting %s: %w", what, err)
			}
			if c.Bool("json") {
				return PrintJSON(c, list)
			}
			row, err := rowFor(ctx, c, node)
			if err != nil {
				return err
			}
			rows := [][]string{head}
			for _, item := range list {
				rows = append(rows, row(item))
			}
			return Printf(c, "%s", words.Columns(rows, amountColumns(c, rows)...))
		}),
	}
}
