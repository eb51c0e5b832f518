package founding

import (
	"errors"
	"fmt"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/signature"
)

// Verdict is the state of one node's signature.
type Verdict string

// The verdicts.
const (
	Good    Verdict = "good"
	Missing Verdict = "missing"
	Wrong   Verdict = "wrong" // present, but not valid for this genesis
)

// Signature is the verdict on one node's signature.
type Signature struct {
	Node    string
	KeyID   envelope.KeyID
	Verdict Verdict
}

// Signatures checks the signature of every node, in the order of the genesis. It rejects a
// file with a signature of an unknown key or with two signatures of one key.
func Signatures(s *genesis.Signed) ([]Signature, error) {
	found := map[envelope.KeyID]envelope.Signature{}
	for _, sig := range s.Envelope.Signatures {
		if _, twice := found[sig.KeyID]; twice {
			return nil, fmt.Errorf("the genesis has two signatures by key %s", sig.KeyID)
		}
		found[sig.KeyID] = sig
	}
	list := make([]Signature, 0, len(s.Nodes))
	for _, n := range s.Nodes {
		verdict := Missing
		if sig, ok := found[n.KeyID()]; ok {
			delete(found, n.KeyID())
			key, err := signature.CheckPublicKey(n.NodeKey)
			if err != nil {
				return nil, fmt.Errorf("key of node %s: %w", n.Name, err)
			}
			verdict = Wrong
			if key.Verify(s.Envelope.PAE(), &sig.Sig) {
				verdict = Good
			}
		}
		list = append(list, Signature{Node: n.Name, KeyID: n.KeyID(), Verdict: verdict})
	}
	for id := range found {
		return nil, fmt.Errorf("the genesis has a signature by key %s, which belongs to none of its nodes", id)
	}
	return list, nil
}

// ErrSigned means that the key has already signed this genesis.
var ErrSigned = errors.New("this node has signed the genesis already")

// Sign adds the signature of a node. It replaces an invalid signature of the same key, and
// returns ErrSigned for a valid one.
func Sign(s *genesis.Signed, key ed25519.PrivateKey) (*genesis.Signed, error) {
	i, ok := s.NodeIndex([32]byte(key.Public().(ed25519.PublicKey)))
	if !ok {
		return nil, fmt.Errorf("the genesis of cluster %s names no node with the key %s: only its nodes can sign it",
			s.ClusterID(), envelope.KeyIDOf(key.Public().(ed25519.PublicKey)))
	}
	own := envelope.Sign(key, s.Envelope.PayloadType, s.Envelope.Payload)
	var others []envelope.Signature
	for _, sig := range s.Envelope.Signatures {
		if sig == own {
			return nil, fmt.Errorf("node %s: %w", s.Nodes[i].Name, ErrSigned)
		}
		if sig.KeyID != own.KeyID {
			others = append(others, sig)
		}
	}
	return withSignatures(s, append(others, own))
}

// Merge combines the signatures of copies of one genesis, in the order of its nodes. It
// rejects copies of another genesis and copies with an invalid signature; part is the index of
// the rejected copy.
func Merge(copies ...*genesis.Signed) (merged *genesis.Signed, part int, err error) {
	if len(copies) == 0 {
		return nil, 0, errors.New("nothing to merge")
	}
	first := copies[0]
	all := map[envelope.KeyID]envelope.Signature{}
	for i, c := range copies {
		if c.Hash != first.Hash {
			return nil, i, fmt.Errorf("it is another genesis: its short hash is %s, that of the first file is %s", c.ShortHash(), first.ShortHash())
		}
		verdicts, err := Signatures(c)
		if err != nil {
			return nil, i, err
		}
		for _, v := range verdicts {
			if v.Verdict == Wrong {
				return nil, i, fmt.Errorf("the signature of node %s does not verify", v.Node)
			}
		}
		for _, sig := range c.Envelope.Signatures {
			all[sig.KeyID] = sig
		}
	}
	var ordered []envelope.Signature
	for _, n := range first.Nodes {
		if sig, ok := all[n.KeyID()]; ok {
			ordered = append(ordered, sig)
		}
	}
	merged, err = withSignatures(first, ordered)
	return merged, 0, err
}

func withSignatures(s *genesis.Signed, signatures []envelope.Signature) (*genesis.Signed, error) {
	e := s.Envelope
	e.Signatures = signatures
	return genesis.FromEnvelope(e)
}
