package review

import (
	"context"
	"math"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/claimcheck"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// guardVotes finds votes that would count other units than a claim states, or than the oracle accepts.
func (r *reviewer) guardVotes(ctx context.Context) error {
	agreements, err := r.readAgreements(ctx)
	if err != nil {
		return err
	}
	all := bodies[fsm.Attest](r)
	for _, votes := range words.GroupBy(all, func(b *fsm.Attest) string { return b.Market }) {
		state, ended, err := r.readVotedWithDisputes(ctx, votes)
		switch {
		case client.IsCode(err, string(fsm.NotFound)): // the cluster refuses an unknown market
			continue
		case err != nil && len(agreements) == 0:
			r.add(Note, "NOT COMPARED with the open claims: %s. That matters only for meters with an agreement.", words.Reason(err))
			continue
		case err != nil:
			return err
		}
		agreed, others := splitByAgreement(state, agreements)
		for _, b := range votes {
			r.object(ctx, slices.Index(all, b), voteObjections(agreed, b, ended))
			for _, o := range voteObjections(others, b, ended) {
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

// readVotedWithDisputes is readVoted, with the ended disputes of the market if a vote excludes units.
func (r *reviewer) readVotedWithDisputes(ctx context.Context, votes []*fsm.Attest) (s claimcheck.State, ended []api.Dispute, err error) {
	if s, err = r.readVoted(ctx, votes); err != nil || len(s.Meters) == 0 {
		return s, nil, err
	}
	if slices.ContainsFunc(votes, func(b *fsm.Attest) bool { return len(b.Exclusions) > 0 }) {
		ended, err = client.ReadAll(ctx, r.Node, api.GetDisputes, url.Values{"market": {votes[0].Market}, "ended": {"true"}})
	}
	return s, ended, err
}

// readVoted reads the meters for which the votes of one market cover a reading with stated units.
func (r *reviewer) readVoted(ctx context.Context, votes []*fsm.Attest) (s claimcheck.State, err error) {
	voted := span{first: math.MaxUint64}
	for _, b := range votes {
		for _, one := range b.Ranges {
			voted = span{min(voted.first, one.From), max(voted.last, one.To)}
		}
	}
	read := func(numbers span) ([]api.Reading, error) {
		return readSpan(ctx, r.Node, api.GetReadings, votes[0].Market, numbers, func(one api.Reading) uint64 { return uint64(one.Number) })
	}
	open, err := read(voted)
	if err != nil {
		return s, err
	}
	var ids []string
	for _, one := range open {
		if claimcheck.IsStated(one) {
			ids = append(ids, one.Meter)
		}
	}
	if s.Meters, err = intake.Meters(ctx, r.Node, slices.Compact(slices.Sorted(slices.Values(ids)))); err != nil || len(s.Meters) == 0 {
		return s, err
	}
	for _, others := range []span{voted.before(), voted.behind()} { // a month that was sent again has higher numbers
		more, err := read(others)
		if err != nil {
			return s, err
		}
		open = append(open, more...)
	}
	s.Open, err = byMeter(open)
	return s, err
}

// removals has the cautions for the end of a principal's keys.
func (r *reviewer) removals(ctx context.Context) error {
	if slices.Contains(r.admins.Admins, bodies[fsm.RevokePrincipal](r)[0].Principal) {
		if err := r.allAdminsNeeded(ctx); err != nil {
			return err
		}
	}
	for _, b := range bodies[fsm.RevokePrincipal](r) {
		keys, err := client.ReadAll(ctx, r.Node, api.GetKeys, url.Values{"principal": {b.Principal}})
		if err == nil && len(keys) > 0 && keys[0].Role == genesis.RoleOracle {
			err = r.removedOracle(ctx, b.Principal)
		}
		if err != nil {
			r.add(Note, "NOT COMPARED with the open claims: %s.", words.Reason(err))
		}
	}
	return r.keyChanges(ctx)
}

// removedOracle names the claims that cannot be decided without an oracle.
func (r *reviewer) removedOracle(ctx context.Context, oracle string) error {
	markets, err := r.readMarkets(ctx)
	if err != nil {
		return err
	}
	claims, err := client.ReadAll(ctx, r.Node, api.GetClaims, nil)
	if err != nil && !client.IsCode(err, string(fsm.NotFound)) { // a node with only rules 1 has none
		return err
	}
	if stranded := words.Each(strandedClaims(claims, markets, oracle), strandedText); len(stranded) > 0 {
		r.add(Caution, "open readings keep their oracles, so this STRANDS %s. Let %s sign first. Or give a successor the weight, "+
			"and have each company send its file again once that weight applies, from the next epoch:\n  %s",
			phrase.Count(uint64(len(stranded)), "claim"), oracle, strings.Join(words.FirstOf(stranded, words.ShownProblems), "\n  "))
	}
	return nil
}

func strandedText(c api.Claim) string {
	return c.Name() + ": tallyvault claim submit FILE --month " + phrase.Quote(c.Month)
}

// strandedClaims returns the claims that need the vote of an oracle. A node of an older release does not state whose
// votes those are, so each oracle of their markets counts.
func strandedClaims(claims []api.Claim, markets []api.Market, oracle string) (stranded []api.Claim) {
	votes := map[string]bool{} // by market
	for _, m := range markets {
		votes[m.Market] = slices.ContainsFunc(m.Oracles, func(o api.OracleWeight) bool { return o.Oracle == oracle })
	}
	for _, c := range claims {
		needed := slices.Contains(c.Needs, oracle)
		if c.Needs == nil && c.Stage == api.ClaimVerifying {
			needed = slices.ContainsFunc(c.Results, func(results api.ClaimResults) bool { return votes[results.Market] })
		}
		if needed {
			stranded = append(stranded, c)
		}
	}
	return stranded
}
