package oracle

import (
	"fmt"

	"golang.org/x/mod/sumdb/tlog"
	"lukechampine.com/uint128"
)

// newSettlement makes the settlement of a meter's span.
func (k *closing) newSettlement(meter meterRow, readings []CreditedReading) *Settlement {
	spec, sp, to := meter.spec, meter.span, meter.base
	set := &Settlement{
		Number: k.b.lastSettlement + 1,
		Market: spec.market, Meter: spec.id, Provider: spec.provider, Payer: spec.payer, Asset: k.b.row.Asset,
		Count: uint64(len(readings)), Root: rootOf(readings),
		FromRegister: sp.from.register, ToRegister: to.register, Delta: to.counted() - sp.from.counted(),
		ExcludedBefore: sp.from.excluded, ExcludedAfter: to.excluded,
		FromMeasuredAt: sp.from.measuredAt, ToMeasuredAt: to.measuredAt,
		UnitPrice: sp.mean(to), Decimals: spec.decimals, FeeBps: sp.feeBps,
		RemainderBefore: meter.remainder, FeeRemainderBefore: meter.feeRemainder,
		Rehearsal: sp.rehearsal, Agreed: sp.agreed, Height: k.c.Height,
	}
	set.FromNumber, set.ToNumber = readings[0].Number, readings[0].Number
	for i := range readings {
		set.FromNumber, set.ToNumber = min(set.FromNumber, readings[i].Number), max(set.ToNumber, readings[i].Number)
	}
	set.price()
	return set
}

// terms returns the terms of the settlement that decide on its money.
func (set *Settlement) terms() terms {
	return terms{unitPrice: set.UnitPrice, feeBps: set.FeeBps, rehearsal: set.Rehearsal, agreed: set.Agreed}
}

// price computes the money from the units and the terms.
func (set *Settlement) price() {
	set.Gross, set.RemainderAfter = gross(set.Delta, set.UnitPrice, set.RemainderBefore, set.Decimals)
	set.Fee, set.FeeRemainderAfter = fee(set.Gross, set.FeeBps, set.FeeRemainderBefore)
	set.Net = set.Gross.Sub(set.Fee)
}

// worth returns the price of register units in 10^-decimals of a minor unit.
func worth(units, unitPrice uint64) Amount { return uint128.From64(units).Mul64(unitPrice) }

// gross returns the price of a delta and the remainder of the division. The
// numerator fits: (2^64-1)^2 + 10^9 is below 2^128.
func gross(delta, unitPrice, remainder uint64, decimals uint8) (whole Amount, rest uint64) {
	return uint128.From64(delta).Mul64(unitPrice).Add64(remainder).QuoRem64(powersOfTen[decimals])
}

// fee returns (gross x bps + remainder) / 10,000 and the remainder of the division. The
// product may not fit, so gross is split: with gross = 10,000 q + r the fee is
// q x bps + (r x bps + remainder) / 10,000. It is never more than gross.
func fee(gross Amount, bps, remainder uint32) (whole Amount, rest uint32) {
	q, r := gross.QuoRem64(wholeBps)
	small := r*uint64(bps) + uint64(remainder)
	return q.Mul64(uint64(bps)).Add64(small / wholeBps), uint32(small % wholeBps)
}

var powersOfTen = [MaxDecimals + 1]uint64{1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000, 1_000_000_000}

// addSettlement keeps a settlement until its release. The dispute window of a
// settlement that moves no money starts at once. The argument cites the readings.
func (k *closing) addSettlement(set *Settlement, cited Settled) {
	k.b.lastSettlement = set.Number
	free := set.Rehearsal || set.Gross.IsZero()
	if free {
		set.ReleaseHeight = k.b.releaseHeight(k.c, set)
	}
	k.b.settlements.Set(set.Number, set)
	cited.Settlement = *set
	k.effects = append(k.effects, cited)
	if free {
		k.effects = append(k.effects, DueRelease{set.Market, set.Number, set.ReleaseHeight})
	}
}

// releaseHeight returns the end of a dispute window that starts now. Restored units have none,
// because their settlement is the result of a dispute.
func (b *book) releaseHeight(c Clock, set *Settlement) uint64 {
	if set.Restores != 0 {
		return max(c.Height, 1) // zero means unfunded
	}
	return c.Height + b.row.DisputeWindowBlocks
}

// StartDisputeWindow starts the dispute window of a settlement. The caller calls it
// once the amounts are held. It does nothing if the window has started already.
func (s *State) StartDisputeWindow(market string, settlement uint64, c Clock) []Effect {
	b := s.bookOrEmpty(market)
	set, ok := b.settlements.Get(settlement)
	if !ok || set.ReleaseHeight != 0 {
		return nil
	}
	held := *set
	held.ReleaseHeight = b.releaseHeight(c, set)
	b.settlements.Set(settlement, &held)
	return []Effect{DueRelease{market, settlement, held.ReleaseHeight}}
}

// heldUntil returns the height before which no dispute window of the market ends, because of a recovery.
func (b *book) heldUntil(c Clock) uint64 {
	if c.Recovered == 0 {
		return 0
	}
	return c.Recovered + b.row.DisputeWindowBlocks
}

// ReleaseDue is like [State.Release] for a settlement whose height is reached. After a recovery it moves that
// height instead, except for restored units.
func (s *State) ReleaseDue(c Clock, market string, settlement uint64) []Effect {
	if b := s.book(market); b != nil && c.Height < b.heldUntil(c) {
		if set, ok := b.settlements.Get(settlement); ok && !set.Released && set.Restores == 0 {
			later := *set
			later.ReleaseHeight = b.heldUntil(c)
			b.settlements.Set(settlement, &later)
			return []Effect{DueRelease{market, settlement, later.ReleaseHeight}}
		}
	}
	return s.Release(market, settlement)
}

// Release ends the dispute window of a settlement. The settlement is dropped, unless a part of
// it is still disputed. It does nothing if the settlement was released before.
func (s *State) Release(market string, settlement uint64) []Effect {
	b := s.bookOrEmpty(market)
	set, ok := b.settlements.Get(settlement)
	if !ok || set.Released {
		return nil
	}
	if set.unfunded() {
		panic(fmt.Sprintf("oracle: market %s: defect: settlement %d is released before it was paid for", market, settlement))
	}
	released := *set
	if released.Released = true; set.Disputes == 0 {
		b.settlements.Delete(settlement)
	} else {
		b.settlements.Set(settlement, &released)
	}
	return []Effect{Released{released}}
}

// rootOf returns the RFC 6962 root over the identities of the readings.
func rootOf(readings []CreditedReading) tlog.Hash {
	if len(readings) == 1 {
		return tlog.RecordHash(readings[0].Identity[:])
	}
	left := 1
	for 2*left < len(readings) {
		left *= 2
	}
	return tlog.NodeHash(rootOf(readings[:left]), rootOf(readings[left:]))
}
