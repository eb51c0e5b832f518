package shell

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func FetchDisputes(ctx context.Context, node *client.Client, market string, ended bool) ([]api.Dispute, error) {
	query := url.Values{"market": {market}, "ended": {strconv.FormatBool(ended)}}
	return client.ReadAll(ctx, node, api.GetDisputes, query)
}

func OneDispute(ctx context.Context, node *client.Client, market string, number uint64) (api.Dispute, error) {
	out, err := client.Read(ctx, node, api.GetDispute.Of(market, number), nil)
	if err != nil {
		err = fmt.Errorf("requesting dispute %s/%d: %w", market, number, err)
	}
	return out.Dispute, err
}

// KeySpan describes the heights between which a key is valid.
func KeySpan(k api.Key) string {
	span := fmt.Sprintf("valid from height %d", k.From)
	if k.Until != nil {
		span += fmt.Sprintf(" until height %d", *k.Until)
	}
	return span
}

// KeyNamed reads a registered key by its id.
func KeyNamed(ctx context.Context, node *client.Client, id string) (api.Key, error) {
	list, err := FetchKeys(ctx, node, url.Values{"key": {id}})
	if err == nil && (len(list) != 1 || list[0].Key != id) {
		err = errors.New("the node returned other keys")
	}
	if err != nil {
		return api.Key{}, fmt.Errorf("requesting key %s: %w", id, err)
	}
	return list[0], nil
}

func FetchKeys(ctx context.Context, node *client.Client, query url.Values) ([]api.Key, error) {
	return client.ReadAll(ctx, node, api.GetKeys, query)
}

func FetchAccounts(ctx context.Context, node *client.Client) ([]api.Account, error) {
	return client.ReadAll(ctx, node, api.GetAccounts, nil)
}

func FetchMeters(ctx context.Context, node *client.Client, market string) ([]api.Meter, error) {
	return client.ReadAll(ctx, node, api.GetMeters, url.Values{"market": {market}})
}

func FetchMarkets(ctx context.Context, node *client.Client) ([]api.Market, error) {
	return client.ReadAll(ctx, node, api.GetMarkets, nil)
}

// KeyOwner returns the registered key in --key, with the principal that holds it.
func KeyOwner(ctx context.Context, c *cli.Context, node *client.Client) (api.Key, error) {
	if !c.IsSet("key") {
		return api.Key{}, Usage("%s is missing, and there is no --key to show whose account is meant", c.Command.ArgsUsage)
	}
	key, err := ReadKey(c, c.String("key"))
	if err != nil {
		return api.Key{}, err
	}
	return KeyNamed(ctx, node, envelope.KeyID(key.ID()).String())
}

// fetcher reads a list from a node.
type fetcher[T any] func(ctx context.Context, c *cli.Context, node *client.Client) ([]T, error)

// ListCommand returns a command that prints a list which nodes serve in pages.
func ListCommand[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], head []string, row func(T) []string) *cli.Command {
	return listWith(name, what, example, flags, fetch, head, false, func(_ phrase.Money, item T) []string { return row(item) })
}

// MoneyListCommand is ListCommand for rows with amounts.
func MoneyListCommand[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], head []string, row func(phrase.Money, T) []string) *cli.Command {
	return listWith(name, what, example, flags, fetch, head, true, row)
}

func listWith[T any](name, what, example string, flags []cli.Flag, fetch fetcher[T], head []string, hasAmounts bool, row func(phrase.Money, T) []string) *cli.Command {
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
			rows := append([][]string{head}, words.Each(list, func(item T) []string { return row(money, item) })...)
			return Printf(c, "%s", words.Columns(rows, amountColumns(c, rows)...))
		}),
	}
}
