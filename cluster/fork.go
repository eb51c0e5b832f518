package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

const forkAdvice = "keep all directories, and begin a new era from the original history (runbooks/recover-committee.md#two-histories)"

// ReadFork returns the fork that is proven in a node's directory, or nil.
func ReadFork(dir, origin string, policyAt func(size uint64) proof.Policy) (*cosign.Fork, error) {
	p, err := readStamped[cosign.ForkProof](dataDir(dir).fork())
	var fork *cosign.Fork
	if p != nil {
		fork, err = p.Verify(origin, policyAt)
	}
	if err != nil {
		return nil, fmt.Errorf("read the proof of two histories: %w; copy %s from another node", err, dataDir(dir).fork())
	}
	return fork, nil
}

// A historyReport lets a peer compare its history with the sender's. Nodes before v1.3.0 send an empty one.
type historyReport struct {
	Final []byte            `json:"final,omitempty"` // the published checkpoint note
	Fork  *cosign.ForkProof `json:"fork,omitempty"`
}

func (f *finality) history() historyReport {
	if fork := f.fork.Load(); fork != nil {
		return historyReport{Fork: &fork.Proof}
	}
	return historyReport{Final: f.published.Newest().Note}
}

// compareHistory searches a peer's report for a fork. Only the node with the larger checkpoint can prove one, so both
// compare. It returns false if ctx ends first.
func (n *Node) compareHistory(ctx context.Context, theirs historyReport) bool {
	f := n.finality
	f.adoptFork(f.verifyFork(theirs.Fork))
	other, err := f.verifyNote(theirs.Final)
	if err != nil {
		return true
	}
	own := f.published.Newest()
	if other.Size < own.Size && n.journal.Size() < own.Size && !n.config.DryRun {
		offer(n.replayWanted, struct{}{})
		if !await(ctx, n.replayDone) {
			return false
		}
	}
	f.adoptFork(f.verifyFork(cosign.ProveFork(other, own, n.journal)))
	return true
}

// verifyFork returns nil unless there is a proof and it is valid.
func (f *finality) verifyFork(p *cosign.ForkProof) *cosign.Fork {
	if p == nil || f.members.unconfirmed() {
		return nil
	}
	fork, _ := p.Verify(f.origin, f.members.policyAt)
	return fork
}

// adoptFork keeps the first fork. From then on this node signs and publishes nothing.
func (f *finality) adoptFork(fork *cosign.Fork) {
	if fork != nil && f.fork.CompareAndSwap(nil, fork) {
		f.alarms.raise(AlarmEvidence)
		f.forked.fire()
	}
}

func (f *finality) hasForked() bool { return f.fork.Load() != nil }

// forkError describes the fork, or returns nil if none is known.
func (f *finality) forkError() error {
	fork := f.fork.Load()
	if fork == nil {
		return nil
	}
	return fmt.Errorf("the committee has two histories, and accepts nothing more: %s ran from an old copy, such as a restored disk image, "+
		"and cosigned both. The original history is on %s. Pay nothing out, %s",
		phrase.List(fork.Restored, "and"), cmp.Or(phrase.List(fork.Keepers, "and"), "a node that was not restored"), forkAdvice)
}

// A contradiction is a leader whose log is of another history. If that history has made nothing final, no proof exists.
type contradiction struct {
	peer        string
	tick        int64 // the last one that this node had applied
	description error // nil until the final checkpoints are compared
}

// contradiction returns the present one, or an empty one. It ends when this node applies a tick again.
func (n *Node) contradiction() contradiction {
	if c := n.contradicted.Load(); c != nil && c.tick == n.lastTick.Load() {
		return *c
	}
	return contradiction{}
}

// contradictedBy also stops following the leader, which would otherwise keep its seat and serve reads of its history.
func (n *Node) contradictedBy(leader string) {
	n.guard.Distrust(leader, unreachableFor*n.config.timeScale())
	if n.contradiction().peer != leader {
		n.contradicted.Store(&contradiction{peer: leader, tick: n.lastTick.Load()})
	}
}

// describeContradiction follows a comparison with a peer that has found no fork, so the larger checkpoint includes the other.
func (n *Node) describeContradiction(peer string, note []byte) {
	c := n.contradiction()
	if c.peer != peer {
		return
	}
	keeper, final := n.self.Name, n.finality.published.Newest()
	theirs, err := n.finality.verifyNote(note)
	if err != nil { // a peer before v1.3.0 sends none
		keeper = "the one of them that did not run with that copy"
	} else if theirs.Size > final.Size {
		keeper, final = peer, theirs
	}
	others := slices.DeleteFunc(slices.Clone(final.Cosigners), func(name string) bool { return name == peer || name == n.self.Name })
	c.description = fmt.Errorf("the committee has two histories: the logs of %s and %s differ, so %s ran from an old copy, such as a restored disk image. "+
		"The original history is on %s. Pay nothing out, %s", n.self.Name, peer, cmp.Or(phrase.List(others, "or"), "a node"), keeper, forkAdvice)
	n.contradicted.Store(&c)
}

// haltAtFork waits for a fork, stores its proof, and stops Raft, which would mix the two logs. A restored node then
// passes the proof on and ends. The others keep running, so that people can read the cause.
func (n *Node) haltAtFork(ctx context.Context) {
	f := n.finality
	if !f.forked.until(ctx, f.hasForked) {
		return
	}
	n.config.Logger.Error("this node no longer takes part", "error", f.forkError())
	if err := writeStamped(n.dir.fork(), f.fork.Load().Proof); err != nil {
		n.fail(err)
	}
	run := n.consensus.current.Load()
	run.stop()
	stopped := spawn(run.raft.Shutdown().Error) // it may wait for a peer until the port closes
	defer func() { n.config.Logger.Debug("Raft has stopped", "error", <-stopped) }()
	if slices.Contains(f.fork.Load().Restored, n.self.Name) {
		callAll(ctx, n.members.peers(), n.members.faulty(), n.requestSigned)
		n.fail(f.forkError())
		return
	}
	offer(n.replayWanted, struct{}{})
	n.members.runPerPeer(ctx, func(ctx context.Context, peer string) { n.awaitSigned(ctx, peer) })
}
