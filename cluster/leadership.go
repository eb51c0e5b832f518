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

	"github.com/tallyvault/tallyvault/fsm"
)

// maxProposedEntries is how many entries the leader proposes before the first of them is
// applied. It is small, so that under load many commands share an entry instead of many
// entries sharing a disk write.
const maxProposedEntries = 4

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
	log       *slog.Logger
	// idleTick is the interval between ticks of an idle cluster.
	idleTick time.Duration

	queue       *queue
	ticks       chan *tick
	tickNow     chan struct{} // holds the request of [Node.Tick]
	slots       chan struct{} // one for each proposed entry that is not applied yet
	cutLimiter  cutLimiter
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
	for {
		// Take a slot first: while none is free, commands collect in the queue.
		select {
		case <-ctx.Done():
			return
		case l.slots <- struct{}{}:
		}
		if !l.proposeNext(ctx) {
			return
		}
	}
}

// proposeNext waits for commands or a tick and uses one slot for the entry.
func (l *leadership) proposeNext(ctx context.Context) bool {
	wake := l.queue.wake
	var relief <-chan struct{}
	if l.monitor.shouldWait(l.proposed.Load(), time.Now()) {
		// Followers have to catch up first; only ticks continue.
		relief, wake = l.monitor.changed.next(), nil
	}
	select {
	case <-ctx.Done():
		<-l.slots
		return false
	case <-relief:
		<-l.slots
	case t := <-l.ticks:
		l.proposeEntry(&fsm.Entry{ClockStatements: t.statements}, nil, t)
	case <-wake:
		taken := l.queue.take()
		if len(taken) == 0 {
			<-l.slots
			return true
		}
		commands := make([]*fsm.Command, len(taken))
		for i, item := range taken {
			commands[i] = item.command
		}
		l.proposeEntry(&fsm.Entry{Commands: commands}, taken, nil)
	}
	return true
}

// proposeEntry completes an entry and gives it to Raft. Raft logs entries in the order of
// these calls. The entries of a term have no holes, because an entry that Raft refuses
// ends the term or the leadership.
func (l *leadership) proposeEntry(e *fsm.Entry, items []queuedCommand, t *tick) {
	e.Number = l.proposed.Load() + 1
	// A leader's clock moves time only within the bounds of the majority's clocks, but a
	// value out of range would make all nodes refuse the entry.
	e.At = min(max(l.clock().UnixMilli(), 0), maxClock)
	l.markCut(e)
	data := e.Append(logPrefix(l.term))
	l.replica.ownEntries.put(l.term, data[termLen:], e)
	l.proposed.Store(e.Number)
	future := l.raft.Apply(data, 0)
	l.proposals.Go(func() { l.awaitOutcome(future, items, t) })
}

// markCut marks the entry as a cut if one is needed and the last is old enough. To a tick with
// statements it adds the cosignatures of the newest final cut.
func (l *leadership) markCut(e *fsm.Entry) {
	view := l.replica.view.Load()
	if len(view.Alarms()) > 0 {
		return
	}
	bytes := 0
	for _, c := range e.Commands {
		bytes += len(c.Payload)
	}
	// An early cut is of use only if the last one is final. And digests are due after a number of cuts.
	c := l.collector.collected.Load()
	early := bytes >= largeEntry && c != nil && c.Cut == view.Cut().Number && l.replica.digesting.Load() == 0
	e.Cut = view.NeedsCut() && l.cutLimiter.allow(early)
	// It does not matter whether an earlier entry carried some of the cosignatures that complete a change.
	if c != nil && len(e.ClockStatements) > 0 && fitsHeader(view, c) && (c.Cut > view.Final().Number || view.CompletesChange(c)) {
		e.Cosigned = c
	}
}

// fitsHeader reports whether a header may carry the cosignatures. Their cut must still be
// in the state when the entry is applied; otherwise all nodes would refuse the entry.
func fitsHeader(view *fsm.View, c *fsm.Cosigned) bool {
	const margin = 8
	_, known := view.CutNumbered(c.Cut)
	return known && c.Cut+margin >= view.Cut().Number
}

// awaitOutcome waits for a proposed entry. If it is applied, its callers have been
// answered by then; otherwise awaitOutcome answers them.
func (l *leadership) awaitOutcome(future raft.ApplyFuture, items []queuedCommand, t *tick) {
	err := l.awaitApplied(future)
	if t != nil {
		t.applied <- err
	}
	<-l.slots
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
