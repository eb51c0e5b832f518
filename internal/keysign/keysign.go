// Package keysign signs with a [crypto.Signer] that has an Ed25519 key. The key may be in another
// program or in a hardware token, so each signature can fail, take a while, or need a touch. The
// signatures are the same as those of a key in memory.
package keysign

import (
	"crypto"
	stded25519 "crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// An Error is the failure of a signer. Another node cannot help with it.
type Error struct{ Err error }

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// Failed reports whether an error is the failure of a signer.
func Failed(err error) bool {
	_, is := errors.AsType[*Error](err)
	return is
}

// Either returns the signer of a configuration that has a field for both forms, or nil if it has none.
func Either(key ed25519.PrivateKey, external crypto.Signer) crypto.Signer {
	if external == nil && len(key) > 0 {
		return key
	}
	return external
}

// All converts keys in memory.
func All(keys []ed25519.PrivateKey) []crypto.Signer {
	list := make([]crypto.Signer, len(keys))
	for i, key := range keys {
		list[i] = key
	}
	return list
}

// Public returns the public key of a signer.
func Public(s crypto.Signer) ([32]byte, error) {
	if key, inMemory := s.(ed25519.PrivateKey); s == nil || inMemory && len(key) != ed25519.PrivateKeySize {
		return [32]byte{}, &Error{errors.New("there is no private key to sign with")}
	}
	var raw []byte
	switch public := s.Public().(type) {
	case ed25519.PublicKey:
		raw = public
	case stded25519.PublicKey:
		raw = public
	}
	if len(raw) != ed25519.PublicKeySize {
		return [32]byte{}, &Error{fmt.Errorf("the signer has a public key of type %T, and only Ed25519 keys can sign", s.Public())}
	}
	return [32]byte(raw), nil
}

// ID returns the id of a signer's key, or zeros for one that cannot sign.
func ID(s crypto.Signer) envelope.KeyID {
	public, err := Public(s)
	if err != nil {
		return envelope.KeyID{}
	}
	return envelope.KeyIDOf(public[:])
}

// Sign signs a message. It verifies the result, so that a faulty token is noticed before anything is sent.
func Sign(s crypto.Signer, message []byte) (sig [signature.Size]byte, err error) {
	public, err := Public(s)
	if err != nil {
		return sig, err
	}
	made, err := s.Sign(rand.Reader, message, crypto.Hash(0)) //nolint:forbidigo // only clients sign here, and a token may want it
	if err != nil {
		return sig, &Error{err}
	}
	if _, inMemory := s.(ed25519.PrivateKey); !inMemory && !ed25519.Verify(public[:], message, made) {
		return sig, &Error{fmt.Errorf("the signer of key %s returned no valid Ed25519 signature", ID(s))}
	}
	return [signature.Size]byte(made), nil
}

// Envelope is [envelope.Sign] for a signer.
func Envelope(s crypto.Signer, payloadType string, payload []byte) (envelope.Signature, error) {
	sig, err := Sign(s, envelope.PAE(payloadType, payload))
	return envelope.Signature{KeyID: ID(s), Sig: sig}, err
}

// Prove is [genesis.Possession.Prove] for a signer.
func Prove(s crypto.Signer, p genesis.Possession) ([signature.Size]byte, error) {
	return Sign(s, envelope.PAE(genesis.PossessionPayloadType, strict.Encode(p)))
}

// HasSigned reports whether an envelope has a valid signature of a signer. It needs only the public key.
func HasSigned(s crypto.Signer, e envelope.Envelope) bool {
	public, err := Public(s)
	for _, sig := range e.Signatures {
		if err == nil && sig.KeyID == ID(s) && ed25519.Verify(public[:], e.PAE(), sig.Sig[:]) {
			return true
		}
	}
	return false
}
