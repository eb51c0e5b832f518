package agreement

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

func endOf(l fsm.AgreementLine) int64 { return cmp.Or(l.Until, math.MaxInt64) }

// amend changes the lines of a draft as the flags say. An end alone holds for all its markets.
func (p *plan) amend(d *draft, r row) {
	var markets []string
	for _, l := range d.lines {
		markets = slices.Compact(append(markets, l.Market))
	}
	switch specific := r.has(fromCell) || r.has(priceCell); {
	case len(markets) > 0 && !specific && !r.has(untilCell):
	case r.has(marketCell):
		p.amendMarket(d, r)
	case len(markets) == 1, len(markets) > 1 && !specific:
		for _, r.cells[marketCell] = range markets {
			p.amendMarket(d, r)
		}
	default:
		p.problem(r, marketCell, "it is required, unless the agreement has lines in just one market")
	}
}

// amendMarket changes the lines of the market in a row.
func (p *plan) amendMarket(d *draft, r row) {
	before, typed := len(p.problems), p.line(d, r)
	if len(p.problems) > before {
		return
	}
	own := slices.DeleteFunc(slices.Clone(d.lines), func(l line) bool { return l.Market != typed.Market })
	d.lines = slices.DeleteFunc(d.lines, func(l line) bool { return l.Market == typed.Market })
	at := slices.IndexFunc(own, func(l line) bool { return l.From == typed.From })
	switch {
	case p.c.Bool("remove-line") && at < 0:
		p.problem(r, fromCell, "no line of market %s begins then: tallyvault agreement show %s", typed.Market, phrase.Quote(d.name()))
	case p.c.Bool("remove-line"):
		own = slices.Delete(own, at, at+1)
	case at >= 0:
		own[at].change(typed)
	case r.has(fromCell):
		own = withLine(own, typed)
	case len(own) == 0:
		p.problem(r, fromCell, "it is required for the first line of market %s", typed.Market)
	case r.has(priceCell) && len(own) > 1:
		p.problem(r, fromCell, "market %s has %d lines: specify the time from which the price applies", typed.Market, len(own))
	default: // An end also ends the lines that would begin later.
		for len(own) > 1 && own[len(own)-1].From >= endOf(typed.AgreementLine) {
			own = own[:len(own)-1]
		}
		own[len(own)-1].change(typed)
	}
	d.lines = append(d.lines, own...)
}

// change takes over the values that were typed. The end "now" does not revive a line that has ended.
func (l *line) change(typed line) {
	if l.row = typed.row; l.row.has(fromCell) {
		l.From = typed.From
	}
	if l.row.has(untilCell) && (!l.row.is(untilCell, "now") || typed.Until < endOf(l.AgreementLine)) {
		l.Until = typed.Until
	}
	if l.row.has(priceCell) {
		l.UnitPrice = typed.UnitPrice
	}
}

// withLine returns the lines of one market after a start was typed at which none of them begins.
func withLine(own []line, typed line) []line {
	at := slices.IndexFunc(own, func(l line) bool { return endOf(l.AgreementLine) > typed.From })
	switch priced := typed.row.has(priceCell); {
	case at < 0: // It follows all others.
		if !priced && len(own) > 0 {
			typed.UnitPrice = own[len(own)-1].UnitPrice
		}
	case !priced:
		own[at].change(typed)
		return own
	case own[at].From > typed.From: // It precedes a line.
		if !typed.row.has(untilCell) {
			typed.Until = own[at].From
		}
	default: // It interrupts a line, which goes on afterwards.
		rest := own[at]
		if !typed.row.has(untilCell) {
			typed.Until = rest.Until
		}
		if own[at].Until, rest.From = typed.From, endOf(typed.AgreementLine); rest.From < endOf(rest.AgreementLine) {
			own = append(own, rest)
		}
	}
	return append(own, typed)
}

// checkLines checks the sorted lines of a draft against each other.
func (p *plan) checkLines(d *draft, first row) {
	if n := len(d.lines); n == 0 || n > oracle.MaxLines {
		p.problem(first, providerCell, "the agreement would have %d lines, but needs 1 to %d; --until ends an agreement", n, oracle.MaxLines)
	}
	for i, l := range d.lines {
		switch last := d.lines[max(0, i-1)]; {
		case endOf(l.AgreementLine) <= l.From:
			p.problem(l.row, untilCell, "the line would end at %s, but it begins at %s", words.Time(l.Until), words.Time(l.From))
		case i > 0 && last.Market == l.Market && endOf(last.AgreementLine) > l.From:
			r, cell := l.row, fromCell
			if !r.has(fromCell) {
				r, cell = last.row, untilCell
			}
			p.problem(r, cell, "the period from %s overlaps the one from %s until %s%s: a market has one price at a time, and the last day is included",
				dayOrTime(l.From, 0), dayOrTime(last.From, 0), lastDay(last.Until), last.row.where())
		case l.UnitPrice == nil && l.row.has(fromCell) && !l.row.has(priceCell):
			p.warn("%s has no price%s, so it pays that of market %s%s.", d.name(), l.row.where(), l.Market, p.priceNow(l.Market))
		}
	}
}

func (p *plan) priceNow(market string) string {
	m, known := p.markets[market]
	if !known {
		return ""
	}
	return ", " + words.PriceOfMarket(p.money, m, p.calendar.Now)
}

// checkPast refuses a draft that lowers a price of the past. Nodes do not show when a market had which price. So it refuses
// only what is lower at each of them, and leaves the rest to the review's trial, as it does with the prices of a series.
func (p *plan) checkPast(ctx context.Context, d *draft, first row) {
	for _, s := range review.Periods(d.old.Agreement().Lines, d.Agreement().Lines) {
		m := p.markets[s.Market]
		followsSeries := m.Series != nil && (!s.Before.Priced || !s.After.Priced)
		if s.From >= p.calendar.Now.UnixMilli() || followsSeries || !s.Lowers(uint64(m.UnitPrice)) {
			continue
		}
		if slices.ContainsFunc(p.pastPrices(ctx, s.Market), func(ofMarket uint64) bool { return !s.Lowers(ofMarket) }) {
			continue
		}
		r, cell := d.blame(s.Market, s.From, first)
		was, is := s.Before.Price(uint64(m.UnitPrice)), s.After.Price(uint64(m.UnitPrice))
		p.problem(r, cell, "this is backdated: after %s, market %s would pay %s instead of %s. The agreement is in use, so a lower price or an end can only hold from now on",
			words.Time(s.From), s.Market, unit.Price(p.money, is, m.Unit), unit.Price(p.money, was, m.Unit))
		return
	}
}

// blame returns the cell that decides the price of the instants just after a time.
func (d *draft) blame(market string, at int64, first row) (row, int) {
	r, cell := first, providerCell // the sheet lacks a line
	if first.line == 0 {
		cell = fromCell
	}
	for _, l := range slices.Backward(d.lines) {
		switch {
		case l.Market != market || l.row.cells == nil:
		case at < l.From:
			r, cell = l.row, fromCell
		case at < endOf(l.AgreementLine) && l.row.has(priceCell):
			return l.row, priceCell
		case at < endOf(l.AgreementLine):
			return l.row, fromCell
		default:
			return l.row, untilCell
		}
	}
	return r, cell
}
