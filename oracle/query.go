package oracle

import "cmp"

// The queries below change nothing. Their results share no data with the state.

// Market returns the valid row of a market.
func (s *State) Market(id string) (Market, bool) {
	b := s.book(id)
	if b == nil {
		return Market{}, false
	}
	return b.row, true
}

// Markets yields the valid rows in order of id.
func (s *State) Markets(yield func(Market) bool) {
	for _, b := range s.books {
		if !yield(b.row) {
			return
		}
	}
}

// CountMarkets returns the number of markets.
func (s *State) CountMarkets() int { return len(s.books) }

// Scheduled yields a market's rows for later epochs.
func (s *State) Scheduled(market string, yield func(epoch uint64, m Market) bool) {
	for _, next := range s.bookOrEmpty(market).scheduled {
		if !yield(next.epoch, next.row) {
			return
		}
	}
}

// ChangedSince returns the epoch from which the market's row is valid, and the row before it,
// to which the market can be rolled back until RollbackEpochs later.
func (s *State) ChangedSince(market string) (epoch uint64, previous Market, known bool) {
	b := s.book(market)
	if b == nil || b.previous == nil {
		return 0, Market{}, false
	}
	return b.since, *b.previous, true
}

// Provider returns one provider.
func (s *State) Provider(id string) (Provider, bool) { return s.providers.Get(id) }

// Providers yields the providers with ids above after, in order of id.
func (s *State) Providers(after string, yield func(Provider) bool) {
	s.providers.Ascend(after, func(id string, p Provider) bool {
		return id == after || yield(p)
	})
}

// Meter returns one meter.
func (s *State) Meter(id string) (Meter, bool) {
	row, ok := s.meters.Get(id)
	if !ok {
		return Meter{}, false
	}
	return row.meter(), true
}

// Meters yields the meters with ids above after, in order of id.
func (s *State) Meters(after string, yield func(Meter) bool) {
	s.meters.Ascend(after, func(id string, row meterRow) bool {
		return id == after || yield(row.meter())
	})
}

// CountMeters returns the number of meters. Callers use it to estimate the cost of a walk.
func (s *State) CountMeters() int { return s.meters.Len() }

// Rows counts the rows of the large tables. A row of credited readings has up to 16 of them. Rules 4 depend on the
// result, so it must be the same after a load.
func (s *State) Rows() int {
	rows := s.meters.Len()
	for _, b := range s.books {
		rows += b.live.Len() + b.credited.Len() + b.settlements.Len()
	}
	return rows
}

// Reading returns a live reading.
func (s *State) Reading(market string, number uint64) (Reading, bool) {
	row, ok := s.bookOrEmpty(market).live.Get(number)
	if !ok {
		return Reading{}, false
	}
	return row.reading(), true
}

// LiveReadings yields the live readings of a market with numbers above after.
func (s *State) LiveReadings(market string, after uint64, yield func(Reading) bool) {
	s.bookOrEmpty(market).live.Ascend(after, func(n uint64, row liveRow) bool {
		return n == after || yield(row.reading())
	})
}

// LiveReadingsOfMeter yields the live readings of a meter that were measured at or after a time, in
// order of measuring.
func (s *State) LiveReadingsOfMeter(meter string, from int64, yield func(Reading) bool) {
	m, ok := s.meters.Get(meter)
	if !ok {
		return
	}
	b := s.book(m.spec.market)
	first, _ := m.pending.find(from)
	for _, at := range m.pending[first:] {
		if !yield(b.mustLive(at.number).reading()) {
			return
		}
	}
}

// NewestReadingOfMeter returns the live reading of a meter that was measured last.
func (s *State) NewestReadingOfMeter(meter string) (newest Reading, ok bool) {
	m, known := s.meters.Get(meter)
	if !known || len(m.pending) == 0 {
		return newest, false
	}
	number := m.pending[len(m.pending)-1].number
	return s.book(m.spec.market).mustLive(number).reading(), true
}

// LastNumber returns the newest reading number of a market.
func (s *State) LastNumber(market string) uint64 { return s.bookOrEmpty(market).lastNumber }

// LastSettlement returns the newest settlement number of a market.
func (s *State) LastSettlement(market string) uint64 { return s.bookOrEmpty(market).lastSettlement }

// Identity returns the identity of a reading number, as long as ranges may include
// that number.
func (s *State) Identity(market string, number uint64) (Identity, bool) {
	b := s.book(market)
	if b == nil || number < 1 || number > b.lastNumber {
		return Identity{}, false
	}
	run := b.identitiesFrom(number, number)
	if run == nil {
		return Identity{}, false
	}
	return run[0], true
}

// CreditedReading returns a credited reading that waits for its settlement, and its meter.
func (s *State) CreditedReading(market string, number uint64) (r CreditedReading, m Meter, ok bool) {
	spec := s.bookOrEmpty(market).creditedMeter(number)
	if spec == nil {
		return r, m, false
	}
	row, _ := s.meters.Get(spec.id)
	for _, credited := range row.span.readings() {
		if credited.Number == number {
			return credited, row.meter(), true
		}
	}
	return r, m, false
}

// Owed returns the price of a payer's credited readings that are not settled yet.
func (s *State) Owed(payer string) Amount {
	sum, _ := s.owed.Get(payer)
	return sum
}

// Settlement returns a settlement that is not released yet.
func (s *State) Settlement(market string, number uint64) (Settlement, bool) {
	set, ok := s.bookOrEmpty(market).settlements.Get(number)
	if !ok {
		return Settlement{}, false
	}
	return *set, true
}

// CountOpen counts the live readings and the settlements that are not released,
// over all markets. Callers use it to estimate the cost of a walk.
func (s *State) CountOpen() (readings, settlements int) {
	for _, b := range s.books {
		readings += b.live.Len()
		settlements += b.settlements.Len()
	}
	return readings, settlements
}

// CountOpenIn is like CountOpen, for one market.
func (s *State) CountOpenIn(market string) (readings, settlements int) {
	b := s.bookOrEmpty(market)
	return b.live.Len(), b.settlements.Len()
}

// Settlements yields a market's settlements that are not released, with numbers
// above after.
func (s *State) Settlements(market string, after uint64, yield func(Settlement) bool) {
	s.bookOrEmpty(market).settlements.Ascend(after, func(n uint64, set *Settlement) bool {
		return n == after || yield(*set)
	})
}

// Weights returns the oracles of a market for its next electorate, in order of id.
func (s *State) Weights(market string) []Member {
	return append([]Member(nil), s.bookOrEmpty(market).weights...)
}

// Electorate returns a kept electorate. Number 0 means the newest.
func (s *State) Electorate(market string, number uint64) (Electorate, bool) {
	b := s.bookOrEmpty(market)
	row, ok := b.electorates.Get(cmp.Or(number, b.newest))
	if !ok {
		return Electorate{}, false
	}
	e := *row.Electorate
	e.Members = append([]Member(nil), e.Members...)
	return e, true
}

// Tally returns the weights of a live reading: accepting, rejecting, in all, and
// required. All are zero if the electorate is not kept.
func (s *State) Tally(r Reading) (accept, reject, total, required uint64) {
	row, ok := s.bookOrEmpty(r.Market).electorates.Get(r.Electorate)
	if !ok {
		return 0, 0, 0, 0
	}
	return row.weigh(r.Accept), row.weigh(r.Reject), row.Total, row.Required
}
