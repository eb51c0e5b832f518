package query

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// claimAccounts divides the balances of the providers in some agreements, as far as the reader may know them.
func claimAccounts(s State, r rights.Reader, index *statements.Reader, pairs map[string]oracle.Agreement) (list []api.ClaimAccount, err error) {
	providers := map[string]bool{}
	for _, a := range pairs {
		if r.Is(a.Provider) {
			providers[a.Provider] = true
		}
	}
	for _, provider := range slices.Sorted(maps.Keys(providers)) {
		one, err := claimAccount(s, index, provider)
		if err != nil {
			return nil, err
		}
		list = append(list, one)
	}
	return list, nil
}

func claimAccount(s State, index *statements.Reader, provider string) (api.ClaimAccount, error) {
	a, err := index.ClaimAccount(provider)
	if err != nil {
		return api.ClaimAccount{}, err
	}
	s.OweRows(1 + len(a.Payable) + len(a.Open))
	var payable fsm.Amount
	for _, n := range a.Payable {
		m, err := index.ClaimMoney(n)
		if err != nil {
			return api.ClaimAccount{}, err
		}
		payable = payable.Add(m.Payable)
	}
	out := api.ClaimAccount{Provider: provider, Payable: payable.String(), Other: a.Other.String()}
	for _, t := range a.Open {
		for _, share := range t.Shares {
			if isMonthly(s, share.From) {
				taken := api.ClaimWithdrawal{Withdrawal: t.Withdrawal.String(), Claim: share.From.String(), Amount: share.Amount.String()}
				out.Withdrawals = append(out.Withdrawals, taken)
			}
		}
	}
	return out, nil
}

// isMonthly reports whether the agreement of a claim has a market in which the admins pay whole claims. In other
// markets, a withdrawal is the usual way to get paid.
func isMonthly(s State, n claim.Name) bool {
	a, _ := s.Oracle().Agreement(n.Payer, n.Provider)
	return slices.ContainsFunc(a.Lines, func(l oracle.Line) bool { return claim.IsMonthly(s.View, l.Market) })
}
