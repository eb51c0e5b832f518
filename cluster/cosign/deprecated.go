package cosign

import (
	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// Deprecated: use [FinalCheckpoint].
type Published = FinalCheckpoint

// Deprecated: use [ValidCosignature].
type Signed = ValidCosignature

// Deprecated: use [VerifyCheckpoint].
func Verify(policyAt func(size uint64) proof.Policy, note []byte) (FinalCheckpoint, error) {
	return VerifyCheckpoint(policyAt, note)
}

// Deprecated: use [ValidCosignatures].
func Cosigned(policyAt func(size uint64) proof.Policy, note []byte) (proof.Checkpoint, []ValidCosignature) {
	return ValidCosignatures(policyAt, note)
}

// Deprecated: use [CreateSignerFile].
func Create(path, origin string) error { return CreateSignerFile(path, origin) }

// Deprecated: use [OpenSigner].
func Open(path, origin, name string, key ed25519.PrivateKey) (*Signer, error) {
	return OpenSigner(path, origin, name, key)
}

// Deprecated: use [Contradiction].
type Proven struct {
	Node      string
	Size      uint64
	Signed    string // the root that the node signed
	True      string // the committee's root for the same size
	FinalSize uint64
	Cosigners []string
	Both      bool // the node also cosigned the committee's checkpoint
}

// Deprecated: use [Evidence.Verify].
func (e Evidence) Prove(policyAt func(size uint64) proof.Policy) (Proven, error) {
	c, err := e.Verify(policyAt)
	return Proven{c.Node, c.Size, c.SignedRoot, c.CommitteeRoot, c.FinalSize, c.Cosigners, c.SignedBoth}, err
}

// synced returns the evidence with the same checkpoint in Computed and Ours. It is that of Ours only
// if the caller has set that field.
func (e Evidence) synced() Evidence {
	if e.Ours != e.filled {
		e.Computed = e.Ours
	}
	e.Ours, e.filled = e.Computed, e.Computed
	return e
}

// WriteFile replaces a file durably and atomically.
//
// Deprecated: it has nothing to do with cosigning.
func WriteFile(path string, data []byte) error { return durable.Replace(path, data, durable.Private) }
