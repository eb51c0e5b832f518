package oracle

import "slices"

// MaxSpan bounds the readings of one settlement, so that its receipt can list them.
const MaxSpan = 240

// point is a position of a meter: its register at a time, and the units of the register that
// do not count.
type point struct {
	register, excluded uint64
	measuredAt         int64
}

// counted returns the units that count. It never falls from one closed reading to the next.
func (p point) counted() uint64 { return p.register - p.excluded }

// terms are the conditions that all readings of a span share.
type terms struct {
	unitPrice  uint64
	feeBps     uint32
	rehearsal  bool
	batch      bool
	electorate uint64
}

// span holds the credited readings of a meter that are not settled yet. Copies of the state
// share it, so a change replaces it.
type span struct {
	terms
	from    point  // the base before the first reading
	gross   Amount // the price of all units so far
	settles uint64 // the height at which it is settled at the latest
	count   int
	last    *creditedNode
}

// creditedNode is the newest of a list of credited readings. Spans share the older ones.
type creditedNode struct {
	CreditedReading
	before *creditedNode
}

// Span is the credited readings of a meter that are not settled yet.
type Span struct {
	FromRegister, FromExcluded uint64
	FromMeasuredAt             int64
	Readings                   int
	UnitPrice                  uint64
	Gross, Net                 Amount // Net is without the fee
	Rehearsal                  bool
	Settles                    uint64 // the height at which it is settled at the latest
}

// shown describes the span. The fee also depends on the remainder that the meter keeps.
func (sp *span) shown(feeRemainder uint32) Span {
	if sp == nil {
		return Span{}
	}
	withheld, _ := fee(sp.gross, sp.feeBps, feeRemainder)
	return Span{
		FromRegister: sp.from.register, FromExcluded: sp.from.excluded, FromMeasuredAt: sp.from.measuredAt, Readings: sp.count,
		UnitPrice: sp.unitPrice, Gross: sp.gross, Net: sp.gross.Sub(withheld), Rehearsal: sp.rehearsal, Settles: sp.settles,
	}
}

// readings returns the readings in order of measuring.
func (sp *span) readings() []CreditedReading {
	list := make([]CreditedReading, sp.count)
	for i, node := sp.count, sp.last; node != nil; node = node.before {
		i--
		list[i] = node.CreditedReading
	}
	return list
}

// owed is the amount that the payer cannot withdraw because of the span.
func (sp *span) owed() Amount {
	if sp == nil || sp.rehearsal {
		return Amount{}
	}
	return sp.gross
}

// credit closes an accepted reading whose units count: it joins the span of its meter. A span
// with other terms, and one that is due, is settled before.
func (k *closing) credit(meter meterRow, row liveRow, to point, x excludedTotal) {
	t := k.b.terms(meter, row)
	k.countCredited(&meter, row, to)
	if meter.refund.units > 0 {
		meter = k.creditAgain(meter, row, to, t)
		if to.counted() == meter.base.counted() && x.reason == "" { // the settlement covers all of the reading
			meter.base = to
			k.remove(row, meter)
			k.effects = append(k.effects, Credited{Reading: row.reading(), Settles: k.c.Height})
			return
		}
	}
	meter = k.extendSpan(meter, row, to, x, t)
	meter = k.remove(row, meter)
	reading := row.reading()
	k.effects = append(k.effects, Credited{Reading: reading, Settles: meter.span.settles})
	if !t.batch {
		k.settleFor(meter, reading)
		return
	}
	k.b.credited.Set(row.sub.number, meter.spec)
}

// extendSpan adds a reading to the span of its meter, whose base moves, and returns the meter's
// row.
func (k *closing) extendSpan(meter meterRow, row liveRow, to point, x excludedTotal, t terms) meterRow {
	if sp := meter.span; sp != nil && (sp.terms != t || sp.count == MaxSpan || k.c.Height >= sp.settles) {
		meter = k.settle(meter)
	}
	if meter.span == nil {
		meter.span = &span{terms: t, from: meter.base, settles: k.c.Height + k.b.row.BatchIntervalBlocks}
		k.b.retainElectorate(t.electorate)
		if t.batch {
			k.effects = append(k.effects, DueSettle{meter.spec.id, meter.span.settles})
		}
	}
	next := *meter.span
	next.count++
	next.last = &creditedNode{CreditedReading{Number: row.sub.number, Identity: row.sub.identity, Accepted: row.accept}, next.last}
	if x.reason != "" {
		next.last.Excluded, next.last.ExcludedBy, next.last.Reason = x.total, x.by, x.reason
	}
	next.gross, _ = gross(to.counted()-next.from.counted(), t.unitPrice, meter.remainder, meter.spec.decimals)
	k.s.changeOwed(meter.spec.payer, meter.span.owed(), next.owed())
	meter.base, meter.span = to, &next
	return meter
}

// terms returns the terms of a reading that closes now.
func (b *book) terms(meter meterRow, row liveRow) terms {
	price, fee := b.price(meter.base.measuredAt, row.sub.measuredAt)
	return terms{
		unitPrice: price, feeBps: fee,
		// Units from a rehearsal are not paid afterwards.
		rehearsal: b.row.Stage == StageRehearsal || meter.base.measuredAt < b.liveSince, batch: b.row.Mode == ModeBatch, electorate: row.sub.electorate,
	}
}

// settle turns the span of a meter into a settlement, and returns the updated row of the
// meter.
func (k *closing) settle(meter meterRow) meterRow { return k.settleFor(meter, Reading{}) }

// settleFor is settle, with the reading that the effect names as the only one of the span.
func (k *closing) settleFor(meter meterRow, only Reading) meterRow {
	sp := meter.span
	readings, voters := sp.readings(), k.b.mustElectorate(sp.electorate)
	set := k.newSettlement(meter, readings)
	k.s.changeOwed(meter.spec.payer, sp.owed(), Amount{})
	k.b.releaseElectorate(sp.electorate)
	if sp.batch {
		for i := range readings {
			k.b.credited.Delete(readings[i].Number)
		}
	}
	meter.span, meter.remainder, meter.feeRemainder = nil, set.RemainderAfter, set.FeeRemainderAfter
	k.s.meters.Set(meter.spec.id, meter)
	k.addSettlement(set, Settled{Readings: readings, Oracles: slices.Clone(voters.Members), Required: voters.Required, Reading: only})
	return meter
}

// changeOwed replaces one span's part of the sum that a payer owes for open spans.
func (s *State) changeOwed(payer string, before, after Amount) {
	if before == after {
		return
	}
	sum, _ := s.owed.Get(payer)
	sum = sum.Sub(before).Add(after)
	if sum.IsZero() {
		s.owed.Delete(payer)
		return
	}
	s.owed.Set(payer, sum)
}
