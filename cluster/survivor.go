package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/cluster/policychain"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// A Survivor is a copy of the directory of a node whose committee has lost most of its disks. It is opened without
// Raft, and the node never runs again.
type Survivor struct {
	dir        dataDir // the copy
	log        *logstore.Store
	Cluster    string
	Era        string // only logs of the same era can be compared
	Term, Last uint64 // of the last entry in Raft's log. Raft elects the node with the greatest.
	Checkpoint []byte // the newest final checkpoint that the node knew, or nil
}

// OpenSurvivor copies Raft's log from the directory of a stopped node to an empty one, and opens it.
func OpenSurvivor(dir, into string) (*Survivor, error) {
	from, to := dataDir(dir), dataDir(into)
	own, err := from.readOwner()
	if err != nil {
		return nil, err
	}
	s := &Survivor{dir: to, Cluster: own.Cluster, Era: own.Era}
	if s.Checkpoint, err = limited.ReadSmall(from.checkpoint()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the checkpoint of the node in %s: %w", dir, err)
	}
	if err := os.CopyFS(to.raft(), os.DirFS(from.raft())); err != nil {
		return nil, fmt.Errorf("copy Raft's log from %s: %w", dir, err)
	}
	if err := copyIfPresent(from.start(), to.start()); err != nil {
		return nil, fmt.Errorf("copy the first state of the era from %s: %w", dir, err)
	}
	if s.log, err = logstore.Open(logstore.Config{Path: to.raftLog(), OnFailure: func(error) {}}); err != nil {
		return nil, err
	}
	if err := s.findEnd(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func copyIfPresent(from, to string) error {
	source, err := os.Open(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	target, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}

// findEnd reads the end of the log, which is that of the newest snapshot if the log is empty.
func (s *Survivor) findEnd() error {
	var err error
	if s.Last, err = s.log.LastIndex(); err != nil {
		return err
	}
	if s.Last > 0 {
		var l raft.Log
		err = s.log.GetLog(s.Last, &l)
		s.Term = l.Term
		return err
	}
	files, err := inspectSnapshotFiles(s.dir.raft())
	if err != nil {
		return err
	}
	kept, err := files.List()
	if err == nil && len(kept) > 0 {
		s.Term, s.Last = kept[0].Term, kept[0].Index
	}
	return err
}

// EndsBefore reports whether Raft would elect the other node.
func (s *Survivor) EndsBefore(other *Survivor) bool {
	return s.Term < other.Term || s.Term == other.Term && s.Last < other.Last
}

// ElectSurvivor returns the position of the survivor that Raft would elect. That survivor has everything that was final on
// any of them, so it gets the newest checkpoint of all.
func ElectSurvivor(survivors []*Survivor) (best int) {
	var newest proof.Checkpoint
	var note []byte
	for i, s := range survivors {
		if survivors[best].EndsBefore(s) {
			best = i
		}
		if cp, err := proof.ReadCheckpoint(s.Checkpoint); err == nil && cp.Size > newest.Size {
			newest, note = cp, s.Checkpoint
		}
	}
	survivors[best].Checkpoint = note
	return best
}

// Close closes the log.
func (s *Survivor) Close() error { return s.log.Close() }

var errCatchingUp = errors.New("the journal of this node is incomplete, because it was catching up: use another node, or a backup")

// Replay applies the newest snapshot and the whole log, committed or not, as Raft would if this node were elected.
// from is the node's directory. The copy gets its journal, with all leaves at the end.
func (s *Survivor) Replay(from string, g *genesis.Signed, progress func(done, total uint64)) (*fsm.View, error) {
	if err := os.CopyFS(s.dir.journal(), os.DirFS(dataDir(from).journal())); err != nil {
		return nil, fmt.Errorf("copy the journal from %s: %w", from, err)
	}
	j, err := journal.OpenForNode(s.dir.journal(), journal.NodeOptions{})
	if err != nil {
		return nil, explainDamage(from, err)
	}
	if err := verifyLeaves(j, progress); err != nil {
		return nil, errors.Join(explainDamage(from, err), j.Close())
	}
	view, err := s.replay(j, g, progress)
	if err == nil {
		err = j.Sync()
	}
	if err == nil {
		err = opensStrictly(s.dir.journal())
	}
	return view, errors.Join(explainDamage(from, err), j.Close())
}

// opensStrictly returns the error with which the readers of a start would refuse its journal, as for a lost segment of outcomes.
func opensStrictly(dir string) error {
	j, err := journal.OpenReadOnly(dir)
	if err != nil {
		return err
	}
	return j.Close()
}

// verifyLeaves proves all leaves of the copy and corrects its hashes, since the replay reads only those after the snapshot.
// The new nodes compute outcomes and index again, so it ignores the outcomes, and drops corrupt runs.
func verifyLeaves(j *journal.Journal, progress func(done, total uint64)) error {
	var runs []journal.Part
	for p, more := j.PartAfter(journal.Part{}); more; p, more = j.PartAfter(p) {
		switch p.Kind {
		case journal.PartIndex:
			if j.Check(p) != nil {
				runs = append(runs, p)
			}
		case journal.PartLeaves:
			if err := j.Check(p); err != nil {
				return err
			}
			progress(min((p.Number+1)*j.SegmentRecords(), j.Size()), j.Size())
		case journal.PartOutcomes:
		}
	}
	return j.DropRuns(runs)
}

// explainDamage replaces the advice of a corrupt journal, which is for a committee that still works.
func explainDamage(node string, err error) error {
	damaged, ok := errors.AsType[*journal.DamagedError](err)
	if !ok {
		return err
	}
	advice := "use another node, or a backup"
	if filepath.Ext(damaged.File) == ".sealed" { // all nodes have the same
		source := "another node"
		if filepath.Dir(damaged.File) == string(journal.PartLeaves) {
			source += " or of a backup"
		}
		advice = "replace that file with the one of " + source + ", which loses nothing; otherwise " + advice
	}
	return fmt.Errorf("the journal of this node is corrupt (%s: %s): %s", filepath.Join(dataDir(node).journal(), damaged.File), damaged.Problem, advice)
}

func (s *Survivor) replay(j *journal.Journal, g *genesis.Signed, progress func(done, total uint64)) (*fsm.View, error) {
	host := &survivorHost{}
	r, err := newReplica(g, j, newDiskWatch(string(s.dir), defaultDiskTimeout), newVerifier(), host)
	if err != nil {
		return nil, err
	}
	defer r.digests.wait()
	store, err := s.openSnapshots(r)
	if err != nil {
		return nil, err
	}
	err = store.replay(func(index, last uint64) error {
		progress(index, last)
		return host.failure
	})
	if err != nil {
		return nil, err
	}
	if !r.journalComplete() {
		return nil, errCatchingUp
	}
	return r.view.Load(), nil
}

// Rerun replays the node, and then applies its whole journal again. It calls keep for each result.
func (s *Survivor) Rerun(ctx context.Context, from string, g *genesis.Signed, progress func(done, total uint64), keep func(*fsm.Result) error) error {
	if _, err := s.Replay(from, g, progress); err != nil {
		return err
	}
	_, _, err := Start{Journal: s.dir.journal(), Checkpoint: s.Checkpoint}.Rerun(ctx, g, progress, keep)
	return err
}

// Start proves the state that Replay has returned. The copy's journal must still be in its place.
func (s *Survivor) Start(view *fsm.View, logKey ed25519.PrivateKey) (Start, error) {
	j, err := journal.OpenReadOnly(s.dir.journal())
	if err != nil {
		return Start{}, err
	}
	defer func() { _ = j.Close() }()
	prover := &policychain.Prover{View: view, Journal: j, Leaf: j.Leaf, LogKey: logKey}
	note, err := s.lastNote(prover, j)
	if err != nil {
		return Start{}, fmt.Errorf("find the last checkpoint of the old nodes: %w", err)
	}
	last, err := proof.ReadCheckpoint(note)
	if err != nil {
		return Start{}, err
	}
	steps, err := prover.Prove(last, note)
	return Start{Journal: s.dir.journal(), Checkpoint: note, Chain: proof.FormatChain(steps)}, err
}

// lastNote returns the checkpoint with which the era ends. An era's file can name only a cut that the state still
// contains. Checkpoints reach a node apart from Raft's log, so the published one may be much older, or missing. The
// newest final cut in the log takes its place then.
func (s *Survivor) lastNote(p *policychain.Prover, j *journal.Journal) ([]byte, error) {
	final := p.View.Final()
	if s.Checkpoint == nil && final.Size == 0 {
		return nil, errors.New("none of them knows a final checkpoint, so there is nothing that new nodes could continue: found a new cluster")
	}
	if s.Checkpoint == nil {
		return p.FinalNote()
	}
	cp, err := proof.ReadCheckpoint(s.Checkpoint)
	if err != nil {
		return nil, err
	}
	if root, err := j.Root(cp.Size); err != nil || root != cp.Root {
		return nil, errors.Join(fmt.Errorf("the log lacks the %d leaves that were final on one of these nodes", cp.Size), err)
	}
	for cut, ok := p.View.Cut(), true; ok && cut.Size >= final.Size; cut, ok = p.View.CutNumbered(cut.Number - 1) {
		if cut.Size == cp.Size {
			return s.Checkpoint, nil
		}
	}
	return p.FinalNote()
}

// openSnapshots fits the log to the newest snapshot. Without one, it installs the first state of the era.
func (s *Survivor) openSnapshots(r *replica) (*snapshotStore, error) {
	files, err := inspectSnapshotFiles(s.dir.raft())
	if err != nil {
		return nil, err
	}
	store := newSnapshotStore(files, &guardedLog{recentLog: &recentLog{LogStore: s.log}}, r, nil)
	if err := store.fitLog(); err != nil {
		return nil, err
	}
	kept, err := store.List()
	if err != nil || len(kept) > 0 {
		return store, err
	}
	return store, s.dir.restoreStart(r)
}

// A survivorHost stands in for the node around a replica.
type survivorHost struct{ failure error }

var _ replicaHost = (*survivorHost)(nil)

func (h *survivorHost) fail(err error)                         { h.failure = cmp.Or(h.failure, err) }
func (*survivorHost) entryApplied(*appliedEntry)               {}
func (*survivorHost) ledgerAudited(error)                      {} // the audit of the new nodes checks the ledger
func (*survivorHost) membersChanged(*fsm.View) error           { return nil }
func (*survivorHost) stateReplaced(*fsm.View) error            { return nil }
func (*survivorHost) newestCheckpoint() cosign.FinalCheckpoint { return cosign.FinalCheckpoint{} }
func (*survivorHost) lastSigned() proof.Checkpoint             { return proof.Checkpoint{} }
func (*survivorHost) checkPlace(place) error                   { return nil }

var errNoPeers = errors.New("the committee does not run")

func (*survivorHost) proveBase(snapshot.Base, cosign.FinalCheckpoint) (chain, evidence []byte, err error) {
	return nil, nil, errNoPeers
}

func (*survivorHost) fetchProof(uint64, uint64, func(tlog.TreeProof) error) error { return errNoPeers }
