package transfer

import (
	"context"
	"math"
	"sync"
	"time"
)

// A movable is a context whose deadline can move. At the deadline its error is [context.DeadlineExceeded], also for the
// contexts below it. Its method Deadline returns that of the parent, so shorter limits below it keep their own timers.
type movable struct {
	context.Context // ends with this one, and has its cause
	cancel          context.CancelCauseFunc
	done            chan struct{}

	mu    sync.Mutex
	timer *time.Timer
	err   error
}

// start begins the time. When the timer fires, due returns the deadline, which may have moved, and the cause of an end.
// It is called with the lock held.
func (m *movable) start(parent context.Context, first time.Duration, due func() (time.Time, error)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Context, m.cancel = context.WithCancelCause(parent)
	m.done = make(chan struct{})
	m.timer = time.AfterFunc(first, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		deadline, cause := due()
		if left := time.Until(deadline); left > 0 && m.err == nil {
			m.timer.Reset(left)
			return
		}
		m.finish(context.DeadlineExceeded, cause)
	})
	if first <= 0 {
		_, cause := due()
		m.finish(context.DeadlineExceeded, cause)
	}
	context.AfterFunc(m.Context, func() { _ = m.Err() })
}

// finish ends the context. An earlier end of the parent counts instead. The caller holds the lock.
func (m *movable) finish(err, cause error) {
	if m.err != nil {
		return
	}
	if earlier := m.Context.Err(); earlier != nil {
		err = earlier
	}
	m.err = err
	m.timer.Stop()
	m.cancel(cause)
	close(m.done)
}

// End cancels the context and releases its timer.
func (m *movable) End() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.finish(context.Canceled, nil)
}

// Done implements context.Context.
func (m *movable) Done() <-chan struct{} { return m.done }

// Err implements context.Context.
func (m *movable) Err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.Context.Err(); err != nil {
		m.finish(err, nil)
	}
	return m.err
}

// A Limit is the context of a job. It ends after its time, which does not pass while a transfer below it moves.
type Limit struct {
	movable
	outer    *Limit
	timeout  time.Duration
	restarts bool // with each byte
	deadline time.Time
	excused  time.Time // the end of the last span that did not count, so that transfers side by side count once
}

type limitKey struct{}

// limitOf returns the innermost limit of a context, or nil.
func limitOf(ctx context.Context) *Limit {
	l, _ := ctx.Value(limitKey{}).(*Limit)
	return l
}

// NewLimit begins the time of a job. The caller must call End.
func NewLimit(parent context.Context, timeout time.Duration) *Limit {
	l := &Limit{outer: limitOf(parent), timeout: timeout, deadline: time.Now().Add(timeout)}
	l.start(parent, timeout, func() (time.Time, error) { return l.deadline, context.DeadlineExceeded })
	return l
}

// WithTimeout is [NewLimit] in the form of [context.WithTimeout], which it replaces around requests.
func WithTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	l := NewLimit(parent, timeout)
	return l, l.End
}

// silencesInAJob bounds a job under [WithSilence] whose peer sends a few bytes again and again.
const silencesInAJob = 6

// WithSilence is [WithTimeout] for a peer that may be absent: its time begins again with each byte. A job that polls or
// retries ends after six times the silence, counted as by [WithTimeout].
func WithSilence(parent context.Context, silence time.Duration) (context.Context, context.CancelFunc) {
	l := NewSilenceLimit(parent, silence)
	return l, l.End
}

// NewSilenceLimit is [WithSilence] in the form of [NewLimit].
func NewSilenceLimit(parent context.Context, silence time.Duration) *Limit {
	whole := NewLimit(parent, min(silence, math.MaxInt64/silencesInAJob)*silencesInAJob)
	l := NewLimit(whole, silence)
	l.restarts = true
	context.AfterFunc(l, whole.End)
	return l
}

// Waiting returns a context whose transfers earn the jobs around it no time. It is for a stream that never ends by itself.
func Waiting(ctx context.Context) context.Context {
	return context.WithValue(ctx, limitKey{}, (*Limit)(nil))
}

// Value implements context.Context.
func (l *Limit) Value(key any) any {
	if key == (limitKey{}) {
		return l
	}
	return l.Context.Value(key)
}

// Restart gives the job its whole time again, after progress that only the caller can see.
func (l *Limit) Restart() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.excused = time.Now()
	l.deadline = l.excused.Add(l.timeout)
}

// Shorten lowers the job's time, from now on. It never moves the deadline to a later time.
func (l *Limit) Shorten(timeout time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.timeout = min(l.timeout, timeout)
	if soon := now.Add(timeout); soon.Before(l.deadline) && l.err == nil {
		l.deadline = soon
		l.timer.Reset(timeout)
	}
}

// excuse takes a span out of the time that has passed.
func (l *Limit) excuse(from, to time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if began := l.deadline.Add(-l.timeout); from.Before(began) {
		from = began
	}
	if from.Before(l.excused) {
		from = l.excused
	}
	if to.After(from) {
		l.deadline = l.deadline.Add(to.Sub(from))
		l.excused = to
	}
}

// Deadline returns the time at which a context ends if no transfer moves until then.
func Deadline(ctx context.Context) (deadline time.Time, ok bool) {
	deadline, ok = ctx.Deadline()
	for l := limitOf(ctx); l != nil && ctx.Done() != nil; l = l.outer {
		l.mu.Lock()
		if l.err == nil && (!ok || l.deadline.Before(deadline)) {
			deadline, ok = l.deadline, true
		}
		l.mu.Unlock()
	}
	return deadline, ok
}
