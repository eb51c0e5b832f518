package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/internal/statedir"
)

// Names in the directory of a backup. A node's directory has the same names for its journal and checkpoint.
const (
	genesisName    = "genesis.json"
	journalName    = "journal"
	chainName      = "policy-chain"
	checkpointName = "checkpoint"
)

// batchLeaves is the number of leaves in one write.
const batchLeaves = 1 << 10

// A Source is a journal from which a backup is made.
type Source interface {
	// Checkpoint returns the newest final checkpoint, a signed note.
	Checkpoint() []byte
	// PolicyChain returns the text that proves the changes of the committee since genesis.
	PolicyChain() []byte
	// Root returns the root of the first size leaves. It agrees with the checkpoint.
	Root(size uint64) (tlog.Hash, error)
	// Leaves calls fn for the leaves [from, to) in order.
	Leaves(from, to uint64, fn func(i uint64, leaf []byte) error) error
}

// A Dir is the directory of a backup, open for writing.
type Dir struct {
	path    string
	genesis *genesis.Signed
	journal *journal.Journal
}

// A ForeignError reports a directory that is no backup of this cluster.
type ForeignError struct{ Dir, Problem string }

func (e *ForeignError) Error() string {
	return fmt.Sprintf("%s %s: choose another directory for this backup", e.Dir, e.Problem)
}

// A DamagedError reports a backup whose files are damaged. Leaves of a journal cannot be replaced.
type DamagedError struct {
	Dir string
	Err error
}

func (e *DamagedError) Error() string {
	cause := e.Err.Error()
	if j, ok := errors.AsType[*journal.DamagedError](e.Err); ok {
		cause = fmt.Sprintf("%s: %s (at %d)", filepath.Join(journalName, j.File), j.Problem, j.Index)
	}
	return fmt.Sprintf("the backup in %s is corrupt: %s; make a new one in another directory, and replace this disk if it returns wrong data", e.Dir, cause)
}

func (e *DamagedError) Unwrap() error { return e.Err }

// Open opens the directory of a backup for writing, and creates it if it is absent or empty.
func Open(dir string, g *genesis.Signed) (*Dir, error) {
	if err := Claim(dir, g); err != nil {
		return nil, err
	}
	j, err := journal.Open(filepath.Join(dir, journalName))
	if err != nil {
		return nil, explain(dir, err)
	}
	return &Dir{dir, g, j}, nil
}

// explain turns an error of the journal into one about the backup.
func explain(dir string, err error) error {
	switch _, damaged := errors.AsType[*journal.DamagedError](err); {
	case damaged:
		return &DamagedError{dir, err}
	case errors.Is(err, journal.ErrLocked):
		return fmt.Errorf("another process writes to the backup in %s: wait until it ends", dir)
	}
	return fmt.Errorf("backup in %s: %w", dir, err)
}

// Claim makes an empty directory that of a backup, or checks that it is one of this cluster.
func Claim(dir string, g *genesis.Signed) error {
	if err := claimGenesis(dir, g); err != nil {
		return err
	}
	// The stamp comes second, because a directory with any file and no genesis is no backup.
	return format.StampDir(dir, durable.Private)
}

// claimGenesis writes the genesis to an empty directory, or checks the one that is there.
func claimGenesis(dir string, g *genesis.Signed) error {
	// A node's directory has a genesis and a journal too, and this would write to its journal.
	for _, name := range []string{"node.json", "cluster.json"} {
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return &ForeignError{dir, fmt.Sprintf("is the directory of a node, because it contains %s", name)}
		}
	}
	own, err := readGenesis(dir)
	switch {
	case err == nil && own.Hash != g.Hash:
		return &ForeignError{dir, fmt.Sprintf("is a backup of the cluster %+q, genesis %s", own.Name, own.ShortHash())}
	case err == nil && !slices.ContainsFunc(g.Eras(), func(e *genesis.SignedEra) bool { return e.Previous == own.Era() }): // g adds no era to it
		return nil
	case err == nil: // an era without recovery keys is valid only with its file
		return durable.Replace(filepath.Join(dir, genesisName), g.File(), durable.Private)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := private.MkdirAll(dir); err != nil {
		return fmt.Errorf("create the backup: %w", err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("create the backup: %w", err)
	}
	for _, e := range entries {
		if e.Name() != genesisName+".tmp" && !statedir.IsIncidental(e.Name()) {
			return &ForeignError{dir, fmt.Sprintf("contains %+q and is no backup", e.Name())}
		}
	}
	return durable.Replace(filepath.Join(dir, genesisName), g.File(), durable.Private)
}

// readGenesis is the first step of every use of a backup, so it refuses one of a newer release.
func readGenesis(dir string) (*genesis.Signed, error) {
	err := format.CheckDir(dir,
		format.Files{Pattern: genesisName, Check: format.Stream(format.CheckEnvelope)},
		format.Files{Pattern: chainName, Check: format.Prefixed("tallyvault-policy-chain v", format.First)},
		format.Files{Pattern: journalName, Check: journal.CheckVersions})
	if err != nil {
		return nil, err
	}
	data, err := limited.ReadFile(filepath.Join(dir, genesisName), genesis.MaxFile)
	if err != nil {
		return nil, fmt.Errorf("read the backup's genesis: %w", err)
	}
	g, err := genesis.Parse(data)
	if err == nil {
		err = g.CheckSigned()
	}
	if err != nil {
		return nil, &DamagedError{dir, fmt.Errorf("%s: %w", genesisName, err)}
	}
	return g, nil
}

// Close closes the directory. Leaves that were not verified are gone after the next Open.
func (d *Dir) Close() error { return d.journal.Discard() }

// Saved is the result of [Dir.Save].
type Saved struct {
	Added      uint64           // leaves
	Checkpoint proof.Checkpoint // that the backup now ends with
	Cosigners  []string
}

// Save copies the leaves of a source that the backup lacks, up to the newest final checkpoint. It calls progress with
// the number of leaves in the backup and in the checkpoint. After an error, call Close and Open before the next Save.
func (d *Dir) Save(ctx context.Context, s Source, progress func(done, total uint64)) (Saved, error) {
	content, err := NewContent(d.genesis, s.PolicyChain(), s.Checkpoint())
	if err != nil {
		return Saved{}, fmt.Errorf("the checkpoint of the source: %w", err)
	}
	cp := content.Verified
	have := d.journal.Size()
	if have > cp.Size {
		return Saved{}, fmt.Errorf("the backup has %d leaves already, and the newest checkpoint of the source covers only %d: "+
			"choose a source that is up to date", have, cp.Size)
	}
	if err := d.compare(s, have); err != nil {
		return Saved{}, err
	}
	steps := NewSteps(s, have, cp.Size)
	defer steps.Close()
	for steps.More() {
		first := d.journal.Size()
		if err := d.copy(ctx, steps, func(done uint64) { progress(done, cp.Size) }); err != nil {
			return Saved{}, err
		}
		if err := d.compare(s, d.journal.Size()); err != nil {
			return Saved{}, fmt.Errorf("leaves %d to %d: %w", first, d.journal.Size(), err)
		}
		if err := d.journal.Sync(); err != nil {
			return Saved{}, explain(d.path, err)
		}
	}
	if err := content.checkChainFrom(d.journal, d.checkedLeaves(content)); err != nil {
		return Saved{}, explain(d.path, err)
	}
	if err := writeProof(d.path, content.PolicyChain, content.Checkpoint); err != nil {
		return Saved{}, err
	}
	return Saved{cp.Size - have, cp, content.Cosigners}, nil
}

// writeProof writes the files that prove the leaves. The chain comes first, since it proves older checkpoints too.
func writeProof(dir string, chain, note []byte) error {
	for _, file := range []struct {
		name string
		data []byte
	}{{chainName, chain}, {checkpointName, note}} {
		if err := durable.Replace(filepath.Join(dir, file.name), file.data, durable.Private); err != nil {
			return fmt.Errorf("save the backup: %w", err)
		}
	}
	return nil
}

// errOtherLeaves means that backup and source have another history.
var errOtherLeaves = errors.New("the leaves do not have the root that the committee has signed: " +
	"try another node; if all return the same leaves, the backup is corrupt, so make a new one in another directory")

// compare compares the first size leaves of the backup with those under the source's checkpoint.
func (d *Dir) compare(s Source, size uint64) error {
	want, err := s.Root(size)
	if err != nil {
		return fmt.Errorf("read the root of %d leaves: %w", size, err)
	}
	got, err := d.journal.Root(size)
	if err != nil {
		return explain(d.path, err)
	}
	if got != want {
		return errOtherLeaves
	}
	return nil
}

// copy appends the leaves of the next step.
func (d *Dir) copy(ctx context.Context, steps *Steps, progress func(done uint64)) error {
	var leaves [][]byte
	var hashes []tlog.Hash
	write := func() error {
		if err := ctx.Err(); err != nil || len(leaves) == 0 {
			return err
		}
		if err := d.journal.Append(d.journal.Size(), leaves, hashes); err != nil {
			return explain(d.path, err)
		}
		leaves, hashes = leaves[:0], hashes[:0]
		progress(d.journal.Size())
		return nil
	}
	err := steps.Next(func(_ uint64, leaf []byte) error {
		leaves, hashes = append(leaves, leaf), append(hashes, tlog.RecordHash(leaf))
		if len(leaves) < batchLeaves {
			return nil
		}
		return write()
	})
	if err != nil {
		return err
	}
	return write()
}

// verifyNote verifies a checkpoint from genesis on.
func verifyNote(g *genesis.Signed, chain, note []byte) (proof.Checkpoint, []string, error) {
	history, err := verifyChain(g, chain)
	if err != nil {
		return proof.Checkpoint{}, nil, err
	}
	return history.VerifyCheckpoint(note)
}
