package shell

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/fsm/envelope"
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
