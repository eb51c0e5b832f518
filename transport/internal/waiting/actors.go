// Package waiting has the people who can end a wait, and the words for payments, units and commands that wait. A node writes them into
// conditions and explanations. The pages select by the same names and rules, and search no text for them.
package waiting

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
)

// The actors of conditions. The API has no other code for them, so these texts must not change.
const (
	Operators = "the operators"
	Operator  = "its operator"
	Oracles   = "the oracles"
	Oracle    = "the oracle"
	Provider  = "the provider"
	Payer     = "the payer"
	Voters    = "the voters"

	Admins           = "the admins"
	UnsignedAdmins   = "the admins who have not signed"
	AdminsOrAuditor  = "the admins, or an auditor"
	AdminsOrProposer = "the admins, or its proposer"
	OracleAndAdmins  = "the oracle, and the admins, who set weights"
	OraclesOrAdmins  = "the oracles, or the admins"
	KeyOwner         = "its owner, who restarts the program"
	OwnerAndAdmins   = "its owner, and the admins, who register another key"
	PayerAndAdmins   = "the payer, and the admins, who record deposits"
	PayerOrAdmins    = "the payer, or the admins"
	VotersAndAdmins  = "the voters, and the admins"
	AdminsOrProvider = "the admins, who raise the ceiling, and the provider"
)

// ForAdmins reports whether the admins are among an actor.
func ForAdmins(actor string) bool {
	return slices.Contains([]string{
		Admins, UnsignedAdmins, AdminsOrAuditor, AdminsOrProposer, OracleAndAdmins, OraclesOrAdmins, OwnerAndAdmins,
		PayerAndAdmins, PayerOrAdmins, VotersAndAdmins, AdminsOrProvider,
	}, actor)
}

// ForOperators reports whether an actor runs machines.
func ForOperators(actor string) bool { return actor == Operators || actor == Operator }

// ActiveMembers returns the names of the nodes that vote and cosign.
func ActiveMembers(v *fsm.View) (names []string) {
	for _, m := range v.Members() {
		if m.Standing() == fsm.Active {
			names = append(names, m.Name)
		}
	}
	return names
}
