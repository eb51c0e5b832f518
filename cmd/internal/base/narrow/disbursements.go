package narrow

import (
	"context"
	"net/url"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Disbursements reads all pages of a list, the newest first.
func Disbursements(ctx context.Context, node *client.Client, query url.Values) ([]api.Disbursement, error) {
	list := []api.Disbursement{}
	query.Set("limit", "200")
	for {
		page, err := client.Read(ctx, node, api.GetDisbursements, query)
		if err != nil {
			return nil, err
		}
		list = append(list, page.Disbursements...)
		if page.Next == "" {
			return list, nil
		}
		query.Set("before", page.Next)
	}
}
