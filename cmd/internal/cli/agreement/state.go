package agreement

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// state is the part of a cluster with which rows are compared.
type state struct {
	node    *client.Client // nil if only the genesis is known
	cluster [16]byte

	roles      map[string]string // by principal
	coming     map[string]string // the roles that planned or posted commands give
	owners     map[string]string // by key id
	markets    map[string]api.Market
	agreements map[string]fsm.SetAgreement // by name, each with its next version
	used       map[string]fsm.Amount
	accounts   map[string]account // by principal
	posted     map[string]bool    // payloads that wait for signatures, without their headers
}

func stateOf(g *genesis.Signed) state {
	s := state{
		cluster: g.Cluster, roles: map[string]string{}, coming: map[string]string{}, owners: map[string]string{}, markets: map[string]api.Market{},
		agreements: map[string]fsm.SetAgreement{}, used: map[string]fsm.Amount{}, accounts: map[string]account{}, posted: map[string]bool{},
	}
	for _, p := range g.Principals {
		s.roles[p.Principal], s.owners[envelope.KeyIDOf(p.PublicKey[:]).String()] = p.Role, p.Principal
	}
	for _, m := range g.Markets {
		s.markets[m.Market] = api.Market{MarketRow: api.MarketRow{Unit: m.Unit, UnitPrice: api.Uint64(m.UnitPrice)}}
	}
	return s
}

// read adds the present state.
func (s *state) read(ctx context.Context, node *client.Client) error {
	var (
		keys       []api.Key
		markets    []api.Market
		accounts   []account
		agreements []api.Agreement
	)
	err := narrow.All(ctx,
		narrow.Into(&keys, func(ctx context.Context) ([]api.Key, error) { return fetchAllKeys(ctx, node) }),
		narrow.Into(&markets, func(ctx context.Context) ([]api.Market, error) { return shell.FetchMarkets(ctx, node) }),
		narrow.Into(&accounts, func(ctx context.Context) ([]account, error) { return fetchAccounts(ctx, nil, node) }),
		narrow.Into(&agreements, func(ctx context.Context) ([]api.Agreement, error) { return fetchAgreements(ctx, node, nil) }))
	if err != nil {
		return err
	}
	for _, k := range keys {
		s.roles[k.Principal], s.owners[k.Key] = k.Role, k.Principal
	}
	for _, m := range markets {
		s.markets[m.Market] = m
	}
	for _, a := range accounts {
		s.accounts[a.Principal] = a
	}
	for _, a := range agreements {
		if s.agreements[a.Name()], err = review.NextVersion(a); err != nil {
			return err
		}
		if s.used[a.Name()], err = decimal.Amount(a.Used); err != nil {
			return err
		}
	}
	s.node = node
	return nil
}

func fetchAllKeys(ctx context.Context, node *client.Client) ([]api.Key, error) {
	keys, err := shell.FetchKeys(ctx, node, url.Values{"consistency": {"linearizable"}})
	if err == nil && !slices.ContainsFunc(keys, func(k api.Key) bool { return k.Role == genesis.RoleAdmin }) {
		return nil, errors.New("only the key of an admin or an auditor can read all parties")
	}
	return keys, err
}

// addPosted notes the commands that wait for signatures.
func (s *state) addPosted(posted iter.Seq2[client.Pending, *fsm.Command]) {
	for _, parsed := range posted {
		*parsed.ThresholdHeader() = fsm.ThresholdHeader{}
		s.posted[encode(parsed.Body())] = true
		if b, is := parsed.Body().(*fsm.RegisterPrincipal); is {
			s.coming[b.Principal] = b.Role
		}
	}
}

// pastPrices returns the prices that a market has had, or was to get. Without an answer it returns none.
func (s *state) pastPrices(ctx context.Context, market string) (prices []uint64) {
	if s.node == nil {
		return nil
	}
	changes, _ := client.ReadAll(ctx, s.node, api.GetMarketHistory.Of(market), nil)
	for _, c := range changes {
		prices = append(prices, uint64(c.After.UnitPrice), uint64(cmp.Or(c.Before, &c.After).UnitPrice))
	}
	return prices
}
