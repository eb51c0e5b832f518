package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// leafShare limits a leafFollower to one part in leafShare of the time while the node is busy, so that it does
	// not slow the node. When there is much to read, its user is late.
	leafShare = 30
	// busyShare is the part of the time that entries must take for a node to be busy, as a divisor.
	busyShare = 20
	// busyOver is the least time over which that part is measured. Under load, entries come in bursts.
	busyOver = time.Second
	// restLook is the time between two looks at whether a pause can end.
	restLook = 250 * time.Millisecond
	// leafStretch is how many bytes of leaves a leafFollower reads without a pause.
	leafStretch = 1 << 20
)

// A leafFollower reads the journal in order, beside the work of the node.
type leafFollower struct {
	replica *replica
	share   time.Duration // see leafShare
	urgent  func() bool   // whether somebody waits; it may be nil
	read    uint64        // number of leaves read
	load    loadMeter
}

// A loadMeter measures the load of a node for one goroutine.
type loadMeter struct {
	looked  time.Time     // at the node's load
	working time.Duration // the time that entries had taken then
	busy    bool
}

// isBusy reports whether the node applies many entries, or computes a digest for which finality waits.
func (m *loadMeter) isBusy(r *replica) bool {
	if since := time.Since(m.looked); since >= busyOver {
		working := r.working.total()
		m.looked, m.working, m.busy = time.Now(), working, (working-m.working)*busyShare > since
	}
	return m.busy || r.digests.isBusy()
}

// rest pauses after work of some length if the node is busy. The pause ends early when that is over, or when urgent
// returns true.
func (r *leafFollower) rest(ctx context.Context, work time.Duration) bool {
	for left := work * (r.share - 1); ; left -= restLook {
		if !r.load.isBusy(r.replica) || left <= 0 || r.isUrgent() {
			return ctx.Err() == nil
		}
		if !pause(ctx, min(left, restLook)) {
			return false
		}
	}
}

func (r *leafFollower) isUrgent() bool { return r.urgent != nil && r.urgent() }

// readTo passes the next leaves up to a size to a function. It returns the function's error as it is,
// and an error of the journal as an *unreadableError.
func (r *leafFollower) readTo(ctx context.Context, size uint64, use func(i uint64, leaf []byte) error) error {
	if r.read >= size {
		return nil
	}
	var wrong error
	began, left := time.Now(), leafStretch
	err := r.replica.journal.Leaves(r.read, size, func(i uint64, leaf []byte) error {
		wrong, r.read = use(i, leaf), i+1
		if left -= len(leaf); wrong == nil && (left < 0 || r.read == size) {
			if !r.rest(ctx, time.Since(began)) {
				wrong = ctx.Err()
			}
			began, left = time.Now(), leafStretch
		}
		return wrong
	})
	if err != nil && wrong == nil {
		return &unreadableError{err}
	}
	return wrong
}

// A stopwatch adds up the time of one goroutine's work.
type stopwatch struct {
	mu    sync.Mutex
	ended time.Duration
	began time.Time // of the work in progress, or zero
}

// begin begins some work, and returns the function that ends it.
func (s *stopwatch) begin() (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = time.Now()
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ended += time.Since(s.began)
		s.began = time.Time{}
	}
}

// total includes the work in progress. Without it, a node would seem idle during its longest entries.
func (s *stopwatch) total() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began.IsZero() {
		return s.ended
	}
	return s.ended + time.Since(s.began)
}

// An unreadableError reports that leaves could not be read, which says nothing about their
// content.
type unreadableError struct{ err error }

func (e *unreadableError) Error() string {
	return fmt.Sprintf("read receipts: %v", e.err)
}
func (e *unreadableError) Unwrap() error { return e.err }
