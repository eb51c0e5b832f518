package query

import (
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// revisionsOf returns the units that disputes have restored to a settlement or refunded, as [Delivered] counts them.
func revisionsOf(s State, set *fsm.SettlementReceipt) (list []api.Revision, err error) {
	const leastLeaves = 3 // the settlement, and the opening and the end of a dispute
	leaves, err := leavesAbout(s, fsm.RefSettlement, fsm.NumberKey(set.Market, set.Settlement))
	if err != nil || len(leaves) < leastLeaves {
		return nil, err
	}
	units := func(n uint64) string { return decimalUnits(fsm.Amount{Lo: n}.Big(), set.Decimals) }
	for _, leaf := range leaves[leastLeaves-1:] {
		s.OweRows(receiptRows)
		f, err := receiptAt(s, leaf)
		if err != nil {
			return nil, err
		}
		d, is := f.Body.(*fsm.DisputeReceipt)
		if !is || d.Status != fsm.DisputeUpheld || d.Meter != set.Meter { // no rule checks the meter of a correction
			continue
		}
		number := api.Uint64(d.Dispute)
		if d.Reason != oracle.WronglyExcluded {
			net := d.Refund.Big()
			net.Sub(net, statements.RefundedFee(d).Big())
			list = append(list, api.Revision{Dispute: number, Units: units(d.Upheld), Gross: d.Refund.String(), Net: net.String()})
			continue
		}
		r, err := restoredBy(s, d, leaf)
		if err != nil {
			return nil, err
		}
		if r != nil {
			list = append(list, api.Revision{Dispute: number, Restored: true, Units: units(r.Delta), Gross: r.Gross.String(), Net: r.Net.String()})
		}
	}
	return list, nil
}

// restoredBy returns the settlement that the end of a dispute at a leaf has made. It can have fewer units than were
// upheld, and is nil if none fit below a ceiling or the oracles had credited them.
func restoredBy(s State, d *fsm.DisputeReceipt, leaf uint64) (*fsm.SettlementReceipt, error) {
	for next := leaf + 1; next < s.TreeSize(); next++ {
		s.OweRows(receiptRows)
		f, err := receiptAt(s, next)
		if err != nil {
			return nil, err
		}
		headed, hasHead := f.Body.(interface{ Head() fsm.ReceiptHead })
		if !hasHead || headed.Head().Entry != d.Entry || f.Shown.Kind == fsm.KindDispute {
			break
		}
		if r, is := f.Body.(*fsm.SettlementReceipt); is && r.Market == d.Market && r.Restores == d.Settlement {
			return r, nil
		}
	}
	return nil, nil
}
