package shell

import (
	"context"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// TimeLimit returns the context for a command's requests. It ends after --timeout, but that time does not pass while a
// transfer moves. The parent is c.Context, or a context below it.
func TimeLimit(parent context.Context, c *cli.Context) (context.Context, context.CancelFunc) {
	return transfer.WithTimeout(parent, c.Duration("timeout"))
}

// offlineAfter is the silence after which a person who may be offline goes on without the nodes.
const offlineAfter = 5 * time.Second

// OfflineLimit returns the context for requests that a command can do without, by a client that does not retry. It
// ends only when the nodes are silent, so a slow link loses no check.
func OfflineLimit(c *cli.Context) (context.Context, context.CancelFunc) {
	return transfer.WithSilence(c.Context, offlineAfter)
}

// indexingSaidEvery is the time between two messages about a node that makes its index.
const indexingSaidEvery = 10 * time.Second

// A connectedLimit is the [TimeLimit] of a command with a client of its own. Its time begins again while a node advances
// with the index that the command waits for. For a command that only reads, it does so with every answer: a long read
// fails only if the nodes are silent.
type connectedLimit struct {
	c *cli.Context

	mu      sync.Mutex
	limit   *transfer.Limit // nil before the start
	indexed uint64
	said    time.Time
}

// start begins the time. The caller must end the limit.
func (l *connectedLimit) start() *transfer.Limit {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit = transfer.NewLimit(l.c.Context, l.c.Duration("timeout"))
	return l.limit
}

// restart begins the time again. The caller holds the lock.
func (l *connectedLimit) restart() {
	if l.limit != nil {
		l.limit.Restart()
	}
}

func (l *connectedLimit) answered() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if HasFlag(l.c.Command, "stale") {
		l.restart()
	}
}

func (l *connectedLimit) indexing(indexed, leaves uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if indexed > l.indexed {
		l.indexed = indexed
		l.restart()
	}
	if time.Since(l.said) >= indexingSaidEvery {
		l.said = time.Now()
		PrintMessage(l.c, "Waiting for a node that reads its journal for these figures: %s of %s leaves.\n", phrase.Number(indexed), phrase.Number(leaves))
	}
}
