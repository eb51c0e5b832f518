package fsm

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Limits of the tables that threshold commands fill.
const (
	MaxPrincipals = 100_000
	MaxScopes     = 32
)

// Principal is a person or program that signs commands, with one role and any number of
// keys.
type Principal struct {
	Name string
	Role string
	// Keys is the number of keys that were ever registered.
	Keys uint32
}

// checkPrincipal checks that a principal may be added.
func (s *state) checkPrincipal(name, role string) *Refusal {
	if !oracle.ValidID(name) {
		return malformedField("principal", "malformed_id")
	}
	if !genesis.ValidRole(role) {
		return malformedField("role", "unsupported")
	}
	if _, known := s.principals.Get(name); known {
		return refuse(InvalidTransition, Field{"principal", name}, Field{"current", "registered"}, Field{"allowed", "register_key"})
	}
	if s.principals.Len() >= MaxPrincipals {
		return limitExceeded("principals", MaxPrincipals)
	}
	return fromTreasury(s.ledger.CheckOpen(treasury.Asset, accountsOf(name, role)...))
}

// checkRole checks that a principal exists and has a role.
func (s *state) checkRole(name, role string) *Refusal {
	if p, known := s.principals.Get(name); !known || p.Role != role {
		return notFound(role, name)
	}
	return nil
}

// accountsOf returns the accounts that a principal of the role needs.
func accountsOf(name, role string) []treasury.AccountID {
	switch role {
	case genesis.RoleProvider:
		return []treasury.AccountID{treasury.Provider(name), treasury.ProviderHeld(name)}
	case genesis.RolePayer:
		return []treasury.AccountID{treasury.Payer(name)}
	}
	return nil
}

// addPrincipal adds a principal that checkPrincipal accepted.
func (s *state) addPrincipal(name, role string) {
	s.principals.Set(name, Principal{Name: name, Role: role})
	for _, id := range accountsOf(name, role) {
		s.ledger.Open(id, treasury.Asset)
	}
	if role != genesis.RoleProvider {
		return
	}
	if refusal := s.oracle.AddProvider(name); refusal != nil {
		panic("fsm: provider " + name + " was allowed, then refused: " + refusal.Error())
	}
}

// checkScopes checks that the role permits the scopes, and returns those to grant. An
// empty list stands for all scopes of the role.
func checkScopes(role string, scopes []string) ([]string, *Refusal) {
	powers := RoleScopes(role)
	if len(scopes) == 0 {
		return powers, nil
	}
	if len(scopes) > MaxScopes {
		return nil, limitExceeded("scopes", MaxScopes)
	}
	var granted []string
	for _, scope := range scopes {
		if scope == ScopeRead {
			continue
		}
		if !slices.Contains(powers, scope) || slices.Contains(granted, scope) {
			return nil, malformedField("scopes", "unsupported")
		}
		granted = append(granted, scope)
	}
	return granted, nil
}
