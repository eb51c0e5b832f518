package review

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const lastOracle = "market %s has no other oracle, and takes no readings until it gets one"

// NoOracle describes a market in which nobody votes.
func NoOracle(market string) string {
	return fmt.Sprintf("no oracle has a weight in market %s, so it refuses readings: tallyvault oracle weight --market %s --oracle ORACLE --weight 1 --post",
		quoted.Name(market), phrase.Quote(market))
}

// lastWeights warns of each market that the commands leave without an oracle.
func (r *reviewer) lastWeights(ctx context.Context) error {
	markets, err := r.readMarkets(ctx)
	for _, m := range markets {
		weights := map[string]uint64{}
		for _, o := range m.Oracles {
			weights[o.Oracle] = uint64(o.Weight)
		}
		for _, b := range bodies[fsm.SetOracleWeight](r) {
			if b.OracleWeight.Market == m.Market {
				weights[b.Oracle] = b.Weight
			}
		}
		if len(m.Oracles) > 0 && slices.Max(slices.Collect(maps.Values(weights))) == 0 {
			r.add(Warning, lastOracle, m.Market)
		}
	}
	return err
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
		subject := "the open claims"
		switch {
		case err != nil || len(keys) == 0:
		case keys[0].Role == genesis.RoleOracle:
			err = r.removedOracle(ctx, b.Principal)
		case keys[0].Role == genesis.RoleProvider, keys[0].Role == genesis.RolePayer:
			subject, err = "its money and meters", r.leavingParty(ctx, keys[0].Role, b.Principal)
		}
		if err != nil {
			r.add(Note, "NOT COMPARED with %s: %s.", subject, words.Reason(err))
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
	r.leavingOracle(markets, oracle)
	claims, err := client.ReadAll(ctx, r.Node, api.GetClaims, nil)
	if err != nil && !client.IsCode(err, string(fsm.NotFound)) { // a node with only rules 1 has none
		return err
	}
	if stranded := words.Each(strandedClaims(claims, markets, oracle), r.strandedText); len(stranded) > 0 {
		r.add(Caution, "open readings keep their oracles, so this STRANDS %s. Let %s sign first. Or give a successor the weight, "+
			"and have each company send its file again once that weight applies, from the next epoch:\n  %s",
			phrase.Count(uint64(len(stranded)), "claim"), oracle, strings.Join(words.FirstOf(stranded, words.ShownProblems), "\n  "))
	}
	return nil
}

func (r *reviewer) strandedText(c api.Claim) string {
	return r.money().Amount(c.Amounts.Open) + " of " + c.Name() + ": tallyvault claim submit FILE --month " + phrase.Quote(c.Month)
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

// leavingOracle says what the markets of an oracle lose with its keys.
func (r *reviewer) leavingOracle(markets []api.Market, oracle string) {
	votes := false
	for _, m := range markets {
		if !slices.ContainsFunc(m.Oracles, func(o api.OracleWeight) bool { return o.Oracle == oracle }) {
			continue
		}
		votes = true
		if len(m.Oracles) == 1 {
			r.add(Warning, lastOracle, m.Market)
		}
	}
	if votes {
		r.add(Note, "Until the epoch after its weights end, %s counts as an oracle that is not voting. Readings that expire as a result lose no units.", oracle)
	}
}

// leavingParty describes the money and the meters that a provider or a payer leaves behind.
func (r *reviewer) leavingParty(ctx context.Context, role, name string) error {
	accounts, err := client.ReadAll(ctx, r.Node, api.GetAccounts, nil)
	if err != nil {
		return err
	}
	id, byID := role+"/"+name, map[string]api.Account{}
	for _, a := range accounts {
		byID[a.Account] = a
	}
	pay := "It has no registered account. The admins can pay it out once it has one: tallyvault account set NAME ADDRESS --post"
	if address := byID[id].PayoutAddress; address != "" {
		pay = fmt.Sprintf("The admins can pay it to %s without a request: tallyvault treasury payout --to NAME --amount AMOUNT --reference TEXT --post", quoted.Text(address))
	}
	r.add(Note, "The money of %s stays its own: %s available, %s held.\n%s\nIts open withdrawals can still be paid, or cancelled: tallyvault treasury recall ID --post",
		name, r.money().Amount(cmp.Or(byID[id].Balance, "0")), r.money().Amount(cmp.Or(byID[id+"/held"].Balance, "0")), pay)

	meters, err := narrow.List(ctx, r.Node, api.GetMeters, nil, url.Values{role: {name}})
	meters = slices.DeleteFunc(meters, func(m api.Meter) bool { return m.Until != 0 || !slices.Contains([]string{m.Provider, m.Payer}, name) })
	if len(meters) > 0 {
		r.add(Note, "It has %s without an end, whose accepted readings are still paid: tallyvault meter retire METER --post", phrase.Count(uint64(len(meters)), "meter"))
	}
	return err
}

// leavingVoters names the voters who are removed from a house.
func (r *reviewer) leavingVoters(ctx context.Context) error {
	rules, err := client.Read(ctx, r.Node, api.GetTreasuryRules, nil)
	for _, b := range bodies[fsm.SetHouse](r) {
		at := slices.IndexFunc(rules.Houses, func(h api.House) bool { return h.House == b.House.House })
		if at < 0 {
			continue
		}
		principal := func(m genesis.Member) string { return m.Principal }
		staying := words.Each(b.Members, principal)
		for _, name := range words.Each(rules.Houses[at].Parameters().Members, principal) {
			if !slices.Contains(staying, name) {
				r.add(Note, "%s leaves the house %s. Open votes keep the old house, and the votes that %[1]s has already cast still count. "+
					"To stop such a payment: tallyvault treasury veto ID --reason TEXT", name, b.House.House)
			}
		}
	}
	return err
}
