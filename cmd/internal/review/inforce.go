package review

import (
	"context"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// The methods in this file return payloads that would set the values in force.

func (r *reviewer) adminRules(context.Context) ([]any, error) {
	return []any{&fsm.SetAdminRules{Threshold: r.admins.Threshold, DelayEpochs: uint64(r.admins.DelayEpochs)}}, nil
}

// readMarkets also gives the words the units of the markets.
func (r *reviewer) readMarkets(ctx context.Context) ([]api.Market, error) {
	markets, err := client.ReadAll(ctx, r.Node, api.GetMarkets, nil)
	r.Words.Units = map[string]string{}
	for _, m := range markets {
		r.Words.Units[m.Market] = m.Unit
	}
	return markets, err
}

func (r *reviewer) weights(ctx context.Context) (all []any, err error) {
	markets, err := r.readMarkets(ctx)
	for _, m := range markets {
		for _, o := range m.Oracles {
			all = append(all, &fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: m.Market, Oracle: o.Oracle, Weight: uint64(o.Weight)}})
		}
	}
	return all, err
}

func (r *reviewer) agreements(ctx context.Context) (all []any, err error) {
	defer readonce.Ahead(ctx, func(ctx context.Context) { _, _ = client.ReadAll(ctx, r.Node, api.GetAgreements, nil) })()
	if _, err := r.readMarkets(ctx); err != nil {
		return nil, err
	}
	agreements, err := client.ReadAll(ctx, r.Node, api.GetAgreements, nil)
	for _, a := range agreements {
		b, err := NextVersion(a)
		if err != nil {
			return nil, err
		}
		all = append(all, &b)
	}
	return all, err
}

// NextVersion returns the amendment that changes nothing in an agreement.
func NextVersion(a api.Agreement) (b fsm.SetAgreement, err error) {
	b = fsm.SetAgreement{Payer: a.Payer, Provider: a.Provider, Version: uint64(a.Version) + 1}
	for _, l := range a.Lines {
		b.Lines = append(b.Lines, fsm.AgreementLine{Market: l.Market, From: l.From, Until: l.Until, UnitPrice: (*uint64)(l.UnitPrice)})
	}
	if a.Ceiling != "" {
		ceiling, err := decimal.Amount(a.Ceiling)
		if err != nil {
			return b, err
		}
		b.Ceiling = &ceiling
	}
	if a.Document != "" {
		err = envelope.ParseHex(b.Document[:], a.Document)
	}
	return b, err
}

func (r *reviewer) payees(ctx context.Context) ([]any, error) {
	payees, err := client.ReadAll(ctx, r.Node, api.GetPayees, nil)
	return words.Each(payees, func(p api.Payee) any { return &fsm.SetPayee{Payee: p.Payee, Address: p.Address} }), err
}

func (r *reviewer) accounts(ctx context.Context) (all []any, err error) {
	accounts, err := client.ReadAll(ctx, r.Node, api.GetAccounts, nil)
	for _, a := range accounts {
		if _, owner, _ := strings.Cut(a.Account, "/"); a.PayoutAddress != "" {
			all = append(all, &fsm.SetAccount{Principal: owner, Address: a.PayoutAddress})
		}
	}
	return all, err
}

func (r *reviewer) houses(ctx context.Context) ([]any, error) {
	rules, err := client.Read(ctx, r.Node, api.GetTreasuryRules, nil)
	return words.Each(rules.Houses, func(h api.House) any { return &fsm.SetHouse{House: h.Parameters()} }), err
}

func (r *reviewer) budgetsInForce(ctx context.Context) (all []any, err error) {
	rules, err := client.Read(ctx, r.Node, api.GetTreasuryRules, nil)
	for _, budget := range rules.Budgets {
		amount, err := decimal.Amount(budget.Amount)
		if err != nil {
			return nil, err
		}
		all = append(all, &fsm.SetBudget{Destination: budget.Destination, Amount: amount, Epochs: uint64(budget.Epochs)})
	}
	return all, err
}

func (r *reviewer) treasuryRules(ctx context.Context) ([]any, error) {
	t, err := r.readTreasury(ctx)
	return []any{&fsm.SetTreasury{Treasury: t}}, err
}

func (r *reviewer) readTreasury(ctx context.Context) (genesis.Treasury, error) {
	rules, err := client.Read(ctx, r.Node, api.GetTreasuryRules, nil)
	if err != nil {
		return genesis.Treasury{}, err
	}
	return rules.Parameters()
}
