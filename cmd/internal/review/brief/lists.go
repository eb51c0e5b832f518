package brief

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// fewRows of readings or meters need no summary.
const fewRows = 10

// byAttention orders exceptions first, and then the largest amounts.
func byAttention(a, b item) int {
	switch {
	case a.exception && !b.exception:
		return -1
	case b.exception && !a.exception:
		return 1
	}
	var zero fsm.Amount
	return cmp.Or(b.amount, &zero).Cmp(*cmp.Or(a.amount, &zero))
}

// reviewOf returns the review of items with the same action.
func (w Writer) reviewOf(items []item) screen.Review {
	it := items[0]
	if len(items) > 1 {
		it = w.listOf(items)
	}
	r := screen.Review{Headline: it.headline, Lead: it.lead, Unproven: it.unproven}
	r.Warn(it.warnings...)
	if len(it.facts) > 0 {
		r.Signed = []screen.Section{{Facts: it.facts, More: it.folded}}
	}
	if len(it.reported) > 0 {
		r.Reported = []screen.Section{{Facts: it.reported}}
	}
	return r
}

// listOf states once what all items share, and then gives each a numbered row.
func (w Writer) listOf(items []item) item {
	shared := sharedBy(items, func(it item) []screen.Fact { return it.facts })
	sharedReport := sharedBy(items, func(it item) []screen.Fact { return it.reported })
	list := item{facts: words.Each(shared, forEach), reported: words.Each(sharedReport, forEach)}
	list.headline = fmt.Sprintf(cmp.Or(items[0].plural, "Sign %s commands"), phrase.Number(uint64(len(items)))) + w.total(items)
	for i, it := range items {
		number := fmt.Sprintf("%d.", i+1)
		row := it.headline + when(it.unproven, screen.UnprovenMark) + "\n" + inline(it.facts, shared)
		list.facts = append(list.facts, facts(number, strings.TrimSpace(row))...)
		list.reported = append(list.reported, facts(number, inline(it.reported, sharedReport))...)
		list.folded = append(list.folded, it.folded...)
		list.warnings = append(list.warnings, it.warnings...)
		list.unproven = list.unproven || it.unproven
		if !strings.Contains(list.lead, it.lead) {
			list.lead = strings.TrimSpace(list.lead + " " + it.lead)
		}
	}
	return list
}

func forEach(f screen.Fact) screen.Fact {
	f.Value += when(f.Label != "", " (each)")
	return f
}

// total returns the end of a list's headline. It is "" unless all amounts are known.
func (w Writer) total(items []item) string {
	sum := new(big.Int)
	for _, it := range items {
		if it.amount == nil {
			return ""
		}
		sum.Add(sum, it.amount.Big())
	}
	estimated := slices.ContainsFunc(items, func(it item) bool { return it.estimated })
	return ", " + when(estimated, "about ") + w.Words.ClusterMoney().Amount(sum.String()) + " in all"
}

func sharedBy(items []item, factsOf func(item) []screen.Fact) []screen.Fact {
	return slices.DeleteFunc(slices.Clone(factsOf(items[0])), func(f screen.Fact) bool {
		return slices.ContainsFunc(items, func(it item) bool { return !slices.Contains(factsOf(it), f) })
	})
}

// inline writes facts on one line, except for some.
func inline(list, except []screen.Fact) string {
	own := slices.DeleteFunc(slices.Clone(list), func(f screen.Fact) bool { return slices.Contains(except, f) })
	return strings.Join(words.Each(own, screen.Fact.String), "; ")
}

// addOrdinary adds rows that move no money by themselves, and folds all but the first.
func (it *item) addOrdinary(rows []screen.Fact) {
	shown := min(len(rows), fewRows)
	it.facts = append(it.facts, rows[:shown]...)
	it.folded = rows[shown:]
}
