package lineplan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// The flag that says what the equal lines of a file are if the file does not, and its values.
const (
	EqualLinesFlag = "equal-lines"
	EqualSame      = "same"
	EqualNew       = "new"
)

// A group has the entries of a file and the stored lines that have one day and one amount.
type group struct {
	entries    []*entry
	live, void []*treasury.Line
	paired     map[*treasury.Line]bool
}

func groupOf(n treasury.Line) string {
	n.Number = 0
	return n.Key()
}

// number gives each entry its stored line, or the next free number. answer is that of [EqualLinesFlag], or "".
func number(s bankstatement.Statement, entries []*entry, stored []treasury.Line, money phrase.Money, answer string) error {
	// The file may lack the beginning of its first day, and the end of its last one.
	cut := map[string]*cutDay{}
	for _, day := range []string{s.From.Format(time.DateOnly), s.Until.Format(time.DateOnly)} {
		cut[day] = newCutDay(day, entries, stored)
	}
	groups := groupsOf(entries, stored)
	var doubts []string
	for _, g := range groups {
		g.pairVoid()
		if day := cut[g.entries[0].line.Day]; day == nil {
			g.pairAll(g.live)
		} else if e, n := g.pairOnCutDay(day, answer); e != nil {
			doubts = append(doubts, fmt.Sprintf("it has %s, and the cluster has %s", words.BankLine(money, e.line), words.BankLine(money, *n)))
		}
		g.pair(g.live, func(e *entry, _ *treasury.Line) bool { return e.isOnlyNotified() })
		g.passBalances()
		g.numberNew()
	}
	if doubts == nil {
		return nil
	}
	problem := strings.Join(doubts, "; ") + ". Nothing shows whether these are the same payments. If only some are, use a file with the whole days"
	return doubt.Ask(problem,
		doubt.With(EqualLinesFlag, EqualSame).Means("the file repeats lines that are recorded"),
		doubt.With(EqualLinesFlag, EqualNew).Means("the file has another part of that day"))
}

func groupsOf(entries []*entry, stored []treasury.Line) (groups []*group) {
	byKey := map[string]*group{}
	for _, equal := range words.GroupBy(entries, func(e *entry) string { return groupOf(e.line) }) {
		groups = append(groups, &group{entries: equal, paired: map[*treasury.Line]bool{}})
		byKey[groupOf(equal[0].line)] = groups[len(groups)-1]
	}
	for i, n := range stored {
		switch g := byKey[groupOf(n)]; {
		case g == nil:
		case n.State == treasury.LineVoid:
			g.void = append(g.void, &stored[i])
		default:
			g.live = append(g.live, &stored[i])
		}
	}
	return groups
}

// pairVoid finds the void lines that the file has again. It takes more than their day and amount, since the bank may
// have a true line with those.
func (g *group) pairVoid() {
	isIt := func(e *entry, n *treasury.Line) bool { return e.hasBalanceOf(n) || (e.lacksBalance(n) && e.hasID(n)) }
	if len(g.void) > 0 {
		g.pair(g.live, (*entry).isCopyOf)
	}
	g.pair(g.void, isIt)
}

// pairOnCutDay pairs the lines of a day of which the file may have only a part. It returns an entry and a line if
// nothing shows whether they are one, and there is no answer.
func (g *group) pairOnCutDay(day *cutDay, answer string) (*entry, *treasury.Line) {
	if day.isCopy {
		g.pair(g.live, (*entry).isCopyOf)
		return nil, nil
	}
	// The balances come first: a bank may give equal payments one reference, and a table may give them none.
	isLacking := func(n *treasury.Line) bool {
		return !slices.ContainsFunc(g.entries, func(e *entry) bool { return !e.isOtherPayment(n) })
	}
	if inside, known := day.inside(g.live); known && !slices.ContainsFunc(inside, isLacking) {
		g.pairPlaces(inside)
		return nil, nil
	}
	g.pair(g.live, func(e *entry, n *treasury.Line) bool {
		return e.isCopyOf(n) && (e.lacksBalance(n) || !day.returnsTo(n))
	})
	g.pair(g.live, func(e *entry, n *treasury.Line) bool {
		return e.hasReferenceOf(n) && (e.hasBalanceOf(n) || !e.isInOrderWith(n))
	})
	var doubted []*treasury.Line
	entries := slices.DeleteFunc(g.freeEntries(), (*entry).isOnlyNotified)
	for _, n := range g.free(g.live) {
		at := slices.IndexFunc(entries, func(e *entry) bool { return !e.isOtherPayment(n) || (e.hasBalanceOf(n) && !day.returnsTo(n)) })
		if at >= 0 && answer == "" {
			return entries[at], n
		}
		if at >= 0 && answer == EqualSame {
			doubted = append(doubted, n)
		}
	}
	g.pairAll(doubted)
	return nil, nil
}

// numberNew gives the new entries the lowest numbers that are free.
func (g *group) numberNew() {
	used, next := map[uint32]bool{}, uint32(0)
	for _, n := range slices.Concat(g.live, g.void) {
		used[n.Number] = true
	}
	for _, e := range slices.DeleteFunc(g.freeEntries(), (*entry).isOnlyNotified) {
		for used[next] {
			next++
		}
		e.line.Number, used[next] = next, true
	}
}
