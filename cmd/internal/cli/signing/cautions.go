package signing

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// keylessVoters warns of the members of a house who have no valid key, and says whether the others reach its quorums.
func keylessVoters(h genesis.House, keys []api.Key, brackets []genesis.Bracket) string {
	live := map[string]bool{}
	for _, k := range keys {
		live[k.Principal] = live[k.Principal] || k.Live
	}
	var keyless []string
	var tally treasury.Tally
	for _, m := range h.Members {
		tally.Total += m.Weight
		if valid, known := live[m.Principal]; known && !valid {
			keyless = append(keyless, m.Principal)
		} else {
			tally.Approve += m.Weight
		}
	}
	if keyless == nil {
		return ""
	}
	for _, b := range brackets {
		if at := slices.IndexFunc(b.Quorum, func(q genesis.Quorum) bool { return q.House == h.House }); at >= 0 {
			tally.Ppm = max(tally.Ppm, b.Quorum[at].Ppm)
		}
	}
	effect := "so they can still approve payments"
	if tally.Approve < tally.Required() {
		effect = "so the QUORUM CANNOT BE REACHED. Name other members: tallyvault treasury set-house --help"
	}
	return fmt.Sprintf("  CAUTION: the house %s gives weight to %s, WITHOUT A VALID KEY.\n  The others have %d of %d, and its highest quorum needs %d, %s.\n",
		h.House, phrase.List(keyless, "and"), tally.Approve, tally.Total, tally.Required(), effect)
}

// sharedAccounts warns of each new account that somebody else has or is about to get. inForce has the registered ones.
func (r *review) sharedAccounts(inForce []any) (text string) {
	account := func(b *fsm.SetAccount) string {
		to, _ := sepa.FindRecipient(b.Address) // other addresses count as they are written
		return cmp.Or(to.IBAN, b.Address)
	}
	bodies, owners := slices.Clone(inForce), map[string][]string{}
	for _, one := range slices.AppendSeq(slices.Clone(r.list), maps.Values(Waiting(r.admins))) {
		bodies = append(bodies, one.Body())
	}
	for _, body := range bodies {
		if b, is := body.(*fsm.SetAccount); is && b.Address != "" {
			owners[account(b)] = append(owners[account(b)], b.Principal)
		}
	}
	for _, one := range r.list {
		b := one.Body().(*fsm.SetAccount)
		if sharing := slices.Compact(slices.Sorted(slices.Values(owners[account(b)]))); len(sharing) > 1 {
			text += fmt.Sprintf("  CAUTION: %s would be paid to the SAME ACCOUNT %+q. Confirm that with each of them.\n", phrase.List(sharing, "and"), account(b))
			delete(owners, account(b))
		}
	}
	return text
}
