package oracle

import (
	"cmp"
	"math"
)

// Tariff holds all that decides on the prices of one pair's readings in one market: the market's price, its series, and
// the lines of the pair's agreement. The rules, the audit and the tools compute prices with it.
type Tariff struct {
	market string
	flat   []priceSince
	series Series
	lines  []Line // of this market, in order of time
}

// NewTariff returns the tariff of a market that has had one unit price outside its series. The lines are those of an
// agreement, in any order, or nil.
func NewTariff(market string, unitPrice uint64, series Series, lines []Line) Tariff {
	return Tariff{market, []priceSince{{unitPrice: unitPrice}}, series, Agreement{Lines: SortedLines(lines)}.linesOf(market)}
}

// Tariff returns the tariff of a pair in a market.
func (s *State) Tariff(market, payer, provider string) Tariff {
	a, _ := s.Agreement(payer, provider)
	return s.bookOrEmpty(market).tariff(a)
}

func (b *book) tariff(a Agreement) Tariff {
	return Tariff{b.row.ID, b.prices, b.series, a.linesOf(b.row.ID)}
}

// ReadingPrice is the price of the units that a meter counted between two measurements.
type ReadingPrice struct {
	UnitPrice uint64
	// Mean is the mean of the prices by time. It is above UnitPrice only for a gap.
	Mean uint64
	// PaidMs is the time that is paid. It lacks the time outside the dates of an agreement, whose share of the units
	// does not count.
	PaidMs int64
	Agreed bool // a line of the agreement begins before the measurement
	Varies bool // the series begins before the measurement
}

// IsGap reports whether the reading came so late that it gets less than the mean of its prices.
func (p ReadingPrice) IsGap() bool { return p.UnitPrice < p.Mean }

// Price returns the price of a reading that was measured at to, if its base was measured at from. Time after the end of
// the series has price zero.
func (t *Tariff) Price(from, to int64) ReadingPrice {
	p := ReadingPrice{Agreed: len(t.lines) > 0 && t.lines[0].From < to, Varies: t.series.Governs(to)}
	switch {
	case p.Varies:
		sum := t.sumPrices(p.Agreed, from, to)
		p.Mean, p.PaidMs = sum.mean(), sum.ms
		p.UnitPrice = p.Mean
		if to-from > MaxMeanMs {
			p.UnitPrice = min(sum.lowest, p.Mean)
		}
		return p
	case p.Agreed:
		p.UnitPrice, p.PaidMs = t.agreedPrice(from, to)
	default:
		p.UnitPrice, _ = worstTerms(t.flat, from, to)
		p.PaidMs = to - from
	}
	p.Mean = p.UnitPrice
	return p
}

// rate states how an instant is priced: at a unit price, or by the step of the series.
type rate struct {
	unitPrice uint64
	bySeries  bool
}

// isFree reports whether the instant has no price, as outside the dates of an agreement.
func (r rate) isFree() bool { return r == rate{} }

// mayBeBelow reports whether a change from the other rate to this one could lower the price of an instant.
func (r rate) mayBeBelow(other rate) bool {
	if r.bySeries != other.bySeries {
		return !other.isFree()
	}
	return r.unitPrice < other.unitPrice
}

func (r rate) String() string {
	if r.bySeries {
		return BySeries
	}
	return u64(r.unitPrice)
}

// BySeries stands for a price in the refusal of a backdated amendment, if the series gives that price.
const BySeries = "series"

// rateAfter returns the rate of the instants just after a time, and the last instant up to which it is certain to stay.
func (t *Tariff) rateAfter(at int64) (r rate, until int64) {
	l, _ := LineAt(t.lines, t.market, at+1)
	switch {
	case l.Priced:
		return rate{unitPrice: l.UnitPrice}, l.end()
	case t.series.Governs(at + 1):
		return rate{bySeries: true}, l.end()
	}
	until = min(l.end(), cmp.Or(t.series.Start, maxUnixMs))
	for i, p := range t.flat {
		if i > 0 && p.since > at {
			return r, min(until, p.since)
		}
		r.unitPrice = p.unitPrice
	}
	return r, until
}

// agreedPrice returns the lowest price above zero between two measurements before the series, and for how long the
// price was above zero.
func (t *Tariff) agreedPrice(from, to int64) (lowest uint64, paidMs int64) {
	for from < to {
		r, until := t.rateAfter(from)
		if until = min(until, to); !r.isFree() {
			lowest, paidMs = min(cmp.Or(lowest, r.unitPrice), r.unitPrice), paidMs+until-from
		}
		from = until
	}
	return lowest, paidMs
}

// sumPrices adds up the prices of the instants between two measurements. For an agreed reading it omits the time
// outside the dates.
func (t *Tariff) sumPrices(agreed bool, from, to int64) priceSum {
	sum := priceSum{lowest: math.MaxUint64}
	for from < to {
		r, until := t.rateAfter(from)
		until = min(until, to)
		if !agreed || !r.isFree() {
			t.addPeriod(&sum, r, from, until)
		}
		from = until
	}
	return sum
}

// addPeriod adds the prices of a period with one rate. An own price holds in every step but one of zero.
func (t *Tariff) addPeriod(sum *priceSum, r rate, from, until int64) {
	if start := min(t.series.Start, until); from < start {
		sum.add(r.unitPrice, start-from)
		from = start
	}
	for _, step := range StepsAfter(t.series.Steps, from) {
		if from == until {
			return
		}
		price, end := step.UnitPrice, min(step.Until, until)
		if price > 0 && !r.bySeries {
			price = r.unitPrice
		}
		sum.add(price, end-from)
		from = end
	}
	if from < until {
		sum.add(0, until-from)
	}
}

// priceSum adds up prices by time.
type priceSum struct {
	weighted Amount // the sum of price x ms
	ms       int64
	lowest   uint64
}

func (s *priceSum) add(unitPrice uint64, ms int64) {
	s.weighted = s.weighted.Add(worth(uint64(ms), unitPrice))
	s.ms += ms
	s.lowest = min(s.lowest, unitPrice)
}

// mean returns the mean by time, rounded down, or zero if there is no time.
func (s *priceSum) mean() uint64 {
	if s.ms == 0 {
		return 0
	}
	return s.weighted.Div64(uint64(s.ms)).Lo
}
