package api

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/lenient"
)

// PinsPayloadType is the payload type of a node's pins.
const PinsPayloadType = "application/vnd.tallyvault.pins.v1+json"

// PinsLife is how long signed pins are valid. It limits for how long a stolen TLS key is
// useful after its replacement. A node signs new pins every day.
const PinsLife = 7 * 24 * time.Hour

// maxPins allows for the previous key, the current key and the next ones.
const maxPins = 4

// Pin is the SHA-256 of a certificate's SubjectPublicKeyInfo. It identifies the key that
// a TLS server proves to hold, whatever else the certificate contains.
type Pin [sha256.Size]byte

// PinOf returns the pin of a certificate.
func PinOf(certificate *x509.Certificate) Pin {
	return sha256.Sum256(certificate.RawSubjectPublicKeyInfo)
}

// String returns the pin in lower-case hex.
func (p Pin) String() string { return hex.EncodeToString(p[:]) }

// Pins lists the TLS keys of a node's API. Signed by the node key, which the committee
// knows, it lets a client trust a certificate that no authority has signed.
type Pins struct {
	Cluster   [16]byte `json:"cluster"`
	Node      string   `json:"node"`
	Pins      []Pin    `json:"pins"`
	IssuedAt  int64    `json:"issued_at"`
	ExpiresAt int64    `json:"expires_at"`
}

// NewPins returns pins that are valid from now on.
func NewPins(cluster [16]byte, node string, pins []Pin, now time.Time) Pins {
	return Pins{
		Cluster:   cluster,
		Node:      node,
		Pins:      pins,
		IssuedAt:  now.UnixMilli(),
		ExpiresAt: now.Add(PinsLife).UnixMilli(),
	}
}

// Sign signs the pins with the node key.
func (p Pins) Sign(nodeKey ed25519.PrivateKey) envelope.Envelope {
	return signedBy(nodeKey, PinsPayloadType, strict.Encode(p))
}

// Holds reports whether the list contains the pin.
func (p Pins) Holds(pin Pin) bool { return slices.Contains(p.Pins, pin) }

// OtherClusterError means that a node belongs to another cluster than the caller's genesis.
type OtherClusterError struct{ Found, Wanted [16]byte }

func (e *OtherClusterError) Error() string {
	return fmt.Sprintf("pins are for cluster %x, not %x", e.Found, e.Wanted)
}

var pinsReader = lenient.New(Pins{})

// VerifyPins checks that pins are signed by the key of the node that they name, are for
// this cluster, and have not expired. It ignores members that a newer release has added.
func VerifyPins(e envelope.Envelope, cluster [16]byte, keys NodeKeys, now time.Time) (Pins, error) {
	var p Pins
	if e.PayloadType != PinsPayloadType {
		return p, fmt.Errorf("pins have payload type %q", e.PayloadType)
	}
	if _, err := pinsReader.Decode(e.Payload, &p); err != nil {
		return p, fmt.Errorf("reading pins: %w", err)
	}
	if p.Cluster != cluster {
		return p, &OtherClusterError{Found: p.Cluster, Wanted: cluster}
	}
	raw, ok := keys(p.Node)
	if !ok {
		return p, &UnknownNodeError{p.Node}
	}
	if len(p.Pins) == 0 || len(p.Pins) > maxPins {
		return p, fmt.Errorf("pins of node %s list %d keys, the limits are 1 and %d", p.Node, len(p.Pins), maxPins)
	}
	if len(e.Signatures) != 1 || e.Signatures[0].KeyID != envelope.KeyIDOf(raw[:]) {
		return p, fmt.Errorf("pins of node %s are not signed by its key %s alone", p.Node, envelope.KeyIDOf(raw[:]))
	}
	key, err := signature.CheckPublicKey(raw)
	if err != nil {
		return p, fmt.Errorf("key of node %s: %w", p.Node, err)
	}
	if !key.Verify(e.PAE(), &e.Signatures[0].Sig) {
		return p, fmt.Errorf("the signature on the TLS key pins of node %s is invalid", p.Node)
	}
	return p, p.inForce(now)
}

// inForce checks the expiry and tolerates clocks that differ by some minutes. Pins from
// the future are valid: only the node can sign them, and they show that our own clock is
// behind, which we can confirm only by talking to the cluster. The cost: on a machine
// whose clock is behind, a stolen and replaced TLS key works for longer.
func (p Pins) inForce(now time.Time) error {
	const slack = 10 * time.Minute
	if now.Add(-slack).UnixMilli() > p.ExpiresAt {
		at := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
		return fmt.Errorf("the pins of node %s expired at %s; the clock of this machine shows %s", p.Node, at(time.UnixMilli(p.ExpiresAt)), at(now))
	}
	return nil
}
