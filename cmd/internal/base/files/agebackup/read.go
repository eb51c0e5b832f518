package agebackup

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// maxWindow bounds the memory for decompressing a part, in bytes.
const maxWindow = 32 << 20

// A Backup reads the leaves under the checkpoint of an encrypted backup. It decrypts them in memory only.
type Backup struct {
	Content    backup.Content
	dir        string
	identities []age.Identity
	recipients []string   // in the proof
	read       proof.Edge // of the first leaves that were read
	firsts     []uint64   // of the parts that were read, in order
}

// Open decrypts the proof of a backup, and verifies its checkpoint.
func Open(dir string, identities []age.Identity) (*Backup, error) {
	b := &Backup{dir: dir, identities: identities}
	var text []byte
	err := b.decrypt(filepath.Join(dir, proofName), func(in io.Reader) (err error) {
		text, err = limited.Read(in, proofName, maxFile)
		return err
	})
	if _, other := errors.AsType[*age.NoIdentityMatchError](err); other {
		return nil, fmt.Errorf("the identity does not open the backup in %s: use one of a recipient in %s, which age-keygen -y FILE prints", dir, filepath.Join(dir, stateName))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, neverCompleted(dir)
	}
	if newer := format.CheckJSON(filepath.Join(dir, proofName), text, format.First); newer != nil {
		return nil, newer
	}
	var file proofFile
	var g *genesis.Signed
	if err = cmp.Or(err, json.Unmarshal(text, &file)); err == nil {
		g, err = genesis.Parse([]byte(file.Genesis))
	}
	if err == nil {
		b.Content, err = backup.NewContent(g, []byte(file.PolicyChain), []byte(file.Checkpoint))
		err = cmp.Or(g.CheckSigned(), err)
	}
	b.recipients = file.Recipients
	return b, damaged(dir, proofName, err)
}

func neverCompleted(dir string) error {
	return fmt.Errorf("the backup in %s was never completed: make it again, and it continues", dir)
}

func (b *Backup) decrypt(path string, use func(io.Reader) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	plain, err := age.Decrypt(file, b.identities...)
	if err != nil {
		return err
	}
	return use(plain)
}

// Size returns the number of leaves under the checkpoint.
func (b *Backup) Size() uint64 { return b.Content.Verified.Size }

// Checkpoint implements backup.Source.
func (b *Backup) Checkpoint() []byte { return b.Content.Checkpoint }

// PolicyChain implements backup.Source.
func (b *Backup) PolicyChain() []byte { return b.Content.PolicyChain }

// Root implements backup.Source. Only the root of all leaves is proven. Others come from the leaves themselves,
// so call [Backup.VerifyLeaves] before a copy.
func (b *Backup) Root(size uint64) (tlog.Hash, error) {
	if size == b.Size() {
		return b.Content.Verified.Root, nil
	}
	if size < b.read.Size() {
		b.read = proof.Edge{}
	}
	err := b.Leaves(b.read.Size(), size, func(uint64, []byte) error { return nil })
	return b.read.Root(), err
}

// Leaves implements backup.Source.
func (b *Backup) Leaves(from, to uint64, fn func(i uint64, leaf []byte) error) error {
	var failed error // of fn
	for next := from / partLeaves * partLeaves; next < to && from < to; {
		path, first := partPath(b.dir, next), next
		if at, known := slices.BinarySearch(b.firsts, first); !known {
			b.firsts = slices.Insert(b.firsts, at, first)
		}
		err := b.readPart(path, func(leaf []byte) bool {
			if next == b.read.Size() {
				b.read.Append(tlog.RecordHash(leaf))
			}
			if next >= from {
				failed = fn(next, leaf)
			}
			next++
			return failed == nil && next < to
		})
		if err == nil && next == first {
			err = errors.New("it has no leaves")
		}
		if err := cmp.Or(failed, damaged(b.dir, partName(first), err)); err != nil {
			return err
		}
	}
	return nil
}

// readPart yields the leaves of a part.
func (b *Backup) readPart(path string, yield func(leaf []byte) bool) error {
	return b.decrypt(path, func(plain io.Reader) error {
		unpacked, err := zstd.NewReader(plain, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return err
		}
		defer unpacked.Close()
		for in := bufio.NewReader(unpacked); ; {
			var length uint16
			if err := binary.Read(in, binary.BigEndian, &length); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			leaf := make([]byte, length)
			if _, err := io.ReadFull(in, leaf); err != nil || !yield(leaf) {
				return err
			}
		}
	})
}
