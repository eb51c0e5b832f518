package narrow

import (
	"context"
	"net/url"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Disputes returns the open disputes, and the ended ones that were opened since a time, by number.
func Disputes(ctx context.Context, node *client.Client, market string, since int64) (map[api.Uint64]api.Dispute, error) {
	open, err := client.ReadAll(ctx, node, api.GetDisputes, url.Values{"market": {market}})
	if err != nil {
		return nil, err
	}
	all := map[api.Uint64]api.Dispute{}
	for _, d := range open {
		all[d.Number] = d
	}
	for query := (url.Values{"market": {market}, "ended": {"true"}}); ; {
		page, err := client.Read(ctx, node, api.GetDisputes, query)
		if err != nil {
			return nil, err
		}
		for _, d := range page.Disputes { // the newest first
			if d.OpenedAt < since {
				return all, nil
			}
			all[d.Number] = d
		}
		if page.Next == "" {
			return all, nil
		}
		query.Set("after", page.Next)
	}
}
