package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/internal/flight"
	"github.com/tallyvault/tallyvault/cluster/internal/linger"
	"github.com/tallyvault/tallyvault/fsm"
)

// workingEntries is how many entries the leader proposes before the first of them is applied, besides those that
// the distance of its followers adds. It is small, so that under load many commands share an entry instead of many
// entries sharing a disk write.
const workingEntries = 4

// A leadership is the leadership of one node in one term. It numbers entries, packs
// commands into them, and proposes ticks. It begins behind Raft's barrier, when this node
// has applied all entries of earlier terms and so knows the next number. It accepts
// commands once its first tick is applied.
//
// It ends when Raft reports that the leadership is lost, or when a proposal fails. The
// numbers it has assigned may then never appear in the log, so that only a new leadership
// can continue the count.
type leadership struct {
	term      uint64
	raft      *raft.Raft
	replica   *replica
	pending   *pendingCommands
	clock     func() time.Time
	clocks    *committeeClock
	collector *cosignatureCollector
	monitor   *peerMonitor
	confirm   confirmLeader
	log       *slog.Logger
	// idleTick is the interval between ticks of an idle cluster.
	idleTick time.Duration
	// roundTrip returns the time that a commit spends in the network.
	roundTrip func() time.Duration

	queue       *queue
	linger      *linger.Schedule
	ticks       chan *tick
	tickNow     chan struct{}  // holds the request for a tick at once
	window      *flight.Window // of the proposed entries that are not applied yet
	cuts        cutSchedule    // only propose uses it
	pacer       pacer          // only propose uses it
	duePace     duePace
	raftStopped <-chan struct{} // closed once this run of Raft has stopped

	ctx       context.Context // ends with this leadership
	stop      context.CancelCauseFunc
	ended     chan struct{} // closed when run has returned
	accepting atomic.Bool   // whether commands are accepted
	proposed  atomic.Uint64 // number of the last entry given to Raft
	proposals sync.WaitGroup

	// timeRead is when the clocks were read for the newest applied tick. It is set before accepting.
	timeRead atomic.Pointer[time.Time]
}

// errLeadershipLost ends a leadership whose term is over.
var errLeadershipLost = errors.New("this node no longer leads")

// run leads until stop is called or a proposal fails, and returns the reason.
func (l *leadership) run() error {
	ctx := l.ctx
	defer close(l.ended)
	defer l.accepting.Store(false)
	if err := l.awaitFuture(l.raft.Barrier(0)); err != nil {
		return fmt.Errorf("wait for Raft's barrier: %w", err)
	}
	if l.raft.State() != raft.Leader || l.raft.CurrentTerm() != l.term {
		return errLeadershipLost
	}
	l.proposed.Store(l.replica.view.Load().Number())
	var wait sync.WaitGroup
	wait.Go(func() { l.collector.run(ctx) })
	wait.Go(func() { l.reconcile(ctx) })
	wait.Go(func() { l.runTicks(ctx) })
	l.propose(ctx)
	l.accepting.Store(false)
	for _, item := range l.queue.close() {
		l.pending.fail(item.pending, unavailable("the leader has changed"))
	}
	l.proposals.Wait()
	wait.Wait()
	return context.Cause(ctx)
}

// propose is the only function that numbers entries and gives them to Raft.
func (l *leadership) propose(ctx context.Context) {
	// While the window is full, commands collect in the queue.
	for ctx.Err() == nil && l.window.Wait(ctx.Done()) {
		l.proposeNext(ctx)
	}
}

// proposeNext waits for commands, a tick or a cut, and proposes them. A cut in an entry of its own may exceed the window.
func (l *leadership) proposeNext(ctx context.Context) {
	applied := l.replica.viewChanged.next()
	view := l.replica.view.Load()
	paced := l.untilPaced(view)
	var cutDue <-chan time.Time
	if wait, needed := l.untilCut(view); needed {
		cutDue = time.After(max(wait, paced))
	}
	wake := l.queue.wake
	var relief <-chan struct{}
	var collected, lookAgain <-chan time.Time
	if l.monitor.shouldWait(l.proposed.Load(), time.Now()) {
		// Followers have to catch up first; only ticks and cuts continue.
		relief, wake = l.monitor.changed.next(), nil
	} else if wait := l.untilRested(); wait > 0 {
		lookAgain, wake = time.After(wait), nil
	} else if l.queue.len() > 0 {
		if wait := max(l.untilCollected(), paced); wait > 0 {
			lookAgain = time.After(wait)
		} else {
			collected = time.After(0)
		}
	}
	select {
	case <-ctx.Done():
	case <-applied:
	case <-relief:
	case t := <-l.ticks:
		l.proposeEntry(&fsm.Entry{ClockStatements: t.statements, Cut: l.isCut(l.replica.view.Load())}, nil, t)
	case <-wake:
	case <-lookAgain:
	case <-collected:
		l.proposeCommands(l.queue.take())
	case <-cutDue:
		var taken []queuedCommand
		if wake != nil {
			taken = l.queue.take()
		}
		l.proposeCommands(taken)
	}
}

// untilCollected returns how much longer the queued commands wait for further ones.
func (l *leadership) untilCollected() time.Duration {
	readings, others := l.queue.content()
	if others > 0 {
		return 0
	}
	return l.linger.Wait(readings, l.roundTrip())
}

// proposeCommands proposes commands, and a cut if one is due.
func (l *leadership) proposeCommands(taken []queuedCommand) {
	var commands []*fsm.Command
	for _, item := range taken {
		commands = append(commands, item.command)
	}
	ahead, entry := entriesFor(commands, l.isCut(l.replica.view.Load()))
	if ahead != nil {
		l.proposeEntry(ahead, nil, nil)
	}
	if entry != nil {
		l.linger.Proposed()
		l.proposeEntry(entry, taken, nil)
	}
}

// proposeEntry completes an entry and gives it to Raft. Raft logs entries in the order of
// these calls. The entries of a term have no holes, because an entry that Raft refuses
// ends the term or the leadership.
func (l *leadership) proposeEntry(e *fsm.Entry, items []queuedCommand, t *tick) {
	e.Number = l.proposed.Load() + 1
	// A leader's clock moves time only within the bounds of the majority's clocks, but a
	// value out of range would make all nodes refuse the entry.
	e.At = min(max(l.clock().UnixMilli(), 0), maxClock)
	view := l.replica.view.Load()
	if t != nil && len(view.Alarms()) == 0 {
		e.Cosigned = l.collector.forHeader(view)
	}
	l.cuts.record(e)
	l.duePace.record(e)
	data := e.Append(logPrefix(l.term))
	l.replica.ownEntries.put(l.term, data[termLen:], e)
	l.proposed.Store(e.Number)
	l.window.Sent(len(data))
	future := l.raft.Apply(data, 0)
	l.proposals.Go(func() { l.awaitOutcome(future, items, t) })
}

// awaitOutcome waits for a proposed entry. If it is applied, its callers have been
// answered by then; otherwise awaitOutcome answers them.
func (l *leadership) awaitOutcome(future raft.ApplyFuture, items []queuedCommand, t *tick) {
	err := l.awaitApplied(future)
	if t != nil {
		t.applied <- err
	}
	l.window.Answered()
	if err == nil {
		return
	}
	l.stop(err)
	for _, item := range items {
		var answer error = &UnknownOutcome{ID: item.pending.id}
		if neverLogged(err) {
			answer = unavailable("the leader has changed")
		}
		l.pending.fail(item.pending, answer)
	}
}

// errRefusedEntry means that the state machine refused an entry that this node built.
var errRefusedEntry = errors.New("the state machine refused this leader's entry")

// awaitApplied waits until an entry is applied or lost.
func (l *leadership) awaitApplied(future raft.ApplyFuture) error {
	if err := l.awaitFuture(future); err != nil {
		return err
	}
	switch response := future.Response().(type) {
	case error:
		return response
	case *fsm.Result:
		if response.Refused {
			return errRefusedEntry
		}
	}
	return nil
}

// awaitFuture waits for a result from Raft. If Raft stops after committing an entry but
// before applying it, the future never completes and its goroutine remains; the process
// is ending then.
func (l *leadership) awaitFuture(future raft.Future) error {
	select {
	case err := <-spawn(future.Error):
		return err
	case <-l.raftStopped:
		return raft.ErrRaftShutdown
	}
}

// neverLogged reports whether an error proves that no node has the entry in its log.
// After any other error the entry may still be applied.
func neverLogged(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) ||
		errors.Is(err, raft.ErrEnqueueTimeout) || errors.Is(err, errRefusedEntry)
}

// retryAfter is the wait that clients are given while there is no leader.
const retryAfter = time.Second

func unavailable(reason string) error { return &Unavailable{Reason: reason, RetryAfter: retryAfter} }
