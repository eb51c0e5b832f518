package review

import (
	"cmp"
	"context"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// uncoveredWithdrawals warns of a request for more than the signer has. No node tries a command with one signature.
func (r *reviewer) uncoveredWithdrawals(ctx context.Context) error {
	owner, err := r.signersKey(ctx)
	if err != nil {
		return err
	}
	accounts, err := client.ReadAll(ctx, r.Node, api.GetAccounts, nil)
	at := slices.IndexFunc(accounts, func(a api.Account) bool { return a.Account == owner.Role+"/"+owner.Principal })
	if at < 0 {
		return err
	}
	balance, err := decimal.Amount(accounts[at].Balance)
	if err != nil {
		return err
	}
	owed, err := decimal.Amount(cmp.Or(accounts[at].Owed, "0"))
	if err != nil {
		return err
	}
	var free fsm.Amount
	if balance.Cmp(owed) > 0 {
		free = balance.Sub(owed)
	}
	for _, b := range bodies[fsm.Withdraw](r) {
		if b.Amount.Cmp(free) > 0 {
			r.add(Warning, "only %s can be withdrawn now, so the cluster would refuse this. Ask for less.", r.money().Amount(free.String()))
		}
	}
	return nil
}

// sameWithdrawals names another open withdrawal of the signer with the same amount.
func (r *reviewer) sameWithdrawals(ctx context.Context) error {
	open, err := client.ReadAll(ctx, r.Node, api.GetWithdrawals, url.Values{"state": {"requested,sent,unknown,failed"}})
	if err != nil {
		return err
	}
	owner, err := r.signersKey(ctx)
	for i, b := range bodies[fsm.Withdraw](r) {
		at := slices.IndexFunc(open, func(w api.Withdrawal) bool {
			return w.Account == owner.Role+"/"+owner.Principal && w.Amount == b.Amount.String() && w.ID != r.list[i].Identity().String()
		})
		if at >= 0 {
			r.add(Caution, "is this requested twice? Your withdrawal %s of %s has the same amount, and is still open.%s",
				open[at].ID, words.Time(open[at].Requested.At), words.AtStake(r.money(), b.Amount.Big()))
		}
	}
	return err
}

// withdrawnClaim warns a provider who withdraws money that the admins pay anyway.
func (r *reviewer) withdrawnClaim(ctx context.Context) error {
	owner, err := r.signersKey(ctx)
	if err != nil || owner.Role != genesis.RoleProvider {
		return err
	}
	name, err := PayableClaim(ctx, r.Node, owner.Principal)
	if name == "" {
		return err
	}
	for _, b := range bodies[fsm.Withdraw](r) {
		r.add(Caution, "the admins pay claim %s without a request. What you withdraw is missing in its results and its proof.%s",
			name, words.AtStake(r.money(), b.Amount.Big()))
	}
	return err
}
