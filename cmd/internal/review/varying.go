package review

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	// recentTime is the time whose steps give the usual price of a series.
	recentTime = 7 * 24 * time.Hour
	// longestInterval leaves a late reading room below [oracle.MaxMeanMs].
	longestInterval = time.Hour
	// leastPatience is the time for which readings must be able to wait for oracles and prices.
	leastPatience = 24 * time.Hour
)

// readSeries reads the steps of a market after a time. Without a series it asks no node, so older ones get no request.
func (r *reviewer) readSeries(ctx context.Context, m api.Market, from int64) (oracle.Series, error) {
	if m.Series == nil {
		return oracle.Series{}, nil
	}
	prices, err := client.Read(ctx, r.Node, api.GetMarketPrices.Of(m.Market), url.Values{"from": {fmt.Sprint(max(from, 0))}})
	return prices.AsSeries(), err
}

// recentSince returns the beginning of a market's recent steps. It is a whole hour, so that a review repeats its read.
func (r *reviewer) recentSince(m api.Market) int64 {
	end := r.Node.Now()
	if m.Series.Awaits(end.UnixMilli()) {
		end = time.UnixMilli(m.Series.PricedUntil)
	}
	return end.Add(-recentTime).Truncate(time.Hour).UnixMilli()
}

// A usualPrice is the measure for the other prices of a market.
type usualPrice struct {
	price, peak uint64
	whose       string // precedes the word "price"
}

func flatPrice(m api.Market) usualPrice {
	return usualPrice{uint64(m.UnitPrice), uint64(m.UnitPrice), "the market's"}
}

// usualOf returns the mean of a market's recent steps. Until there is one, the price before the series gives the size.
func (r *reviewer) usualOf(m api.Market, series oracle.Series) usualPrice {
	if recent := words.RangeOfPrices(series, r.recentSince(m), r.Node.Now().Add(recentTime).UnixMilli()); recent.Mean > 0 {
		return usualPrice{recent.Mean, recent.Highest, "the series' mean"}
	}
	usual := flatPrice(m)
	if m.Series != nil {
		usual.whose = "the market's former"
	}
	return usual
}

// readUsual returns the usual price of a market at a time.
func (r *reviewer) readUsual(ctx context.Context, m api.Market, at int64) (usualPrice, error) {
	if !m.Series.Governs(at) {
		return flatPrice(m), nil
	}
	series, err := r.readSeries(ctx, m, r.recentSince(m))
	return r.usualOf(m, series), err
}

// cautionRowOfSeries names the parameters of a market that change in an epoch, and do not suit its series.
func (r *reviewer) cautionRowOfSeries(m MarketState, before, after genesis.Market, epoch uint64) {
	if m.Series == nil {
		return
	}
	start := words.Time(m.Series.Start)
	switch {
	case before.Unit != after.Unit:
		r.add(Caution, "The steps of the price series KEEP THEIR NUMBERS, and are then for one %s. Add another market instead.", unit.Name(after.Unit))
	case before.UnitPrice == after.UnitPrice:
		r.noteOnce(fmt.Sprintf("A series replaces the market's price after %s.", start))
	case m.isReplaced(epoch):
		r.add(Caution, "The price for epoch %d has NO EFFECT: a series replaces it after %s.", epoch, start)
	default:
		r.add(Caution, "The new price holds ONLY UNTIL %s, when a series replaces it.", start)
	}
	if before.ExpiryBlocks != after.ExpiryBlocks || before.MaxReadingAgeMs != after.MaxReadingAgeMs {
		r.cautionTimes(after)
	}
}

// cautionTimes names the times of a market that cost money under a series.
func (r *reviewer) cautionTimes(m genesis.Market) {
	g := r.Words.Genesis
	if g == nil {
		return
	}
	if expiry := words.Length(&g.Genesis, m.ExpiryBlocks, "block"); expiry < leastPatience {
		blocks := (uint64(leastPatience.Milliseconds()) + uint64(g.BlockMs) - 1) / uint64(g.BlockMs)
		r.add(Caution, "Readings expire after %s, and leave gaps that get their LOWEST price. Allow a day: tallyvault market set --market %s --expiry-blocks %d --post",
			span.Exact(expiry.Milliseconds()), phrase.Quote(m.Market), blocks)
	}
	if m.MaxReadingAgeMs < leastPatience.Milliseconds() {
		r.add(Caution, "Readings that wait over %s for their price leave gaps that get their LOWEST price. Allow a day: tallyvault market set --market %s --max-reading-age 24h --post",
			span.Exact(m.MaxReadingAgeMs), phrase.Quote(m.Market))
	}
	if claim.IsMonthlyExpiry(g, m.ExpiryBlocks) {
		r.add(Caution, "By its long expiry, market %s is for monthly claims. Under a series, NO MONTH CAN BE CLAIMED, since it would get its lowest price. "+
			"Keep claims and series in different markets.", quoted.Name(m.Market))
	}
}

// cautionRareReadings names those meters of markets with a series whose readings would be gaps.
func (r *reviewer) cautionRareReadings(meters []api.Meter) {
	var rare []string
	for _, m := range meters {
		if m.IntervalMs > longestInterval.Milliseconds() {
			rare = append(rare, m.Meter)
		}
	}
	if n := uint64(len(rare)); n > 0 {
		r.add(Caution, "%s %s read less often than hourly: %s. Under a price series, a reading more than %d minutes after the last gets the LOWEST price in between, often 0. "+
			"Read meters hourly, or use a market without a series.", phrase.Count(n, "meter"), phrase.Verb(n, "is", "are"), r.someOf(rare), oracle.MaxMeanMs/60_000)
	}
}

// cautionIntervals is [reviewer.cautionRareReadings] for the meters that get an interval or a market.
func (r *reviewer) cautionIntervals(k MeterComparison, rows []fsm.MeterChange) {
	var meters []api.Meter
	for _, ch := range rows {
		m := k.meters[ch.Meter]
		ch = WithoutEqual(ch, m)
		isNews := ch.Market != nil || ch.IntervalMs != nil
		if isNews && k.markets[*cmp.Or(ch.Market, &m.Market)].Series.Governs(cmp.Or(*cmp.Or(ch.Until, &m.Until), noEnd)) {
			meters = append(meters, api.Meter{Meter: ch.Meter, IntervalMs: *cmp.Or(ch.IntervalMs, &m.IntervalMs)})
		}
	}
	r.cautionRareReadings(meters)
}

// PriceBeforeSeries describes the price that the successor of a meter gets until the series of its market starts. It returns
// "" if that is the meter's present price, or if the series has started by its last reading.
func PriceBeforeSeries(money phrase.Money, old api.Meter, from, to api.Market) string {
	if to.Series == nil || from.Series != nil || old.Base == nil || old.Base.MeasuredAt >= to.Series.Start {
		return ""
	}
	size, isAlike := sizeOf(to.Unit, from.Unit)
	if isAlike && scaled(uint64(to.UnitPrice), 0).Cmp(size.Mul(size, scaled(uint64(from.UnitPrice), 0))) == 0 {
		return ""
	}
	return fmt.Sprintf("until its series starts at %s, market %s pays a successor %s, where market %s pays %s: move the meter after a later reading, or change that price in time",
		words.Time(to.Series.Start), quoted.Name(to.Market), unit.Price(money, uint64(to.UnitPrice), to.Unit), quoted.Name(from.Market), unit.Price(money, uint64(from.UnitPrice), from.Unit))
}

// ratesAfter reports whether some lines of a market pay an own price after a time, and whether some pay the market's.
func ratesAfter(lines []oracle.Line, market string, after int64) (own, follows bool) {
	for _, l := range lines {
		if l.Market == market && endOf(l) > after {
			own, follows = own || l.UnitPrice > 0, follows || !l.Priced
		}
	}
	return own, follows
}

func (r *reviewer) cautionOwnPrices(market string, pairs []string) {
	if len(pairs) > 0 {
		r.add(Caution, "An agreement's own price is NOT PAID while the price series of market %s is 0: %s. A price for all hours needs a market without a series.",
			quoted.Name(market), r.someOf(pairs))
	}
}

// ownPrices names the agreements that have an own price under a series.
func (r *reviewer) ownPrices(markets []api.Market) {
	for _, m := range markets {
		if m.Series == nil {
			continue
		}
		var pairs []string
		for _, b := range bodies[fsm.SetAgreement](r) {
			if own, _ := ratesAfter(b.Agreement().Lines, m.Market, m.Series.Start); own {
				pairs = append(pairs, b.Payer+"/"+b.Provider)
			}
		}
		r.cautionOwnPrices(m.Market, pairs)
	}
}

// meanPrices says that disputes and corrections value units at a mean, if their market has a series.
func (r *reviewer) meanPrices(ctx context.Context) error {
	markets, err := r.readMarkets(ctx)
	markets = slices.DeleteFunc(slices.Clone(markets), func(m api.Market) bool { return m.Series == nil })
	if len(markets) == 0 {
		return err
	}
	named, err := r.marketsOfSettlements(ctx)
	for _, m := range markets {
		if named[m.Market] {
			r.add(Note, "In market %s, a settlement of the time after %s has a MEAN price. Its units move at that mean, whatever their own steps earned.",
				quoted.Name(m.Market), words.Time(m.Series.Start))
		}
	}
	return err
}

// marketsOfSettlements returns the markets whose settlements the commands dispute or correct.
func (r *reviewer) marketsOfSettlements(ctx context.Context) (map[string]bool, error) {
	named := map[string]bool{}
	var corrected []string
	for _, one := range r.list {
		switch b := one.Body().(type) {
		case *fsm.Dispute:
			named[b.Market] = true
		case *fsm.Agree:
			named[b.Market] = true
		case *fsm.Resolve:
			named[b.Market] = true
		case *fsm.Correct:
			corrected = append(corrected, words.Each(b.Rows, func(row fsm.CorrectionRow) string { return row.Meter })...)
		}
	}
	if len(corrected) == 0 {
		return named, nil
	}
	meters, err := r.readMeters(ctx, corrected)
	for _, m := range meters {
		named[m.Market] = true
	}
	return named, err
}
