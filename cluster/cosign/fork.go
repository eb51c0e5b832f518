package cosign

import (
	"errors"
	"maps"
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A ForkProof shows that two final checkpoints are of different histories. It needs the keys of a quorum, so up to f
// Byzantine nodes cannot forge one.
type ForkProof struct {
	Shorter string `json:"shorter"` // checkpoint notes
	Longer  string `json:"longer"`
	// Root is that of the longer history at the size of the shorter one. Path proves it.
	Root tlog.Hash      `json:"root"`
	Path tlog.TreeProof `json:"consistency"`
}

// A Fork is the content of a verified proof.
type Fork struct {
	Proof ForkProof
	// Original was cosigned before Second.
	Original, Second FinalCheckpoint
	// Restored are the nodes that cosigned both, which a [Signer] does only with an old copy of its file.
	// Keepers cosigned only the original.
	Restored, Keepers []string
}

// ProveFork compares two checkpoints by the tree of the longer one. It returns nil if they are of one history or in the
// wrong order, and if the tree is incomplete or corrupt.
func ProveFork(shorter, longer FinalCheckpoint, tree Tree) *ForkProof {
	p := &ForkProof{Shorter: string(shorter.Note), Longer: string(longer.Note), Root: longer.Root}
	if shorter.Size < longer.Size {
		var err error
		if p.Root, err = tree.Root(shorter.Size); err != nil {
			return nil
		}
		if p.Path, err = tree.ProveTree(longer.Size, shorter.Size); err != nil {
			return nil
		}
	}
	if !p.separates(shorter.Checkpoint, longer.Checkpoint) {
		return nil
	}
	return p
}

func (p ForkProof) separates(shorter, longer proof.Checkpoint) bool {
	return p.Root != shorter.Root && tlog.CheckTree(p.Path, int64(longer.Size), longer.Root, int64(shorter.Size), p.Root) == nil
}

// Verify checks a proof for the era with that origin. It trusts nothing but the policies.
func (p ForkProof) Verify(origin string, policyAt func(size uint64) proof.Policy) (*Fork, error) {
	shorter, shorterErr := VerifyCheckpoint(policyAt, []byte(p.Shorter))
	longer, longerErr := VerifyCheckpoint(policyAt, []byte(p.Longer))
	if err := errors.Join(shorterErr, longerErr); err != nil {
		return nil, err
	}
	if shorter.Origin != origin || longer.Origin != origin || !p.separates(shorter.Checkpoint, longer.Checkpoint) {
		return nil, errors.New("the checkpoints are not of two histories of this era")
	}
	f := &Fork{Proof: p, Original: shorter, Second: longer}
	if cosignedAt(policyAt, longer) < cosignedAt(policyAt, shorter) {
		f.Original, f.Second = longer, shorter
	}
	for _, name := range f.Original.Cosigners {
		if slices.Contains(f.Second.Cosigners, name) {
			f.Restored = append(f.Restored, name)
		} else {
			f.Keepers = append(f.Keepers, name)
		}
	}
	return f, nil
}

// cosignedAt returns the median time of the cosigners, which Byzantine ones cannot choose.
func cosignedAt(policyAt func(size uint64) proof.Policy, n FinalCheckpoint) uint64 {
	_, signed := ValidCosignatures(policyAt, n.Note)
	times := map[string]uint64{}
	for _, s := range signed {
		times[s.Witness.Name] = s.Cosignature.Time
	}
	return slices.Sorted(maps.Values(times))[len(times)/2]
}
