package explorer

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// house is a group of voters with their votes on a payment.
type house struct {
	api.HouseTally
	Open   bool // more votes can come
	Voters []voter
}

// voter is a member of a house, and the vote if there is one.
type voter struct {
	api.HouseMember
	Vote *ballot
}

// housesOf returns who voted, and who has not. The members of a house are fixed when the vote opens. If the
// house has another weight today, its members have changed, and the page names only those who voted.
func housesOf(d api.OneDisbursement, rules api.TreasuryRules, votes map[string]ballot) (out []house) {
	for _, t := range d.Tallies {
		h := house{HouseTally: t, Open: d.Status == treasury.Voting.String()}
		var members []api.HouseMember
		if i := slices.IndexFunc(rules.Houses, func(r api.House) bool { return r.House == t.House }); i >= 0 {
			members = rules.Houses[i].Members
		}
		weight := api.Uint64(0)
		for _, m := range members {
			weight += m.Weight
		}
		for _, m := range members {
			if vote, voted := votes[m.Principal]; voted {
				h.Voters = append(h.Voters, voter{m, &vote})
			} else if weight == t.Weight {
				h.Voters = append(h.Voters, voter{m, nil})
			}
		}
		slices.SortStableFunc(h.Voters, func(a, b voter) int { return cmp.Compare(a.order(), b.order()) })
		out = append(out, h)
	}
	return out
}

// order puts the votes in the order in which they came, and those who have not voted last.
func (v voter) order() int64 {
	if v.Vote == nil {
		return 1 << 62
	}
	return v.Vote.At
}
