package migrate

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Access says how to reach a cluster.
type Access struct {
	URLs    []string      // none means those of the genesis
	Timeout time.Duration // for each request, with its retries
}

// A reader reads from a cluster with one key. Both releases have the routes and members that it uses.
type reader struct {
	*client.Client
	timeout time.Duration
}

func (a Access) dial(g *genesis.Signed, key ed25519.PrivateKey) (reader, error) {
	urls := a.URLs
	if len(urls) == 0 {
		urls = addressesOf(g)
	}
	c, err := client.Dial(client.Config{URLs: urls, Genesis: g, Key: key})
	return reader{c, a.Timeout}, err
}

func addressesOf(g *genesis.Signed) (urls []string) {
	for _, n := range g.Nodes {
		urls = append(urls, n.APIAddress)
	}
	return urls
}

func (r reader) get(ctx context.Context, path string, query url.Values, out any) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	if err := r.Get(ctx, path, query, out); err != nil {
		return fmt.Errorf("requesting %s: %w", path, err)
	}
	return nil
}

// list returns the items on all pages of a list.
func list[P, T any](ctx context.Context, r reader, path string, filter url.Values, items func(P) ([]T, string)) (all []T, err error) {
	query := url.Values{"limit": {"1000"}}
	maps.Copy(query, filter)
	for {
		var page P
		if err := r.get(ctx, path, query, &page); err != nil {
			return nil, err
		}
		got, next := items(page)
		if all = append(all, got...); next == "" {
			return all, nil
		}
		query.Set("after", next)
	}
}

func (r reader) keys(ctx context.Context) ([]api.Key, error) {
	return list(ctx, r, "/v1/keys", nil, func(p api.Keys) ([]api.Key, string) { return p.Keys, p.Next })
}

func (r reader) markets(ctx context.Context) ([]api.Market, error) {
	return list(ctx, r, "/v1/markets", nil, func(p api.Markets) ([]api.Market, string) { return p.Markets, p.Next })
}

func (r reader) meters(ctx context.Context, filter url.Values) ([]api.Meter, error) {
	return list(ctx, r, "/v1/meters", filter, func(p api.Meters) ([]api.Meter, string) { return p.Meters, p.Next })
}

func (r reader) accounts(ctx context.Context) ([]api.Account, error) {
	return list(ctx, r, "/v1/accounts", nil, func(p api.Accounts) ([]api.Account, string) { return p.Accounts, p.Next })
}

func (r reader) openReadings(ctx context.Context, filter url.Values) ([]api.Reading, error) {
	return list(ctx, r, "/v1/readings", filter, func(p api.Readings) ([]api.Reading, string) { return p.Readings, p.Next })
}

// pause waits for a time, or until the context ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
