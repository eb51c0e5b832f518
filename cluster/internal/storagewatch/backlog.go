package storagewatch

import (
	"sync"
	"time"
)

// A Backlog measures how long a snapshot has been due. It looks only at results, so it also finds a snapshot that is
// postponed again and again, or that never ends. Raft's log grows meanwhile. It is safe for concurrent use.
type Backlog struct {
	mu   sync.Mutex
	last Sample
	due  time.Time // zero while no snapshot is due
}

// A Sample is the state of a node at one moment.
type Sample struct {
	Applied   uint64 // Raft's index of the last applied entry
	Snapshot  uint64 // that of the newest snapshot's last entry
	Threshold uint64 // the difference from which a snapshot is due
	Records   uint64 // leaves and outcomes in the journal
	// CatchingUp is true while the node is behind or fetches its journal. It cannot take a snapshot then.
	CatchingUp bool
}

// entries returns the number of applied entries that no snapshot covers.
func (s Sample) entries() uint64 { return s.Applied - min(s.Applied, s.Snapshot) }

// Add records a sample. The time begins anew with each snapshot, and while a node that catches up makes progress.
func (b *Backlog) Add(s Sample) {
	b.mu.Lock()
	defer b.mu.Unlock()
	excused := s.CatchingUp && s.Records > b.last.Records
	switch {
	case s.entries() < s.Threshold:
		b.due = time.Time{}
	case b.due.IsZero(), s.Snapshot != b.last.Snapshot, excused:
		b.due = time.Now()
	}
	b.last = s
}

// Size returns the number of applied entries that no snapshot covers, and for how long a snapshot has been due.
func (b *Backlog) Size() (entries uint64, due time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.due.IsZero() {
		due = time.Since(b.due)
	}
	return b.last.entries(), due
}
