package review

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func (r *reviewer) keylessMembers(ctx context.Context) error {
	t, err := r.readTreasury(ctx)
	if err != nil {
		return err
	}
	keys, err := client.ReadAll(ctx, r.Node, api.GetKeys, nil)
	for _, b := range bodies[fsm.SetHouse](r) {
		if text := keylessVoters(b.House, keys, t.Brackets); text != "" {
			// On a screen, only a line that is indented further belongs to the caution.
			r.remark("CAUTION: %s", r.wording(strings.ReplaceAll(text, "\n", "\n  "), text))
		}
	}
	return err
}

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
	return fmt.Sprintf("the house %s gives weight to %s, WITHOUT A VALID KEY.\n  The others have %d of %d, and its highest quorum needs %d, %s.",
		h.House, phrase.List(keyless, "and"), tally.Approve, tally.Total, tally.Required(), effect)
}

// sharedAccounts warns of each new account that somebody else has or is about to get.
func (r *reviewer) sharedAccounts(ctx context.Context) error {
	account := func(b *fsm.SetAccount) string {
		to, _ := sepa.FindRecipient(b.Address) // other addresses count as they are written
		return cmp.Or(to.IBAN, b.Address)
	}
	all, err := r.accounts(ctx)
	for _, one := range r.list {
		all = append(all, one.Body())
	}
	for _, one := range Waiting(r.admins) {
		all = append(all, one.Body())
	}
	owners := map[string][]string{}
	for _, body := range all {
		if b, is := body.(*fsm.SetAccount); is && b.Address != "" {
			owners[account(b)] = append(owners[account(b)], b.Principal)
		}
	}
	for _, b := range bodies[fsm.SetAccount](r) {
		if sharing := slices.Compact(slices.Sorted(slices.Values(owners[account(b)]))); len(sharing) > 1 {
			r.remark("CAUTION: %s would be paid to the SAME ACCOUNT %s. Confirm that with each of them.", phrase.List(sharing, "and"), quoted.Text(account(b)))
			delete(owners, account(b))
		}
	}
	return err
}
