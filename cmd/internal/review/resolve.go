package review

import (
	"context"
	"net/url"
	"sync"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// maxResolvedMeters bounds the meters that a review reads only for their units. Further rows have register units.
const maxResolvedMeters = 200

// readMissing reads the objects that a review has looked up in vain. It ignores failures, because the review itself
// says which objects are unknown.
func (r *reviewer) readMissing(ctx context.Context, o *brief.Objects) {
	var reads sync.WaitGroup
	defer reads.Wait()
	reads.Go(func() {
		fillEach(ctx, &o.Disbursements, func(ctx context.Context, id envelope.Identity) (api.OneDisbursement, error) {
			return client.Read(ctx, r.Node, api.GetDisbursement.Of(id.String()), nil)
		})
	})
	reads.Go(func() { fillEach(ctx, &o.Keys, r.readKey) })
	reads.Go(func() {
		fillEach(ctx, &o.Clock, func(ctx context.Context, _ struct{}) (api.Status, error) { return r.Node.Status(ctx) })
	})
	reads.Go(func() {
		fillAll(ctx, r.Node, &o.Markets, api.GetMarkets, nil, func(m api.Market) string { return m.Market })
	})
	reads.Go(func() { r.fillMeters(ctx, &o.Meters) })

	// A command refers to at most one of these kinds.
	open := url.Values{"state": {"requested,sent,unknown,failed"}}
	fillAll(ctx, r.Node, &o.Withdrawals, api.GetWithdrawals, open, func(w api.Withdrawal) string { return w.ID })
	fillNumbered(ctx, r.Node, &o.Readings, api.GetReadings, func(one api.Reading) uint64 { return uint64(one.Number) })
	fillNumbered(ctx, r.Node, &o.Settlements, api.GetSettlements, func(s api.Settlement) uint64 { return uint64(s.Number) })
	fillNumbered(ctx, r.Node, &o.Disputes, api.GetDisputes, func(d api.Dispute) uint64 { return uint64(d.Number) })
}

func (r *reviewer) readKey(ctx context.Context, id envelope.KeyID) (api.Key, error) {
	keys, err := client.ReadAll(ctx, r.Node, api.GetKeys, url.Values{"key": {id.String()}})
	if err != nil {
		return api.Key{}, err
	}
	if len(keys) == 0 {
		return api.Key{}, ErrNoKeys
	}
	return keys[0], nil
}

func (r *reviewer) fillMeters(ctx context.Context, t *brief.Table[string, api.Meter]) {
	ids := t.TakeMissing()
	if len(ids) == 0 {
		return
	}
	if meters, err := r.readMeters(ctx, ids[:min(len(ids), maxResolvedMeters)]); err == nil {
		for id, m := range meters {
			t.Set(id, m)
		}
	}
}

// fillEach reads each missing object by itself.
func fillEach[K comparable, V any](ctx context.Context, t *brief.Table[K, V], read func(context.Context, K) (V, error)) {
	var mu sync.Mutex
	readEach(ctx, t.TakeMissing(), func(ctx context.Context, key K) error {
		if object, err := read(ctx, key); err == nil {
			mu.Lock()
			defer mu.Unlock()
			t.Set(key, object)
		}
		return nil
	})
}

// fillAll reads a whole list if one of its objects is missing.
func fillAll[P api.Paged[V], V any](ctx context.Context, node *client.Client, t *brief.Table[string, V], route api.Route[P], query url.Values, id func(V) string) {
	if len(t.TakeMissing()) == 0 {
		return
	}
	list, _ := client.ReadAll(ctx, node, route, query)
	for _, object := range list {
		t.Set(id(object), object)
	}
}

// fillNumbered reads the missing parts of each market's list.
func fillNumbered[P api.Paged[V], V any](ctx context.Context, node *client.Client, t *brief.Table[brief.Numbered, V], route api.Route[P], number func(V) uint64) {
	for _, group := range words.GroupBy(t.TakeMissing(), func(n brief.Numbered) string { return n.Market }) {
		market := group[0].Market
		spans := spansOf(group, func(n brief.Numbered) uint64 { return n.Number })
		list, _ := narrow.Spans(ctx, node, route, url.Values{"market": {market}}, spans, number)
		for _, object := range list {
			t.Set(brief.Numbered{Market: market, Number: number(object)}, object)
		}
	}
}
