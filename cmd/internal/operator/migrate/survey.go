package migrate

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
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
	item    int // its place in the list of what is waited for
}

// A survey is a report with the work that follows from it.
type survey struct {
	Report
	*Run
	node      reader
	roles     map[string]string  // of the registered principals
	keys      map[string]api.Key // by id
	joining   map[string]bool    // principals whose registration is among the decisions
	decisions []decision
	seen      map[string]bool // the meters that were compared; true if carried
	baselines []Meter         // registered, without a base
}

func (s *survey) decide(name, subject string, payload func(fsm.ThresholdHeader) any) {
	s.decisions = append(s.decisions, decision{name, subject, payload, len(s.Waiting)})
	s.Waiting = append(s.Waiting, Item{name, subject, "the admins run migrate apply"})
}

// awaits reports whether a principal is missing, and then notes what waits for her.
func (s *survey) awaits(role, principal, kind, subject string) bool {
	switch has := s.roles[principal]; {
	case has == role:
		return false
	case has != "":
		s.Problems = append(s.Problems, fmt.Sprintf("%s is registered as %s, and %s needs a %s", principal, has, subject, role))
	case s.joining[principal]:
		s.Waiting = append(s.Waiting, Item{kind, subject, afterPeople})
	case slices.ContainsFunc(s.dir.State.Keys, func(k Key) bool { return k.Principal == principal }):
		s.Waiting = append(s.Waiting, Item{kind, subject, role + " " + principal + " gives a proof for the new cluster, and the admins register it"})
	default:
		s.Waiting = append(s.Waiting, Item{kind, subject, role + " " + principal + " has no key left: the admins register a new one"})
	}
	return true
}

// all surveys the whole cluster.
func (s *survey) all(ctx context.Context) error {
	s.Whole, s.Notes = true, slices.Clone(s.dir.State.Notes)
	if err := s.people(ctx); err != nil {
		return err
	}
	if len(s.decisions) == 0 { // a house gets all its new members at once
		if err := s.votes(ctx); err != nil {
			return err
		}
	}
	ready := len(s.decisions) == 0 // money and meters follow the people who decide on them
	if err := s.balances(ctx, ready); err != nil {
		return err
	}
	missing, err := s.meters(ctx, nil, func(Meter) bool { return true })
	s.register(missing, ready)
	return err
}

func (s *survey) people(ctx context.Context) error {
	keys, err := list(ctx, s.node, api.GetKeys, nil)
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
	s.joining = map[string]bool{}
	for _, k := range s.dir.State.Keys {
		if _, registered := s.keys[k.ID().String()]; registered || s.joining[k.Principal] {
			continue
		}
		f, proven := proofs.of(k, s.genesis.Cluster)
		_, early := proofs.of(k, [16]byte{})
		_, old := proofs.of(k, s.dir.Old.Cluster)
		switch {
		case !proven && early:
			s.Unproven = append(s.Unproven, k.String()+": its proof is for a genesis, and the genesis does not have it")
		case !proven && old:
			s.Unproven = append(s.Unproven, k.String()+": its proof is for the old cluster")
		case !proven:
			s.Unproven = append(s.Unproven, k.String())
		case s.roles[k.Principal] == "":
			s.joining[k.Principal] = true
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

// afterPeople is the next step of what waits only for earlier decisions.
const afterPeople = "the admins run migrate apply, which first registers people"

// balances compares each old balance with the deposit that carries it.
func (s *survey) balances(ctx context.Context, ready bool) error {
	accounts, err := list(ctx, s.node, api.GetAccounts, nil)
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
		found, err := get(ctx, s.node, api.GetDeposits, url.Values{"reference": {reference}})
		if err != nil {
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
