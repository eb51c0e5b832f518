package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// consistent checks a state that was loaded from a snapshot and returns the first thing
// that no history leads to. Apply can continue from an accepted state without
// panicking.
func (s *state) consistent() error {
	if err := cmp.Or(s.oracle.CheckConsistency(), s.ledger.CheckConservation()); err != nil {
		return err
	}
	if err := s.book.CheckConsistency(s.ledger); err != nil {
		return err
	}
	if s.book.Params().EpochBlocks != s.genesis.EpochBlocks || s.book.Height() > s.clock.height {
		return fmt.Errorf("the treasury has epochs of %d blocks, at height %d of %d", s.book.Params().EpochBlocks, s.book.Height(), s.clock.height)
	}
	for _, check := range []func() error{
		s.consistentRules, s.consistentCuts, s.consistentMembers, s.consistentPeople, s.consistentDebts,
		s.consistentHeld, s.consistentDue, s.consistentDelayed, s.consistentCorrections, s.consistentLines, s.consistentSeries,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	if c := s.clock; c.now < 0 || c.now > 2*maxStatedMs || c.median < 0 || c.median > maxStatedMs || c.remainder >= uint64(s.genesis.BlockMs) {
		return fmt.Errorf("clock at %d ms with %d ms left over", c.now, c.remainder)
	}
	return nil
}

func (s *state) consistentCuts() error {
	earlier := uint64(0) // cuts of past eras, which are not kept
	if n := len(s.past); n > 0 {
		earlier = s.past[n-1].cuts
	}
	if earlier > s.cutCount || len(s.cuts) > keptCuts || uint64(len(s.cuts)) < min(s.cutCount-earlier, keptCuts) {
		return fmt.Errorf("%d cuts are kept of %d", len(s.cuts), s.cutCount)
	}
	for i, c := range s.cuts {
		if want := s.cutCount - uint64(len(s.cuts)-1-i); c.Number != want || c.Size > s.edge.Size() {
			return fmt.Errorf("cut %d of size %d stands where cut %d belongs", c.Number, c.Size, want)
		}
	}
	if s.digestAt.cut > s.cutCount || s.final.Number > s.cutCount {
		return fmt.Errorf("cut %d owes a digest and cut %d is final, of %d", s.digestAt.cut, s.final.Number, s.cutCount)
	}
	return nil
}

// consistentPeople checks that every key has an owner and every principal its accounts.
func (s *state) consistentPeople() error {
	owned := map[string]uint32{}
	for _, k := range s.keys.Scan {
		owned[k.Principal]++
		if p, known := s.principals.Get(k.Principal); !known || p.Role != k.Role {
			return fmt.Errorf("key %s is nobody's", k.ID)
		}
	}
	for _, id := range treasuryAccounts {
		if a, open := s.ledger.Account(id); !open || a.Asset != treasury.Asset {
			return fmt.Errorf("the treasury has no account %s", id)
		}
	}
	var wrong error
	s.principals.Scan(func(name string, p Principal) bool {
		if p.Keys != owned[name] {
			wrong = fmt.Errorf("principal %s had %d keys, and %d are known", name, p.Keys, owned[name])
		}
		for _, id := range accountsOf(name, p.Role) {
			if _, open := s.ledger.Account(id); !open {
				wrong = fmt.Errorf("principal %s has no account %s", name, id)
			}
		}
		return wrong == nil
	})
	return wrong
}

// consistentDebts checks that the receivables are exactly the settlements without
// money.
func (s *state) consistentDebts() error {
	waiting := map[receivable]bool{}
	for _, r := range s.receivables.Scan {
		waiting[r] = true
	}
	count := 0
	var wrong error
	s.eachSettlement(func(set oracle.Settlement) {
		key := receivable{set.Market, set.Number}
		if away, left := s.suspended.Get(suspendedKey(set.Payer, set.Market, set.Number)); left {
			count++
			_, taken := s.receivables.Get(away.place)
			if !set.Suspended || waiting[key] || taken || !strings.HasPrefix(away.place, set.Payer+"\x00") || away.reserved != set.Rest().Gross {
				wrong = fmt.Errorf("settlement %s/%d has left the queue without a reason", set.Market, set.Number)
			}
		} else if waiting[key] != (set.ReleaseHeight == 0) {
			wrong = fmt.Errorf("settlement %s/%d waits for money: %v", set.Market, set.Number, waiting[key])
		}
		delete(waiting, key)
	})
	if wrong == nil && count != s.suspended.Len() {
		wrong = errors.New("a suspended settlement does not exist")
	}
	if wrong == nil && len(waiting) > 0 {
		wrong = fmt.Errorf("%d receivables are of no settlement", len(waiting))
	}
	return wrong
}

func (s *state) eachDispute(yield func(oracle.Dispute)) {
	for m := range s.oracle.Markets {
		s.oracle.Disputes(m.ID, 0, func(d oracle.Dispute) bool { yield(d); return true })
	}
}

func (s *state) eachSettlement(yield func(oracle.Settlement)) {
	for m := range s.oracle.Markets {
		s.oracle.Settlements(m.ID, 0, func(set oracle.Settlement) bool { yield(set); return true })
	}
}

// consistentHeld checks that held accounts hold exactly the amounts that wait for
// release, so that no release can fail.
func (s *state) consistentHeld() error {
	held := map[treasury.AccountID]Amount{treasury.TreasuryHeld: {}, treasury.Bonds: {}}
	hold := func(provider string, p oracle.Part) {
		id := treasury.ProviderHeld(provider)
		held[id] = held[id].AddWrap(p.Net())
		held[treasury.TreasuryHeld] = held[treasury.TreasuryHeld].AddWrap(p.Fee)
	}
	s.eachSettlement(func(set oracle.Settlement) {
		if set.ReleaseHeight != 0 && !set.Rehearsal && !set.Released {
			hold(set.Provider, set.Rest())
		}
	})
	s.eachDispute(func(d oracle.Dispute) {
		set, _ := s.oracle.Settlement(d.Market, d.Settlement)
		if d.Reason != oracle.WronglyExcluded && set.ReleaseHeight != 0 && !set.Rehearsal {
			hold(d.Provider, d.Part)
		}
		held[treasury.Bonds] = held[treasury.Bonds].AddWrap(d.Bond)
	})
	s.book.EachHeld(func(account treasury.AccountID, amount Amount) { held[account] = held[account].AddWrap(amount) })
	var wrong error
	s.ledger.Accounts("", func(a treasury.Account) bool {
		if balance, _ := a.Balance(); isHeld(a.ID) && balance != held[a.ID] {
			wrong = fmt.Errorf("account %s holds %v, and %v wait to be released", a.ID, balance, held[a.ID])
		}
		delete(held, a.ID)
		return wrong == nil
	})
	if wrong == nil && len(held) > 0 {
		wrong = fmt.Errorf("%d held accounts do not exist", len(held))
	}
	return wrong
}

// consistentDue checks that everything that waits for a height has an item in the queue. A
// release without an item would keep money held for ever. Items that nothing waits for are an
// error, except those of readings that were settled before their time.
func (s *state) consistentDue() error {
	expiries, err := s.openExpiries()
	if err != nil {
		return err
	}
	released, settled, ending := map[receivable]bool{}, map[string]bool{}, map[receivable]bool{}
	for key, item := range s.due.Scan {
		at, height := receivable{item.id, item.number}, dueHeight(key)
		switch item.kind {
		case dueExpire:
			expiries--
		case dueRelease:
			if set, known := s.oracle.Settlement(item.id, item.number); !known || set.Released || set.ReleaseHeight != height || released[at] {
				return fmt.Errorf("settlement %s/%d is not to be released at height %d, or twice", item.id, item.number, height)
			}
			released[at] = true
		case dueSettle:
			m, known := s.oracle.Meter(item.id)
			if !known {
				return fmt.Errorf("readings of meter %s are to be settled, which does not exist", item.id)
			}
			settled[item.id] = settled[item.id] || m.Span.Settles == height
		case dueDispute:
			if d, open := s.oracle.Dispute(item.id, item.number); open && d.Ends != height {
				return fmt.Errorf("dispute %s/%d does not end at height %d", item.id, item.number, height)
			}
			ending[at] = true
		case dueForget:
			if k, known := s.keys.Get(item.id); !known || k.Until > height {
				return fmt.Errorf("key %x is to be forgotten and does not end", item.id)
			}
		}
	}
	if expiries != 0 {
		return fmt.Errorf("%d readings expire that are not open", -expiries)
	}
	s.eachDispute(func(d oracle.Dispute) {
		if !ending[receivable{d.Market, d.Number}] {
			err = fmt.Errorf("dispute %s/%d never ends", d.Market, d.Number)
		}
	})
	return cmp.Or(err, s.allScheduled(settled, released))
}

// allScheduled checks that all credited readings will be settled, and all held settlements
// released.
func (s *state) allScheduled(settled map[string]bool, released map[receivable]bool) (err error) {
	s.oracle.Meters("", func(m oracle.Meter) bool {
		if m.Span.Readings > 0 && !settled[m.ID] {
			err = fmt.Errorf("the readings of meter %s are credited and never settled", m.ID)
		}
		return err == nil
	})
	s.eachSettlement(func(set oracle.Settlement) {
		if err == nil && set.ReleaseHeight != 0 && !set.Released && !released[receivable{set.Market, set.Number}] {
			err = fmt.Errorf("settlement %s/%d is held and never released", set.Market, set.Number)
		}
	})
	return err
}

// openExpiries counts the open readings whose expiry is in the queue. The only open
// readings without one are accepted readings that wait for an earlier reading and have
// passed their own expiry.
func (s *state) openExpiries() (n int, err error) {
	s.oracle.Markets(func(m oracle.Market) bool {
		s.oracle.LiveReadings(m.ID, 0, func(r oracle.Reading) bool {
			if _, waits := s.due.Get(expiryKey(r.ExpiresHeight, r.Market, r.Number)); waits {
				n++
			} else if r.State == oracle.ReadingPending || r.ExpiresHeight > s.clock.height {
				err = fmt.Errorf("reading %s/%d is open and never expires", r.Market, r.Number)
			}
			return err == nil
		})
		return err == nil
	})
	return n, err
}
