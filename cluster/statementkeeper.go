package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

const (
	// statementsEvery is the time between two looks at the length of the journal.
	statementsEvery = 5 * time.Second
	// statementsLeaves is the number of new leaves for which the index is written without a request.
	// So the disk has few writes, and a request never has to wait for more leaves than that.
	statementsLeaves = 16_384
	// statementsBatch is the most leaves that one write to the index covers.
	statementsBatch = 65_536
	// statementsWait is how long a request waits for the index.
	statementsWait = 2 * time.Second
	// statementsUrgent is how long the index runs at full speed after a request. Its sender asks again sooner.
	statementsUrgent = 5 * time.Second
)

// A statementKeeper keeps the index of statements. It reads new receipts when somebody wants a
// statement, or when there are many. An index that cannot be written costs the node its statements and
// nothing else.
type statementKeeper struct {
	leafFollower
	index   *statements.Index
	every   time.Duration
	log     *slog.Logger
	storage *storagefault.Set
	wanted  chan struct{}             // has a value while a request waits
	damage  chan error                // has the error of a read that found damage
	moved   signal                    // fires after every write to the index
	failure atomic.Pointer[string]    // why the last write failed, or nil
	asked   atomic.Pointer[time.Time] // when a request last had to wait
	reached atomic.Uint64             // leaves read, also those of the write in progress
	faulty  bool                      // the index has not reached the state since an error; only run uses it
}

// openStatements opens the index, or begins a new one.
func (n *Node) openStatements() error {
	path, owner := n.dir.statements(), n.config.Genesis.ClusterID()+" "+n.View().Era()
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) && n.journal.Size() > 0 {
		n.config.Logger.Info(indexReplaced, "reason", "it has no file")
	}
	var index *statements.Index
	var replaced, err error
	if n.config.DryRun {
		replaced, err = statements.Inspect(path, owner)
	} else {
		index, replaced, err = statements.Open(path, owner)
	}
	if _, damaged := errors.AsType[*statements.DamagedError](replaced); damaged {
		n.config.Logger.Warn(indexReplaced, "reason", replaced)
	} else if replaced != nil {
		n.config.Logger.Info(indexReplaced, "reason", replaced)
	}
	if err != nil || n.config.DryRun {
		return err
	}
	n.statements = &statementKeeper{
		leafFollower: leafFollower{replica: n.replica, share: leafShare}, index: index, every: statementsEvery * n.config.timeScale(),
		log: n.config.Logger, storage: n.storage, wanted: make(chan struct{}, 1), damage: make(chan error, 1),
	}
	return nil
}

const indexReplaced = "making the index of statements again from the journal"

func (k *statementKeeper) run(ctx context.Context) {
	look := time.NewTicker(k.every)
	defer look.Stop()
	k.urgent = func() bool {
		asked := k.asked.Load()
		return asked != nil && time.Since(*asked) < statementsUrgent
	}
	for {
		wanted := true
		select {
		case <-ctx.Done():
			return
		case err := <-k.damage:
			if err := k.replace(err); err != nil {
				k.report(err)
			}
		case <-k.wanted:
		case <-look.C:
			wanted = k.faulty
		}
		// The view comes first, as in the auditor.
		goal := indexGoalOf(k.replica.view.Load())
		if !k.replica.journalComplete() || !wanted && goal.end.Leaves < k.read+statementsLeaves {
			continue
		}
		err := k.follow(ctx, goal)
		if _, damaged := errors.AsType[*statements.DamagedError](err); damaged {
			if err = k.replace(err); err == nil {
				err = k.follow(ctx, goal)
			}
		}
		if ctx.Err() == nil {
			k.report(err)
		}
	}
}

// keepIndex is the keeper's only operation. Its fault ends when the index has reached the state again.
var keepIndex = storagefault.Operation{Part: storagefault.Statements}

// report keeps the reason of a failure for those who want a statement.
func (k *statementKeeper) report(err error) {
	k.faulty = err != nil
	k.storage.Report(keepIndex, err)
	if err == nil {
		k.failure.Store(nil)
		return
	}
	k.failure.Store(new(err.Error()))
}

// replace begins a new index after damage.
func (k *statementKeeper) replace(damage error) error {
	if !k.faulty {
		k.log.Warn(indexReplaced, "reason", damage)
		k.faulty = true
		k.storage.Report(keepIndex, damage)
	}
	k.read = 0
	k.reached.Store(0)
	return k.index.Reset()
}

// An indexGoal is all that the index needs of a state. It may take many minutes to get there, and a view would keep
// that state in memory meanwhile.
type indexGoal struct {
	facts statements.Facts
	end   statements.Position
}

func indexGoalOf(view *fsm.View) indexGoal {
	return indexGoal{statements.FactsOf(view.Genesis()), statements.Position{Leaves: view.TreeSize(), Entry: view.Number()}}
}

// follow adds all receipts up to a goal.
func (k *statementKeeper) follow(ctx context.Context, goal indexGoal) error {
	at, err := k.index.Position()
	if err != nil {
		return err
	}
	if size := goal.end.Leaves; size > at.Leaves+statementsBatch {
		k.log.Info("reading the journal for statements", "first", at.Leaves, "leaves", size)
		defer func() { k.log.Info("read the journal for statements", "last", k.read, "leaves", size) }()
	}
	for at.Entry < goal.end.Entry {
		if !k.awaitDueItems(ctx) {
			return ctx.Err()
		}
		if at, err = k.write(ctx, goal.facts, goal.end); err != nil {
			return err
		}
		k.moved.fire()
	}
	return nil
}

// awaitDueItems waits while items are overdue, unless somebody waits for the index. The end of a write cannot rest, and would
// take seconds from a node whose responses are slow already.
func (k *statementKeeper) awaitDueItems(ctx context.Context) bool {
	for k.replica.view.Load().DueNow() && !k.isUrgent() {
		if !pause(ctx, restLook) {
			return false
		}
	}
	return true
}

// errWriteIsFull ends a batch early.
var errWriteIsFull = errors.New("the write is full")

// write adds the next batch of the leaves before a position.
func (k *statementKeeper) write(ctx context.Context, facts statements.Facts, end statements.Position) (next statements.Position, err error) {
	err = k.index.Write(facts, func(w *statements.Writer, at statements.Position) (statements.Position, error) {
		next = end
		if at.Leaves+statementsBatch < end.Leaves {
			next = statements.Position{Leaves: at.Leaves + statementsBatch, Entry: at.Entry}
		}
		k.read = at.Leaves
		arrivals, err := newArrivalReader(k.replica.journal, at.Leaves)
		if err != nil {
			return next, err
		}
		err = k.readTo(ctx, next.Leaves, func(i uint64, leaf []byte) error {
			if w.IsFull() {
				next = statements.Position{Leaves: i, Entry: at.Entry}
				return errWriteIsFull
			}
			k.reached.Store(i)
			return errors.Join(w.Add(i, leaf), arrivals.add(w, i, leaf))
		})
		if errors.Is(err, errWriteIsFull) {
			k.read, err = next.Leaves, nil
		}
		return next, err
	})
	return next, err
}

// Statements calls read with the index of statements, which then covers at least the log entry of that
// number. The index runs at full speed meanwhile. If it is far behind, or a short time is not enough, Statements
// returns an [Unavailable] with the progress, or with the reason why there is none. For entry 0 it never waits.
func (n *Node) Statements(ctx context.Context, entry uint64, read func(*statements.Reader) error) error {
	k := n.statements
	limit := time.After(statementsWait)
	for {
		moved := k.moved.next()
		at, done, err := k.readAt(entry, read)
		if done {
			return nil
		}
		if _, damaged := errors.AsType[*statements.DamagedError](err); damaged {
			offer(k.damage, err)
		} else if err != nil {
			return err
		}
		if ctx.Value(leisurely{}) == nil {
			k.asked.Store(new(time.Now()))
		}
		offer(k.wanted, struct{}{})
		size := n.View().TreeSize()
		if entry == 0 || size > at.Leaves+statementsBatch {
			return k.behind(at, size)
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		case <-limit:
			return k.behind(at, size)
		}
	}
}

// readAt calls read if the index covers an entry. An empty index covers none: it lacks even the beginning of the first
// epoch, which a reader would take for damage. One transaction does both, because a reset may empty the index at any time.
func (k *statementKeeper) readAt(entry uint64, read func(*statements.Reader) error) (at statements.Position, done bool, err error) {
	covered := false
	err = k.index.Read(func(r *statements.Reader) (err error) {
		if at, err = r.Position(); err != nil {
			return err
		}
		covered = at.Entry >= max(entry, 1)
		if !covered {
			return nil
		}
		return read(r)
	})
	return at, covered && err == nil, err
}

// leisurely is the key in the context of a read for which nobody waits.
type leisurely struct{}

// behind returns the answer for a request that the index cannot serve yet.
func (k *statementKeeper) behind(at statements.Position, size uint64) error {
	if reason := k.failure.Load(); reason != nil {
		return unavailable("the node cannot write its index of statements: " + *reason)
	}
	read := max(at.Leaves, k.reached.Load())
	reason := fmt.Sprintf("the node is still reading its journal for statements, %d of %d leaves", read, size)
	return &Unavailable{Reason: reason, RetryAfter: retryAfter, Indexed: read, Leaves: size}
}
