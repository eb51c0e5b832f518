package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// ErrNotWitnessed reports that a leaf is final, but its receipt needs cosignatures of outside witnesses.
var ErrNotWitnessed = errors.New("final, but too few outside witnesses have cosigned a checkpoint that includes it")

// recheckWitnesses is the interval at which an idle node reads the list of witnesses.
const recheckWitnesses = 5 * time.Second

func (n *Node) openWitnessing() (err error) {
	n.witnessing, err = witness.OpenCollector(witness.CollectorConfig{
		Path: n.dir.witnessed(), Client: witness.NewHTTPClient(), Clock: n.config.Clock, Log: n.config.Logger, Final: n.finality.published,
		Named: func() proof.Outside { return n.View().Witnessing().Outside }, ProveTree: n.journal.ProveTree,
		Recheck: recheckWitnesses * n.config.timeScale(),
	})
	return err
}

// A Published is a final checkpoint with the signed note that a node shows.
type Published struct {
	proof.Checkpoint
	Note []byte // nil if there is no such checkpoint
}

// Witnessed returns the newest checkpoint that has at least size leaves and the cosignatures that the committee
// requires. If it requires no outside witness, a checkpoint with their cosignatures is still preferred.
func (n *Node) Witnessed(size uint64) (Published, error) {
	view, final := n.View(), n.finality.published.Newest()
	if final.Note == nil || final.Size < size {
		return Published{}, ErrNotFinal
	}
	named := view.Witnessing()
	w, _ := n.witnessing.Newest()
	replaying := w.Size > 0 && view.TreeSize() < final.Size // the state may not know the witnesses yet
	required := named.Required > 0 || replaying
	if w.Size >= max(1, size) && w.Size <= final.Size && (replaying || w.Satisfies(named.Outside)) {
		if required || n.members.policyAt(w.Size).Hash() == n.members.policyAt(final.Size).Hash() {
			return Published{w.Checkpoint, w.Note()}, nil
		}
	}
	if required {
		return Published{}, ErrNotWitnessed
	}
	return Published{final.Checkpoint, final.Note}, nil
}

// WaitWitnessed waits until [Node.Witnessed] has a checkpoint of at least that size.
func (n *Node) WaitWitnessed(ctx context.Context, size uint64) error {
	for {
		_, witnessed := n.witnessing.Newest()
		published := n.finality.published.Changed()
		if _, err := n.Witnessed(size); err == nil {
			return nil
		}
		select {
		case <-witnessed:
		case <-published:
		case <-ctx.Done():
			return fmt.Errorf("wait for a witnessed checkpoint of %d leaves: %w", size, ctx.Err())
		}
	}
}

// Witnesses returns what this node knows about each outside witness.
func (n *Node) Witnesses() []witness.Status { return n.witnessing.Statuses() }
