package cluster

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/private"
)

// A CheckStore keeps a [CheckedStart] in a directory of the operator's own.
//
// The result is authenticated with a secret of that operator. So a result from anybody else is never used, wherever it
// was put. The file checked-start/state has these parts:
//
//	"tallyvault-checked-start 1\n"
//	head    strict JSON behind its 32-bit length
//	state   the image of the state at the end of the start
//	base    the image of the base, if the head names its leaf
//	HMAC-SHA-256 of all that
type CheckStore struct {
	Dir    string
	Secret [32]byte // such as the seed of the node key
}

const (
	checkMagic   = "tallyvault-checked-start 1\n"
	maxCheckHead = 1 << 20
)

// A checkHead records the input of a replay, and the results that are not in the state.
type checkHead struct {
	Genesis [32]byte `json:"genesis"`
	// Trusted lists the eras in the start that the genesis file had. The replay accepts those without recovery sheets.
	Trusted    []string `json:"trusted"`
	Checkpoint [32]byte `json:"checkpoint"` // SHA-256 of the note
	FinalAt    int64    `json:"final_at"`
	BaseLeaf   uint64   `json:"base_leaf"`
	Journal    [32]byte `json:"journal"`
}

// ErrNotChecked means that a [CheckStore] is empty.
var ErrNotChecked = errors.New("the start was not checked here")

// An UnusableCheckError reports a result in a [CheckStore] that cannot take the place of a replay.
type UnusableCheckError struct {
	Path string
	Err  error
}

func (e *UnusableCheckError) Error() string {
	return fmt.Sprintf("the check in %s cannot replace a replay: %v", e.Path, e.Err)
}
func (e *UnusableCheckError) Unwrap() error { return e.Err }

// Path returns the directory that has the files of the store.
func (c CheckStore) Path() string    { return dataDir(c.Dir).checkedStart() }
func (c CheckStore) state() string   { return filepath.Join(c.Path(), "state") }
func (c CheckStore) journal() string { return filepath.Join(c.Path(), "journal") }

func (c CheckStore) unusable(err error) error { return &UnusableCheckError{c.Path(), err} }

// newMAC derives a key for this format alone, because the secret has other uses.
func (c CheckStore) newMAC() hash.Hash {
	derive := hmac.New(sha256.New, c.Secret[:])
	derive.Write([]byte("tallyvault checked start"))
	return hmac.New(sha256.New, derive.Sum(nil))
}

// trustedEras returns the IDs of the eras in a state that a genesis file has.
func trustedEras(g *genesis.Signed, view *fsm.View) []string {
	ids := []string{}
	for _, e := range view.Genesis().Eras() {
		if g.Trusts(e) {
			ids = append(ids, e.ID())
		}
	}
	return ids
}

// Keep stores the state that a replay of s from g has led to. It replaces an earlier one.
func (c CheckStore) Keep(g *genesis.Signed, s Start, checked *CheckedStart) error {
	return c.write(g, s, &CheckedStart{Machine: checked.Machine, FinalAt: checked.FinalAt})
}

func (c CheckStore) write(g *genesis.Signed, s Start, checked *CheckedStart) error {
	if err := private.MkdirAll(c.Path()); err != nil {
		return err
	}
	f, err := os.CreateTemp(c.Path(), "state-*"+durable.TempSuffix)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	mac := c.newMAC()
	err = encodeCheck(io.MultiWriter(f, mac), g, s, checked)
	if err == nil {
		_, err = f.Write(mac.Sum(nil))
	}
	if err := errors.Join(err, durable.Close(f)); err != nil {
		return err
	}
	if err := durable.Rename(f.Name(), c.state()); err != nil {
		return err
	}
	return durable.SyncDir(c.Dir)
}

func encodeCheck(w io.Writer, g *genesis.Signed, s Start, checked *CheckedStart) error {
	view := checked.Machine.View()
	head := checkHead{
		Genesis: g.Hash, Trusted: trustedEras(g, view), Checkpoint: sha256.Sum256(s.Checkpoint),
		FinalAt: checked.FinalAt, BaseLeaf: checked.base.Leaf, Journal: checked.journal,
	}
	if _, err := io.WriteString(w, checkMagic); err != nil {
		return err
	}
	if err := fsm.WriteBlock(w, strict.Encode(head)); err != nil {
		return err
	}
	if err := view.WriteSnapshot(w, view.Digest()); err != nil || head.BaseLeaf == 0 {
		return err
	}
	return checked.base.View.WriteSnapshot(w, checked.base.Digest)
}

// Read returns the stored result, if a replay of s from g would lead to it. It reads none of the start's old leaves. The
// error is [ErrNotChecked] or an [*UnusableCheckError].
func (c CheckStore) Read(g *genesis.Signed, s Start) (*CheckedStart, error) {
	f, err := os.Open(c.state())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNotChecked
	}
	if err != nil {
		return nil, c.unusable(err)
	}
	defer func() { _ = f.Close() }()
	content, err := c.authenticate(f)
	if err != nil {
		return nil, c.unusable(err)
	}
	// ReadSnapshot uses a buffer of this size as its own, so the second image continues where the first ends.
	checked, err := decodeCheck(bufio.NewReaderSize(content, 1<<16), g, s)
	if err != nil {
		return nil, c.unusable(err)
	}
	return checked, nil
}

// authenticate verifies the HMAC at the end of a file, and returns the content before it.
func (c CheckStore) authenticate(f *os.File) (io.Reader, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	length := max(info.Size()-sha256.Size, 0)
	mac := c.newMAC()
	if _, err := io.Copy(mac, io.LimitReader(f, length)); err != nil {
		return nil, err
	}
	var stated bytes.Buffer
	if _, err := io.Copy(&stated, io.LimitReader(f, sha256.Size)); err != nil {
		return nil, err
	}
	if !hmac.Equal(stated.Bytes(), mac.Sum(nil)) {
		return nil, errors.New("it is corrupt, or somebody else made it")
	}
	return io.NewSectionReader(f, 0, length), nil
}

var errOtherStart = errors.New("it is for another start")

func decodeCheck(in *bufio.Reader, g *genesis.Signed, s Start) (*CheckedStart, error) {
	head, err := readCheckHead(in)
	switch {
	case err != nil:
		return nil, err
	case head.Genesis != g.Hash:
		return nil, errors.New("it is for another genesis")
	case head.Checkpoint != sha256.Sum256(s.Checkpoint):
		return nil, errOtherStart
	}
	checked := &CheckedStart{FinalAt: head.FinalAt, journal: head.Journal}
	if checked.final, err = proof.ReadCheckpoint(s.Checkpoint); err != nil {
		return nil, err
	}
	if checked.Machine, _, err = fsm.ReadSnapshot(g, in); err != nil {
		return nil, err
	}
	view := checked.Machine.View()
	if err := s.checkEnd(view); err != nil {
		return nil, err
	}
	trusted := trustedEras(g, view)
	for _, id := range head.Trusted {
		if !slices.Contains(trusted, id) {
			return nil, fmt.Errorf("it relies on era %s, which this genesis file lacks", id)
		}
	}
	checked.base, err = readBase(in, g, head.BaseLeaf)
	return checked, err
}

func readCheckHead(in *bufio.Reader) (head checkHead, err error) {
	if err := fsm.ReadMagic(in, checkMagic); err != nil {
		return head, err
	}
	block, err := fsm.ReadBlock(in, maxCheckHead)
	if err != nil {
		return head, err
	}
	err = strict.Decode(block, &head)
	return head, err
}

func readBase(in io.Reader, g *genesis.Signed, leaf uint64) (snapshot.Base, error) {
	if leaf == 0 {
		return snapshot.GenesisBase(g)
	}
	machine, digest, err := fsm.ReadSnapshot(g, in)
	if err != nil {
		return snapshot.Base{}, err
	}
	return snapshot.Base{View: machine.View(), Digest: digest, Leaf: leaf}, nil
}

// checkEnd returns an error unless the journal of a start has the size and the root of a state.
func (s Start) checkEnd(view *fsm.View) error {
	j, err := journal.OpenReadOnly(s.Journal)
	if err != nil {
		return fmt.Errorf("the start cannot be read: %w", err)
	}
	defer func() { _ = j.Close() }()
	if j.Size() != view.TreeSize() || j.CheckRoot(view.TreeSize(), view.Root()) != nil {
		return errOtherStart
	}
	return nil
}
