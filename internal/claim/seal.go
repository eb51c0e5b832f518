package claim

import (
	"crypto"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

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
	Units      string // from [UnitLines]; no receipt names the unit of its numbers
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

// UnitLines returns a line for each market, with its id, a space and its unit.
func UnitLines(units map[string]string) string {
	var lines []byte
	for _, market := range slices.Sorted(maps.Keys(units)) {
		lines = fmt.Appendf(lines, "%s %s\n", market, units[market])
	}
	return string(lines)
}

// ParseUnits is the inverse of [UnitLines].
func ParseUnits(lines string) map[string]string {
	units := map[string]string{}
	for line := range strings.Lines(lines) {
		market, unit, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		units[market] = unit
	}
	return units
}

func (s Seal) message() []byte {
	text := fmt.Appendf(nil, "%s%d\n%s\n%d\n%s\n%s", s.Checkpoint.Text(), s.At, s.Claim, s.Leaves.Count, s.Leaves.Hash, s.Units)
	return envelope.PAE(sealType, text)
}

// Sign signs the seal.
func (s Seal) Sign(key crypto.Signer) (Signed, error) { return sign(key, s.message()) }

// IsSigned reports whether a signature is valid for the seal. The caller checks who holds its key.
func (s Seal) IsSigned(by Signed) bool { return by.covers(s.message()) }
