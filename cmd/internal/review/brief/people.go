package brief

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const compareKey = "Compare the key with its owner."

// people describes the commands about principals, their keys and their permissions.
func (w Writer) people(body any) []item {
	switch b := body.(type) {
	case *fsm.RegisterPrincipal:
		return one(newPrincipal(b))
	case *fsm.RegisterKey:
		return one(w.newKey(b))
	case *fsm.RotateKey:
		end := cmp.Or(when(b.OverlapBlocks == 0, "expires immediately"), "stays valid for "+w.Words.Count(b.OverlapBlocks, "block"))
		return one(item{
			headline: "Rotate your key", lead: "The new key has the same scopes.",
			facts: facts("New key", keyID(b.PublicKey), "Old key", end),
		})
	case *fsm.RevokeKey:
		return one(w.revocation(b.Key))
	case *fsm.RevokePrincipalKey:
		return one(w.revocation(b.Key))
	case *fsm.RevokePrincipal:
		return one(item{
			headline: "Revoke ALL keys of " + name(b.Principal), plural: "Revoke ALL keys of %s principals",
			lead: "That includes keys on paper. Records and balances stay, and the admins can register a new key.",
		})
	case *fsm.SetProvider:
		return one(suspension(b))
	case *fsm.SetDisplayName:
		return one(item{
			headline: "Set the display name of " + name(b.Kind) + " " + name(b.ID), plural: "Set %s display names",
			lead: "Check that the name is really theirs.", facts: facts("Name", cmp.Or(text(b.DisplayName), "none")),
		})
	case *fsm.SetAdminRules:
		it := item{headline: "Require " + phrase.Count(uint64(b.Threshold), "admin") + " for each decision", facts: w.sentences(b)}
		if len(w.Objects.Changes[b].List) == 0 { // the headline has the first sentence
			it.facts = it.facts[1:]
		}
		return one(it)
	case *fsm.SetOracleWeight:
		return one(oracleWeight(b.OracleWeight))
	}
	return nil
}

func keyID(public [32]byte) string { return envelope.KeyIDOf(public[:]).String() }

func scopes(list []string) string { return strings.Join(words.Each(list, name), ", ") }

// withScopes is the end of the headline of a new key.
func withScopes(list []string) string {
	if len(list) == 0 {
		return " with ALL scopes of the role"
	}
	return " with the " + phrase.Verb(uint64(len(list)), "scope ", "scopes ") + scopes(list)
}

func newPrincipal(b *fsm.RegisterPrincipal) item {
	return item{
		headline: "Add " + name(b.Role) + " " + name(b.Principal) + when(b.Role != genesis.RoleAuditor || len(b.Scopes) > 0, withScopes(b.Scopes)),
		plural:   "Add %s " + strings.ReplaceAll(name(b.Role), "%", "%%") + "s", lead: compareKey,
		exception: b.Role == genesis.RoleAdmin,
		facts: facts(
			"Name", text(b.DisplayName),
			"Scopes", when(len(b.Scopes) == 0, scopes(append([]string{fsm.ScopeRead}, fsm.RoleScopes(b.Role)...))),
			"Key", keyID(b.PublicKey),
		),
	}
}

func (w Writer) newKey(b *fsm.RegisterKey) item {
	it := item{
		headline: "Give " + name(b.Principal) + " a new key" + withScopes(b.Scopes),
		plural:   "Register %s keys", lead: compareKey, facts: facts("New key", keyID(b.PublicKey)),
	}
	if b.Replaces != nil {
		it.exception = true
		it.facts = append(it.facts, facts("Revokes", "key "+envelope.KeyID(*b.Replaces).String()+when(w.ownerOf(*b.Replaces).name != "", " of "+w.signer(*b.Replaces))+", immediately")...)
	}
	return it
}

func (w Writer) revocation(id envelope.KeyID) item {
	it := item{headline: "Revoke a key", plural: "Revoke %s keys", lead: "It stops working immediately. " + irreversible, facts: facts("Key", id.String())}
	if p, _ := w.Words.Owner(id); envelope.KeyIDOf(p.PaperKey.PublicKey[:]) == id {
		it.headline = "Revoke the PAPER key"
	}
	if owner := w.ownerOf(id); owner.name != "" {
		it.headline += " of " + owner.name
		it.unproven = owner.reported
	}
	return it
}

func suspension(b *fsm.SetProvider) item {
	it := item{
		headline: "Suspend provider " + name(b.Provider),
		lead:     "Its new readings are refused. Those that are accepted already are still settled.",
		facts:    facts("Reason", text(b.Reason)),
	}
	if b.Active {
		it.headline = "Readmit provider " + name(b.Provider)
		it.lead = words.AfterSuspension
	}
	return it
}

func oracleWeight(b genesis.OracleWeight) item {
	weight := cmp.Or(when(b.Weight == 0, "NO vote"), "the weight "+phrase.Number(b.Weight))
	return item{
		headline: fmt.Sprintf("Give oracle %s %s in market %s", name(b.Oracle), weight, name(b.Market)),
		plural:   "Set %s oracle weights", lead: "This applies from the next epoch on.",
	}
}
