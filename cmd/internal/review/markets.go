package review

import (
	"cmp"
	"context"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
)

// marketChanges lists the parameters that change. A command has all of them, and a changed one is hard to find.
func (r *reviewer) marketChanges(ctx context.Context) error {
	for _, b := range bodies[fsm.SetMarket](r) {
		m, err := ReadMarket(ctx, r.Node, r.Words, b.Market.Market)
		if err != nil {
			return err
		}
		if !m.Exists {
			r.stated[b] = brief.Changes{IsNew: true}
			r.add(Note, "A new market has no oracle, and refuses readings until one has a weight: tallyvault oracle weight --market %s --oracle ORACLE --weight 1 --post",
				phrase.Quote(b.Market.Market))
			continue
		}
		before := m.RowAt(b.ActivationEpoch)
		r.stated[b] = r.changesOfMarket(m, before, b.Market)
		r.cautionRow(m, before, b.Market, b.ActivationEpoch)
		r.note(cmp.Or(m.Changes(b.Market, b.ActivationEpoch), "This command changes nothing: the market has these parameters already.\n"))
		if err := r.marketCut(ctx, m, b.Market, b.ActivationEpoch); err != nil {
			return err
		}
	}
	return nil
}

// changesOfMarket returns the changes for a headline, the price first.
func (r *reviewer) changesOfMarket(m MarketState, before, after genesis.Market) (changes brief.Changes) {
	if before.Unit == after.Unit && before.UnitPrice != after.UnitPrice {
		changes.List = append(changes.List, r.priceChange(after.Market, after.Unit, before.UnitPrice, after.UnitPrice))
		before.UnitPrice = after.UnitPrice
	}
	changes.List = append(changes.List, words.Each(r.Words.MarketChanges(before, after), statedChange)...)
	if was, is := SilentOracles(before, m.Oracles), SilentOracles(after, m.Oracles); was != is {
		r.reported = append(r.reported, screen.Section{Facts: []screen.Fact{{Label: silentOracles, Before: was, Value: is}}})
	}
	if len(changes.List) > 0 && changes.List[0].Verb == "Change" {
		changes.List[0].Subject += " in market " + quoted.Name(after.Market)
	}
	return changes
}

// cautionRow cautions of a market's price that jumps, also by a change of its unit, and of changes that do not suit its series.
func (r *reviewer) cautionRow(m MarketState, before, after genesis.Market, epoch uint64) {
	r.cautionRowOfSeries(m, before, after, epoch)
	if m.isReplaced(epoch) {
		return
	}
	size, isAlike := sizeOf(after.Unit, before.Unit)
	if factor := jump(size.Mul(size, scaled(before.UnitPrice, 0)), scaled(after.UnitPrice, 0)); factor != "" && isAlike {
		r.add(Caution, "this price is %s the old one. Check its unit.", factor)
	}
}

func (r *reviewer) marketRollbacks(ctx context.Context) error {
	for _, b := range bodies[fsm.RollbackMarket](r) {
		m, err := ReadMarket(ctx, r.Node, r.Words, b.Market)
		if err != nil {
			return err
		}
		if m.Exists {
			r.note(cmp.Or(m.Rollback(b.ActivationEpoch), "The cluster will refuse this command: this change can no longer be rolled back.\n"))
		}
		if m.Previous == nil || b.ActivationEpoch != uint64(m.Previous.ChangedEpoch) {
			continue
		}
		r.cautionRow(m, m.MarketRow.Parameters(), m.Previous.MarketRow.Parameters(), uint64(m.Cluster.Epoch)+1)
		if err := r.marketCut(ctx, m, m.Previous.MarketRow.Parameters(), uint64(m.Cluster.Epoch)+1); err != nil {
			return err
		}
	}
	return nil
}

// newMeters states the sizes of new meters. Their ids stay out, since the description has them.
func (r *reviewer) newMeters(ctx context.Context) error {
	var list, intervals []fsm.MeterChange
	for _, b := range bodies[fsm.RegisterMeters](r) {
		for _, m := range b.Meters {
			intervals = append(intervals, fsm.MeterChange{Meter: m.Meter, Market: &b.Market, IntervalMs: &m.IntervalMs})
			list = append(list, fsm.MeterChange{Market: &b.Market, Provider: &m.Provider, Payer: &m.Payer, Capacity: &m.Capacity, Decimals: &m.Decimals, CountsFrom: &m.CountsFrom})
		}
	}
	k, err := CompareMeters(ctx, r.Node, r.money(), r.Words, nil)
	if err != nil {
		return err
	}
	r.note(k.Text(list))
	r.warnOfNewMeters(k, list)
	r.cautionIntervals(k, intervals)
	return nil
}

// meterChanges lists the terms that change. It also gives the words the units of the markets.
func (r *reviewer) meterChanges(ctx context.Context) error {
	var list []fsm.MeterChange
	for _, b := range bodies[fsm.SetMeters](r) {
		list = append(list, b.Meters...)
	}
	k, err := CompareMeters(ctx, r.Node, r.money(), r.Words, list)
	if err != nil {
		return err
	}
	k.agreed.apply(earlierBodies[fsm.SetAgreement](r))
	r.Words.Units = k.Units
	r.note(k.Text(list))
	r.warnOfNewMeters(k, list)
	r.cautionCapacities(k, list)
	r.cautionIntervals(k, list)
	if len(list) == 1 {
		r.stated[r.list[0].Body()] = k.changesOf(list[0])
	}
	if err := r.warnOfStarts(ctx, k, list); err != nil {
		return err
	}
	if err := r.retiredCatchUps(ctx, k, list); err != nil {
		return err
	}
	return r.revertedMeters(ctx, k, list)
}

func (r *reviewer) rebases(ctx context.Context) error {
	for _, b := range bodies[fsm.RebaseMeter](r) {
		k, err := CompareMeters(ctx, r.Node, r.money(), r.Words, []fsm.MeterChange{{Meter: b.Meter}})
		if err != nil {
			return err
		}
		r.note(k.Rebase(b))
		price, err := r.dearestBefore(ctx, k, b)
		if err != nil {
			return err
		}
		r.heldReadings(k, b, price)
		if err := r.warnOfFirstValue(ctx, k, b, price); err != nil {
			return err
		}
		if err := r.exchangedCatchUp(ctx, k, b, price); err != nil {
			return err
		}
		if err := r.exchangedClaims(ctx, k, b, price); err != nil {
			return err
		}
	}
	return nil
}

// note records a paragraph, unless it is empty.
func (r *reviewer) note(paragraph string) {
	if paragraph != "" {
		r.add(Note, "%s", paragraph)
	}
}
