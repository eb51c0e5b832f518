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
	// ownSpare reports that the last write has succeeded. Any other spare, as that of a killed process, may still
	// be on disk under the file's name, where a power cut would expose it half overwritten.
	ownSpare bool
	unsynced bool // the names of the last write may not be on disk
}

// NewRewriter returns the only writer of a file, which need not exist.
func NewRewriter(path string) *Rewriter { return &Rewriter{path: path} }

// Write replaces the content of the file. After a crash the file has the old content or the new one, and the new
// one once Write has returned.
func (r *Rewriter) Write(data []byte) error {
	if err := r.WriteLazily(data); err != nil {
		return err
	}
	return r.finish(r.syncNames())
}

// WriteLazily is like Write, but a power cut can bring the old content back until the directory is synced. That
// happens with the next write at the latest. It saves most bytes if another file in the directory is written more often.
func (r *Rewriter) WriteLazily(data []byte) error { return r.finish(r.replace(data)) }

// finish notes the result of a write, and names the file in its error.
func (r *Rewriter) finish(err error) error {
	r.ownSpare = err == nil
	if err != nil {
		return fmt.Errorf("write %s: %w", r.path, err)
	}
	return nil
}

func (r *Rewriter) replace(data []byte) error {
	if err := r.syncNames(); err != nil {
		return err
	}
	spare := r.path + TempSuffix
	if err := r.fill(spare, data); err != nil {
		return err
	}
	r.unsynced = true
	if err := exchange(spare, r.path); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return Move(spare, r.path)
}

// syncNames puts the names of the last write on disk.
func (r *Rewriter) syncNames() error {
	if !r.unsynced {
		return nil
	}
	r.unsynced = false
	return SyncDir(filepath.Dir(r.path))
}

// fill puts the data on disk under the name of the spare, in the same file if that is safe.
func (r *Rewriter) fill(spare string, data []byte) error {
	if r.ownSpare {
		if err := overwrite(spare, data); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	if err := os.Remove(spare); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return writeSynced(spare, data)
}
