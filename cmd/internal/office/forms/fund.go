package forms

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// fundRoles are a fund's names for roles.
var fundRoles = map[string]string{genesis.RoleProvider: "Company (provider)", genesis.RoleOracle: "Verifier (oracle)"}

// IsAboutClaims reports whether only a fund has use for the form. The chain is for the donors' proofs.
func (f Form) IsAboutClaims() bool { return strings.HasPrefix(f.Words, "claim ") || f.ID == "chain" }

// InFund returns the form with the words and the example for a cluster that uses claims.
func (f Form) InFund() Form {
	f.About = cmp.Or(f.FundAbout, f.About)
	if f.FundExample != nil {
		f.Example = f.FundExample
	}
	f.Fields = slices.Clone(f.Fields)
	for i, field := range f.Fields {
		f.Fields[i].Options = nil
		for _, o := range field.Options {
			f.Fields[i].Options = append(f.Fields[i].Options, Option{o.Value, cmp.Or(fundRoles[o.Value], o.Label)})
		}
	}
	return f
}
