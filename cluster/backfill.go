package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"time"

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
// journal. Records from peers wait in separate files until all of them are verified: the
// leaves against the root in the restored state, the outcomes against its outcome chain
// and against the commands in the leaves. Only then are they written to the journal,
// which never removes anything.
//
// It tries one peer after the other. A peer that is silent, or sends a few bytes now and
// then, must not keep it from trying the next one. So each answer has a time limit, and
// an answer that is neither full nor complete ends the attempt with that peer.
type backfill struct {
	replica       *replica
	path          string // path of the files for fetched records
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
	for _, peer := range b.peers() {
		m, err := newMissingRecords(b.replica.journal, target, b.path)
		if err != nil {
			b.fail(fmt.Errorf("prepare to fetch missing leaves: %w", err))
			return false
		}
		err = b.fetch(ctx, peer, m)
		if err == nil {
			err = m.check()
		}
		if err == nil {
			err = b.finish(m)
			m.remove()
			return err == nil
		}
		m.remove()
		if ctx.Err() != nil {
			return false
		}
		b.log.Warn("could not fetch missing leaves from a peer", "peer", peer, "error", err)
	}
	return false
}

func (b *backfill) finish(m *missingRecords) error {
	err := m.write()
	closed := false
	if err == nil {
		closed, err = b.replica.closeGap(m.target)
	}
	if err != nil {
		b.fail(fmt.Errorf("write fetched leaves to the journal: %w", err))
	}
	b.log.Info("fetched missing leaves", "first", m.firstLeaf, "leaves", m.leaves.count, "outcomes", m.outcomes.count, "complete", closed)
	return err
}

// fetch writes the missing records to the staging files.
func (b *backfill) fetch(ctx context.Context, peer string, m *missingRecords) error {
	if err := b.fetchRange(ctx, peer, pathLeaves, m.firstLeaf, m.target.TreeSize(), m.addLeaf); err != nil {
		return fmt.Errorf("fetch leaves: %w", err)
	}
	if err := b.fetchRange(ctx, peer, pathOutcomes, m.firstOutcome, m.target.Commands(), m.addOutcome); err != nil {
		return fmt.Errorf("fetch outcomes: %w", err)
	}
	return nil
}

// fetchRange makes as many calls as the records need.
func (b *backfill) fetchRange(ctx context.Context, peer, path string, from, to uint64, take func([]byte) error) error {
	for at := from; at < to; {
		bytes := 0
		asking, cancel := context.WithTimeout(ctx, b.answerTimeout)
		next, err := b.calls.records(asking, peer, path, at, to, func(record []byte) error {
			bytes += len(record)
			return take(record)
		})
		cancel()
		if err != nil {
			return err
		}
		if next < to && bytes < maxRangeBytes {
			return fmt.Errorf("the peer's records end at %d, but %d are needed", next, to)
		}
		at = next
	}
	return nil
}
