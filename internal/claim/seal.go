package claim

import (
	"crypto"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// sealType keeps a seal apart from all else that a node signs with its cosigning key.
const sealType = "text/vnd.tallyvault.claim-seal.v1"

// A Seal is a node's statement that a claim had exactly some receipts at a checkpoint. It has no figures, so it stays
// valid when a later release computes them better.
type Seal struct {
	Checkpoint proof.Checkpoint
	At         int64 // unix ms at which the checkpoint was cut; no receipt behind it is older
	Claim      Name
	Leaves     LeafSum
}

// A LeafSum identifies a set of leaves.
type LeafSum struct {
	Count uint64
	Hash  string // hex of the SHA-256 of their numbers, ascending, in decimal and each on a line
}

// SumOfLeaves returns the sum of ascending leaves.
func SumOfLeaves(leaves []uint64) LeafSum {
	var lines []byte
	for _, leaf := range leaves {
		lines = append(strconv.AppendUint(lines, leaf, 10), '\n')
	}
	hash := sha256.Sum256(lines)
	return LeafSum{Count: uint64(len(leaves)), Hash: hex.EncodeToString(hash[:])}
}

func (s Seal) message() []byte {
	return envelope.PAE(sealType, fmt.Appendf(nil, "%s%d\n%s\n%d\n%s\n", s.Checkpoint.Text(), s.At, s.Claim, s.Leaves.Count, s.Leaves.Hash))
}

// Sign signs the seal.
func (s Seal) Sign(key crypto.Signer) (Signed, error) { return sign(key, s.message()) }

// IsSigned reports whether a signature is valid for the seal. The caller checks who holds its key.
func (s Seal) IsSigned(by Signed) bool { return by.covers(s.message()) }
