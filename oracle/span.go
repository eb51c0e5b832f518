package oracle

import (
	"encoding/binary"
	"slices"
)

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
	unitPrice  uint64 // if it varies, that of the last reading
	feeBps     uint32
	rehearsal  bool
	batch      bool
	agreed     bool
	varies     bool // readings with other prices of a series can join the span
	electorate uint64
}

// joins reports whether a reading with the next terms can join a span with these.
func (t terms) joins(next terms) bool {
	if t.varies {
		t.unitPrice = next.unitPrice
	}
	return t == next
}

// counts reports whether the money counts against the ceiling of an agreement.
func (t terms) counts() bool { return t.agreed && !t.rehearsal }

// span holds the credited readings of a meter that are not settled yet. Copies of the state
// share it, so a change replaces it.
type span struct {
	terms
	from    point  // the base before the first reading
	value   Amount // the sum of units x unit price
	gross   Amount // the price of all units so far; the settlement has less if it rounds a mean down
	settles uint64 // the height at which it is settled at the latest
	count   int
	last    *creditedNode
}

// price returns the gross of the span and the remainder after it.
func (sp *span) price(remainder uint64, decimals uint8) (whole Amount, rest uint64) {
	return sp.value.Add64(remainder).QuoRem64(powersOfTen[decimals])
}

// mean returns the unit price of the span up to a base, rounded down. Without units it is that of the last reading.
func (sp *span) mean(base point) uint64 {
	if delta := base.counted() - sp.from.counted(); delta > 0 {
		return sp.value.Div64(delta).Lo
	}
	return sp.unitPrice
}

// creditedNode has the newest readings of a span, packed. Spans share the older nodes. A large state consists mostly of
// them, and in this form the garbage collector need not look inside.
type creditedNode struct {
	packed string
	before *creditedNode
}

// nodeReadings is the number of readings in a full node. Adding one copies the node.
const nodeReadings = 8

// add adds a reading. It changes no node.
func (sp *span) add(r CreditedReading) {
	node, packed := creditedNode{before: sp.last}, make([]byte, 0, 512)
	if sp.count%nodeReadings > 0 {
		node.before, packed = sp.last.before, append(packed, sp.last.packed...)
	}
	packed = append(packed, r.Identity[:]...)
	for _, n := range [...]uint64{r.Number, r.Accepted, r.Excluded, r.ExcludedBy, uint64(len(r.Reason))} {
		packed = binary.AppendUvarint(packed, n)
	}
	node.packed = string(append(packed, r.Reason...))
	sp.last, sp.count = &node, sp.count+1
}

// Span is the credited readings of a meter that are not settled yet.
type Span struct {
	FromRegister, FromExcluded uint64
	FromMeasuredAt             int64
	Readings                   int
	UnitPrice                  uint64 // the mean by units
	Gross, Net                 Amount // Net is without the fee
	Rehearsal, Agreed          bool
	Settles                    uint64 // the height at which it is settled at the latest
}

// shown describes the span. The fee also depends on the remainder that the meter keeps.
func (sp *span) shown(base point, feeRemainder uint32) Span {
	if sp == nil {
		return Span{}
	}
	withheld, _ := fee(sp.gross, sp.feeBps, feeRemainder)
	return Span{
		FromRegister: sp.from.register, FromExcluded: sp.from.excluded, FromMeasuredAt: sp.from.measuredAt, Readings: sp.count,
		UnitPrice: sp.mean(base), Gross: sp.gross, Net: sp.gross.Sub(withheld), Rehearsal: sp.rehearsal, Agreed: sp.agreed, Settles: sp.settles,
	}
}

// readings returns the readings in order of measuring.
func (sp *span) readings() []CreditedReading {
	list := make([]CreditedReading, sp.count)
	for first, node := (sp.count-1)/nodeReadings*nodeReadings, sp.last; node != nil; first, node = first-nodeReadings, node.before {
		for i, rest := first, []byte(node.packed); len(rest) > 0; i++ {
			r, length := &list[i], uint64(0)
			rest = rest[copy(r.Identity[:], rest):]
			for _, n := range [...]*uint64{&r.Number, &r.Accepted, &r.Excluded, &r.ExcludedBy, &length} {
				var used int
				*n, used = binary.Uvarint(rest)
				rest = rest[used:]
			}
			r.Reason, rest = string(rest[:length]), rest[length:]
		}
	}
	return list
}

// creditedPage has the meters of neighbouring numbers, or nil for a reading that is in no span. A change replaces it.
type creditedPage [16]*meterSpec

// creditedMeter returns the meter of a reading in a span of mode batch, or nil.
func (b *book) creditedMeter(number uint64) *meterSpec {
	if page, ok := b.credited.Get(number / uint64(len(creditedPage{}))); ok {
		return page[number%uint64(len(page))]
	}
	return nil
}

// setCredited sets the result of creditedMeter.
func (b *book) setCredited(number uint64, meter *meterSpec) {
	var page creditedPage
	key := number / uint64(len(page))
	if old, ok := b.credited.Get(key); ok {
		page = *old
	}
	if page[number%uint64(len(page))] = meter; page == (creditedPage{}) {
		b.credited.Delete(key)
	} else {
		b.credited.Set(key, &page)
	}
}

// owed is the amount that the payer cannot withdraw because of the span.
func (sp *span) owed() Amount {
	if sp == nil || sp.rehearsal {
		return Amount{}
	}
	return sp.gross
}

// extendSpan adds a reading to the span of its meter, whose base moves, and returns the meter's
// row.
func (k *closing) extendSpan(meter meterRow, row liveRow, to point, x excludedTotal, t terms) meterRow {
	if sp := meter.span; sp != nil && (!sp.joins(t) || sp.count == MaxSpan || k.c.Height >= sp.settles) {
		meter = k.settle(meter)
	}
	if meter.span == nil {
		meter.span = &span{terms: t, from: meter.base, settles: k.c.Height}
		k.b.retainElectorate(t.electorate)
		if t.batch {
			meter.span.settles += k.b.row.BatchIntervalBlocks
			k.effects = append(k.effects, DueSettle{meter.spec.id, meter.span.settles})
		}
	}
	next := *meter.span
	credited := CreditedReading{Number: row.sub.number, Identity: row.sub.identity, Accepted: row.accept}
	if x.reason != "" {
		credited.Excluded, credited.ExcludedBy, credited.Reason = x.total, x.by, x.reason
	}
	next.add(credited)
	next.unitPrice = t.unitPrice
	next.value = next.value.Add(worth(to.counted()-meter.base.counted(), t.unitPrice))
	next.gross, _ = next.price(meter.remainder, meter.spec.decimals)
	k.s.changeOwed(meter.spec.payer, meter.span.owed(), next.owed())
	if t.counts() {
		k.s.changeUsed(meter.spec.payer, meter.spec.provider, meter.span.gross, next.gross)
	}
	meter.base, meter.span = to, &next
	return meter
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
	if sp.counts() {
		k.s.changeUsed(meter.spec.payer, meter.spec.provider, sp.gross, set.Gross)
	}
	k.b.releaseElectorate(sp.electorate)
	if sp.batch {
		for i := range readings {
			k.b.setCredited(readings[i].Number, nil)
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

// SettleDue settles the span of a meter whose height is reached. It does nothing if that
// span was settled before.
func (s *State) SettleDue(c Clock, meter string) []Effect {
	row, ok := s.meters.Get(meter)
	if !ok || row.span == nil || c.Height < row.span.settles {
		return nil
	}
	k := closing{s: s, b: s.book(row.spec.market), c: c}
	k.settle(row)
	return k.effects
}

// Settle settles the span of a meter before its time. If measuredAt is not zero, the span
// must cover that time.
func (s *State) Settle(c Clock, meter string, measuredAt int64) ([]Effect, *Refusal) {
	row, ok := s.meters.Get(meter)
	if !ok {
		return nil, conflict(ReasonUnknown, Field{"meter", meter})
	}
	if ref := s.checkSettle(c, row, measuredAt); ref != nil {
		return nil, ref
	}
	k := closing{s: s, b: s.book(row.spec.market), c: c}
	k.settle(row)
	return k.effects, nil
}

// checkSettle checks that the meter has a span, and that it covers the time.
func (s *State) checkSettle(c Clock, row meterRow, measuredAt int64) *Refusal {
	b := s.book(row.spec.market)
	settled := row.base.measuredAt
	if row.span != nil {
		settled = row.span.from.measuredAt
	}
	switch {
	case measuredAt != 0 && row.hasBase && measuredAt <= settled:
		return conflict(ReasonAlreadySettled, Field{"settled_until", i64(settled)})
	case row.span != nil && measuredAt <= row.base.measuredAt:
		return nil
	}
	first, open := s.head(b, row.spec.id)
	if measuredAt != 0 {
		var number uint64
		if number, open = row.pending.numberAt(measuredAt); open {
			first = b.mustLive(number)
		}
	}
	switch {
	case open:
		return conflict(ReasonNotDue, Field{"number", u64(first.sub.number)}, Field{"height", u64(first.sub.expires)})
	case measuredAt != 0 && measuredAt < c.Now-b.row.MaxReadingAgeMs:
		return conflict(ReasonExpired, Field{"measured_at", i64(measuredAt)}, Field{"oldest", i64(c.Now - b.row.MaxReadingAgeMs)})
	case measuredAt != 0 || !row.hasBase:
		return conflict(ReasonUnknown, Field{"meter", row.spec.id}, Field{"measured_at", i64(measuredAt)})
	}
	return conflict(ReasonAlreadySettled, Field{"settled_until", i64(settled)})
}
