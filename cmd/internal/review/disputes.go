package review

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// An upholding is a dispute that a command finds right, in whole or in part.
type upholding struct {
	claimcheck.Decision
	command int
	// ends means that the command ends the dispute. Otherwise it is still up to the other party or the admins.
	ends bool
}

// guardDisputes returns the guard of a command that can uphold disputes. find returns these.
func guardDisputes(find func(*reviewer, context.Context) ([]upholding, error)) func(*reviewer, context.Context) error {
	return func(r *reviewer, ctx context.Context) error {
		var agreements map[string]api.Agreement
		var reads errgroup.Group
		reads.Go(func() (err error) {
			agreements, err = r.readAgreements(ctx)
			return err
		})
		all, err := find(r, ctx)
		if err := reads.Wait(); err != nil || len(agreements) == 0 {
			return err
		}
		if client.IsCode(err, string(fsm.NotFound)) { // the cluster refuses an unknown market or key
			return nil
		}
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(u upholding) bool { return !u.MovesStart() })
		for _, some := range words.GroupBy(all, func(u upholding) string { return u.Dispute.Market }) {
			if err := r.checkUpholdings(ctx, some, agreements); err != nil {
				return err
			}
		}
		return nil
	}
}

// checkUpholdings checks those of one market together, since several may be about one meter.
func (r *reviewer) checkUpholdings(ctx context.Context, list []upholding, agreements map[string]api.Agreement) error {
	state, err := r.readDisputed(ctx, list, agreements)
	if err != nil {
		return err
	}
	var ending []claimcheck.Decision
	commands := map[uint64]int{} // by dispute
	for _, u := range list {
		if u.ends {
			ending = append(ending, u.Decision)
			commands[uint64(u.Dispute.Number)] = u.command
		}
	}
	found := slices.Concat(claimcheck.OpenVotes(state, ending), claimcheck.Excesses(state, ending))
	for _, some := range words.GroupBy(found, func(o claimcheck.Objection) int { return commands[o.Number] }) {
		r.object(ctx, commands[some[0].Number], some)
	}
	all := words.Each(list, func(u upholding) claimcheck.Decision { return u.Decision })
	for _, o := range claimcheck.Consequences(state, all, agreements, r.money()) {
		r.add(Caution, "%s.", o.Text)
	}
	return nil
}

// readDisputed reads the meters of some disputes of one market, as far as they have one of the agreements.
func (r *reviewer) readDisputed(ctx context.Context, list []upholding, agreements map[string]api.Agreement) (s claimcheck.State, err error) {
	var reads errgroup.Group
	reads.Go(func() (err error) {
		s.Meters, err = r.readMeters(ctx, words.Each(list, func(u upholding) string { return u.Dispute.Meter }))
		return err
	})
	markets, err := r.readMarkets(ctx)
	if err := reads.Wait(); err != nil {
		return s, err
	}
	if s, _ = splitByAgreement(s, agreements); len(s.Meters) == 0 {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	market := list[0].Dispute.Market
	if i := slices.IndexFunc(markets, func(m api.Market) bool { return m.Market == market }); i >= 0 {
		s.Market = markets[i]
		s.IsSteady = r.Words.Genesis != nil && !claim.IsMonthlyExpiry(r.Words.Genesis, uint64(s.Market.ExpiryBlocks))
	}
	var pending []string
	for id, m := range s.Meters {
		if m.Pending > 0 {
			pending = append(pending, id)
		}
	}
	open, err := r.readOpenOf(ctx, market, pending, 0)
	if err != nil {
		return s, err
	}
	s.Open, err = byMeter(open)
	return s, err
}

// namedDisputes has the numbers of the disputes that some commands name, by market.
type namedDisputes map[string][]narrow.Span

func disputesOfDecisions(list []*fsm.Resolve) namedDisputes {
	named := namedDisputes{}
	for _, b := range list {
		named[b.Market] = append(named[b.Market], spansOf(b.Resolutions, func(one fsm.Resolution) uint64 { return one.Dispute })...)
	}
	return named
}

// readOpen returns those that are open, by [fsm.NumberKey]. more has further parameters, and may be nil.
func (named namedDisputes) readOpen(ctx context.Context, node *client.Client, more url.Values) (map[string]api.Dispute, error) {
	lists, err := narrow.Each(ctx, slices.Sorted(maps.Keys(named)), func(ctx context.Context, market string) ([]api.Dispute, error) {
		query := url.Values{"market": {market}}
		maps.Copy(query, more)
		return narrow.Spans(ctx, node, api.GetDisputes, query, named[market], func(d api.Dispute) uint64 { return uint64(d.Number) })
	})
	open := map[string]api.Dispute{}
	for _, d := range slices.Concat(lists...) {
		open[fsm.NumberKey(d.Market, uint64(d.Number))] = d
	}
	return open, err
}

// readWithNotes is readOpen for all of them, with their notes. It reads the ended ones one by one, and so all from an
// older node.
func (named namedDisputes) readWithNotes(ctx context.Context, node *client.Client) (map[string]api.Dispute, error) {
	found, err := named.readOpen(ctx, node, url.Values{"notes": {"true"}})
	if err != nil && !narrow.IsRefusedFilter(err) {
		return nil, err
	}
	var missing []api.Route[api.OneDispute]
	for market, spans := range named {
		for _, s := range spans {
			if _, is := found[fsm.NumberKey(market, s.First)]; !is {
				missing = append(missing, api.GetDispute.Of(market, s.First))
			}
		}
	}
	others, err := narrow.Each(ctx, missing, func(ctx context.Context, route api.Route[api.OneDispute]) (api.OneDispute, error) {
		return client.Read(ctx, node, route, nil)
	})
	for _, d := range others {
		found[fsm.NumberKey(d.Market, uint64(d.Number))] = d.Dispute
	}
	return found, err
}

// resolved returns the decisions of the admins.
func (r *reviewer) resolved(ctx context.Context) (all []upholding, err error) {
	list := bodies[fsm.Resolve](r)
	open, err := disputesOfDecisions(list).readOpen(ctx, r.Node, nil)
	if err != nil {
		return nil, err
	}
	for i, b := range list {
		for _, one := range b.Resolutions {
			if d, is := open[fsm.NumberKey(b.Market, one.Dispute)]; is && one.Upheld <= uint64(d.Units) { // the cluster refuses others
				all = append(all, upholding{claimcheck.Decision{Dispute: d, Upheld: one.Upheld, Reason: cmp.Or(one.Reason, d.Reason)}, i, true})
			}
		}
	}
	return all, nil
}

// agreed returns the disputes with which a party agrees. The second party ends them.
func (r *reviewer) agreed(ctx context.Context) (all []upholding, err error) {
	list := bodies[fsm.Agree](r)
	named := namedDisputes{}
	for _, b := range list {
		named[b.Market] = append(named[b.Market], spansOf(b.Disputes, func(number uint64) uint64 { return number })...)
	}
	open, err := named.readOpen(ctx, r.Node, nil)
	if err != nil {
		return nil, err
	}
	for i, b := range list {
		for _, number := range b.Disputes {
			if d, is := open[fsm.NumberKey(b.Market, number)]; is {
				all = append(all, upholding{claimcheck.Decision{Dispute: d, Upheld: uint64(d.Units), Reason: d.Reason}, i, len(d.Agreed) > 0})
			}
		}
	}
	return all, nil
}

// opened returns the disputes that the commands open. One ends at once if it costs its opener money.
func (r *reviewer) opened(ctx context.Context) (all []upholding, err error) {
	key, err := r.signersKey(ctx)
	if err != nil {
		return nil, err
	}
	for i, b := range bodies[fsm.Dispute](r) {
		admits := key.Role == genesis.RoleProvider
		if b.Reason == oracle.WronglyExcluded {
			admits = key.Role == genesis.RolePayer
		}
		if !admits && b.Reason != oracle.FalseReading {
			continue
		}
		decisions, err := r.decisionsOf(ctx, b)
		if err != nil {
			return nil, err
		}
		for _, d := range decisions {
			all = append(all, upholding{d, i, admits})
		}
	}
	return all, nil
}

// decisionsOf returns the disputes of a command as if they were upheld. Each has the number of its settlement.
func (r *reviewer) decisionsOf(ctx context.Context, b *fsm.Dispute) (list []claimcheck.Decision, err error) {
	settlements, err := r.readDisputedSettlements(ctx, b.Market, b.Disputes)
	for _, one := range b.Disputes {
		if s := settlements[one.Settlement]; s.Delta != nil {
			credited := uint64(*s.Delta)
			d := api.Dispute{Market: b.Market, Number: s.Number, Meter: s.Meter}
			list = append(list, claimcheck.Decision{Dispute: d, Upheld: max(one.Owed, credited) - min(one.Owed, credited), Reason: b.Reason})
		}
	}
	return list, err
}

// decisions describes the disputes that the commands decide, since these have only their numbers.
func (r *reviewer) decisions(ctx context.Context) error {
	var disputes map[string]api.Dispute
	var reads errgroup.Group
	reads.Go(func() (err error) {
		disputes, err = disputesOfDecisions(bodies[fsm.Resolve](r)).readWithNotes(ctx, r.Node)
		return err
	})
	markets, err := r.readMarkets(ctx)
	if err := errors.Join(err, reads.Wait()); err != nil {
		return err
	}
	rates := map[string]uint32{}
	for _, m := range markets {
		rates[m.Market] = m.SlashingRateBps
	}
	var again []string
	stake := new(big.Int)
	r.Words.Decimals = map[string]uint8{}
	for _, b := range bodies[fsm.Resolve](r) {
		for _, decision := range b.Resolutions {
			key := fsm.NumberKey(b.Market, decision.Dispute)
			d := disputes[key]
			r.Words.Decimals[key] = d.Decimals
			r.remarkDecision(key, r.decisionText(d, decision.Upheld), fineText(d, decision, rates[b.Market], r.money()))
			if isCreditedAgain(d, decision) {
				again = append(again, key)
				if refund := brief.UpheldPrice(d, decision.Upheld); refund != nil {
					stake.Add(stake, refund.Big())
				}
			}
		}
	}
	if len(again) > 0 {
		r.add(Caution, "%s: after false_reading, the refunded units are CREDITED AGAIN if the meter's next reading still has them. "+
			"If the register keeps them, decide with --reason not_owed.%s", strings.Join(words.FirstOf(again, words.ShownProblems), ", "), words.AtStake(r.money(), stake))
	}
	return nil
}

// remarkDecision describes a decision. On a screen its fine is a caution, since the headline's amount omits it.
func (r *reviewer) remarkDecision(dispute, decision, fine string) {
	if r.OnScreen && fine != "" {
		r.add(Caution, "dispute %s:%s", quoted.Name(dispute), fine)
		fine = ""
	}
	r.remark("%s%s", decision, fine)
}

// isCreditedAgain reports whether a decision lowers the base below the register of a device. The
// register of a claim continues from the base instead.
func isCreditedAgain(d api.Dispute, decision fsm.Resolution) bool {
	return decision.Upheld > 0 && cmp.Or(decision.Reason, d.Reason) == oracle.FalseReading && d.Claim == ""
}

func (r *reviewer) decisionText(d api.Dispute, upheld uint64) string {
	quantity := func(n uint64) string {
		return unit.ForPeople(unit.Plain(n, d.Decimals), cmp.Or(r.Words.Units[d.Market], "units"))
	}
	text := fmt.Sprintf("%s/%d, meter %s of %s: %s disputes %s for %s, and is right about %s.", d.Market, d.Number, d.Meter, d.Provider, d.Opener,
		quantity(uint64(d.Units)), r.money().Amount(d.Gross), quantity(upheld))
	if d.Claim != "" {
		text = "Claim " + d.Claim + ", dispute " + text
	}
	if d.Note != "" {
		text += fmt.Sprintf(" The opener says: %s.", quoted.Text(d.Note))
	}
	return text
}

// fineText returns a sentence about the fine that a decision imposes, or "".
func fineText(d api.Dispute, decision fsm.Resolution, rateBps uint32, money phrase.Money) string {
	refund := cmp.Or(brief.UpheldPrice(d, decision.Upheld), &fsm.Amount{})
	fine := oracle.DecidedFine(cmp.Or(decision.Reason, d.Reason), *refund, rateBps)
	if fine.IsZero() {
		return ""
	}
	return fmt.Sprintf(" For a false reading, %s is also FINED %s of the refund: about %s, at the market's present rate.",
		d.Provider, phrase.Percent(uint64(rateBps)*100), money.Amount(fine.String()))
}
