package agent

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/internal/votehold"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// bulk is the number of new readings that are worth an attestation of their own.
	bulk = 128
	// gatherPause is the time between two requests while votes are held. No vote paces them then.
	gatherPause = 250 * time.Millisecond
)

// gatherTime returns for how long the voter gathers votes, or 0.
func (w *marketVoter) gatherTime() time.Duration {
	if w.agent.config.VoteAtOnce {
		return 0
	}
	return api.GatherTime(w.row.Mode, uint64(w.row.ExpiryBlocks), uint64(w.row.BatchIntervalBlocks), w.agent.blockMs)
}

// gather adds new votes to the held ones, and divides them into those to send now and those to hold, by number.
//
// All agents send the votes on the same readings at the same multiples of the time, so the readings close together.
// A margin lies in between, in which the slowest agent sees them too: it needs them for its history.
// They send at once before open readings could reach a limit of the market.
func (w *marketVoter) gather(fresh []ballot) (due, held []ballot) {
	all := slices.Concat(w.held, fresh)
	slices.SortFunc(all, func(a, b ballot) int { return cmp.Compare(a.number, b.number) })
	every := w.gatherTime().Milliseconds()
	if every == 0 || len(fresh) >= bulk || 2*len(all) >= int(w.row.MaxLiveReadings) {
		return all, nil
	}
	open := map[string]uint32{}
	for _, b := range all {
		if open[b.meter]++; 2*open[b.meter] >= w.row.MaxPendingPerMeter {
			return all, nil
		}
	}
	until := w.agent.now().Add(-votehold.Margin(w.gatherTime())).UnixMilli() / every * every
	if w.heldSince.IsZero() {
		w.heldSince = time.Now()
	} else if time.Since(w.heldSince) > 2*w.gatherTime() { // this machine's clock is behind
		return all, nil
	}
	first, _ := slices.BinarySearchFunc(all, until, func(b ballot, until int64) int { return cmp.Compare(b.acceptedAt, until) })
	return all[:first], all[first:]
}

// sendDue sends the votes that are due, and holds the others. After an error the same new votes must come again.
func (w *marketVoter) sendDue(ctx context.Context, fresh []ballot) error {
	due, held := w.gather(fresh)
	if err := w.attest(ctx, due); err != nil {
		return err
	}
	now := w.agent.now()
	for _, b := range due {
		w.agent.metrics.voted(w.market, b.acceptedAt, now)
	}
	if w.held = held; len(due) > 0 || len(held) == 0 {
		w.heldSince = time.Time{}
	}
	return nil
}
