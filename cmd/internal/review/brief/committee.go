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
	switch b := body.(type) {
	case *fsm.AddNodes:
		it.headline = "Add " + phrase.Count(uint64(len(b.Nodes)), "node") + " to the committee"
	case *fsm.RemoveNodes:
		it.headline = "Remove " + phrase.List(words.Each(b.Nodes, name), "and") + " from the committee"
	case *fsm.ReplaceNode:
		it.headline = "Replace node " + name(b.Old)
	case *fsm.CancelReplacement:
		it.headline = "Cancel the change of node " + name(b.Node)
	case *fsm.SetWitnesses:
		it.headline = "Replace all outside witnesses"
	case *fsm.RaiseRules:
		it.headline = fmt.Sprintf("Keep protocol version %d", b.Rules)
		if b.Release != "" {
			it.headline = fmt.Sprintf("Activate protocol version %d", b.Rules)
			it.plural = "Activate %s protocol versions"
			it.lead = words.AfterActivation
		}
	default:
		return nil
	}
	it.facts = w.sentences(body)
	return one(it)
}
