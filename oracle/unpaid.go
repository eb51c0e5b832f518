package oracle

import "sort"

// The queries of this file describe units that are not paid, with the functions that the rules use.

// Outlook is the result that a register would have if oracles accepted it now, and excluded nothing more.
type Outlook struct {
	// Fell means that the rules reject the register as [Decreasing]. The other fields are zero then.
	Fell bool
	// Units is the growth since the last credited reading. Gross is its price before the cuts
	// of an agreement, and zero in a rehearsal.
	Units uint64
	Gross Amount
	// FitsAt is the time of measuring from which the growth fits the meter's capacity, to the second.
	// It is zero if the market's longest gap is too short for that.
	FitsAt int64
}

// Outlook compares a register with the base of its meter. It returns false unless the base is older.
func (s *State) Outlook(meter string, register uint64, measuredAt int64) (Outlook, bool) {
	row, known := s.meters.Get(meter)
	if !known || !row.hasBase || measuredAt <= row.base.measuredAt {
		return Outlook{}, false
	}
	if register < row.base.counted() {
		return Outlook{Fell: true}, true
	}
	k := closing{s: s, b: s.book(row.spec.market)}
	to := point{register: register, excluded: row.base.own(register)}
	out := Outlook{Units: row.growth(to), FitsAt: row.fitsAt(to, k.b.row.MaxGapMs)}
	t, _ := k.terms(row, liveRow{sub: &submission{measuredAt: measuredAt}})
	if !t.rehearsal {
		out.Gross = PriceOf(out.Units, t.unitPrice, row.spec.decimals)
	}
	return out, true
}

// fitsAt returns [Outlook.FitsAt].
func (m *meterRow) fitsAt(to point, maxGapMs int64) int64 {
	const secondMs = 1_000
	fits := func(seconds int) bool {
		to.measuredAt = m.base.measuredAt + int64(seconds)*secondMs
		return !m.exceedsCapacity(to, maxGapMs, toleratedTenths)
	}
	seconds := sort.Search(int(maxGapMs/secondMs)+1, fits)
	if !fits(seconds) {
		return 0
	}
	return to.measuredAt
}

// PriceOf returns the gross price of register units, rounded down.
func PriceOf(units, unitPrice uint64, decimals uint8) Amount {
	price, _ := gross(units, unitPrice, 0, decimals)
	return price
}

// Reclaimable returns the units that a new dispute with the reason [WronglyExcluded] can claim, after
// disputes about other settlements of the meter have restored so many.
func (s *State) Reclaimable(set Settlement, others uint64) uint64 {
	meter, known := s.meters.Get(set.Meter)
	if !known || set.Released {
		return 0
	}
	all := meter.base.excluded + meter.forgone
	return min(set.excluded()-set.Reclaimed, *meter.excludedSince(&set), all-min(all, others))
}

// SpanReadings returns the credited readings of a meter that are not settled yet, in order of measuring.
func (s *State) SpanReadings(meter string) []CreditedReading {
	row, _ := s.meters.Get(meter)
	if row.span == nil {
		return nil
	}
	return row.span.readings()
}
