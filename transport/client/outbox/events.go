package outbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// maxUnsavedLeaves is how far the position on disk may fall behind while no event concerns a
// measurement. After a crash the outbox receives that many leaves again.
const maxUnsavedLeaves = 10_000

// A transaction of events ends after it has changed shortTurn records if another writer waits, and otherwise after longTurn.
const (
	shortTurn = 64
	longTurn  = 1024
)

// receive applies the cluster's events until ctx ends.
func (o *Outbox) receive(ctx context.Context) error {
	select {
	case <-o.positioned:
	case <-ctx.Done():
		return nil
	}
	for wait := firstPause; ; wait = min(2*wait, longestPause) {
		err := o.follow(ctx)
		var refusal *client.Refused
		switch {
		case ctx.Err() != nil:
			return nil //nolint:nilerr // the caller has ended ctx
		case errors.Is(err, errNewEra), errors.As(err, new(*client.LostEventsError)):
			wait = firstPause
			continue
		case !errors.As(err, &refusal) && !errors.Is(err, errUnreachable):
			return err
		}
		// Perhaps the key is not registered yet, or was revoked.
		o.config.Logger.Warn("the cluster sends no events", "error", err, "again_in", wait)
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// follow receives events from the saved position on and applies all that are ready together.
func (o *Outbox) follow(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	eras, err := o.enterEra(ctx)
	if err != nil {
		return err
	}
	var position uint64
	err = o.db.View(func(tx *bbolt.Tx) error {
		position, _ = table{tx}.position()
		return nil
	})
	if err != nil {
		return err
	}
	o.setApplied(position)
	events := make(chan api.Event, pageSize)
	var ended error // set before events is closed
	go func() {
		defer close(events)
		filter := client.EventFilter{Kinds: kinds, Provider: o.config.Provider}
		for e, err := range o.config.Cluster.Follow(ctx, filter, position) {
			if ended = err; err != nil {
				return
			}
			select {
			case events <- e:
			case <-ctx.Done():
				ended = ctx.Err()
				return
			}
		}
	}()
	err = o.applyAll(eras, events)
	cancel()
	for range events { // until the goroutine above ends
	}
	return errors.Join(err, ended)
}

// applyAll applies the events of one era until their channel is closed.
func (o *Outbox) applyAll(eras []client.Recovery, events <-chan api.Event) error {
	for {
		select {
		case <-o.rewound:
			return errNewEra
		case first, open := <-events:
			if !open {
				return nil
			}
			page := []api.Event{first}
			for len(page) < pageSize && len(events) > 0 {
				page = append(page, <-events)
			}
			if err := o.applyEvents(eras, page); err != nil {
				return err
			}
		}
	}
}

// applyEvents applies events, in as many transactions as other writers make necessary.
func (o *Outbox) applyEvents(eras []client.Recovery, page []api.Event) error {
	for len(page) > 0 {
		done, err := o.applyFirst(eras, page)
		if err != nil {
			return err
		}
		if done > 0 {
			o.setApplied(uint64(page[done-1].Leaf))
		}
		page = page[done:]
	}
	return nil
}

// applyFirst applies the first events and saves the new position, in one transaction. It returns how many are done.
// It can end within a checkpoint, which then goes on with the records that are not final yet.
func (o *Outbox) applyFirst(eras []client.Recovery, page []api.Event) (done int, err error) {
	touched := 0
	err = o.updateIn(eras, func(t table, changed change) error {
		var last uint64
		for done < len(page) && !o.shouldYield(touched) {
			if o.waiting.Load() == 0 {
				runtime.Gosched() // the rest of the program, such as the sender, need not wait for a whole time slice
			}
			e := page[done]
			err := applyEvent(t, e, func(before, after *record) error {
				if e.Checkpoint == nil && e.Receipt != nil && before.Leaf >= uint64(e.Leaf) {
					return nil // after a recovery, events come again that this record has already
				}
				touched++
				return changed(before, after)
			})
			switch {
			case err == nil:
				done, last = done+1, uint64(e.Leaf)
			case !errors.Is(err, errUnfinished):
				return fmt.Errorf("event %s of leaf %d: %w", e.Kind, e.Leaf, err)
			}
		}
		if position, _ := t.position(); touched > 0 || last > position+maxUnsavedLeaves {
			return t.setPosition(max(position, last))
		}
		return errUnchanged
	})
	if errors.Is(err, errUnchanged) {
		return done, nil
	}
	if touched > 0 {
		signal(o.stored) // the next measurement of a meter may be ready
	}
	return done, err
}

// shouldYield reports whether a transaction of events has changed enough records. New measurements go first.
func (o *Outbox) shouldYield(touched int) bool {
	return touched >= longTurn || (touched >= shortTurn && o.waiting.Load() > 0)
}

// errUnfinished means that an event must be applied again, for the rest of its records.
var errUnfinished = errors.New("the event concerns more records")

// errUnchanged rolls back a transaction that has changed nothing, to save a disk write.
var errUnchanged = errors.New("nothing has changed")

// A change writes a record whose earlier form is given, within a transaction.
type change func(before, after *record) error

// apply edits records and writes them.
func (changed change) apply(edit func(*record), records ...*record) error {
	for _, r := range records {
		before := *r
		edit(r)
		if err := changed(&before, r); err != nil {
			return err
		}
	}
	return nil
}

// applyEvent updates the records that an event concerns.
func applyEvent(t table, e api.Event, changed change) error {
	switch {
	case e.Checkpoint != nil:
		return applyCheckpoint(t, uint64(e.Checkpoint.Size), changed)
	case e.Outcome != nil:
		return applyOutcome(t, *e.Outcome, changed)
	case fsm.ReceiptKind(e.Receipt) == "":
		return nil // no receipt, or one of a kind that a newer release has added
	}
	body, err := parseReceipt(e.Receipt)
	if err != nil {
		return err
	}
	switch b := body.(type) {
	case *fsm.ReadingReceipt:
		r, err := t.byNumber(b.Market, b.Number)
		if err != nil || r == nil {
			return err
		}
		return changed.apply(func(r *record) {
			r.Stage, r.Reason = Stage(b.Status), b.Reason
			r.setEvent(e, b.At)
		}, r)
	case *fsm.SettlementReceipt:
		return applySettlement(t, e, b, changed)
	case *fsm.ReleaseReceipt:
		return t.changeSettled(b.Market, b.Settlement, e, b.At, changed, func(r *record) { r.Stage = Paid })
	case *fsm.DisputeReceipt:
		if b.Status != fsm.DisputeOpen && b.Status != fsm.DisputeUpheld && b.Status != fsm.DisputeDismissed {
			return nil // it neither begins nor ends the dispute
		}
		return t.changeSettled(b.Market, b.Settlement, e, b.At, changed, func(r *record) { r.applyDispute(b) })
	}
	return nil
}

// parseReceipt returns the body of a receipt. One of this release is read five times faster by the strict parser alone.
func parseReceipt(leaf []byte) (body any, err error) {
	if _, body, err := fsm.ParseReceipt(leaf); err == nil {
		return body, nil
	}
	content, err := receipt.Parse(leaf)
	return content.Body, err
}

// setEvent sets leaf and time of a new stage.
func (r *record) setEvent(e api.Event, ms int64) {
	r.Leaf, r.At, r.Final = uint64(e.Leaf), clusterTime(ms), false
}

// applyOutcome applies the outcome of a command, if the answer to its sender has not arrived yet. It
// leaves refusals to the sender, because a second node must confirm them. The accepted readings
// cannot wait for that: the next event may settle them.
func applyOutcome(t table, outcome api.Outcome, changed change) error {
	if !outcome.Accepted {
		return nil
	}
	id, err := envelope.ParseIdentity(outcome.ID)
	if err != nil {
		return nil //nolint:nilerr // an invalid identity is of no command here
	}
	c, err := t.command(id)
	if err != nil || c == nil {
		return err
	}
	results, err := client.ReadingResults(outcome, len(c.payload.Readings))
	if err != nil {
		return nil //nolint:nilerr // the command is sent again, and another node answers
	}
	if len(outcome.Refused) == 0 {
		return t.finish(c, outcome, results, changed) // no pause: only the sender may set one
	}
	return t.eachRecord(c, func(i int, r *record) {
		if results[i].Refused == nil {
			r.setResult(results[i], outcome)
		}
	}, changed)
}

// applySettlement updates the readings of a settlement. The same settlement comes a second time
// when its payer has the funds; then the records are found by its number. A reading that shows
// refunded units has two settlements, and the record follows the last one.
func applySettlement(t table, e api.Event, b *fsm.SettlementReceipt, changed change) error {
	records, err := t.ofSettlement(b.Market, b.Settlement)
	if err != nil {
		return err
	}
	for _, settled := range b.Readings.List {
		r, err := t.byNumber(b.Market, settled.Number)
		if err != nil {
			return err
		}
		if r != nil {
			records = append(records, r)
		}
	}
	return changed.apply(func(r *record) {
		r.Stage, r.Settlement, r.Receivable = Settled, b.Settlement, b.Status == fsm.StatusReceivable
		r.setEvent(e, b.At)
	}, records...)
}

// applyDispute applies the beginning or the end of a dispute. It changes no stage, so nothing is sent
// again.
func (r *record) applyDispute(b *fsm.DisputeReceipt) {
	switch {
	case b.Status == fsm.DisputeOpen:
		r.Disputes++
		return
	case b.Reason == oracle.WronglyExcluded:
		r.Restored += b.Upheld
	case b.Reason == oracle.FalseReading, b.Reason == oracle.NotOwed:
		r.Refunded += b.Upheld
	case b.Upheld > 0:
		r.Reason = fmt.Sprintf("a dispute with the unknown reason %q was upheld for %d units", b.Reason, b.Upheld)
	}
	r.Disputes--
}

// changeSettled changes the records of a settlement that has not ended.
func (t table) changeSettled(market string, settlement uint64, e api.Event, ms int64, changed change, edit func(*record)) error {
	records, err := t.ofSettlement(market, settlement)
	if err != nil {
		return err
	}
	return changed.apply(func(r *record) {
		edit(r)
		r.setEvent(e, ms)
	}, records...)
}

// ofSettlement reads the records of a settlement that is not released yet, or still disputed.
func (t table) ofSettlement(market string, settlement uint64) ([]*record, error) {
	prefix := numberKey(market, settlement)
	return t.indexed(bucketSettlements, prefix, func(at []byte) bool { return bytes.HasPrefix(at, prefix) })
}

// applyCheckpoint marks the stages below a journal size as final, or the first of them if there are many.
func applyCheckpoint(t table, size uint64, changed change) error {
	found := 0
	records, err := t.indexed(bucketNotFinal, encodeNumber(0), func(at []byte) bool {
		found++
		return found <= shortTurn && decodeNumber(at[:8]) < size
	})
	if err != nil {
		return err
	}
	if err := changed.apply(func(r *record) { r.Final = true }, records...); err != nil || len(records) < shortTurn {
		return err
	}
	return errUnfinished
}
