package nodeless

import (
	"context"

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
func (m *Memory) SealClaim(s *claim.Seal) (claim.Signed, error) {
	s.Checkpoint.Origin, s.At = m.view.Genesis().Origin(), m.view.Now()
	return s.Sign(m.Cosigner)
}
