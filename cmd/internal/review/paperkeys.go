package review

import (
	"context"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// The marks of a key on paper.
const (
	paperKey         = "paper key"
	probablePaperKey = "probably a paper key"
)

// sameBatch bounds the blocks between two commands that the admins have approved with one answer.
const sameBatch = 30

// paperKeys marks the keys of a principal that are on paper. Only the genesis states that. Later, a paper key is
// registered in one batch with the first key of its file, and has the same scopes.
func (r *reviewer) paperKeys(ctx context.Context, ring Keyring) map[envelope.KeyID]string {
	marks := map[envelope.KeyID]string{}
	if g := r.Words.Genesis; g != nil {
		for _, p := range g.Principals {
			if p.Principal == ring.Owner.Name && p.PaperKey != (genesis.PaperKey{}) {
				marks[envelope.KeyIDOf(p.PaperKey.PublicKey[:])] = paperKey
			}
		}
	}
	var registered []envelope.KeyID // the newest first
	for _, first := range ring.Keys {
		if marks[first.ID] != "" || slices.Contains(ring.foundingKeys(), first.ID) {
			continue
		}
		for _, second := range ring.Keys {
			if !mayShareFile(first, second) {
				continue
			}
			if registered == nil {
				registered = registeredKeys(ctx, r.Node, first.From)
			}
			if at := slices.Index(registered, second.ID); at >= 0 && !slices.Contains(registered[:at], first.ID) {
				marks[second.ID] = probablePaperKey
				break
			}
		}
	}
	return marks
}

// mayShareFile reports whether a key was added right after another one, with its scopes, and without replacing it.
// The keys of gateways come in such pairs too, and none of them is on paper.
func mayShareFile(first, second fsm.Key) bool {
	follows := first.From <= second.From && second.From <= first.From+sameBatch
	isGateway := slices.Equal(second.Scopes, []string{"submit_reading"})
	return first.ID != second.ID && follows && !isGateway && second.From < first.Until && slices.Equal(first.Scopes, second.Scopes)
}
