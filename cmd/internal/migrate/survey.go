package migrate

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Report compares the new cluster with the state, as far as one key may read it.
type Report struct {
	Migration string `json:"migration"`
	// Whole is set if the report covers everything, and not only the part of a provider or an oracle.
	Whole bool `json:"whole"`
	// Complete is set if nothing is waited for and nothing is wrong.
	Complete bool `json:"complete"`

	Accounts      []AccountReport `json:"accounts"`
	OldTotal      string          `json:"old_total"`
	CarriedTotal  string          `json:"carried_total"`
	Meters        int             `json:"meters"`
	CarriedMeters int             `json:"carried_meters"`

	Waiting  []Item   `json:"waiting"`
	Problems []string `json:"problems"`
	// Unproven are keys without a new proof. Unless an item waits for one, it can follow at any time.
	Unproven []string `json:"unproven"`
	Notes    []string `json:"notes"`
}

// AccountReport has the amounts of an account in minor units.
type AccountReport struct {
	Account string `json:"account"`
	Old     string `json:"old"`
	Carried string `json:"carried"`
	Now     string `json:"now"` // differs from Carried once the new cluster is in use
}

// A decision is a threshold command that the new cluster lacks.
type decision struct {
	name    string // of the command
	subject string
	payload func(fsm.ThresholdHeader) any
}

// A survey is a report with the work that follows from it.
type survey struct {
	Report
	*Run
	node      reader
	roles     map[string]string  // of the registered principals
	keys      map[string]api.Key // by id
	decisions []decision
	baselines []Meter // registered, without a base
}

func (s *survey) decide(name, subject string, payload func(fsm.ThresholdHeader) any) {
	s.decisions = append(s.decisions, decision{name, subject, payload})
	s.Waiting = append(s.Waiting, Item{name, subject, "the admins run migrate apply"})
}

// awaits reports whether a principal is missing, and then notes what waits for her.
func (s *survey) awaits(role, principal, kind, subject string) bool {
	switch has := s.roles[principal]; {
	case has == role:
		return false
	case has != "":
		s.Problems = append(s.Problems, fmt.Sprintf("%s is registered as %s, and %s needs a %s", principal, has, subject, role))
	case slices.ContainsFunc(s.dir.State.Keys, func(k Key) bool { return k.Principal == principal }):
		s.Waiting = append(s.Waiting, Item{kind, subject, role + " " + principal + " gives a proof, and the admins register it"})
	default:
		s.Waiting = append(s.Waiting, Item{kind, subject, role + " " + principal + " has no key left: the admins register a new one"})
	}
	return true
}

// all surveys the whole cluster.
func (s *survey) all(ctx context.Context) error {
	s.Whole, s.Notes = true, s.dir.State.Notes
	if err := s.people(ctx); err != nil {
		return err
	}
	markets, err := s.node.markets(ctx)
	if err != nil {
		return err
	}
	var rules api.TreasuryRules
	if err := s.node.get(ctx, "/v1/treasury/rules", nil, &rules); err != nil {
		return err
	}
	s.votes(markets, rules.Houses)
	ready := len(s.decisions) == 0 // money and meters follow the people who decide on them
	if err := s.balances(ctx, ready); err != nil {
		return err
	}
	missing, err := s.meters(ctx, nil, func(Meter) bool { return true })
	s.register(missing, ready)
	return err
}

func (s *survey) people(ctx context.Context) error {
	keys, err := s.node.keys(ctx)
	if err != nil {
		return err
	}
	proofs, err := s.dir.proofs()
	if err != nil {
		return err
	}
	s.roles, s.keys = map[string]string{}, map[string]api.Key{}
	for _, k := range keys {
		s.roles[k.Principal], s.keys[k.Key] = k.Role, k
	}
	begun := map[string]bool{}
	for _, k := range s.dir.State.Keys {
		if _, registered := s.keys[k.ID().String()]; registered || begun[k.Principal] {
			continue
		}
		f, proven := proofs.of(k, s.genesis.Cluster)
		switch {
		case !proven:
			s.Unproven = append(s.Unproven, k.String())
		case s.roles[k.Principal] == "":
			begun[k.Principal] = true
			s.decide("register_principal", k.String(), func(h fsm.ThresholdHeader) any {
				return fsm.RegisterPrincipal{ThresholdHeader: h, Principal: k.Principal, Role: k.Role, Scopes: k.Scopes, PublicKey: k.PublicKey, Proof: f.Proof}
			})
		default:
			s.decide("register_key", k.String(), func(h fsm.ThresholdHeader) any {
				return fsm.RegisterKey{ThresholdHeader: h, Principal: k.Principal, Scopes: k.Scopes, PublicKey: k.PublicKey, Proof: f.Proof}
			})
		}
	}
	return nil
}

// votes surveys the markets, weights and seats that the genesis could not have. It leaves alone what the
// genesis has, since the admins may have changed that since.
func (s *survey) votes(markets []api.Market, houses []api.House) {
	founding := s.genesis.Founding()
	late := func(principal string) bool {
		return s.roles[principal] != "" && !slices.ContainsFunc(founding.Principals, func(p genesis.Principal) bool { return p.Principal == principal })
	}
	for _, row := range s.dir.State.Markets {
		i := slices.IndexFunc(markets, func(m api.Market) bool { return m.Market == row.Market })
		if i < 0 {
			s.decide("set_market", row.Market, func(h fsm.ThresholdHeader) any { return fsm.SetMarket{ThresholdHeader: h, Market: row} })
			continue
		}
		for _, w := range s.dir.State.Weights {
			due := w.Market == row.Market && (late(w.Oracle) || s.roles[w.Oracle] != "" && !hasMarket(founding.Markets, w.Market))
			if due && !slices.ContainsFunc(markets[i].Oracles, func(o api.OracleWeight) bool { return o.Oracle == w.Oracle }) {
				s.decide("set_oracle_weight", fmt.Sprintf("%s in %s, weight %d", w.Oracle, w.Market, w.Weight), func(h fsm.ThresholdHeader) any {
					return fsm.SetOracleWeight{ThresholdHeader: h, OracleWeight: w}
				})
			}
		}
	}
	for _, old := range s.dir.State.Houses {
		house := genesis.House{House: old.House}
		if i := slices.IndexFunc(houses, func(h api.House) bool { return h.House == old.House }); i >= 0 {
			house = houseOf(houses[i])
		}
		var joining []string
		for _, m := range old.Members {
			if late(m.Principal) && !slices.ContainsFunc(house.Members, func(seat genesis.Member) bool { return seat.Principal == m.Principal }) {
				house.Members, joining = append(house.Members, m), append(joining, m.Principal)
			}
		}
		if len(joining) > 0 {
			slices.SortFunc(house.Members, func(a, b genesis.Member) int { return strings.Compare(a.Principal, b.Principal) })
			s.decide("set_house", phrase.List(joining, "and")+" in house "+house.House, func(h fsm.ThresholdHeader) any {
				return fsm.SetHouse{ThresholdHeader: h, House: house}
			})
		}
	}
}

// afterPeople is the next step of what waits only for earlier decisions.
const afterPeople = "the admins run migrate apply, which first registers people"

// balances compares each old balance with the deposit that carries it.
func (s *survey) balances(ctx context.Context, ready bool) error {
	accounts, err := s.node.accounts(ctx)
	if err != nil {
		return err
	}
	now := map[string]string{}
	for _, a := range accounts {
		now[a.Account] = a.Balance
	}
	var total fsm.Amount
	for _, b := range s.dir.State.Balances {
		row := AccountReport{Account: b.Account, Old: b.Amount.String(), Carried: "0", Now: "0"}
		if balance, open := now[b.Account]; open {
			row.Now = balance
		}
		carried, err := s.balance(ctx, b, ready)
		if err != nil {
			return err
		}
		if carried {
			row.Carried, total = row.Old, total.Add(b.Amount)
		}
		s.Accounts = append(s.Accounts, row)
	}
	s.OldTotal, s.CarriedTotal = s.dir.State.Total().String(), total.String()
	return nil
}

func (s *survey) balance(ctx context.Context, b Balance, ready bool) (carried bool, err error) {
	subject, reference := b.Amount.String()+" for "+b.Account, OpeningPrefix(s.Migration)+b.Account
	if role, owner, owned := strings.Cut(b.Account, "/"); owned && s.awaits(role, owner, "deposit", subject) {
		return false, nil
	}
	d, known := s.deposits[reference]
	if !known {
		var found api.Deposits
		if err := s.node.get(ctx, "/v1/treasury/deposits", url.Values{"reference": {reference}}, &found); err != nil {
			return false, err
		}
		if known = len(found.Deposits) > 0; known {
			d = found.Deposits[0]
			s.deposits[reference] = d
		}
	}
	switch {
	case known && d.Account == b.Account && d.Amount == b.Amount.String():
		return true, nil
	case known:
		s.Problems = append(s.Problems, fmt.Sprintf("the deposit %q has %s for %s, and the old balance is %s: correct it as runbooks/accounting.md describes", reference, d.Amount, d.Account, subject))
	case !ready:
		s.Waiting = append(s.Waiting, Item{"deposit", subject, afterPeople})
	default:
		s.decide("deposit", subject, func(h fsm.ThresholdHeader) any {
			return fsm.Deposit{ThresholdHeader: h, Account: b.Account, Asset: treasury.Asset, Amount: b.Amount, Reference: reference}
		})
	}
	return false, nil
}
