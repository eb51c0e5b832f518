package waiting

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// A Ballot is the state of the votes on an open reading. Its lists are in order of name.
type Ballot struct {
	Voted, Awaits []string

	keyless   []string        // those of Awaits without a valid key
	able      []oracle.Member // the others
	reachable uint64          // their weight, and that which accepts the reading
	required  uint64
}

// isStranded reports whether the oracles can no longer reach a quorum.
func (b *Ballot) isStranded() bool { return b.reachable < b.required }

// ballots has each ballot once, since most readings of a claim have the same.
type ballots map[ballotKey]*Ballot

type ballotKey struct {
	market                     string
	electorate, accept, reject uint64
}

func (known ballots) of(v *fsm.View, r oracle.Reading) *Ballot {
	key := ballotKey{r.Market, r.Electorate, r.Accept, r.Reject}
	if known[key] == nil {
		known[key] = ballotOf(v, r)
	}
	return known[key]
}

func ballotOf(v *fsm.View, r oracle.Reading) *Ballot {
	electorate, _ := v.Oracle().Electorate(r.Market, r.Electorate)
	b := &Ballot{required: electorate.Required}
	for i, member := range electorate.Members {
		switch bit := uint64(1) << i; {
		case r.Accept&bit != 0:
			b.Voted = append(b.Voted, member.Oracle)
			b.reachable += member.Weight
		case r.Reject&bit != 0:
			b.Voted = append(b.Voted, member.Oracle)
		case v.LiveKeys(member.Oracle, genesis.RoleOracle) == 0:
			b.Awaits = append(b.Awaits, member.Oracle)
			b.keyless = append(b.keyless, member.Oracle)
		default:
			b.Awaits = append(b.Awaits, member.Oracle)
			b.able = append(b.able, member)
			b.reachable += member.Weight
		}
	}
	return b
}

// NeededOracles returns the oracles without whose vote one of some open readings cannot reach its quorum. It is never nil.
func NeededOracles(open []ClaimReading) []string {
	needed := []string{}
	for _, r := range open {
		for _, member := range r.Ballot.able {
			if r.Ballot.reachable-member.Weight < r.Ballot.required && !slices.Contains(needed, member.Oracle) {
				needed = append(needed, member.Oracle)
			}
		}
	}
	slices.Sort(needed)
	return needed
}
