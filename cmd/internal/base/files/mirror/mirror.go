// Package mirror writes a static copy of a journal in the layout of c2sp.org/tlog-tiles:
//
//	checkpoint          the signed note; it is written last, so that readers never miss a tile
//	policy              the policy that verifies it
//	policy-chain.json   the proof that its committee follows from the genesis
//	tallyvault-format.json  the version of the directory
//	tile/L/N[.p/W]      hashes
//	tile/entries/N      the leaves themselves, only in a private mirror
//
// Each tile is verified against the checkpoint before it is written. A later run refuses a checkpoint that does not
// continue the one in the directory. It verifies all stored tiles again, and fetches those that are new, damaged or
// missing. Of the others it fetches only the few at the right end of the tree.
package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
)

// The files that prove the tiles.
const (
	chainName      = "policy-chain.json"
	policyName     = "policy"
	checkpointName = "checkpoint"
)

// A Source serves the tiles of a journal. Nothing that it returns is believed.
type Source interface {
	// Tile returns a tile of hashes, or an entry bundle if its level is -1. Several calls run at the same time.
	Tile(t tlog.Tile) ([]byte, error)
	// Root returns the root of the first leaves, proven by the checkpoint.
	Root(size uint64) (tlog.Hash, error)
}

// A Mirror is one run that brings a directory up to a checkpoint.
type Mirror struct {
	Dir     string
	Entries bool // the mirror has the leaves, and only its owner can read it
	Source  Source
	// Checkpoint is the content of Note, which the caller has verified.
	Checkpoint          proof.Checkpoint
	Note, Policy, Chain []byte
	Progress            func(done, total uint64) // in leaves
	// PolicyFor verifies a note with a chain, and returns the policy of its committee.
	PolicyFor func(note, chain []byte) ([]byte, error)
}

// ErrOtherHistory reports a checkpoint that does not continue the one in the directory.
var ErrOtherHistory = errors.New("the journal does not continue the checkpoint in the mirror")

// Written is the result of [Mirror.Write].
type Written struct {
	Before   uint64   // leaves that the mirror had
	Repaired []string // files that were damaged or missing, and are right again; also set after an error
}

// Write updates the directory.
func (m *Mirror) Write(ctx context.Context) (Written, error) {
	old, err := m.open()
	if err != nil {
		return Written{}, err
	}
	if err := m.checkContinues(old); err != nil {
		return Written{}, err
	}
	if err := m.create(); err != nil {
		return Written{}, err
	}
	if err := format.StampDir(m.Dir, m.mode()&^0o111); err != nil {
		return Written{}, err
	}
	u := &update{Mirror: m, old: old.Size}
	err = u.run(ctx)
	if err != nil {
		return Written{old.Size, u.repaired}, err
	}
	damaged := m.damagedProof(old)
	if err := m.writeProof(); err != nil {
		return Written{old.Size, u.repaired}, err
	}
	return Written{old.Size, append(u.repaired, damaged...)}, u.removeObsolete()
}

// damagedProof returns the files beside the tiles that are damaged or missing. Those of an earlier run fit each other.
func (m *Mirror) damagedProof(old proof.Checkpoint) (names []string) {
	if old.Origin != m.Checkpoint.Origin {
		return nil // there was no complete run, or it was in another era
	}
	// A file that cannot be read counts as empty.
	note, _ := limited.ReadSmall(m.path(checkpointName))
	chain, _ := limited.ReadFile(m.path(chainName), limited.MaxChain)
	policy, _ := limited.ReadSmall(m.path(policyName))
	want, err := m.PolicyFor(note, chain)
	if err != nil {
		if want, err = m.PolicyFor(note, m.Chain); err == nil {
			names = append(names, chainName)
		} else {
			names = append(names, checkpointName)
		}
	}
	// An interrupted run may have written the new policy already.
	if !bytes.Equal(policy, m.Policy) && !isPolicyOf(want, policy) {
		names = append(names, policyName)
	}
	return names
}

// isPolicyOf reports whether a policy is that of a committee, perhaps with outside witnesses. No chain proves those,
// and they may have changed since the last run.
func isPolicyOf(committee, policy []byte) bool {
	file, err := proof.ParsePolicy(policy)
	own, found := file.Committee()
	if err == nil && found && len(file.Witnesses) > len(own.Witnesses) {
		policy = own.Format()
	}
	return bytes.Equal(policy, committee)
}

// checkContinues refuses a journal that does not begin with the leaves of an older checkpoint.
func (m *Mirror) checkContinues(old proof.Checkpoint) error {
	switch {
	case old.Size == 0:
		return nil
	case old.Size > m.Checkpoint.Size && old.Origin != m.Checkpoint.Origin:
		return ErrOtherHistory
	case old.Size > m.Checkpoint.Size:
		return fmt.Errorf("the mirror has %d leaves, and the node only %d: try again later, or with another node", old.Size, m.Checkpoint.Size)
	}
	root, err := m.Source.Root(old.Size)
	if err == nil && root != old.Root {
		return ErrOtherHistory
	}
	return err
}

func (m *Mirror) writeProof() error {
	for _, file := range []struct {
		name    string
		content []byte
	}{{chainName, m.Chain}, {policyName, m.Policy}, {checkpointName, m.Note}} {
		if err := m.write(file.name, file.content); err != nil {
			return err
		}
	}
	return nil
}

// open checks that the directory is new or a mirror of the same kind, and returns its checkpoint.
func (m *Mirror) open() (proof.Checkpoint, error) {
	if err := format.CheckDir(m.Dir); err != nil {
		return proof.Checkpoint{}, err
	}
	files, err := os.ReadDir(m.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return proof.Checkpoint{}, err
	}
	if len(files) == 0 {
		return proof.Checkpoint{}, nil
	}
	isPrivate, err := m.isPrivate(files)
	switch {
	case err != nil:
		return proof.Checkpoint{}, err
	case isPrivate && !m.Entries:
		return proof.Checkpoint{}, fmt.Errorf("%s is a private mirror with entries: pass --entries, or name another directory", m.Dir)
	case !isPrivate && m.Entries:
		return proof.Checkpoint{}, fmt.Errorf("%s is a public mirror, which a web server may show: name another directory for the entries. "+
			"If it is a private one that has lost tile/entries, create that directory again", m.Dir)
	}
	note, err := limited.ReadSmall(m.path(checkpointName))
	if errors.Is(err, fs.ErrNotExist) {
		return proof.Checkpoint{}, nil // the first run was interrupted
	}
	if err != nil {
		return proof.Checkpoint{}, err
	}
	old, err := proof.ReadCheckpoint(note)
	if err != nil {
		return old, fmt.Errorf("%s is corrupt: %w; remove this file, and the next run checks all tiles and writes it again", m.path(checkpointName), err)
	}
	return old, nil
}

// isPrivate returns the kind of the mirror in a directory with these files.
func (m *Mirror) isPrivate(files []fs.DirEntry) (bool, error) {
	has := func(name string) bool {
		return slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == name })
	}
	if has("tile") {
		_, err := os.Stat(m.path("tile/entries"))
		return err == nil, nil
	}
	if !has(chainName) || !has(checkpointName) {
		return false, fmt.Errorf("%s has other files and is no mirror: name a new or empty directory", m.Dir)
	}
	// The kind is lost with the tiles. Entries may go only into a directory that nobody else can read.
	others, err := private.OthersAt(m.Dir)
	if err != nil {
		return false, err
	}
	return m.Entries && !others.Use && !others.Unknown, nil
}

// create makes the directory of the tiles, if there is none. It shows the kind of the mirror.
func (m *Mirror) create() error {
	if _, err := os.Stat(m.path("tile")); err == nil {
		return nil
	}
	if !m.Entries {
		return os.MkdirAll(m.path("tile"), m.mode())
	}
	if err := private.MkdirAll(m.path("tile/entries")); err != nil {
		return err
	}
	return private.RestrictDir(m.Dir)
}

// mode returns the permissions of directories.
func (m *Mirror) mode() fs.FileMode {
	if m.Entries {
		return 0o700
	}
	return 0o755
}

func (m *Mirror) path(name string) string { return filepath.Join(m.Dir, filepath.FromSlash(name)) }

func (m *Mirror) write(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(m.path(name)), m.mode()); err != nil {
		return err
	}
	return smallfile.Replace(m.path(name), bytes.NewReader(content), m.mode()&^0o111)
}
