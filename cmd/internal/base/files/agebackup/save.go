package agebackup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"filippo.io/age"
	"github.com/gofrs/flock"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/internal/statedir"
)

const (
	stateName = "encrypted-backup.json"
	proofName = "proof.age"
	partsName = "parts"
	lockName  = "encrypted-backup.lock"

	partLeaves     = 1 << 16   // the most leaves in a part, as in a step of package backup
	progressLeaves = 1 << 10   // between two reports of progress
	rereadBytes    = 256 << 20 // of the older parts in one run
	maxFile        = 64 << 20  // bytes of the state, and of the decrypted proof
)

// proofFile is the content of proof.age.
type proofFile struct {
	Genesis     string   `json:"genesis"`
	PolicyChain string   `json:"policy_chain"`
	Checkpoint  string   `json:"checkpoint"`
	Recipients  []string `json:"recipients,omitempty"` // as in the state
}

func partName(first uint64) string { return filepath.Join(partsName, fmt.Sprintf("%015d.age", first)) }

func partPath(dir string, first uint64) string { return filepath.Join(dir, partName(first)) }

// Is reports whether a directory is that of an encrypted backup.
func Is(dir string) bool {
	return slices.ContainsFunc([]string{stateName, proofName}, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

// A writer is one run of [Save].
type writer struct {
	dir        string
	recipients []age.Recipient
	source     backup.Source
	chainEnd   backup.ChainEnd // of the source's chain
	state      state
	edge       proof.Edge
}

// Save is [backup.Dir.Save] for an encrypted backup. It creates the directory if that is absent or empty.
func Save(ctx context.Context, dir string, g *genesis.Signed, to []age.Recipient, source backup.Source, progress func(done, total uint64)) (backup.Saved, error) {
	content, err := backup.NewContent(g, source.PolicyChain(), source.Checkpoint())
	if err != nil {
		return backup.Saved{}, fmt.Errorf("the checkpoint of the source: %w", err)
	}
	end, err := content.ChainEnd()
	if err != nil {
		return backup.Saved{}, fmt.Errorf("the policy chain of the source: %w", err)
	}
	w := &writer{dir: dir, recipients: to, source: source, chainEnd: end}
	return w.save(ctx, content, progress)
}

func (w *writer) save(ctx context.Context, content backup.Content, progress func(done, total uint64)) (backup.Saved, error) {
	g := content.Genesis
	lock, err := w.open(g)
	if err != nil {
		return backup.Saved{}, err
	}
	defer lock.Close() //nolint:errcheck // it has no content
	have, size := w.edge.Size(), content.Verified.Size
	if err := w.checkNotBehind(size); err != nil {
		return backup.Saved{}, err
	}
	if err := w.compare(); err != nil {
		return backup.Saved{}, err
	}
	steps := backup.NewSteps(w.source, have, size)
	defer steps.Close()
	for err = w.checkChain(); err == nil && steps.More(); {
		err = w.addPart(ctx, steps, func(done uint64) { progress(done, size) })
	}
	if err == nil && w.edge.Root() != content.Verified.Root {
		err = errOtherLeaves
	}
	if err == nil {
		err = w.store()
	}
	if err != nil {
		return backup.Saved{}, err
	}
	text, err := format.MarshalJSON(format.First, proofFile{string(g.File()), string(content.PolicyChain), string(content.Checkpoint), w.state.Recipients})
	if err == nil {
		err = w.encrypt(filepath.Join(w.dir, proofName), func(out io.Writer) error { _, err := out.Write(text); return err })
	}
	return backup.Saved{Added: size - have, Checkpoint: content.Verified, Cosigners: content.Cosigners}, err
}

// checkChain checks the source's chain against the leaves that the backup has already; addPart does so for the new ones.
// A run cannot decrypt its parts. So it fetches these leaves again, unless they were checked for a chain that is no longer.
func (w *writer) checkChain() error {
	checked := w.state.ChainEnd != nil && *w.state.ChainEnd <= w.chainEnd
	if first := uint64(w.chainEnd); !checked && first < w.edge.Size() {
		if err := w.source.Leaves(first, w.edge.Size(), w.chainEnd.Check); err != nil {
			return err
		}
	}
	w.state.ChainEnd = &w.chainEnd
	return nil
}

// checkNotBehind refuses a source with fewer leaves than the backup. The names of the parts count too, since the state
// may be an old copy.
func (w *writer) checkNotBehind(size uint64) error {
	files, err := os.ReadDir(filepath.Join(w.dir, partsName))
	if err != nil {
		return err
	}
	have := w.edge.Size()
	for _, f := range files {
		if first, err := strconv.ParseUint(strings.TrimSuffix(f.Name(), ".age"), 10, 63); err == nil {
			have = max(have, first+1)
		}
	}
	if have > size {
		return fmt.Errorf("the backup has %d leaves or more already, and the newest checkpoint of the source covers only %d: "+
			"choose a source that is up to date", have, size)
	}
	return nil
}

// open locks the directory, and reads or creates its state.
func (w *writer) open(g *genesis.Signed) (*flock.Flock, error) {
	wanted := state{Genesis: hex.EncodeToString(g.Hash[:]), Recipients: namesOf(w.recipients)}
	if err := cmp.Or(private.MkdirAll(w.dir), w.checkEmpty()); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(w.dir, lockName))
	if locked, err := lock.TryLock(); err != nil || !locked {
		return nil, cmp.Or(err, fmt.Errorf("another process writes to the backup in %s: wait until it ends", w.dir))
	}
	err := w.load(wanted)
	if err == nil {
		err = private.MkdirAll(filepath.Join(w.dir, partsName))
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	for _, pattern := range []string{"*.new-*", partsName + "/*.new-*"} { // of a run that was killed
		names, _ := fs.Glob(os.DirFS(w.dir), pattern)
		for _, name := range names {
			_ = os.Remove(filepath.Join(w.dir, name)) // it only takes space
		}
	}
	return lock, nil
}

// checkEmpty refuses a directory with other content than an encrypted backup.
func (w *writer) checkEmpty() error {
	entries, err := os.ReadDir(w.dir)
	for _, e := range entries {
		if name := e.Name(); !Is(w.dir) && !statedir.IsIncidental(name) && !strings.HasPrefix(name, "encrypted-backup.") {
			return &backup.ForeignError{Dir: w.dir, Problem: fmt.Sprintf("contains %+q and is no encrypted backup", name)}
		}
	}
	return err
}

func (w *writer) load(wanted state) (err error) {
	if !Is(w.dir) {
		w.state = wanted
		return w.store()
	}
	if w.state, w.edge, err = readState(w.dir); err != nil {
		return err
	}
	for _, p := range w.state.Parts {
		if err := p.checkSize(w.dir); err != nil {
			return err
		}
	}
	if err := w.reread(); err != nil {
		return err
	}
	switch {
	case w.state.Genesis != wanted.Genesis:
		return &backup.ForeignError{Dir: w.dir, Problem: "is a backup of another cluster"}
	case !slices.Equal(w.state.Recipients, wanted.Recipients): // or no identity might open all parts
		return &backup.ForeignError{Dir: w.dir, Problem: fmt.Sprintf("is encrypted for other recipients (%.70q), and its parts cannot be changed", w.state.Recipients)}
	}
	return nil
}

// reread compares some parts with their hashes, in turn. So a run finds damage without an identity, and its time is bounded.
func (w *writer) reread() error {
	parts := w.state.Parts
	for n, read := 0, int64(0); n < len(parts) && read < rereadBytes; n++ {
		at := max(w.state.Reread, 0) % len(parts)
		if err := parts[at].checkHash(w.dir); err != nil {
			return err
		}
		w.state.Reread, read = at+1, read+parts[at].Bytes
	}
	return nil
}

func (w *writer) store() error {
	w.state.Leaves, w.state.Edge = w.edge.Size(), w.edge.Hashes()
	text, err := format.MarshalJSON(format.First, w.state)
	if err != nil {
		return err
	}
	return smallfile.Replace(filepath.Join(w.dir, stateName), bytes.NewReader(text), 0o600)
}

var errOtherLeaves = errors.New("the leaves do not have the root that the committee has signed: " +
	"try another node; if all respond the same way, the backup has another history, so make a new one in another directory")

// compare compares the leaves so far with those under the source's checkpoint.
func (w *writer) compare() error {
	want, err := w.source.Root(w.edge.Size())
	if err == nil && want != w.edge.Root() {
		return errOtherLeaves
	}
	return err
}

// addPart writes the leaves of the next step. The file gets its name only if they agree with the checkpoint.
func (w *writer) addPart(ctx context.Context, steps *backup.Steps, progress func(done uint64)) error {
	first := w.edge.Size()
	err := w.encrypt(partPath(w.dir, first), func(out io.Writer) error {
		packed, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1))
		if err != nil {
			return err
		}
		err = steps.Next(func(i uint64, leaf []byte) error {
			if len(leaf) > math.MaxUint16 {
				return fmt.Errorf("leaf %d has %d bytes, more than a journal allows", i, len(leaf))
			}
			if err := w.chainEnd.Check(i, leaf); err != nil {
				return err
			}
			w.edge.Append(tlog.RecordHash(leaf))
			if i%progressLeaves == 0 {
				progress(i)
			}
			_, err := packed.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(leaf))), leaf...))
			return cmp.Or(err, ctx.Err())
		})
		if err = cmp.Or(err, packed.Close()); err != nil {
			return err
		}
		return w.compare()
	})
	if err != nil {
		return fmt.Errorf("leaves %d to %d: %w", first, w.edge.Size(), err)
	}
	added, err := partAt(w.dir, first)
	if err != nil {
		return err
	}
	w.state.Parts = append(w.state.Parts, added)
	return w.store()
}

// encrypt replaces a file by the encrypted output of fill, unless that fails.
func (w *writer) encrypt(path string, fill func(io.Writer) error) error {
	in, out := io.Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		plain, err := age.Encrypt(out, w.recipients...)
		if err == nil {
			err = fill(plain)
		}
		if err == nil {
			err = plain.Close()
		}
		out.CloseWithError(err)
	}()
	err := smallfile.Replace(path, in, 0o600)
	in.CloseWithError(err)
	<-ended
	return err
}
