package genesis

import (
	"fmt"
	"io"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// Assemble completes a genesis that has its nodes, principals and market rows. It
// computes k, generates the log key, seals it to every node and discards it. The result
// still needs the signatures of the nodes. random must be a cryptographic source.
func Assemble(random io.Reader, g Genesis) (*Signed, error) {
	g.Cosigners = CosignersFor(len(g.Nodes), g.Faulty)
	var err error
	if g.LogKey, g.SealedLogKeys, err = newLogKey(random, g.Nodes); err != nil {
		return nil, err
	}
	return Unsigned(g)
}

// newLogKey generates a log key and seals it to every node.
func newLogKey(random io.Reader, nodes []Node) (public [32]byte, sealed []SealedKey, err error) {
	key, secret, err := ed25519.GenerateKey(random)
	if err != nil {
		return public, nil, fmt.Errorf("generate the log key: %w", err)
	}
	for _, n := range nodes {
		one, err := SealLogKey(random, secret, n)
		if err != nil {
			return public, nil, fmt.Errorf("encrypting the log key for node %s: %w", n.Name, err)
		}
		sealed = append(sealed, one)
	}
	return [32]byte(key), sealed, nil
}

// Sign adds the signature of a node, or replaces it.
func (s *Signed) Sign(nodeKey ed25519.PrivateKey) error {
	index, ok := s.NodeIndex([32]byte(nodeKey.Public().(ed25519.PublicKey)))
	if !ok {
		return fmt.Errorf("genesis of cluster %s has no node with this key", s.ClusterID())
	}
	return s.Add(envelope.Sign(nodeKey, PayloadType, s.Envelope.Payload), s.Nodes[index])
}

// Add adds a signature that a node made elsewhere.
func (s *Signed) Add(sig envelope.Signature, n Node) error {
	probe := envelope.Envelope{PayloadType: PayloadType, Payload: s.Envelope.Payload, Signatures: []envelope.Signature{sig}}
	if err := checkSigned(probe, n.NodeKey); err != nil {
		return fmt.Errorf("signature of node %s: %w", n.Name, err)
	}
	for i := range s.Envelope.Signatures {
		if s.Envelope.Signatures[i].KeyID == sig.KeyID {
			s.Envelope.Signatures[i] = sig
			return nil
		}
	}
	s.Envelope.Signatures = append(s.Envelope.Signatures, sig)
	return nil
}
