package explorer

import (
	"cmp"
	"html/template"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// meterPrices is the part of a meter's page that a market with a series adds.
type meterPrices struct {
	Units, Prices template.HTML // charts with the same times
	Gaps          []gapRow      // the newest first
}

// gapRow is a reading that got the lowest of its prices.
type gapRow struct {
	From, Until                  int64
	Leaf, Units, UnitPrice, Mean api.Uint64
}

const (
	meterChartMs = 3 * dayMs // at most
	noticesRead  = 10
)

// meterPrices reads the recent readings of a meter, their prices and its gaps. It returns nil for a market without a series.
func (v *visit) meterPrices(f frame, m api.Meter, market api.Market) *meterPrices {
	if market.Series == nil {
		return nil
	}
	out := meterPrices{Gaps: v.gapsOf(m.Meter)}
	periods := ratesOf(allowed(v, api.GetMeterReadings.Of(m.Meter), stale("details", "true", "limit", "200")).Readings)
	if len(periods) == 0 {
		return &out
	}
	last := periods[len(periods)-1].until
	chart := timeline{now: f.now.UnixMilli()}
	chart.until = max(last, min(chart.now, last+dayMs))
	chart.from = max(periods[0].from, chart.until-meterChartMs, market.Series.Start)
	for _, g := range out.Gaps {
		chart.bands = append(chart.bands, band{g.From, g.Until, "gap"})
	}
	out.Prices = f.priceChart(v.prices(m.Market, last-meterChartMs, last+dayMs).AsSeries(), m.Unit, chart)
	chart.periods = slices.DeleteFunc(periods, func(p period) bool { return p.until <= chart.from })
	chart.class, chart.value = "s3", func(n float64) string {
		return axisNumber(n, shownPower(m.Unit)-int(m.Decimals), 0) + " " + f.ShownUnit(m.Unit)
	}
	chart.label = "Counted from " + waiting.Date(chart.from) + " to " + waiting.Date(last) +
		": at most " + f.Units(api.Uint64(highest(chart.periods)), m.Decimals, m.Unit) + " an hour"
	out.Units = chart.draw()
	return &out
}

// ratesOf returns the register units an hour between the readings that counted. The list has the newest reading first.
func ratesOf(readings []api.ClosedReading) (rates []period) {
	var base *api.Base
	for _, r := range slices.Backward(readings) {
		base = cmp.Or(r.From, base)
		counted := r.Paid != nil || r.SettlesHeight != nil
		if !counted || base == nil || r.Register == nil || r.MeasuredAt <= base.MeasuredAt {
			continue
		}
		next := &api.Base{Register: *r.Register, MeasuredAt: r.MeasuredAt, Excluded: cmp.Or(r.Excluded, base.Excluded)}
		units := float64(next.Register) - float64(next.Excluded) - (float64(base.Register) - float64(base.Excluded))
		hours := float64(next.MeasuredAt-base.MeasuredAt) / float64(time.Hour.Milliseconds())
		rates, base = append(rates, period{base.MeasuredAt, next.MeasuredAt, max(units, 0) / hours}), next
	}
	return rates
}

// gapsOf reads the gaps among the newest notices about a meter.
func (v *visit) gapsOf(meter string) (rows []gapRow) {
	for _, listed := range v.notices(oracle.KindMeter, meter, noticesRead) {
		body := allowed(v, api.GetReceipt.Of(decimalText(listed.Leaf)), nil).Body
		if len(body) == 0 {
			continue
		}
		content, err := receipt.Parse(body)
		v.fail(err)
		if notice, is := content.Body.(*fsm.NoticeReceipt); is {
			if g, is := notice.Gap(); is {
				rows = append(rows, gapRow{g.From, g.Until, listed.Leaf, api.Uint64(g.Units), api.Uint64(g.UnitPrice), api.Uint64(g.Mean)})
			}
		}
	}
	return rows
}
