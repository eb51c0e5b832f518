package statements

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/tallyvault/tallyvault/internal/format"
)

// The file names its format with this prefix, version and layout. Raise the layout when the rows change, and nodes
// of every release make the file again. Older releases refuse a higher version, so an operator could not go back.
const (
	formatPrefix  = "tallyvault statements "
	formatVersion = 10
	formatLayout  = 7
)

// lockTimeout is how long Open waits for another process that has the file open.
const lockTimeout = 5 * time.Second

// The buckets of bbolt. All releases look for the format in the first one.
var (
	bucketState = []byte("state")
	bucketRows  = []byte("rows")
)

// A DamagedError reports that the file has unreadable or wrong content. [Index.Reset] makes a new one.
type DamagedError struct{ err error }

func (e *DamagedError) Error() string {
	return fmt.Sprintf("the index of statements is corrupt: %v", e.err)
}
func (e *DamagedError) Unwrap() error { return e.err }

func damaged(text string, args ...any) error { return &DamagedError{fmt.Errorf(text, args...)} }

// errOtherFormat is the reason to replace an intact file.
var errOtherFormat = errors.New("another release or era wrote it")

// unusable reports whether an error of the opening ends with a new file.
func unusable(err error) bool {
	_, damaged := errors.AsType[*DamagedError](err)
	return damaged || errors.Is(err, errOtherFormat)
}

var errClosed = errors.New("the index of statements is closed")

// An Index is the open file. Many goroutines may read it while one writes.
type Index struct {
	path, owner string

	mu     sync.RWMutex // held for writing while the file is replaced
	db     *bbolt.DB    // nil if there is no file
	closed bool
}

// Open opens the index of an owner, such as a cluster with its era. It replaces a file that it cannot
// use, and returns the reason. It refuses a file of a newer release.
func Open(path, owner string) (x *Index, replaced, err error) {
	if err := CheckVersion(path); err != nil {
		return nil, nil, err
	}
	x = &Index{path: path, owner: owner}
	err = guarded(x.open)
	if unusable(err) {
		replaced, err = err, x.Reset()
	}
	return x, replaced, err
}

// Inspect returns the results of [Open] without the index, and changes nothing. It passes a file that is in use.
func Inspect(path, owner string) (replaced, err error) {
	if err := CheckVersion(path); err != nil {
		return nil, err
	}
	switch info, err := os.Stat(path); {
	case err == nil && info.IsDir(): // bbolt would call it damaged
		return nil, fmt.Errorf("open the index of statements: %w", &fs.PathError{Op: "open", Path: path, Err: syscall.EISDIR})
	case errors.Is(err, fs.ErrNotExist), err == nil && info.Size() == 0:
		return nil, nil
	}
	x := &Index{path: path, owner: owner}
	err = view(path, true, x.claim)
	if unusable(err) {
		return err, nil
	}
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, nil
	}
	return nil, err
}

// view reads the file in one transaction, if no process writes it. It releases the file's lock also after a panic of
// bbolt, which would otherwise keep a node from opening the file.
func view(path string, withFreelist bool, read func(*bbolt.Tx) error) error {
	var file *os.File
	defer func() {
		if file != nil {
			unlock(file)
		}
	}()
	options := &bbolt.Options{ReadOnly: true, Timeout: time.Nanosecond, PreLoadFreelist: withFreelist, FreelistType: bbolt.FreelistMapType}
	options.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(name, flag, mode)
		return file, err
	}
	return guarded(func() error {
		db, err := openBolt(path, options)
		if err != nil {
			return err
		}
		defer func() { _ = db.Close() }()
		return db.View(read)
	})
}

// openBolt opens the file with bbolt, and tells damage from other errors.
func openBolt(path string, options *bbolt.Options) (*bbolt.DB, error) {
	db, err := bbolt.Open(path, 0o600, options)
	if _, system := errors.AsType[*fs.PathError](err); system || errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("open the index of statements: %w", err)
	}
	if err != nil {
		return nil, &DamagedError{err} // bbolt's error about the content, such as a file that is too short
	}
	return db, nil
}

// CheckVersion returns an error if a newer release wrote the index at a path. It changes nothing,
// and passes a file that is missing, damaged or in use.
func CheckVersion(path string) error {
	var header []byte
	_ = view(path, false, func(tx *bbolt.Tx) error {
		if state := tx.Bucket(bucketState); state != nil {
			value := state.Get([]byte("format"))
			header = append(header, value[:min(len(value), format.MaxHeader)]...)
		}
		return nil
	})
	if err := format.CheckHeader(path, append(header, '\n'), formatPrefix, formatVersion); err != nil {
		return fmt.Errorf("%w; or remove this file alone, and the node makes it again from the journal", err)
	}
	return nil
}

// open opens the file, and creates it if there is none.
func (x *Index) open() error {
	db, err := openBolt(x.path, &bbolt.Options{Timeout: lockTimeout, FreelistType: bbolt.FreelistMapType})
	if err != nil {
		return err
	}
	x.db = db
	if err := db.Update(x.claim); err != nil {
		return errors.Join(err, db.Close())
	}
	return nil
}

// claim writes the format and the owner into a new file, or checks them.
func (x *Index) claim(tx *bbolt.Tx) error {
	file, err := os.Stat(x.path)
	if err != nil {
		return fmt.Errorf("open the index of statements: %w", err)
	}
	if file.Size() < tx.Size() {
		return damaged("%d of %d bytes are there", file.Size(), tx.Size())
	}
	want := fmt.Sprintf("%s%d layout %d of %s", formatPrefix, formatVersion, formatLayout, x.owner)
	if state := tx.Bucket(bucketState); state != nil {
		got := string(state.Get([]byte("format")))
		if !strings.HasPrefix(got, formatPrefix) {
			return damaged("its format is %.200q", got)
		}
		if got != want {
			return fmt.Errorf("%w: its format is %.200q, want %q", errOtherFormat, got, want)
		}
		_, err := newReader(tx).Position()
		return err
	}
	if name, _ := tx.Cursor().First(); name != nil {
		return damaged("it names no format")
	}
	if !tx.Writable() {
		return nil
	}
	if err := create(tx, want); err != nil {
		return fmt.Errorf("create the index of statements: %w", err)
	}
	return nil
}

func create(tx *bbolt.Tx, format string) error {
	state, err := tx.CreateBucket(bucketState)
	if err != nil {
		return err
	}
	if err := state.Put([]byte("format"), []byte(format)); err != nil {
		return err
	}
	return createTable(tx)
}

// Reset replaces the file by an empty one.
func (x *Index) Reset() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.db != nil {
		_ = guarded(x.db.Close) // the file is of no use any more
		x.db = nil
	}
	if err := os.Remove(x.path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("replace the index of statements: %w", err)
	}
	return guarded(x.open)
}

// Close closes the file.
func (x *Index) Close() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.closed = true
	if x.db == nil {
		return nil
	}
	db := x.db
	x.db = nil
	return guarded(db.Close)
}

// Read calls f with the content after one of the writes.
func (x *Index) Read(f func(*Reader) error) error {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if x.db == nil {
		return x.missing()
	}
	return guarded(func() error {
		return x.db.View(func(tx *bbolt.Tx) error {
			r := newReader(tx)
			return r.result(f(r))
		})
	})
}

// Position returns how far the index is.
func (x *Index) Position() (p Position, err error) {
	err = x.Read(func(r *Reader) error {
		p, err = r.Position()
		return err
	})
	return p, err
}

// missing returns the error for an index without a file. After a failed [Index.Reset] it is damage, so
// that the next Reset tries again.
func (x *Index) missing() error {
	if x.closed {
		return errClosed
	}
	return damaged("it has no file")
}

// guarded returns a panic of bbolt as damage. bbolt trusts its file, which is mapped into memory, so a
// damaged page can mislead it, and a bad sector causes a fault in any reader of a row. Other panics are
// errors in this program, which a new file would not mend. They do not stop the node, because all nodes
// would stop at the same receipt.
func guarded(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		fault := recover()
		if fault == nil {
			return
		}
		_, unreadable := fault.(interface{ Addr() uintptr })
		if at := panicked(); unreadable || strings.HasPrefix(at.Function, bboltCode) {
			err = damaged("%v", fault)
		} else {
			err = fmt.Errorf("a bug at %s:%d: %v", at.File, at.Line, fault)
		}
	}()
	return f()
}

const (
	bboltCode = "go.etcd.io/bbolt"
	ownCode   = "github.com/tallyvault/tallyvault/"
)

// panicked returns the place in bbolt or in this program where the panic began that is being recovered.
func panicked() runtime.Frame {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	for inside, more := false, true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if inside && (strings.HasPrefix(f.Function, bboltCode) || strings.HasPrefix(f.Function, ownCode)) {
			return f
		}
		inside = inside || f.Function == "runtime.gopanic"
	}
	return runtime.Frame{}
}
