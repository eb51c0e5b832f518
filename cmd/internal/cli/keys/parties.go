package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// party is a registered principal with what people ask about its role.
type party struct {
	Name        string            `json:"name"`
	DisplayName string            `json:"display_name,omitempty"`
	Role        string            `json:"role"`
	Keys        []string          `json:"keys"`                   // the valid ones
	Accounts    map[string]string `json:"accounts,omitempty"`     // balances
	Meters      []string          `json:"meters,omitempty"`       // of a provider or payer
	Owed        string            `json:"owed,omitempty"`         // by a payer, for credited readings that are not settled yet
	OwedPayouts string            `json:"owed_payouts,omitempty"` // debits and lost payouts for which it lacked the money
	Disputed    string            `json:"disputed,omitempty"`     // price of the units in open disputes, of a provider or payer
	Weights     map[string]string `json:"weights,omitempty"`      // of an oracle, by market

	Standing *api.Provider `json:"standing,omitempty"` // of a provider
}

// PartyListCommand lists the principals of a role.
func PartyListCommand(role string) *cli.Command {
	return shell.MoneyListCommand("list", "the registered "+role+"s", "tallyvault "+role+" list", nil,
		func(ctx context.Context, _ *cli.Context, node *client.Client) ([]party, error) {
			return fetchParties(ctx, node, role)
		}, partyTable(role), partyRow)
}

// partyTable returns the columns that [partyRow] fills for a role.
func partyTable(role string) words.Table {
	t := words.Table{Empty: "No " + role + " is registered, or your key may not read them."}
	switch role {
	case genesis.RoleProvider:
		t.Header = []string{"provider", "valid keys", "meters", "available", "held", "disputed", "score", "confidence", "state"}
		t.Optional = []string{"confidence", "valid keys", "score", "meters"}
	case genesis.RolePayer:
		t.Header = []string{"payer", "valid keys", "meters", "balance", "to be settled", "disputed"}
		t.Optional = []string{"valid keys", "meters"}
	case genesis.RoleOracle:
		t.Header, t.Prose = []string{"oracle", "valid keys", "weight"}, "weight"
	default:
		t.Header, t.Prose = []string{role, "valid keys", "key ids"}, "key ids"
		t.IDs = []string{"key ids"}
	}
	return t
}

func partyRow(money phrase.Money, p party) []string {
	row := []string{phrase.Called(p.DisplayName, p.Name), fmt.Sprint(len(p.Keys))}
	balance := func(id treasury.AccountID) string { return money.Amount(p.Accounts[string(id)]) }
	debt := ""
	if p.OwedPayouts != "" {
		debt = " (owes " + money.Amount(p.OwedPayouts) + ")"
	}
	switch p.Role {
	case genesis.RoleProvider:
		row = append(row, fmt.Sprint(len(p.Meters)), balance(treasury.Provider(p.Name))+debt, balance(treasury.ProviderHeld(p.Name)), money.Amount(p.Disputed))
		return append(row, p.standing()...)
	case genesis.RolePayer:
		return append(row, fmt.Sprint(len(p.Meters)), balance(treasury.Payer(p.Name))+debt, money.Amount(cmp.Or(p.Owed, "0")), money.Amount(p.Disputed))
	case genesis.RoleOracle:
		weights := words.Each(slices.Sorted(maps.Keys(p.Weights)), func(market string) string { return market + " " + p.Weights[market] })
		return append(row, cmp.Or(strings.Join(weights, ", "), "-"))
	}
	return append(row, cmp.Or(strings.Join(p.Keys, " "), "-"))
}

// standing returns the score of a provider, the confidence in it, and the provider's state.
func (p party) standing() []string {
	if p.Standing == nil {
		return []string{"-", "-", "-"}
	}
	state := fsm.ProviderActive
	if !p.Standing.Active {
		state = fsm.ProviderSuspended
	}
	return []string{shell.RoundPercent(p.Standing.ScorePpm), shell.RoundPercent(p.Standing.ConfidencePpm), state}
}

// fetchParties returns the principals of a role that the reader may see, by name.
func fetchParties(ctx context.Context, node *client.Client, role string) ([]party, error) {
	keys, err := shell.FetchKeys(ctx, node, url.Values{})
	if err != nil {
		return nil, err
	}
	known := map[string]*party{}
	for _, k := range keys {
		if k.Role != role {
			continue
		}
		if known[k.Principal] == nil {
			known[k.Principal] = &party{Name: k.Principal, DisplayName: k.DisplayName, Role: role, Keys: []string{}, Accounts: map[string]string{}, Weights: map[string]string{}}
		}
		if k.Live {
			known[k.Principal].Keys = append(known[k.Principal].Keys, k.Key)
		}
	}
	switch role {
	case genesis.RoleProvider:
		err = errors.Join(addDeals(ctx, node, role, known), addDisputed(ctx, node, role, known), addStandings(ctx, node, known))
	case genesis.RolePayer:
		err = errors.Join(addDeals(ctx, node, role, known), addDisputed(ctx, node, role, known))
	case genesis.RoleOracle:
		err = addWeights(ctx, node, known)
	}
	list := []party{}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		list = append(list, *known[name])
	}
	return list, err
}

// addDeals adds the meters and the balances of providers or payers.
func addDeals(ctx context.Context, node *client.Client, role string, known map[string]*party) error {
	meters, err := client.ReadAll(ctx, node, api.GetMeters, nil)
	if err != nil {
		return err
	}
	for _, m := range meters {
		name := m.Provider
		if role == genesis.RolePayer {
			name = m.Payer
		}
		if p := known[name]; p != nil {
			p.Meters = append(p.Meters, m.Meter)
		}
	}
	accounts, err := shell.FetchAccounts(ctx, node)
	for _, a := range accounts {
		kind, rest, _ := strings.Cut(a.Account, "/")
		name, _, _ := strings.Cut(rest, "/")
		if p := known[name]; p != nil && kind == role {
			p.Accounts[a.Account], p.Owed, p.OwedPayouts = a.Balance, a.Owed, cmp.Or(a.OwedPayouts, p.OwedPayouts)
		}
	}
	return err
}

// addStandings adds the state and the reputation of providers.
func addStandings(ctx context.Context, node *client.Client, known map[string]*party) error {
	providers, err := client.ReadAll(ctx, node, api.GetProviders, nil)
	for i := range providers {
		if p := known[providers[i].Provider]; p != nil {
			p.Standing = &providers[i]
		}
	}
	return err
}

// addDisputed adds the price of the units in open disputes.
func addDisputed(ctx context.Context, node *client.Client, role string, known map[string]*party) error {
	markets, err := shell.FetchMarkets(ctx, node)
	if err != nil {
		return err
	}
	sums := map[string]*big.Int{}
	for name := range known {
		sums[name] = new(big.Int)
	}
	for _, m := range markets {
		disputes, err := shell.FetchDisputes(ctx, node, m.Market, false)
		if err != nil {
			return err
		}
		for _, d := range disputes {
			name := d.Provider
			if role == genesis.RolePayer {
				name = d.Payer
			}
			gross, err := decimal.Sum(d.Gross)
			if err != nil {
				return fmt.Errorf("reading dispute %s/%d: %w", m.Market, d.Number, err)
			}
			if sums[name] != nil {
				sums[name].Add(sums[name], gross)
			}
		}
	}
	for name, sum := range sums {
		known[name].Disputed = sum.String()
	}
	return nil
}

// addWeights adds the voting weights of oracles.
func addWeights(ctx context.Context, node *client.Client, known map[string]*party) error {
	markets, err := shell.FetchMarkets(ctx, node)
	for _, m := range markets {
		for _, w := range m.Oracles {
			if p := known[w.Oracle]; p != nil {
				p.Weights[m.Market] = fmt.Sprint(uint64(w.Weight))
			}
		}
	}
	return err
}

// listedKey is a registered key, with its validity in words.
type listedKey struct {
	api.Key
	valid string
}

func keyListCommand() *cli.Command {
	return shell.ListCommand("list", "the registered keys", "tallyvault key list --principal sunny",
		[]cli.Flag{
			&cli.StringFlag{Name: "principal", Usage: "only keys of this `NAME`"},
			&cli.BoolFlag{Name: "ended", Usage: "also list expired and revoked keys; old signatures refer to them"},
		},
		fetchListedKeys,
		words.Table{
			Header: []string{"key", "owner", "role", "valid", "scopes"},
			IDs:    []string{"key"}, Prose: "scopes", Optional: []string{"scopes", "role"},
			Empty: "No keys to list.", Piped: map[string]string{"scopes": "rights"},
		},
		func(k listedKey) []string {
			return []string{k.Key.Key, phrase.Called(k.DisplayName, k.Principal), k.Role, k.valid, strings.Join(k.Scopes, ", ")}
		})
}

func fetchListedKeys(ctx context.Context, c *cli.Context, node *client.Client) ([]listedKey, error) {
	query := url.Values{}
	if c.IsSet("principal") {
		query.Set("principal", c.String("principal"))
	}
	keys, err := shell.FetchKeys(ctx, node, query)
	if err != nil {
		return nil, err
	}
	status, err := node.Status(ctx)
	if err != nil {
		return nil, err
	}
	g, err := shell.OptionalGenesis(c)
	list := []listedKey{}
	for _, k := range keys {
		valid := "yes"
		switch {
		case !k.Live && !c.Bool("ended"):
			continue
		case !k.Live:
			valid = "ended"
		case k.Until != nil:
			valid = fmt.Sprintf("until height %d", *k.Until)
			if g != nil {
				valid = "until about " + words.Time(shell.KeyExpiry(k, status))
			}
		}
		list = append(list, listedKey{k, valid})
	}
	return list, err
}
