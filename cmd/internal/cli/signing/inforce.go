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

// inForce returns payloads that would set the values in force, for the kinds of objects that the commands replace.
// tabulate is false if the commands get no table of changes, such as markets and meters, which have a [Compare].
func (r *review) inForce(ctx context.Context) (all []any, tabulate bool, err error) {
	switch r.list[0].Type {
	case fsm.TypeSetAdminRules:
		all = []any{&fsm.SetAdminRules{Threshold: r.admins.Threshold, DelayEpochs: uint64(r.admins.DelayEpochs)}}
	case fsm.TypeSetAgreement, fsm.TypeSetOracleWeight, fsm.TypeSetMeters: // meters only for the units
		all, err = r.readTerms(ctx)
	case fsm.TypeSetAccount, fsm.TypeSetPayee:
		all, err = r.readAddresses(ctx)
	case fsm.TypeSetTreasury, fsm.TypeSetHouse, fsm.TypeSetBudget:
		all, err = r.readTreasury(ctx)
	default:
		return nil, false, nil
	}
	return all, r.list[0].Type != fsm.TypeSetMeters, err
}

// keyOf names the object of a payload that replaces only one.
func keyOf(body any) (key string) {
	for _, f := range objectsOf(body)[0] {
		key += f.Name + " " + f.Value + "\n"
	}
	return key
}

// readTerms reads the oracles' weights or the agreements. It also gives the words the units of the markets.
func (r *review) readTerms(ctx context.Context) (all []any, err error) {
	markets, err := shell.FetchMarkets(ctx, r.node)
	r.words.Units = map[string]string{}
	for _, m := range markets {
		r.words.Units[m.Market] = m.Unit
		for _, o := range m.Oracles {
			all = append(all, &fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: m.Market, Oracle: o.Oracle, Weight: uint64(o.Weight)}})
		}
	}
	if err != nil || r.list[0].Type != fsm.TypeSetAgreement {
		return all, err
	}
	agreements, err := client.ReadAll(ctx, r.node, api.GetAgreements, nil)
	for _, a := range agreements {
		b, failed := NextVersion(a)
		all, err = append(all, &b), errors.Join(err, failed)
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
		b.Ceiling = new(amountIn(a.Ceiling, &err))
	}
	if a.Document != "" {
		err = errors.Join(err, envelope.ParseHex(b.Document[:], a.Document))
	}
	return b, err
}

// readAddresses reads the payment addresses of payees, or those of providers and payers.
func (r *review) readAddresses(ctx context.Context) (all []any, err error) {
	if r.list[0].Type == fsm.TypeSetPayee {
		payees, err := client.ReadAll(ctx, r.node, api.GetPayees, nil)
		for _, p := range payees {
			all = append(all, &fsm.SetPayee{Payee: p.Payee, Address: p.Address})
		}
		return all, err
	}
	accounts, err := shell.FetchAccounts(ctx, r.node)
	for _, a := range accounts {
		if _, owner, _ := strings.Cut(a.Account, "/"); a.PayoutAddress != "" {
			all = append(all, &fsm.SetAccount{Principal: owner, Address: a.PayoutAddress})
		}
	}
	r.cautions = r.sharedAccounts(all)
	return all, err
}

// readTreasury reads the treasury's rules, houses and budgets.
func (r *review) readTreasury(ctx context.Context) (all []any, err error) {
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
	all = append(all, &fsm.SetTreasury{Treasury: t})
	for _, h := range rules.Houses {
		all = append(all, &fsm.SetHouse{House: HouseOf(h)})
	}
	for _, budget := range rules.Budgets {
		all = append(all, &fsm.SetBudget{Destination: budget.Destination, Amount: amountIn(budget.Amount, &err), Epochs: uint64(budget.Epochs)})
	}
	if err == nil && r.list[0].Type == fsm.TypeSetHouse {
		var keys []api.Key
		keys, err = shell.FetchKeys(ctx, r.node, nil)
		for _, one := range r.list {
			r.cautions += keylessVoters(one.Body().(*fsm.SetHouse).House, keys, t.Brackets)
		}
	}
	return all, err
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
