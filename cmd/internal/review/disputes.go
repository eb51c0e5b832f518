package review

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/claimcheck"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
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
		agreements, err := r.readAgreements(ctx)
		if err != nil || len(agreements) == 0 {
			return err
		}
		all, err := find(r, ctx)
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

// readDisputed reads the meters of some disputes of one market.
func (r *reviewer) readDisputed(ctx context.Context, list []upholding, agreements map[string]api.Agreement) (s claimcheck.State, err error) {
	ids := words.Each(list, func(u upholding) string { return u.Dispute.Meter })
	if s.Meters, err = r.readClaimedMeters(ctx, ids, agreements); err != nil || len(s.Meters) == 0 {
		return s, err
	}
	markets, err := r.readMarkets(ctx)
	if err != nil {
		return s, err
	}
	market := list[0].Dispute.Market
	if i := slices.IndexFunc(markets, func(m api.Market) bool { return m.Market == market }); i >= 0 {
		s.Market = markets[i]
		s.IsSteady = r.Words.Genesis != nil && !claim.IsMonthlyExpiry(r.Words.Genesis, uint64(s.Market.ExpiryBlocks))
	}
	s.Open, err = r.readOpenOf(ctx, market, s.Meters)
	return s, err
}

// openDisputes has the open disputes of the markets that were read, by market and number.
type openDisputes map[string]map[uint64]api.Dispute

func (known openDisputes) of(ctx context.Context, node *client.Client, market string) (map[uint64]api.Dispute, error) {
	if known[market] != nil {
		return known[market], nil
	}
	list, err := client.ReadAll(ctx, node, api.GetDisputes, url.Values{"market": {market}})
	known[market] = map[uint64]api.Dispute{}
	for _, d := range list {
		known[market][uint64(d.Number)] = d
	}
	return known[market], err
}

// resolved returns the decisions of the admins.
func (r *reviewer) resolved(ctx context.Context) (all []upholding, err error) {
	known := openDisputes{}
	for i, b := range bodies[fsm.Resolve](r) {
		open, err := known.of(ctx, r.Node, b.Market)
		if err != nil {
			return nil, err
		}
		for _, one := range b.Resolutions {
			if d, is := open[one.Dispute]; is && one.Upheld <= uint64(d.Units) { // the cluster refuses others
				all = append(all, upholding{claimcheck.Decision{Dispute: d, Upheld: one.Upheld, Reason: cmp.Or(one.Reason, d.Reason)}, i, true})
			}
		}
	}
	return all, nil
}

// agreed returns the disputes with which a party agrees. The second party ends them.
func (r *reviewer) agreed(ctx context.Context) (all []upholding, err error) {
	known := openDisputes{}
	for i, b := range bodies[fsm.Agree](r) {
		open, err := known.of(ctx, r.Node, b.Market)
		if err != nil {
			return nil, err
		}
		for _, number := range b.Disputes {
			if d, is := open[number]; is {
				all = append(all, upholding{claimcheck.Decision{Dispute: d, Upheld: uint64(d.Units), Reason: d.Reason}, i, len(d.Agreed) > 0})
			}
		}
	}
	return all, nil
}

// opened returns the disputes that the commands open. One ends at once if it costs its opener money.
func (r *reviewer) opened(ctx context.Context) (all []upholding, err error) {
	role, err := r.signersRole(ctx)
	if err != nil {
		return nil, err
	}
	for i, b := range bodies[fsm.Dispute](r) {
		admits := role == genesis.RoleProvider
		if b.Reason == oracle.WronglyExcluded {
			admits = role == genesis.RolePayer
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
	numbers := span{first: math.MaxUint64}
	owed := map[uint64]uint64{}
	for _, d := range b.Disputes {
		numbers = span{min(numbers.first, d.Settlement), max(numbers.last, d.Settlement)}
		owed[d.Settlement] = d.Owed
	}
	settlements, err := readSpan(ctx, r.Node, api.GetSettlements, b.Market, numbers, func(s api.Settlement) uint64 { return uint64(s.Number) })
	for _, s := range settlements {
		if units, named := owed[uint64(s.Number)]; named && s.Delta != nil {
			credited := uint64(*s.Delta)
			d := api.Dispute{Market: b.Market, Number: s.Number, Meter: s.Meter}
			list = append(list, claimcheck.Decision{Dispute: d, Upheld: max(units, credited) - min(units, credited), Reason: b.Reason})
		}
	}
	return list, err
}

// signersRole returns the role of the key that signs commands with one signature, or "" if there is none yet.
func (r *reviewer) signersRole(ctx context.Context) (string, error) {
	var id envelope.KeyID
	switch signer, signatures := r.list[0].Header().Signer, r.Commands[0].Signatures; {
	case signer != nil:
		id = *signer
	case len(signatures) > 0:
		id = signatures[0].KeyID
	case len(r.Keys) > 0:
		id = r.Keys[0]
	default:
		return "", nil
	}
	keys, err := client.ReadAll(ctx, r.Node, api.GetKeys, url.Values{"key": {id.String()}})
	if err != nil || len(keys) == 0 {
		return "", err
	}
	return keys[0].Role, nil
}

// decisions describes the disputes that the commands decide, since these have only their numbers.
func (r *reviewer) decisions(ctx context.Context) error {
	markets, err := r.readMarkets(ctx)
	if err != nil {
		return err
	}
	rates := map[string]uint32{}
	for _, m := range markets {
		rates[m.Market] = m.SlashingRateBps
	}
	r.Words.Decimals = map[string]uint8{}
	for _, b := range bodies[fsm.Resolve](r) {
		for _, decision := range b.Resolutions {
			d, err := client.Read(ctx, r.Node, api.GetDispute.Of(b.Market, decision.Dispute), nil)
			if err != nil {
				return err
			}
			r.Words.Decimals[fsm.NumberKey(b.Market, decision.Dispute)] = d.Decimals
			r.remark("%s%s", r.decisionText(d.Dispute, decision.Upheld), fineText(d.Dispute, decision, rates[b.Market], r.money()))
		}
	}
	return nil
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
		text += fmt.Sprintf(" The opener says: %+q.", d.Note)
	}
	return text
}

// fineText returns a sentence about the fine that a decision imposes, or "". The fine for all disputed units is its bound.
func fineText(d api.Dispute, decision fsm.Resolution, rateBps uint32, money phrase.Money) string {
	gross, err := decimal.Amount(d.Gross)
	fine := oracle.DecidedFine(cmp.Or(decision.Reason, d.Reason), gross, rateBps)
	if err != nil || decision.Upheld == 0 || fine.IsZero() {
		return ""
	}
	return fmt.Sprintf(" For a false reading, %s is also FINED %s of the refund: up to %s, at the market's present rate.",
		d.Provider, phrase.Percent(uint64(rateBps)*100), money.Amount(fine.String()))
}
