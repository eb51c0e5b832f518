// Package storagefault keeps the errors of storage that a running node survives. The node's status, its conditions and
// its metrics all come from this one set.
//
// A fault begins when an operation on a file fails. It ends only when the same operation succeeds, never because time
// has passed. So somebody must repeat the operation: its owner in the course of its work, or [Set.Run].
//
// Report an operation at the place that does the I/O. There no error of a client or a peer can be mistaken for one of the disk.
package storagefault

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
)

// A Part is one use that a node makes of its storage. Nodes send these names to each other, so they never change.
type Part string

// The parts.
const (
	OpenFile         Part = "open_file"
	NeededFile       Part = "needed_file"
	Journal          Part = "journal"
	TakenSnapshot    Part = "taken_snapshot"
	StoredSnapshot   Part = "stored_snapshot"
	ReceivedSnapshot Part = "received_snapshot"
	Statements       Part = "statements"
	Books            Part = "books"
	Inbox            Part = "inbox"
	Certificate      Part = "certificate"
	Evidence         Part = "evidence"
	Witnessing       Part = "witnessing"
	Notes            Part = "notes"
	DiskSpace        Part = "disk_space"
)

// Parts returns all parts.
func Parts() []Part {
	return []Part{
		OpenFile, NeededFile, Journal, TakenSnapshot, StoredSnapshot, ReceivedSnapshot,
		Statements, Books, Inbox, Certificate, Evidence, Witnessing, Notes, DiskSpace,
	}
}

// An Operation is a read or a write that can fail. Part and Name identify it.
type Operation struct {
	Part Part
	Name string // separates the operations of one part; only the log shows it
	// Repeat does the operation again. It is nil if the owner does that by itself.
	Repeat func() error
}

// A Fault describes the failed operations of one part. Everybody may read it, so it has no path and no content of a file.
type Fault struct {
	Part  Part   `json:"part"`
	Cause string `json:"cause,omitempty"` // the error of the operating system, if there was one
	ForMs int64  `json:"for_ms"`          // time since the first failure
	Over  bool   `json:"over,omitempty"`  // the operations have succeeded since
}

const (
	// shownFor is the least time for which a fault is listed, so that monitoring sees a short one too.
	shownFor = 30 * time.Second
	// maxOperations limits the failed operations that are kept for one part. The part has its fault without the others.
	maxOperations = 16
)

// A Set has the faults of one node. It is safe for concurrent use. A nil Set ignores reports.
type Set struct {
	log *slog.Logger

	mu    sync.Mutex
	parts map[Part]*partState
}

// partState is the history of one part.
type partState struct {
	failed []*failure // the oldest first
	began  time.Time  // of the newest fault
	cause  string
	count  uint64 // of all errors
}

// A failure is an operation with the cause of its newest error.
type failure struct {
	Operation
	cause string
}

// New returns an empty set, which logs the beginning and the end of each fault.
func New(log *slog.Logger) *Set { return &Set{log: log, parts: map[Part]*partState{}} }

// Report records the result of an operation. An error begins a fault or continues it, and nil ends it.
func (s *Set) Report(op Operation, err error) {
	switch {
	case s == nil:
	case err == nil:
		if s.end(op) {
			s.log.Info("an operation on the node's storage works again", "part", string(op.Part), "name", op.Name)
		}
	case s.begin(op, err):
		s.log.Error("an operation on the node's storage failed", "part", string(op.Part), "name", op.Name, "error", err)
	}
}

// begin records an error, and reports whether the operation worked before or had another cause.
func (s *Set) begin(op Operation, err error) (news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.parts[op.Part]
	if p == nil {
		p = &partState{}
		s.parts[op.Part] = p
	}
	if len(p.failed) == 0 {
		p.began = time.Now()
	}
	p.count++
	p.cause = causeOf(err)
	now := &failure{Operation: op, cause: p.cause}
	if i := p.find(op.Name); i >= 0 {
		news = p.failed[i].cause != now.cause
		p.failed[i] = now
		return news
	}
	if len(p.failed) == maxOperations {
		return false
	}
	p.failed = append(p.failed, now)
	return true
}

// end forgets an operation, and reports whether it had failed.
func (s *Set) end(op Operation) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.parts[op.Part]
	if p == nil {
		return false
	}
	i := p.find(op.Name)
	if i >= 0 {
		p.failed = slices.Delete(p.failed, i, i+1)
	}
	return i >= 0
}

func (p *partState) find(name string) int {
	return slices.IndexFunc(p.failed, func(f *failure) bool { return f.Name == name })
}

// List returns the faults in the order of [Parts]. It never waits for a disk.
func (s *Set) List() (faults []Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, part := range Parts() {
		p := s.parts[part]
		if p == nil {
			continue
		}
		age, over := time.Since(p.began), len(p.failed) == 0
		if !over || age < shownFor {
			faults = append(faults, Fault{Part: part, Cause: p.cause, ForMs: age.Milliseconds(), Over: over})
		}
	}
	return faults
}

// Count returns the number of errors that a part has had, those of repetitions included.
func (s *Set) Count(part Part) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.parts[part]; p != nil {
		return p.count
	}
	return 0
}

// Run repeats the failed operations at an interval, until ctx ends.
func (s *Set) Run(ctx context.Context, every time.Duration) {
	for wait.Sleep(ctx, every) == nil {
		for _, op := range s.repeatable() {
			s.Report(op, op.Repeat())
		}
	}
}

func (s *Set) repeatable() (operations []Operation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.parts {
		for _, f := range p.failed {
			if f.Repeat != nil {
				operations = append(operations, f.Operation)
			}
		}
	}
	return operations
}

// OfFile reports whether an error comes from an operation on a file. It separates these from the errors of a peer
// where one call can return both.
func OfFile(err error) bool {
	_, ofPath := errors.AsType[*fs.PathError](err)
	_, ofLink := errors.AsType[*os.LinkError](err)
	return ofPath || ofLink
}

// causeOf returns the words of the operating system for an error, or "".
func causeOf(err error) string {
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return number.Error()
	}
	return ""
}
