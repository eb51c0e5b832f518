package review

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// The marks of a key on paper.
const (
	paperKey         = "paper key"
	probablePaperKey = "probably a paper key"
)

// sameBatch bounds the time between the receipts of two commands that the admins have approved with one answer.
const sameBatch = time.Minute

// paperKeys marks the keys of a principal that are on paper. Only the genesis states that. Later, a paper key is
// registered in one batch with the first key of its file, so its receipt follows that one's.
func (r *reviewer) paperKeys(ctx context.Context, ring Keyring) map[envelope.KeyID]string {
	marks := map[envelope.KeyID]string{}
	if g := r.Words.Genesis; g != nil {
		for _, p := range g.Principals {
			if p.Principal == ring.Owner.Name && p.PaperKey != (genesis.PaperKey{}) {
				marks[envelope.KeyIDOf(p.PaperKey.PublicKey[:])] = paperKey
			}
		}
	}
	if len(ring.Keys) < len(ring.foundingKeys())+2 {
		return marks
	}
	// A reader without these receipts misses only the mark.
	query := url.Values{"kind": {fsm.KindThreshold}, "about": {"principal " + ring.Owner.Name}, "limit": {"50"}}
	page, _ := client.Read(ctx, r.Node, api.GetReceiptList, query)
	receipts, _ := r.readThresholdReceipts(ctx, page.Receipts)
	receipts = slices.DeleteFunc(receipts, func(b *fsm.ThresholdReceipt) bool { return keyRegisteredBy(b) == envelope.KeyID{} })
	slices.Reverse(receipts)
	for i := 1; i < len(receipts); i++ {
		first, second := receipts[i-1], receipts[i]
		key, _ := ring.Key(keyRegisteredBy(first))
		next, _ := ring.Key(keyRegisteredBy(second))
		isPair := second.At-first.At <= sameBatch.Milliseconds() && slices.Equal(key.Scopes, next.Scopes)
		if isPair && marks[key.ID] == "" && valuesOf(second.Facts, "replaces") == nil {
			marks[next.ID] = probablePaperKey
		}
	}
	return marks
}

// keyRegisteredBy returns the key that a receipt's command has registered, or zeros.
func keyRegisteredBy(b *fsm.ThresholdReceipt) (id envelope.KeyID) {
	if b.Command == fsm.TypeRegisterPrincipal.String() || b.Command == fsm.TypeRegisterKey.String() {
		for _, text := range valuesOf(b.Facts, "key") {
			id, _ = envelope.ParseKeyID(text)
		}
	}
	return id
}
