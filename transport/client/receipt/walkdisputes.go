package receipt

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// checkRelease compares the release with the settlement. It pays less if a part was refunded before,
// or was still disputed. The provider can get that part at the end of the dispute.
func (s *WalkedSettlement) checkRelease() error {
	disputed := new(big.Int)
	for _, p := range s.Disputes {
		if b := p.Body.(*fsm.DisputeReceipt); b.Status == fsm.DisputeOpen && b.Reason != oracle.WronglyExcluded && p.Leaf < s.Released.Leaf {
			disputed.Add(disputed, b.Gross.Big())
		}
	}
	r := s.Release
	less := new(big.Int).Sub(s.Gross.Big(), r.Net.Big())
	less.Sub(less, r.Fee.Big())
	if r.Provider != s.Provider || r.Asset != s.Asset || r.Net.Cmp(s.Net) > 0 || r.Fee.Cmp(s.Fee) > 0 || less.Cmp(disputed) > 0 || s.Released.Leaf <= s.Proven.Leaf {
		return fmt.Errorf("its release pays %v and a fee of %v to %s, the settlement %v and %v to %s, of which %v were disputed",
			r.Net, r.Fee, r.Provider, s.Net, s.Fee, s.Provider, disputed)
	}
	if s.received(math.MaxUint64).Cmp(s.Net.Big()) > 0 {
		return errors.New("its release and the ends of its disputes pay more than its net amount")
	}
	return nil
}

// received adds up what the provider got of the settlement before a leaf.
func (s *WalkedSettlement) received(before uint64) *big.Int {
	sum := s.Release.Net.Big()
	for _, p := range s.Disputes {
		if b := p.Body.(*fsm.DisputeReceipt); p.Leaf < before {
			sum.Add(sum, PaidByDispute(b).Big())
		}
	}
	return sum
}

// paidBefore is received as an amount, which checkRelease has bounded.
func (s *WalkedSettlement) paidBefore(leaf uint64) fsm.Amount {
	return uint128.FromBig(s.received(leaf))
}

// bondsBefore adds up the bonds that the disputes of the settlement gave to an account before a leaf.
func (s *WalkedSettlement) bondsBefore(leaf uint64, account string) (sum fsm.Amount) {
	counted := map[uint64]bool{}
	for _, p := range s.Disputes {
		for _, l := range p.Body.(*fsm.DisputeReceipt).Legs {
			if p.Leaf < leaf && !counted[p.Leaf] && l.From == string(treasury.Bonds) && l.To == account {
				sum, counted[p.Leaf] = sum.Add(l.Amount), true
			}
		}
	}
	return sum
}

// PaidByDispute returns the held earnings that the provider got at the end of a dispute, because the
// rest of the settlement was released before.
func PaidByDispute(b *fsm.DisputeReceipt) fsm.Amount {
	own := "provider/" + b.Provider
	for _, l := range b.Legs {
		if l.From == own+"/held" && l.To == own {
			return l.Amount
		}
	}
	return fsm.Amount{}
}

// isOriginal reports whether the walk has the settlement for its readings, since another one pays for
// units that were excluded from it.
func (l *links) isOriginal(s *WalkedSettlement) bool {
	return slices.ContainsFunc(l.settlements, func(o WalkedSettlement) bool { return o.Market == s.Market && o.Restores == s.Settlement })
}

// followRestored checks a settlement for units that oracles had excluded from another one. That one
// has the readings, and one of its disputes restored the units.
func (l *links) followRestored(s *WalkedSettlement) error {
	i, known := l.places[fsm.NumberKey(s.Market, s.Restores)]
	if !known {
		return fmt.Errorf("it restores units of settlement %d, which the walk does not have", s.Restores)
	}
	original := &l.settlements[i]
	if original.Meter != s.Meter || original.Provider != s.Provider || original.UnitPrice != s.UnitPrice || original.Readings.Root != s.Readings.Root ||
		s.Delta > original.ExcludedAfter-min(original.ExcludedAfter, original.ExcludedBefore) {
		return fmt.Errorf("settlement %d has other terms, or excludes fewer than %d units", s.Restores, s.Delta)
	}
	if !slices.ContainsFunc(original.Disputes, func(p Proven) bool {
		b := p.Body.(*fsm.DisputeReceipt)
		return b.Status == fsm.DisputeUpheld && b.Reason == oracle.WronglyExcluded && b.Upheld >= s.Delta && p.Leaf < s.Proven.Leaf
	}) {
		return fmt.Errorf("the walk has no dispute of settlement %d that restored %d units", s.Restores, s.Delta)
	}
	return nil
}
