package review

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// recentDeposits is how long before its issue a deposit is compared with others.
const recentDeposits = 14 * 24 * time.Hour

// A Migration has the deposits from before the migration that founded a cluster. No node knows them.
type Migration struct {
	Deposits []api.Deposit
	// Opening begins the references of the deposits that carried the old balances.
	Opening string
}

// sameDeposit names the recent deposits with the account and the amount of a lone deposit. The same money may have been
// recorded under another reference. Several deposits come from a bank statement, whose rows the matcher has compared.
func (r *reviewer) sameDeposit(ctx context.Context) error {
	if len(r.list) > 1 {
		return nil
	}
	b := bodies[fsm.Deposit](r)[0]
	since := b.IssuedAt - recentDeposits.Milliseconds()
	recorded, err := narrow.List(ctx, r.Node, api.GetDeposits, nil, url.Values{"amount": {b.Amount.String()}})
	if narrow.IsRefusedFilter(err) { // a node of v1.0.0 has no list of deposits
		recorded, err = r.depositsInReceipts(ctx, since)
	}
	if m := r.Migration; m != nil {
		isOpening := func(d api.Deposit) bool { return strings.HasPrefix(d.Reference, m.Opening) }
		recorded = slices.Concat(m.Deposits, slices.DeleteFunc(recorded, isOpening))
	}
	for _, d := range recorded {
		isAlike := d.Account == b.Account && d.Amount == b.Amount.String() && d.At > since
		if isAlike && payouts.Normal(d.Reference) != payouts.Normal(b.Reference) {
			r.add(Caution, "Is this the same money? %s has a deposit of the same amount since %s, with the reference %s.%s",
				b.Account, words.Time(d.At), quoted.Text(d.Reference), words.AtStake(r.money(), b.Amount.Big()))
		}
	}
	return err
}

// depositsInReceipts finds the deposits after some time among the receipts of the admins' commands.
func (r *reviewer) depositsInReceipts(ctx context.Context, since int64) (list []api.Deposit, err error) {
	query := url.Values{"kind": {fsm.KindThreshold}, "limit": {receiptsPerPage}}
	for {
		page, err := client.Read(ctx, r.Node, api.GetReceiptList, query)
		if err != nil {
			return nil, err
		}
		recent := slices.DeleteFunc(slices.Clone(page.Receipts), func(l api.ListedReceipt) bool { return l.At <= since })
		receipts, err := r.readThresholdReceipts(ctx, recent)
		if err != nil {
			return nil, err
		}
		for _, b := range receipts {
			fact := func(name string) string { return strings.Join(valuesOf(b.Facts, name), "") }
			if b.Command == fsm.TypeDeposit.String() {
				list = append(list, api.Deposit{At: b.At, Account: fact("account"), Amount: fact("amount"), Reference: fact("reference")})
			}
		}
		if page.Next == "" || len(recent) < len(page.Receipts) {
			return list, nil
		}
		query.Set("before", page.Next)
	}
}
