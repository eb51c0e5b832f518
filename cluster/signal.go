package cluster

import (
	"context"
	"sync"
	"time"
)

// A signal wakes all goroutines that wait for a change. A waiter first takes the channel
// from next and then reads the condition, so that it misses no change.
type signal struct {
	mu sync.Mutex
	ch chan struct{}
}

// next returns a channel that the next call of fire closes.
func (s *signal) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch == nil {
		s.ch = make(chan struct{})
	}
	return s.ch
}

func (s *signal) fire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch != nil {
		close(s.ch)
		s.ch = nil
	}
}

// until waits until a condition holds, and returns false if ctx ends first.
func (s *signal) until(ctx context.Context, holds func() bool) bool {
	for {
		changed := s.next()
		if holds() {
			return true
		}
		if !await(ctx, changed) {
			return false
		}
	}
}

// await waits for a channel, and returns false if ctx ends first.
func await[T any](ctx context.Context, ch <-chan T) bool {
	select {
	case <-ctx.Done():
		return false
	case <-ch:
		return true
	}
}

// pause waits for d and reports whether ctx is still active.
func pause(ctx context.Context, d time.Duration) bool { return await(ctx, time.After(d)) }

// spawn runs f in a goroutine, which ends even if nobody receives its result.
func spawn(f func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	return result
}

// offer sends a value unless one is waiting already.
func offer[T any](to chan<- T, value T) {
	select {
	case to <- value:
	default:
	}
}
