package treasury

import "testing"

// A payment that was under way at a recovery may have been finalized and paid in the lost part. Nobody can pay it
// before the admins have recorded that the bank did not.
func TestPaymentUnderWayAtRecovery(t *testing.T) {
	m := found(t, 1_000)
	m.refused(m.b.SetPayee(m.c, "acme", "Acme GmbH, IBAN 2"), "accepted")
	decide := func(name string, amount uint64) {
		body := pay(amount)
		body.Destination, body.Payee = "payee/acme", "Acme GmbH, IBAN 2"
		m.decide(name, body)
	}
	decide("paid", 70)
	decide("unpaid", 20)
	m.b.DoubtWithdrawals(m.c, "recovery")
	m.b = restored(t, m.b)
	decide("later", 5)
	m.pass(20)

	for _, name := range []string{"paid", "unpaid"} {
		_, r := m.b.Payout(m.c, "ann,ben", idOf(name), "again")
		m.refused(r, "InvalidTransition unknown")
	}
	m.must(m.b.RecordPayout(m.l, m.c, "ann,ben", idOf("paid"), "bank 7", Paid))
	m.must(m.b.RecordPayout(m.l, m.c, "ann,ben", idOf("unpaid"), "none", Failed))
	m.must(m.b.Payout(m.c, "ann,ben", idOf("unpaid"), "bank 8"))
	m.must(m.b.Payout(m.c, "ann,ben", idOf("later"), "bank 9"))
	m.holds(map[AccountID]uint64{Leaving: 25, Treasury: 905})
	m.checkInvariants()
}
