package claimproof

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Completeness is the result of a proof's seals.
type Completeness struct {
	// Complete means that the proof has every receipt of its claim that is older than UpTo, in unix ms.
	Complete bool     `json:"complete"`
	UpTo     int64    `json:"up_to,omitempty"`
	SealedBy []string `json:"sealed_by,omitempty"`
	NotShown string   `json:"not_shown,omitempty"` // the cause, unless the proof is complete
}

// Extent returns the few words that stand for the result in all texts and pages.
func (c Completeness) Extent() string {
	if !c.Complete {
		return "completeness not shown"
	}
	return "all decisions up to " + time.UnixMilli(c.UpTo).UTC().Format("2006-01-02 15:04:05 UTC")
}

// Sealers are the nodes that can seal a claim at a checkpoint: the committee of that size.
type Sealers struct {
	checkpoint proof.Checkpoint
	committee  proof.Policy
	name       claim.Name
}

// SealersAt verifies the signed note of a checkpoint. The verifier must know a committee.
func SealersAt(v *receipt.Verifier, note string, name claim.Name) (Sealers, error) {
	checkpoint, err := v.VerifyCheckpoint([]byte(note))
	if err != nil {
		return Sealers{}, fmt.Errorf("the checkpoint of the seals: %w", err)
	}
	return Sealers{checkpoint, v.History.In(checkpoint.Origin)(checkpoint.Size), name}, nil
}

// Needed returns the number of equal seals that make a proof complete.
func (s Sealers) Needed() int { return s.committee.K }

// nodeOf returns the member that holds the key of a seal, or "".
func (s Sealers) nodeOf(seal api.ClaimSeal) string {
	for _, node := range s.committee.Witnesses {
		if hex.EncodeToString(node.Key[:]) == seal.Key {
			return node.Name
		}
	}
	return ""
}

func (s Sealers) statementOf(seal api.ClaimSeal) claim.Seal {
	leaves := claim.LeafSum{Count: uint64(seal.Count), Hash: seal.Leaves}
	return claim.Seal{Checkpoint: s.checkpoint, At: seal.At, Claim: s.name, Leaves: leaves, Units: seal.Units}
}

func (s Sealers) isSigned(seal api.ClaimSeal) bool {
	return s.statementOf(seal).IsSigned(claim.Signed{Key: seal.Key, Signature: seal.Signature})
}

// Agreed returns the largest group of valid seals with one statement, each of another member.
func (s Sealers) Agreed(seals []api.ClaimSeal) (largest []api.ClaimSeal) {
	groups := map[claim.Seal][]api.ClaimSeal{}
	for _, seal := range seals {
		statement := s.statementOf(seal)
		isRepeated := slices.ContainsFunc(groups[statement], func(other api.ClaimSeal) bool { return other.Key == seal.Key })
		if isRepeated || s.nodeOf(seal) == "" || !s.isSigned(seal) {
			continue
		}
		groups[statement] = append(groups[statement], seal)
		if len(groups[statement]) > len(largest) {
			largest = groups[statement]
		}
	}
	return largest
}

// checkSeals returns an error for a seal that does not fit the proof. One of an unknown key does not count, as in a
// checkpoint: its node may have joined after the verifier's policy chain was written.
func checkSeals(v *receipt.Verifier, f *File, name claim.Name) (c Completeness, err error) {
	switch {
	case len(f.Seals) == 0:
		return Completeness{NotShown: "it has no seals"}, nil
	case len(f.Seals) > proof.MaxWitnesses:
		return c, errors.New("it has more seals than a committee has nodes")
	case v.History == nil:
		return Completeness{NotShown: "the policy names no committee, so pass --genesis"}, nil
	}
	s, err := SealersAt(v, f.Checkpoint, name)
	if err != nil {
		return c, err
	}
	if err := s.checkFit(f); err != nil {
		return c, err
	}
	for _, seal := range s.Agreed(f.Seals) {
		c.SealedBy = append(c.SealedBy, s.nodeOf(seal))
	}
	slices.Sort(c.SealedBy)
	switch {
	case len(c.SealedBy) < s.Needed():
		c.NotShown = fmt.Sprintf("it has %d of the %d seals that it needs", len(c.SealedBy), s.Needed())
		if slices.ContainsFunc(f.Seals, func(seal api.ClaimSeal) bool { return s.nodeOf(seal) == "" }) {
			c.NotShown += ", and one of an unknown node; if the committee has changed, add its new --policy-chain"
		}
	case !v.History.Keeps(s.checkpoint):
		c.NotShown = "a recovery may have lost the checkpoint of its seals"
	default:
		c.Complete, c.UpTo = true, f.Seals[0].At
	}
	return c, nil
}

// checkFit checks that all seals state one time, and the leaves and units of the proof.
func (s Sealers) checkFit(f *File) error {
	own := claim.SumOfLeaves(f.leaves())
	for _, seal := range f.Seals {
		switch sealed := s.statementOf(seal).Leaves; {
		case !s.isSigned(seal):
			return errors.New("a seal was changed, or is of another claim or checkpoint")
		case seal.At != f.Seals[0].At:
			return errors.New("its seals state different times")
		case sealed.Count != own.Count:
			return fmt.Errorf("the nodes sealed %s, and the proof has %s: some were removed or added",
				phrase.Count(sealed.Count, "receipt"), phrase.Number(own.Count))
		case sealed != own:
			return errors.New("the nodes sealed other receipts than the proof has")
		case !maps.Equal(f.Units, claim.ParseUnits(seal.Units)):
			return fmt.Errorf("somebody changed a unit: the file has %.200q, and the nodes sealed %.200q", words.Line(claim.UnitLines(f.Units)), words.Line(seal.Units))
		}
	}
	return nil
}
