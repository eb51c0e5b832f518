package e62c18a4

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

const (
	genesisType = "application/vnd.tallyvault.genesis.v1+json"
	nodeType    = "application/vnd.tallyvault.node.v1+json"
)

// Signed is a genesis file that all its nodes have signed.
type Signed struct {
	Genesis
	// Hash is SHA-256 of the payload. Cluster is its first 16 bytes.
	Hash     [32]byte
	Cluster  [16]byte
	Envelope envelope.Envelope
}

// IsGenesis reports whether a file has the form of a genesis of the release. It checks no signature.
func IsGenesis(file []byte) bool {
	var g Genesis
	_, err := open(file, genesisType, &g)
	return err == nil && len(g.Nodes) > 0
}

// IsNodeFile reports whether a file has the form of a node.json of the release. It checks no signature.
func IsNodeFile(file []byte) bool {
	_, err := open(file, nodeType, new(Node))
	return err == nil
}

// ParseGenesis reads a genesis file. It checks the committee, and that every node and nobody else
// has signed. The nodes of the release checked the other rows before they signed.
func ParseGenesis(file []byte) (*Signed, error) {
	s := new(Signed)
	var err error
	if s.Envelope, err = open(file, genesisType, &s.Genesis); err == nil {
		s.Hash = sha256.Sum256(s.Envelope.Payload)
		s.Cluster = [16]byte(s.Hash[:16])
		err = s.check()
	}
	if err != nil {
		return nil, fmt.Errorf("genesis of release %s: %w", Number, err)
	}
	return s, nil
}

// open decodes the payload of an envelope into v.
func open(file []byte, payloadType string, v any) (envelope.Envelope, error) {
	e, err := envelope.Parse(file)
	if err != nil {
		return e, err
	}
	if e.PayloadType != payloadType {
		return e, fmt.Errorf("payload type %q, want %q", e.PayloadType, payloadType)
	}
	return e, strict.Decode(e.Payload, v)
}

func (s *Signed) check() error {
	n, f := len(s.Nodes), int(s.Faulty)
	if n != 3 && n != 5 && n != 7 || f > (n-1)/3 || int(s.Cosigners) != (n+f)/2+1 {
		return fmt.Errorf("%d nodes with f=%d and k=%d are not a valid committee", n, f, s.Cosigners)
	}
	if err := s.Policy().Validate(); err != nil {
		return err
	}
	for _, node := range s.Nodes {
		key, err := signature.CheckPublicKey(node.NodeKey)
		if err != nil {
			return fmt.Errorf("node %s: %w", node.Name, err)
		}
		id := envelope.KeyIDOf(node.NodeKey[:])
		i := slices.IndexFunc(s.Envelope.Signatures, func(sig envelope.Signature) bool { return sig.KeyID == id })
		if i < 0 || !key.Verify(s.Envelope.PAE(), &s.Envelope.Signatures[i].Sig) {
			return fmt.Errorf("it is not signed by node %s", node.Name)
		}
	}
	if signed := len(s.Envelope.Signatures); signed != n {
		return fmt.Errorf("it has %d signatures for %d nodes", signed, n)
	}
	return nil
}

// ClusterID returns the id of the cluster in hex.
func (s *Signed) ClusterID() string { return hex.EncodeToString(s.Cluster[:]) }

// ShortHash returns the first 8 bytes of the hash in groups of four digits.
func (s *Signed) ShortHash() string {
	return fmt.Sprintf("%x %x %x %x", s.Hash[0:2], s.Hash[2:4], s.Hash[4:6], s.Hash[6:8])
}

// Policy returns the policy that verifies checkpoints until the first change of the committee.
func (s *Signed) Policy() proof.Policy {
	p := proof.Policy{Origin: s.ClusterID() + "/0", LogKey: s.LogKey, K: int(s.Cosigners)}
	for _, n := range s.Nodes {
		p.Witnesses = append(p.Witnesses, proof.Witness{Name: n.Name, KeyName: s.ClusterID() + "/" + n.Name, Key: n.CosignerKey, URL: n.APIAddress})
	}
	return p
}
