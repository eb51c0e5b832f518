package review

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A Period begins where a line of one of two versions of an agreement begins or ends. It has the terms of both.
type Period struct {
	Market              string
	From                int64
	Before, After       oracle.Line
	WasAgreed, IsAgreed bool // whether these are lines, and not the gaps between them
}

// Periods divides the time of two versions of an agreement, in order.
func Periods(before, after []oracle.Line) (list []Period) {
	for _, l := range slices.Concat(before, after) {
		list = append(list, Period{Market: l.Market, From: l.From})
		if l.Until != 0 {
			list = append(list, Period{Market: l.Market, From: l.Until})
		}
	}
	slices.SortFunc(list, func(a, b Period) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Market, b.Market)) })
	list = slices.Compact(list)
	for i := range list {
		p := &list[i]
		p.Before, p.WasAgreed = oracle.LineAt(before, p.Market, p.From+1)
		p.After, p.IsAgreed = oracle.LineAt(after, p.Market, p.From+1)
	}
	return list
}

// Lowers reports whether the period pays less than before, at some price of its market.
func (p Period) Lowers(ofMarket uint64) bool {
	return p.After.Price(ofMarket) < p.Before.Price(ofMarket)
}

// until returns the last instant of the period. A gap has an end too: the start of the next line.
func (p Period) until() int64 { return min(endOf(p.Before), endOf(p.After)) }

// wasHole and isHole report whether the period lies between two lines of its market, where nothing is paid.
func (p Period) wasHole() bool { return !p.WasAgreed && isBetweenLines(p.Before) }
func (p Period) isHole() bool  { return !p.IsAgreed && isBetweenLines(p.After) }

// isBetweenLines tells a hole from the two other gaps that oracle.LineAt returns: before the first line, and after the last.
func isBetweenLines(gap oracle.Line) bool { return gap.Priced && gap.Until != 0 }

// Uncovered describes an agreement without a line for a market.
func Uncovered(pair, market string) string {
	return fmt.Sprintf("%s has no line for market %s, so its meters there get the market's price, without an end or a ceiling.", quoted.Name(pair), quoted.Name(market))
}

// An amendment is an agreement's next version, with the one in force. That is zero for a new agreement.
type amendment struct {
	*fsm.SetAgreement
	old           api.Agreement
	before, after []oracle.Line
	markets       map[string]api.Market
	bySeries      map[string]usualPrice // of the markets that have one
	agreed        map[string][]uint64   // the prices above zero of all agreements, by market
}

func (a amendment) pair() string { return a.Payer + "/" + a.Provider }

// ofMarket returns the usual price of a market in a period that ends at a time.
func (a amendment) ofMarket(market string, until int64) usualPrice {
	if m := a.markets[market]; !m.Series.Governs(until) {
		return flatPrice(m)
	}
	return a.bySeries[market]
}

// varies reports whether a line follows the series of its market in a period.
func (a amendment) varies(l oracle.Line, p Period) bool {
	return !l.Priced && a.markets[p.Market].Series.Governs(p.until())
}

// amendments compares each agreement with its version in force, and with the prices of its markets.
func (r *reviewer) amendments(ctx context.Context) error {
	agreements, err := r.readAgreements(ctx)
	if err != nil {
		return err
	}
	markets, err := r.readMarkets(ctx)
	if err != nil {
		return err
	}
	byID, bySeries := map[string]api.Market{}, map[string]usualPrice{}
	for _, m := range markets {
		byID[m.Market] = m
		if bySeries[m.Market], err = r.readUsual(ctx, m, noEnd); err != nil {
			return err
		}
	}
	r.ownPrices(markets)
	agreed := map[string][]uint64{}
	for _, other := range agreements {
		for _, l := range words.LinesOf(other) {
			if l.UnitPrice > 0 {
				agreed[l.Market] = append(agreed[l.Market], l.UnitPrice)
			}
		}
	}
	for _, b := range bodies[fsm.SetAgreement](r) {
		a := amendment{SetAgreement: b, after: oracle.SortedLines(b.Agreement().Lines), markets: byID, bySeries: bySeries, agreed: agreed}
		a.old = agreements[a.pair()]
		a.before = words.LinesOf(a.old)
		used, err := decimal.Amount(cmp.Or(a.old.Used, "0"))
		if err != nil {
			return err
		}
		prices, holes := r.agreedPrices(a), r.holes(a)
		oddFills, fills := r.filledHoles(a)
		r.lostTime(a, used)
		r.lateSignatures(a, used)
		if b.Ceiling != nil && b.Ceiling.Cmp(used) <= 0 {
			r.add(Warning, "%s has used %s, which leaves no room below its ceiling: all further units wait.", a.pair(), r.money().Amount(used.String()))
		}
		if len(a.before) > 0 {
			lost, gained := a.timeChanges()
			ceiling, isGreat := r.ceilingChange(a)
			// The headline states the first change, so prices and losses come before gains.
			changes := slices.Concat(prices, oddFills, holes, lost, ceiling, gained, fills)
			if isGreat {
				changes = slices.Concat(prices, oddFills, ceiling, holes, lost, gained, fills)
			}
			r.stated[b] = brief.Changes{List: changes, Object: " for " + quoted.Name(a.pair())}
		}
	}
	return nil
}

// theMarkets precedes the price of a line that follows its market.
const theMarkets = "the market's, now "

// theSeries takes the place of a price if a line follows the series of its market.
const theSeries = "the market's varying price"

// agreedPrices returns the new prices, and cautions of those that jump. The measure of a price is the one that it replaces,
// or else the agreement's price beside it. A first price has only its market's.
func (r *reviewer) agreedPrices(a amendment) (changes []brief.Change) {
	beside := map[string]oracle.Line{}
	for _, l := range slices.Backward(a.before) {
		beside[l.Market] = l
	}
	seen := map[brief.Change]bool{}
	for _, p := range Periods(a.before, a.after) {
		m, known := a.markets[p.Market]
		if !known || !p.IsAgreed || p.wasHole() {
			continue
		}
		measure, isOwn := beside[p.Market]
		if p.WasAgreed {
			measure = p.Before
		}
		beside[p.Market] = p.After
		ofMarket := a.ofMarket(p.Market, p.until())
		before, after := measure.Price(ofMarket.price), p.After.Price(ofMarket.price)
		change := r.priceChange(p.Market, m.Unit, before, after)
		switch {
		case measure.Priced && a.varies(p.After, p):
			change.Verb, change.Before, change.After = "Change", unit.Price(r.money(), before, m.Unit), theSeries
		case p.After.Priced && a.varies(measure, p):
			change.Verb, change.Before, isOwn = "Change", theSeries, false
		case measure.Priced && !p.After.Priced:
			change.Verb, change.After = "Change", theMarkets+change.After
		case before != after:
		case isOwn && !measure.Priced && p.After.Priced:
			change.Verb, change.Before = "Change", "the market's"
		default:
			continue
		}
		if seen[change] {
			continue
		}
		seen[change] = true
		since := ""
		if start, _ := startIn(a.after, p.Market); p.From > start {
			since = " after " + words.Time(p.From)
		}
		change.After += since
		changes = append(changes, change)
		usual, whose := a.measureOf(p.Market, before, after, isOwn, ofMarket.whose)
		r.cautionOfJump(a, p, since, usual, whose)
	}
	return changes
}

// cautionOfJump compares the new price of a period with a usual one, and reports whether it is far from it.
// when places the period in time.
func (r *reviewer) cautionOfJump(a amendment, p Period, when string, usual uint64, whose string) bool {
	if a.varies(p.After, p) {
		return false
	}
	m := a.markets[p.Market]
	price := p.After.Price(uint64(m.UnitPrice))
	factor := priceJump(usual, price)
	if factor != "" {
		r.add(Caution, "%s pays %s in market %s%s: %s %s price of %s. %s.", quoted.Name(a.pair()), unit.Price(r.money(), price, m.Unit),
			p.Market, when, factor, whose, r.money().Amount(fmt.Sprint(usual)), checkUnit)
	}
	return factor != ""
}

// measureOf returns the price with which a new one is compared. A fund's markets have none, so the nearest one of any
// agreement takes its place. ofMarket names the market's price.
func (a amendment) measureOf(market string, before, after uint64, isOwn bool, ofMarket string) (price uint64, whose string) {
	others := a.agreed[market]
	switch {
	case before == 0 && after > 0 && len(others) > 0:
		return nearest(others, after), "the nearest agreed"
	case isOwn:
		return before, "the earlier"
	}
	return before, ofMarket
}

// ceilingChange returns the new ceiling, if any. A change is great if it removes the ceiling, lifts one of zero,
// or goes beyond [usualFactor].
func (r *reviewer) ceilingChange(a amendment) (changes []brief.Change, isGreat bool) {
	change := brief.Change{Verb: "Change", Subject: "ceiling", Before: "none", After: "none"}
	old, err := decimal.Amount(a.old.Ceiling)
	hadCeiling := err == nil
	if hadCeiling {
		change.Before = r.money().Amount(old.String())
	}
	if a.Ceiling != nil {
		change.After = r.money().Amount(a.Ceiling.String())
	}
	if change.Before == change.After {
		return nil, false
	}
	isGreat = a.Ceiling == nil
	if hadCeiling && a.Ceiling != nil {
		change.Verb = verbOf(a.Ceiling.Cmp(old))
		isGreat = old.IsZero() || jump(new(big.Rat).SetInt(old.Big()), new(big.Rat).SetInt(a.Ceiling.Big())) != ""
	}
	return []brief.Change{change}, isGreat
}
