// Package priceaudit is the part of an audit that concerns price series. A replay shows that the nodes ran the rules.
// This package shows that the notices and the signed commands explain each mean price, without the spans of the rules.
//
//   - The notices prices of a market join without holes, and give the series of the state.
//   - Each has the steps of the admins' command, or of the last vote of each oracle that it names.
//   - The unit price of a settlement follows from its readings, these steps and the lines of its agreement.
//   - A reading has a notice gap if and only if it gets less than the mean of its prices, and has units.
//
// Readings and notices do not determine the price of some settlements, which are counted apart:
//
//   - Restored units. They must have the price of the settlement that excluded them.
//   - Refunded and waiting units, which keep an earlier price. The meter must have had as many.
//   - Those that begin before the series, or in its oldest steps after these were merged.
//   - Those whose agreement or steps changed between the crediting of a reading and the settlement.
//
// The book keeps 24 bytes for each credited reading until its settlement. That is less than the state needs for it.
package priceaudit

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/meanprice"
	"github.com/tallyvault/tallyvault/oracle"
)

// A Book follows all entries of a journal. Its zero value is that of a journal without a series. Package gob can save it.
type Book struct {
	Markets map[string]*market
	Open    map[string]*openReadings // by meter
	Amended map[string]uint64        // the entry of the last amendment, by PAYER/PROVIDER

	// Recomputed counts the settlements whose price followed exactly, and Apart the others in a series.
	Recomputed, Apart uint64

	before *oracle.State // after the last entry
}

// A market has what the notices and the commands state about a series.
type market struct {
	Series oracle.Series
	Votes  map[string]oracle.Prices // by oracle
	Merged int64                    // the steps up to this time may have been merged
}

// openReadings are the credited readings of a meter that no settlement has listed yet.
type openReadings struct {
	Market   string
	Since    uint64 // the entry that credited the first
	Repriced bool   // the admins have replaced steps of their time
	Readings []meanprice.Reading
	Gaps     []oracle.Gap
}

// IsEmpty reports whether no series has begun.
func (b *Book) IsEmpty() bool { return len(b.Markets) == 0 }

// Continue gives a book that was saved the state after its last entry.
func (b *Book) Continue(v *fsm.View) { b.before = v.Oracle() }

// Record checks an entry that the machine has just applied. It is nil for a refused entry or a new era. After an error,
// leaf is the one that disagrees, and the book must not be used further.
func (b *Book) Record(m *fsm.Machine, applied *fsm.Entry, result *fsm.Result) (leaf uint64, err error) {
	notices := priceNotices(result)
	if b.IsEmpty() && !slices.ContainsFunc(result.Outcomes, setsPrices) && len(notices) == 0 {
		return 0, nil
	}
	v := m.View()
	if b.Markets == nil {
		b.Markets = map[string]*market{}
		b.Continue(v)
	}
	if b.Open == nil {
		b.Open = map[string]*openReadings{}
	}
	if b.Amended == nil {
		b.Amended = map[string]uint64{}
	}
	e := entry{Book: b, result: result, view: v, notices: notices, returned: map[string]bool{}}
	for _, step := range []func() error{func() error { return e.followSeries(applied) }, e.addReadings, e.checkSettlements} {
		if err := step(); err != nil {
			return e.leaf, err
		}
	}
	b.Continue(v)
	return 0, nil
}

func setsPrices(o fsm.Outcome) bool { return o.Type == fsm.TypeSetPrices && o.Refusal == nil }

// An entry is one call of [Book.Record].
type entry struct {
	*Book
	result   *fsm.Result
	view     *fsm.View       // after the entry
	leaf     uint64          // that is being checked
	notices  []fsm.Receipt   // the notices prices that no command has explained yet
	replaced []oracle.Prices // the steps that the admins have set
	returned map[string]bool // meters that may have got units back in this entry
}

// addReadings keeps the readings that the entry has credited in a series, with their gaps. It notes what else has
// changed, since the order of readings and receipts within an entry is not known.
func (e *entry) addReadings() error {
	for _, r := range e.result.Credited {
		if !e.series(r.Market).Governs(r.MeasuredAt) {
			continue
		}
		if e.Open[r.Meter] == nil {
			e.Open[r.Meter] = &openReadings{Market: r.Market, Since: e.result.Number}
		}
		open := e.Open[r.Meter]
		open.Readings = append(open.Readings, meanprice.Reading{Number: r.Number, Register: r.Register, MeasuredAt: r.MeasuredAt})
	}
	for _, p := range e.replaced {
		for _, open := range e.Open {
			open.Repriced = open.Repriced || (open.Market == p.Market && open.Readings[len(open.Readings)-1].MeasuredAt > p.From)
		}
	}
	for _, r := range e.result.Receipts {
		e.leaf = r.Leaf
		switch b := r.Body.(type) {
		case *fsm.ThresholdReceipt:
			if b.Command == fsm.TypeSetAgreement.String() {
				e.Amended[b.Fact("agreement")] = e.result.Number
			}
		case *fsm.NoticeReceipt:
			if b.Event == fsm.NoticeGap {
				if err := e.addGap(b); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (e *entry) addGap(notice *fsm.NoticeReceipt) error {
	gap, ok := notice.Gap()
	open := e.Open[gap.Meter]
	if !ok || open.index(gap.Reading) < 0 {
		return fmt.Errorf("the notice gap is malformed, or meter %s has no credited reading %d", gap.Meter, gap.Reading)
	}
	open.Gaps = append(open.Gaps, gap)
	return nil
}

func (b *Book) series(id string) oracle.Series {
	if m := b.Markets[id]; m != nil {
		return m.Series
	}
	return oracle.Series{}
}
