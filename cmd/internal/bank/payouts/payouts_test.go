package payouts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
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
	ready, apart := Plan(list, Bank{Money: euro, Own: "DE89370400440532013000"})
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
	if ready, _ := Plan(list[:5], Bank{Money: euro, Retry: true}); len(ready) != 3 {
		t.Errorf("with --retry: %d", len(ready))
	}
	if ready, apart := Plan(list, Bank{Money: phrase.Money{Symbol: "EUR"}, Retry: true}); len(ready) != 0 || len(apart) != 8 {
		t.Errorf("without cents: %d and %d", len(ready), len(apart))
	}
}

func TestReferences(t *testing.T) {
	id := NewID(time.Date(2026, 12, 23, 23, 15, 30, 0, time.FixedZone("", 3600)), 0x3f9a)
	reference := Reference(id, 399)
	if id != "TV-20261223-221530-3F9A" || reference != "TV-20261223-221530-3F9A-0400" || FileOf(strings.ToLower(reference)) != id {
		t.Errorf("%s %s", id, reference)
	}
	for _, other := range []string{"", "wire 7", "TV-1-2", id, "tv-20261399-221530-3f9a-0001"} {
		if FileOf(other) != "" {
			t.Errorf("%q belongs to %s", other, FileOf(other))
		}
	}
}

func TestCompare(t *testing.T) {
	file := "TV-20261223-221530-3F9A"
	payouts := []api.Payout{
		{Reference: "tv-20261223-221530-3f9a-0001", Withdrawal: withdrawal(1, "sent", "8705", "A", Reference(file, 0))},
		{Reference: "tv-20261223-221530-3f9a-0002", Withdrawal: withdrawal(2, "sent", "150000", "B", Reference(file, 1))},
		{Reference: "tv-20261223-221530-3f9a-0003", Withdrawal: withdrawal(3, "paid", "500", "C", Reference(file, 2))},
		{Reference: "tv-20261223-221530-3f9a-0004", Withdrawal: withdrawal(4, "paid", "600", "D", Reference(file, 3))},
		{Reference: "tv-20261223-221530-3f9a-0005", Withdrawal: withdrawal(5, "sent", "700", "E", "wire 9")},
		{Reference: "tv-20261223-221530-3f9a-0006", Withdrawal: withdrawal(6, "unknown", "800", "F", Reference(file, 5))},
		{Reference: "tv-20261222-101112-0000-0001", Withdrawal: withdrawal(7, "sent", "10000", "G", "TV-20261222-101112-0000-0001")},
		{Reference: "tv-20261222-101112-0000-0002", Withdrawal: withdrawal(8, "sent", "20000", "H", "TV-20261222-101112-0000-0002")},
		{Reference: "wire 7", Withdrawal: withdrawal(9, "sent", "900", "I", "Wire 7")},
	}
	lookups := 0
	lookup := func(beginning string) (found []api.Payout, err error) {
		lookups++
		for _, p := range payouts {
			if strings.HasPrefix(p.Reference, strings.ToLower(beginning)) {
				found = append(found, p)
			}
		}
		return found, nil
	}
	out := func(reference, amount string) sepa.Booking {
		return sepa.Booking{Date: "2026-12-24", Amount: amount, Currency: "EUR", Reference: reference, BankID: "B" + amount}
	}
	back := func(reference, amount string) sepa.Booking {
		b := out(reference, amount)
		b.Credit, b.Returned = true, "AC04"
		return b
	}
	dollars, pending, foreign := out(Reference(file, 5), "8.00"), out("wire 7", "9.00"), back("", "1500.00")
	dollars.Currency, pending.Pending, foreign.Returned = "USD", true, ""
	twice, late := out(Reference(file, 0), "87.05"), out(Reference(file, 2), "5.00")
	twice.BankID, late.Date = "B7", "2026-12-28"
	again, err := Compare([]sepa.Booking{late}, euro, lookup)
	if err != nil || len(again.Problems) != 1 || !strings.Contains(again.Problems[0], "paid twice") {
		t.Errorf("%v, %+v", err, again)
	}
	// After a recovery, a transfer that came back may have been repeated under a lost reference.
	payouts[1].Withdrawal.State = "unknown"
	lost, err := Compare([]sepa.Booking{back(Reference(file, 1), "1500"), out("TV-20261225-080000-AAAA-0001", "1500.00")}, euro, lookup)
	if err != nil || len(lost.Problems) != 2 || len(lost.Results) != 0 {
		t.Errorf("%v, %+v", err, lost)
	}
	payouts[1].Withdrawal.State = "sent"
	lookups = 0
	report, err := Compare([]sepa.Booking{
		out(Reference(file, 0), "87.05"), out(Reference(file, 0), "87.05"), twice, back("", "3.00"),
		out(Reference(file, 1), "1500.00"), back(Reference(file, 1), "1500"),
		out(Reference(file, 2), "5.00"), back(Reference(file, 3), "6.00"), out(Reference(file, 4), "7.00"),
		dollars, pending, foreign, out("wire 70", "9.00"), out("WIRE  7", "9.01"),
		{Date: "2026-12-24", Amount: "300.00", Currency: "EUR", File: "TV-20261222-101112-0000", Sum: true},
	}, euro, lookup)
	if err != nil {
		t.Fatal(err)
	}
	got := "record\n" + strings.Join(report.Recorded, "\n") + "\nknown\n" + strings.Join(report.Known, "\n") + "\nproblems\n" + strings.Join(report.Problems, "\n") + "\nothers\n" + strings.Join(report.Others, "\n")
	const want = `record
TV-20261223-221530-3F9A-0001, 87.05 EUR to "A": paid
TV-20261223-221530-3F9A-0002, 1,500.00 EUR to "B": failed: it came back (AC04)
TV-20261222-101112-0000-0001, 100.00 EUR to "G": paid
TV-20261222-101112-0000-0002, 200.00 EUR to "H": paid
known
2026-12-24 9.00 EUR, wire 7: the bank has not booked it yet
TV-20261223-221530-3F9A-0003, 5.00 EUR to "C": recorded as paid before
TV-20261223-221530-3F9A-0005, 7.00 EUR to "E": paid again later, with the reference wire 9
problems
2026-12-24 87.05 EUR, TV-20261223-221530-3F9A-0001: the account was debited AGAIN with this reference. Ask the bank
2026-12-24 3.00 EUR: a transfer came back (AC04), and the bank does not say which one. Find it by its amount, and record it as failed: tallyvault treasury record-payout ID --reference TEXT --result failed
2026-12-24 8.00 USD, TV-20261223-221530-3F9A-0006: not recorded, because the cluster has 8.00 EUR
2026-12-24 9.01 EUR, WIRE  7: not recorded, because the cluster has 9.00 EUR
TV-20261223-221530-3F9A-0004, 6.00 EUR to "D": it came back (AC04) after it was recorded as paid. The money is on the bank account again: tallyvault deposit --account provider/sunny --amount 6.00 --reference B6.00
others
2026-12-24 9.00 EUR, wire 70: no payout has this reference`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if len(report.Results) != 4 || report.Results[1].Result != "failed" || len(report.Credits) != 1 || lookups > 5 {
		t.Errorf("%+v, %d lookups", report, lookups)
	}
}
