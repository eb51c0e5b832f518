package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/cluster/policychain"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// A Receipt is a leaf with its proof.
type Receipt struct {
	Index uint64
	Leaf  []byte
	Size  uint64 // of the checkpoint that the proof is for
	File  []byte // the tlog-proof file: leaf, path and signed note
}

// Receipt returns a leaf with its proof under the checkpoint of [Node.Witnessed].
func (n *Node) Receipt(i uint64) (Receipt, error) {
	if i >= max(n.FinalSize(), n.View().TreeSize()) {
		return Receipt{}, ErrNoLeaf
	}
	checkpoint, err := n.Witnessed(i + 1)
	if err != nil {
		return Receipt{}, err
	}
	leaf, err := n.Leaf(i)
	if err != nil {
		return Receipt{}, err
	}
	if n.journal.Size() < checkpoint.Size {
		return Receipt{}, ErrIncomplete
	}
	path, err := n.journal.ProveRecord(checkpoint.Size, i)
	if err == nil {
		err = n.journal.CheckRoot(checkpoint.Size, checkpoint.Root)
	}
	// The journal checks only its hashes, and a leaf that was changed together with its checksum passes the read.
	if err == nil && tlog.CheckRecord(path, int64(checkpoint.Size), checkpoint.Root, int64(i), tlog.RecordHash(leaf)) != nil {
		err = n.journal.LeafDiffers(i)
	}
	if err != nil {
		n.marketMetrics.ReceiptInvalid(leaf, metrics.DamagedProof)
		return Receipt{}, err
	}
	n.marketMetrics.ReceiptProved()
	return Receipt{Index: i, Leaf: leaf, Size: checkpoint.Size, File: proof.FormatProof(leaf, i, path, checkpoint.Note)}, nil
}

// Bundle proves many leaves with one checkpoint; see [proof.RootAround].
type Bundle struct {
	Anchor []byte // the tlog-proof file of the last leaf
	Leaves [][]byte
	Hashes []tlog.Hash
}

// bundleWait is the time for which a bundle waits for a checkpoint.
const bundleWait = 5 * time.Second

// SoonWitnessed is [Node.Witnessed], and waits some seconds for such a checkpoint.
func (n *Node) SoonWitnessed(ctx context.Context, size uint64) (Published, error) {
	ctx, cancel := context.WithTimeout(ctx, bundleWait)
	defer cancel()
	_ = n.WaitWitnessed(ctx, size) // Witnessed returns the reason
	return n.Witnessed(size)
}

// Bundle returns ascending leaves with their proof.
func (n *Node) Bundle(ctx context.Context, leaves []uint64) (Bundle, error) {
	last := leaves[len(leaves)-1]
	_, _ = n.SoonWitnessed(ctx, last+1) // Receipt returns the reason
	anchor, err := n.Receipt(last)
	if err != nil {
		return Bundle{}, err
	}
	b := Bundle{Anchor: anchor.File, Leaves: make([][]byte, len(leaves))}
	for i, leaf := range leaves {
		if b.Leaves[i], err = n.Leaf(leaf); err != nil {
			return Bundle{}, err
		}
	}
	b.Hashes, err = n.journal.ProveRecords(anchor.Size, leaves)
	return b, err
}

// ErrOtherCheckpoint reports that a size and a root are no cut of this node's journal.
var ErrOtherCheckpoint = errors.New("this node's journal has no checkpoint of that size and root")

// SealClaim adds the origin and the time of its checkpoint to a seal, and signs it. The caller takes the leaves from an
// index that covers the checkpoint.
func (n *Node) SealClaim(s *claim.Seal) (by claim.Signed, err error) {
	view, size := n.View(), s.Checkpoint.Size
	switch {
	case n.finality.hasStopped(view):
		return by, unavailable("this node has an alarm, and has stopped cosigning")
	case !n.replica.journalComplete():
		return by, ErrIncomplete
	case size > view.Cut().Size:
		return by, ErrOtherCheckpoint
	}
	root, err := n.journal.ProvenTree().Root(size)
	if err != nil {
		return by, err
	}
	if root != s.Checkpoint.Root {
		return by, ErrOtherCheckpoint
	}
	if s.At, err = n.timeOfCut(size); err != nil {
		return by, err
	}
	s.Checkpoint.Origin = n.finality.origin
	return n.finality.signer.Seal(*s)
}

// timeOfCut returns the replicated time of the entry that has cut the journal at a size. That entry begins there. Its
// header has only the leader's clock, but it always has a receipt, behind its commands.
func (n *Node) timeOfCut(size uint64) (int64, error) {
	header, err := n.Leaf(size)
	if err != nil {
		return 0, err
	}
	if header[0] != fsm.LeafHeader {
		return 0, ErrOtherCheckpoint
	}
	entry, commands, err := fsm.DecodeHeader(header[1:])
	if err != nil {
		return 0, err
	}
	if !entry.Cut {
		return 0, ErrOtherCheckpoint
	}
	first, err := n.Leaf(size + 1 + uint64(commands))
	if err != nil {
		return 0, err
	}
	var head struct {
		At int64 `json:"at"`
	}
	err = json.Unmarshal(first, &head)
	return head.At, err
}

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
// running node can prove it, because that takes the log key. An incomplete or corrupt journal makes no backup.
func (n *Node) savePolicyChain() error {
	steps, _, err := n.PolicyChain()
	if err == nil {
		err = durable.Replace(n.dir.policyChain(), proof.FormatChain(steps), durable.Private)
	}
	if err != nil && !lacksHistory(err) {
		return fmt.Errorf("save the policy chain: %w", err)
	}
	return nil
}

func (n *Node) prover(view *fsm.View) *policychain.Prover {
	return &policychain.Prover{View: view, Journal: n.journal, Leaf: n.Leaf, LogKey: n.finality.logKey}
}
