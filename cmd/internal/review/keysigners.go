package review

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const scopeWithdraw = "withdraw"

// endedCommands names the posted and the waiting commands that a change of keys ends, or that lose a signature.
func (r *reviewer) endedCommands(ctx context.Context, v keyView) {
	ofAdmin := v.before.Owner.Role == genesis.RoleAdmin
	readsInbox := ofAdmin || r.list[0].ThresholdHeader() != nil // others sign for themselves, and see no inbox
	if !readsInbox || !slices.ContainsFunc(v.before.Keys, func(k fsm.Key) bool { return v.shortens(k.ID) }) {
		return
	}
	var lines []string
	for p, parsed := range r.otherPosted(ctx) {
		if effect := v.effectOnPosted(p, parsed); effect != "" {
			lines = append(lines, fmt.Sprintf("%s %s %s", parsed.Name(), ShortID(p.Command), effect))
		}
	}
	for _, w := range r.admins.Waiting {
		if v.lapses(w, r.admins) {
			lines = append(lines, fmt.Sprintf("%s %.12s waits for the delay, and then LAPSES: too few of its signers are left", w.Command, w.ID))
		}
	}
	r.noteUnreadInbox()
	if len(lines) > 0 {
		r.add(Caution, "this affects commands that have not taken effect. Each one that does not pass in time must be signed anew:\n  %s",
			strings.Join(lines, "\n  "))
	}
}

// openWithdrawals names the withdrawals that outlast a key which may have requested them.
func (r *reviewer) openWithdrawals(ctx context.Context, v keyView) {
	if !v.endsKeyThatWithdraws() {
		return
	}
	open, err := r.recallable(ctx)
	if err != nil {
		r.add(Note, "NOT COMPARED with the open withdrawals: %s.", words.Reason(err))
		return
	}
	owner := v.before.Owner
	var entries []string
	for _, id := range slices.Sorted(maps.Keys(open)) {
		if w := open[id]; w.Account == owner.Role+"/"+owner.Name {
			entry := fmt.Sprintf("%s, requested %s", payouts.Describe(w, r.money()), words.Time(w.Requested.At))
			entry += fmt.Sprintf("\n    the admins: tallyvault treasury recall %s --post", phrase.Quote(id))
			entry += fmt.Sprintf("\n    or its owner: tallyvault treasury cancel-withdrawal %s", phrase.Quote(id))
			entries = append(entries, entry)
		}
	}
	if len(entries) > 0 {
		r.add(Caution, "these withdrawals STAY OPEN when the key is revoked. Cancel each one that %s has not requested:\n  %s",
			owner.Name, strings.Join(words.FirstOf(entries, words.ShownProblems), "\n  "))
	}
}

// endsKeyThatWithdraws reports whether the change ends a key at once that may request withdrawals.
func (v keyView) endsKeyThatWithdraws() bool {
	return slices.ContainsFunc(v.after.Keys, func(key fsm.Key) bool {
		return v.shortens(key.ID) && !v.after.IsValid(key) && key.Has(scopeWithdraw)
	})
}

// shortens reports whether the change brings the end of a valid key forward.
func (v keyView) shortens(id envelope.KeyID) bool {
	old, known := v.before.Key(id)
	key, _ := v.after.Key(id)
	return known && v.before.IsValid(old) && key.Until < old.Until
}

// endsBefore returns when the change ends a key, as words, or "" unless that is before a posted command expires.
func (v keyView) endsBefore(id envelope.KeyID, p client.Pending) string {
	key, _ := v.after.Key(id)
	switch {
	case !v.shortens(id):
		return ""
	case !v.after.IsValid(key):
		return "immediately"
	case v.after.genesis != nil && v.after.timeOf(key.Until) > p.Expires.UnixMilli():
		return ""
	}
	return "when the overlap ends"
}

// effectOnPosted describes what the change does to a posted command, or returns "".
func (v keyView) effectOnPosted(p client.Pending, parsed *fsm.Command) string {
	if id, names := endedKey(parsed.Body()); names && v.endsBefore(id, p) != "" {
		return fmt.Sprintf("names key %s, and is refused once that key is expired or revoked", id)
	}
	for _, s := range p.Command.Signatures {
		when := v.endsBefore(s.KeyID, p)
		switch {
		case when == "":
		case len(p.Signers) == 1:
			return "loses its only signature " + when + ", and leaves the inboxes"
		default:
			return "loses the signature of " + v.after.Owner.Name + " " + when
		}
	}
	return ""
}

// lapses reports whether the change leaves a waiting command with too few signers who are admins.
func (v keyView) lapses(w api.WaitingCommand, rules api.AdminRules) bool {
	owner := v.after.Owner.Name
	if !slices.Contains(w.Signers, owner) || slices.ContainsFunc(v.after.Keys, func(k fsm.Key) bool { return k.CountsAsAdmin() }) {
		return false
	}
	left := slices.DeleteFunc(slices.Clone(w.Signers), func(name string) bool {
		return name == owner || !slices.Contains(rules.Admins, name)
	})
	return len(left) < int(rules.Threshold)
}

// signersKey returns the key that signs commands with one signature, or the zero value if there is none yet.
func (r *reviewer) signersKey(ctx context.Context) (api.Key, error) {
	var id envelope.KeyID
	switch signer, signatures := r.list[0].Header().Signer, r.Commands[0].Signatures; {
	case signer != nil:
		id = *signer
	case len(signatures) > 0:
		id = signatures[0].KeyID
	case len(r.Keys) > 0:
		id = r.Keys[0]
	default:
		return api.Key{}, nil
	}
	keys, err := client.ReadAll(ctx, r.Node, api.GetKeys, url.Values{"key": {id.String()}})
	if err != nil || len(keys) == 0 {
		return api.Key{}, err
	}
	return keys[0], nil
}
