package treasury

import (
	"slices"
	"strconv"
	"strings"
)

// Limits of houses. A sum of weights multiplied by a million fits 64 bits.
const (
	MaxHouses  = 8
	MaxMembers = 256
	MaxWeight  = 1 << 32
)

// Member is a voter of a house.
type Member struct {
	Principal string
	Weight    uint64
}

// House is a group of voters with weights. It approves with a quorum of its whole
// weight.
type House struct {
	Name    string
	Members []Member // in order of principal
}

// Total returns the weight of the whole house.
func (h House) Total() uint64 {
	var sum uint64
	for _, m := range h.Members {
		sum += m.Weight
	}
	return sum
}

// Weight returns a principal's weight in the house, zero for others.
func (h House) Weight(principal string) uint64 {
	i, ok := slices.BinarySearchFunc(h.Members, principal, func(m Member, p string) int { return strings.Compare(m.Principal, p) })
	if !ok {
		return 0
	}
	return h.Members[i].Weight
}

// Validate checks the house by itself.
func (h House) Validate() *Refusal {
	if !ValidID(h.Name) {
		return malformed("house", ReasonMalformedID)
	}
	if len(h.Members) > MaxMembers {
		return limitExceeded(LimitMembers, MaxMembers)
	}
	for i, m := range h.Members {
		if !ValidID(m.Principal) {
			return malformed("members", ReasonMalformedID)
		}
		if i > 0 && m.Principal <= h.Members[i-1].Principal {
			return malformed("members", ReasonNotAscending)
		}
		if m.Weight == 0 || m.Weight > MaxWeight {
			return malformed("members", ReasonOutOfRange)
		}
	}
	return nil
}

// roll is the list of all houses at one time. A disbursement refers to the roll of
// its opening while it is voted on. A roll never changes.
type roll struct {
	number uint64
	houses []House // in order of name
}

func (r *roll) house(name string) (House, bool) {
	i, ok := slices.BinarySearchFunc(r.houses, name, func(h House, n string) int { return strings.Compare(h.Name, n) })
	if !ok {
		return House{}, false
	}
	return r.houses[i], true
}

// newest returns the roll for the next opening.
func (b *Book) newest() *roll {
	_, r, _ := b.rolls.Max()
	return r
}

// Houses returns the current houses in order of name.
func (b *Book) Houses() []House { return b.newest().houses }

// SetHouse replaces a house, or removes it if it has no members. Open votes keep
// the houses of their opening.
func (b *Book) SetHouse(h House) *Refusal {
	if r := h.Validate(); r != nil {
		return r
	}
	old := b.newest()
	_, known := old.house(h.Name)
	if len(h.Members) == 0 && !known {
		return notFound(KindHouse, h.Name)
	}
	if len(h.Members) == 0 && b.params.needs(h.Name) {
		return refuse(InvalidTransition, Field{"house", h.Name}, Field{"current", "in_brackets"}, Field{"allowed", "set_treasury"})
	}
	if !known && len(old.houses) >= MaxHouses {
		return limitExceeded(LimitHouses, MaxHouses)
	}

	houses := slices.DeleteFunc(slices.Clone(old.houses), func(o House) bool { return o.Name == h.Name })
	if len(h.Members) > 0 {
		houses = append(houses, h)
	}
	slices.SortFunc(houses, func(a, b House) int { return strings.Compare(a.Name, b.Name) })
	b.rolls.Set(old.number+1, &roll{old.number + 1, houses})
	b.dropRoll(old.number)
	return nil
}

// needs reports whether a bracket demands a quorum of a house.
func (p Params) needs(house string) bool {
	return slices.ContainsFunc(p.Brackets, func(b Bracket) bool { return b.quorumOf(house) > 0 })
}

// dropRoll deletes a roll that is not the newest and has no open votes.
func (b *Book) dropRoll(number uint64) {
	if users, _ := b.rollUsers.Get(number); users == 0 && number != b.newest().number {
		b.rolls.Delete(number)
	}
}

// Tally is the count of a house's votes on one disbursement. Total and Ppm are
// those of the opening.
type Tally struct {
	House           string
	Ppm             uint32
	Total           uint64
	Approve, Reject uint64
}

// Required returns the smallest weight that reaches the quorum.
func (t Tally) Required() uint64 {
	return (t.Total*uint64(t.Ppm) + million - 1) / million
}

func (t Tally) passed() bool { return t.Total > 0 && t.Approve >= t.Required() }

// lost reports whether the remaining votes cannot reach the quorum.
func (t Tally) lost() bool { return t.Total == 0 || t.Total-t.Reject < t.Required() }

// verdict returns the present result of a vote, and whether further votes can no
// longer change it.
func verdict(tallies []Tally) (passed, certain bool) {
	passed = true
	for _, t := range tallies {
		if t.lost() {
			return false, true
		}
		passed = passed && t.passed()
	}
	return passed, passed
}

func u64(v uint64) string { return strconv.FormatUint(v, 10) }
