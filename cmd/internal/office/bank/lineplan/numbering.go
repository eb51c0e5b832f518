package lineplan

import (
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// The flag that says what the equal lines of a file are if the file does not, and its values.
const (
	EqualLinesFlag = "equal-lines"
	EqualSame      = "same"
	EqualNew       = "new"
)

// numbering finds the stored lines that the entries of a file are.
type numbering struct {
	money   phrase.Money
	answer  string // of [EqualLinesFlag], or ""
	entries []*entry
	stored  []treasury.Line
	equal   map[string][]*treasury.Line // by the key that they would have with the number 0
	paired  map[*treasury.Line]bool
	outside map[*treasury.Line]bool // the balances show that they are before or after the file

	overlapping map[string]bool // by day, once it is known

	// The file may lack the beginning of its first day, and the end of its last one.
	firstDay, lastDay string
}

func groupOf(n treasury.Line) string {
	n.Number = 0
	return n.Key()
}

// number gives each entry its stored line, or the next free number.
func number(s bankstatement.Statement, entries []*entry, stored []treasury.Line, money phrase.Money, answer string) error {
	x := numbering{
		money: money, answer: answer, entries: entries, stored: stored, firstDay: s.From.Format(time.DateOnly), lastDay: s.Until.Format(time.DateOnly),
		equal: map[string][]*treasury.Line{}, paired: map[*treasury.Line]bool{}, outside: map[*treasury.Line]bool{}, overlapping: map[string]bool{},
	}
	for i := range stored {
		x.equal[groupOf(stored[i])] = append(x.equal[groupOf(stored[i])], &stored[i])
	}
	// The balances come first: a bank may give equal payments one reference, and a table may give them none.
	x.pairBy(func(e *entry, n *treasury.Line) bool { return e.hasBalanceOf(n) && e.hasID(n) })
	x.pairBy(func(e *entry, n *treasury.Line) bool { return e.hasBalanceOf(n) && !e.hasOtherID(n) })
	x.findOutside()
	x.pairBy(func(e *entry, n *treasury.Line) bool {
		return e.hasID(n) && (e.lacksBalance(n) || x.overlaps(e.line.Day))
	})
	x.pairBy((*entry).hasBalanceOf)
	x.pairVoid()
	if err := x.pairInOrder(); err != nil {
		return err
	}
	x.numberNew()
	return nil
}

// pairBy gives each entry without a line the first free one that fits, and is not void.
func (x *numbering) pairBy(fits func(*entry, *treasury.Line) bool) {
	x.pair(func(e *entry, n *treasury.Line) bool { return n.State != treasury.LineVoid && fits(e, n) })
}

// pairVoid finds the void lines that the file has again. It takes more than their day and amount, since the bank may
// have a true line with those.
func (x *numbering) pairVoid() {
	x.pair(func(e *entry, n *treasury.Line) bool {
		return n.State == treasury.LineVoid && (e.hasBalanceOf(n) || (e.lacksBalance(n) && e.hasID(n)))
	})
}

func (x *numbering) pair(fits func(*entry, *treasury.Line) bool) {
	for _, e := range x.entries {
		if e.stored != nil {
			continue
		}
		for _, n := range x.equal[groupOf(e.line)] {
			if !x.paired[n] && !x.outside[n] && fits(e, n) {
				e.stored, x.paired[n] = n, true
				break
			}
		}
	}
}

func (e *entry) lacksBalance(n *treasury.Line) bool {
	return e.line.Evidence.Balance == "" || n.Evidence.Balance == ""
}

func (e *entry) hasBalanceOf(n *treasury.Line) bool {
	return !e.lacksBalance(n) && e.line.Evidence.Balance == n.Evidence.Balance
}

// hasID reports whether an entry has the reference of a line, or is the same row of a table.
func (e *entry) hasID(n *treasury.Line) bool {
	m, id := e.parts[0], n.Evidence.ID
	if id == e.line.Evidence.ID {
		return true
	}
	if row, isRow := bankstatement.ParseIdentity(id); isRow {
		return row.HasReferenceOf(m) || (n.Evidence.Format == e.line.Evidence.Format && row.Compare(m.Identity()) == bankstatement.Same)
	}
	return id != "" && (slices.Contains(e.references(), id) || slices.Contains(m.Texts, id))
}

// hasOtherID reports whether an entry and a line are from one kind of file, which does not give them the same reference.
func (e *entry) hasOtherID(n *treasury.Line) bool {
	return n.Evidence.Format == e.line.Evidence.Format && !e.hasID(n)
}

// findOutside finds the stored lines that lead to the opening balance on the file's first day, and those that lead on
// from the closing balance on its last.
func (x *numbering) findOutside() {
	if len(x.entries) == 0 || x.entries[0].line.Evidence.Balance == "" {
		return
	}
	first, last := x.entries[0].line, x.entries[len(x.entries)-1].line
	opening, _ := banklines.Balances(first)
	_, closing := banklines.Balances(last)
	x.follow(opening, x.linesBy(first.Day, true), true)
	x.follow(closing, x.linesBy(last.Day, false), false)
}

// ends returns the balance at which a walk reaches a line, and the one at which it leaves it.
func ends(n *treasury.Line, backwards bool) (near, far *big.Int) {
	before, after := banklines.Balances(*n)
	if backwards {
		return after, before
	}
	return before, after
}

// linesBy returns the lines of a day by the balance at which a walk reaches them. The nearest other day on that side adds
// nil for each of its lines, since a walk can end there.
func (x *numbering) linesBy(day string, backwards bool) map[string][]*treasury.Line {
	beyond := ""
	for _, n := range x.stored {
		if (backwards && n.Day < day) || (!backwards && n.Day > day && beyond == "") {
			beyond = n.Day
		}
	}
	lines := map[string][]*treasury.Line{}
	for i := range x.stored {
		n := &x.stored[i]
		if (n.Day != day && n.Day != beyond) || n.State == treasury.LineVoid || n.Evidence.Balance == "" {
			continue
		}
		near, _ := ends(n, backwards)
		if n.Day == beyond {
			n = nil
		}
		lines[near.String()] = append(lines[near.String()], n)
	}
	return lines
}

// follow walks away from the file along the stored balances, and marks the lines on the way as outside.
func (x *numbering) follow(from *big.Int, lines map[string][]*treasury.Line, backwards bool) {
	for _, n := range x.detour(from, lines, backwards, map[string]bool{}) {
		x.unpair(n)
	}
	for next := []*big.Int{from}; len(next) > 0; next = next[1:] {
		for _, n := range lines[next[0].String()] {
			if n != nil && !x.paired[n] && !x.outside[n] {
				_, far := ends(n, backwards)
				x.outside[n], next = true, append(next, far)
			}
		}
	}
}

// detour returns the paired lines through which a walk must go to reach the other stored lines. They only look like
// entries of the file: a transfer that came back and was made again leaves the same balance twice.
func (x *numbering) detour(from *big.Int, lines map[string][]*treasury.Line, backwards bool, seen map[string]bool) []*treasury.Line {
	here := lines[from.String()]
	if slices.ContainsFunc(here, func(n *treasury.Line) bool { return !x.paired[n] && !x.outside[n] }) {
		return []*treasury.Line{}
	}
	seen[from.String()] = true
	for _, n := range here {
		if _, far := ends(n, backwards); x.paired[n] && !seen[far.String()] {
			if rest := x.detour(far, lines, backwards, seen); rest != nil {
				return append(rest, n)
			}
		}
	}
	return nil
}

// unpair takes a line from its entry, unless the bank's own reference proves that pair.
func (x *numbering) unpair(n *treasury.Line) {
	for _, e := range x.entries {
		if e.stored == n && !slices.Contains(e.references(), n.Evidence.ID) {
			e.stored, x.paired[n] = nil, false
		}
	}
}

// overlaps reports whether the file certainly has the stored lines of a day that are not outside. It has the whole
// day, or it begins or ends where one of them does.
func (x *numbering) overlaps(day string) bool {
	if day > x.firstDay && day < x.lastDay {
		return true
	}
	if known, has := x.overlapping[day]; has {
		return known
	}
	entries := slices.DeleteFunc(slices.Clone(x.entries), func(e *entry) bool { return e.line.Day != day })
	opening, _ := banklines.Balances(entries[0].line)
	_, closing := banklines.Balances(entries[len(entries)-1].line)
	x.overlapping[day] = opening != nil && slices.ContainsFunc(x.stored, func(n treasury.Line) bool {
		before, after := banklines.Balances(n)
		return n.Day == day && before != nil && n.State != treasury.LineVoid && (before.Cmp(opening) == 0 || after.Cmp(closing) == 0)
	})
	return x.overlapping[day]
}

// pairInOrder pairs the rest, or asks if the file does not show whether it continues their day.
func (x *numbering) pairInOrder() (question error) {
	x.pairBy(func(e *entry, n *treasury.Line) bool {
		switch {
		case x.overlaps(e.line.Day), e.isOnlyNotified():
			return true
		case e.isOtherPayment(n):
			return false
		case x.answer == "" && question == nil:
			question = x.ask(e, n)
		}
		return x.answer != EqualNew
	})
	return question
}

// isOtherPayment reports whether one kind of file tells an entry from a line: by the cells of their rows, or by
// their references and their balances.
func (e *entry) isOtherPayment(n *treasury.Line) bool {
	if row, isRow := bankstatement.ParseIdentity(n.Evidence.ID); isRow && row.Compare(e.parts[0].Identity()) == bankstatement.Different {
		return true
	}
	return e.hasOtherID(n) && !e.lacksBalance(n)
}

func (x *numbering) ask(e *entry, n *treasury.Line) error {
	problem := fmt.Sprintf("it has %s, and the cluster has %s. Nothing shows whether these are one payment or two",
		words.BankLine(x.money, e.line), words.BankLine(x.money, *n))
	return doubt.Ask(problem,
		doubt.With(EqualLinesFlag, EqualSame).Means("the file repeats lines that are recorded"),
		doubt.With(EqualLinesFlag, EqualNew).Means("the file has another part of that day"))
}

// numberNew gives the new entries the lowest numbers that are free.
func (x *numbering) numberNew() {
	used, next := banklines.Book{Lines: x.stored}.ByKey(), map[string]uint32{}
	for _, e := range x.entries {
		if e.stored != nil || e.isOnlyNotified() {
			continue
		}
		group := groupOf(e.line)
		for e.line.Number = next[group]; used[e.line.Key()].Revision > 0; {
			e.line.Number++
		}
		next[group] = e.line.Number + 1
	}
}
