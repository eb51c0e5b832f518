package brief

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// A Change is one value that a payload replaces. Only a node knows the value before.
type Change struct {
	Verb, Subject string
	Before, After string
}

// Changes are those of one payload, the most important first.
type Changes struct {
	List []Change
	// Object ends the headline if the subjects do not name the object, such as " for city/sunny".
	Object string
	// IsNew means that a node does not have the object.
	IsNew bool
}

func (c Change) String() string {
	separator := when(strings.Contains(c.Subject, " from "), ",") // such as "timelock from 100.00 EUR"
	return c.Verb + " the " + c.Subject + separator + " from " + c.Before + " to " + c.After
}

// restated makes the headline of a payload's item state its first change, if a node has shown what it replaces.
func (w Writer) restated(it item, body any) item {
	changes := w.Objects.Changes[body]
	if len(changes.List) == 0 {
		return it
	}
	it.headline, it.unproven = changes.List[0].String()+changes.Object, true
	if more := len(changes.List) - 1; more > 0 {
		it.headline += ", with " + phrase.Count(uint64(more), "more change")
	}
	return it
}

// market describes a payload that has all parameters of a market. If a node has shown what is news, it folds the rest.
func (w Writer) market(b *fsm.SetMarket) item {
	price := w.Words.AmountOf(b.Asset, fsm.Amount{Lo: b.UnitPrice})
	it := item{headline: "Set market " + name(b.Market.Market) + ", at " + price + " per " + name(b.Unit), facts: w.sentences(b)}
	if w.Objects.Changes[b].IsNew {
		it.headline, it.unproven = "Add"+strings.TrimPrefix(it.headline, "Set"), true
		it.folded, it.facts = it.facts, facts(
			"Fee", phrase.Percent(uint64(b.FeeBps)*100), "Quorum", phrase.Percent(uint64(b.QuorumThresholdPpm)),
			"Dispute window", w.Words.Count(b.DisputeWindowBlocks, "block"), "Stage", name(b.Stage),
		)
		return it
	}
	changes := w.Objects.Changes[b].List
	if len(changes) == 0 {
		return it
	}
	// A node that hides a change must not hide the price.
	statesPrice := slices.ContainsFunc(changes, func(c Change) bool { return strings.HasPrefix(c.Subject, "price of") })
	it.folded, it.facts = it.facts, facts(
		"Price", when(!statesPrice, price+" per "+name(b.Unit)),
		"From", cmp.Or(when(b.ActivationEpoch == 0, "the start"), "epoch "+phrase.Number(b.ActivationEpoch)),
	)
	it.reported = words.Each(changes[1:], func(c Change) screen.Fact { return screen.Fact{Label: c.Subject, Before: c.Before, Value: c.After} })
	return it
}
