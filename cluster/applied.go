package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/internal/storagewatch"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/keyuse"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// entryApplied answers callers, updates metrics and announces cuts. It implements
// replicaHost and runs on Raft's goroutine.
func (n *Node) entryApplied(a *appliedEntry) {
	r := a.result
	if a.entry != nil && len(a.entry.ClockStatements) > 0 && !r.Refused {
		n.lastTick.Store(time.Now().UnixNano())
		n.keepTime(a)
		if a.entry.Cosigned != nil {
			n.finality.recordHeader(a.view, a.entry.Cosigned)
		}
	}
	if r.Refused {
		n.entryRefused(a)
	}
	n.watchUseless(a)
	n.epochTotals.count(r)
	if a.entry != nil {
		n.keyUses.Applied(a.view, a.entry.Commands, r.Outcomes)
	}
	for i := range r.Outcomes {
		n.answerCallers(&r.Outcomes[i])
	}
	if r.Cut != nil {
		n.lastCut.Store(&appliedCut{r.Cut.Number, time.Now()})
		n.finality.cutApplied.fire()
	}
	if n.countedByMetrics(a) {
		n.marketMetrics.Count(r, a.entry, a.before)
		n.treasuryMetrics.Count(r, a.duration)
	}
}

// KeyUses returns the record of the expiring keys that still sign. The node adds commands, and its API server adds reads.
func (n *Node) KeyUses() *keyuse.Tracker { return &n.keyUses }

// appliedCut records when the newest cut was applied on this node.
type appliedCut struct {
	number uint64
	at     time.Time
}

// recordCutFinal measures, on the leader, how long a cut took to become final.
func (n *Node) recordCutFinal(cut fsm.Cut) {
	if made := n.lastCut.Load(); made != nil && made.number == cut.Number {
		n.nodeMetrics.CutFinal(time.Since(made.at))
	}
}

// ledgerAudited records the result of a walk over the whole ledger, which accompanies
// each state digest.
func (n *Node) ledgerAudited(err error) {
	n.nodeMetrics.Audited(n.Clock(), err)
	if err != nil {
		n.alarms.raise(AlarmLocalLedger)
		n.config.Logger.Error("the ledger does not balance; this node stops signing checkpoints", "error", err)
	}
}

// booksAudited records the result of comparing the ledger with the receipts in the
// journal.
func (n *Node) booksAudited(err error) {
	n.nodeMetrics.Audited(n.Clock(), err)
	if err != nil && n.alarms.raise(AlarmBooks) {
		n.config.Logger.Error("receipts and ledger disagree; this node stops signing checkpoints", "error", err)
	}
}

// maxMetricAge is the greatest age of an entry that still counts as live traffic, not as
// catching up.
const maxMetricAge = time.Minute

// countedByMetrics reports whether metrics count an entry. Entries that were in the log
// at the start were counted before the restart, and entries that this node catches up
// with were counted by the nodes that were up to date.
func (n *Node) countedByMetrics(a *appliedEntry) bool {
	if a.index <= n.consensus.replayed.Load() || a.entry == nil {
		return false
	}
	// Both times are the committee's: this node's own clock may be wrong.
	return n.Time().Sub(time.UnixMilli(a.result.Now)) < maxMetricAge
}

// answerCallers passes an outcome to the callers that wait for it. If the command
// consumed nothing, as in a repetition, they get the outcome that stands, if there is
// one.
func (n *Node) answerCallers(o *fsm.Outcome) {
	n.compareClaim(o)
	if !n.pending.contains(o.ID) {
		return
	}
	n.pending.resolve(o.ID, n.standing(o))
}

var _ replicaHost = (*Node)(nil)

// membersChanged implements replicaHost.
func (n *Node) membersChanged(view *fsm.View) error { return n.members.adoptState(view) }

// stateReplaced implements replicaHost. Forwarded commands are no longer watched: their
// entries may be among those that the snapshot replaced.
func (n *Node) stateReplaced(view *fsm.View) error {
	n.forwards.clear()
	n.epochTotals.skipTo(view.Epoch(), view.TreeSize())
	return n.members.adoptState(view)
}

// newestCheckpoint implements snapshotHost.
func (n *Node) newestCheckpoint() cosign.FinalCheckpoint { return n.finality.published.Newest() }

// lastSigned implements snapshotHost.
func (n *Node) lastSigned() proof.Checkpoint { return n.finality.signer.Last() }

// proveBase proves a base with the receipt that contains its digest. For the genesis base
// the evidence is the checkpoint itself, which binds everything before it.
func (n *Node) proveBase(base snapshot.Base, under cosign.FinalCheckpoint) (chain, evidence []byte, err error) {
	steps, _, err := n.policyChain(under)
	if err != nil {
		return nil, nil, err
	}
	evidence = under.Note
	if base.Leaf != 0 {
		if evidence, err = n.prover(n.View()).ProveLeaf(base.Leaf, under.Size, under.Note); err != nil {
			return nil, nil, err
		}
	}
	return proof.FormatChain(steps), evidence, nil
}

// fetchProof requests a proof from one peer after the other. The proof is verified, so
// the peers need not be trusted.
func (n *Node) fetchProof(size, old uint64, holds func(tlog.TreeProof) error) error {
	if n.calls == nil {
		return errNoPeers // the first state of an era is restored before the port is open
	}
	var failed []error
	for _, peer := range n.members.peers() {
		ctx, cancel := transfer.WithTimeout(context.Background(), callTimeout)
		path, err := n.calls.continues(ctx, peer, size, old)
		cancel()
		if err == nil {
			err = holds(path)
		}
		if err == nil {
			return nil
		}
		failed = append(failed, err)
	}
	return fmt.Errorf("fetch a proof that the journal continues: no peer has a valid one: %w", errors.Join(failed...))
}

// snapshotRefused reports a snapshot that failed verification.
func (n *Node) snapshotRefused(path string, why error) {
	n.alarms.raise(AlarmSnapshot)
	if storagefault.OfFile(why) { // it could not be kept as evidence
		n.storage.Report(storagewatch.Receive, why)
	}
	n.config.Logger.Error("refused a snapshot from the leader because its proof is invalid", "leader", n.leader(), "error", why, "file", path)
}
