package treasury

import (
	"fmt"
	"slices"
	"testing"
)

func lostPayout(account AccountID, amount uint64, reference string) LostPayout {
	return LostPayout{ID: idOf(reference), Account: account, Amount: units(amount), Payee: "IBAN 1", Reference: reference, By: "ann,ben"}
}

// The earnings behind a lost payout are lost too. Their owner gets no money out until they have returned and are debited.
func TestOwedPayout(t *testing.T) {
	m := found(t, 0)
	sun := Provider("sun")
	m.earn(30)
	m.must(m.b.Withdraw(m.l, m.c, "sun", idOf("open"), sun, units(10), "IBAN 1"))
	m.must(m.b.RecordLostPayout(m.l, m.c, lostPayout(sun, 100, "bank 1")))
	m.checkInvariants()
	m.b = restored(t, m.b)

	_, r := m.b.Withdraw(m.l, m.c, "sun", idOf("again"), sun, units(20), "IBAN 1")
	m.refused(r, "InsufficientFunds lost_payout")
	_, r = m.b.Payout(m.c, "ann,ben", idOf("open"), "bank 2")
	m.refused(r, "InsufficientFunds lost_payout")
	_, r = m.b.RecordLostPayout(m.l, m.c, lostPayout(sun, 1, "BANK 1"))
	m.refused(r, "InvalidTransition owed")
	_, r = m.b.RecordLostPayout(m.l, m.c, lostPayout(Provider("moon"), 1, "bank 3"))
	m.refused(r, "InvalidTarget unknown_account")

	m.earn(79)
	if effects := m.b.Collect(m.l, m.c, sun); len(effects) > 0 {
		t.Errorf("100 are debited from 99: %v", effects)
	}
	m.earn(6)
	m.must(m.b.Collect(m.l, m.c, sun), nil)
	m.holds(map[AccountID]uint64{sun: 5, Leaving: 10})
	_, r = m.b.Payout(m.c, "ann,ben", idOf("open"), "bank 1")
	m.refused(r, "InvalidTransition used")
	m.must(m.b.Payout(m.c, "ann,ben", idOf("open"), "bank 2"))
	m.checkInvariants()
}

// The bank has paid an invoice whose disbursement is lost. Only the next one of that amount counts as paid.
func TestOwedPayoutOfPayee(t *testing.T) {
	m := found(t, 1_000)
	m.refused(m.b.SetPayee(m.c, "acme", "Acme GmbH, IBAN 2"), "accepted")
	m.must(m.b.RecordLostPayout(m.l, m.c, lostPayout("payee/acme", 70, "bank 1")))
	for i, c := range []struct {
		amount uint64
		want   WithdrawalState
	}{{400, Requested}, {70, Paid}, {70, Requested}} {
		body, name := pay(c.amount), fmt.Sprint(i)
		body.Destination, body.Payee = "payee/acme", "Acme GmbH, IBAN 2"
		m.decide(name, body)
		m.pass(20)
		if w, ok := m.b.Withdrawal(idOf(name)); !ok || w.State != c.want {
			t.Fatalf("payment %d is %+v, want %s", i, w, c.want)
		}
		m.checkInvariants()
	}
	m.holds(map[AccountID]uint64{Leaving: 470, Treasury: 460})
}

// One lost payout recalls a bounded number of its owner's failed withdrawals, or none.
func TestLostPayoutLimitsRecalls(t *testing.T) {
	m := found(t, 0)
	sun := Provider("sun")
	m.earn(maxRecalled + 1)
	for i := range maxRecalled + 1 {
		m.must(m.b.Withdraw(m.l, m.c, "sun", idOf(fmt.Sprint(i)), sun, units(1), "IBAN 1"))
	}
	m.b.DoubtWithdrawals(m.c, "recovery")
	for i := range maxRecalled + 1 {
		m.must(m.b.RecordPayout(m.l, m.c, "ann,ben", idOf(fmt.Sprint(i)), "none", Failed))
	}
	m.must(m.b.RecordLostPayout(m.l, m.c, lostPayout(sun, maxRecalled+1, "bank 1")))
	m.holds(map[AccountID]uint64{sun: 0, Leaving: maxRecalled + 1})
	m.refused(m.b.DropOwedPayout(sun, units(1), "bank 1"), "NotFound owed_payout")
	m.refused(m.b.DropOwedPayout(sun, units(maxRecalled+1), "bank 1"), "accepted")
	m.must(m.b.RecordLostPayout(m.l, m.c, lostPayout(sun, maxRecalled, "bank 1")))
	m.holds(map[AccountID]uint64{sun: 0, Leaving: 1})
	m.checkInvariants()
}

func TestOwedPayoutsAreLimited(t *testing.T) {
	m := found(t, 0)
	m.earn(1)
	for i := range MaxOwedPayouts {
		p := lostPayout(Provider("sun"), 2, fmt.Sprint(i))
		m.b.owed.Set(owedKey(p.Account, p.Reference), p)
	}
	_, r := m.b.RecordLostPayout(m.l, m.c, lostPayout(Provider("sun"), 2, "one more"))
	m.refused(r, "LimitExceeded owed_payouts")
	m.must(m.b.RecordLostPayout(m.l, m.c, lostPayout(Provider("sun"), 1, "covered")))
}

// Owed payouts are found by their references, between the others.
func TestReferencesIncludeOwedPayouts(t *testing.T) {
	m := found(t, 0)
	m.earn(2)
	for reference, amount := range map[string]uint64{"a 1": 9, "a 2": 1, "A 3": 9, "a 4": 1, "a 5": 9, "b": 9} {
		m.must(m.b.RecordLostPayout(m.l, m.c, lostPayout(Provider("sun"), amount, reference)))
	}
	all := []string{"a 1:", "a 2:paid", "a 3:", "a 4:paid", "a 5:"}
	for limit := 1; limit <= len(all)+1; limit++ {
		var got []string
		m.b.References("a", func(reference string, w *Withdrawal) bool {
			got = append(got, reference+":"+w.State.String())
			return len(got) < limit
		})
		if !slices.Equal(got, all[:min(limit, len(all))]) {
			t.Errorf("at most %d: %q", limit, got)
		}
	}
	var later []string
	m.b.ReferencesAfter("a 2", func(reference string, _ *Withdrawal) bool {
		later = append(later, reference)
		return true
	})
	if !slices.Equal(later, []string{"a 3", "a 4", "a 5", "b"}) {
		t.Errorf("after the second: %q", later)
	}
}

// A transfer to a payee failed, and its repetition is lost. Nobody can repeat it again.
func TestLostPayoutRepeatedAFailedOne(t *testing.T) {
	m := found(t, 1_000)
	m.refused(m.b.SetPayee(m.c, "acme", "Acme GmbH, IBAN 2"), "accepted")
	body := pay(70)
	body.Destination, body.Payee = "payee/acme", "Acme GmbH, IBAN 2"
	m.decide("a", body)
	m.pass(20)
	m.must(m.b.Payout(m.c, "ann,ben", idOf("a"), "bank 1"))
	m.b.DoubtWithdrawals(m.c, "recovery")
	m.must(m.b.RecordPayout(m.l, m.c, "ann,ben", idOf("a"), "bank 1", Failed))
	m.must(m.b.RecordLostPayout(m.l, m.c, lostPayout("payee/acme", 70, "bank 2")))
	_, r := m.b.Payout(m.c, "ann,ben", idOf("a"), "bank 3")
	m.refused(r, "InvalidTransition paid")
	m.holds(map[AccountID]uint64{Leaving: 0, Treasury: 930})
	m.checkInvariants()
}

// At the limit of owed payouts, a debit that the treasury cannot pay still replaces one.
func TestDebitAtTheLimitOfOwedPayouts(t *testing.T) {
	m := found(t, 0)
	m.b.UseRules(2)
	for i := range MaxOwedPayouts {
		m.b.putOwed(lostPayout(Provider("sun"), 2, fmt.Sprint(i)))
	}
	_, _, r := m.b.Debit(m.l, m.c, lostPayout(Treasury, 2, "one more"))
	m.refused(r, "LimitExceeded owed_payouts")
	effects, replaced, r := m.b.Debit(m.l, m.c, lostPayout(Treasury, 2, "7"))
	if r != nil || len(effects) > 0 || replaced.Account != Provider("sun") || m.b.SetAside() != units(2) {
		t.Errorf("%v, effects %v, replaced %+v, %v set aside", r, effects, replaced, m.b.SetAside())
	}
}
