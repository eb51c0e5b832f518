package review

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A keyView is all keys of a principal before and after a payload.
type keyView struct {
	payload       any
	signer        envelope.KeyID // the principal's own key that signs, or zeros
	before, after Keyring
	paper         map[envelope.KeyID]string // the marks of the keys on paper
}

func newKeyView(before Keyring, payload any, signer envelope.KeyID) keyView {
	return keyView{payload: payload, signer: signer, before: before, after: before.after(payload, signer)}
}

// firstKeys shows the key of a new principal. A screen, and the description of a batch, have the same facts in fewer lines.
func (r *reviewer) firstKeys(context.Context) error {
	if len(r.list) == 1 && !r.OnScreen {
		b := bodies[fsm.RegisterPrincipal](r)[0]
		before := Keyring{Owner: fsm.Principal{Name: b.Principal, Role: b.Role}}
		r.remarks += newKeyView(before, b, envelope.KeyID{}).table()
	}
	return nil
}

// keyChanges shows all keys of the principal of each command before and after, and what follows from the change.
func (r *reviewer) keyChanges(ctx context.Context) error {
	earlier := slices.Clone(r.Earlier)
	for i, one := range r.list {
		before, err := r.keysBefore(ctx, one, earlier)
		if err != nil {
			return err
		}
		view := newKeyView(before, one.Body(), r.ownSigner(one, before))
		if id, names := endedKey(one.Body()); names {
			view.paper = r.paperKeys(ctx, before)
			if mark := view.paper[id]; mark != "" && !r.OnScreen {
				r.add(Note, "Key %s: %s of %s.", id, mark, before.Owner.Name)
			}
		}
		if r.OnScreen {
			r.reported = append(r.reported, view.section())
		} else {
			r.remarks += view.table()
		}
		r.findings = append(r.findings, view.widening()...)
		if id, names := endedKey(one.Body()); names {
			key, _ := before.Key(id)
			r.findings = append(r.findings, view.relatives(key, before.Successors(ctx, r.Node, key))...)
			r.findings = append(r.findings, view.lastKey(r.OnScreen)...)
			r.findings = append(r.findings, view.selfRevocation(key)...)
		}
		if one.Type == fsm.TypeRotateKey && before.Owner.Role == genesis.RoleOracle {
			r.add(Warning, "only your present key can draw a sample that it requested. Draw open ones first.")
		}
		r.openWithdrawals(ctx, view)
		r.endedCommands(ctx, view)
		earlier = append(earlier, r.Commands[i])
	}
	return nil
}

// keysBefore reads the keys of the principal that a command is about, and applies the earlier registrations of the run.
func (r *reviewer) keysBefore(ctx context.Context, c *fsm.Command, earlier []envelope.Envelope) (Keyring, error) {
	principal, err := r.principalOf(ctx, c)
	if err != nil {
		return Keyring{}, err
	}
	ring, err := ReadKeyring(ctx, r.Node, r.Words.Genesis, principal)
	for _, e := range earlier {
		parsed, malformed := command.Parse(e)
		if malformed != nil {
			return Keyring{}, malformed
		}
		if namedPrincipal(parsed.Body()) != principal {
			continue
		}
		if b, is := parsed.Body().(*fsm.RegisterPrincipal); is && errors.Is(err, ErrNoKeys) {
			ring.Owner = fsm.Principal{Name: b.Principal, Role: b.Role}
			err = nil
		}
		ring = ring.after(parsed.Body(), envelope.KeyID{})
	}
	return ring, err
}

// principalOf returns the principal whose keys a command is about.
func (r *reviewer) principalOf(ctx context.Context, c *fsm.Command) (string, error) {
	if name := namedPrincipal(c.Body()); name != "" {
		return name, nil
	}
	id, names := endedKey(c.Body())
	if !names {
		id = r.signerOf(c)
	}
	key, err := r.readKey(ctx, id)
	return key.Principal, err
}

// signerOf returns the key of a command with one signature, or zeros if it is not known.
func (r *reviewer) signerOf(c *fsm.Command) envelope.KeyID {
	switch h := c.Header(); {
	case h == nil:
	case h.Signer != nil:
		return *h.Signer
	case len(r.Keys) > 0:
		return r.Keys[0]
	}
	return envelope.KeyID{}
}

// ownSigner returns the key of a keyring that signs a command, alone or as one of the admins. It returns zeros if there is none.
func (r *reviewer) ownSigner(c *fsm.Command, ring Keyring) envelope.KeyID {
	for _, id := range append([]envelope.KeyID{r.signerOf(c)}, r.Keys...) {
		if hasKey(ring.Keys, id) {
			return id
		}
	}
	return envelope.KeyID{}
}

// namedPrincipal returns the principal that a payload about keys names, or "".
func namedPrincipal(payload any) string {
	switch b := payload.(type) {
	case *fsm.RegisterPrincipal:
		return b.Principal
	case *fsm.RegisterKey:
		return b.Principal
	case *fsm.RevokePrincipal:
		return b.Principal
	case *fsm.SetProvider:
		return b.Provider
	}
	return ""
}

// endedKey returns the key that a payload names in order to end it.
func endedKey(payload any) (id envelope.KeyID, names bool) {
	switch b := payload.(type) {
	case *fsm.RevokeKey:
		return b.Key, true
	case *fsm.RevokePrincipalKey:
		return b.Key, true
	case *fsm.RegisterKey:
		if b.Replaces != nil {
			return *b.Replaces, true
		}
	}
	return id, false
}

// A keyChange is the validity of one key before and after.
type keyChange struct {
	fsm.Key
	before, after string
}

// changes lists the keys that are valid before or after.
func (v keyView) changes() (list []keyChange) {
	for _, key := range v.after.Keys {
		old, existed := v.before.Key(key.ID)
		before, after := v.before.Validity(old), v.after.Validity(key)
		switch {
		case !existed:
			before = "none"
		case !v.before.IsValid(old):
			continue
		case old.Until == key.Until:
			after = "the same"
		}
		if key.ID == v.signer {
			after += " (this key signs)"
		}
		list = append(list, keyChange{key, before, after})
	}
	return list
}

// section lists the changes for a screen. Keys with equal scopes share a line for them.
func (v keyView) section() screen.Section {
	s := screen.Section{Title: "Keys of " + quoted.Name(v.after.Owner.Role) + " " + quoted.Name(v.after.Owner.Name)}
	scopes := func(key keyChange) string { return RightsText(words.Each(key.Scopes, quoted.Name)) }
	for _, group := range words.GroupBy(v.changes(), scopes) {
		for _, key := range group {
			s.Facts = append(s.Facts, screen.Fact{Label: key.ID.String()[:12], Before: key.before, Value: key.after + unit.Beside(v.paper[key.ID])})
		}
		s.Facts = append(s.Facts, screen.Fact{Label: "with scopes", Value: scopes(group[0])})
	}
	if len(s.Facts) == 0 {
		s.Facts = []screen.Fact{{Value: "None is valid, before and after."}}
	}
	return s
}

// table lists the changes for a pipe, each with its rights below.
func (v keyView) table() string {
	rows := [][]string{{"  keys of " + v.after.Owner.Role + " " + v.after.Owner.Name, "before", "after"}}
	var rights []string
	for _, key := range v.changes() {
		rows = append(rows, []string{"    " + key.ID.String(), key.before, key.after})
		rights = append(rights, "      rights: "+RightsText(key.Scopes)+"\n")
	}
	if len(rights) == 0 {
		return fmt.Sprintf("  %s has no valid key, before and after.\n", v.after.Owner.Name)
	}
	lines := slices.Collect(strings.Lines(words.Columns(rows)))
	text := lines[0]
	for i, line := range lines[1:] {
		text += line + rights[i]
	}
	return text
}

// widening warns of a new key with rights that the replaced key lacks, or else that any earlier key of its owner lacks.
func (v keyView) widening() []Finding {
	b, registers := v.payload.(*fsm.RegisterKey)
	if !registers {
		return nil
	}
	limit, _ := v.before.CommonRights()
	holder := "an earlier key of " + v.before.Owner.Name
	if id, replaces := endedKey(b); replaces {
		old, known := v.before.Key(id)
		if !known {
			return nil // the cluster refuses that
		}
		limit = old.Scopes
		holder = "the key that it replaces"
	}
	added, _ := v.after.Key(envelope.KeyIDOf(b.PublicKey[:]))
	more := scopesBeyond(added.Scopes, limit)
	if len(more) == 0 {
		return nil
	}
	return []Finding{{Level: Caution, Text: fmt.Sprintf("the new key has MORE SCOPES than %s: %s.", holder, strings.Join(more, ", "))}}
}

// selfRevocation warns if a key ends itself while others stay valid. Its owner may have meant one of those.
func (v keyView) selfRevocation(key fsm.Key) []Finding {
	others := v.after.valid(slices.DeleteFunc(slices.Clone(v.after.Keys), func(k fsm.Key) bool { return !hasKey(v.before.Keys, k.ID) }))
	if key.ID != v.signer || len(others) == 0 {
		return nil
	}
	text := fmt.Sprintf("this revokes THE KEY THAT SIGNS, which can then revoke no other. If one of these is lost or stolen, revoke it first: %s.",
		strings.Join(words.Each(others, func(k fsm.Key) string { return k.ID.String() }), ", "))
	return []Finding{{Level: Caution, Text: text}}
}

// relatives warns of the keys that stay valid although a rotation links them to a key that is to end.
func (v keyView) relatives(key fsm.Key, successors []fsm.Key) (found []Finding) {
	others := slices.DeleteFunc(slices.Clone(successors), func(next fsm.Key) bool { return next.ID == v.signer })
	switch {
	case len(others) > 0:
		text := v.succession(key) + " Revoke each of these keys unless " + key.Principal + " has it, and nobody else:"
		found = append(found, Finding{Level: Caution, Text: text + v.revocations(others)})
	case len(successors) > 0:
		found = append(found, Finding{Level: Note, Text: "note: " + v.succession(key) + " You sign with it."})
	}
	predecessors := slices.DeleteFunc(v.after.Valid(), func(old fsm.Key) bool {
		isPredecessor := !hasKey(successors, old.ID) && hasKey(v.before.successors(old, nil), key.ID)
		return !isPredecessor || old.ID == v.signer
	})
	if len(predecessors) > 0 {
		text := "an older key stays valid for the overlap of its rotation. Revoke it if it is lost or stolen too:"
		found = append(found, Finding{Level: Warning, Text: text + v.revocations(predecessors)})
	}
	return found
}

// succession says that a key has a valid successor. If the true one may have ended, another key can look like it.
func (v keyView) succession(key fsm.Key) string {
	mayHaveEnded := slices.ContainsFunc(v.before.Keys, func(next fsm.Key) bool { return mayFollow(key, next) && !v.before.IsValid(next) })
	switch {
	case !v.before.IsValid(key):
		return fmt.Sprintf("key %s is already expired or revoked, and a key that may be its successor stays valid.", key.ID)
	case mayHaveEnded:
		return fmt.Sprintf("key %s was rotated, and a key that may be its successor stays valid.", key.ID)
	}
	return fmt.Sprintf("key %s was rotated, and its successor stays valid.", key.ID)
}

// revocations returns a line with the command that ends each key.
func (v keyView) revocations(keys []fsm.Key) (lines string) {
	signer, byOwner := v.after.Key(v.signer)
	for _, key := range keys {
		if byOwner && !signer.MayRevoke(&key) {
			lines += fmt.Sprintf("\n  with an admin's key: tallyvault key revoke %s --key FILE --post", phrase.Quote(key.ID.String()))
		} else {
			lines += fmt.Sprintf("\n  tallyvault key revoke %s --post", phrase.Quote(key.ID.String()))
		}
	}
	return lines
}

// lastKey warns if a command ends the last key whose end is not set. A pipe keeps the released mark.
func (v keyView) lastKey(onScreen bool) []Finding {
	if !v.before.HasLastingKey() || v.after.HasLastingKey() {
		return nil
	}
	text := v.after.Owner.Name + " then has no key that lasts, and only the admins can register another one."
	if onScreen {
		return []Finding{{Level: Caution, Text: text}}
	}
	return []Finding{{Level: Warning, Text: text}}
}
