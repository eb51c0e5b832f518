package cluster

import (
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/policychain"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// PolicyChain proves every change of the committee from genesis on, as far as this node
// can, and returns the policy at the end. A change takes effect before it can be proven,
// which requires a published checkpoint that includes its effect.
func (n *Node) PolicyChain() ([]proof.Step, proof.Policy, error) {
	return n.policyChain(n.finality.published.Newest())
}

// PolicyChanges returns the number of changes in this era that [Node.PolicyChain] includes. It reads no file.
func (n *Node) PolicyChanges() int {
	return len(fsm.EffectiveBefore(n.View().Changes(), n.finality.published.Newest().Size))
}

// policyChain proves the changes that a published checkpoint includes.
func (n *Node) policyChain(published cosign.FinalCheckpoint) ([]proof.Step, proof.Policy, error) {
	view := n.View()
	changed := len(fsm.EffectiveBefore(view.Changes(), published.Size)) > 0 || len(view.PastEras()) > 0
	if changed && n.journal.Size() < published.Size {
		return nil, proof.Policy{}, ErrIncomplete
	}
	steps, err := n.prover(view).Prove(published.Checkpoint, published.Note)
	return steps, view.PolicyAt(published.Size), err
}

// savePolicyChain writes the chain beside the newest checkpoint, so that a backup can be made from the directory. Only a
// running node can prove it, because that takes the log key. An incomplete journal makes no backup.
func (n *Node) savePolicyChain() error {
	steps, _, err := n.PolicyChain()
	if err == nil {
		err = durable.Replace(n.dir.policyChain(), proof.FormatChain(steps), durable.Private)
	}
	if err != nil && !errors.Is(err, ErrIncomplete) {
		return fmt.Errorf("save the policy chain: %w", err)
	}
	return nil
}

func (n *Node) prover(view *fsm.View) *policychain.Prover {
	return &policychain.Prover{View: view, Journal: n.journal, Leaf: n.Leaf, LogKey: n.finality.logKey}
}
