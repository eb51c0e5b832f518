package logstore

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
)

// ErrLocked is returned by Open while another process has the log open.
var ErrLocked = errors.New("raft log is open in another process, so this node is running already: use that process, or stop it first")

// ErrClosed is returned by the use of a closed store.
var ErrClosed = errors.New("raft log is closed")

// A DamagedError means that data which this node acknowledged is missing, altered,
// unreadable or stale.
type DamagedError struct {
	Path    string // the damaged file
	Problem string // description of the damage
	Index   uint64 // index of the damaged entry, 0 if the damage is not in one entry
	Err     error  // the cause, if there was an error
}

// replaceNode is the only remedy. A voter that lost a vote or an entry can cause two
// leaders in one term, or the loss of a command that was confirmed. So its log must not
// be repaired; only a new node, which has made no promises yet, can take its place.
const replaceNode = "; do not start this node with it again, and do not remove or restore single files: " +
	"this node must be rebuilt from its peers. Keep its data directory for analysis and the other nodes running; " +
	"they continue without it if they have a quorum. Replace it by a new node with a new name and new keys: " +
	"the committee's threshold command replace_node, see runbooks/replace-node.md"

func (e *DamagedError) Error() string {
	s := "raft log is corrupt: " + e.Path + ": "
	if e.Index != 0 {
		s += fmt.Sprintf("entry %d: ", e.Index)
	}
	s += e.Problem
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return s + replaceNode
}

func (e *DamagedError) Unwrap() error { return e.Err }

// A failure keeps the first error that ended the use of the store.
type failure struct {
	report func(error)

	mu  sync.Mutex
	err error
}

// stop records err unless there is an earlier error, and returns the recorded one. It
// reports the first error once, without holding a lock.
func (f *failure) stop(err error) error {
	f.mu.Lock()
	first := f.err == nil
	if first {
		f.err = err
	}
	recorded := f.err
	f.mu.Unlock()
	if first && !errors.Is(err, ErrClosed) {
		f.report(err)
	}
	return recorded
}

func (f *failure) get() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

// guard calls bolt and turns its panics into errors. Bolt reads its file through a
// memory map and trusts it. A page that was damaged after the check at opening makes
// bolt panic. An unreadable page, or a file that was cut, causes a memory fault. With
// an error, the process can report the reason before it ends.
func guard(call func() error) (err error) {
	before := debug.SetPanicOnFault(true)
	defer func() {
		debug.SetPanicOnFault(before)
		if p := recover(); p != nil {
			err = &panicError{p}
		}
	}()
	return call()
}

// A panicError means that bolt panicked, and may still hold its locks.
type panicError struct{ panicked any }

func (e *panicError) Error() string { return fmt.Sprintf("bolt panicked: %v", e.panicked) }
