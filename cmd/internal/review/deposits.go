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

// sameDeposits names the recorded deposits with the account and the amount of a new one. The same money may have been
// recorded under another reference.
func (r *reviewer) sameDeposits(ctx context.Context) error {
	list := bodies[fsm.Deposit](r)
	own := map[string]bool{}
	for _, b := range list {
		own[payouts.Normal(b.Reference)] = true
	}
	recorded, err := r.comparableDeposits(ctx, list)
	for _, d := range recorded {
		isAlike := func(b *fsm.Deposit) bool { return d.Account == b.Account && d.Amount == b.Amount.String() }
		at := slices.IndexFunc(list, isAlike)
		if at < 0 || own[payouts.Normal(d.Reference)] {
			continue
		}
		// Without an answer, the caution stands.
		if back, _, _ := r.payoutUnder(ctx, payouts.ReturnOf+d.Reference); back.Account != d.Account || back.Amount != d.Amount {
			r.add(Caution, "Is this the same money? %s has a deposit of the same amount since %s, with the reference %s.%s",
				d.Account, words.Time(d.At), quoted.Text(d.Reference), words.AtStake(r.money(), list[at].Amount.Big()))
		}
	}
	return err
}

// comparableDeposits returns the deposits that new ones may repeat. Several come from a bank statement, whose rows the
// matcher has compared with all that was recorded before.
func (r *reviewer) comparableDeposits(ctx context.Context, list []*fsm.Deposit) ([]api.Deposit, error) {
	if len(list) > 1 {
		return r.depositsInReceipts(ctx, slices.Min(words.Each(list, func(b *fsm.Deposit) int64 { return b.IssuedAt })))
	}
	since := list[0].IssuedAt - recentDeposits.Milliseconds()
	recorded, err := narrow.List(ctx, r.Node, api.GetDeposits, nil, url.Values{"amount": {list[0].Amount.String()}})
	if narrow.IsRefusedFilter(err) { // a node of v1.0.0 has no list of deposits
		recorded, err = r.depositsInReceipts(ctx, since)
	}
	if m := r.Migration; m != nil {
		isOpening := func(d api.Deposit) bool { return strings.HasPrefix(d.Reference, m.Opening) }
		recorded = slices.Concat(m.Deposits, slices.DeleteFunc(recorded, isOpening))
	}
	return slices.DeleteFunc(recorded, func(d api.Deposit) bool { return d.At <= since }), err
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
