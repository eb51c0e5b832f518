package lineplan

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/treasury"
)

// A step leads from the balance before a line to that after it.
type step struct{ from, to string }

func stepOf(n treasury.Line) (s step, known bool) {
	before, after := banklines.Balances(n)
	if before == nil {
		return s, false
	}
	return step{before.String(), after.String()}, true
}

// A chain has the balances that follow each one, or those that come before it.
type chain map[string][]string

func chainsOf(steps []step) (forwards, backwards chain) {
	forwards, backwards = chain{}, chain{}
	for _, s := range steps {
		forwards[s.from], backwards[s.to] = append(forwards[s.from], s.to), append(backwards[s.to], s.from)
	}
	return forwards, backwards
}

// reach returns some balances, and all to which they lead.
func (c chain) reach(balances ...string) map[string]bool {
	reached := map[string]bool{}
	for balances = slices.Clone(balances); len(balances) > 0; balances = balances[1:] {
		if !reached[balances[0]] {
			reached[balances[0]], balances = true, append(balances, c[balances[0]]...)
		}
	}
	return reached
}

// A cutDay is the first or the last day of a file. The stored balances show which of its lines the file has.
type cutDay struct {
	isCopy bool // an earlier file had each entry just so

	// The stored lines lead from these balances to the file's first one, from its last one to these, to these from any of
	// the file's, and from these to any.
	before, after, begun, ending map[string]bool

	stored, storedTo chain // forwards and backwards
	all              chain // with the entries of the file
	amounts          map[string]bool
}

func newCutDay(day string, entries []*entry, stored []treasury.Line) *cutDay {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return e.line.Day != day })
	stored = slices.DeleteFunc(slices.Clone(stored), func(n treasury.Line) bool { return n.Day != day || n.State == treasury.LineVoid })
	d := &cutDay{isCopy: true, amounts: map[string]bool{}}
	for _, g := range groupsOf(entries, stored) {
		g.pair(g.live, (*entry).isCopyOf)
		d.isCopy = d.isCopy && len(g.freeEntries()) == 0
	}
	var known, inFile []step
	add := func(steps []step, n treasury.Line) []step {
		d.amounts[banklines.Signed(n).String()] = true
		if s, has := stepOf(n); has {
			return append(steps, s)
		}
		return steps
	}
	for _, n := range stored {
		known = add(known, n)
	}
	for _, e := range entries {
		e.stored, inFile = nil, add(inFile, e.line)
	}
	d.stored, d.storedTo = chainsOf(known)
	d.all, _ = chainsOf(slices.Concat(known, inFile))
	if len(inFile) > 0 {
		balances := []string{inFile[0].from}
		for _, s := range inFile {
			balances = append(balances, s.to)
		}
		d.before, d.after = d.storedTo.reach(balances[0]), d.stored.reach(balances[len(balances)-1])
		d.begun, d.ending = d.stored.reach(balances...), d.storedTo.reach(balances...)
	}
	return d
}

// returnsTo reports whether the day may have the balances of a line twice, as for a transfer that came back and was
// made again.
func (d *cutDay) returnsTo(n *treasury.Line) bool {
	opposite := banklines.Signed(*n)
	s, known := stepOf(*n)
	return d.amounts[opposite.Neg(opposite).String()] || (known && d.all.reach(s.to)[s.from])
}

// inside returns those of some equal lines whose places the file has, if the balances show that for each one. They do not
// after files with different orders, whose lines share a balance or lead nowhere.
func (d *cutDay) inside(lines []*treasury.Line) (inside []*treasury.Line, known bool) {
	for _, n := range lines {
		s, has := stepOf(*n)
		isInside, isOutside := d.begun[s.from] && d.ending[s.to], d.before[s.to] || d.after[s.from]
		if !has || isInside == isOutside || len(d.stored[s.from]) > 1 || len(d.storedTo[s.to]) > 1 || d.returnsTo(n) {
			return nil, false
		}
		if isInside {
			inside = append(inside, n)
		}
	}
	return inside, true
}
