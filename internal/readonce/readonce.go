// Package readonce lets the steps of one decision share their reads.
//
// Under a context with a [Memory], the Go client sends equal reads once, also if they run at the same time. So each step
// reads what it needs without knowing the others, and a read that was begun [Ahead] costs no further round trip.
//
// A memory has no sense of time. Its owner calls [Memory.Forget] when the state may have changed: after a question to a
// person, and after a command was sent. Never poll under it.
package readonce

import (
	"context"
	"sync"
)

// A Memory has the results of reads. Its zero value is empty. It is safe for concurrent use.
type Memory struct {
	mu    sync.Mutex
	reads map[any]*read
}

// A read is running or has ended.
type read struct {
	done      chan struct{}
	result    any
	abandoned bool // its caller's context has ended, so the result says nothing to others
}

type memoryKey struct{}

// With returns a context whose reads go through a memory. With nil, they go through none.
func With(ctx context.Context, m *Memory) context.Context {
	return context.WithValue(ctx, memoryKey{}, m)
}

// Ensure returns a context with a memory: ctx if it has one.
func Ensure(ctx context.Context) context.Context {
	if memoryOf(ctx) != nil {
		return ctx
	}
	return With(ctx, &Memory{})
}

func memoryOf(ctx context.Context) *Memory {
	m, _ := ctx.Value(memoryKey{}).(*Memory)
	return m
}

// Forget drops all results, and those of running reads.
func (m *Memory) Forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reads = nil
}

// Do returns the result of fetch, or that of another call with the same key. Callers must not change it. A result that
// is not answered goes only to the calls that wait for it.
func Do[T any](ctx context.Context, key any, fetch func() (result T, answered bool)) T {
	for m := memoryOf(ctx); m != nil && ctx.Err() == nil; {
		r, isNew := m.begin(key)
		if isNew {
			result, answered := fetch()
			r.result = result
			r.abandoned = !answered && ctx.Err() != nil
			if !answered {
				m.drop(key, r)
			}
			close(r.done)
			return result
		}
		select {
		case <-r.done:
			if !r.abandoned {
				return r.result.(T)
			}
		case <-ctx.Done():
		}
	}
	result, _ := fetch()
	return result
}

func (m *Memory) begin(key any) (r *read, isNew bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.reads[key]; r != nil {
		return r, false
	}
	if m.reads == nil {
		m.reads = map[any]*read{}
	}
	m.reads[key] = &read{done: make(chan struct{})}
	return m.reads[key], true
}

func (m *Memory) drop(key any, r *read) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.reads[key] == r {
		delete(m.reads, key)
	}
}

// Ahead begins steps side by side, only so that the memory of ctx gets their reads. The caller must call stop, which
// cancels the steps that still run.
func Ahead(ctx context.Context, steps ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, step := range steps {
		running.Go(func() { step(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}
