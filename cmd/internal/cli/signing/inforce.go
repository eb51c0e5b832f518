package signing

import (
	"context"
	"errors"
	"strings"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// inForce reads the objects that the commands replace. before returns, for a payload, the one that would set the
// values in force, or nil for a new object. before is nil for markets and meters, which have a [Compare].
func (r *review) inForce(ctx context.Context) (before func(body any) any, err error) {
	all := map[string]any{}
	switch r.list[0].Type {
	case fsm.TypeSetAdminRules:
		all[""] = &fsm.SetAdminRules{Threshold: r.admins.Threshold, DelayEpochs: uint64(r.admins.DelayEpochs)}
	case fsm.TypeSetAgreement, fsm.TypeSetOracleWeight:
		err = r.readTerms(ctx, all)
	case fsm.TypeSetMeters: // only for the units
		return nil, r.readTerms(ctx, all)
	case fsm.TypeSetAccount, fsm.TypeSetPayee:
		err = r.readAddresses(ctx, all)
	case fsm.TypeSetTreasury, fsm.TypeSetHouse, fsm.TypeSetBudget:
		err = r.readTreasury(ctx, all)
	default:
		return nil, nil
	}
	return func(body any) any { return all[keyOf(body)] }, err
}

// keyOf names the object of a payload that replaces only one.
func keyOf(body any) (key string) {
	for _, f := range objectsOf(body)[0] {
		key += f.Name + " " + f.Value + "\n"
	}
	return key
}

// readTerms reads the oracles' weights or the agreements. It also gives the words the units of the markets.
func (r *review) readTerms(ctx context.Context, all map[string]any) error {
	markets, err := shell.FetchMarkets(ctx, r.node)
	r.words.Units = map[string]string{}
	for _, m := range markets {
		r.words.Units[m.Market] = m.Unit
		for _, o := range m.Oracles {
			b := &fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: m.Market, Oracle: o.Oracle, Weight: uint64(o.Weight)}}
			all[keyOf(b)] = b
		}
	}
	if err != nil || r.list[0].Type != fsm.TypeSetAgreement {
		return err
	}
	agreements, err := client.ReadAll(ctx, r.node, api.GetAgreements, nil)
	for _, a := range agreements {
		b, failed := NextVersion(a)
		all[keyOf(&b)], err = &b, errors.Join(err, failed)
	}
	return err
}

// NextVersion returns the amendment that changes nothing in an agreement.
func NextVersion(a api.Agreement) (b fsm.SetAgreement, err error) {
	b = fsm.SetAgreement{Payer: a.Payer, Provider: a.Provider, Version: uint64(a.Version) + 1}
	for _, l := range a.Lines {
		b.Lines = append(b.Lines, fsm.AgreementLine{Market: l.Market, From: l.From, Until: l.Until, UnitPrice: (*uint64)(l.UnitPrice)})
	}
	if a.Ceiling != "" {
		b.Ceiling = new(amountIn(a.Ceiling, &err))
	}
	if a.Document != "" {
		err = errors.Join(err, envelope.ParseHex(b.Document[:], a.Document))
	}
	return b, err
}

// readAddresses reads the payment addresses of payees, or those of providers and payers.
func (r *review) readAddresses(ctx context.Context, all map[string]any) error {
	if r.list[0].Type == fsm.TypeSetPayee {
		payees, err := client.ReadAll(ctx, r.node, api.GetPayees, nil)
		for _, p := range payees {
			b := &fsm.SetPayee{Payee: p.Payee, Address: p.Address}
			all[keyOf(b)] = b
		}
		return err
	}
	accounts, err := shell.FetchAccounts(ctx, r.node)
	for _, a := range accounts {
		if _, owner, _ := strings.Cut(a.Account, "/"); a.PayoutAddress != "" {
			b := &fsm.SetAccount{Principal: owner, Address: a.PayoutAddress}
			all[keyOf(b)] = b
		}
	}
	r.cautions = r.sharedAccounts(all)
	return err
}

// readTreasury reads the treasury's rules, houses and budgets.
func (r *review) readTreasury(ctx context.Context, all map[string]any) error {
	rules, err := client.Read(ctx, r.node, api.GetTreasuryRules, nil)
	t := genesis.Treasury{
		GraceEpochs: uint64(rules.GraceEpochs), EpochCap: amountIn(rules.EpochCap, &err), DestinationCap: amountIn(rules.DestinationCap, &err),
		FourEyesAbove: amountIn(rules.FourEyesAbove, &err),
	}
	for _, b := range rules.Brackets {
		bracket := genesis.Bracket{
			FromAmount: amountIn(b.FromAmount, &err), VoteWindowEpochs: uint64(b.VoteWindowEpochs), TimelockEpochs: uint64(b.TimelockEpochs),
			RollbackWindowEpochs: uint64(b.RollbackWindowEpochs),
		}
		for _, q := range b.Quorum {
			bracket.Quorum = append(bracket.Quorum, genesis.Quorum{House: q.House, Ppm: q.Ppm})
		}
		t.Brackets = append(t.Brackets, bracket)
	}
	all[""] = &fsm.SetTreasury{Treasury: t}
	for _, h := range rules.Houses {
		b := &fsm.SetHouse{House: HouseOf(h)}
		all[keyOf(b)] = b
	}
	for _, budget := range rules.Budgets {
		b := &fsm.SetBudget{Destination: budget.Destination, Amount: amountIn(budget.Amount, &err), Epochs: uint64(budget.Epochs)}
		all[keyOf(b)] = b
	}
	if err == nil && r.list[0].Type == fsm.TypeSetHouse {
		var keys []api.Key
		keys, err = shell.FetchKeys(ctx, r.node, nil)
		for _, one := range r.list {
			r.cautions += keylessVoters(one.Body().(*fsm.SetHouse).House, keys, t.Brackets)
		}
	}
	return err
}

// HouseOf converts a house from the form of the API to that of a command.
func HouseOf(h api.House) genesis.House {
	house := genesis.House{House: h.House}
	for _, m := range h.Members {
		house.Members = append(house.Members, genesis.Member{Principal: m.Principal, Weight: uint64(m.Weight)})
	}
	return house
}

// amountIn reads an amount of the API, where an absent one is zero. It adds a failure to err.
func amountIn(minor string, err *error) fsm.Amount {
	if minor == "" {
		return fsm.Amount{}
	}
	a, failed := uint128.FromString(minor)
	*err = errors.Join(*err, failed)
	return a
}
