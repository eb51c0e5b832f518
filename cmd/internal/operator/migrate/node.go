package migrate

import (
	"context"
	"crypto"
	"fmt"
	"maps"
	"net/url"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/transfer"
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

func (a Access) dial(g *genesis.Signed, key crypto.Signer) (reader, error) {
	urls := a.URLs
	if len(urls) == 0 {
		urls = addressesOf(g)
	}
	c, err := client.Dial(client.Config{URLs: urls, Genesis: g, Signer: key})
	return reader{c, a.Timeout}, err
}

func addressesOf(g *genesis.Signed) []string {
	return words.Each(g.Nodes, func(n genesis.Node) string { return n.APIAddress })
}

// get reads one document.
func get[T any](ctx context.Context, r reader, route api.Route[T], query url.Values) (T, error) {
	ctx, cancel := transfer.WithTimeout(ctx, r.timeout)
	defer cancel()
	answer, err := client.Read(ctx, r.Client, route, query)
	if err != nil {
		err = fmt.Errorf("requesting %s: %w", route, err)
	}
	return answer, err
}

// list returns the items on all pages of a list.
func list[P api.Paged[T], T any](ctx context.Context, r reader, route api.Route[P], filter url.Values) (all []T, err error) {
	query := url.Values{"limit": {"1000"}}
	maps.Copy(query, filter)
	for {
		page, err := get(ctx, r, route, query)
		if err != nil {
			return nil, err
		}
		got, next := page.Items()
		if all = append(all, got...); next == "" {
			return all, nil
		}
		query.Set("after", next)
	}
}
