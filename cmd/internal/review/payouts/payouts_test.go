package payouts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

var euro = phrase.Money{Symbol: "EUR", Decimals: 2}

func withdrawal(n int, state, amount, payee, reference string) api.Withdrawal {
	return api.Withdrawal{
		ID: fmt.Sprintf("%064x", n), State: state, Account: "provider/sunny", Amount: amount, Payee: payee, Reference: reference,
		Requested: api.Moment{At: int64(100 - n)}, Changed: api.Moment{At: time.Date(2026, 12, 24, 9, 0, 0, 0, time.UTC).UnixMilli()},
	}
}

func TestPlan(t *testing.T) {
	const account = "AT61 1904 3002 3457 3201"
	list := []api.Withdrawal{
		withdrawal(1, "requested", "8705", account, ""), withdrawal(2, "requested", "5", "Meier, "+account, ""),
		withdrawal(3, "requested", "5", "AT62 1904 3002 3457 3201", ""), withdrawal(4, "requested", "100000000000", account, ""),
		withdrawal(5, "failed", "5", account, "wire 1"), withdrawal(6, "requested", "1", "株式会社 "+account, ""), withdrawal(7, "requested", "1", "Ελλάδα ΑΕ 5, "+account, ""),
		withdrawal(8, "requested", "1", "DE89 3704 0044 0532 0130 00", ""),
	}
	list[0].DisplayName = "Sunny Side"
	ready, apart := Plan(list, Bank{Books: Books{Money: euro}, Own: "DE89370400440532013000"})
	got := ""
	for _, r := range append(ready, apart...) {
		got += fmt.Sprintln(r.Withdrawal.ID[63:], r.To.Name, r.Cents, r.Problem)
	}
	const want = `2 Meier 5 
1 Sunny Side 8705 
8 sunny 1 it is the bank account of the committee itself
7 Ελλάδα ΑΕ 5 1 banks need the name "Ελλάδα ΑΕ 5" in Latin letters
6 株式会社 1 banks need the name "株式会社" in Latin letters
5 sunny 5 the transfer wire 1 failed: ask for another account, or repeat it with --retry
4 sunny 100000000000 one SEPA transfer has at least 0.01 and at most 999,999,999.99 EUR
3  0 its IBAN has a typing error: the check digits do not match
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if ready, _ := Plan(list[:5], Bank{Books: Books{Money: euro}, Retry: true}); len(ready) != 3 {
		t.Errorf("with --retry: %d", len(ready))
	}
	if ready, apart := Plan(list, Bank{Books: Books{Money: phrase.Money{Symbol: "EUR"}}, Retry: true}); len(ready) != 0 || len(apart) != 8 {
		t.Errorf("without cents: %d and %d", len(ready), len(apart))
	}
}

func TestReferences(t *testing.T) {
	id := NewID(time.Date(2026, 12, 23, 23, 15, 30, 0, time.FixedZone("", 3600)), 0x3f9a)
	reference := Reference(id, 399)
	if id != "TV-20261223-221530-3F9A" || reference != "TV-20261223-221530-3F9A-0400" || bankname.FileOf(strings.ToLower(reference)) != id {
		t.Errorf("%s %s", id, reference)
	}
	for _, other := range []string{"", "wire 7", "TV-1-2", id, "tv-20261399-221530-3f9a-0001"} {
		if bankname.FileOf(other) != "" {
			t.Errorf("%q belongs to %s", other, bankname.FileOf(other))
		}
	}
}

func TestIsMistyped(t *testing.T) {
	for address, want := range map[string]string{
		"Acme, DE89 3704 0044 0532 0130 00":  "",
		"Acme, DE89 3704 0044 0532 0130 01":  "its IBAN has a typing error: the check digits do not match",
		"Acme, DE89 3704 0044 0532 0130 001": "its IBAN has a typing error: it is too long, and one of DE has 22 characters",
		"Acme, DE89 3704 0044 0":             "its IBAN has a typing error: it has 13 characters, and one of DE has 22",
		"Acme, DE89 3704 0044":               "", // too short to be meant as an IBAN
		"Acme, TR33 0006 1005 1978 6457 84":  "", // outside SEPA
	} {
		if got := claim.IsMistyped(address); got != (want != "") {
			t.Errorf("%s is mistyped: %v", address, got)
		}
		if got := treasury.IBANs(address)[0].Problem; want != "" && got != want {
			t.Errorf("%s: %q, want %q", address, got, want)
		}
	}
}

// A list takes any money and any account, but no IBAN with a typing error.
func TestPlanByHand(t *testing.T) {
	list := []api.Withdrawal{
		withdrawal(1, "requested", "340282366920938463463374607431768211455", "Acme Inc., routing 021000021, account 123456789", ""),
		withdrawal(2, "requested", "5", "株式会社, TR33 0006 1005 1978 6457 8413 26", ""), withdrawal(3, "requested", "5", "Bob, London SE10 9NN, 20-00-00 55779911", ""),
		withdrawal(4, "requested", "5", "AT62 1904 3002 3457 3201", ""), withdrawal(5, "failed", "5", "by post", "wire 1"), withdrawal(6, "requested", "5", "Return of B1", ""),
	}
	if ready, apart := Plan(list, Bank{Books: Books{Money: phrase.Money{Symbol: "JPY"}}, ByHand: true}); len(ready) != 3 || len(apart) != 3 {
		t.Errorf("%+v\n%+v", ready, apart)
	}
	id := NewListID(time.Date(2026, 12, 23, 22, 0, 0, 0, time.UTC), 0x3f9a)
	if reference := Reference(id, 0); reference != "TV2612233F9A-0001" || bankname.FileOf(reference) != id || !bankname.IsList(id) || Mentioned("ACH "+reference+" Acme") != reference {
		t.Error(reference)
	}
}

func TestPlanOutsideTheEEA(t *testing.T) {
	list := []api.Withdrawal{withdrawal(1, "requested", "5", "Alpen AG, CH93 0076 2011 6238 5295 7", ""), withdrawal(2, "requested", "5", "AT61 1904 3002 3457 3201", "")}
	books := Books{Money: euro}
	for bank, want := range map[*Bank]int{{Books: books}: 0, {Books: books, NoAddress: true}: 1, {Books: books, NoAddress: true, Own: "GB29NWBK60161331926819"}: 2} {
		if _, apart := Plan(list, *bank); len(apart) != want || want > 0 && !strings.Contains(apart[0].Problem, "--holder-address") {
			t.Errorf("%+v: %+v", bank, apart)
		}
	}
}
