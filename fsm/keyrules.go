package fsm

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/signature"
)

// A keyChange is the effect of an accepted command on the keys of one principal. The rules
// and [KeysAfter] share it.
type keyChange struct {
	added  *[32]byte // a new public key, or nil
	scopes []string  // of the new key
	ended  []KeyID
	after  uint64 // heights for which the ended keys stay valid
}

func (b *RotateKey) change(signer *Key) keyChange {
	return keyChange{added: &b.PublicKey, scopes: signer.Scopes, ended: []KeyID{signer.ID}, after: b.OverlapBlocks}
}

func (b *RevokeKey) change() keyChange { return keyChange{ended: []KeyID{b.Key}} }

func (b *RegisterPrincipal) change(scopes []string) keyChange {
	return keyChange{added: &b.PublicKey, scopes: scopes}
}

func (b *RegisterKey) change(scopes []string) keyChange {
	change := keyChange{added: &b.PublicKey, scopes: scopes}
	if b.Replaces != nil {
		change.ended = []KeyID{*b.Replaces}
	}
	return change
}

func (b *RevokePrincipalKey) change() keyChange { return keyChange{ended: []KeyID{b.Key}} }

func (b *RevokePrincipal) change(live []KeyID) keyChange { return keyChange{ended: live} }

// changeKeys carries out a change. public is the checked form of its new key, whose id it returns.
func (s *state) changeKeys(principal string, change keyChange, public *signature.PublicKey) (added KeyID) {
	if change.added != nil {
		added = s.addKey(principal, public, change.scopes)
	}
	for _, id := range change.ended {
		s.endKey(id, s.clock.height+change.after)
	}
	return added
}

// KeysAfter returns the keys that a principal has if the cluster accepts a payload at a height. before are all its
// keys, and signer is the key of a command with one signature. A new key comes last, and has no public half.
// KeysAfter does not check whether the rules accept the payload.
func KeysAfter(payload any, signer KeyID, owner Principal, before []Key, height uint64) []Key {
	change := keyChangeOf(payload, signer, owner.Role, before)
	after := slices.Clone(before)
	for i, key := range after {
		if slices.Contains(change.ended, key.ID) {
			after[i].Until = min(key.Until, height+change.after)
		}
	}
	if change.added == nil {
		return after
	}
	id := envelope.KeyIDOf(change.added[:])
	if slices.ContainsFunc(before, func(k Key) bool { return k.ID == id }) {
		return after
	}
	return append(after, Key{ID: id, Principal: owner.Name, Role: owner.Role, Scopes: change.scopes, From: height, Until: NoEnd})
}

// keyChangeOf returns the change of a payload, which is zero if it is about no key.
func keyChangeOf(payload any, signer KeyID, role string, keys []Key) keyChange {
	switch b := payload.(type) {
	case *RotateKey:
		if i := slices.IndexFunc(keys, func(k Key) bool { return k.ID == signer }); i >= 0 {
			return b.change(&keys[i])
		}
	case *RevokeKey:
		return b.change()
	case *RegisterPrincipal:
		scopes, _ := checkScopes(role, b.Scopes)
		return b.change(scopes)
	case *RegisterKey:
		scopes, _ := checkScopes(role, b.Scopes)
		return b.change(scopes)
	case *RevokePrincipalKey:
		return b.change()
	case *RevokePrincipal:
		return b.change(mapped(keys, func(k Key) KeyID { return k.ID }))
	}
	return keyChange{}
}

// apply gives the signer's principal a new key and ends the signing key after an
// overlap. A key whose end is set cannot make another one, so a stolen key cannot
// extend its own life.
func (b *RotateKey) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	if key.ending() {
		return nil, refuse(InvalidTransition, Field{"key", key.ID.String()}, Field{"current", "ending"}, Field{"allowed", "none"})
	}
	if refusal := b.checkOverlap(); refusal != nil {
		return nil, refusal
	}
	if p, _ := a.s.principals.Get(key.Principal); p.Keys >= MaxKeysEver {
		return nil, limitExceeded("keys_ever", MaxKeysEver)
	}
	public, refusal := a.s.checkKey(key.Principal, key.Role, b.PublicKey, &b.Proof)
	if refusal != nil {
		return nil, refusal
	}

	id := a.s.changeKeys(key.Principal, b.change(key), public)
	until := a.s.clock.height + b.OverlapBlocks
	return []Field{{"key", id.String()}, {"old_key", key.ID.String()}, number("old_key_until", until)}, nil
}

func (b *RotateKey) checkOverlap() *Refusal {
	if b.OverlapBlocks > maxOverlapBlocks {
		return limitExceeded("overlap_blocks", maxOverlapBlocks)
	}
	return nil
}

// apply immediately ends a key of the signer's principal: the signing key itself,
// or one that has no scope beyond those of the signing key.
func (b *RevokeKey) apply(a *apply, _ *Command, signer *Key) ([]Field, *Refusal) {
	// The answer is the same for unknown keys, or any key could find out which exist.
	key, refusal := a.s.keyNamed(KeyID(b.Key))
	if refusal != nil || key.Principal != signer.Principal {
		return nil, refuse(Unauthorized, Field{"key", KeyID(b.Key).String()}, Field{"reason", "not_own_key"})
	}
	if refusal := signer.checkRevokes(key); refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.checkEnd(key); refusal != nil {
		return nil, refusal
	}

	a.s.changeKeys(key.Principal, b.change(), nil)
	return []Field{{"key", key.ID.String()}, number("until", a.s.clock.height)}, nil
}

// checkRevokes checks that the key may revoke a key of its own principal.
func (k *Key) checkRevokes(other *Key) *Refusal {
	if other.ID != k.ID && k.ending() {
		return refuse(Unauthorized, Field{"key", other.ID.String()}, Field{"reason", "ending_key"})
	}
	if !k.covers(other) {
		return refuse(Unauthorized, Field{"key", other.ID.String()}, Field{"reason", "wider_key"})
	}
	return nil
}

// MayRevoke reports whether the key may revoke a key of its own principal.
func (k *Key) MayRevoke(other *Key) bool { return k.checkRevokes(other) == nil }

func (s *state) keyNamed(id KeyID) (*Key, *Refusal) {
	key, known := s.keys.Get(string(id[:]))
	if !known {
		return nil, notFound("key", id.String())
	}
	return key, nil
}

// checkEnd checks that a key can end now without leaving fewer admins than the
// threshold.
func (s *state) checkEnd(key *Key) *Refusal {
	if refusal := s.checkLive(key); refusal != nil {
		return refusal
	}
	if key.Has(scopeThreshold) && len(s.adminsWithout(key.ID)) < s.threshold() {
		return refuse(InvalidTransition, Field{"key", key.ID.String()}, Field{"current", "last_admins"}, Field{"allowed", "register_key"})
	}
	return nil
}

func (s *state) checkLive(key *Key) *Refusal {
	if !key.LiveAt(s.clock.height) {
		return refuse(InvalidTransition, Field{"key", key.ID.String()}, Field{"current", "ended"}, Field{"allowed", "none"})
	}
	return nil
}

func (b *RegisterPrincipal) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := a.s.checkPrincipal(b.Principal, b.Role); refusal != nil {
		return nil, refusal
	}
	scopes, refusal := checkScopes(b.Role, b.Scopes)
	if refusal != nil {
		return nil, refusal
	}
	public, refusal := a.s.checkKey(b.Principal, b.Role, b.PublicKey, &b.Proof)
	if refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.checkDisplayName(b.Principal, b.DisplayName); refusal != nil {
		return nil, refusal
	}

	a.s.addPrincipal(b.Principal, b.Role)
	a.s.setDisplayName(NamedPrincipal, b.Principal, b.DisplayName)
	id := a.s.changeKeys(b.Principal, b.change(scopes), public)
	return []Field{{"principal", b.Principal}, {"role", b.Role}, {"key", id.String()}}, nil
}

// apply gives a principal another key. A key that it replaces ends immediately.
func (b *RegisterKey) apply(a *apply, _ []string) ([]Field, *Refusal) {
	p, known := a.s.principals.Get(b.Principal)
	if !known {
		return nil, notFound("principal", b.Principal)
	}
	scopes, refusal := checkScopes(p.Role, b.Scopes)
	if refusal != nil {
		return nil, refusal
	}
	public, refusal := a.s.checkKey(p.Name, p.Role, b.PublicKey, &b.Proof)
	if refusal != nil {
		return nil, refusal
	}
	if b.Replaces != nil {
		if refusal := a.s.checkReplaced(KeyID(*b.Replaces), p.Name, scopes); refusal != nil {
			return nil, refusal
		}
	}

	id := a.s.changeKeys(p.Name, b.change(scopes), public)
	facts := []Field{{"principal", p.Name}, {"key", id.String()}}
	if b.Replaces != nil {
		facts = append(facts, Field{"replaces", KeyID(*b.Replaces).String()})
	}
	return facts, nil
}

// checkReplaced checks that a key of the principal can end now. If the new key has the
// scope threshold, it makes up for the loss of an admin's old key.
func (s *state) checkReplaced(id KeyID, principal string, scopes []string) *Refusal {
	key, refusal := s.keyNamed(id)
	if refusal != nil || key.Principal != principal {
		return notFound("key", id.String())
	}
	if slices.Contains(scopes, scopeThreshold) {
		return s.checkLive(key)
	}
	return s.checkEnd(key)
}

// apply immediately ends a key of any principal.
func (b *RevokePrincipalKey) apply(a *apply, _ []string) ([]Field, *Refusal) {
	key, refusal := a.s.keyNamed(KeyID(b.Key))
	if refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.checkEnd(key); refusal != nil {
		return nil, refusal
	}

	a.s.changeKeys(key.Principal, b.change(), nil)
	return []Field{{"principal", key.Principal}, {"key", key.ID.String()}, number("until", a.s.clock.height)}, nil
}

// RevokePrincipal ends all keys of a principal.
type RevokePrincipal struct {
	ThresholdHeader `doc:"Immediately ends all keys of a principal, also those that it makes while the command collects signatures. register_key readmits it."`
	Principal       string `json:"principal" form:"id"`
}

func (b *RevokePrincipal) apply(a *apply, _ []string) ([]Field, *Refusal) {
	p, known := a.s.principals.Get(b.Principal)
	if !known {
		return nil, notFound("principal", b.Principal)
	}
	keys, admins := a.s.liveKeysOf(p.Name, p.Role), a.s.adminsWithout(KeyID{})
	switch {
	case len(keys) == 0:
		return nil, refuse(InvalidTransition, Field{"principal", p.Name}, Field{"current", "revoked"}, Field{"allowed", "register_key"})
	case slices.Contains(admins, p.Name) && len(admins) <= a.s.threshold():
		return nil, refuse(InvalidTransition, Field{"reason", reasonLastAdmins}, Field{"principal", p.Name}, number("required", uint64(a.s.threshold())))
	}
	a.s.changeKeys(p.Name, b.change(keys), nil)
	return []Field{{"principal", p.Name}, {"role", p.Role}, number("keys", uint64(len(keys))), number("until", a.s.clock.height)}, nil
}
