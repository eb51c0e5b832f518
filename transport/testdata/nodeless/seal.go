package nodeless

import (
	"context"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// SoonWitnessed implements [Node]. It returns the checkpoint of the whole journal, and notes the size that was needed.
func (m *Memory) SoonWitnessed(_ context.Context, size uint64) (cluster.Published, error) {
	m.Awaited = size
	note := m.Checkpoint()
	at, err := proof.ReadCheckpoint(note)
	return cluster.Published{Checkpoint: at, Note: note}, err
}

// SealClaim implements [Node] with the key of [Memory.Cosigner]. This journal has no cuts, so it states the present time.
func (m *Memory) SealClaim(size uint64, root tlog.Hash, n claim.Name, leaves claim.LeafSum) (int64, claim.Signed, error) {
	checkpoint := proof.Checkpoint{Origin: m.view.Genesis().Origin(), Size: size, Root: root}
	by, err := claim.Seal{Checkpoint: checkpoint, At: m.view.Now(), Claim: n, Leaves: leaves}.Sign(m.Cosigner)
	return m.view.Now(), by, err
}
