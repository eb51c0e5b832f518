package review

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/oracle"
)

// startIn returns the beginning of the first line for a market.
func startIn(lines []oracle.Line, market string) (from int64, has bool) {
	if i := slices.IndexFunc(lines, func(l oracle.Line) bool { return l.Market == market }); i >= 0 {
		return lines[i].From, true
	}
	return 0, false
}

// noEnd is the end of a line that has none.
const noEnd = math.MaxInt64

func endOf(l oracle.Line) int64 { return cmp.Or(l.Until, noEnd) }

// endIn returns the end of the last line for a market.
func endIn(lines []oracle.Line, market string) (until int64) {
	for _, l := range lines {
		if l.Market == market {
			until = endOf(l)
		}
	}
	return until
}

func byMarket(lines []oracle.Line) [][]oracle.Line {
	return words.GroupBy(lines, func(l oracle.Line) string { return l.Market })
}

// lostTime cautions of the markets and the times that leave the agreement, since they get the market's price without a ceiling.
func (r *reviewer) lostTime(a amendment, used fsm.Amount) {
	for _, old := range byMarket(a.before) {
		m := a.markets[old[0].Market]
		switch start, kept := startIn(a.after, old[0].Market); {
		case !kept:
			r.add(Caution, "%s", Uncovered(a.pair(), old[0].Market))
		case start > old[0].From && !used.IsZero():
			r.add(Caution, "In market %s, %s would begin only at %s. Readings that are measured up to then get the market's price, %s, WITHOUT THE CEILING.",
				m.Market, a.pair(), words.Time(start), words.PriceOfMarket(r.money(), m, r.Node.Now()))
		}
	}
}

// lateSignatures warns of a lower price that begins while the admins can still sign. An agreement in use cannot be backdated.
func (r *reviewer) lateSignatures(a amendment, used fsm.Amount) {
	for _, p := range Periods(a.before, a.after) {
		isSoon := p.From >= a.IssuedAt-a.IssuedAt%1000 && p.From < a.ExpiresAt-a.ExpiresAt%1000
		verb, lowers := "gets", p.Lowers(uint64(a.markets[p.Market].UnitPrice))
		if a.varies(p.Before, p) || a.varies(p.After, p) { // a step can have any price
			verb, lowers = "may get", p.Lowers(0) || p.Lowers(math.MaxUint64)
		}
		if isSoon && !used.IsZero() && lowers {
			r.add(Warning, "%s %s a lower price from %s on. The cluster refuses that if the last admin signs later.", a.pair(), verb, words.Time(p.From))
			return
		}
	}
}

func isFree(l oracle.Line) bool { return l.Priced && l.UnitPrice == 0 }

// A hole is a time between two lines of a market.
type hole struct {
	market      string
	from, until int64
	priceBefore uint64 // the highest one in the version in force
	varied      bool   // a part of it followed a series
}

// newHoles returns the holes, or their parts, where the version in force has neither a hole nor an agreed price of zero.
func (a amendment) newHoles() (holes []hole) {
	for _, p := range Periods(a.before, a.after) {
		wasFree := p.WasAgreed && isFree(p.Before)
		if !p.isHole() || p.wasHole() || wasFree {
			continue
		}
		price, varied := p.Before.Price(a.ofMarket(p.Market, p.until()).price), a.varies(p.Before, p)
		if i := slices.IndexFunc(holes, func(h hole) bool { return h.market == p.Market && h.until == p.From }); i >= 0 {
			holes[i].until, holes[i].priceBefore, holes[i].varied = p.until(), max(holes[i].priceBefore, price), holes[i].varied || varied
			continue
		}
		holes = append(holes, hole{market: p.Market, from: p.From, until: p.until(), priceBefore: price, varied: varied})
	}
	return holes
}

// holes cautions of the new holes, and returns those that take a price away.
func (r *reviewer) holes(a amendment) (changes []brief.Change) {
	for _, h := range a.newHoles() {
		span := spanText(h.from, h.until)
		r.add(Caution, "%s pays NOTHING in market %s%s. Check the dates.", quoted.Name(a.pair()), quoted.Name(h.market), span)
		if h.priceBefore > 0 {
			change := r.priceChange(h.market, a.markets[h.market].Unit, h.priceBefore, 0)
			if h.varied {
				change.Before = theSeries
			}
			change.After += span
			changes = append(changes, change)
		}
	}
	return changes
}

// filledHoles returns the times between two lines that get a price. It cautions of the odd ones, whose price is far from
// those around them.
func (r *reviewer) filledHoles(a amendment) (odd, ordinary []brief.Change) {
	for _, p := range Periods(a.before, a.after) {
		if !p.wasHole() || !p.IsAgreed || isFree(p.After) {
			continue
		}
		m, span := a.markets[p.Market], spanText(p.From, p.until())
		price := p.After.Price(uint64(m.UnitPrice))
		change := r.priceChange(p.Market, m.Unit, 0, price)
		switch {
		case a.varies(p.After, p):
			change.Verb, change.After = "Change", theSeries
		case !p.After.Priced:
			change.Verb, change.After = "Change", theMarkets+change.After
		}
		change.After += span
		if usual, whose := a.measureOfHole(p.Before, price); r.cautionOfJump(a, p, span, usual, whose) {
			odd = append(odd, change)
		} else {
			ordinary = append(ordinary, change)
		}
	}
	return odd, ordinary
}

// measureOfHole returns the price before or after an old hole, whichever is nearer to a new one. Between two unpaid
// lines the agreement's other prices count, and without any it is a first price.
func (a amendment) measureOfHole(gap oracle.Line, price uint64) (usual uint64, whose string) {
	market := a.ofMarket(gap.Market, gap.Until)
	ofMarket := market.price
	var around, all []uint64
	for _, l := range a.before {
		if l.Market != gap.Market || l.Price(ofMarket) == 0 {
			continue
		}
		all = append(all, l.Price(ofMarket))
		if l.Until == gap.From || l.From == gap.Until {
			around = append(around, l.Price(ofMarket))
		}
	}
	positive := max(price, 1) // a price of zero is nearest to the lowest one
	switch {
	case len(around) > 0:
		return nearest(around, positive), "the neighbouring"
	case len(all) > 0:
		return nearest(all, positive), "the nearest agreed"
	}
	return a.measureOf(gap.Market, ofMarket, price, false, market.whose)
}

func spanText(from, until int64) string {
	return fmt.Sprintf(" after %s, until %s", words.Time(from), words.Time(until))
}

// timeChanges returns the markets, starts and ends that change: those by which the agreement covers less, and the others.
func (a amendment) timeChanges() (lost, gained []brief.Change) {
	for _, old := range byMarket(a.before) {
		market := old[0].Market
		start, kept := startIn(a.after, market)
		if !kept {
			lost = append(lost, termsChange(market, "the agreement's", "the market's"))
			continue
		}
		switch change := moved("start", market, old[0].From, start); {
		case start > old[0].From:
			lost = append(lost, change)
		case start < old[0].From:
			gained = append(gained, change)
		}
		oldEnd, end := endIn(old, market), endIn(a.after, market)
		switch change := moved("end", market, oldEnd, end); {
		case end < oldEnd:
			lost = append(lost, change)
		case end > oldEnd:
			gained = append(gained, change)
		}
	}
	for _, lines := range byMarket(a.after) {
		market, terms := lines[0].Market, "the agreement's"
		if _, had := startIn(a.before, market); had {
			continue
		}
		if end := endIn(lines, market); end != noEnd {
			terms += ", which end at " + words.Time(end) + ","
		}
		gained = append(gained, termsChange(market, "the market's", terms))
	}
	return lost, gained
}

func termsChange(market, before, after string) brief.Change {
	return brief.Change{Verb: "Change", Subject: "terms of " + quoted.Name(market), Before: before, After: after}
}

func moved(edge, market string, before, after int64) brief.Change {
	return brief.Change{Verb: "Move", Subject: edge + " of " + quoted.Name(market), Before: edgeText(before), After: edgeText(after)}
}

func edgeText(at int64) string {
	if at == noEnd {
		return "never"
	}
	return words.Time(at)
}
