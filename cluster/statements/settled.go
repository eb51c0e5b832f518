package statements

import (
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
)

const million = 1_000_000

// Settled adds up settlements, less the refunds of disputes. It counts a settlement from the beginning, also if the
// payer lacks money. A rehearsal counts as if its money moved, since it shows how the market would do.
type Settled struct {
	Intervals *big.Int // of meters, in millionths: so it does not matter how many settlements cover them
	Gross     *big.Int // their price
	Net       *big.Int // the providers' part of it
	Fees      *big.Int // the treasury's part

	// Delivered is the price of the settled units, and Possible that of the most units that the same meters
	// could register in the same time, both in 10^-MarketDecimals minor units. So units of different markets
	// can be added.
	Delivered, Possible *big.Int
	// Priced adds up the unit price of each millionth of an interval. So their mean does not depend on the units.
	Priced *big.Int
	// Credited and Rejected count the decided readings, in millionths. Those that found no quorum are rejected too.
	Credited, Rejected *big.Int
}

// NewSettled returns sums of 0.
func NewSettled() (s Settled) {
	s.all()
	return s
}

// settledSums is the number of fields of [Settled].
const settledSums = 9

// all returns the sums. One that is nil becomes 0.
func (s *Settled) all() (out [settledSums]*big.Int) {
	for i, n := range [...]**big.Int{&s.Intervals, &s.Gross, &s.Net, &s.Fees, &s.Delivered, &s.Possible, &s.Priced, &s.Credited, &s.Rejected} {
		if *n == nil {
			*n = new(big.Int)
		}
		out[i] = *n
	}
	return out
}

// Add adds other sums.
func (s *Settled) Add(more Settled) {
	others := more.all()
	for i, n := range s.all() {
		n.Add(n, others[i])
	}
}

// Subtract takes sums back that were added.
func (s *Settled) Subtract(less Settled) {
	others := less.all()
	for i, n := range s.all() {
		n.Sub(n, others[i])
	}
}

func (s *Settled) encode() (out []byte) {
	for _, n := range s.all() {
		out = appendInt(out, n)
	}
	return out
}

func decodeSettled(key, value []byte) (Settled, error) {
	d := decoderOf(value)
	sum := Settled{d.int(), d.int(), d.int(), d.int(), d.int(), d.int(), d.int(), d.int(), d.int()}
	return sum, d.err
}

// settledBy returns the sums of one settlement.
func settledBy(r *fsm.SettlementReceipt, m meterTerms) Settled {
	elapsed := big.NewInt(r.ToMeasuredAt - r.FromMeasuredAt)
	intervals := new(big.Int).Mul(elapsed, big.NewInt(million))
	if m.intervalMs > 0 {
		intervals.Quo(intervals, big.NewInt(m.intervalMs))
	}
	most := new(big.Int).SetUint64(m.capacity) // in an hour
	most.Mul(most, elapsed).Quo(most, big.NewInt(hourMs))
	return Settled{
		Intervals: intervals, Gross: r.Gross.Big(), Net: r.Net.Big(), Fees: r.Fee.Big(),
		Delivered: priceOf(new(big.Int).SetUint64(r.Delta), r), Possible: priceOf(most, r),
		Priced: new(big.Int).Mul(intervals, new(big.Int).SetUint64(r.UnitPrice)), Credited: big.NewInt(int64(r.Readings.Count) * million), Rejected: new(big.Int),
	}
}

// priceOf returns the price of register units in 10^-MarketDecimals minor units.
func priceOf(units *big.Int, r *fsm.SettlementReceipt) *big.Int {
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(MarketDecimals-r.Decimals)), nil)
	return units.Mul(units, scale.Mul(scale, new(big.Int).SetUint64(r.UnitPrice)))
}

// refundedBy returns the refund and the fine of an upheld dispute, as sums below 0. The provider pays both.
func refundedBy(r *fsm.DisputeReceipt) Settled {
	out := NewSettled()
	if gross := r.Gross.Big(); gross.Sign() > 0 {
		out.Fees.Mul(r.Refund.Big(), r.Fee.Big()).Quo(out.Fees, gross)
	}
	out.Net.Sub(out.Fees, r.Refund.Big())
	out.Net.Sub(out.Net, r.Fine.Big())
	out.Fees.Neg(out.Fees)
	return out
}
