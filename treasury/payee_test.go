package treasury

import (
	"fmt"
	"testing"
)

// Payments to one destination add up, whoever proposed them and however they are
// split. One payment address cannot have several names.
func TestSplitPayments(t *testing.T) {
	m := found(t, 10_000, func(p *Params) { p.FourEyesAbove = units(150) })
	m.refused(m.b.SetPayee(m.c, "acme1", "IBAN AT61 1904 3002"), "accepted")
	for i, address := range []string{"AT61 1904 3002", "at6119043002", "iban: AT61-1904-3002"} {
		m.refused(m.b.SetPayee(m.c, fmt.Sprint("acme", i+2), address), "InvalidTarget address_of_payee")
	}
	m.decide("x", outside(100, "acme2", "AT61 1904 3002"))

	m.decide("first", outside(100, "acme1", "AT61 1904 3002"))
	m.proposer = "ben"
	m.decide("second", outside(100, "acme1", "AT61 1904 3002"))
	m.pass(10)
	m.is("first", Executed)
	m.is("second", Timelocked)
	if f := m.get("x").Failure; f.Detail != DetailNoPayee {
		t.Errorf("a payment to a name without an address: %+v", f)
	}
	second := m.get("second")
	if f := second.Failure; f.Detail != DetailFourEyes || f.Next != 20 || m.b.Waits(second).For != WaitConfirmation {
		t.Errorf("%+v", f)
	}
	_, r := m.b.Execute(m.l, m.c, "ben", second.ID)
	m.refused(r, "Unauthorized proposer")
	m.must(m.b.Execute(m.l, m.c, "ann", second.ID))
	m.is("second", Timelocked)
	m.must(m.b.Execute(m.l, m.c, "cat", second.ID))
	m.is("second", Executed)
	m.checkInvariants()

	// Without confirmations, the next epoch begins a new sum.
	m.decide("third", outside(100, "acme1", "AT61 1904 3002"))
	m.decide("fourth", outside(100, "acme1", "AT61 1904 3002"))
	m.pass(19)
	m.is("third", Executed)
	m.is("fourth", Timelocked)
	m.pass(1)
	m.is("fourth", Executed)
	m.checkInvariants()
}

// A bank account belongs to one payee, even if another name is beside its IBAN. Otherwise limits, confirmations
// and the search for an invoice that is paid twice would miss half of the payments.
func TestAccountOfTwoPayees(t *testing.T) {
	m := found(t, 1_000)
	m.refused(m.b.SetPayee(m.c, "acme", "Acme GmbH, IBAN AT61 1904 3002 3457 3201"), "accepted")
	for _, address := range []string{"AT611904300234573201", "Acme Holding AT61-1904-3002-3457-3201", "iban at61 1904 3002 3457 3201 (new)"} {
		m.refused(m.b.SetPayee(m.c, "acme2", address), "InvalidTarget address_of_payee")
	}
	m.refused(m.b.SetPayee(m.c, "acme2", "Acme GmbH, IBAN DE89 3704 0044 0532 0130 00"), "accepted")
	m.decide("named otherwise", outside(10, "acme", "AT61 1904 3002 3457 3201"))
	m.pass(10)
	m.is("named otherwise", Executed)
	m.checkInvariants()
}

// A payee that was paid keeps its address until the next epoch. Otherwise two names
// could take turns with one bank account.
func TestAddressWhilePaid(t *testing.T) {
	m := found(t, 10_000)
	m.refused(m.b.SetPayee(m.c, "acme", "AT61"), "accepted")
	m.decide("a", outside(10, "acme", "AT61"))
	m.decide("later", outside(10, "acme", "AT61"))
	m.pass(10)
	m.is("a", Executed)
	before := bookRows(m.b)
	m.refused(m.b.SetPayee(m.c, "acme", "DE99"), "InvalidTransition paid_in_epoch")
	m.refused(m.b.SetPayee(m.c, "acme", ""), "InvalidTransition paid_in_epoch")
	m.refused(m.b.SetPayee(m.c, "other", "AT61"), "InvalidTarget address_of_payee")
	if bookRows(m.b) != before {
		t.Error("a refusal changed the book")
	}
	m.refused(m.b.SetPayee(m.c, "acme", "AT 61"), "accepted") // the same account
	m.pass(10)
	m.refused(m.b.SetPayee(m.c, "acme", "DE99"), "accepted")
	m.refused(m.b.SetPayee(m.c, "other", "AT61"), "accepted")
	m.checkInvariants()

	// The money goes to the address that the voters saw, or waits.
	m.decide("b", outside(10, "other", "AT61"))
	m.refused(m.b.SetPayee(m.c, "other", ""), "accepted")
	m.pass(10)
	m.is("b", Timelocked)
	if f := m.get("b").Failure; f.Detail != DetailNoPayee || f.Remedy().Actor != "admins" || !f.Remedy().Retries {
		t.Errorf("%+v", f)
	}
	m.refused(m.b.SetPayee(m.c, "other", "FR1"), "accepted")
	m.pass(2)
	if f := m.get("b").Failure; f.Detail != DetailOtherAddress || f.Remedy().Actor != "proposer" {
		t.Errorf("%+v", f)
	}
	m.refused(m.b.SetPayee(m.c, "other", "AT61"), "accepted")
	m.pass(10)
	m.is("b", Executed)
	m.checkInvariants()
}

func TestSetPayee(t *testing.T) {
	m := found(t, 0)
	m.refused(m.b.SetPayee(m.c, "Acme", "AT61"), "MalformedPayload malformed_id")
	m.refused(m.b.SetPayee(m.c, "acme/held", "AT61"), "MalformedPayload malformed_id")
	m.refused(m.b.SetPayee(m.c, "acme", ""), "NotFound payee")
	for _, address := range []string{" ", "...", "АТ61", "AT61\n", string(make([]byte, MaxAddress+1))} { // the third one is Cyrillic
		m.refused(m.b.SetPayee(m.c, "acme", address), "MalformedPayload characters")
	}
	for i := range MaxPayees {
		if r := m.b.SetPayee(m.c, fmt.Sprint("p", i), fmt.Sprint(i)); r != nil {
			t.Fatal(r)
		}
	}
	m.refused(m.b.SetPayee(m.c, "acme", "AT61"), "LimitExceeded payees")
	m.refused(m.b.SetPayee(m.c, "p0", "AT61"), "accepted")
	m.refused(m.b.SetPayee(m.c, "p1", ""), "accepted")
	m.refused(m.b.SetPayee(m.c, "acme", "1"), "accepted")
	n := 0
	m.b.Payees("p9", func(p Payee) bool { n++; return true })
	if n == 0 || m.b.payees.Len() != MaxPayees {
		t.Errorf("%d payees after p9, %d in all", n, m.b.payees.Len())
	}
	m.checkInvariants()
}

func TestNormalizeReference(t *testing.T) {
	for in, want := range map[string]string{
		"wire 1": "wire 1", " Wire   1 ": "wire 1", "WIRE 1": "wire 1", "wire1": "wire1", "": "", "  ": "", "wire\t1": "", "wıre 1": "", "wire\u00a01": "", "a+b/c": "a+b/c",
		"Überweisung 1": "überweisung 1", "U\u0308berweisung 1": "", "Bank №3": "", "\xff": "",
	} {
		if got, ok := NormalizeReference(in); got != want || ok != (want != "") {
			t.Errorf("%q: %q, %v", in, got, ok)
		}
	}
}

// One bank transfer cannot be recorded twice with another spelling of its reference.
// The withdrawal keeps the text as it was written.
func TestReferenceSpellings(t *testing.T) {
	m := found(t, 0)
	m.earn(100)
	withdraw := func(name string) ID {
		m.must(m.b.Withdraw(m.l, m.c, "sun", idOf(name), Provider("sun"), units(10), "IBAN 1"))
		return idOf(name)
	}
	first := withdraw("1")
	m.must(m.b.Payout(m.c, "ann", first, "Wire  1"))
	for i, reference := range []string{"wire 1", "wire 1 ", "WIRE 1"} {
		_, r := m.b.Payout(m.c, "ann", withdraw(fmt.Sprint(i+2)), reference)
		m.refused(r, "InvalidTransition used")
	}
	_, r := m.b.Payout(m.c, "ann", idOf("2"), "wіre 1") // a Cyrillic letter
	m.refused(r, "MalformedPayload characters")
	m.must(m.b.RecordPayout(m.l, m.c, "ann", first, "wire 1", Paid))
	if w, _ := m.b.Withdrawal(first); w.Reference != "Wire  1" || w.State != Paid {
		t.Errorf("%+v", w)
	}
	m.checkInvariants()
}

// A stolen key cannot put its own account beside the registered IBAN.
func TestWithdrawalToRegisteredAddress(t *testing.T) {
	const iban = "DE02 1203 0000 0000 2020 51"
	m := found(t, 0)
	m.earn(10)
	m.refused(m.b.SetPayoutAddress(Provider("sun"), "Sun 24 Ltd, "+iban), "accepted")
	for address, want := range map[string]bool{
		"Sun 24 Ltd, " + iban: true, "SUN24 " + iban: true, "Sun Roofs, iban de02120300000000202051": true, iban: true,
		"Sun 24 Ltd, DE89 3704 0044 0532 0130 00":                false,
		"was " + iban + ", now DE89 3704 0044 0532 0130 00":      false,
		"TR33 0006 1005 1978 6457 8413 26, reference " + iban:    false,
		"account 12345678, routing 021000021, reference " + iban: false,
	} {
		_, r := m.b.Withdraw(m.l, m.c, "sun", idOf(address), Provider("sun"), units(1), address)
		if (r == nil) != want {
			t.Errorf("%s: %v", address, r)
		}
	}
}
