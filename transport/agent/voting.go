package agent

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// maxWaiting bounds the readings of a market that wait for references. Further ones
// are decided without waiting.
const maxWaiting = 10_000

// vote decides on readings, each meter's in order of measuring. It returns the
// votes in order of number, without abstentions, the readings that wait for a
// reference, and the new decisions. All votes are also in w.decided, so that a
// retry sends the same ones.
func (w *marketVoter) vote(readings []api.Reading) (ballots []ballot, waiting []api.Reading, decided []Decision) {
	w.dispute, ballots, decided = nil, make([]ballot, 0, len(readings)), make([]Decision, 0, len(readings))
	delayed := map[string]bool{} // meters with a waiting reading; their later readings wait too
	now := w.agent.now().UnixMilli()
	for _, r := range w.observe(readings) {
		id, err := envelope.ParseIdentity(r.Identity)
		if err != nil || r.Register == nil {
			w.log.Error("a node returned a malformed reading", "identity", r.Identity, "reading", r.Number, "error", err)
			continue
		}
		if w.voted(r) {
			continue
		}
		b, known := w.decided[uint64(r.Number)]
		if !known || b.identity != oracle.Identity(id) {
			reading := w.reading(*r)
			v := w.evaluator.Evaluate(reading)
			waits := len(waiting) < maxWaiting && (delayed[r.Meter] || v.Until > now)
			if w.dispute = w.compareBases(r, v, waits); w.dispute != nil {
				break
			}
			if waits {
				delayed[r.Meter] = true
				waiting = append(waiting, *r)
				continue
			}
			w.evaluator.Record(reading, v)
			d := w.decide(r, v, now)
			b = d.ballot()
			w.decided[b.number] = b
			decided = append(decided, d)
		}
		if b.vote != Abstain {
			ballots = append(ballots, b)
		}
	}
	slices.SortFunc(ballots, func(a, b ballot) int { return cmp.Compare(a.number, b.number) })
	return ballots, waiting, decided
}

// observe adds readings to the references that are made from readings, and returns them in order of
// measuring.
func (w *marketVoter) observe(readings []api.Reading) []*api.Reading {
	order := make([]*api.Reading, 0, len(readings)) // moving the readings would take longer
	for i := range readings {
		order = append(order, &readings[i])
	}
	slices.SortStableFunc(order, func(a, b *api.Reading) int { return cmp.Compare(a.MeasuredAt, b.MeasuredAt) })
	if len(w.evaluator.neighbours) == 0 {
		return order
	}
	for _, r := range order {
		if r.Register != nil {
			w.evaluator.Observe(w.reading(*r))
		}
	}
	return order
}

// compareBases returns an error if two nodes have returned different bases of the meter and the
// vote depends on that. The next request shows which one holds, or asks another pair of nodes. A
// reading that waits is not requested again, so its bases must agree at once.
func (w *marketVoter) compareBases(r *api.Reading, v Verdict, waits bool) error {
	other, differs := w.otherBases[uint64(r.Number)]
	if !differs {
		return nil
	}
	also := *r
	also.Base = other
	if !waits && w.evaluator.Evaluate(w.reading(also)).sameVote(v) {
		return nil
	}
	return fmt.Errorf("%w: two nodes disagree about the base of meter %s, and the vote on reading %d depends on it", client.ErrFalseAnswer, r.Meter, r.Number)
}

// voted reports whether this oracle voted on the reading before the agent started,
// and records that vote. The agent never evaluates such a reading again: the
// meter's base may have moved, and a different vote would be an equivocation.
func (w *marketVoter) voted(r *api.Reading) bool {
	for _, v := range r.Votes {
		if v.Oracle == w.agent.oracle {
			if _, known := w.decided[uint64(r.Number)]; !known {
				own := w.evaluator.Evaluate(w.reading(*r))
				own.Vote = Vote(v.Vote)
				w.evaluator.Record(w.reading(*r), own)
			}
			return true
		}
	}
	return false
}

func (w *marketVoter) reading(r api.Reading) Reading {
	c := Reading{
		Market: r.Market, Meter: r.Meter, Register: Register{uint64(*r.Register), r.MeasuredAt}, AcceptedAt: r.AcceptedAt,
		Facts: w.factsOf(r.Meter), Unknown: w.agent.config.Policy.RejectUnknownMeters && w.facts[r.Meter] == nil,
	}
	c.setBase(r.Base)
	return c
}

// decide records a verdict in the metrics and the log.
func (w *marketVoter) decide(r *api.Reading, v Verdict, now int64) Decision {
	w.agent.metrics.verdicts.WithLabelValues(w.market, string(v.Vote), string(v.Reason)).Inc()
	w.logVerdict(r, v)
	w.warnOfUnchecked(r.Meter, v)
	if v.Vote == Accept {
		w.warnOfClaim(r)
	}
	return decisionOn(r, v, now)
}

// warnOfClaim warns once that a policy judges registers only. A gateway may send any words, so they change no vote.
func (w *marketVoter) warnOfClaim(r *api.Reading) {
	if _, stated := claim.Stated(r.ClockSync, r.MeterStatus); stated && !w.sawClaim {
		w.sawClaim = true
		w.log.Warn("accepting readings of a claim without checking their stated units: its quorum must need a verifier's vote", "meter", r.Meter)
	}
}

// logVerdict logs a verdict. Values of meters appear at the level debug only.
func (w *marketVoter) logVerdict(r *api.Reading, v Verdict) {
	level, message := slog.LevelDebug, ""
	switch v.Vote {
	case Accept:
		message = "accepting a reading"
	case Reject:
		level, message = slog.LevelWarn, "rejecting a reading"
	case Abstain:
		message = "abstaining from a reading"
	}
	if !w.log.Enabled(context.Background(), level) { // collecting the facts takes longer than most verdicts
		return
	}
	facts := []slog.Attr{
		slog.String("identity", r.Identity), slog.Uint64("reading", uint64(r.Number)), slog.String("meter", r.Meter),
		slog.String("reason", string(v.Reason)), slog.Int("rule", v.Rule),
	}
	values := []slog.Attr{
		slog.Uint64("register", uint64(*r.Register)), slog.String("value", v.Value), slog.String("explanation", v.Explanation),
	}
	if v.Vote != Reject {
		w.log.LogAttrs(context.Background(), level, message, append(facts, values...)...)
		return
	}
	w.log.LogAttrs(context.Background(), level, message, append(facts, slog.String("limit", v.Limit))...)
	w.log.LogAttrs(context.Background(), slog.LevelDebug, "the values of the rejected reading", append(facts, values...)...)
}
