package statements

import (
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
)

// An EpochSum adds up the settlements of a market in one epoch.
type EpochSum struct {
	Epoch uint64
	Settled
}

// NewEpochSum returns the sum of an epoch in which nothing was settled.
func NewEpochSum(epoch uint64) EpochSum { return EpochSum{Epoch: epoch, Settled: NewSettled()} }

// addToEpoch adds a receipt to the epoch of its market, and to the hours of its measurements.
func (w *Writer) addToEpoch(body any) error {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		if len(r.Readings.List) == 0 { // not the first receipt of the settlement
			return nil
		}
		s, err := w.service(r.Meter)
		if err != nil {
			return err
		}
		terms, err := w.meter(r.Meter)
		if err != nil {
			return err
		}
		sum := settledBy(r, terms)
		if r.ToMeasuredAt == s.now.Newest { // the reading has credited waiting units before, and its time counts once
			sum.Intervals, sum.Possible, sum.Priced, sum.Credited = nil, nil, nil, nil
		}
		return w.changeEpoch(r.Market, r.ReceiptHead, r.FromMeasuredAt, r.ToMeasuredAt, sum)
	case *fsm.ReadingReceipt:
		if isRejected(r) {
			return w.changeEpoch(r.Market, r.ReceiptHead, r.MeasuredAt, r.MeasuredAt, Settled{Rejected: big.NewInt(million)})
		}
	case *fsm.DisputeReceipt:
		if r.Status == fsm.DisputeUpheld {
			return w.changeEpoch(r.Market, r.ReceiptHead, r.At, r.At, refundedBy(r))
		}
	}
	return nil
}

// changeEpoch adds to the sums of a market in the epoch of a receipt, and in the hours between two times.
func (w *Writer) changeEpoch(market string, at fsm.ReceiptHead, from, to int64, sum Settled) error {
	a, err := w.account(marketAccount(market))
	if err != nil {
		return err
	}
	e, err := kept(w, bucketEpochs, rowKey(a.id, uint32(at.Height/w.facts.EpochBlocks)), NewSettled, decodeSettled)
	if err != nil {
		return err
	}
	e.Add(sum)
	if to < max(at.At-hoursFor, w.facts.Since) {
		return nil
	}
	return w.changeHours(market, from, to, at.Height/w.facts.EpochBlocks, sum)
}

// Epochs returns the sums of a market for the epochs from first to last, also of those in which nothing was
// settled.
func (r *Reader) Epochs(market string, first, last uint64) ([]EpochSum, error) {
	out := make([]EpochSum, 0, last-first+1)
	for epoch := first; epoch <= last; epoch++ {
		out = append(out, NewEpochSum(epoch))
	}
	return out, r.periods(bucketEpochs, marketAccount(market), uint32(first), uint32(last), func(key, value []byte) error {
		sum, err := decodeSettled(key, value)
		if err == nil {
			out[uint64(periodOf(key))-first].Settled = sum
		}
		return err
	})
}

// periods calls use for the rows of an account from the first to the last epoch, day or hour.
func (r *Reader) periods(in bucket, account string, first, last uint32, use func(key, value []byte) error) error {
	id, err := r.account(account)
	if err != nil || id == 0 {
		return err
	}
	return r.scanUntil(in, id, rowKey(id, first), Day(last), func(key, value []byte) (bool, error) {
		return true, use(key, value)
	})
}
