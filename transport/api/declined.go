package api

import (
	"crypto"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/keysign"
)

// DeclinedPayloadType is the payload type of a signed decision not to sign a command.
const DeclinedPayloadType = "application/vnd.tallyvault.declined.v1+json"

// MaxReason bounds the reason of such a decision, in bytes.
const MaxReason = 500

// Declined is the decision of an admin not to sign a command, or to take her signature back. She signs
// it herself, so that a node that lies cannot remove anybody's signature.
type Declined struct {
	Cluster [16]byte `json:"cluster"`
	Command [32]byte `json:"command"`
	Reason  string   `json:"reason"`
	At      int64    `json:"at"`
}

// Sign signs the decision.
func (d Declined) Sign(key ed25519.PrivateKey) envelope.Envelope {
	return signedBy(key, DeclinedPayloadType, strict.Encode(d))
}

// SignWith is [Declined.Sign] for any signer with an Ed25519 key.
func (d Declined) SignWith(key crypto.Signer) (envelope.Envelope, error) {
	payload := strict.Encode(d)
	own, err := keysign.Envelope(key, DeclinedPayloadType, payload)
	return envelope.Envelope{PayloadType: DeclinedPayloadType, Payload: payload, Signatures: []envelope.Signature{own}}, err
}

// signedBy returns an envelope with one signature.
func signedBy(key ed25519.PrivateKey, payloadType string, payload []byte) envelope.Envelope {
	return envelope.Envelope{PayloadType: payloadType, Payload: payload, Signatures: []envelope.Signature{envelope.Sign(key, payloadType, payload)}}
}

// ReadDeclined reads a decision about a command of this cluster. It does not check the signature.
func ReadDeclined(e envelope.Envelope, cluster [16]byte, command envelope.Identity) (Declined, error) {
	var d Declined
	if e.PayloadType != DeclinedPayloadType || len(e.Signatures) != 1 {
		return d, fmt.Errorf("a decision has payload type %.100q and %d signatures", e.PayloadType, len(e.Signatures))
	}
	if err := strict.Decode(e.Payload, &d); err != nil {
		return d, fmt.Errorf("reading a decision: %w", err)
	}
	switch {
	case d.Cluster != cluster || d.Command != command:
		return d, errors.New("the decision is about another command")
	case d.Reason == "" || len(d.Reason) > MaxReason || !utf8.ValidString(d.Reason):
		return d, fmt.Errorf("the reason of a decision must have 1 to %d bytes", MaxReason)
	}
	return d, nil
}

// VerifySignature checks a signature of an envelope with a public key in hex, whose hash the signature
// names.
func VerifySignature(e envelope.Envelope, s envelope.Signature, publicKey string) error {
	var raw [32]byte
	if err := envelope.ParseHex(raw[:], publicKey); err != nil {
		return fmt.Errorf("public key: %w", err)
	}
	if envelope.KeyIDOf(raw[:]) != s.KeyID {
		return fmt.Errorf("the public key is not that of key %s", s.KeyID)
	}
	key, err := signature.CheckPublicKey(raw)
	if err != nil {
		return err
	}
	if !key.Verify(e.PAE(), &s.Sig) {
		return fmt.Errorf("the signature of key %s is wrong", s.KeyID)
	}
	return nil
}

// Time returns when the admin decided, by her own clock.
func (d Declined) Time() time.Time { return time.UnixMilli(d.At) }
