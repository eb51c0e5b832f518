package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// A Report is the result of [Verify].
type Report struct {
	Genesis    *genesis.Signed // that the backup contains; compare its hash with one that you trust
	Checkpoint proof.Checkpoint
	Cosigners  []string
	SignedAt   time.Time // when the first of them signed
	Leaves     uint64    // in the directory. Those after the checkpoint are not final.
}

// Journal returns the directory of a backup's journal.
func Journal(dir string) string { return filepath.Join(dir, journalName) }

// Genesis returns the genesis in a backup.
func Genesis(dir string) (*genesis.Signed, error) {
	g, err := readGenesis(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &ForeignError{dir, "is no backup, because it has no " + genesisName}
	}
	return g, err
}

// Verify reads a whole backup. It computes the hashes of all leaves again, and compares their root with the checkpoint.
func Verify(dir string, progress func(done, total uint64)) (Report, error) {
	content, err := Load(dir)
	r := Report{Genesis: content.Genesis, Checkpoint: content.Verified, Cosigners: content.Cosigners}
	if err != nil {
		return r, err
	}
	r.SignedAt = content.SignedAt()
	j, err := journal.OpenReadOnly(Journal(dir))
	if err != nil {
		return r, explain(dir, err)
	}
	defer func() { _ = j.Close() }()
	r.Leaves = j.Size()
	if r.Leaves < r.Checkpoint.Size {
		return r, &DamagedError{dir, fmt.Errorf("it has %d leaves, and its checkpoint covers %d", r.Leaves, r.Checkpoint.Size)}
	}
	if err := j.Verify(progress); err != nil {
		return r, explain(dir, err)
	}
	root, err := j.Root(r.Checkpoint.Size)
	if err != nil {
		return r, explain(dir, err)
	}
	if root != r.Checkpoint.Root {
		return r, &DamagedError{dir, errors.New("its leaves do not have the root in its checkpoint")}
	}
	return r, content.CheckChain(j)
}

// Content is everything in a backup but the leaves.
type Content struct {
	Genesis     *genesis.Signed
	PolicyChain []byte
	Checkpoint  []byte // the signed note

	Verified  proof.Checkpoint // in the note
	Cosigners []string
}

// NewContent verifies a checkpoint from the genesis on, for a backup in another form.
func NewContent(g *genesis.Signed, chain, note []byte) (Content, error) {
	verified, cosigners, err := verifyNote(g, chain, note)
	return Content{g, chain, note, verified, cosigners}, err
}

// SignedAt returns when the first cosigner signed the checkpoint.
func (c Content) SignedAt() time.Time { return signedAt(c.Checkpoint) }

// Load reads a backup without its leaves, and verifies the checkpoint.
func Load(dir string) (c Content, err error) {
	if c.Genesis, err = Genesis(dir); err != nil {
		return c, err
	}
	c.Checkpoint, err = limited.ReadSmall(filepath.Join(dir, checkpointName))
	if errors.Is(err, fs.ErrNotExist) {
		return c, fmt.Errorf("the backup in %s was never completed: make it again, and it continues", dir)
	}
	if err == nil {
		c.PolicyChain, err = limited.ReadFile(filepath.Join(dir, chainName), limited.MaxChain)
	}
	if err != nil {
		return c, fmt.Errorf("read the backup: %w", err)
	}
	if c.Verified, c.Cosigners, err = verifyNote(c.Genesis, c.PolicyChain, c.Checkpoint); err != nil {
		return c, &DamagedError{dir, err}
	}
	return c, nil
}

// CheckAgainst verifies the checkpoint with a genesis that the caller trusts. The backup's own genesis file can
// contain an era that no recovery key has signed.
func (c Content) CheckAgainst(g *genesis.Signed) error {
	if c.Genesis.Hash != g.Hash {
		return fmt.Errorf("belongs to genesis %s, not to %s", c.Genesis.ShortHash(), g.ShortHash())
	}
	if _, _, err := verifyNote(g, c.PolicyChain, c.Checkpoint); err != nil {
		return fmt.Errorf("is of an era that the given genesis does not accept: %w", err)
	}
	return nil
}

// Complete makes a backup of a directory that has a journal already. It can also have leaves after the checkpoint.
func Complete(dir string, g *genesis.Signed, chain, note []byte) error {
	if _, _, err := verifyNote(g, chain, note); err != nil {
		return err
	}
	return writeProof(dir, chain, note)
}

// signedAt returns the earliest time in the cosignatures of a verified note. Anybody can add a line with a later one.
func signedAt(note []byte) time.Time {
	earliest := uint64(math.MaxInt64)
	_, lines, _ := strings.Cut(string(note), "\n\n")
	for line := range strings.Lines(lines) {
		if c, err := proof.ParseCosignature(line); err == nil { // the first line is the log's
			earliest = min(earliest, c.Time)
		}
	}
	return time.Unix(int64(earliest), 0)
}
