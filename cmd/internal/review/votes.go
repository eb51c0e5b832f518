package review

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// marketVotes has the votes on one market, and the result of reading their facts.
type marketVotes struct {
	votes []*fsm.Attest
	voted []api.Reading
	state claimcheck.State
	ended []api.Dispute
	err   error
}

// guardVotes finds votes that would count other units than a claim states, or than the oracle accepts.
func (r *reviewer) guardVotes(ctx context.Context) error {
	all := bodies[fsm.Attest](r)
	var agreements map[string]api.Agreement
	var markets []*marketVotes
	var reads errgroup.Group
	reads.Go(func() (err error) {
		agreements, err = r.readAgreements(ctx)
		return err
	})
	for _, votes := range words.GroupBy(all, func(b *fsm.Attest) string { return b.Market }) {
		m := &marketVotes{votes: votes}
		if m.voted, m.err = r.readVoted(ctx, votes); m.err == nil {
			m.state, m.ended, m.err = r.readStatedWithDisputes(ctx, votes, m.voted)
		}
		markets = append(markets, m)
	}
	if err := reads.Wait(); err != nil {
		return err
	}
	for _, m := range markets {
		switch {
		case client.IsCode(m.err, string(fsm.NotFound)): // the cluster refuses an unknown market
			continue
		case m.err != nil && len(agreements) == 0:
			r.add(Note, "NOT COMPARED with the open claims: %s. That matters only for meters with an agreement.", words.Reason(m.err))
			continue
		case m.err != nil:
			return m.err
		}
		agreed, others := splitByAgreement(m.state, agreements)
		for _, b := range m.votes {
			r.creditedExclusions(ctx, b, m.voted)
			r.object(ctx, slices.Index(all, b), voteObjections(agreed, b, m.ended))
			for _, o := range voteObjections(others, b, m.ended) {
				r.add(Caution, "%s. This holds if the meter has an agreement: it has none that your key may read.", o.Text)
			}
		}
	}
	return nil
}

func voteObjections(s claimcheck.State, b *fsm.Attest, ended []api.Dispute) []claimcheck.Objection {
	return slices.Concat(claimcheck.Misfits(s, b), claimcheck.StaleTotals(s, b, ended))
}

// splitByAgreement divides the meters of a state. The others may have an agreement too: an oracle reads only those
// in all of whose markets it votes. Without one, the words of a reading state nothing.
func splitByAgreement(s claimcheck.State, agreements map[string]api.Agreement) (agreed, others claimcheck.State) {
	agreed = claimcheck.State{Meters: map[string]api.Meter{}, Open: s.Open}
	others = claimcheck.State{Meters: map[string]api.Meter{}, Open: s.Open}
	for id, m := range s.Meters {
		if _, known := agreements[m.Payer+"/"+m.Provider]; known {
			agreed.Meters[id] = m
		} else {
			others.Meters[id] = m
		}
	}
	return agreed, others
}

// readStatedWithDisputes reads the meters for which the votes of one market cover a reading with stated units, and the
// disputes that can have made their excluded totals stale.
func (r *reviewer) readStatedWithDisputes(ctx context.Context, votes []*fsm.Attest, voted []api.Reading) (s claimcheck.State, ended []api.Dispute, err error) {
	if !slices.ContainsFunc(voted, claimcheck.IsStated) {
		return s, nil, nil
	}
	reads, ctx := errgroup.WithContext(ctx)
	reads.Go(func() (err error) {
		s, err = r.readStatedMeters(ctx, votes[0].Market, voted)
		return err
	})
	reads.Go(func() (err error) {
		ended, err = r.readEndedSince(ctx, votes)
		return err
	})
	err = reads.Wait()
	return s, ended, err
}

// readVoted returns the open readings that the votes of one market cover, and perhaps some between them.
func (r *reviewer) readVoted(ctx context.Context, votes []*fsm.Attest) ([]api.Reading, error) {
	var spans []narrow.Span
	for _, b := range votes {
		for _, one := range b.Ranges {
			spans = append(spans, narrow.Span{First: one.From, Last: one.To})
		}
	}
	query := url.Values{"market": {votes[0].Market}}
	return narrow.Spans(ctx, r.Node, api.GetReadings, query, spans, func(one api.Reading) uint64 { return uint64(one.Number) })
}

// readStatedMeters reads the meters of the readings that state their units, and those of their other open readings on
// which these build.
func (r *reviewer) readStatedMeters(ctx context.Context, market string, voted []api.Reading) (s claimcheck.State, err error) {
	var ids []string
	var newest claim.Month
	for _, one := range voted {
		newest = max(newest, claim.MonthOf(one.MeasuredAt))
		if claimcheck.IsStated(one) {
			ids = append(ids, one.Meter)
		}
	}
	if s.Meters, err = r.readMeters(ctx, ids); err != nil {
		return s, err
	}
	if s.Open, err = byMeter(voted); err != nil {
		return s, err
	}
	var partial []string
	for id, m := range s.Meters {
		if int(m.Pending) != len(s.Open[id]) {
			partial = append(partial, id)
			delete(s.Open, id)
		}
	}
	again, err := r.readOpenOf(ctx, market, partial, newest)
	if err != nil {
		return s, err
	}
	whole, err := byMeter(again)
	maps.Copy(s.Open, whole)
	return s, err
}

// readEndedSince returns the disputes of a market that have ended since the first vote that excludes units was made.
func (r *reviewer) readEndedSince(ctx context.Context, votes []*fsm.Attest) ([]api.Dispute, error) {
	var issued []int64
	for _, b := range votes {
		if len(b.Exclusions) > 0 {
			issued = append(issued, max(b.IssuedAt, 0))
		}
	}
	if len(issued) == 0 {
		return nil, nil
	}
	query := url.Values{"market": {votes[0].Market}, "ended": {"true"}}
	return narrow.List(ctx, r.Node, api.GetDisputes, query, url.Values{"since": {strconv.FormatInt(slices.Min(issued), 10)}})
}
