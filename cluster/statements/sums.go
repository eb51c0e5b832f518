package statements

import (
	"encoding/binary"
	"math/big"
	"slices"
)

// A Reason is the kind of cause for which money moved.
type Reason byte

// The reasons. Their numbers are in the file.
const (
	Deposit      Reason = iota + 1 // money from outside the cluster
	Settlement                     // credited readings
	Refund                         // a dispute that was upheld
	Bond                           // the bond of a dispute
	Fine                           // after a dispute
	Withdrawal                     // requested, or recalled
	Disbursement                   // a payment from the treasury, or its rollback
	Debit                          // money that is gone from the bank, or never came
)

var reasonNames = [...]string{
	Deposit: "deposit", Settlement: "settlement", Refund: "refund", Bond: "bond", Fine: "fine", Withdrawal: "withdrawal", Disbursement: "disbursement",
	Debit: "debit",
}

// String returns the name of a reason in answers.
func (r Reason) String() string {
	if r == 0 || int(r) >= len(reasonNames) {
		return "unknown"
	}
	return reasonNames[r]
}

// A Balance is the money of a provider or payer.
type Balance struct {
	Total *big.Int
	Held  *big.Int // part of Total that is held until dispute windows end
}

func newBalance() Balance { return Balance{Total: new(big.Int), Held: new(big.Int)} }

// A Sum adds up the movements for one reason.
type Sum struct {
	Reason    Reason
	Movements uint64
	In, Out   *big.Int
}

// Sums has one sum for each reason, in order.
type Sums []Sum

// Add adds further sums.
func (s *Sums) Add(more Sums) {
	for _, m := range more {
		sum := s.of(m.Reason)
		sum.Movements += m.Movements
		sum.In.Add(sum.In, m.In)
		sum.Out.Add(sum.Out, m.Out)
	}
}

// move adds a movement. An amount below zero leaves the account.
func (s *Sums) move(reason Reason, amount *big.Int) {
	sum := s.of(reason)
	sum.Movements++
	if amount.Sign() < 0 {
		sum.Out.Sub(sum.Out, amount)
	} else {
		sum.In.Add(sum.In, amount)
	}
}

func (s *Sums) of(reason Reason) *Sum {
	i, found := slices.BinarySearchFunc(*s, reason, func(sum Sum, r Reason) int { return int(sum.Reason) - int(r) })
	if !found {
		*s = slices.Insert(*s, i, Sum{Reason: reason, In: new(big.Int), Out: new(big.Int)})
	}
	return &(*s)[i]
}

// DaySum is a day on which the money of an account changed.
type DaySum struct {
	Day     Day
	Closing Balance
	Sums    Sums // empty if only the held part changed
}

func (d *DaySum) encode() []byte {
	out := appendInt(appendInt(nil, d.Closing.Total), d.Closing.Held)
	for _, s := range d.Sums {
		out = append(out, byte(s.Reason))
		out = binary.AppendUvarint(out, s.Movements)
		out = appendInt(appendInt(out, s.In), s.Out)
	}
	return out
}

func decodeDay(key, value []byte) (DaySum, error) {
	d := decoderOf(value)
	out := DaySum{Day: Day(periodOf(key)), Closing: Balance{Total: d.int(), Held: d.int()}}
	for len(d.rest) > 0 && d.err == nil {
		out.Sums = append(out.Sums, Sum{Reason: Reason(d.uint()), Movements: d.uint(), In: d.int(), Out: d.int()})
	}
	return out, d.err
}

// A MeterSum is the money that a meter brought to its provider or cost its payer in one month.
type MeterSum struct {
	Meter       string
	Settlements uint64
	Units       *big.Int // register units that were settled
	Amount      *big.Int // below zero for a payer
	Refunds     *big.Int // after disputes: below zero for a provider

	// Register units that an agreement cut. Outside ones lie outside its dates. Lost ones were restored after a rebase,
	// and did not fit its ceiling. Waiting ones waited for room after the meter's last settlement of the month.
	Outside, Lost, Waiting *big.Int
}

func newMeterSum(meter string) MeterSum {
	return MeterSum{meter, 0, new(big.Int), new(big.Int), new(big.Int), new(big.Int), new(big.Int), new(big.Int)}
}

// encode writes the cut units only if there are any. So the rows under rules 1 are those of the first release.
func (m *MeterSum) encode() []byte {
	out := appendInt(appendInt(appendInt(binary.AppendUvarint(nil, m.Settlements), m.Units), m.Amount), m.Refunds)
	if m.Outside.Sign()+m.Lost.Sign()+m.Waiting.Sign() == 0 {
		return out
	}
	return appendInt(appendInt(appendInt(out, m.Outside), m.Lost), m.Waiting)
}

func decodeMeter(key, value []byte) (MeterSum, error) {
	d, out := decoderOf(value), newMeterSum(string(key[8:]))
	out.Settlements, out.Units, out.Amount, out.Refunds = d.uint(), d.int(), d.int(), d.int()
	if len(d.rest) > 0 {
		out.Outside, out.Lost, out.Waiting = d.int(), d.int(), d.int()
	}
	return out, d.err
}
