// Package commandstore keeps signed commands on disk until the run that sends them is complete.
//
// Each command is a private file in the format of "tallyvault submit". Its run holds a lock on a second file, which the
// operating system releases after a crash. A command without that lock is abandoned, and another run may claim it.
package commandstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const (
	commandSuffix = ".json"
	lockSuffix    = ".lock"
	corruptSuffix = ".corrupt"

	// retention is the age at which any file is removed. Every command has expired long before.
	retention = 2 * fsm.MaxThresholdTTLMs * time.Millisecond
	// lockWait outlasts the moment for which [Dir.Abandoned] holds a lock in another run.
	lockWait = 2 * time.Second
)

// Dir is the directory of a store. It is empty for a user who has none.
type Dir string

// A Record is a stored command.
type Record struct {
	Signed envelope.Envelope
	Path   string
	lock   *flock.Flock
}

// Record returns the record that a command has if it is stored.
func (d Dir) Record(signed envelope.Envelope) *Record {
	path := filepath.Join(string(d), signed.Identity().String()[:16]+commandSuffix)
	return &Record{Signed: signed, Path: path, lock: flock.New(path + lockSuffix)}
}

// Put stores a command durably, and returns its claimed record.
func (d Dir) Put(signed envelope.Envelope) (*Record, error) {
	if d == "" {
		return nil, errors.New("you have no configuration directory")
	}
	if err := private.MkdirAll(string(d)); err != nil {
		return nil, err
	}
	r := d.Record(signed)
	if err := r.acquire(); err != nil {
		return nil, err
	}
	if err := durable.Replace(r.Path, append(signed.JSON(), '\n'), durable.Private); err != nil {
		return nil, errors.Join(err, r.Remove())
	}
	return r, nil
}

// Abandoned returns the records that no run has claimed, and an error for each unreadable one. It removes old files.
func (d Dir) Abandoned() (records []*Record, unreadable []error) {
	files, _ := os.ReadDir(string(d)) // Put reports an unusable directory
	for _, file := range files {
		path := filepath.Join(string(d), file.Name())
		if info, err := file.Info(); err == nil && time.Since(info.ModTime()) > retention {
			_ = os.Remove(path) // the next run tries again
			continue
		}
		if filepath.Ext(path) != commandSuffix || isClaimed(path) {
			continue
		}
		r, err := d.read(path)
		if err == nil {
			records = append(records, r)
		} else if !errors.Is(err, fs.ErrNotExist) { // otherwise its run has just completed
			unreadable = append(unreadable, err)
		}
	}
	return records, unreadable
}

func isClaimed(path string) bool {
	lock := flock.New(path + lockSuffix)
	defer lock.Close() //nolint:errcheck // nothing is written
	free, err := lock.TryRLock()
	return err == nil && !free
}

// read renames a corrupt file, so that it is reported once.
func (d Dir) read(path string) (*Record, error) {
	text, err := limited.ReadFile(path, 2*fsm.MaxCommandBytes) // base64 adds a third
	if err != nil {
		return nil, err
	}
	signed, err := command.Read(text)
	if r := d.Record(signed); err == nil && r.Path == path && len(signed.Signatures) > 0 {
		return r, nil
	}
	return nil, errors.Join(fmt.Errorf("%s is corrupt", path), os.Rename(path, path+corruptSuffix))
}

func (r *Record) acquire() error {
	ctx, cancel := context.WithTimeout(context.Background(), lockWait)
	defer cancel()
	_, err := r.lock.TryLockContext(ctx, lockWait/100)
	return err
}

func (r *Record) exists() bool {
	_, err := os.Lstat(r.Path)
	return err == nil && filepath.IsAbs(r.Path) // without a store, the path is relative
}

// Claim reserves a record for this run. It fails if the command is not stored, or if another run has claimed it.
func (r *Record) Claim() bool {
	if r.exists() && !isClaimed(r.Path) && r.acquire() == nil && r.exists() {
		return true
	}
	r.Release()
	return false
}

// Release leaves a record to later runs.
func (r *Record) Release() { _ = r.lock.Close() } // the end of the process releases it too

// Remove deletes a claimed record.
func (r *Record) Remove() error {
	err := os.Remove(r.Path)
	r.Release()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_ = os.Remove(r.lock.Path())              // Windows refuses that while another run tests the lock
	_ = durable.SyncDir(filepath.Dir(r.Path)) // at worst, the record is back after a power cut
	return nil
}
