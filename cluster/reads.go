package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Errors of reads.
var (
	// ErrNotFinal: no checkpoint with k cosignatures includes the leaf yet.
	ErrNotFinal = errors.New("not yet under a cosigned checkpoint")
	// ErrNoLeaf: the journal has no leaf of that number.
	ErrNoLeaf = errors.New("the journal has no such leaf")
	// ErrIncomplete: this node is still fetching parts of its journal from its peers.
	ErrIncomplete = errors.New("this node's journal is not complete yet")
)

// View returns the state after the last applied entry. A view never changes; call View
// again for a newer one.
func (n *Node) View() *fsm.View { return n.replica.view.Load() }

// Trial returns a copy of the state after the last applied entry, on which commands can be tried. It holds the
// replica's lock only for the copy: a published view cannot be copied, since a copy writes to its source.
func (n *Node) Trial() *fsm.Trial {
	n.replica.mu.Lock()
	defer n.replica.mu.Unlock()
	return n.replica.machine.Trial(n.config.Clock().UnixMilli())
}

// Journal returns the journal, for tiles and entry bundles. The caller must not write to
// it. Until the node is ready to serve receipts, the journal is shorter than the state's.
func (n *Node) Journal() *journal.Journal { return n.journal }

// Outcome returns the outcome of a logged command, or nil if this node has applied none. While
// the journal has a gap, it returns [ErrIncomplete] instead of nil. final reports that the newest
// published checkpoint includes the command and the receipts that it caused.
//
// The first outcome that consumed something stands. Somebody else may sign and log a
// payload that names no signer once more, and that command may be refused; this must not
// make a command that took effect look refused.
func (n *Node) Outcome(id fsm.Identity) (outcome *fsm.Outcome, final bool, err error) {
	o, err := n.outcome(id)
	if err != nil || o == nil {
		return nil, false, err
	}
	last := o.Leaf
	for _, leaf := range o.Receipts {
		last = max(last, leaf)
	}
	return o, last < n.FinalSize(), nil
}

func (n *Node) outcome(id fsm.Identity) (*fsm.Outcome, error) {
	complete := n.replica.journalComplete() // first, because the gap may close during the look-up
	ordinals, err := n.journal.Get(commandKey(id))
	if err != nil {
		return nil, fmt.Errorf("look up the outcome of %s: %w", id, err)
	}
	for _, ordinal := range ordinals {
		o, err := outcomeAt(n.journal, ordinal)
		if err != nil {
			return nil, fmt.Errorf("look up the outcome of %s: %w", id, err)
		}
		// Index keys are shorter than identities, so another identity can share one.
		if o != nil && o.ID == id {
			return o, nil
		}
	}
	if !complete {
		return nil, ErrIncomplete
	}
	return nil, nil
}

// outcomeAt reads the outcome that an index row refers to. It returns nil if the row was
// written before the record.
func outcomeAt(j *journal.Journal, ordinal uint64) (*fsm.Outcome, error) {
	record, err := j.Outcome(ordinal)
	if _, early := errors.AsType[*journal.RangeError](err); early {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	o, err := fsm.ParseOutcome(record)
	if err != nil {
		return nil, fmt.Errorf("outcome record %d: %w", ordinal, err)
	}
	return o, nil
}

// ReadingCommand returns the command that submitted a reading, with its outcome, or nil if
// this node has none. previous may be the outcome of an earlier reading. It saves the search if the
// wanted one is next.
func (n *Node) ReadingCommand(market string, number uint64, previous *fsm.Outcome) (*fsm.Command, *fsm.Outcome, error) {
	if !n.replica.journalComplete() { // the index would name the last command that it has
		return nil, nil, ErrIncomplete
	}
	o, err := nextReadingOutcome(n.journal, market, number, previous)
	if err == nil && o == nil {
		o, _, err = readingOutcome(n.journal, market, number)
	}
	if err != nil || o == nil {
		return nil, nil, err
	}
	leaf, err := n.Leaf(o.Leaf)
	if err != nil {
		return nil, nil, err
	}
	c, err := fsm.ParseFrame(leaf[1:])
	return c, o, err
}

// nextReadingOutcome returns the outcome after previous if its first reading has this number, and nil
// otherwise. Readings that arrive together have neighbouring outcomes.
func nextReadingOutcome(j *journal.Journal, market string, number uint64, previous *fsm.Outcome) (*fsm.Outcome, error) {
	if previous == nil {
		return nil, nil
	}
	o, err := outcomeAt(j, previous.Ordinal+1)
	if err != nil || o == nil {
		return nil, err
	}
	if m, first, ok := o.FirstReading(); !ok || m != market || first != number {
		return nil, nil
	}
	return o, nil
}

// readingOutcome finds the outcome of the command that submitted a reading: the last one
// whose first reading has this number or a lower one. It also submitted all further readings below end.
func readingOutcome(j *journal.Journal, market string, number uint64) (found *fsm.Outcome, end uint64, err error) {
	end = (number/numberBlock + 1) * numberBlock
	for block := number / numberBlock; found == nil; block-- {
		ordinals, failed := j.Get(readingsKey(market, block))
		// The numbers ascend with the ordinals.
		sort.Search(len(ordinals), func(i int) bool {
			o, err := outcomeAt(j, ordinals[i])
			failed = errors.Join(failed, err)
			if o == nil {
				return true
			}
			_, first, _ := o.FirstReading()
			if first <= number {
				found = o
			} else {
				end = min(end, first)
			}
			return first > number
		})
		if failed != nil {
			return nil, 0, fmt.Errorf("look up the command of reading %s/%d: %w", market, number, failed)
		}
		if block == 0 || block < number/numberBlock {
			break
		}
	}
	return found, end, nil
}

// ReadingFrames calls yield with the frame of each command that submitted one of some readings, in order, until it
// returns false. The numbers ascend, and first is the place of the command's first one. It parses no command.
func (n *Node) ReadingFrames(market string, numbers []uint64, yield func(first int, frame []byte) bool) error {
	if len(numbers) > 0 && !n.replica.journalComplete() { // the index would name the last command that it has
		return ErrIncomplete
	}
	var last *fsm.Outcome
	end := uint64(0)
	for i, number := range numbers {
		if number < end {
			continue
		}
		o, err := nextReadingOutcome(n.journal, market, number, last)
		if err == nil && o == nil {
			o, end, err = readingOutcome(n.journal, market, number)
		}
		if err != nil || o == nil {
			return cmp.Or(err, ErrIncomplete)
		}
		if last != nil && last.Ordinal == o.Ordinal {
			continue
		}
		leaf, err := n.Leaf(o.Leaf)
		if last = o; err != nil || !yield(i, leaf[1:]) {
			return err
		}
	}
	return nil
}

// Refs returns the numbers of the receipt leaves about an object, in ascending order. The
// kinds and keys are those of fsm.Ref. A journal with a gap would omit some, so the error is then [ErrIncomplete].
func (n *Node) Refs(kind byte, key string) ([]uint64, error) {
	if !n.replica.journalComplete() {
		return nil, ErrIncomplete
	}
	leaves, err := n.journal.Get(refKey(fsm.Ref{Kind: kind, Key: key}))
	if err != nil {
		return nil, fmt.Errorf("look up the receipts of %c %s: %w", kind, key, err)
	}
	written, _ := slices.BinarySearch(leaves, n.journal.Size())
	return leaves[:written], nil
}

// Leaf returns a leaf of the journal, final or not. The caller must not change it.
func (n *Node) Leaf(i uint64) ([]byte, error) {
	leaf, err := n.journal.Leaf(i)
	if err == nil {
		return leaf, nil
	}
	if _, outside := errors.AsType[*journal.RangeError](err); !outside {
		n.marketMetrics.ReceiptInvalid(nil, metrics.DamagedLeaf)
		return nil, err
	}
	if i < n.View().TreeSize() {
		return nil, ErrIncomplete
	}
	return nil, ErrNoLeaf
}

// Checkpoint returns the newest published checkpoint note, or nil before the first.
func (n *Node) Checkpoint() []byte { return n.finality.published.Newest().Note }

// FinalSize returns the size of the newest published checkpoint.
func (n *Node) FinalSize() uint64 { return n.finality.published.Newest().Size }

// Cosigners returns the short names of the nodes that cosigned the newest published
// checkpoint.
func (n *Node) Cosigners() []string { return n.finality.published.Newest().Cosigners }

// CheckpointTime returns the latest cosignature time on the newest published checkpoint,
// in unix ms, or 0 before the first.
func (n *Node) CheckpointTime() int64 {
	_, lines, _ := strings.Cut(string(n.Checkpoint()), "\n\n")
	var newest uint64
	for line := range strings.Lines(lines) {
		// The note was verified when it was published. Its first signature line is the
		// log's, which is no cosignature.
		if c, err := proof.ParseCosignature(line); err == nil {
			newest = max(newest, c.Time)
		}
	}
	return int64(newest) * 1000
}

// SnapshotTime returns when the newest snapshot in the node's directory was written, in unix ms, or 0
// before the first.
func (n *Node) SnapshotTime() int64 { return n.consensus.snapshots.newestAt.Load() }

// WaitApplied waits until this node has applied the entry of that number.
func (n *Node) WaitApplied(ctx context.Context, entry uint64) error {
	for {
		moved := n.replica.viewChanged.next()
		if n.View().Number() >= entry {
			return nil
		}
		if err := n.awaitSignal(ctx, moved); err != nil {
			return fmt.Errorf("wait for entry %d: %w", entry, err)
		}
	}
}

// WaitFinal waits until this node has published a checkpoint of at least that size. To
// wait for a leaf, pass its number plus one. Do not wait for all leaves of an idle
// cluster: the newest ones belong to ticks and to the last cut itself, and no cut is made
// for them alone.
func (n *Node) WaitFinal(ctx context.Context, size uint64) error {
	for {
		moved := n.finality.published.Changed()
		if n.FinalSize() >= size {
			return nil
		}
		if err := n.awaitSignal(ctx, moved); err != nil {
			return fmt.Errorf("wait for a checkpoint of %d leaves: %w", size, err)
		}
	}
}

// Changed returns a channel that is closed when this node applies the next entry.
func (n *Node) Changed() <-chan struct{} { return n.replica.viewChanged.next() }

func (n *Node) awaitSignal(ctx context.Context, moved <-chan struct{}) error {
	select {
	case <-moved:
		return nil
	case <-n.raftStopped:
		return unavailable("this node has stopped")
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ReadIndex returns the number of the entry that this node must have applied before a
// read sees everything that the leader sees. A linearizable read also sees everything
// that any client was answered before the call: the leader takes the last number it has
// assigned and confirms that it still led when the call began. During an election ReadIndex retries
// for as long as Submit would look for a leader.
func (n *Node) ReadIndex(ctx context.Context, linearizable bool) (uint64, error) {
	started := time.Now()
	for {
		entry, err := n.readIndex(ctx, linearizable)
		if err == nil || time.Since(started) > leaderTimeout || n.monitor.unresponsive(n.leader()) || n.draining.Load() || !pause(ctx, submitRetryPause) {
			return entry, err
		}
	}
}

func (n *Node) readIndex(ctx context.Context, linearizable bool) (uint64, error) {
	if l := n.activeLeadership(); l != nil {
		return l.readIndex(ctx, linearizable)
	}
	leader := n.leader()
	if leader == "" || leader == n.self.Name {
		return 0, unavailable("there is no leader")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go n.cancelWithoutLeader(ctx, leader, cancel)
	before := n.View().Number()
	if n.members.faulty() > 0 {
		// Others may have applied more. An entry that only the leader knows cannot be checked: it can hide the newest ones
		// until these nodes have exchanged their status.
		before = max(before, n.progress())
	}
	entry, err := n.calls.readIndex(ctx, leader, linearizable, n.raftTerm())
	if err != nil {
		return 0, fmt.Errorf("%w: %w", unavailable("the leader is unreachable"), err)
	}
	if linearizable && entry < before {
		// Every committed entry has a number that the current leader has assigned or
		// seen.
		n.alarms.raise(AlarmAnswer)
		n.config.Logger.Error("the leader returned a read index below a committed entry", "leader", leader, "entry", entry, "applied", before)
		return 0, unavailable("the leader returned a read index below a committed entry")
	}
	return entry, nil
}

// confirmLeader is [raftguard.Transport.ConfirmLeader].
type confirmLeader func(ctx context.Context, term uint64, known ...string) error

// readIndex does not need the commit index. The entries of this term have no holes, so
// the last proposed entry is at least the last committed one; the entries of earlier
// terms were applied before this leadership began. The members in known were in this term after the read began.
func (l *leadership) readIndex(ctx context.Context, linearizable bool, known ...string) (uint64, error) {
	if !linearizable {
		return l.replica.view.Load().Number(), nil
	}
	entry := l.proposed.Load()
	confirming, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	err := l.confirm(confirming, l.term, known...)
	switch {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case l.ctx.Err() != nil:
		return 0, unavailable("the leader has changed")
	case err != nil:
		return 0, unavailable(err.Error())
	}
	return entry, nil
}

// Digest computes the digest of the current state and returns it with the number of its
// entry.
func (n *Node) Digest(ctx context.Context) (entry uint64, digest [32]byte, err error) {
	if err := ctx.Err(); err != nil {
		return 0, digest, err
	}
	v := n.View()
	return v.Number(), v.Digest(), nil
}

// Published returns the newest published checkpoint, with an empty note before the first,
// and a channel that is closed when there is a newer one.
func (n *Node) Published() (cosign.FinalCheckpoint, <-chan struct{}) {
	changed := n.finality.published.Changed()
	return n.finality.published.Newest(), changed
}
