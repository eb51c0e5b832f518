package words

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/internal/values"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// FewSteps of a command are listed without --verbose.
const FewSteps = 4

// Forever is the end of a flat series, in unix ms: the last second of the year 9999.
const Forever = 253_402_300_799_000

// Consequences of prices that both the short review and the full description state.
const (
	SeriesStays = "A series replaces the market's price, and never ends."
	AgreedSteps = "Once enough oracles state the same prices, readings are paid at them."
)

// describePrices describes commands about a price series, and returns nil for others.
func (d Describer) describePrices(body any) []string {
	switch b := body.(type) {
	case *fsm.AttestPrices:
		first := fmt.Sprintf("Votes on the prices of market %s after %s.", name(b.Market), Time(b.From))
		return slices.Concat([]string{first}, d.stepLines(b.PriceSteps), []string{AgreedSteps})
	case *fsm.SetPrices:
		var first string
		switch {
		case len(b.Until) > 0:
			first = fmt.Sprintf("Replaces all prices of market %s after %s.", name(b.Market), Time(b.From))
		case b.From >= Forever:
			first = fmt.Sprintf("Sets the highest price of market %s, and changes no step.", name(b.Market))
		default:
			first = fmt.Sprintf("Leaves the prices of market %s after %s to the oracles: it begins a series then, or removes its later steps, if it has any.", name(b.Market), Time(b.From))
		}
		return slices.Concat([]string{first}, d.stepLines(b.PriceSteps), []string{
			"No new step may be above " + d.agreedPrice(b.Highest, b.Market) + ".",
			SeriesStays + " The oracles' open votes on prices are dropped.",
		})
	}
	return nil
}

func (d Describer) stepLines(p fsm.PriceSteps) []string {
	summary, steps := d.Steps(p)
	line := func(v values.Value) string { return "  " + v.Name + ": " + v.Text }
	lines := Each(steps, line)
	if more := len(lines) - FewSteps; more > 0 && !d.Verbose {
		lines = append(lines[:FewSteps], "  and "+phrase.Count(uint64(more), "more step")+"; --verbose lists all")
	}
	return append(Each(summary, line), lines...)
}

// Steps sums up the prices of a command, first those of its first day, and lists each step.
func (d Describer) Steps(b fsm.PriceSteps) (summary, steps []values.Value) {
	p := oracle.Prices(b)
	if p.Validate() != nil {
		return []values.Value{{Name: "steps", Text: "NOT VALID, so the cluster refuses them"}}, nil
	}
	steps = Each(p.Steps(), func(s oracle.Step) values.Value {
		return values.Value{Name: "until " + Time(s.Until), Text: d.StepPrice(s.UnitPrice, p.Market)}
	})
	if len(steps) < 2 {
		return nil, steps
	}
	series := oracle.Series{}.With(p)
	dayEnd, end := p.From+(24*time.Hour).Milliseconds(), series.PricedUntil()
	if dayEnd < end {
		summary = append(summary, values.Value{Name: "first day", Text: d.RangeText(RangeOfPrices(series, p.From, dayEnd), p.Market)})
	}
	all := fmt.Sprintf("%s; the last ends at %s", d.RangeText(RangeOfPrices(series, p.From, end), p.Market), Time(end))
	return append(summary, values.Value{Name: phrase.Count(uint64(len(steps)), "step"), Text: all}), steps
}

// RangeText writes a range of a market's prices.
func (d Describer) RangeText(r PriceRange, market string) string {
	if r.Lowest == r.Highest {
		return d.StepPrice(r.Mean, market)
	}
	return fmt.Sprintf("lowest %s, mean %s, highest %s", d.StepPrice(r.Lowest, market), d.StepPrice(r.Mean, market), d.StepPrice(r.Highest, market))
}

// StepPrice writes a price for a kWh if the market counts a larger size of energy, and else for the market's unit.
func (d Describer) StepPrice(minor uint64, market string) string {
	return cmp.Or(unit.PerKWh(d.ClusterMoney(), minor, d.Units[market]), d.agreedPrice(minor, market))
}

// PriceOfMarket describes what a market pays, for the place after "the market's price, ".
func PriceOfMarket(money phrase.Money, m api.Market, now time.Time) string {
	if m.Series.Governs(now.UnixMilli()) {
		return "varying by its series"
	}
	text := "now " + unit.Price(money, uint64(m.UnitPrice), m.Unit)
	if m.Series != nil {
		text += " and varying after " + Time(m.Series.Start)
	}
	return text
}

// A PriceRange sums up the steps of a period. The mean is by time.
type PriceRange struct{ Lowest, Mean, Highest uint64 }

// RangeOfPrices sums up the part of a period that a series covers. The result is zero if there is none.
func RangeOfPrices(series oracle.Series, from, until int64) PriceRange {
	from, until = max(from, series.Start), min(until, series.PricedUntil())
	_, steps := series.Between(from, until)
	if len(steps) == 0 {
		return PriceRange{}
	}
	prices := Each(steps, func(s oracle.Step) uint64 { return s.UnitPrice })
	tariff := oracle.NewTariff("", 0, series, nil)
	return PriceRange{slices.Min(prices), tariff.Price(from, until).Mean, slices.Max(prices)}
}
