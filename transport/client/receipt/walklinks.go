package receipt

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// follow checks that the parts of a walk belong together, from the money to the votes.
func (l *links) follow() (Walked, error) {
	if len(l.settlements) == 0 {
		return Walked{}, errors.New("the walk has no settlement")
	}
	for i := range l.settlements {
		s := &l.settlements[i]
		key := fsm.NumberKey(s.Market, s.Settlement)
		s.Disputes, s.Notices = l.disputes[key], l.notices[key]
		delete(l.notices, key)
		delete(l.disputes, key)
	}
	for i := range l.settlements {
		s := &l.settlements[i]
		if err := l.followSettlement(s); err != nil {
			return Walked{}, fmt.Errorf("settlement %s: %w", fsm.NumberKey(s.Market, s.Settlement), err)
		}
	}
	if len(l.releases)+len(l.disputes) > 0 {
		return Walked{}, errors.New("the walk has a release or a dispute without its settlement")
	}
	if len(l.notices) > 0 {
		return Walked{}, errors.New("the walk has a notice that is about none of its settlements")
	}
	if err := l.pricing.explain(l.settlements); err != nil {
		return Walked{}, err
	}
	out := Walked{Settlements: l.settlements, Withdrawal: l.newest}
	if l.newest == nil {
		return out, nil
	}
	for i := range l.settlements {
		s := &l.settlements[i]
		if err := l.checkPaid(s); err != nil && !l.isOriginal(s) {
			return Walked{}, fmt.Errorf("settlement %s: %w", fsm.NumberKey(s.Market, s.Settlement), err)
		}
		out.Covered, out.Bonds = out.Covered.Add(s.Paid), out.Bonds.Add(s.bondsBefore(l.requested.Leaf, l.newest.Account))
	}
	return out, nil
}

// checkPaid checks that a settlement paid the account of the withdrawal before the request.
func (l *links) checkPaid(s *WalkedSettlement) error {
	switch {
	case l.requested.Body == nil:
		return errors.New("the walk has no receipt of the withdrawal's request, so its release may be newer")
	case s.Release == nil:
		return errors.New("the walk has no receipt of its release, so it has not paid for the withdrawal")
	case "provider/"+s.Provider != l.newest.Account:
		return fmt.Errorf("it paid provider %s, but the withdrawal is from %s", s.Provider, l.newest.Account)
	case s.Released.Leaf > l.requested.Leaf:
		return errors.New("it was released after the withdrawal was requested")
	}
	s.Paid = s.paidBefore(l.requested.Leaf)
	return nil
}

func (l *links) followSettlement(s *WalkedSettlement) error {
	if err := s.CheckSums(); err != nil {
		return err
	}
	key := fsm.NumberKey(s.Market, s.Settlement)
	if p, released := l.releases[key]; released {
		s.Released, s.Release = p, p.Body.(*fsm.ReleaseReceipt)
		delete(l.releases, key)
		if err := s.checkRelease(); err != nil {
			return err
		}
	}
	if s.Restores != 0 {
		return l.followRestored(s)
	}
	if len(s.Readings.List) == 0 {
		return errors.New("this receipt has no list of readings; the settlement's first one has it")
	}
	before, register := s.FromMeasuredAt, uint64(0)
	for _, cited := range s.Readings.List {
		r, err := l.reading(s, cited)
		if err == nil && r.MeasuredAt <= before {
			err = fmt.Errorf("it was measured at %s, not after %s", moment(r.MeasuredAt), moment(before))
		}
		if err != nil {
			return fmt.Errorf("reading %d: %w", cited.Number, err)
		}
		before, register = r.MeasuredAt, r.Register
		s.Evidence = append(s.Evidence, r)
	}
	// A settlement ends below the register of its reading if it credits refunded units again, or if an agreement
	// has cut it.
	if before != s.ToMeasuredAt || register < s.ToRegister {
		return fmt.Errorf("it counts up to register %d at %s, but its last reading is %d at %s", s.ToRegister, moment(s.ToMeasuredAt), register, moment(before))
	}
	return nil
}

// reading finds a reading by its identity, and counts the votes for it.
func (l *links) reading(s *WalkedSettlement, cited fsm.SettledReading) (WalkedReading, error) {
	sent, ok := l.readings[cited.Identity]
	if !ok {
		return WalkedReading{}, fmt.Errorf("the walk has no command or text with its identity %s", cited.Identity)
	}
	if sent.Meter != s.Meter || sent.market != "" && sent.market != s.Market {
		return WalkedReading{}, fmt.Errorf("its provider signed it for meter %s, but the settlement is for %s", sent.Meter, s.Meter)
	}
	r := WalkedReading{Register: sent.Register, MeasuredAt: sent.MeasuredAt, Signer: sent.signer}
	if len(s.Weights) != len(s.Oracles) || cited.Accepted>>len(s.Oracles) != 0 {
		return r, errors.New("the receipt does not name all oracles that accepted it, with their weights")
	}
	for i, oracle := range s.Oracles {
		if cited.Accepted&(1<<i) != 0 {
			r.AcceptedBy, r.Weight = append(r.AcceptedBy, oracle), r.Weight+s.Weights[i]
		}
	}
	if r.Weight < s.Required || r.Weight == 0 {
		return r, fmt.Errorf("the weight %d of %s accepted it, but %d was required", r.Weight, strings.Join(r.AcceptedBy, ", "), s.Required)
	}
	return r, nil
}

func moment(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.999 UTC") }
