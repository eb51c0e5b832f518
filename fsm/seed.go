package fsm

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
)

// seed is a secret that only readers of the whole journal can compute: a hash chain over
// all leaves that are not receipts. Their signatures make it unguessable. It salts every
// receipt, because the hashes of leaves are public: without a salt, anybody could find
// the content of a receipt by trying out its few unknown fields.
//
// The seed is part of the state image and must never leave the nodes in another way.
// So View returns it only inside an [OutcomeCheck], which does not print it.
type seed [32]byte

// add changes the seed by a leaf. It needs the leaf itself: the leaf's hash is public.
func (s *seed) add(leaf []byte) {
	h := sha256.New()
	h.Write(s[:])
	h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(leaf))))
	h.Write(leaf)
	h.Sum(s[:0])
}

// mac returns HMAC-SHA-256 of b under the seed.
func (s *seed) mac(b []byte) (sum [32]byte) {
	h := hmac.New(sha256.New, s[:])
	h.Write(b)
	h.Sum(sum[:0])
	return sum
}

// A salter makes the salts of receipts. All receipts of an entry have the same seed, so it prepares that key once.
type salter struct {
	seed seed
	mac  hash.Hash
	room [sha256.Size]byte
}

// salt returns the salt of the receipt in a leaf: the first half of the seed's mac of the leaf's number.
func (s *salter) salt(key seed, leaf uint64) [16]byte {
	if s.mac == nil || s.seed != key {
		s.seed = key
		s.mac = hmac.New(sha256.New, s.seed[:])
	}
	s.mac.Reset()
	s.mac.Write(binary.BigEndian.AppendUint64(s.room[:0], leaf))
	return [16]byte(s.mac.Sum(s.room[:0]))
}

// An OutcomeCheck verifies outcomes that another node has computed. It follows the leaves of a journal, whose receipts
// of cuts state the chain over all outcomes before them. The zero value stands before the first leaf.
type OutcomeCheck struct {
	Leaves, Commands uint64 // so far

	seed  seed
	chain [32]byte
}

// OutcomeCheck returns a check that stands behind the last leaf of a state.
func (v *View) OutcomeCheck() OutcomeCheck {
	return OutcomeCheck{v.TreeSize(), v.Commands(), v.state.seed, v.state.chain}
}

// Format implements fmt.Formatter.
func (c OutcomeCheck) Format(to fmt.State, _ rune) {
	_, _ = fmt.Fprintf(to, "%d leaves with %d commands", c.Leaves, c.Commands)
}

// Add adds the next leaf, with the record of its outcome if it is a command. It reports whether the leaf proves all
// outcomes so far.
func (c *OutcomeCheck) Add(leaf, outcome []byte) (proven bool, err error) {
	c.Leaves++
	if ReceiptKind(leaf) == KindCut {
		_, body, err := ParseReceipt(leaf)
		if err == nil && body.(*CutReceipt).OutcomeChain != c.seed.mac(c.chain[:]) {
			err = fmt.Errorf("the outcomes do not produce the outcome chain of the cut in leaf %d", c.Leaves-1)
		}
		return err == nil, err
	}
	if leaf[0] != LeafReceipt {
		c.seed.add(leaf)
	}
	if leaf[0] != LeafCommand {
		return false, nil
	}
	o, err := ParseOutcome(outcome)
	if err != nil {
		return false, err
	}
	c.chain, c.Commands = o.Link(c.chain), c.Commands+1
	return false, nil
}
