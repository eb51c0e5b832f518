package command

import (
	"crypto"
	"errors"
	"fmt"
	"slices"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/keysign"
)

// ErrSigned means that the command already has a valid signature of the key.
var ErrSigned = errors.New("this key has signed the command already")

// Parse decodes the command in an envelope, signed or not, and checks that it is
// well-formed. It does not verify signatures.
func Parse(e envelope.Envelope) (*fsm.Command, error) {
	unsigned := len(e.Signatures) == 0
	if unsigned {
		// fsm's parser accepts signed commands only: give it an empty signature.
		e.Signatures = make([]envelope.Signature, 1)
	}
	c, refusal := fsm.FromEnvelope(e)
	if refusal == nil {
		refusal = c.Malformed()
	}
	if refusal != nil {
		return nil, fmt.Errorf("the command is not well-formed: %w", refusal)
	}
	if unsigned {
		c.KeyIDs, c.Sigs = nil, nil
	}
	return c, nil
}

// Check returns an error if a member of the command has a word that its closed list does not
// have, such as an unknown reason. The cluster would refuse the command after everybody has
// signed it. The error wraps a *fsm.UnsupportedWord, which lists the allowed words.
func Check(e envelope.Envelope) error {
	c, err := Parse(e)
	if err != nil {
		return err
	}
	return checkWords(c.Name(), c.Body())
}

func checkWords(name string, payload any) error {
	if wrong := fsm.CheckWords(payload); wrong != nil {
		return fmt.Errorf("%s: %w", name, wrong)
	}
	return nil
}

// WithNonce returns an unsigned copy of a single-signature command with another nonce.
func WithNonce(e envelope.Envelope, nonce uint64) (envelope.Envelope, error) {
	c, err := Parse(e)
	if err != nil {
		return envelope.Envelope{}, err
	}
	if c.Header() == nil {
		return envelope.Envelope{}, fmt.Errorf("%s has no nonce", c.Name())
	}
	c.Header().Nonce = nonce
	return Unsigned(c.Name(), c.Body()), nil
}

// ClusterOf is the id of the cluster that a command names.
func ClusterOf(c *fsm.Command) [16]byte {
	if h := c.Header(); h != nil {
		return h.Cluster
	}
	return c.ThresholdHeader().Cluster
}

// Sign returns the envelope with signatures of the keys added; the payload's bytes stay
// as they are. It rejects signatures that could not count: a second one on a
// single-signature command, a second one of the same key ([ErrSigned]), and one of
// another key than the header names. It replaces an invalid signature that bears the id of
// one of the keys: anybody can write one into a command file. It signs nothing that [Check]
// rejects.
func Sign(e envelope.Envelope, keys ...ed25519.PrivateKey) (envelope.Envelope, error) {
	return SignWith(e, keysign.All(keys)...)
}

// SignWith is [Sign] for any signers with Ed25519 keys, such as hardware tokens. It makes all
// checks before it requests the first signature.
func SignWith(e envelope.Envelope, keys ...crypto.Signer) (envelope.Envelope, error) {
	if err := CheckSigners(e, keys...); err != nil {
		return e, err
	}
	signed := e
	signed.Signatures = withoutForged(e, keys) // the caller's slice stays as it is
	for _, key := range keys {
		own, err := keysign.Envelope(key, e.PayloadType, e.Payload)
		if err != nil {
			return e, err
		}
		signed.Signatures = append(signed.Signatures, own)
	}
	return signed, nil
}

// CheckSigners makes the checks of [SignWith], and signs nothing.
func CheckSigners(e envelope.Envelope, keys ...crypto.Signer) error {
	c, err := Parse(e)
	if err != nil {
		return err
	}
	if err := checkWords(c.Name(), c.Body()); err != nil {
		return err
	}
	if count := len(withoutForged(e, keys)) + len(keys); c.Header() != nil && count > 1 {
		return fmt.Errorf("%s takes exactly one signature, this would be number %d", c.Name(), count)
	}
	for i, key := range keys {
		if _, err := keysign.Public(key); err != nil {
			return err
		}
		id := keysign.ID(key)
		if h := c.Header(); h != nil && h.Signer != nil && envelope.KeyID(*h.Signer) != id {
			return fmt.Errorf("the command names key %s as its signer: a signature by key %s would not count", envelope.KeyID(*h.Signer), id)
		}
		if keysign.HasSigned(key, e) || slices.ContainsFunc(keys[:i], func(earlier crypto.Signer) bool { return keysign.ID(earlier) == id }) {
			return fmt.Errorf("key %s: %w", id, ErrSigned)
		}
	}
	return nil
}

// withoutForged returns a copy of the signatures of an envelope, without the invalid ones
// that bear the id of one of the keys.
func withoutForged(e envelope.Envelope, keys []crypto.Signer) []envelope.Signature {
	return slices.DeleteFunc(slices.Clone(e.Signatures), func(s envelope.Signature) bool {
		return slices.ContainsFunc(keys, func(key crypto.Signer) bool { return keysign.ID(key) == s.KeyID && !keysign.HasSigned(key, e) })
	})
}
