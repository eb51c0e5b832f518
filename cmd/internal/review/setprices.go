package review

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Multiples of a market's usual price. The peaks of an exchange reach about ten times its mean, and a wrong unit or
// decimal point is off by 100 or 1,000.
const (
	oddStepFactor      = 20
	lowHighestFactor   = 5
	greatHighestFactor = 500
)

// A seriesChange is the effect of the commands of one market.
type seriesChange struct {
	market        MarketState
	from          int64 // the steps after it change
	before, after oracle.Series
	usual         usualPrice
}

func (c seriesChange) id() string { return c.market.Market.Market }

// firstRow returns the parameters that the market has when the changed steps begin.
func (c seriesChange) firstRow() genesis.Market {
	row := c.market.MarketRow
	for _, next := range c.market.Scheduled {
		if at, known := c.market.epochTime(uint64(next.ActivationEpoch)); known && at < c.from {
			row = next.MarketRow
		}
	}
	return row.Parameters()
}

// seriesChanges states what the commands do to each series, and who would lose money by it.
func (r *reviewer) seriesChanges(ctx context.Context) error {
	if _, err := r.readMarkets(ctx); err != nil {
		return err
	}
	for _, list := range words.GroupBy(bodies[fsm.SetPrices](r), func(b *fsm.SetPrices) string { return b.Market }) {
		c, applies, err := r.readSeriesChange(ctx, list)
		if err != nil {
			return err
		}
		if !applies { // the refusal says why
			continue
		}
		if len(list) == 1 {
			r.stated[list[0]] = brief.Changes{List: r.headlineOfSeries(c)}
		}
		if c.before.Exists() {
			r.replacedSteps(c)
		} else {
			r.newSeries(c)
		}
		r.cautionSteps(c)
		r.cautionHighest(c)
		r.cautionTimes(c.firstRow())
		if err := r.losersOfSeries(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// readSeriesChange applies some commands to the recent steps of their market.
func (r *reviewer) readSeriesChange(ctx context.Context, list []*fsm.SetPrices) (c seriesChange, applies bool, err error) {
	if c.market, err = ReadMarket(ctx, r.Node, r.Words, list[0].Market); err != nil || !c.market.Exists {
		return c, false, err
	}
	if c.before, err = r.readSeries(ctx, c.market.Market, min(list[0].From, r.recentSince(c.market.Market))); err != nil {
		return c, false, err
	}
	c.usual, c.after, c.from = r.usualOf(c.market.Market, c.before), c.before, noEnd
	for _, b := range list {
		p := oracle.Prices(b.PriceSteps)
		p.From = c.after.SetFrom(p)
		if isValid := p.Validate() == nil; !isValid || c.after.Awaits(p.From) {
			return c, false, nil
		}
		c.after, c.from = c.after.With(p), min(c.from, p.From)
		c.after.Highest = b.Highest
	}
	return c, c.before.Exists() || c.market.UnitPrice >= oracle.MinSeriesPrice, nil
}

// headlineOfSeries returns the change of a command that begins a series, or that only moves its highest price.
func (r *reviewer) headlineOfSeries(c seriesChange) []brief.Change {
	price := func(minor uint64) string { return r.Words.StepPrice(minor, c.id()) }
	keepsSteps := c.from == c.before.PricedUntil() && c.from == c.after.PricedUntil()
	switch {
	case !c.before.Exists():
		return []brief.Change{{Verb: "Change", Subject: "price of " + quoted.Name(c.id()), Before: price(uint64(c.market.UnitPrice)), After: "a price series"}}
	case keepsSteps && c.before.Highest != c.after.Highest:
		return []brief.Change{{
			Verb: verbOf(cmp.Compare(c.after.Highest, c.before.Highest)), Subject: "highest price of " + quoted.Name(c.id()),
			Before: price(c.before.Highest), After: price(c.after.Highest),
		}}
	}
	return nil
}

// newSeries states what the beginning of a series demands, and which parameters of the market do not suit it.
func (r *reviewer) newSeries(c seriesChange) {
	m := c.market
	r.add(Caution, "This BEGINS a price series, which cannot be undone. Readings that are measured after %s wait until it has their price.", words.Time(c.after.PricedUntil()))
	if len(m.Oracles) == 0 {
		r.add(Warning, "%s", NoOracle(c.id()))
	} else {
		oracles := words.Each(m.Oracles, func(o api.OracleWeight) string { return quoted.Name(o.Oracle) })
		r.add(Note, "From then on, %s must deliver prices ahead of time: tallyvault oracle prices FILE --market %s --key ORACLE.key", phrase.List(oracles, "and"), phrase.Quote(c.id()))
		r.add(Note, "No node shows the policies of their agents. Ask them: a max_staleness below %s rejects readings that have waited, which leaves gaps.", span.Exact(m.MaxReadingAgeMs))
	}
	if power, isEnergy := unit.Power(m.Unit, "MWh"); isEnergy && power != 0 {
		r.add(Caution, "Market %s has a price of %s, and each step is for one %s too. Exchanges state prices for a MWh. Check the market's unit.",
			quoted.Name(c.id()), unit.Price(r.money(), uint64(m.UnitPrice), m.Unit), unit.Name(m.Unit))
	}
	m.Series = &api.SeriesSummary{Start: c.after.Start}
	for _, next := range m.Scheduled {
		if epoch := uint64(next.ActivationEpoch); m.isReplaced(epoch) || next.Unit != m.Unit {
			r.cautionRowOfSeries(m, m.RowAt(epoch-1), next.Parameters(), epoch)
		}
	}
}

// replacedSteps names the steps and the votes that a series loses.
func (r *reviewer) replacedSteps(c seriesChange) {
	oldEnd, end := c.before.PricedUntil(), c.after.PricedUntil()
	if same, differ := oracle.SameUntil(c.before.Steps, c.after.Steps, max(c.from, c.before.Start)); differ {
		until := min(oldEnd, end)
		r.add(Caution, "This REPLACES the prices after %s, until %s. They are now: %s.",
			words.Time(same), words.Time(until), r.Words.RangeText(words.RangeOfPrices(c.before, same, until), c.id()))
	}
	if c.from < c.market.Series.Start {
		r.add(Caution, "The series then replaces the market's price after %s, instead of %s.", words.Time(c.from), words.Time(c.market.Series.Start))
	}
	switch kept := max(end, c.market.Series.Start); {
	case kept < oldEnd:
		r.add(Caution, "This CUTS OFF the prices after %s, until %s. Readings of that time wait until the oracles state them again.", words.Time(kept), words.Time(oldEnd))
	case end > oldEnd:
		r.add(Note, "The series then ends at %s, instead of %s. The oracles cannot change these steps.", words.Time(end), words.Time(oldEnd))
	case c.from == oldEnd:
		r.add(Note, "No step changes: the series still ends at %s.", words.Time(end))
	}
	if c.before.Highest != c.after.Highest {
		r.add(Note, "The highest price was %s.", r.Words.StepPrice(c.before.Highest, c.id()))
	}
	if voters := words.Each(c.before.Votes, func(v oracle.PriceVote) string { return quoted.Name(v.Oracle) }); len(voters) > 0 {
		r.add(Note, "This drops the open votes of %s, who must state their prices again.", phrase.List(voters, "and"))
	}
}

// cautionSteps compares the dearest new step with the usual price. Cheap steps are ordinary.
func (r *reviewer) cautionSteps(c seriesChange) {
	if c.from >= c.after.PricedUntil() {
		return
	}
	peak := words.RangeOfPrices(c.after, c.from, noEnd).Highest
	if peak >= c.usual.price*oddStepFactor || peak*oddStepFactor <= c.usual.price {
		r.add(Caution, "The dearest new step pays %s: %s. %s.", r.Words.StepPrice(peak, c.id()), r.againstUsual(c, peak), checkUnit)
	}
}

// cautionHighest cautions of a new highest price that stops ordinary peaks, or that stops no mistake.
func (r *reviewer) cautionHighest(c seriesChange) {
	highest := c.after.Highest
	switch price := r.Words.StepPrice(highest, c.id()); {
	case c.before.Exists() && highest == c.before.Highest:
	case highest < c.usual.price*lowHighestFactor:
		r.add(Caution, "The highest price of %s is LOW: %s. After a peak above it, all readings wait until the admins raise it. %s.",
			price, r.againstUsual(c, highest), checkUnit)
	case highest >= c.usual.price*greatHighestFactor:
		r.add(Caution, "The highest price of %s is %s, so it would not stop prices in a wrong unit. %s.", price, r.againstUsual(c, highest), checkUnit)
	}
}

func (r *reviewer) againstUsual(c seriesChange, price uint64) string {
	return fmt.Sprintf("%s %s price of %s", cmp.Or(priceJump(c.usual.price, price), "near"), c.usual.whose, r.Words.StepPrice(c.usual.price, c.id()))
}

// losersOfSeries names the meters that are read too rarely, and the agreements whose pay changes with a new series.
func (r *reviewer) losersOfSeries(ctx context.Context, c seriesChange) error {
	var meters []api.Meter
	var agreements map[string]api.Agreement
	err := narrow.All(ctx,
		narrow.Into(&agreements, r.readAgreements),
		narrow.Into(&meters, func(ctx context.Context) ([]api.Meter, error) {
			return client.ReadAll(ctx, r.Node, api.GetMeters, url.Values{"market": {c.id()}})
		}))
	if err != nil {
		return err
	}
	r.cautionRareReadings(slices.DeleteFunc(meters, func(m api.Meter) bool { return m.Until != 0 && m.Until <= c.from }))
	if c.before.Exists() {
		return nil
	}
	var own, following []string
	for pair, a := range agreements {
		hasOwn, follows := ratesAfter(words.LinesOf(a), c.id(), c.from)
		if hasOwn {
			own = append(own, pair)
		}
		if follows {
			following = append(following, pair)
		}
	}
	r.cautionOwnPrices(c.id(), own)
	if len(following) > 0 {
		r.add(Caution, "Agreements at the market's price then pay the VARYING price: %s. Check that the contracts allow it.", r.someOf(following))
	}
	return nil
}

// someOf lists the first of some IDs in order, or all with --verbose.
func (r *reviewer) someOf(ids []string) string {
	ids = words.Each(slices.Sorted(slices.Values(ids)), quoted.Name)
	if !r.Words.Verbose {
		ids = words.FirstOf(ids, shownBehind)
	}
	return strings.Join(ids, ", ")
}
