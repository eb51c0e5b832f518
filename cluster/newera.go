package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/policychain"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// The first node of an era does not begin with the genesis, but with the state in the file start.state. It has the form of
// a snapshot, and its tail is in the journal. Raft itself begins as in a new cluster: with an empty log, and with the
// configuration of the new nodes as its first entry. So no node of an era depends on another one for its state.

// A Start is the journal with which an era begins, as the directory of a journal with its checkpoint.
type Start struct {
	Journal    string // directory; it is only read
	Checkpoint []byte
	Chain      []byte // policy chain up to the checkpoint
}

// Rerun applies a start again, and compares every leaf. It calls keep for each result, and returns the state at the end.
func (s Start) Rerun(ctx context.Context, g *genesis.Signed, progress func(done, total uint64), keep func(*fsm.Result) error) (*fsm.Machine, audit.Report, error) {
	var machine *fsm.Machine
	report, err := audit.Run(ctx, audit.Config{
		Genesis: g, Dir: s.Journal, Checkpoint: s.Checkpoint, Progress: progress,
		OnApplied: func(m *fsm.Machine, r *fsm.Result) error {
			machine = m
			return keep(r)
		},
	})
	switch {
	case err != nil:
		return nil, report, err
	case report.FirstMismatch != nil:
		return nil, report, fmt.Errorf("the start of the era is not what its commands lead to: %s", report.FirstMismatch)
	case machine == nil:
		return nil, report, errors.New("the start of the era is empty")
	}
	return machine, report, nil
}

// BeginEra makes the data of a node that is new in an era. It applies everything before the era again, so the node takes
// nobody's word for the state. An interrupted call begins anew. If the node has its data already, nothing happens.
func BeginEra(ctx context.Context, dir string, node genesis.Node, founding *genesis.Signed, e *genesis.SignedEra, s Start, progress func(done, total uint64)) error {
	d := dataDir(dir)
	if err := CheckVersions(dir); err != nil || Begun(dir) {
		return err
	}
	if err := d.clearForEra(); err != nil {
		return err
	}
	checked, err := s.checkIntoJournal(ctx, founding.InEra(e), []byte(e.Checkpoint), d.journal(), progress)
	if err != nil {
		return err
	}
	began, err := checked.Machine.BeginEra(e)
	if err != nil {
		return err
	}
	return d.enterEra(node, checked, began, e)
}

// BeginEra is the function [BeginEra] without a replay: it uses the result of [CheckStore.PrepareNode]. After
// [ErrNotChecked] or an [*UnusableCheckError], call that function.
func (c CheckStore) BeginEra(node genesis.Node, founding *genesis.Signed, e *genesis.SignedEra, s Start) error {
	d := dataDir(c.Dir)
	if err := CheckVersions(c.Dir); err != nil || Begun(c.Dir) {
		return err
	}
	checked, err := c.ReadPrepared(founding.InEra(e), s)
	if err != nil {
		return err
	}
	// This step comes before any file changes, so that a wrong era does not cost the result.
	began, err := checked.Machine.BeginEra(e)
	if err != nil {
		return err
	}
	if last, err := proof.ReadCheckpoint([]byte(e.Checkpoint)); err != nil || last != checked.final {
		return c.unusable(errors.New("the era names another checkpoint than the start"))
	}
	if err := d.clearForEra(); err != nil {
		return err
	}
	if err := durable.Move(c.journal(), d.journal()); err != nil {
		return c.unusable(err)
	}
	return d.enterEra(node, checked, began, e)
}

// clearForEra marks a directory whose era is beginning, and removes the files of an interrupted attempt.
func (d dataDir) clearForEra() error {
	// The mark shows that the files of an interrupted call may be replaced.
	if _, err := os.Stat(d.beginning()); errors.Is(err, fs.ErrNotExist) {
		if err := d.checkUnused(); err != nil {
			return err
		}
		if err := os.MkdirAll(string(d), 0o700); err != nil {
			return fmt.Errorf("create the data directory: %w", err)
		}
		if err := durable.Replace(d.beginning(), nil, durable.Private); err != nil {
			return err
		}
	}
	for _, path := range []string{d.journal(), d.raft(), d.signed()} {
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("begin the data of a new era again: %w", err)
		}
	}
	return nil
}

// Begun reports whether a directory has the data of a node.
func Begun(dir string) bool {
	_, err := os.Stat(dataDir(dir).identity())
	return !errors.Is(err, fs.ErrNotExist)
}

// enterEra completes a directory whose journal has the start. began is the result of the era's file.
func (d dataDir) enterEra(node genesis.Node, checked *CheckedStart, began *fsm.Result, e *genesis.SignedEra) error {
	j, err := journal.Open(d.journal())
	if err != nil {
		return err
	}
	view := checked.Machine.View()
	err = writeResult(j, began)
	if err == nil {
		err = j.Sync()
	}
	if err == nil {
		err = d.writeStart(j, view, checked.base, checked.final, []byte(e.Checkpoint))
	}
	if err := errors.Join(err, j.Close()); err != nil {
		return err
	}
	_ = os.RemoveAll(d.checkedStart()) // another user may own it, and a node that has begun never reads it
	g := view.Genesis()
	if err := d.write(owner{Cluster: g.ClusterID(), Era: g.Era(), Node: node.Name}, g.Origin()); err != nil {
		return err
	}
	return os.Remove(d.beginning())
}

// writeStart writes the first state of an era.
func (d dataDir) writeStart(j *journal.Journal, view *fsm.View, base snapshot.Base, last proof.Checkpoint, note []byte) error {
	prover := &policychain.Prover{View: view, Journal: j, Leaf: j.Leaf}
	steps, err := prover.Prove(last, note)
	if err != nil {
		return fmt.Errorf("write the first state of the era: %w", err)
	}
	evidence := note
	if base.Leaf != 0 {
		if evidence, err = prover.ProveLeaf(base.Leaf, last.Size, note); err != nil {
			return fmt.Errorf("write the first state of the era: %w", err)
		}
	}
	f, err := os.OpenFile(d.start(), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return fmt.Errorf("write the first state of the era: %w", err)
	}
	out := bufio.NewWriter(f)
	err = writeWithTailReference(out, &snapshot.Snapshot{Base: base, State: view, Chain: proof.FormatChain(steps), Evidence: evidence}, (*snapshot.Snapshot).WriteBase)
	if err == nil {
		err = out.Flush()
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// checkBegun refuses a node of a later era that has no data. It would begin with the genesis. A joining node gets its state
// from the others.
func (d dataDir) checkBegun(g *genesis.Signed, joins bool) error {
	if len(g.Eras()) > 0 && !joins && !Begun(string(d)) {
		return fmt.Errorf("%s has no data yet, and its era continues a journal: start the node once with the recovery and its start "+
			"(tallyvault serve --dir DIR --recovery FILE --recovery-start DIR)", d)
	}
	return nil
}

// restoreStart installs the first state of the era. In the first era there is no such file, and the state is that of the
// genesis.
func (d dataDir) restoreStart(r *replica) error {
	f, err := os.Open(d.start())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the first state of the era: %w", err)
	}
	defer func() { _ = f.Close() }()
	reference, err := readTailReference(f)
	if err != nil || reference == nil {
		return &DamagedSnapshotError{d.start(), errors.Join(errors.New("it does not refer to the journal"), err)}
	}
	leaves := &leafReader{journal: r.journal, next: reference.from, end: reference.to}
	if err := r.Restore(io.NopCloser(io.MultiReader(io.LimitReader(f, reference.base), leaves))); err != nil {
		return &DamagedSnapshotError{d.start(), err}
	}
	return nil
}

// restoreStart gives a node that has no snapshot yet the first state of its era.
func (n *Node) restoreStart() error {
	files, err := inspectSnapshotFiles(n.dir.raft())
	if err != nil {
		return err
	}
	kept, err := files.List()
	if err != nil || len(kept) > 0 {
		return err
	}
	if err := n.dir.restoreStart(n.replica); err != nil {
		return err
	}
	if n.lacksStart() && n.config.Join == nil {
		return &DamagedSnapshotError{n.dir.start(), errors.New("it is missing, and the node has no later snapshot")}
	}
	return nil
}
