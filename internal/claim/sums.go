package claim

import (
	"cmp"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
)

// Decimals is the precision of a [Measure]. No meter has more.
const Decimals = 9

// Measure is a quantity in 10^-Decimals of a market's unit, with its price in 10^-Decimals minor units.
type Measure struct{ Units, Value big.Int }

// The parts of [Sums] that have units. The package comment shows how they add up.
const (
	Open       = "open"      // it waits for the verdict; only nodes add this part
	OpenStated = "stated"    // by the company, for the open readings; only nodes add this part
	Struck     = "struck "   // followed by the reason
	Cut        = "cut"       // outside the dates of the agreement, or above its ceiling
	Forfeited  = "forfeited" // above the ceiling, until a false reading or a rebase ended their waiting
	Added      = "added"     // cut in an earlier month, and accepted or struck in this one
	Accepted   = "accepted"
	Contested  = "contested" // in open disputes
	Restored   = "restored"  // struck out, until a contest was upheld
	Refunded   = "refunded"  // accepted, until a dispute was upheld
	Corrected  = "corrected" // accepted, until a correction was opened
	Rehearsed  = "rehearsed" // accepted without money; refunds lower only its value
)

// The parts of [Sums] that have only a value.
const (
	Repriced  = "repriced"  // the loss of added units to the lowest price
	Fractions = "fractions" // of a minor unit, which each meter carries to its next settlement
	Fee       = "fee"       // of funded settlements, after refunds
	Unfunded  = "unfunded"  // with the fee, and after refunds
	Held      = "held"
	Released  = "released"
)

// Sums are the figures of one meter in a claim, or of all its meters in one market.
type Sums struct {
	Parts map[string]*Measure

	Rows, Returned       int64  // meters, and those among them whose newest reading was rejected
	Unreleased, Disputes int64  // settlements in their dispute window or before it, and open disputes
	First                int64  // number of the first reading that closed
	Until                int64  // last settled measurement, unix ms
	DecidedAt            int64  // last verdict or end of a dispute, unix ms
	Release              int64  // height at which the last dispute window ends
	Withdrawn            int64  // of a single meter: its readings that were superseded or rejected, or have expired
	Why                  string // why a meter's newest reading was rejected; of a market, the last such reason
}

// Part returns a part, which is zero at first.
func (s *Sums) Part(name string) *Measure {
	if s.Parts == nil {
		s.Parts = map[string]*Measure{}
	}
	if s.Parts[name] == nil {
		s.Parts[name] = new(Measure)
	}
	return s.Parts[name]
}

// Owed returns the accepted units that were neither refunded nor corrected.
func (s *Sums) Owed() *Measure {
	owed := s.Part(Refunded).Negative()
	owed.Add(s.Part(Corrected).Negative())
	owed.Add(s.Part(Accepted))
	return owed
}

// Add adds another measure.
func (m *Measure) Add(more *Measure) {
	m.Units.Add(&m.Units, &more.Units)
	m.Value.Add(&m.Value, &more.Value)
}

// Negative returns the measure with the other sign.
func (m *Measure) Negative() *Measure {
	out := new(Measure)
	out.Units.Neg(&m.Units)
	out.Value.Neg(&m.Value)
	return out
}

// Scale returns the number of a Measure's steps in one register unit.
func Scale(decimals uint8) *big.Int {
	steps := int64(1)
	for range Decimals - int(decimals) {
		steps *= 10
	}
	return big.NewInt(steps)
}

// Terms are the facts of a settlement that its later receipts lack.
type Terms struct {
	Name
	Meter, Reason string // Meter is empty for an unknown settlement
	Price         uint64
	Decimals      uint8

	Leaf    uint64 // of its first receipt
	Contest uint64 // leaf of its last upheld contest, or 0

	// These three are as in [Rest].
	Carried, Units uint64
	Gross          fsm.Amount
}

// Measure returns register units with their price.
func (t *Terms) Measure(units uint64) *Measure { return measure(units, t.Price, t.Decimals) }

func measure(units, price uint64, decimals uint8) *Measure {
	m := new(Measure)
	m.Units.Mul(m.Units.SetUint64(units), Scale(decimals))
	m.Value.Mul(&m.Units, new(big.Int).SetUint64(price))
	return m
}

// exactly returns register units with the price that a receipt states for them.
func (t *Terms) exactly(units uint64, price fsm.Amount) *Measure {
	m := valueOf(price)
	m.Units.Mul(m.Units.SetUint64(units), Scale(t.Decimals))
	return m
}

// valueOf returns a measure without units.
func valueOf(amount fsm.Amount) *Measure {
	m := new(Measure)
	m.Value.Mul(amount.Big(), Scale(0))
	return m
}

// both are the sums of a meter and those of its market.
type both [2]*Sums

func sumsOf(b Books, n Name, market, meter string) both {
	s := both{b.Sums(n, market, meter), b.Sums(n, market, "")}
	if s[0].Rows == 0 {
		s[0].Rows = 1
		s[1].Rows++
	}
	return s
}

func (s both) add(part string, m *Measure) {
	if m.Units.Sign() != 0 || m.Value.Sign() != 0 {
		s[0].Part(part).Add(m)
		s[1].Part(part).Add(m)
	}
}

func (s both) subtract(part string, m *Measure) { s.add(part, m.Negative()) }

func (s both) move(from, to string, m *Measure) {
	s.subtract(from, m)
	s.add(to, m)
}

func (s both) count(unreleased, disputes int64) {
	for _, one := range s {
		one.Unreleased += unreleased
		one.Disputes += disputes
	}
}

// decide records a verdict on a reading. why is empty unless it was rejected.
func (s both) decide(reading uint64, at int64, why string) {
	change := min(int64(len(why)), 1) - s[0].Returned
	s[0].Why = why
	if why != "" {
		s[1].Why = why
	}
	for _, one := range s {
		one.Returned += change
		one.DecidedAt = at
		one.First = cmp.Or(one.First, int64(reading))
	}
}
