package brief

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// committee describes the commands about nodes, witnesses and the protocol. Their signers compare every key and
// address, so they get the full description below a headline.
func (w Writer) committee(body any) []item {
	var it item
	covered := 1 // lines of the full description that the headline and the lead replace
	switch b := body.(type) {
	case *fsm.AddNodes:
		it.headline = "Add " + count(b.Nodes, "node") + " to the committee"
	case *fsm.RemoveNodes:
		it.headline = "Remove " + phrase.List(words.Each(b.Nodes, name), "and") + " from the committee, for good"
	case *fsm.ReplaceNode:
		it.headline = "Replace node " + name(b.Old) + ", which cannot return"
	case *fsm.CancelReplacement:
		it.headline = "Cancel the change in which node " + name(b.Node) + " joins or leaves"
		it.lead = "The names and keys of joining nodes cannot be used again."
	case *fsm.SetWitnesses:
		it.headline = "Set the outside witnesses"
		covered = 0
	case *fsm.RaiseRules:
		return one(activation(b))
	default:
		return nil
	}
	it.facts = w.sentences(body)[covered:]
	return one(it)
}

func activation(b *fsm.RaiseRules) item {
	if b.Release == "" {
		return item{headline: fmt.Sprintf("Keep protocol version %d", b.Rules), lead: "This withdraws an activation that has not happened yet."}
	}
	return item{
		headline: fmt.Sprintf("Activate protocol version %d", b.Rules), plural: "Activate %s protocol versions",
		lead: irreversible + " " + words.AfterActivation,
		facts: facts(
			"Adds", words.AddedBy(b.Rules),
			"When", "enough nodes run release "+name(b.Release)+" or a newer one",
			"Not before", when(b.FromHeight > 0, "height "+phrase.Number(b.FromHeight)),
		),
	}
}
