package fsm

import "slices"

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

	id := a.s.addKey(key.Principal, public, key.Scopes)
	until := a.s.clock.height + b.OverlapBlocks
	a.s.endKey(key.ID, until)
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
	if key.ID != signer.ID && signer.ending() {
		return nil, refuse(Unauthorized, Field{"key", key.ID.String()}, Field{"reason", "ending_key"})
	}
	if !signer.covers(key) {
		return nil, refuse(Unauthorized, Field{"key", key.ID.String()}, Field{"reason", "wider_key"})
	}
	if refusal := a.s.checkEnd(key); refusal != nil {
		return nil, refusal
	}

	a.s.endKey(key.ID, a.s.clock.height)
	return []Field{{"key", key.ID.String()}, number("until", a.s.clock.height)}, nil
}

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
	id := a.s.addKey(b.Principal, public, scopes)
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

	id := a.s.addKey(p.Name, public, scopes)
	facts := []Field{{"principal", p.Name}, {"key", id.String()}}
	if b.Replaces != nil {
		a.s.endKey(KeyID(*b.Replaces), a.s.clock.height)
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

	a.s.endKey(key.ID, a.s.clock.height)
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
	for _, id := range keys {
		a.s.endKey(id, a.s.clock.height)
	}
	return []Field{{"principal", p.Name}, {"role", p.Role}, number("keys", uint64(len(keys))), number("until", a.s.clock.height)}, nil
}
