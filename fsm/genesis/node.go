package genesis

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// NodePayloadType is the payload type of a node file.
const NodePayloadType = "application/vnd.tallyvault.node.v1+json"

// Node has the public data of one node.
type Node struct {
	// Name identifies the node in Raft, in policies and in reports.
	Name string `json:"name"`
	// DisplayName is for people. Only admins can change it later.
	DisplayName string `json:"display_name,optional,omitempty"`
	// NodeKey signs genesis, clock statements and transport certificates.
	NodeKey [32]byte `json:"node_key"`
	// CosignerKey signs checkpoints and nothing else.
	CosignerKey [32]byte `json:"cosigner_key"`
	// SealingKey (X25519) is the key to which the log key is sealed.
	SealingKey [32]byte `json:"sealing_key"`
	// RecoveryKey signs the file of a new era and nothing else. Its private half is on
	// paper, away from the node.
	RecoveryKey [32]byte `json:"recovery_key"`
	// PeerAddress is host:port of the port for connections between nodes.
	PeerAddress string `json:"peer_address"`
	// APIAddress is the https URL of the node's public API.
	APIAddress string `json:"api_address"`
}

// KeyID returns the id of the node key.
func (n Node) KeyID() envelope.KeyID { return envelope.KeyIDOf(n.NodeKey[:]) }

// RecoveryKeyID returns the id of the recovery key.
func (n Node) RecoveryKeyID() envelope.KeyID { return envelope.KeyIDOf(n.RecoveryKey[:]) }

// SigningKeys returns the public keys with which the node or its operator signs.
func (n Node) SigningKeys() [][32]byte { return [][32]byte{n.NodeKey, n.CosignerKey, n.RecoveryKey} }

// SignNode makes a node file, signed by both keys.
func SignNode(n Node, nodeKey, cosignerKey ed25519.PrivateKey) (envelope.Envelope, error) {
	if string(nodeKey.Public().(ed25519.PublicKey)) != string(n.NodeKey[:]) ||
		string(cosignerKey.Public().(ed25519.PublicKey)) != string(n.CosignerKey[:]) {
		return envelope.Envelope{}, errors.New("node file: the signing keys are not those that it names")
	}
	if err := n.validate(); err != nil {
		return envelope.Envelope{}, err
	}
	e := envelope.Envelope{PayloadType: NodePayloadType, Payload: strict.Encode(n)}
	e.Signatures = []envelope.Signature{
		envelope.Sign(nodeKey, e.PayloadType, e.Payload),
		envelope.Sign(cosignerKey, e.PayloadType, e.Payload),
	}
	return e, nil
}

// ParseNode reads a node file and verifies both signatures.
func ParseNode(data []byte) (Node, error) {
	e, err := envelope.Parse(data)
	if err != nil {
		return Node{}, err
	}
	if e.PayloadType != NodePayloadType {
		return Node{}, fmt.Errorf("payload type %q is not that of a node file", e.PayloadType)
	}
	n, err := decodeNode(e.Payload)
	if err != nil {
		return n, err
	}
	if err := checkSigned(e, n.NodeKey); err != nil {
		return n, fmt.Errorf("node file of %s: node key: %w", n.Name, err)
	}
	if err := checkSigned(e, n.CosignerKey); err != nil {
		return n, fmt.Errorf("node file of %s: cosigner key: %w", n.Name, err)
	}
	return n, nil
}

// SignedNode is a node file as a command contains it: the exact bytes of the payload
// and the signatures of both keys. Every reader of the command can verify that the
// owner of the keys requested exactly this node.
type SignedNode struct {
	Payload           []byte   `json:"payload" doc:"the payload of node.json, in hex"`
	NodeSignature     [64]byte `json:"node_signature"`
	CosignerSignature [64]byte `json:"cosigner_signature"`
}

// ErrNotSigned reports that a node file lacks a valid signature by one of the keys that
// it names.
var ErrNotSigned = errors.New("the node file lacks a valid signature of its node key or its cosigner key")

// Open parses and validates the node and verifies both signatures. Any error except
// ErrNotSigned is about the content.
func (s *SignedNode) Open() (Node, error) {
	n, err := decodeNode(s.Payload)
	if err != nil {
		return Node{}, err
	}
	message := envelope.PAE(NodePayloadType, s.Payload)
	for _, by := range []struct {
		raw [32]byte
		sig *[signature.Size]byte
	}{{n.NodeKey, &s.NodeSignature}, {n.CosignerKey, &s.CosignerSignature}} {
		key, err := signature.CheckPublicKey(by.raw)
		if err != nil {
			return Node{}, err
		}
		if !key.Verify(message, by.sig) {
			return Node{}, ErrNotSigned
		}
	}
	return n, nil
}

// ReadSignedNode reads a node file for use in a command.
func ReadSignedNode(file []byte) (SignedNode, Node, error) {
	n, err := ParseNode(file)
	if err != nil {
		return SignedNode{}, Node{}, err
	}
	e, err := envelope.Parse(file)
	if err != nil {
		return SignedNode{}, Node{}, err
	}
	s := SignedNode{Payload: e.Payload}
	for _, sig := range e.Signatures {
		switch sig.KeyID {
		case envelope.KeyIDOf(n.NodeKey[:]):
			s.NodeSignature = sig.Sig
		case envelope.KeyIDOf(n.CosignerKey[:]):
			s.CosignerSignature = sig.Sig
		}
	}
	return s, n, nil
}

func decodeNode(payload []byte) (Node, error) {
	var n Node
	if err := strict.Decode(payload, &n); err != nil {
		return n, fmt.Errorf("node file: %w", err)
	}
	if err := n.validate(); err != nil {
		return n, fmt.Errorf("node file: %w", err)
	}
	return n, nil
}

// checkSigned checks that the envelope has a valid signature by the key.
func checkSigned(e envelope.Envelope, raw [32]byte) error {
	key, err := signature.CheckPublicKey(raw)
	if err != nil {
		return err
	}
	id := envelope.KeyIDOf(raw[:])
	for i := range e.Signatures {
		if e.Signatures[i].KeyID != id {
			continue
		}
		if !key.Verify(e.PAE(), &e.Signatures[i].Sig) {
			return fmt.Errorf("signature by %s does not verify", id)
		}
		return nil
	}
	return fmt.Errorf("signature by %s is missing", id)
}

func (n Node) validate() error {
	if !validName(n.Name) {
		return fmt.Errorf("node name %q: want a lower-case letter, then letters, digits, '-', '_' or '.', at most 64", n.Name)
	}
	if err := CheckDisplayName(n.DisplayName); err != nil {
		return fmt.Errorf("display_name: %w", err)
	}
	for _, k := range []struct {
		what string
		raw  [32]byte
	}{{"node_key", n.NodeKey}, {"cosigner_key", n.CosignerKey}, {"recovery_key", n.RecoveryKey}} {
		if _, err := signature.CheckPublicKey(k.raw); err != nil {
			return fmt.Errorf("%s: %w", k.what, err)
		}
	}
	if n.NodeKey == n.CosignerKey || n.NodeKey == n.RecoveryKey || n.CosignerKey == n.RecoveryKey {
		return errors.New("node_key, cosigner_key and recovery_key are not three keys")
	}
	if n.SealingKey == ([32]byte{}) {
		return errors.New("sealing_key is zero")
	}
	if host, port, ok := strings.Cut(n.PeerAddress, ":"); !ok || host == "" || port == "" || !validAddress(n.PeerAddress) {
		return fmt.Errorf("peer_address %q: want host:port", n.PeerAddress)
	}
	if !strings.HasPrefix(n.APIAddress, "https://") || !validAddress(n.APIAddress) {
		return fmt.Errorf("api_address %q: want an https:// URL", n.APIAddress)
	}
	return nil
}

// validAddress reports whether s is printable ASCII without spaces, so that it fits a
// line of a policy file.
func validAddress(s string) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] > '~' {
			return false
		}
	}
	return len(s) <= maxAddress
}

// validName reports whether s is an id: [a-z][a-z0-9._-]{0,63}.
func validName(s string) bool {
	if s == "" || len(s) > 64 || s[0] < 'a' || s[0] > 'z' {
		return false
	}
	for i := range len(s) {
		c := s[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '_' && c != '.' {
			return false
		}
	}
	return true
}
