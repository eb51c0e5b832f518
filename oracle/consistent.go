package oracle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// CheckConsistency walks the whole state and returns the first contradiction
// between its tables. It is meant for digests and the end of a load, not for every
// call.
func (s *State) CheckConsistency() error {
	pending := map[string]int{}
	spans := s.spansOf()
	for _, b := range s.books {
		if err := b.checkConsistency(spans[b]); err != nil {
			return fmt.Errorf("market %s: %w", b.row.ID, err)
		}
		for number, row := range b.live.Scan {
			pending[row.sub.meter.id]++
			meter, _ := s.meters.Get(row.sub.meter.id)
			if n, ok := meter.pending.numberAt(row.sub.measuredAt); !ok || n != number {
				return fmt.Errorf("market %s: reading %d is missing in the index of times", b.row.ID, number)
			}
		}
	}
	for id, m := range s.meters.Scan {
		if len(m.pending) != pending[id] {
			return fmt.Errorf("meter %s counts %d pending readings and has %d", id, len(m.pending), pending[id])
		}
	}
	return s.checkUsed()
}

// spansOf counts the spans of each market by electorate.
func (s *State) spansOf() map[*book]map[uint64]uint64 {
	spans := map[*book]map[uint64]uint64{}
	for _, b := range s.books {
		spans[b] = map[uint64]uint64{}
	}
	for _, m := range s.meters.Scan {
		if m.span != nil {
			spans[s.book(m.spec.market)][m.span.electorate]++
		}
	}
	return spans
}

// checkConsistency checks one market by itself. The argument counts the spans of each
// electorate, and becomes the count of all its users.
func (b *book) checkConsistency(users map[uint64]uint64) error {
	for number, row := range b.live.Scan {
		users[row.sub.electorate]++
		if number != row.sub.number || number > b.lastNumber {
			return fmt.Errorf("reading %d is stored under number %d of %d", row.sub.number, number, b.lastNumber)
		}
		if err := b.checkVotes(row); err != nil {
			return fmt.Errorf("reading %d: %w", number, err)
		}
	}
	return cmp.Or(b.checkElectorates(users), b.checkRecords(), b.checkDisputes(), b.identities.checkComplete(b.lastNumber))
}

// checkElectorates checks that exactly the needed electorates are kept. The
// argument counts the live readings and spans of each.
func (b *book) checkElectorates(users map[uint64]uint64) error {
	if _, ok := b.electorates.Get(b.newest); !ok && b.newest != 0 {
		return fmt.Errorf("the newest electorate %d is missing", b.newest)
	}
	for number, e := range b.electorates.Scan {
		if e.users != users[number] || e.users == 0 && number != b.newest {
			return fmt.Errorf("electorate %d counts %d users and has %d", number, e.users, users[number])
		}
	}
	return nil
}

// checkComplete checks that every identity of the window is present. A zero value
// means a missing one, since identities are hashes.
func (ids *identities) checkComplete(last uint64) error {
	want := min(last/chunkSize, IdentityWindow/chunkSize)
	if uint64(ids.full.Len()) != want {
		return fmt.Errorf("%d chunks of identities are kept instead of %d", ids.full.Len(), want)
	}
	for i := range last % chunkSize {
		if ids.tail[i] == (Identity{}) {
			return fmt.Errorf("the identity of number %d is missing", last-last%chunkSize+1+i)
		}
	}
	return nil
}

// checkRecords checks that every member of the newest electorate has a record.
func (b *book) checkRecords() error {
	newest, ok := b.electorates.Get(b.newest)
	if !ok {
		return nil
	}
	for _, m := range newest.Members {
		if _, ok := b.records.Get(m.Oracle); !ok {
			return fmt.Errorf("oracle %s has no record", m.Oracle)
		}
	}
	return nil
}

// checkDisputes checks that the settlements know their open disputes.
func (b *book) checkDisputes() error {
	type sum struct {
		open      uint32
		disputed  Part
		reclaimed uint64
	}
	sums := map[uint64]sum{}
	for _, d := range b.disputes.Scan {
		at := sums[d.Settlement]
		at.open++
		if d.Reason == WronglyExcluded {
			at.reclaimed += d.Part.Units
		} else {
			at.disputed = Part{at.disputed.Units + d.Part.Units, at.disputed.Gross.AddWrap(d.Part.Gross), at.disputed.Fee.AddWrap(d.Part.Fee)}
		}
		sums[d.Settlement] = at
	}
	for n, set := range b.settlements.Scan {
		if at := sums[n]; at.open != set.Disputes || set.Disputed != at.disputed || at.reclaimed > set.Reclaimed {
			return fmt.Errorf("settlement %d does not agree with its %d disputes", n, at.open)
		}
	}
	return nil
}

// checkUsed checks that all agreed money and all waiting units have an agreement. It must have used at least the
// money of its open spans and settlements, so that no refund can make it negative.
func (s *State) checkUsed() error {
	open := map[string]Amount{}
	count := func(payer, provider string, t terms, gross Amount) bool {
		if t.rehearsal {
			gross = Amount{}
		}
		pair := pairKey(payer, provider)
		open[pair] = open[pair].AddWrap(gross)
		return true
	}
	s.meters.Scan(func(_ string, m meterRow) bool {
		if m.refund.waiting {
			count(m.spec.payer, m.spec.provider, terms{}, Amount{})
		}
		return m.span == nil || !m.span.agreed || count(m.spec.payer, m.spec.provider, m.span.terms, m.span.gross)
	})
	for _, b := range s.books {
		b.settlements.Scan(func(_ uint64, set *Settlement) bool {
			return !set.Agreed || count(set.Payer, set.Provider, set.terms(), set.Gross.Sub(set.Refunded.Gross))
		})
	}
	for _, pair := range slices.Sorted(maps.Keys(open)) {
		if a, ok := s.agreements.Get(pair); !ok || a.Used.Cmp(open[pair]) < 0 {
			return fmt.Errorf("the agreement of %s is missing, or has used less than its settlements", strings.Replace(pair, "\x00", " and ", 1))
		}
	}
	return nil
}
