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
	agreed        map[string][]uint64 // the prices above zero of all agreements, by market
}

func (a amendment) pair() string { return a.Payer + "/" + a.Provider }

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
	byID := map[string]api.Market{}
	for _, m := range markets {
		byID[m.Market] = m
	}
	agreed := map[string][]uint64{}
	for _, other := range agreements {
		for _, l := range words.LinesOf(other) {
			if l.UnitPrice > 0 {
				agreed[l.Market] = append(agreed[l.Market], l.UnitPrice)
			}
		}
	}
	for _, b := range bodies[fsm.SetAgreement](r) {
		a := amendment{SetAgreement: b, after: b.Agreement().Lines, markets: byID, agreed: agreed}
		a.old = agreements[a.pair()]
		a.before = words.LinesOf(a.old)
		used, err := decimal.Amount(cmp.Or(a.old.Used, "0"))
		if err != nil {
			return err
		}
		prices := slices.Concat(r.agreedPrices(a), r.holes(a))
		r.lostTime(a, used)
		r.lateSignatures(a, used)
		if b.Ceiling != nil && b.Ceiling.Cmp(used) <= 0 {
			r.add(Warning, "%s has used %s, which leaves no room below its ceiling: all further units wait.", a.pair(), r.money().Amount(used.String()))
		}
		if len(a.before) > 0 {
			r.stated[b] = brief.Changes{List: slices.Concat(prices, r.ceilingChange(a), a.dateChanges()), Object: " for " + quoted.Name(a.pair())}
		}
	}
	return nil
}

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
		if !known || !p.IsAgreed {
			continue
		}
		measure, isOwn := beside[p.Market]
		if p.WasAgreed {
			measure = p.Before
		}
		beside[p.Market] = p.After
		before, after := measure.Price(uint64(m.UnitPrice)), p.After.Price(uint64(m.UnitPrice))
		change := r.priceChange(p.Market, m.Unit, before, after)
		switch {
		case measure.Priced && !p.After.Priced:
			change.Verb, change.After = "Change", "the market's, now "+change.After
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
		if usual, whose := a.measureOf(p.Market, before, after, isOwn); priceJump(usual, after) != "" {
			r.add(Caution, "%s pays %s in market %s%s: %s %s price of %s. %s.", quoted.Name(a.pair()), unit.Price(r.money(), after, m.Unit),
				p.Market, since, priceJump(usual, after), whose, r.money().Amount(fmt.Sprint(usual)), checkUnit)
		}
	}
	return changes
}

// holes returns the agreed times that now lie between two lines, and cautions of them: nothing is paid there.
func (r *reviewer) holes(a amendment) (changes []brief.Change) {
	seen := map[oracle.Line]bool{}
	for _, p := range Periods(a.before, a.after) {
		isBetweenLines := !p.IsAgreed && p.After.Priced && p.After.Until != 0
		if !p.WasAgreed || !isBetweenLines || seen[p.After] {
			continue
		}
		seen[p.After] = true
		m, span := a.markets[p.Market], fmt.Sprintf(" after %s, until %s", words.Time(p.After.From), words.Time(p.After.Until))
		change := r.priceChange(p.Market, m.Unit, p.Before.Price(uint64(m.UnitPrice)), 0)
		change.After += span
		changes = append(changes, change)
		r.add(Caution, "%s pays NOTHING in market %s%s. Check the dates.", quoted.Name(a.pair()), quoted.Name(p.Market), span)
	}
	return changes
}

// measureOf returns the price with which a new one is compared. A fund's markets have none, so the nearest one of any
// agreement takes its place.
func (a amendment) measureOf(market string, before, after uint64, isOwn bool) (price uint64, whose string) {
	others := a.agreed[market]
	switch {
	case before == 0 && after > 0 && len(others) > 0:
		off := func(price uint64) *big.Rat { return distance(scaled(price, 0), scaled(after, 0)) }
		return slices.MinFunc(others, func(x, y uint64) int { return cmp.Or(off(x).Cmp(off(y)), cmp.Compare(x, y)) }), "the nearest agreed"
	case isOwn:
		return before, "the earlier"
	}
	return before, "the market's"
}

// startIn returns the beginning of the first line for a market, and endIn the end of the last one.
func startIn(lines []oracle.Line, market string) (from int64, has bool) {
	if i := slices.IndexFunc(lines, func(l oracle.Line) bool { return l.Market == market }); i >= 0 {
		return lines[i].From, true
	}
	return 0, false
}

func endIn(lines []oracle.Line, market string) (until string) {
	for _, l := range lines {
		switch {
		case l.Market != market:
		case l.Until == 0:
			until = "never"
		default:
			until = words.Time(l.Until)
		}
	}
	return until
}

func (a amendment) oldMarkets() [][]oracle.Line {
	return words.GroupBy(a.before, func(l oracle.Line) string { return l.Market })
}

// lostTime cautions of the markets and the times that leave the agreement, since they get the market's price without a ceiling.
func (r *reviewer) lostTime(a amendment, used fsm.Amount) {
	for _, old := range a.oldMarkets() {
		m := a.markets[old[0].Market]
		switch start, kept := startIn(a.after, old[0].Market); {
		case !kept:
			r.add(Caution, "%s", Uncovered(a.pair(), old[0].Market))
		case start > old[0].From && !used.IsZero():
			r.add(Caution, "In market %s, %s would begin only at %s. Readings that are measured up to then get the market's price, now %s, WITHOUT THE CEILING.",
				m.Market, a.pair(), words.Time(start), unit.Price(r.money(), uint64(m.UnitPrice), m.Unit))
		}
	}
}

// lateSignatures warns of a lower price that begins while the admins can still sign. An agreement in use cannot be backdated.
func (r *reviewer) lateSignatures(a amendment, used fsm.Amount) {
	for _, p := range Periods(a.before, a.after) {
		isSoon := p.From >= a.IssuedAt-a.IssuedAt%1000 && p.From < a.ExpiresAt-a.ExpiresAt%1000
		if isSoon && !used.IsZero() && p.Lowers(uint64(a.markets[p.Market].UnitPrice)) {
			r.add(Warning, "%s gets a lower price from %s on. The cluster refuses that if the last admin signs later.", a.pair(), words.Time(p.From))
			return
		}
	}
}

func (r *reviewer) ceilingChange(a amendment) []brief.Change {
	change := brief.Change{Verb: "Change", Subject: "ceiling", Before: "none", After: "none"}
	old, err := decimal.Amount(a.old.Ceiling)
	if err == nil {
		change.Before = r.money().Amount(old.String())
	}
	if a.Ceiling != nil {
		change.After = r.money().Amount(a.Ceiling.String())
	}
	if change.Before == change.After {
		return nil
	}
	if err == nil && a.Ceiling != nil {
		change.Verb = verbOf(a.Ceiling.Cmp(old))
	}
	return []brief.Change{change}
}

// dateChanges returns the other starts and ends in the markets of the old version.
func (a amendment) dateChanges() (changes []brief.Change) {
	for _, old := range a.oldMarkets() {
		market := old[0].Market
		start, kept := startIn(a.after, market)
		if !kept {
			changes = append(changes, brief.Change{Verb: "Change", Subject: "terms of " + quoted.Name(market), Before: "the agreement's", After: "the market's"})
			continue
		}
		for _, c := range []brief.Change{
			{Verb: "Move", Subject: "start of " + quoted.Name(market), Before: words.Time(old[0].From), After: words.Time(start)},
			{Verb: "Move", Subject: "end of " + quoted.Name(market), Before: endIn(old, market), After: endIn(a.after, market)},
		} {
			if c.Before != c.After {
				changes = append(changes, c)
			}
		}
	}
	return changes
}
