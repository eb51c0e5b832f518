package intake

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Market reads the parameters of a market, from two nodes if two can be reached. A node that states a
// false unit would make a provider sign a multiple of the energy, and with a false price or fee
// the admins would change more than they want. known is false if the cluster has no such market.
func Market(ctx context.Context, node *client.Client, id string) (m api.Market, known bool, err error) {
	m, known, first, err := marketFrom(ctx, node, id)
	if err != nil {
		return m, false, fmt.Errorf("reading the parameters of market %s: %w", id, err)
	}
	other, also, second, err := marketFrom(ctx, node, id, first...)
	if err != nil {
		return m, known, nil //nolint:nilerr // no second node answers
	}
	if known != also || m.MarketRow != other.MarketRow || !slices.Equal(m.Scheduled, other.Scheduled) || !samePrevious(m.Previous, other.Previous) {
		return m, known, fmt.Errorf("%w: %s and %s state different parameters of market %s; nothing was signed. If a change has just begun to apply, run the same command again. Otherwise leave out the wrong node with --api",
			client.ErrFalseAnswer, first[0], second[0], id)
	}
	return m, known, nil
}

// samePrevious compares the parameters to which a market can be rolled back.
func samePrevious(a, b *api.PreviousMarket) bool { return a == b || a != nil && b != nil && *a == *b }

// marketFrom also returns the nodes that answered.
func marketFrom(ctx context.Context, node *client.Client, id string, except ...string) (m api.Market, known bool, from []string, err error) {
	query := url.Values{"limit": {"1000"}}
	for {
		var page api.Markets
		at, err := node.GetFrom(ctx, string(api.GetMarkets), query, &page, except...)
		if err != nil {
			return m, false, from, err
		}
		from = append(from, at)
		if i := slices.IndexFunc(page.Markets, func(m api.Market) bool { return m.Market == id }); i >= 0 {
			return page.Markets[i], true, from, nil
		}
		if page.Next == "" {
			return m, false, from, nil
		}
		query.Set("after", page.Next)
	}
}
