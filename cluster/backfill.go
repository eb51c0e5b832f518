package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

const (
	// backfillPause is the pause after all peers failed to send the missing records.
	backfillPause = time.Second
	// backfillPatience is how long an answer of a peer may stand still; see package transfer.
	backfillPatience = 15 * time.Second
	// backfillTurn is how long one peer sends records before the next one does. So a slow peer has only its share of the time.
	backfillTurn = 2 * time.Minute
)

// backfillPortion is the number of records in one request. They are proven and kept together.
var backfillPortion = transfer.Portion{Least: 256, Most: 1 << 20, Takes: 10 * time.Second}

// errTurnOver ends the attempt with a peer that has made no fault.
var errTurnOver = errors.New("it is the next peer's turn")

// A backfill fills the journal of a node that restored a snapshot beyond the end of its
// journal; see [missingRecords].
//
// It tries one peer after the other. A peer that is silent, or sends a few bytes now and
// then, must not keep it from trying the next one. So each answer must keep moving, and
// an answer that is neither full nor complete ends the attempt with that peer.
type backfill struct {
	replica  *replica
	missing  missingRecords
	peers    func() []string
	calls    *peerClient
	patience time.Duration
	fail     func(error) // ends the node after a local error
	log      *slog.Logger
	next     int // counts the peers whose attempt has ended
}

// run fills gaps as they open, until ctx ends.
func (b *backfill) run(ctx context.Context) {
	for {
		changed := b.replica.gapChanged.next()
		if target := b.replica.gapTarget(); target == nil {
			if !await(ctx, changed) {
				return
			}
		} else if !b.fill(ctx, target) && !pause(ctx, backfillPause) {
			return
		}
	}
}

// fill tries one peer after the other. It reports whether the journal now reaches the
// target.
func (b *backfill) fill(ctx context.Context, target *fsm.View) bool {
	j := b.missing.journal
	if known := b.replica.gapBeginning(); known.Leaves > b.missing.checked.Leaves && known.Leaves <= j.Size() && known.Commands <= j.OutcomeCount() {
		b.missing.checked = known
	}
	leaves, outcomes := j.Size(), j.OutcomeCount()
	peers := b.peers()
	for range peers {
		peer := peers[b.next%len(peers)]
		err, closed := b.missing.fetch(b.turnOf(ctx, peer), target), false
		if err == nil {
			closed, err = b.replica.closeGap(target)
			err = own(err)
		}
		switch _, here := errors.AsType[ownError](err); {
		case err == nil:
			b.log.Info("fetched missing leaves", "first", leaves, "leaves", j.Size()-leaves, "outcomes", j.OutcomeCount()-outcomes, "complete", closed)
			if !closed {
				b.next++ // or a leader could keep the gap open with slow answers and new snapshots
			}
			return true
		case here && errors.Is(err, journal.ErrUnreadable):
			return false // the check of outcomes reads the leaves, and goes on when the scrub has repaired them
		case here:
			b.fail(fmt.Errorf("write fetched leaves to the journal: %w", err))
			return false
		case ctx.Err() != nil:
			return false
		case !errors.Is(err, errTurnOver):
			b.log.Warn("could not fetch missing leaves from a peer", "peer", peer, "error", err)
		}
		b.next++
	}
	return false
}

// A peerJournal is the [recordSource] of one attempt.
type peerJournal struct {
	*backfill
	ctx     context.Context
	peer    string
	began   time.Time
	kept    uint64 // records in the journal at that time
	portion transfer.Portion
	broken  error // of an answer whose first records were returned
}

func (b *backfill) turnOf(ctx context.Context, peer string) *peerJournal {
	return &peerJournal{backfill: b, ctx: ctx, peer: peer, began: time.Now(), kept: b.missing.kept(), portion: backfillPortion}
}

// records also returns the records of an answer that breaks off, and its error from the next call.
func (p *peerJournal) records(path string, from, to uint64) (records [][]byte, err error) {
	if p.broken != nil {
		return nil, p.broken
	}
	if time.Since(p.began) > backfillTurn && p.missing.kept() > p.kept {
		return nil, errTurnOver
	}
	to = min(to, from+uint64(p.portion.Size()))
	ctx, cancel := transfer.WithTimeout(p.ctx, p.patience)
	defer cancel()
	began, bytes := time.Now(), 0
	next, err := p.calls.records(ctx, p.peer, path, from, to, func(record []byte) error {
		if bytes >= maxRangeBytes || len(record) == 0 {
			return errors.New("it is empty, or the response is too long")
		}
		records, bytes = append(records, record), bytes+len(record)
		return nil
	})
	if err == nil && next < to && bytes < maxRangeBytes {
		return nil, fmt.Errorf("the peer's records end at %d, but %d are needed", next, to)
	}
	if len(records) == 0 {
		return nil, err
	}
	p.portion.Done(len(records), time.Since(began))
	p.broken = err
	return records, nil
}

// continues asks the other peers too if this one has broken off. Any of them can prove its records.
func (p *peerJournal) continues(size, old uint64) (path tlog.TreeProof, err error) {
	asked := []string{p.peer}
	if p.broken != nil {
		asked = append(asked, p.peers()...)
	}
	for _, peer := range asked {
		ctx, cancel := transfer.WithTimeout(p.ctx, p.patience)
		path, err = p.calls.continues(ctx, peer, size, old)
		cancel()
		if err == nil {
			break
		}
	}
	return path, err
}
