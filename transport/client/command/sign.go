package command

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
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
	c, err := Parse(e)
	if err != nil {
		return e, err
	}
	if err := checkWords(c.Name(), c.Body()); err != nil {
		return e, err
	}
	signed := e
	signed.Signatures = withoutForged(e, keys) // the caller's slice stays as it is
	if count := len(signed.Signatures) + len(keys); c.Header() != nil && count > 1 {
		return e, fmt.Errorf("%s takes exactly one signature, this would be number %d", c.Name(), count)
	}
	for _, key := range keys {
		own := envelope.Sign(key, e.PayloadType, e.Payload)
		if h := c.Header(); h != nil && h.Signer != nil && envelope.KeyID(*h.Signer) != own.KeyID {
			return e, fmt.Errorf("the command names key %s as its signer: a signature by key %s would not count", envelope.KeyID(*h.Signer), own.KeyID)
		}
		if slices.ContainsFunc(signed.Signatures, func(s envelope.Signature) bool { return s.KeyID == own.KeyID }) {
			return e, fmt.Errorf("key %s: %w", own.KeyID, ErrSigned)
		}
		signed.Signatures = append(signed.Signatures, own)
	}
	return signed, nil
}

// withoutForged returns a copy of the signatures of an envelope, without the invalid ones
// that bear the id of one of the keys.
func withoutForged(e envelope.Envelope, keys []ed25519.PrivateKey) []envelope.Signature {
	signed := e.PAE()
	return slices.DeleteFunc(slices.Clone(e.Signatures), func(s envelope.Signature) bool {
		return slices.ContainsFunc(keys, func(key ed25519.PrivateKey) bool {
			public := key.Public().(ed25519.PublicKey)
			return envelope.KeyIDOf(public) == s.KeyID && !ed25519.Verify(public, signed, s.Sig[:])
		})
	})
}
