package oracle

import (
	"cmp"
	"math"
	"slices"

	"lukechampine.com/uint128"
)

const hourMs = 3_600_000

// toleratedTenths is the share of its capacity that a meter may register: 1.2.
const toleratedTenths = 12

// rejection returns the reason why an accepted reading credits nothing, or "" if the reading
// stands. The row is the first of its meter, so the base is final; to is the next one.
func rejection(m Market, meter meterRow, row liveRow, to point, e *Electorate) Reason {
	if meter.exceedsCapacity(to, m.MaxGapMs, toleratedTenths) {
		return OverCapacity
	}
	median := medianObserved(row, e)
	// Refunded units have lowered the base. They must not widen the tolerance.
	measured := min(absDiff(median, meter.base.register), absDiff(median, meter.base.register+meter.refund.units))
	if deviates(m, to.register, median, uint128.From64(measured), 1) {
		return Deviation
	}
	return ""
}

// baselineRejection returns the reason why an accepted reading cannot be its meter's first
// base, or "".
//
// Its tolerance is a share of the most that the meter can register in one interval. A share
// of the whole register would let an old meter start far too low and credit the difference
// with the next reading. For the same reason, a baseline from before the meter's units count
// needs oracles that observed the register themselves.
func baselineRejection(m Market, meter *meterSpec, row liveRow, e *Electorate) Reason {
	if row.sub.measuredAt < meter.countsFrom-meter.intervalMs && e.weigh(row.accept&row.observers()) < e.Required {
		return Unobserved
	}
	perInterval := uint128.From64(meter.capacity).Mul64(uint64(meter.intervalMs))
	if deviates(m, row.sub.register, medianObserved(row, e), perInterval, hourMs) {
		return Deviation
	}
	return ""
}

// exceedsCapacity reports whether the growth from the base to a point, without refunded units, is above
// tenths / 10 x capacity per hour x elapsed.
func (m *meterRow) exceedsCapacity(to point, maxGapMs int64, tenths uint64) bool {
	return m.growth(to) > unitsIn(m.spec.capacity, min(to.measuredAt-m.base.measuredAt, maxGapMs), tenths)
}

// growth returns the units that count from the base to a point, without refunded ones.
func (m *meterRow) growth(to point) uint64 {
	all := to.counted() - m.base.counted()
	return all - min(all, m.refund.units)
}

// MostUnits returns the most register units that a reading can add to the one before it: 1.2 times the capacity
// per hour, for the time between them, but for no more than the market's longest gap. The rules reject a reading
// with more as [OverCapacity]. Excluded and refunded units do not count.
func MostUnits(capacity uint64, elapsedMs, maxGapMs int64) uint64 {
	return unitsIn(capacity, min(elapsedMs, maxGapMs), toleratedTenths)
}

// unitsIn returns tenths / 10 x capacity per hour x elapsed, rounded down and capped at the greatest uint64.
func unitsIn(capacity uint64, elapsedMs int64, tenths uint64) uint64 {
	elapsedMs = min(max(elapsedMs, 0), maxUnixMs)
	units := uint128.From64(capacity).Mul64(uint64(elapsedMs)).Mul64(tenths).Div64(hourMs * 10)
	return least(units, uint128.From64(math.MaxUint64)).Lo
}

// deviates reports whether the claim is further from the median than the market tolerates:
// deviation_ppm of a quantity, which is given multiplied by scale.
func deviates(m Market, claim, median uint64, quantity uint128.Uint128, scale uint64) bool {
	distance := uint128.From64(absDiff(claim, median)).Mul64(million).Mul64(scale)
	return distance.Cmp(quantity.Mul64(uint64(m.DeviationPpm))) > 0
}

func absDiff(a, b uint64) uint64 { return max(a, b) - min(a, b) }

// weighed is a register with the weight of the oracles that observed it.
type weighed struct{ register, weight uint64 }

// medianObserved returns the weighted median of the registers that accepting members
// observed. A member that stated none has accepted the claim, so it counts as observing
// the claim. If half of the weight lies on either side, several registers are medians; the
// closest to the claim counts. So nobody moves the median away from the claim without more
// than half of the accepting weight.
func medianObserved(row liveRow, e *Electorate) uint64 {
	claim := row.sub.register
	if row.details == nil {
		return claim
	}
	total := e.weigh(row.accept)
	var room [MaxOracles + 1]weighed
	seen := room[:1]
	seen[0] = weighed{claim, total}
	for _, v := range row.details.values {
		if row.accept&(1<<v.Member) != 0 {
			weight := e.Members[v.Member].Weight
			seen[0].weight -= weight
			seen = append(seen, weighed{v.Register, weight})
		}
	}
	slices.SortFunc(seen, func(a, b weighed) int { return cmp.Compare(a.register, b.register) })
	var sum uint64
	for _, v := range seen {
		sum += v.weight
		// The sum is compared with the rest, because its double could overflow.
		if rest := total - sum; sum > rest || sum == rest && v.register >= claim {
			return v.register
		}
	}
	return claim
}
