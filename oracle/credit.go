package oracle

import (
	"strings"

	"lukechampine.com/uint128"
)

// refund holds units below the register of a meter's last reading that a later reading can credit: refunded
// units, in case that the register really shows them, or units that wait for room below a ceiling.
type refund struct {
	units     uint64
	unitPrice uint64 // the lowest one of them; in a market with a series their mean, rounded down
	rest      uint64 // the value that this rounding omits
	feeBps    uint32 // the highest one
	rehearsal bool
	waiting   bool // all of them wait for room, and keep their terms
}

// joinRefunds returns the units of both, at the worse of their terms. In a market with a series they keep their value
// instead, because the lowest of its prices is about zero.
func (b *book) joinRefunds(r, more refund) refund {
	switch {
	case more.units == 0:
		return r
	case r.units == 0:
		return more
	}
	both := refund{
		units: r.units + more.units, unitPrice: min(r.unitPrice, more.unitPrice), feeBps: max(r.feeBps, more.feeBps),
		rehearsal: r.rehearsal || more.rehearsal, waiting: r.waiting && more.waiting,
	}
	if b.series.Exists() {
		mean, rest := r.value().Add(more.value()).QuoRem64(both.units)
		both.unitPrice, both.rest = mean.Lo, rest
	}
	return both
}

func (r refund) value() Amount { return worth(r.units, r.unitPrice).Add64(r.rest) }

// waitingUnits returns units that wait for room with these terms.
func (t terms) waitingUnits(units uint64) refund {
	return refund{units: units, unitPrice: t.unitPrice, feeBps: t.feeBps, waiting: true}
}

// setRefund replaces the refund of a meter, and keeps the index of meters with waiting units.
func (s *State) setRefund(m *meterRow, r refund) {
	if m.refund.waiting != r.waiting {
		if key := pairKey(m.spec.payer, m.spec.provider) + "\x00" + m.spec.id; r.waiting {
			s.waiting.Set(key, m.spec.id)
		} else {
			s.waiting.Delete(key)
		}
	}
	m.refund = r
}

// putBack lowers the base of a meter, so that its next reading can credit the units, and stores its row.
func (s *State) putBack(m meterRow, r refund) {
	m.base.register -= r.units
	s.setRefund(&m, s.book(m.spec.market).joinRefunds(m.refund, r))
	s.meters.Set(m.spec.id, m)
}

// WaitingMeters yields the meters of a pair whose units wait for room below its ceiling, in order of id.
func (s *State) WaitingMeters(payer, provider string, yield func(Meter) bool) {
	prefix := pairKey(payer, provider) + "\x00"
	s.waiting.Ascend(prefix, func(key, id string) bool {
		m, _ := s.meters.Get(id)
		return strings.HasPrefix(key, prefix) && yield(m.meter())
	})
}

// credit closes an accepted reading whose units count: it joins the span of its meter. A span
// with other terms, and one that is due, is settled before.
func (k *closing) credit(meter meterRow, row liveRow, to point, x excludedTotal) {
	t, price := k.terms(meter, row)
	if to.excluded > meter.base.excluded {
		t.varies = false // a dispute restores excluded units at their settlement's price, so that must be this reading's
	}
	elapsed, old, before := to.measuredAt-meter.base.measuredAt, meter.refund, meter.base.counted()
	k.countCredited(&meter, row, to)
	meter.fresh = false
	var left refund
	if old.units > 0 {
		meter, left = k.creditAgain(meter, row, to, t, price)
	}
	grown := to.counted() - meter.base.counted() - left.units
	inside, units := grown, grown
	if t.agreed {
		if price.PaidMs > 0 {
			inside = uint128.From64(grown).Mul64(uint64(price.PaidMs)).Div64(uint64(elapsed)).Lo
		}
		units = k.s.fitting(meter, t, to.measuredAt, inside)
	}
	if price.IsGap() && inside > 0 {
		k.reportGap(meter, row, inside, price)
	}
	cut := units < grown || left.units > 0
	reading := row.reading()
	if old.units > 0 && grown == 0 && x.reason == "" && (meter.base.counted() > before || !t.agreed && !cut) {
		// The settlement of the units that were credited again covers all of the reading.
		meter.base = to
		meter = k.remove(row, meter)
		k.effects = append(k.effects, Credited{Reading: reading, Settles: k.c.Height})
	} else {
		end := to
		end.register -= grown - units + left.units
		t.batch = t.batch && !cut
		meter = k.remove(row, k.extendSpan(meter, row, end, x, t))
		k.effects = append(k.effects, Credited{Reading: reading, Settles: meter.span.settles})
		if t.batch {
			k.b.setCredited(row.sub.number, meter.spec)
			return
		}
		meter = k.settleFor(meter, reading)
	}
	if cut {
		meter.base = to
		k.cut(meter, k.b.lastSettlement, to.measuredAt, Cut{Outside: grown - inside}, k.b.joinRefunds(left, t.waitingUnits(inside-units)))
	}
}

// reportGap reports a reading that gets the lowest of its prices. The meter still has the time of its old base.
func (k *closing) reportGap(meter meterRow, row liveRow, units uint64, price ReadingPrice) {
	spec := meter.spec
	k.effects = append(k.effects, Gap{
		Market: spec.market, Meter: spec.id, Provider: spec.provider, Payer: spec.payer, Reading: row.sub.number,
		From: meter.base.measuredAt, Until: row.sub.measuredAt,
		Units: units, Decimals: spec.decimals, UnitPrice: price.UnitPrice, Mean: price.Mean,
	})
}

// terms returns the terms of a reading that closes now, and the details of its price.
func (k *closing) terms(meter meterRow, row liveRow) (terms, ReadingPrice) {
	b, from, to := k.b, meter.base.measuredAt, row.sub.measuredAt
	tariff := b.tariff(k.s.agreementOf(meter.spec))
	price := tariff.Price(from, to)
	_, feeBps := worstTerms(b.prices, from, to)
	return terms{
		unitPrice: price.UnitPrice, agreed: price.Agreed, feeBps: feeBps,
		varies:    price.Varies && price.PaidMs > 0,                    // units outside the dates have no part in a mean
		rehearsal: b.row.Stage == StageRehearsal || from < b.liveSince, // units from a rehearsal are not paid afterwards
		batch:     b.row.Mode == ModeBatch, electorate: row.sub.electorate,
	}, price
}

// creditAgain settles the units of the meter's refund that an accepted reading shows, as far as they fit. It
// returns the meter with a base behind them, and those that must wait. It cannot know which of the reading's
// units are the old ones, so these are the first.
func (k *closing) creditAgain(meter meterRow, row liveRow, to point, t terms, price ReadingPrice) (meterRow, refund) {
	old, at := meter.refund, meter.base
	k.s.setRefund(&meter, refund{})
	shown := min(to.counted()-at.counted(), old.units)
	if old.waiting {
		// They stay under the ceiling, also if an amendment has removed the lines of their market.
		if t.agreed, t.unitPrice, t.feeBps = true, old.unitPrice, old.feeBps; t.rehearsal {
			return meter, old.stillWaiting(t, shown) // a rehearsal would use them up without money
		}
	}
	if price.Varies && price.PaidMs > 0 {
		t.unitPrice = old.unitPrice // the step in which a dispute happens to end says nothing about them
	}
	t.unitPrice, t.feeBps = min(t.unitPrice, old.unitPrice), max(t.feeBps, old.feeBps)
	t.rehearsal, t.batch = t.rehearsal || old.rehearsal, false
	units := k.s.fitting(meter, t, to.measuredAt, shown)
	if units > 0 {
		behind := point{excluded: at.excluded, measuredAt: to.measuredAt}
		if t.agreed { // oracles may have lowered the total, and no settlement may count beyond its reading
			behind.excluded = min(at.excluded, to.excluded)
		}
		behind.register = at.counted() + units + behind.excluded
		meter = k.settle(k.extendSpan(meter, row, behind, excludedTotal{}, t))
		meter.base.measuredAt = at.measuredAt
	}
	return meter, old.stillWaiting(t, shown-units)
}

// stillWaiting returns some of the units, which wait with these terms. At their old price they keep the rest of its
// rounding.
func (r refund) stillWaiting(t terms, units uint64) refund {
	left := t.waitingUnits(units)
	if units > 0 && left.unitPrice == r.unitPrice {
		left.rest = min(r.rest, units-1)
	}
	return left
}

// fitting returns how many of a meter's next units fit below the ceiling for a time of measuring.
func (s *State) fitting(meter meterRow, t terms, measuredAt int64, units uint64) uint64 {
	if !t.counts() {
		return units
	}
	a, rest, decimals := s.agreementOf(meter.spec), meter.remainder, meter.spec.decimals
	switch sp := meter.span; {
	case sp == nil:
	case sp.counts():
		_, rest = sp.price(rest, decimals)
	default: // it is settled first, and its rounded mean leaves another remainder
		_, rest = gross(meter.base.counted()-sp.from.counted(), sp.mean(meter.base), rest, decimals)
	}
	room := a.Remaining(a.ceilingAt(measuredAt))
	if price, _ := gross(units, t.unitPrice, rest, decimals); price.Cmp(room) <= 0 {
		return units
	}
	return room.Add64(1).Mul64(powersOfTen[decimals]).Sub64(1 + rest).Div64(t.unitPrice).Lo
}

// cut lets units of a meter wait, and reports what a settlement leaves out.
func (k *closing) cut(meter meterRow, settlement uint64, measuredAt int64, report Cut, waiting refund) {
	k.s.putBack(meter, waiting)
	a := k.s.agreementOf(meter.spec)
	report.Market, report.Settlement, report.Meter, report.Decimals = meter.spec.market, settlement, meter.spec.id, meter.spec.decimals
	report.Payer, report.Provider = a.Payer, a.Provider
	report.Waiting = waiting.units
	report.Used = a.NetUsed()
	report.Corrected = a.Used.Sub(report.Used)
	report.Ceiling = a.ceilingAt(measuredAt)
	k.effects = append(k.effects, report)
}
