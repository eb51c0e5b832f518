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
	return FetchPages(ctx, node, "/v1/disputes", query, func(p *api.Disputes) ([]api.Dispute, string) { return p.Disputes, p.Next })
}

func OneDispute(ctx context.Context, node *client.Client, market string, number uint64) (api.Dispute, error) {
	var out api.OneDispute
	err := node.Get(ctx, fmt.Sprintf("/v1/disputes/%s/%d", url.PathEscape(market), number), nil, &out)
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
	if err == nil && len(list) != 1 {
		err = errors.New("the node returned another number of keys")
	}
	if err != nil {
		return api.Key{}, fmt.Errorf("requesting key %s: %w", id, err)
	}
	return list[0], nil
}

func FetchKeys(ctx context.Context, node *client.Client, query url.Values) ([]api.Key, error) {
	return FetchPages(ctx, node, "/v1/keys", query, func(p *api.Keys) ([]api.Key, string) { return p.Keys, p.Next })
}

func FetchAccounts(ctx context.Context, node *client.Client) ([]api.Account, error) {
	return FetchPages(ctx, node, "/v1/accounts", url.Values{}, func(p *api.Accounts) ([]api.Account, string) { return p.Accounts, p.Next })
}

func FetchMeters(ctx context.Context, node *client.Client, market string) ([]api.Meter, error) {
	query := url.Values{"market": {market}}
	return FetchPages(ctx, node, "/v1/meters", query, func(p *api.Meters) ([]api.Meter, string) { return p.Meters, p.Next })
}

func FetchMarkets(ctx context.Context, node *client.Client) ([]api.Market, error) {
	return FetchPages(ctx, node, "/v1/markets", url.Values{}, func(p *api.Markets) ([]api.Market, string) { return p.Markets, p.Next })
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
