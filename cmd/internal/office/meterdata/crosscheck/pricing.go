package crosscheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// pricing has the prices of one meter in a market with a series.
type pricing struct {
	tariff oracle.Tariff
	series oracle.Series
	dates  []int64 // the start of the series and the dates of the agreement, in order
	// readings are the times of the meter's readings, in order. They are read only for a meter that seems to have a surplus.
	readings []int64
}

func newPricing(market api.Market, series oracle.Series, lines []oracle.Line) *pricing {
	// The price before the series matters for one reading of a meter. If it has changed, the higher one counts.
	flat := market.UnitPrice
	if market.Previous != nil {
		flat = max(flat, market.Previous.UnitPrice)
	}
	p := &pricing{tariff: oracle.NewTariff(market.Market, uint64(flat), series, lines), series: series, dates: []int64{series.Start}}
	for _, l := range lines {
		p.dates = append(p.dates, l.From, l.Until)
	}
	slices.Sort(p.dates)
	return p
}

// addPrices gives the meters of a market with a series their prices.
func addPrices(ctx context.Context, node *client.Client, market api.Market, meters map[string]*checked) error {
	if market.Series == nil {
		return nil
	}
	prices, err := client.Read(ctx, node, api.GetMarketPrices.Of(market.Market), nil)
	if err != nil {
		return fmt.Errorf("reading the prices of market %s: %w", market.Market, err)
	}
	var agreed []pair
	for _, m := range meters {
		if slices.ContainsFunc(m.settlements, func(s settlement) bool { return s.agreed }) && !slices.Contains(agreed, m.pair()) {
			agreed = append(agreed, m.pair())
		}
	}
	lines, err := narrow.Each(ctx, agreed, func(ctx context.Context, p pair) ([]oracle.Line, error) { return p.readLines(ctx, node) })
	if err != nil {
		return err
	}
	series := prices.AsSeries()
	for _, m := range meters {
		var own []oracle.Line
		if i := slices.Index(agreed, m.pair()); i >= 0 {
			own = lines[i]
		}
		m.prices = newPricing(market, series, own)
	}
	return nil
}

type pair struct{ payer, provider string }

func (m *checked) pair() pair { return pair{m.terms.Payer, m.terms.Provider} }

// readLines returns the lines of the pair's agreement, or none if the reader may not read it.
func (p pair) readLines(ctx context.Context, node *client.Client) ([]oracle.Line, error) {
	a, err := client.Read(ctx, node, api.GetAgreement.Of(p.payer, p.provider), nil)
	if client.IsCode(err, string(fsm.NotFound)) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading agreement %s/%s: %w", p.payer, p.provider, err)
	}
	return words.LinesOf(a.Agreement), nil
}

// obstacle returns the reason why the prices of a settlement are unknown, or "".
func (p *pricing) obstacle(s settlement) Reason {
	switch steps := p.series.Steps; {
	case s.agreed && !p.tariff.Price(s.from, s.to).Agreed:
		return UnreadAgreement
	case len(steps) >= oracle.MaxSteps-1 && s.from < steps[0].Until:
		return MergedPrices
	}
	return ""
}

// period is a time in which all units have one price.
type period struct {
	from, to int64
	price    uint64
	paid     uint64 // the price by the rules, which is lower in a gap
	entry    int
}

func (p period) atPaidPrice() period {
	p.price = p.paid
	return p
}

func (p period) atLostPrice() period {
	p.price -= p.paid
	return p
}

// periods divides the time of an entry. A timely reading is one period with the price of the rules, so an honest meter
// earns exactly its value. Any other time is divided by the steps.
func (p *pricing) periods(entry int, from, to int64) (list []period) {
	for from < to {
		end := min(firstAfter(p.readings, from, to), to)
		whole := p.tariff.Price(from, end)
		if p.readings != nil && end-from <= oracle.MaxMeanMs {
			price := overAllTime(whole, end-from)
			list, from = append(list, period{from, end, price, price, entry}), end
			continue
		}
		for from < end {
			until := min(firstAfter(p.dates, from, end), end)
			if step, priced := p.series.At(from + 1); priced {
				until = min(until, step.Until)
			}
			price := overAllTime(p.tariff.Price(from, until), until-from)
			paid := price
			if p.readings != nil {
				paid = min(price, whole.UnitPrice)
			}
			list, from = append(list, period{from, until, price, paid, entry}), until
		}
	}
	return list
}

// overAllTime returns the mean price of all units of a time, also of those outside the dates of an agreement.
func overAllTime(p oracle.ReadingPrice, ms int64) uint64 {
	return p.Mean - share(p.Mean, uint64(ms-p.PaidMs), uint64(ms))
}

// firstAfter returns the first of some ordered times that is after at, or else otherwise.
func firstAfter(times []int64, at, otherwise int64) int64 {
	if i, _ := slices.BinarySearch(times, at+1); i < len(times) {
		return times[i]
	}
	return otherwise
}

// nowhere is the entry of the time that is in no period.
const nowhere = -1

// spread divides the units of each interval of the file among the ordered periods in it. They go to the dearest or the
// cheapest period first, up to the meter's capacity. Time outside the periods is cheapest.
func (m measurement) spread(periods []period, dearestFirst bool, give func(p period, units uint64)) {
	if len(periods) == 0 {
		return
	}
	var parts []period
	next := sort.Search(len(m.points), func(i int) bool { return m.points[i].MeasuredAt > periods[0].from })
	for i := max(next, 1); i < len(m.points) && len(periods) > 0; i++ {
		from, to, units := m.points[i].IntervalStart, m.points[i].MeasuredAt, m.points[i].Register-m.points[i-1].Register
		parts = append(parts[:0], period{to: to - from, entry: nowhere})
		for _, p := range periods {
			if p.from >= to {
				break
			}
			if p.from, p.to = max(p.from, from), min(p.to, to); p.from < p.to {
				parts[0].to -= p.to - p.from
				parts = append(parts, p)
			}
		}
		slices.SortStableFunc(parts, func(a, b period) int { return cmp.Compare(a.price, b.price) })
		if dearestFirst {
			slices.Reverse(parts)
		}
		left := units
		for _, p := range parts {
			ms, length := p.to-p.from, to-from
			byTime := units - share(units, uint64(length-ms), uint64(length)) // the file may exceed the capacity
			taken := min(left, max(oracle.MostUnits(m.capacity, ms, length), byTime))
			if left -= taken; p.entry != nowhere {
				give(p, taken)
			}
		}
		for len(periods) > 0 && periods[0].to <= to {
			periods = periods[1:]
		}
	}
}

// leastValue returns the least that the file's units in some periods are worth.
func (m measurement) leastValue(periods []period) (sum oracle.Amount) {
	m.spread(periods, false, func(p period, units uint64) { sum = sum.Add(valueOf(units, p.price)) })
	return sum
}

// isCoarser reports whether an interval of the file spans steps with different prices.
func (m measurement) isCoarser(series oracle.Series) bool {
	for _, p := range m.points[1:] {
		if _, steps := series.Between(p.IntervalStart, p.MeasuredAt); len(steps) > 1 {
			return true
		}
	}
	return false
}
