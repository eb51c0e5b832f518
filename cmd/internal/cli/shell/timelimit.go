package shell

import (
	"context"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// indexingSaidEvery is the time between two messages about a node that makes its index.
const indexingSaidEvery = 10 * time.Second

// A timeLimit is the context of a command, which ends after --timeout. That time begins again while a node advances
// with the index that the command waits for. For a command that only reads, it does so with every answer: a long read
// fails only if the nodes are silent.
type timeLimit struct {
	context.Context
	c     *cli.Context
	done  chan struct{}
	timer *time.Timer

	mu       sync.Mutex
	deadline time.Time
	err      error
	indexed  uint64
	said     time.Time
}

func newTimeLimit(c *cli.Context) *timeLimit {
	return &timeLimit{Context: c.Context, c: c, done: make(chan struct{})}
}

func (l *timeLimit) start() {
	l.deadline = time.Now().Add(l.c.Duration("timeout"))
	l.timer = time.AfterFunc(time.Until(l.deadline), func() { l.end(context.DeadlineExceeded) })
	context.AfterFunc(l.Context, func() { l.end(l.Context.Err()) })
}

func (l *timeLimit) end(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err == nil {
		l.err = err
		close(l.done)
	}
}

// extend begins the time again. The caller holds the lock.
func (l *timeLimit) extend() {
	if l.timer != nil {
		l.deadline = time.Now().Add(l.c.Duration("timeout"))
		l.timer.Reset(time.Until(l.deadline))
	}
}

func (l *timeLimit) answered() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if HasFlag(l.c.Command, "stale") {
		l.extend()
	}
}

func (l *timeLimit) indexing(indexed, leaves uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if indexed > l.indexed {
		l.indexed = indexed
		l.extend()
	}
	if time.Since(l.said) >= indexingSaidEvery {
		l.said = time.Now()
		PrintMessage(l.c, "Waiting for a node that reads its journal for these figures: %s of %s leaves.\n", phrase.Number(indexed), phrase.Number(leaves))
	}
}

// Done implements context.Context.
func (l *timeLimit) Done() <-chan struct{} { return l.done }

// Err implements context.Context.
func (l *timeLimit) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// Deadline implements context.Context. A command that only reads has none: shorter limits within it need their own timers.
func (l *timeLimit) Deadline() (time.Time, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.deadline, !HasFlag(l.c.Command, "stale")
}
