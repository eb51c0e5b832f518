package bankstatement

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// page returns the movements and balances of a reading, and lists the other rows.
func (t *sheet) page(r *reading) page {
	p := page{kind: "CSV", name: "the table", account: t.ownAccount}
	p.Answers = t.answers(r)
	if t.undecided {
		order, other := DayFirst, MonthFirst
		if t.monthFirst {
			order, other = other, order
		}
		p.Notes = []string{fmt.Sprintf("Its dates can be read in two ways, and are taken as %s. If that is wrong, add --dates %s.", order, other)}
	}
	byLine := make([]entry, len(t.lines))
	for i, l := range t.lines {
		byLine[i] = entry{index: i, err: l.problem}
	}
	var ends balanceEnds
	texts := t.textReaderFor(r)
	for e := range t.entries(r) {
		byLine[e.index] = e
		if e.err != nil || t.lines[e.index].kind == undated {
			continue
		}
		ends.add(e)
		if !e.isBalance {
			p.Movements = append(p.Movements, t.withFee(texts.movement(e), e)...)
		}
	}
	p.Opening, p.Closing = ends.result()
	if r.balance != none {
		p.gapAdvice = fmt.Sprintf(". If the column %q has another balance than that after each row, such as that at the end of the day, add %s",
			t.name(r.balance), doubt.Flag{Name: "ignore-column", Value: t.name(r.balance)})
	}
	footer := t.footerOf(r, byLine, &p)
	for i, e := range byLine {
		switch l := &t.lines[i]; {
		case e.err != nil && i >= footer && t.isSummary(r, l, &p):
			p.noteSummary(l)
		case e.err != nil:
			p.leaveOut(l.Line, l.Filled(), e.err)
		case e.isBalance && l.kind == dated:
			p.Notes = append(p.Notes, fmt.Sprintf("Line %d is a balance, and no movement: %q.", l.Line, strings.Join(t.phrases(l.Row), ", ")))
		}
	}
	t.checkTotals(r, byLine, footer, &p)
	return p
}

// noteSummary names a line with numbers that is no movement.
func (p *page) noteSummary(l *line) {
	p.Notes = append(p.Notes, fmt.Sprintf("Line %d has no day, and is no movement: %q.", l.Line, strings.Join(l.Filled(), " ")))
}

// withFee takes a fee into account that the amount does not include. A credit is what remains of it. The fee of a
// debit is a movement of its own, so that the transfer keeps its amount.
func (t *sheet) withFee(m Movement, e entry) []Movement {
	list := []Movement{m}
	switch net := e.change(); {
	case e.fee == nil:
	case m.Amount.Sign() > 0 && net.Sign() > 0 && !m.Reversal:
		list[0].Amount = net
		list[0].Sent = m.Amount
	default:
		line := fmt.Sprintf("the fee in line %d", t.lines[e.index].Line)
		list = append(list, Movement{Date: m.Date, Amount: e.fee, Text: "fee", Texts: []string{line}})
	}
	return slices.DeleteFunc(list, func(m Movement) bool { return m.Amount.Sign() == 0 })
}

// balanceEnds finds the balances before the first and after the last of some entries.
type balanceEnds struct {
	total, since     big.Int // the sums of all movements, and of those since closing
	opening, closing *big.Int
	steps            int
	changes          bool
}

func (b *balanceEnds) add(e entry) {
	b.total.Add(&b.total, e.change())
	b.since.Add(&b.since, e.change())
	if e.balance == nil {
		return
	}
	if b.opening == nil {
		b.opening = new(big.Int).Sub(e.balance, &b.since)
	} else {
		b.steps++
		b.changes = b.changes || b.closing.Cmp(e.balance) != 0 || e.amount.Sign() == 0
	}
	b.closing = e.balance
	b.since.SetInt64(0)
}

// result returns nil if every row has the same balance: that is the one at the time of the download.
func (b *balanceEnds) result() (opening, closing *big.Int) {
	if b.closing == nil || b.steps > 0 && !b.changes {
		return nil, nil
	}
	return new(big.Int).Set(b.opening), new(big.Int).Add(b.closing, &b.since)
}
