package governor

import (
	"cmp"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
)

// Million is the scale of shares.
const Million = 1_000_000

// A Sample has the figures of an epoch or a week. Shares are in parts per million, and 0 without a settlement.
type Sample struct {
	Utilization  *big.Int // the price of the delivered units, as a share of the most that the settled meters could deliver
	Margin       *big.Int // the providers' part of the price, after fees, refunds and fines
	Transactions *big.Int // settled intervals of meters
	Volume       *big.Int // their price, minor units
	Inflow       *big.Int // the treasury's fees in it, minor units
	Price        *big.Int // of a unit, in millionths of a minor unit, as the mean of all intervals; nil without one, and for several markets
	Accepted     *big.Int // the share of the decided readings that were credited; nil without one
}

// The names of the figures that are compared. The weather changes none of them.
const (
	Price    = "price"
	Margin   = "margin"
	Accepted = "accepted"
)

// The names of the figures that are only shown.
const (
	Utilization  = "utilization"
	Transactions = "transactions"
	Volume       = "volume"
	Inflow       = "inflow"
)

// SampleOf computes the figures of a sum.
func SampleOf(sum statements.Settled) Sample {
	sum.Add(statements.Settled{}) // missing sums become 0
	return Sample{
		Utilization: share(sum.Delivered, sum.Possible), Margin: share(sum.Net, sum.Gross),
		Transactions: new(big.Int).Quo(sum.Intervals, big.NewInt(Million)), Volume: new(big.Int).Set(sum.Gross), Inflow: new(big.Int).Set(sum.Fees),
		Price: meanPrice(sum), Accepted: acceptedShare(sum),
	}
}

// ratio returns a part in parts per million, or nil if the whole is not above 0.
func ratio(part, whole *big.Int) *big.Int {
	if whole.Sign() <= 0 {
		return nil
	}
	out := new(big.Int).Mul(part, big.NewInt(Million))
	return out.Quo(out, whole)
}

// share is like ratio, with 0 instead of nil.
func share(part, whole *big.Int) *big.Int { return cmp.Or(ratio(part, whole), new(big.Int)) }

func meanPrice(sum statements.Settled) *big.Int { return ratio(sum.Priced, sum.Intervals) }

func acceptedShare(sum statements.Settled) *big.Int {
	return ratio(sum.Credited, new(big.Int).Add(sum.Credited, sum.Rejected))
}

func hasReadings(sum statements.Settled) bool {
	return sum.Intervals.Sign() > 0 || sum.Rejected.Sign() > 0
}

// A Change is a figure that left the tolerance.
type Change struct {
	Figure      string
	Before, Now *big.Int // in the week or month before, and in the last one
	Ppm         int64    // relative change in parts per million; at most ±MostPpm
}

// MostPpm stands for every greater change, such as one from 0.
const MostPpm = 1_000_000_000

// shareChanges compares the margins and the shares of accepted readings.
func shareChanges(before, now statements.Settled, tolerance int64) []Change {
	return append(compare(Margin, ratio(before.Net, before.Gross), ratio(now.Net, now.Gross), tolerance),
		compare(Accepted, acceptedShare(before), acceptedShare(now), tolerance)...)
}

// compare returns the change of a figure, if it has both values and has left the tolerance.
func compare(figure string, before, now *big.Int, tolerance int64) []Change {
	if before == nil || now == nil {
		return nil
	}
	if ppm := relative(before, now); ppm > tolerance || ppm < -tolerance {
		return []Change{{Figure: figure, Before: before, Now: now, Ppm: ppm}}
	}
	return nil
}

// greatest returns the greatest of some changes, if there is one.
func greatest(changes []Change) []Change {
	if len(changes) == 0 {
		return nil
	}
	return []Change{slices.MaxFunc(changes, func(a, b Change) int { return cmp.Compare(max(a.Ppm, -a.Ppm), max(b.Ppm, -b.Ppm)) })}
}

// relative returns the change from one number to another in parts per million of the first.
func relative(before, now *big.Int) int64 {
	change := new(big.Int).Sub(now, before)
	if change.Sign() == 0 {
		return 0
	}
	if before.Sign() == 0 {
		return int64(change.Sign()) * MostPpm
	}
	change.Mul(change, big.NewInt(Million)).Quo(change, new(big.Int).Abs(before))
	if !change.IsInt64() || change.Int64() > MostPpm || change.Int64() < -MostPpm {
		return int64(change.Sign()) * MostPpm
	}
	return change.Int64()
}
