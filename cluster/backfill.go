package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// backfillPause is the pause after all peers failed to send the missing records.
	backfillPause = time.Second
	// backfillAnswerTimeout limits one answer of a peer, which has at most maxRangeBytes
	// and one record. A slower peer is skipped.
	backfillAnswerTimeout = 30 * time.Second
)

// A backfill fills the journal of a node that restored a snapshot beyond the end of its
// journal; see [missingRecords].
//
// It tries one peer after the other. A peer that is silent, or sends a few bytes now and
// then, must not keep it from trying the next one. So each answer has a time limit, and
// an answer that is neither full nor complete ends the attempt with that peer.
type backfill struct {
	replica       *replica
	missing       missingRecords
	peers         func() []string
	calls         *peerClient
	answerTimeout time.Duration
	fail          func(error) // ends the node after a local error
	log           *slog.Logger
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
	for _, peer := range b.peers() {
		err, closed := b.missing.fetch(peerJournal{b, ctx, peer}, target), false
		if err == nil {
			closed, err = b.replica.closeGap(target)
			err = own(err)
		}
		switch _, here := errors.AsType[ownError](err); {
		case err == nil:
			b.log.Info("fetched missing leaves", "first", leaves, "leaves", j.Size()-leaves, "outcomes", j.OutcomeCount()-outcomes, "complete", closed)
			return true
		case here:
			b.fail(fmt.Errorf("write fetched leaves to the journal: %w", err))
			return false
		case ctx.Err() != nil:
			return false
		}
		b.log.Warn("could not fetch missing leaves from a peer", "peer", peer, "error", err)
	}
	return false
}

// A peerJournal is the [recordSource] of one attempt.
type peerJournal struct {
	*backfill
	ctx  context.Context
	peer string
}

func (p peerJournal) records(path string, from, to uint64) (records [][]byte, err error) {
	ctx, cancel := context.WithTimeout(p.ctx, p.answerTimeout)
	defer cancel()
	bytes := 0
	next, err := p.calls.records(ctx, p.peer, path, from, to, func(record []byte) error {
		if bytes >= maxRangeBytes || len(record) == 0 {
			return errors.New("it is empty, or the answer is too long")
		}
		records, bytes = append(records, record), bytes+len(record)
		return nil
	})
	if err == nil && (next == from || next < to && bytes < maxRangeBytes) {
		err = fmt.Errorf("the peer's records end at %d, but %d are needed", next, to)
	}
	return records, err
}

func (p peerJournal) continues(size, old uint64) (tlog.TreeProof, error) {
	ctx, cancel := context.WithTimeout(p.ctx, p.answerTimeout)
	defer cancel()
	return p.calls.continues(ctx, p.peer, size, old)
}
