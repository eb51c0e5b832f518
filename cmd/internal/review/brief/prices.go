package brief

import (
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// prices describes the commands about a price series.
func (w Writer) prices(body any) []item {
	switch b := body.(type) {
	case *fsm.AttestPrices:
		it := w.withUnits(b.Market).steps(b.PriceSteps)
		it.headline, it.plural, it.lead = "Vote on the prices of market "+name(b.Market), "Vote on prices in %s commands", words.AgreedSteps
		return one(it)
	case *fsm.SetPrices:
		w = w.withUnits(b.Market)
		it := w.steps(b.PriceSteps)
		it.headline, it.plural, it.lead = "Set the prices of market "+name(b.Market), "Set prices in %s commands", words.SeriesStays
		if len(b.Until) == 0 {
			it.headline = "Let the oracles state the prices of market " + name(b.Market)
		}
		it.facts = append(facts("Limit", "no new step above "+w.Words.StepPrice(b.Highest, b.Market)), it.facts...)
		return one(it)
	}
	return nil
}

// steps sums up the steps of a command, and folds all but the first.
func (w Writer) steps(p fsm.PriceSteps) (it item) {
	summary, steps := w.Words.Steps(p)
	it.facts = append(facts("After", words.Time(p.From)), words.Each(summary, factOf)...)
	for i, step := range steps {
		row := facts("Step", step.Name+": "+step.Text)
		if i < words.FewSteps {
			it.facts = append(it.facts, row...)
		} else {
			it.folded = append(it.folded, row...)
		}
	}
	if counted := w.Words.Units[p.Market]; counted != "" {
		it.reported = facts("Unit", "the signed prices are for one "+unit.Name(counted))
	}
	return it
}

// withUnits returns a writer whose words have the units of some markets, as far as a node has shown them.
func (w Writer) withUnits(markets ...string) Writer {
	w.Words.Units = map[string]string{}
	for _, id := range markets {
		if m, known := w.Objects.Markets.get(id); known {
			w.Words.Units[id] = m.Unit
		}
	}
	return w
}
