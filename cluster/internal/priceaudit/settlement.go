package priceaudit

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/meanprice"
	"github.com/tallyvault/tallyvault/oracle"
)

// checkSettlements checks the new settlements of the entry that end in a series.
func (e *entry) checkSettlements() error {
	for _, r := range e.result.Receipts {
		e.leaf = r.Leaf
		switch b := r.Body.(type) {
		case *fsm.DisputeReceipt:
			e.returned[b.Meter] = e.returned[b.Meter] || b.Status == fsm.DisputeUpheld
		case *fsm.NoticeReceipt:
			if b.Event == fsm.NoticeCut {
				e.returned[b.Fact("meter")] = true
			}
		case *fsm.SettlementReceipt:
			if err := e.checkSettlement(b); err != nil {
				return fmt.Errorf("settlement %s: %w", fsm.NumberKey(b.Market, b.Settlement), err)
			}
		}
	}
	return nil
}

func (e *entry) checkSettlement(r *fsm.SettlementReceipt) error {
	switch {
	case !e.series(r.Market).Governs(r.ToMeasuredAt):
		return nil
	case r.Restores != 0:
		return e.checkRestored(r)
	case len(r.Readings.List) == 0: // a second receipt, which brings the payer's money
		return nil
	}
	open := e.Open[r.Meter]
	first := open.index(r.Readings.List[0].Number)
	if first < 0 { // they were credited before the admins began the series
		e.Apart++
		return nil
	}
	end := min(first+len(r.Readings.List), len(open.Readings))
	mayBeReturned := e.mayBeReturned(r)
	switch err := e.recompute(r, open.Readings[first:end], open.Gaps); {
	case err == nil:
		e.Recomputed++
	case mayBeReturned || e.lacksTerms(r, open):
		e.Apart++
	default:
		return err
	}
	if mayBeReturned { // the new units of its reading may follow in another settlement
		end--
	}
	open.Since = e.result.Number // only readings of this entry can follow a settlement
	if open.drop(end); len(open.Readings) == 0 {
		delete(e.Open, r.Meter)
	}
	return nil
}

// recompute compares a settlement with the result of its readings.
func (e *entry) recompute(r *fsm.SettlementReceipt, readings []meanprice.Reading, gaps []oracle.Gap) error {
	if !slices.EqualFunc(readings, r.Readings.List, func(a meanprice.Reading, b fsm.SettledReading) bool { return a.Number == b.Number }) {
		return fmt.Errorf("it lists other readings than those that were credited to meter %s", r.Meter)
	}
	row, _ := e.view.Oracle().Market(r.Market)
	agreement, _ := e.view.Oracle().Agreement(r.Payer, r.Provider)
	parts := meanprice.Parts(r, readings, oracle.NewTariff(r.Market, row.UnitPrice, e.series(r.Market), agreement.Lines))
	return cmp.Or(meanprice.CheckMean(r, parts), meanprice.CheckGaps(parts, gaps))
}

// mayBeReturned reports whether a settlement can be one of refunded or waiting units.
func (e *entry) mayBeReturned(r *fsm.SettlementReceipt) bool {
	meter, _ := e.before.Meter(r.Meter)
	return len(r.Readings.List) == 1 && r.Delta > 0 && (r.Delta <= meter.Refunded || e.returned[r.Meter])
}

// lacksTerms reports whether the readings of a settlement may have had other terms than the present ones.
func (e *entry) lacksTerms(r *fsm.SettlementReceipt, open *openReadings) bool {
	m := e.Markets[r.Market]
	return r.FromMeasuredAt < max(m.Series.Start, m.Merged) || open.Repriced || e.Amended[r.Payer+"/"+r.Provider] >= open.Since
}

// checkRestored compares the first receipt of restored units with the settlement that excluded them.
func (e *entry) checkRestored(r *fsm.SettlementReceipt) error {
	if r.Settlement <= e.before.LastSettlement(r.Market) {
		return nil
	}
	e.Apart++
	if original, known := e.before.Settlement(r.Market, r.Restores); known && original.UnitPrice != r.UnitPrice {
		return fmt.Errorf("it has the unit price %d, but restores units of settlement %d, which has %d", r.UnitPrice, r.Restores, original.UnitPrice)
	}
	return nil
}

// index returns the position of a reading, or -1.
func (o *openReadings) index(number uint64) int {
	if o == nil {
		return -1
	}
	return slices.IndexFunc(o.Readings, func(r meanprice.Reading) bool { return r.Number == number })
}

// drop forgets the first readings, and their gaps.
func (o *openReadings) drop(count int) {
	o.Readings = slices.Clone(o.Readings[count:])
	o.Gaps = slices.DeleteFunc(o.Gaps, func(g oracle.Gap) bool { return o.index(g.Reading) < 0 })
}
