package fsm

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// MaxReceivables bounds the receivables of all payers together. A receivable is a
// settlement that its payer could not pay yet; a payer's receivables are paid oldest first
// and never in part. At the limit, new readings are refused if the meter's payer owes
// any. Readings that were accepted before are still settled.
const MaxReceivables = 1 << 18

// checkDebt refuses a reading if MaxReceivables is reached and the meter's payer owes
// settlements.
func (s *state) checkDebt(provider, meter string) *Refusal {
	if s.receivables.Len()+s.suspended.Len() < MaxReceivables {
		return nil
	}
	m, known := s.oracle.Meter(meter)
	// Package oracle refuses the reading if the meter is unknown or another provider's.
	if !known || m.Provider != provider || !s.hasReceivables(m.Payer) {
		return nil
	}
	return refuse(LimitExceeded, Field{"limit", "receivables"}, number("max", MaxReceivables), Field{"payer", m.Payer})
}

// checkOwed refuses a withdrawal that would leave a payer without the money for readings that
// are credited and not settled yet, or a provider without the money for its fines.
// A payer must first pay all settlements that it owes.
func (s *state) checkOwed(account treasury.AccountID, amount Amount) *Refusal {
	role, owner, _ := strings.Cut(string(account), "/")
	owed, reason := s.oracle.Owed(owner), "open_readings"
	if role == genesis.RoleProvider {
		lost, _ := s.losses.Get(owner)
		owed, reason = lost.Owed, "fines"
	} else if s.hasReceivables(owner) {
		return refuse(InsufficientFunds, Field{"account", string(account)}, Field{"reason", "receivables"})
	}
	if owed.IsZero() {
		return nil
	}
	balance := s.balance(account)
	if balance.Cmp(amount) < 0 || balance.Sub(amount).Cmp(owed) >= 0 {
		return nil // the treasury refuses an amount above the balance
	}
	return refuse(InsufficientFunds, Field{"account", string(account)}, Field{"reason", reason},
		Field{"balance", balance.String()}, Field{"owed", owed.String()})
}

// hasReceivables reports whether a payer owes settlements, including those that wait for the end
// of a dispute.
func (s *state) hasReceivables(payer string) bool { return s.hasQueue(payer) || s.hasSuspended(payer) }

// hasQueue reports whether settlements are in the payer's queue.
func (s *state) hasQueue(payer string) bool {
	if s.receivables.Len() == 0 {
		return false
	}
	_, _, ok := s.firstReceivable(payer)
	return ok
}

func (s *state) firstReceivable(payer string) (string, receivable, bool) {
	prefix := payer + "\x00"
	key, r, _ := s.receivables.Ceiling(prefix)
	return key, r, strings.HasPrefix(key, prefix)
}

// queueReceivable adds a settlement to the end of the payer's queue.
func (s *state) queueReceivable(set oracle.Settlement) {
	s.waiting++
	key := set.Payer + "\x00" + ordered(s.waiting, "")
	s.receivables.Set(key, receivable{set.Market, set.Number})
}

// resumePayer schedules the payment of receivables after a payer's account received
// money.
func (s *state) resumePayer(id treasury.AccountID) {
	payer, ok := strings.CutPrefix(string(id), string(treasury.Payer("")))
	if ok && s.hasQueue(payer) {
		s.schedule(s.clock.height, dueItem{kind: dueFund, id: payer})
	}
}

// payReceivable pays the oldest receivable of a payer if there is enough money for all
// of it, and schedules the next one.
func (a *apply) payReceivable(payer string) {
	key, r, ok := a.s.firstReceivable(payer)
	if !ok {
		return
	}
	set, known := a.s.oracle.Settlement(r.market, r.settlement)
	if !known {
		panic("fsm: a receivable of no settlement")
	}
	switch {
	case set.Suspended:
		a.s.receivables.Delete(key)
		a.s.suspend(suspendedKey(payer, r.market, r.settlement), suspension{key, set.Rest().Gross})
	case !a.s.canPay(set):
		return
	default:
		a.s.receivables.Delete(key)
		a.holdSettlement(set, citation{}) // the first receipt lists the readings
	}
	if a.s.hasQueue(payer) {
		a.s.schedule(a.s.clock.height, dueItem{kind: dueFund, id: payer})
	}
}
