package crosscheck

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/oracle"
)

// Values compares the money of the held settlements whose price is a mean. Amounts are register units x unit price.
type Values struct {
	Valued int           // the number of such settlements
	Paid   oracle.Amount // without disputed units
	Worth  oracle.Amount // the most that the file's units are worth
	// Uncertain is the part of Paid that the file neither confirms nor refutes, because its intervals are longer than the
	// steps. It is zero within the tolerance.
	Uncertain oracle.Amount
	// Unearned are units that the file does not show, and that are not disputed, because they earned less than the mean.
	Unearned uint64
}

// valuation is the part of an entry that concerns its value.
type valuation struct {
	periods []period
	dearest uint64
	valued  bool // its value is compared
	again   bool // it only credits refunded units again, at their old price; the next entry has its time
	worth   oracle.Amount

	paid, excess oracle.Amount // without the surplus of units; excess is the part above the worth and the shortfalls
}

func valueOf(units, price uint64) oracle.Amount { return oracle.Amount{Lo: units}.Mul64(price) }

func lesser(a, b oracle.Amount) oracle.Amount {
	if a.Cmp(b) < 0 {
		return a
	}
	return b
}

// above returns a - b, or zero.
func above(a, b oracle.Amount) oracle.Amount { return a.Sub(lesser(a, b)) }

// priceEntries sets the worth of the entries, and names the held ones whose prices are unknown.
func (c *Comparison) priceEntries(entries []entry, file measurement, prices *pricing) {
	var all []period
	for i := range entries {
		e := &entries[i]
		if e.again = i+1 < len(entries) && entries[i+1].begins < e.to; e.again {
			continue
		}
		e.periods = prices.periods(i, e.begins, e.to)
		for _, p := range e.periods {
			e.dearest = max(e.dearest, p.price)
		}
		if !e.isMean || e.omission != nil {
			continue
		}
		obstacle := prices.obstacle(e.settlement)
		if e.valued = obstacle == ""; e.valued {
			all = append(all, e.periods...)
		} else if e.held {
			c.Omitted = append(c.Omitted, Omission{Settlement: e.number, Reason: obstacle, From: e.from, To: e.to})
		}
	}
	c.priceReturned(entries)
	file.spread(all, true, func(p period, units uint64) {
		entries[p.entry].worth = entries[p.entry].worth.Add(valueOf(units, p.price))
	})
}

// priceReturned decides which entries of refunded units are valued. They have no worth of their own. If the units were
// true, the shortfall of the refunded entries offsets their price, and otherwise that of the next one. So all must be valued.
func (c *Comparison) priceReturned(entries []entry) {
	var refunded uint64  // the most units of valued entries that can still return
	hasUnvalued := false // units of another entry may be among them
	for i := range entries {
		e := &entries[i]
		if e.again && e.isMean && e.omission == nil {
			e.valued, e.dearest = !hasUnvalued && e.units <= refunded && entries[i+1].valued, entries[i+1].dearest
			refunded = minus(refunded, e.units)
			if !e.valued && e.held {
				c.Omitted = append(c.Omitted, Omission{Settlement: e.number, Reason: EarlierUnits, From: e.from, To: e.to})
			}
		}
		if e.valued {
			refunded += minus(e.disputed, e.revalued)
		} else if e.disputed > e.revalued {
			hasUnvalued = true
		}
	}
}

// limitSurpluses lowers the surpluses of units. Disputes refund units at the mean, so disputing all false units of cheap
// hours would take money that the true ones have earned.
func (c *Comparison) limitSurpluses(entries []entry, file measurement, tolerance Tolerance) {
	var measured uint64
	for i := range entries {
		e := &entries[i]
		e.surplus = minus(e.surplus, e.revalued)
		if !e.valued || e.mean == 0 || !e.held {
			continue
		}
		if measured += e.measured; e.surplus == 0 {
			continue
		}
		earned := file.leastValue(words.Each(e.periods, period.atPaidPrice))
		most := above(valueOf(e.units-e.disputed, e.mean), earned).Div64(e.mean).Lo
		c.Unearned += minus(e.surplus, most)
		e.surplus = min(e.surplus, most)
	}
	if tolerance.allows(c.Unearned, measured) {
		c.Unearned = 0
	}
}

// offsetValues sets the excess of each entry. A shortfall of value offsets the excess after it, and the rest of it that
// before. So units that a meter reports late or early keep the value of their true time.
func offsetValues(entries []entry, file measurement, prices *pricing) {
	var shortfall oracle.Amount
	offset := func(e *entry) {
		e.excess, shortfall = above(e.excess, shortfall), above(shortfall, e.excess)
	}
	for i := range entries {
		e := &entries[i]
		if e.valued {
			e.paid = valueOf(e.units-e.disputed-e.surplus, e.mean)
			e.excess = above(e.paid, e.worth.Add(valueOf(e.excused+e.unverified, e.dearest)))
		}
		if prices.readings != nil { // otherwise a gap could pass for a shortfall
			shortfall = shortfall.Add(e.valueShortfall(file))
		}
		offset(e)
		shortfall = above(shortfall, valueOf(e.claimed+e.confirmed, e.mean))
	}
	for i := range slices.Backward(entries) {
		offset(&entries[i])
	}
}

// valueShortfall returns the value that an entry lacks. The rules pay less for a gap, which excuses no other settlement.
func (e entry) valueShortfall(file measurement) oracle.Amount {
	switch {
	case e.again:
		return oracle.Amount{}
	case e.valued:
		return above(e.worth, e.paid.Add(file.leastValue(words.Each(e.periods, period.atLostPrice))))
	}
	return valueOf(minus(e.measured, e.units+e.cut), max(e.dearest, e.mean))
}

// addValues adds up the values of the held entries, and keeps their excess if it exceeds the tolerance.
func (c *Comparison) addValues(entries []entry, file measurement, prices *pricing, tolerance Tolerance) {
	var open, closed, base, confirmed oracle.Amount
	var periods []period
	for _, e := range entries {
		if !e.held || !e.valued {
			continue
		}
		c.Valued++
		c.Paid, c.Worth = c.Paid.Add(valueOf(e.units-e.disputed, e.mean)), c.Worth.Add(e.worth)
		confirmed, periods = confirmed.Add(e.paid.Sub(e.excess)), append(periods, e.periods...)
		if e.excessUnits() > 0 || e.disputed+e.surplus == 0 { // as for units
			base = base.Add(e.worth)
		}
		if excess := valueOf(e.excessUnits(), e.mean); e.disputable {
			open = open.Add(excess)
		} else {
			closed = closed.Add(excess)
		}
	}
	allowed := tolerance.ofValue(base, periods)
	for _, e := range entries {
		switch {
		case !e.held || e.excessUnits() == 0:
		case e.disputable && open.Cmp(allowed) > 0:
			c.addExcess(e)
		case !e.disputable && closed.Cmp(allowed) > 0:
			c.Closed += e.excessUnits()
		}
	}
	if c.Valued > 0 && file.isCoarser(prices.series) {
		if rest := above(confirmed, file.leastValue(words.Each(periods, period.atPaidPrice))); rest.Cmp(allowed) > 0 {
			c.Uncertain = rest
		}
	}
}

// excessUnits returns the excess in units at the settlement's mean, rounded down.
func (e entry) excessUnits() uint64 {
	if e.excess.IsZero() {
		return 0
	}
	return e.excess.Div64(e.mean).Lo
}

// addExcess adds the dispute about the value of an entry, which follows that about its units.
func (c *Comparison) addExcess(e entry) {
	d := e.asSurplus()
	d.Reason, d.OfValue, d.Owed, d.Units = oracle.NotOwed, true, d.Owed-e.excessUnits(), e.excessUnits()
	if e.unpaid { // it takes only one dispute, and this reason has no fine
		d.Units += e.surplus
		c.Surpluses = slices.DeleteFunc(c.Surpluses, func(other Difference) bool { return other.Settlement == e.number })
	}
	c.Surpluses = append(c.Surpluses, d)
}

// ofValue returns the excess that is not reported. Meter and file round to whole register units, so up to one unit can
// move across each rise of the price.
func (t Tolerance) ofValue(worth oracle.Amount, periods []period) oracle.Amount {
	var dearest, before uint64
	var rises oracle.Amount
	for _, p := range periods {
		dearest, rises, before = max(dearest, p.price), rises.Add64(minus(p.price, before)), p.price
	}
	byShare, least := worth.Div64(1_000_000).Mul64(t.Ppm), valueOf(t.Units, dearest)
	return least.Add(above(byShare, least)).Add(rises)
}
