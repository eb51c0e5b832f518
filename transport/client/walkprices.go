package client

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// searchedTogether is the number of receipts that a search for prices downloads at once. A day needs two or three.
const searchedTogether = 16

// A priceSearch finds the receipts about one subject that explain the mean prices of some settlements.
type priceSearch struct {
	kind        string
	settlements []api.Settlement // that may still need older receipts
}

// priceSearches returns the searches for the steps, the gaps and the agreements of a walk, by their subjects.
func (s *settled) priceSearches() map[string]*priceSearch {
	searches := map[string]*priceSearch{}
	for _, key := range s.order {
		set := s.settlements[key]
		if !set.MeanPrice || set.Restores != 0 || len(set.Receipts) == 0 {
			continue
		}
		kinds := map[string]string{fsm.Subject(fsm.NoticePrices, set.Market): fsm.KindNotice, fsm.Subject("agreement", set.Payer+"/"+set.Provider): fsm.KindThreshold}
		if set.ToMeasuredAt-set.FromMeasuredAt > oracle.MaxMeanMs {
			kinds[fsm.Subject("meter", set.Meter)] = fsm.KindNotice
		}
		for subject, kind := range kinds {
			if searches[subject] == nil {
				searches[subject] = &priceSearch{kind: kind}
			}
			searches[subject].settlements = append(searches[subject].settlements, set)
		}
	}
	return searches
}

// priceReceipts returns the receipt files that explain the mean prices of a walk.
func (c *Client) priceReceipts(ctx context.Context, s *settled) (files []string, err error) {
	searches := s.priceSearches()
	for _, subject := range slices.Sorted(maps.Keys(searches)) {
		found, err := c.searchPrices(ctx, subject, searches[subject])
		if err != nil {
			return nil, fmt.Errorf("requesting the receipts about %s: %w", subject, err)
		}
		files = append(files, found...)
	}
	return files, nil
}

// searchPrices reads backwards from the newest settlement, and stops behind the oldest. So its cost does not depend on
// the age of a series.
func (c *Client) searchPrices(ctx context.Context, subject string, search *priceSearch) (found []string, err error) {
	for before := search.newestLeaf(); before > 0; before = min(before, search.newestLeaf()) {
		query := url.Values{"about": {subject}, "kind": {search.kind}, "before": {fmt.Sprint(before)}, "limit": {fmt.Sprint(searchedTogether)}}
		page, err := Read(ctx, c, api.GetReceiptList, query)
		if err != nil {
			return nil, err
		}
		var leaves []uint64
		for _, listed := range page.All() {
			leaves = append(leaves, uint64(listed.Leaf))
		}
		files, err := c.allReceipts(ctx, leaves)
		if err != nil {
			return nil, err
		}
		for i, file := range files {
			body, err := bodyIn([]byte(file))
			if err != nil {
				return nil, err
			}
			if search.take(leaves[i], body) {
				found = append(found, file)
			}
		}
		var next uint64
		if _, err := fmt.Sscan(page.Next, &next); page.Next != "" && (err != nil || next >= before) {
			return nil, fmt.Errorf("%w: it repeats a page", ErrFalseAnswer)
		}
		before = next
	}
	return found, nil
}

// newestLeaf returns that of the newest settlement that needs more receipts, or 0.
func (p *priceSearch) newestLeaf() (leaf uint64) {
	for _, set := range p.settlements {
		leaf = max(leaf, uint64(set.Receipts[0].Leaf))
	}
	return leaf
}

// take reports whether a later settlement needs a receipt. It drops the settlements that need no older one.
func (p *priceSearch) take(leaf uint64, body any) (needed bool) {
	p.settlements = slices.DeleteFunc(p.settlements, func(set api.Settlement) bool {
		if leaf > uint64(set.Receipts[0].Leaf) {
			return false
		}
		needs, last := explains(body, set)
		needed = needed || needs
		return last
	})
	return needed
}

// explains reports whether a receipt from before a settlement concerns its price, and whether no older one does.
func explains(body any, set api.Settlement) (concerns, last bool) {
	switch b := body.(type) {
	case *fsm.ThresholdReceipt:
		amends := b.Command == fsm.TypeSetAgreement.String()
		return amends, amends && b.At < set.FromMeasuredAt
	case *fsm.NoticeReceipt:
		if p, is := b.Prices(); is {
			return p.From < set.ToMeasuredAt, p.From <= set.FromMeasuredAt
		}
		g, is := b.Gap()
		return is && set.FromMeasuredAt < g.Until && g.Until <= set.ToMeasuredAt, b.At < set.FromMeasuredAt
	}
	return false, false
}
