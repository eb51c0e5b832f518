package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// A Rewriter replaces one small private file again and again, with the guarantees of [Replace] and a third of its
// writes to the disk. It is not safe for concurrent use.
//
// Replace allocates a file and frees another, and the file system writes its tables for both. A Rewriter keeps the
// previous file as a spare, under the name with [TempSuffix]. It overwrites the spare, syncs it, and exchanges the two
// names. Nothing reads the spare, and it may be removed between two writes.
//
// A reader needs no precautions: a spare that is still open, or has a second name, is unlinked instead of overwritten.
// Only Linux has the calls for all this. On other systems, and on file systems that refuse them, each write
// makes a new file, as Replace does.
type Rewriter struct {
	path string
	// settled reports that the last write has put both names on disk. Without that, as after a killed process, the
	// disk may still have the spare under the file's name, and a power cut would expose a half-written spare.
	settled bool
}

// NewRewriter returns the only writer of a file, which need not exist.
func NewRewriter(path string) *Rewriter { return &Rewriter{path: path} }

// Write replaces the content of the file. After a crash the file has the old content or the new one, and the new
// one once Write has returned.
func (r *Rewriter) Write(data []byte) error {
	err := r.write(data)
	r.settled = err == nil
	if err != nil {
		return fmt.Errorf("write %s: %w", r.path, err)
	}
	return nil
}

func (r *Rewriter) write(data []byte) error {
	spare := r.path + TempSuffix
	if err := r.fill(spare, data); err != nil {
		return err
	}
	err := exchange(spare, r.path)
	if errors.Is(err, errors.ErrUnsupported) {
		err = Move(spare, r.path)
	}
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(r.path))
}

// fill puts the data on disk under the name of the spare, in the same file if that is safe.
func (r *Rewriter) fill(spare string, data []byte) error {
	if r.settled {
		if err := overwrite(spare, data); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	if err := os.Remove(spare); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return writeSynced(spare, data)
}
