package oracle

import (
	"crypto/sha256"
	"slices"
)

// Limits of one attestation.
const (
	MaxRanges   = 64
	MaxAttested = 1_024
)

// Range is the readings From to To. Hash binds it to their identities: see
// RangeHash.
type Range struct {
	From, To uint64
	Hash     [sha256.Size]byte
}

// Value is the register that an oracle observed itself for a reading.
type Value struct {
	Number, Register uint64
}

// Attestation is an oracle's votes on ranges of readings. It accepts all of them
// except the listed rejects. Rejects, values and exclusions ascend and lie in the ranges.
type Attestation struct {
	Market     string
	Ranges     []Range
	Rejects    []uint64
	Values     []Value
	Exclusions []Exclusion
}

// AttestResult counts the votes of an attestation by their effect. The five numbers
// add up to the readings in the ranges.
type AttestResult struct {
	Counted         uint32 // votes that were tallied
	Late            uint32 // the reading was decided already, or had expired
	Repeated        uint32 // the oracle had voted in the same way before
	Equivocations   uint32 // the oracle had voted differently before
	NotInElectorate uint32 // the oracle has no vote on the reading
}

// Attest counts the votes of an oracle, or refuses the whole attestation.
func (s *State) Attest(c Clock, oracle string, a Attestation) (AttestResult, []Effect, *Refusal) {
	if ref := s.CheckAttestation(oracle, a); ref != nil {
		return AttestResult{}, nil, ref
	}
	b := s.book(a.Market)

	// All checks are done; the state changes from here on.
	v := voting{closing: closing{s: s, b: b, c: c}, oracle: oracle, rejects: a.Rejects, values: a.Values, exclusions: a.Exclusions}
	record, _ := b.records.Get(oracle)
	v.own.highest = record.Highest
	for _, r := range a.Ranges {
		for n := r.From; n <= r.To; n++ {
			v.count(n)
		}
	}
	effects := v.finish()
	v.writeOwn()
	return v.result, effects, nil
}

// CheckAttestation makes all checks of Attest and changes nothing.
func (s *State) CheckAttestation(oracle string, a Attestation) *Refusal {
	b := s.book(a.Market)
	if b == nil {
		return notFound(KindMarket, a.Market)
	}
	if ref := a.check(b.lastNumber, s.rules2); ref != nil {
		return ref
	}
	if !b.mayVote(oracle, a.Ranges) {
		return refuse(Unauthorized, Field{"reason", ReasonNotElectorate}, Field{"oracle", oracle})
	}
	for _, r := range a.Ranges {
		if ref := b.checkHash(r); ref != nil {
			return ref
		}
	}
	return nil
}

// check validates an attestation by itself. No number may be above last, the newest
// one of the market.
func (a Attestation) check(last uint64, rules2 bool) *Refusal {
	if len(a.Ranges) == 0 {
		return malformed("ranges", ReasonEmpty)
	}
	if len(a.Ranges) > MaxRanges {
		return limitExceeded(LimitRanges, MaxRanges)
	}
	var before, readings uint64
	for _, r := range a.Ranges {
		if r.From <= before || r.To < r.From {
			return malformed("ranges", ReasonNotAscending)
		}
		if r.To > last {
			return notFound(KindReading, u64(r.To))
		}
		if readings += r.To - r.From + 1; readings > MaxAttested {
			return limitExceeded(LimitReadingsAttested, MaxAttested)
		}
		before = r.To
	}
	return a.checkLists(rules2)
}

// checkLists checks that rejects, values and exclusions ascend and lie in the ranges, and that
// exclusions belong to accepted readings.
func (a Attestation) checkLists(rules2 bool) *Refusal {
	if ref := inside(a.Ranges, "rejects", len(a.Rejects), func(i int) uint64 { return a.Rejects[i] }); ref != nil {
		return ref
	}
	if ref := inside(a.Ranges, "values", len(a.Values), func(i int) uint64 { return a.Values[i].Number }); ref != nil {
		return ref
	}
	if ref := inside(a.Ranges, "exclusions", len(a.Exclusions), func(i int) uint64 { return a.Exclusions[i].Number }); ref != nil {
		return ref
	}
	for _, x := range a.Exclusions {
		if !validExclusionReason(x.Reason, rules2) {
			return malformed("exclusions", ReasonUnsupported)
		}
		if _, rejected := slices.BinarySearch(a.Rejects, x.Number); rejected {
			return malformed("exclusions", ReasonRejected)
		}
	}
	return nil
}

func inside(ranges []Range, field string, n int, number func(int) uint64) *Refusal {
	var before uint64
	at := 0
	for i := range n {
		v := number(i)
		if v <= before {
			return malformed(field, ReasonNotAscending)
		}
		for at < len(ranges) && ranges[at].To < v {
			at++
		}
		if at == len(ranges) || v < ranges[at].From {
			return malformed(field, ReasonOutsideRanges)
		}
		before = v
	}
	return nil
}

// mayVote reports whether the oracle is in the newest electorate, or in that of any
// live reading of the ranges.
func (b *book) mayVote(oracle string, ranges []Range) bool {
	newest, ok := b.electorates.Get(b.newest)
	if !ok {
		return false
	}
	if _, ok := newest.member(oracle); ok {
		return true
	}
	for _, r := range ranges {
		for n := r.From; n <= r.To; n++ {
			row, ok := b.live.Get(n)
			if !ok {
				continue
			}
			if _, ok := b.mustElectorate(row.sub.electorate).member(oracle); ok {
				return true
			}
		}
	}
	return false
}

// checkHash checks that the range holds the readings that the oracle signed for.
func (b *book) checkHash(r Range) *Refusal {
	h := sha256.New()
	for n := r.From; n <= r.To; {
		run := b.identitiesFrom(n, r.To)
		if run == nil {
			return notFound(KindReading, u64(n))
		}
		for i := range run {
			h.Write(run[i][:])
		}
		n += uint64(len(run))
	}
	var sum [sha256.Size]byte
	h.Sum(sum[:0])
	if sum != r.Hash {
		return conflict(ReasonRangeHash, Field{"from", u64(r.From)}, Field{"to", u64(r.To)})
	}
	return nil
}

// identitiesFrom returns one or more identities from number n on, up to the number
// to. It returns nil if n is closed and older than the window.
func (b *book) identitiesFrom(n, to uint64) []Identity {
	if b.inWindow(n) {
		return b.identities.run(n, to, b.lastNumber)
	}
	row, ok := b.live.Get(n)
	if !ok {
		return nil
	}
	return []Identity{row.sub.identity}
}

// inWindow reports whether a number is among the newest, whose identities are kept
// even after their readings close.
func (b *book) inWindow(number uint64) bool {
	return b.lastNumber < IdentityWindow || number > b.lastNumber-IdentityWindow
}
