package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/private"
)

// Every step of a recovery needs the state at the end of the start, and no operator takes another one's word for it. So each
// machine replays the start once, and keeps the result in a [CheckStore]. A new node also keeps the journal that the replay wrote.

// A CheckedStart is the result of a replay of a start.
type CheckedStart struct {
	Machine *fsm.Machine // in the state at the end of the start
	FinalAt int64        // the committee's time at the start's checkpoint

	final   proof.Checkpoint  // the checkpoint under which base is proven
	base    snapshot.Base     // the first state of an era begins with it; only a node keeps it
	journal [sha256.Size]byte // digest of the files of the kept journal, or zero
}

// Check replays a start, and stores nothing.
func (s Start) Check(ctx context.Context, g *genesis.Signed, progress func(done, total uint64)) (*CheckedStart, error) {
	return s.check(ctx, g, s.Checkpoint, progress, func(*fsm.Result) error { return nil })
}

// check replays a start, and calls keep for each result. note is the last checkpoint of the era.
func (s Start) check(ctx context.Context, g *genesis.Signed, note []byte, progress func(done, total uint64), keep func(*fsm.Result) error) (*CheckedStart, error) {
	final, err := proof.ReadCheckpoint(note)
	if err != nil {
		return nil, err
	}
	checked := &CheckedStart{final: final}
	var bases snapshotBases
	if bases.proven, err = snapshot.GenesisBase(g); err != nil {
		return nil, err
	}
	checked.Machine, _, err = s.Rerun(ctx, g, progress, func(r *fsm.Result) error {
		if r.FirstLeaf < final.Size {
			checked.FinalAt = max(checked.FinalAt, r.Now)
		}
		bases.observe(r)
		bases.promote(final.Size)
		return keep(r)
	})
	if err != nil {
		return nil, err
	}
	checked.base = bases.proven
	return checked, nil
}

// checkIntoJournal is check, and writes the results to a new journal in dir.
func (s Start) checkIntoJournal(ctx context.Context, g *genesis.Signed, note []byte, dir string, progress func(done, total uint64)) (*CheckedStart, error) {
	j, err := journal.Open(dir)
	if err != nil {
		return nil, err
	}
	checked, err := s.check(ctx, g, note, progress, func(r *fsm.Result) error { return writeResult(j, r) })
	if err == nil {
		err = j.Sync()
	}
	return checked, errors.Join(err, j.Close())
}

// PrepareNode replays a start, and keeps the state and the journal for [CheckStore.BeginEra]. The store must be the directory
// of a node that has never run. An earlier result is replaced.
func (c CheckStore) PrepareNode(ctx context.Context, g *genesis.Signed, s Start, progress func(done, total uint64)) (*CheckedStart, error) {
	if Begun(c.Dir) {
		return nil, fmt.Errorf("%s is the directory of a node that has run: a new era needs new nodes (tallyvault node init)", c.Dir)
	}
	if err := os.RemoveAll(c.Path()); err != nil {
		return nil, fmt.Errorf("remove the earlier check of a start: %w", err)
	}
	if err := private.MkdirAll(c.Path()); err != nil {
		return nil, err
	}
	// The name is unique, so that two runs at the same time cannot mix their files.
	draft, err := os.MkdirTemp(c.Path(), "journal-*"+durable.TempSuffix)
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(draft) }()
	checked, err := s.checkIntoJournal(ctx, g, s.Checkpoint, draft, progress)
	if err != nil {
		return nil, err
	}
	if checked.journal, err = digestFiles(draft); err != nil {
		return nil, err
	}
	if err := durable.Rename(draft, c.journal()); err != nil {
		return nil, err
	}
	return checked, c.write(g, s, checked)
}

// ReadPrepared is [CheckStore.Read] for the result of [CheckStore.PrepareNode]. It also compares every byte of the journal.
func (c CheckStore) ReadPrepared(g *genesis.Signed, s Start) (*CheckedStart, error) {
	checked, err := c.Read(g, s)
	if err != nil {
		return nil, err
	}
	digest, err := digestFiles(c.journal())
	if err != nil {
		return nil, c.unusable(fmt.Errorf("its journal cannot be read: %w", err))
	}
	if digest != checked.journal {
		return nil, c.unusable(errors.New("its journal has changed"))
	}
	return checked, nil
}

// digestFiles returns a hash over the names and contents of all files below a directory. It covers the outcomes and the
// index too, which the root of a journal does not.
func digestFiles(dir string) ([sha256.Size]byte, error) {
	all := sha256.New()
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		f, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		content := sha256.New()
		if _, err := io.Copy(content, f); err != nil {
			return err
		}
		_, err = fmt.Fprintf(all, "%x %q\n", content.Sum(nil), name)
		return err
	})
	return [sha256.Size]byte(all.Sum(nil)), err
}
