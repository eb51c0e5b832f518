package migrate

import (
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// State is everything that a migration carries. It does not depend on the node that answered or on
// the time, so all who read a resting cluster get the same one.
type State struct {
	Cluster [16]byte `json:"cluster"`
	// Leaves is the size of the journal after its last command or decision, and Root its root then.
	Leaves uint64    `json:"leaves"`
	Root   tlog.Hash `json:"root"`

	Keys     []Key                  `json:"keys"`
	Markets  []genesis.Market       `json:"markets"`
	Weights  []genesis.OracleWeight `json:"oracle_weights"`
	Treasury genesis.Treasury       `json:"treasury"`
	Houses   []genesis.House        `json:"houses"`
	Meters   []Meter                `json:"meters"`
	Balances []Balance              `json:"balances"`
	// Transfers is the hash of the bank transfers in the references.
	Transfers [32]byte `json:"transfers"`
	// Notes name what is not carried.
	Notes []string `json:"notes"`
}

// Key is a key whose end is not set.
type Key struct {
	Principal string   `json:"principal"`
	Role      string   `json:"role"`
	PublicKey [32]byte `json:"public_key"`
	// Scopes is empty if the key has all scopes of its role.
	Scopes []string `json:"scopes"`
}

// ID returns the id of the key.
func (k Key) ID() envelope.KeyID { return envelope.KeyIDOf(k.PublicKey[:]) }

func (k Key) String() string { return k.Role + " " + k.Principal + ", key " + k.ID().String() }

// votes reports whether the key's owner has a part in decisions.
func (k Key) votes() bool { return k.Role == genesis.RoleAdmin || k.Role == genesis.RoleOracle }

// Meter is a meter with the register up to which it is paid.
type Meter struct {
	Market string `json:"market"`
	// CountsFrom is the time of the register, or zero if the meter has no register yet.
	fsm.MeterRow
	Register uint64 `json:"register"`
}

func (m Meter) hasRegister() bool { return m.CountsFrom != 0 }

// Balance is the money in an account, in minor units. It is above zero.
type Balance struct {
	Account string     `json:"account"`
	Amount  fsm.Amount `json:"amount"`
}

// Total returns the sum of all balances.
func (s *State) Total() (sum fsm.Amount) {
	for _, b := range s.Balances {
		sum = sum.Add(b.Amount)
	}
	return sum
}

// oldScopes counts the scopes of each role in the old release.
var oldScopes = map[string]int{genesis.RoleProvider: 2, genesis.RolePayer: 1, genesis.RoleOracle: 2, genesis.RoleAdmin: 7}

// carriedScopes returns the scopes for an old key. One that had all scopes of its role gets those that
// the role has now, and a narrower one stays as narrow.
func carriedScopes(role string, granted []string) []string {
	granted = slices.DeleteFunc(slices.Clone(granted), func(scope string) bool { return scope == fsm.ScopeRead })
	switch len(granted) {
	case oldScopes[role]:
		return nil
	case 0:
		return []string{fsm.ScopeRead}
	}
	return granted
}
