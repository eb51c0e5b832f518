package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// ErrNotWitnessed reports that a leaf is final, but its receipt needs cosignatures of outside witnesses.
var ErrNotWitnessed = errors.New("final, but too few outside witnesses have cosigned a checkpoint that includes it")

const (
	// recheckWitnesses is the interval at which an idle node reads the list of witnesses.
	recheckWitnesses = 5 * time.Second
	// reportEvery is the least time between two reports of one peer.
	reportEvery = 100 * time.Millisecond
)

func (n *Node) openWitnessing() (err error) {
	n.witnessing, err = witness.OpenCollector(witness.CollectorConfig{
		Path: n.dir.witnessed(), Client: witness.NewHTTPClient(), Clock: n.config.Clock, Log: n.config.Logger, Storage: n.storage, Final: n.finality.published,
		Named: func() proof.Outside { return n.View().Witnessing().Outside }, ProveTree: n.journal.ProveTree,
		Recheck: recheckWitnesses * n.config.timeScale(), Every: n.config.WitnessEvery,
		Place: func() int {
			return len(slices.DeleteFunc(n.members.peers(), func(peer string) bool { return peer > n.Name() }))
		},
	})
	return err
}

// followWitnessing takes the cosignatures that a peer has, while the committee names witnesses.
func (n *Node) followWitnessing(ctx context.Context, peer string) {
	for number := uint64(0); ctx.Err() == nil; {
		published, wait := n.finality.published.Changed(), reportEvery
		if len(n.View().Witnessing().Witnesses) == 0 {
			select {
			case <-ctx.Done():
			case <-published:
			case <-time.After(recheckWitnesses * n.config.timeScale()):
			}
			continue
		}
		asking, cancel := context.WithTimeout(ctx, maxPoll+statusTimeout)
		report, err := n.calls.witnessed(asking, peer, number)
		if number = report.Number; err == nil {
			n.witnessing.Learn(report, peer < n.Name(), func(note []byte) (cosign.FinalCheckpoint, error) { return n.finalIn(asking, note) })
		} else {
			wait = time.Second // it is down, or of a release in which every node asks
		}
		cancel()
		pause(ctx, wait)
	}
}

// finalIn returns the committee's part of a peer's note, once its checkpoint is final in this node's journal.
func (n *Node) finalIn(ctx context.Context, note []byte) (final cosign.FinalCheckpoint, err error) {
	if final.Checkpoint, err = proof.ReadCheckpoint(note); err != nil {
		return final, err
	}
	if err := n.WaitFinal(ctx, final.Size); err != nil {
		return final, err
	}
	if root, err := n.journal.Root(final.Size); err != nil || root != final.Root {
		return final, errors.Join(errors.New("the checkpoint is not in this node's journal"), err)
	}
	_, final.Note, err = n.members.policyAt(final.Size).File().VerifiedNote(note)
	return final, err
}

func (n *Node) serveWitnessed(w http.ResponseWriter, r *http.Request) error {
	after, err := strconv.ParseUint(r.FormValue("after"), 10, 64)
	if err != nil {
		return fmt.Errorf("after: %w", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), maxPoll)
	defer cancel()
	return writeJSON(w, n.witnessing.Report(ctx, after))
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
		if !n.replica.journalComplete() { // it publishes nothing, although the others do
			return Published{}, fmt.Errorf("%w, so it finds the leaves %w", ErrIncomplete, ErrNotFinal)
		}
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
