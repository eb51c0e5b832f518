package narrow

import (
	"cmp"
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
	query := url.Values{"limit": {"1000"}}
	for {
		stated, err := readToCompare(ctx, node, api.GetMarkets, query)
		if err != nil {
			return api.Market{}, false, fmt.Errorf("reading the parameters of market %s: %w", id, err)
		}
		first, second := stated[0], stated[len(stated)-1]
		m, known := marketIn(first.Answer, id)
		if other, also := marketIn(second.Answer, id); known != also || !sameParameters(m, other) {
			return m, known, fmt.Errorf("%w: %s and %s state different parameters of market %s; nothing was signed. If a change has just begun to apply, run the same command again. Otherwise exclude the wrong node with --api",
				client.ErrFalseAnswer, first.Node, second.Node, id)
		}
		next := cmp.Or(first.Answer.Next, second.Answer.Next)
		if known || next == "" {
			return m, known, nil
		}
		query.Set("after", next)
	}
}

func marketIn(page api.Markets, id string) (m api.Market, known bool) {
	if i := slices.IndexFunc(page.Markets, func(m api.Market) bool { return m.Market == id }); i >= 0 {
		return page.Markets[i], true
	}
	return m, false
}

func sameParameters(a, b api.Market) bool {
	return a.MarketRow == b.MarketRow && slices.Equal(a.Scheduled, b.Scheduled) && samePrevious(a.Previous, b.Previous)
}

// samePrevious compares the parameters to which a market can be rolled back.
func samePrevious(a, b *api.PreviousMarket) bool { return a == b || a != nil && b != nil && *a == *b }
