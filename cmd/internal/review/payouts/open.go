package payouts

import (
	"context"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func readOpenWithdrawals(ctx context.Context, node *client.Client) ([]api.Withdrawal, error) {
	return client.ReadAll(ctx, node, api.GetWithdrawals, url.Values{"state": {"requested,failed,sent,unknown"}})
}

// ReadOpenPayments returns the withdrawals without a final result, and then the disbursements that can still become
// one. Those have their status as the state.
func ReadOpenPayments(ctx context.Context, node *client.Client) ([]api.Withdrawal, error) {
	// A disbursement that becomes final meanwhile must be in one of the answers, so the withdrawals come last.
	live, err := narrow.Disbursements(ctx, node, url.Values{"status": {"draft,voting,queued,timelocked,executed"}})
	if err != nil {
		return nil, err
	}
	open, err := readOpenWithdrawals(ctx, node)
	for _, d := range slices.Backward(live) {
		isListed := func(w api.Withdrawal) bool { return w.ID == d.ID }
		if treasury.AccountID(d.Destination).IsPayee() && d.Proposed != nil && !slices.ContainsFunc(open, isListed) {
			open = append(open, api.Withdrawal{
				ID: d.ID, State: d.Status, Account: d.Destination, Amount: d.Amount, Payee: d.Payee, Changed: *d.Proposed, Purpose: &api.Purpose{Invoices: d.Invoices},
			})
		}
	}
	return open, err
}
