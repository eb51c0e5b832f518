package oracle

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// slowSeries is the twin of a price series. It keeps the price of each millisecond after its start.
type slowSeries struct {
	start   int64 // zero without a series
	prices  []uint64
	highest uint64
}

func (e *slowSeries) governs(t int64) bool { return e.start != 0 && t > e.start }

func (e *slowSeries) end() int64 { return e.start + int64(len(e.prices)) }

func (e *slowSeries) awaits(t int64) bool { return e.start != 0 && t > e.end() }

// perMillisecond returns the price of each millisecond after p.From.
func perMillisecond(p Prices) (prices []uint64) {
	for i, until := range p.Until {
		for p.From+int64(len(prices)) < until {
			prices = append(prices, p.UnitPrices[i])
		}
	}
	return prices
}

// followsSeries reports whether the series prices the millisecond that ends at t.
func (m *slowMarket) followsSeries(lines []Line, t int64) bool {
	own := slices.DeleteFunc(slices.Clone(lines), func(l Line) bool { return l.Market != m.row.ID || t <= l.From })
	unpriced := func(l Line) bool { return !l.Priced && (l.Until == 0 || t <= l.Until) }
	return m.series.governs(t) && (len(own) == 0 || slices.ContainsFunc(own, unpriced))
}

// lowers reports whether an amendment could lower the price of the millisecond that ends at t.
func (m *slowMarket) lowers(before, after []Line, t int64) bool {
	was, _ := m.priceOf(before, t)
	is, _ := m.priceOf(after, t)
	switch wasSeries, isSeries := m.followsSeries(before, t), m.followsSeries(after, t); {
	case wasSeries:
		return !isSeries
	case isSeries:
		return was > 0
	}
	return is < was
}

// meanPrice returns the mean of a meter's milliseconds up to a time, and the number of those that are paid.
func (w *slow) meanPrice(m *slowMeter, to int64, agreed bool) (mean, paidMs uint64) {
	market, lines := w.markets[m.Market], w.agreements[m.Payer].lines
	var sum uint64
	for t := m.at + 1; t <= to; t++ {
		price, _ := market.priceOf(lines, t)
		follows := market.followsSeries(lines, t)
		if agreed && !follows && price == 0 {
			continue
		}
		if market.series.governs(t) {
			step := market.series.prices[t-market.series.start-1]
			w.reach("a step of zero stops an own price", !follows && step == 0)
			if follows || step == 0 {
				price = step
			}
		}
		sum, paidMs = sum+price, paidMs+1
	}
	w.reach("a reading spans the start of the series", m.at < market.series.start)
	w.reach("a part of a reading with a mean lies outside the dates", 0 < paidMs && paidMs < uint64(to-m.at))
	return sum / max(paidMs, 1), paidMs
}

// oldTerms returns the terms of the units below a meter's base. Under a series they have their mean, and rest is the
// value that it omits.
func (w *slow) oldTerms(m *slowMeter) (terms slowTerms, rest uint64) {
	terms = worstOf(m.back)
	if w.markets[m.Market].series.start == 0 {
		return terms, 0
	}
	var sum uint64
	for _, u := range m.back {
		sum += u.price
	}
	w.reach("old units have several prices", sum > terms.price*uint64(len(m.back)))
	terms.price = sum / uint64(len(m.back))
	return terms, sum % uint64(len(m.back))
}

// payAtMean replaces the money of a span by that of its units at their mean.
func (w *slow) payAtMean(m *slowMeter, set *slowSettlement) {
	before := set.gross
	if set.units > 0 {
		set.price = set.value / set.units
	}
	set.gross, set.withheld, m.carry, m.feeCarry = 0, 0, set.carryBefore, set.feeCarryBefore
	m.charge(set, set.slowTerms, set.units)
	w.reach("the rounding of a mean lowers the used amount", set.agreed && set.gross < before)
}

// beginSeries gives the market energy a series. The market then gets a small price, since the twin pays unit by unit.
func (h *history) beginSeries() {
	h.skewMs = 3
	m := h.markets["energy"]
	dear := m.row
	dear.UnitPrice = MinSeriesPrice
	p := Prices{Market: "energy", From: 1 + h.r.Int64N(60)}
	h.call("begin the series", func(s *State) ([]Effect, *Refusal) {
		allowed(h.t, s.ScheduleMarket(dear, 0, 0))
		return s.SetPrices(h.c, p, 40)
	})
	m.series = slowSeries{start: p.From, highest: 40}
	h.changeMarket(m)
}

func (h *history) somePrices(market string, from int64) Prices {
	p := Prices{Market: market, From: max(from, 1)}
	for until := p.From; !h.oneIn(8); {
		until += 1 + h.r.Int64N(6)
		p.Until, p.UnitPrices = append(p.Until, until), append(p.UnitPrices, pick[uint64](h, 0, 0, 1, 4, 9, 9, 17, 31))
	}
	return p
}

// attestPrices lets the only oracle vote. Its steps may begin before the end of the series, or after it.
func (h *history) attestPrices() {
	e := &h.markets["energy"].series
	p := h.somePrices("energy", e.end()+pick[int64](h, 0, 0, 0, 0, 0, -4, -9, 1))
	_, ref := h.call(fmt.Sprintf("attest %v", p), func(s *State) ([]Effect, *Refusal) { return s.AttestPrices(h.c, "vera", p) })
	if p.From > e.end() {
		h.compare(nil, ref, ReasonHole)
		return
	}
	stated := perMillisecond(p)
	added := stated[min(len(stated), int(e.end()-p.From)):]
	if len(added) > 0 && slices.Max(added) > e.highest {
		h.compare(nil, ref, ReasonAboveHighest)
		return
	}
	h.compare(nil, ref, "")
	e.prices = append(e.prices, added...)
}

// setPrices lets the admins continue a series, replace its future, or try to change its past.
func (h *history) setPrices() {
	m := h.markets[pick(h, "energy", "energy", "energy", "water")]
	e, highest := &m.series, pick[uint64](h, 20, 40, 40, 40)
	p := h.somePrices(m.row.ID, pick(h, e.end(), e.end()+2, h.c.Now+h.r.Int64N(8)))
	_, ref := h.call(fmt.Sprintf("set %v up to %d", p, highest), func(s *State) ([]Effect, *Refusal) { return s.SetPrices(h.c, p, highest) })
	added, used := perMillisecond(p), m.credited
	for _, meter := range h.meters {
		used = used || (meter.Market == m.row.ID && len(meter.live) > 0)
	}
	if len(added) == 0 {
		p.From = min(p.From, e.end())
	}
	switch {
	case len(added) > 0 && slices.Max(added) > highest:
		h.compare(nil, ref, ReasonAboveHighest)
	case e.start == 0:
		h.compare(nil, ref, ReasonCoarse)
	case p.From > e.end():
		h.compare(nil, ref, ReasonHole)
	case used && p.From != e.end() && p.From < h.c.Now+m.row.SkewMs:
		h.reach("past prices stay", true)
		h.compare(nil, ref, ReasonBackdated)
	default:
		h.compare(nil, ref, "")
		h.reach("the admins replace future prices", p.From < e.end())
		e.start = min(e.start, p.From)
		e.prices, e.highest = append(e.prices[:p.From-e.start], added...), highest
	}
}

func (h *history) checkSeries() {
	got, want := h.s.Series("energy"), h.markets["energy"].series
	if got.Start != want.start || got.Highest != want.highest || !slices.Equal(perMillisecond(PricesOf("", got.Start, got.Steps)), want.prices) {
		h.fail("the series is %+v, want %+v", got, want)
	}
}

var situationsOfSeries = []string{
	"a step of zero stops an own price", "a reading spans the start of the series", "a part of a reading with a mean lies outside the dates",
	"old units have several prices", "old units keep the rest of their mean", "a span has several prices", "the rounding of a mean lowers the used amount",
	"refunded units return above the reading's price", "past prices stay", "the admins replace future prices", "a rebase waits for prices",
	"refused as priced_until", "refused as hole", "refused as coarse", "an amendment would move the past to or from the series",
}

// TestSeriesTwin runs the histories of TestAgreementTwin with a series. They are too short for a gap:
// TestTariffAgreesWithTwin has those.
func TestSeriesTwin(t *testing.T) {
	reached := map[string]int{}
	for _, seed := range testrun.Histories(t, *histories) {
		h := newHistory(t, seed, reached)
		h.beginSeries()
		var copied *State
		var before string
		for step := range 120 {
			if h.markets["energy"].series.awaits(h.c.Now+5) && !h.oneIn(4) {
				h.attestPrices()
			}
			if h.oneIn(12) {
				h.setPrices()
			}
			h.step()
			h.checkSeries()
			if step == 60 {
				copied, before = h.s.Copy(), rows(h.s)
			}
		}
		if rows(copied) != before {
			h.fail("a copy changed with the state")
		}
	}
	for _, situation := range situationsOfSeries {
		t.Logf("%5d times: %s", reached[situation], situation)
		if reached[situation] == 0 && *histories >= fullHistories {
			t.Errorf("no history reached this situation: %s", situation)
		}
	}
}
