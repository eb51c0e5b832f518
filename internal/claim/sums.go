package claim

import (
	"cmp"
	"math/big"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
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
	Why                  string // of a single meter: why its newest reading was rejected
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
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(Decimals-int64(decimals)), nil)
}

// Terms are the facts of a settlement that its later receipts lack.
type Terms struct {
	Name
	Meter, Reason string // Meter is empty for an unknown settlement
	Price         uint64
	Decimals      uint8
}

// Measure returns register units with their price.
func (t *Terms) Measure(units uint64) *Measure {
	m := new(Measure)
	m.Units.Mul(m.Units.SetUint64(units), Scale(t.Decimals))
	m.Value.Mul(&m.Units, new(big.Int).SetUint64(t.Price))
	return m
}

func (t *Terms) exactly(units uint64, price fsm.Amount) *Measure {
	m := t.Measure(units)
	m.Value.Mul(price.Big(), Scale(0))
	return m
}

// Waiting are the units of a meter above a ceiling, with the leaves of the notices that state them.
type Waiting struct {
	Units  uint64
	Leaves []uint64
}

// Books keep the values that [Add] changes. The first call for a key returns a zero value.
type Books interface {
	// Sums returns those of a meter, or of its market if meter is "".
	Sums(n Name, market, meter string) *Sums
	Terms(market string, settlement uint64) *Terms
	Waiting(meter string) *Waiting
	// Cite records that the proof of a claim needs a leaf.
	Cite(n Name, leaf uint64)
}

// both are the sums of a meter and those of its market.
type both [2]*Sums

func sumsOf(b Books, n Name, market, meter string) both {
	s := both{b.Sums(n, market, meter), b.Sums(n, market, "")}
	if s[0].Rows == 0 {
		s[0].Rows, s[1].Rows = 1, s[1].Rows+1
	}
	return s
}

func (s both) add(part string, m *Measure) {
	if m.Units.Sign() != 0 || m.Value.Sign() != 0 {
		s[0].Part(part).Add(m)
		s[1].Part(part).Add(m)
	}
}

func (s both) count(unreleased, disputes int64) {
	for _, one := range s {
		one.Unreleased, one.Disputes = one.Unreleased+unreleased, one.Disputes+disputes
	}
}

// decide records a verdict on a reading. why is empty unless it was rejected.
func (s both) decide(reading uint64, at int64, why string) {
	change := min(int64(len(why)), 1) - s[0].Returned
	s[0].Why = why
	for _, one := range s {
		one.Returned, one.DecidedAt, one.First = one.Returned+change, at, cmp.Or(one.First, int64(reading))
	}
}

// Return adds a reading of a claim that closed without a settlement.
func Return(b Books, n Name, r *fsm.ReadingReceipt) {
	if status := oracle.Status(r.Status); status == oracle.Rejected || status == oracle.QuorumFailed {
		if s := sumsOf(b, n, r.Market, r.Meter); r.MeasuredAt > s[0].Until {
			s.decide(r.Number, r.At, cmp.Or(r.Reason, r.Status))
		}
	}
}

// Add adds a settlement, or a later receipt about one that was added. Receipts must come in the order of their leaves.
func Add(b Books, leaf uint64, body any) {
	follow := func(market string, settlement uint64, add func(*Terms, both)) {
		if t := b.Terms(market, settlement); t.Meter != "" {
			b.Cite(t.Name, leaf)
			add(t, sumsOf(b, t.Name, market, t.Meter))
		}
	}
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		known := b.Terms(r.Market, r.Settlement).Meter != ""
		if !known {
			settle(b, r)
		}
		follow(r.Market, r.Settlement, func(t *Terms, s both) { s.fund(t, r, known) })
	case *fsm.ReleaseReceipt:
		follow(r.Market, r.Settlement, func(t *Terms, s both) {
			if s.count(-1, 0); !r.Rehearsal {
				s.add(Held, t.exactly(0, r.Net).Negative())
				s.add(Released, t.exactly(0, r.Net))
			}
		})
	case *fsm.DisputeReceipt:
		follow(r.Market, r.Settlement, func(t *Terms, s both) { s.dispute(t, r) })
	case *fsm.NoticeReceipt:
		if r.Event != fsm.NoticeCut {
			return
		}
		market, number, _ := strings.Cut(r.Fact("settlement"), "/")
		if w, units := b.Waiting(r.Fact("meter")), parse(r.Fact("waiting")); units > 0 {
			w.Units, w.Leaves = w.Units+units, append(w.Leaves, leaf)
		}
		follow(market, parse(number), func(t *Terms, s both) {
			s.add(Cut, t.Measure(parse(r.Fact("outside"))+parse(r.Fact("waiting"))+parse(r.Fact("lost"))))
		})
	}
}

// parse returns 0 for a fact that a notice lacks.
func parse(digits string) uint64 {
	n, _ := strconv.ParseUint(digits, 10, 64)
	return n
}

// settle adds the units of a settlement's first receipt.
func settle(b Books, r *fsm.SettlementReceipt) {
	t := b.Terms(r.Market, r.Settlement)
	*t = Terms{Name: Name{r.Payer, r.Provider, MonthOf(r.ToMeasuredAt)}, Meter: r.Meter, Price: r.UnitPrice, Decimals: r.Decimals}
	s := sumsOf(b, t.Name, r.Market, r.Meter)
	s.count(1, 0)
	accepted, fractions := t.exactly(r.Delta, r.Gross), t.Measure(r.Delta)
	fractions.Add(accepted.Negative())
	if r.UnitPrice == 0 { // no line of the agreement covers its time
		s.add(Cut, accepted)
	} else {
		s.add(Accepted, accepted)
	}
	s.add(Fractions, fractions)
	if r.Restores != 0 || len(r.Readings.List) == 0 { // its dispute has taken the units from the struck ones
		return
	}
	for _, reading := range r.Readings.List {
		t.Reason = cmp.Or(reading.Reason, t.Reason)
	}
	struck := t.Measure(r.ExcludedAfter)
	struck.Add(t.Measure(r.ExcludedBefore).Negative())
	s.add(Struck+t.Reason, struck)

	w := b.Waiting(r.Meter) // it credits them, or the next notice states them again
	s.add(Cut, t.Measure(w.Units).Negative())
	for _, leaf := range w.Leaves {
		b.Cite(t.Name, leaf)
	}
	*w = Waiting{}
	s.decide(r.Readings.From, r.At, "")
	s[0].Until = r.ToMeasuredAt
}

// fund adds the money of a settlement. It has a second receipt if its payer lacked money at first.
func (s both) fund(t *Terms, r *fsm.SettlementReceipt, second bool) {
	if second {
		s.add(Unfunded, t.exactly(0, r.Gross.Sub(r.Refunded)).Negative())
	}
	switch r.Status {
	case fsm.StatusReceivable:
		s.add(Unfunded, t.exactly(0, r.Gross))
	case fsm.StatusRehearsal:
		s.add(Rehearsed, t.exactly(r.Delta, r.Gross))
	default:
		s.add(Held, t.exactly(0, r.Net.Add(r.RefundedFee).Sub(r.Refunded)))
		s.add(Fee, t.exactly(0, r.Fee.Sub(r.RefundedFee)))
	}
	for _, one := range s {
		one.Release = max(one.Release, int64(r.ReleaseHeight))
	}
}

func (s both) dispute(t *Terms, r *fsm.DisputeReceipt) {
	switch r.Status {
	case fsm.DisputeAgreed:
		return
	case fsm.DisputeOpen:
		s.count(0, 1)
		s.add(Contested, t.Measure(r.Units))
		return
	}
	s.count(0, -1)
	s.add(Contested, t.Measure(r.Units).Negative())
	s[0].DecidedAt, s[1].DecidedAt = r.At, r.At
	if r.Reason == oracle.WronglyExcluded {
		s.add(Struck+t.Reason, t.Measure(r.Upheld).Negative())
		s.add(Restored, t.Measure(r.Upheld))
	} else {
		s.add(Refunded, t.exactly(r.Upheld, r.Refund))
	}
	own := "provider/" + r.Provider
	for _, l := range r.Legs {
		if l.From == own+"/held" {
			if s.add(Held, t.exactly(0, l.Amount).Negative()); l.To == own {
				s.add(Released, t.exactly(0, l.Amount))
			}
		}
	}
}
