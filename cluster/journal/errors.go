package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
)

// ErrReadOnly is returned by a write to a journal that OpenReadOnly opened.
var ErrReadOnly = errors.New("journal is open for reading only")

// ErrClosed is returned by the use of a closed journal.
var ErrClosed = errors.New("journal is closed")

// ErrLocked is returned by Open while another process has the journal open for writing.
var ErrLocked = errors.New("journal is open in another process")

// A DamagedError means that data which a mark declared durable is missing or altered.
// A node repairs some of it; see [IsRepairable].
type DamagedError struct {
	File    string // relative to the journal's directory
	Problem string
	Index   uint64 // first record, leaf or row concerned, 0 for a whole file
	Err     error  // the error of the operating system, if there was one
}

func (e *DamagedError) Error() string {
	s := fmt.Sprintf("journal is corrupt: %s: %s (at %d)", e.File, e.Problem, e.Index)
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	if e.repairable() {
		return s + "; a running node repairs this file with the help of its peers (runbooks/node-down.md#the-journal-cannot-be-read)"
	}
	return s + "; nothing here may be repaired or removed: keep the directory, and replace this node by a new one " +
		"(the committee's threshold command replace_node, see runbooks/replace-node.md)"
}

func (e *DamagedError) Unwrap() error { return e.Err }

// repairable reports whether the file is sealed or derived.
func (e *DamagedError) repairable() bool {
	return e.File == hashesName || slices.Contains([]string{sealedSuffix, runSuffix, genSuffix}, filepath.Ext(e.File))
}

// IsRepairable reports whether an error is damage of a sealed segment, of the hashes or of the index. Damage of the mark
// or of a plain segment is not: the node must be replaced.
func IsRepairable(err error) bool {
	damage, damaged := errors.AsType[*DamagedError](err)
	return damaged && damage.repairable()
}

// accessErrors say nothing about the content of a file: the operating system refused to open
// or read it, or had no resources for it.
var accessErrors = []error{
	fs.ErrPermission, syscall.EROFS, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM,
}

func isAccess(err error) bool {
	return slices.ContainsFunc(accessErrors, func(cause error) bool { return errors.Is(err, cause) })
}

// orAccess returns the damage, unless its cause is a matter of access. Then the data may be
// intact, and nobody must replace a node for it.
func (e *DamagedError) orAccess() error {
	if isAccess(e.Err) {
		return fmt.Errorf("journal cannot be used: %s: %w; its data may be intact: keep it, and fix the access problem (tallyvault node doctor)", e.File, e.Err)
	}
	return e
}

// A DivergedError means that a record was appended again with other bytes than the
// stored ones. The state machine is deterministic, so one of the two histories is
// wrong.
type DivergedError struct {
	Sequence string // "leaves" or "outcomes"
	Index    uint64
}

func (e *DivergedError) Error() string {
	return fmt.Sprintf("append to journal: %s record %d differs from the stored one", e.Sequence, e.Index)
}

// A GapError means that the appended records would leave a gap behind the stored ones.
type GapError struct {
	Sequence    string
	Have, First uint64
}

func (e *GapError) Error() string {
	return fmt.Sprintf("append to journal: %s record %d would leave a gap, the next one is %d", e.Sequence, e.First, e.Have)
}

// A RangeError means that a request concerns a record, tree or tile that the journal
// does not have yet, or that cannot exist.
type RangeError struct {
	Name     string
	Got, Max uint64 // Max is the first value that is too large
}

func (e *RangeError) Error() string {
	return fmt.Sprintf("%s %d is out of range, want less than %d", e.Name, e.Got, e.Max)
}

// A failure keeps the first error of any writer, in the foreground or in the
// background. Once it is set, nothing is written any more.
type failure struct {
	mu  sync.Mutex
	err error
}

// set records err unless there is an earlier error.
func (f *failure) set(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = cmp.Or(f.err, err)
}

func (f *failure) get() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}
