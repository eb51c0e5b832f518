package review

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// Kinds of things that the cluster registers, beside the roles of principals. None is ever removed.
const (
	kindPrincipal = "principal" // with any role
	kindMarket    = "market"
	kindMeter     = "meter"
	kindReference = "reference" // of a deposit
	kindKey       = "key"       // with its principal and role
)

// thing is something that a command names.
type thing struct{ kind, id string }

func ownedKey(role, principal, id string) thing {
	return thing{kindKey, role + "/" + principal + "/" + id}
}

// mention is a thing in a command.
type mention struct {
	thing
	row   int   // in the command's list, from 1
	isNew bool  // the command registers it
	later bool  // the cluster accepts the command without it, and a payment waits
	key   thing // the first key of a new principal
}

// mentionsOf returns the things that a command needs or registers.
func mentionsOf(c *fsm.Command) []mention {
	if names := rows[c.Type].names; names != nil {
		return names(c.Body())
	}
	return nil
}

// registeredBy returns the things that exist after a command.
func registeredBy(c *fsm.Command) (list []thing) {
	switch b := c.Body().(type) {
	case *fsm.RegisterPrincipal:
		list = append(list, thing{b.Role, b.Principal})
	case *fsm.SetMarket:
		list = append(list, thing{kindMarket, b.Market.Market})
	}
	for _, m := range mentionsOf(c) {
		if m.isNew {
			list = append(list, m.thing)
		}
	}
	return list
}

// registeredWith returns the kind of command for which [registeredBy] can return the thing.
func (t thing) registeredWith() fsm.Type {
	switch t.kind {
	case kindMarket:
		return fsm.TypeSetMarket
	case kindMeter:
		return fsm.TypeRegisterMeters
	case kindReference:
		return fsm.TypeDeposit
	}
	return fsm.TypeRegisterPrincipal
}

func needs(kind, id string) []mention { return []mention{inRow(0, kind, id)} }

func inRow(row int, kind, id string) mention { return mention{thing: thing{kind, id}, row: row} }

// owner returns the owner of an account, unless that is the treasury or a payee.
func owner(account string) []mention {
	if role, name, _ := strings.Cut(account, "/"); role == genesis.RolePayer || role == genesis.RoleProvider {
		return needs(role, name)
	}
	return nil
}

// recipient returns the owner of a disbursement's destination, who may be registered later.
func recipient(account string) []mention {
	list := owner(account)
	for i := range list {
		list[i].later = true
	}
	return list
}

func namesOfNewMeters(b *fsm.RegisterMeters) []mention {
	list := needs(kindMarket, b.Market)
	for i, m := range b.Meters {
		meter := mention{thing: thing{kindMeter, m.Meter}, row: i + 1, isNew: true}
		list = append(list, inRow(i+1, genesis.RoleProvider, m.Provider), inRow(i+1, genesis.RolePayer, m.Payer), meter)
	}
	return list
}

func namesOfMeterChanges(b *fsm.SetMeters) (list []mention) {
	for i, m := range b.Meters {
		for j, id := range []*string{m.Market, m.Provider, m.Payer} {
			if id != nil {
				list = append(list, inRow(i+1, []string{kindMarket, genesis.RoleProvider, genesis.RolePayer}[j], *id))
			}
		}
	}
	return list
}

func namesOfAgreement(b *fsm.SetAgreement) []mention {
	list := append(needs(genesis.RolePayer, b.Payer), needs(genesis.RoleProvider, b.Provider)...)
	for i, line := range b.Lines {
		list = append(list, inRow(i+1, kindMarket, line.Market))
	}
	return list
}

func namesOfWeight(b *fsm.SetOracleWeight) []mention {
	return append(needs(kindMarket, b.OracleWeight.Market), needs(genesis.RoleOracle, b.Oracle)...)
}

func namesOfPrincipal(b *fsm.RegisterPrincipal) []mention {
	key := ownedKey(b.Role, b.Principal, envelope.KeyIDOf(b.PublicKey[:]).String())
	return []mention{{thing: thing{kindPrincipal, b.Principal}, isNew: true, key: key}}
}

func namesOfDisplayName(b *fsm.SetDisplayName) []mention {
	if b.Kind != fsm.NamedPrincipal {
		return nil
	}
	return needs(kindPrincipal, b.ID)
}

func namesOfHouse(b *fsm.SetHouse) (list []mention) {
	for i, m := range b.Members {
		list = append(list, inRow(i+1, kindPrincipal, m.Principal))
	}
	return list
}

func namesOfDeposit(b *fsm.Deposit) []mention {
	return append(owner(b.Account), mention{thing: thing{kindReference, b.Reference}, isNew: true})
}
