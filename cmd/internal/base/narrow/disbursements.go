package narrow

import (
	"context"
	"fmt"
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

// DisbursementsWithText is [Disbursements] with the text of finished ones. Nodes before v1.4.0 state that only singly.
func DisbursementsWithText(ctx context.Context, node *client.Client, query url.Values) ([]api.Disbursement, error) {
	list, err := Read(ctx, query, []url.Values{{"text": {"true"}}}, func(ctx context.Context, query url.Values) ([]api.Disbursement, error) {
		return Disbursements(ctx, node, query)
	})
	if err != nil {
		return nil, err
	}
	return Each(ctx, list, func(ctx context.Context, d api.Disbursement) (api.Disbursement, error) {
		if d.Ended == nil || d.Source != nil {
			return d, nil
		}
		one, err := client.Read(ctx, node, api.GetDisbursement.Of(d.ID), nil)
		if err == nil && one.Source == nil {
			err = fmt.Errorf("the node does not have the text of payment %.12s", d.ID)
		}
		return one.Disbursement, err
	})
}
