package matching

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
)

// debited returns the record of the command debit.
func debited(reference, state, account string, amount int64) *Record {
	return with(payout(reference, state, amount), func(r *Record) { r.Account, r.Withdrawal = account, fsm.DebitID(reference).String() })
}

func TestReversedDeposits(t *testing.T) {
	const city, town = "payer/city", "payer/town"
	in := on(23, 5, city, "ref=E1")
	reversed := func(reference, account string, amount int64, more ...*Record) records {
		return append(records{deposit(reference, account, amount), debited(payouts.Encode("return of "+reference), "paid", account, amount)}, more...)
	}
	long := strings.Repeat("E", 127) + "1"
	check(t, map[string]comparison{
		"is not credited again": {reversed("E1", city, 5), moves{in}, wants{"before: for payer/city, and reversed"}},
		"nor while it is owed":  {records{deposit("E1", city, 5), debited("return of E1", "owed", city, 5)}, moves{in, on(24, -5, "ref=E1", "back=MD06")}, wants{"before:", "before: corrected, and payer/city owes it"}},
		"of the wrong account":  {reversed("E1", town, 5), moves{in}, wants{"open: was reversed, and the right one is not recorded -> tallyvault deposit --account payer/city --amount 5.00 --reference 'correction of E1'"}},
		"of the wrong amount":   {reversed("E1", city, 50), moves{in}, wants{"open: --amount 5.00 --reference 'correction of E1'"}},
		"with the right one":    {reversed("E1", town, 50, deposit("correction of E1", city, 5)), moves{in}, wants{"before: for payer/city"}},
		"against the text":      {reversed("E1", city, 5, deposit("correction of E1", town, 5)), moves{in}, wants{"before: for payer/town"}},
		"wrong again":           {reversed("E1", city, 50, deposit("correction of E1", city, 6)), moves{in}, wants{"open: another amount or account, 6.00 EUR"}},
		"twice":                 {append(reversed("E1", city, 50), reversed("correction of E1", city, 6, deposit("correction of correction of E1", city, 5))...), moves{in}, wants{"before:"}},
		"with a long reference": {reversed(long, city, 50, deposit(payouts.Encode("correction of "+long), city, 5)), moves{on(23, 5, city, "ref="+long)}, wants{"before:"}},
		"that a text names":     {reversed("bank 18", town, 5, deposit("correction of bank 18", city, 5)), moves{on(23, 5, "BANK 18")}, wants{"before: for payer/city"}},
		"a later one with its reference": {
			records{with(deposit("E1", city, 5), func(r *Record) { r.At = december(2) }), debited("return of E1", "paid", city, 5)}, moves{in}, wants{"open: --reference 'E1 2026-12-23'"},
		},
		"the right one is taken back": {
			reversed("E1", town, 5, deposit("correction of E1", city, 5)), moves{in, on(24, -5, "ref=E1", "back=MD06")}, wants{"before:", "open: deposit reverse 'correction of E1'"},
		},
	})
}

func TestFees(t *testing.T) {
	fee := on(23, -5, "account fee")
	booked := func(reference, state string) *Record { return debited(reference, state, "treasury", 5) }
	const command = "foreign: tallyvault treasury debit --account treasury --amount 5.00 --reference "
	withFee := on(23, -45, "order="+lostOne)
	check(t, map[string]comparison{
		"leads to a debit":     {nil, moves{fee}, wants{command + "'debit 2026-12-23 5.00' --note 'fee of the bank' --post"}},
		"which is found":       {records{booked("debit 2026-12-23 5.00", "paid")}, moves{fee, fee}, wants{"before: a debit of treasury", command + "'debit 2026-12-23 5.00 #2'"}},
		"or owed":              {records{booked("debit 2026-12-23 5.00", "owed")}, moves{fee}, wants{"before: and treasury owes it"}},
		"that of last month":   {records{booked("debit 2026-11-23 5.00", "paid")}, moves{fee}, wants{command + "'debit 2026-12-23 5.00'"}},
		"with its value date":  {records{booked("debit 2026-12-22 5.00", "paid")}, moves{fee}, wants{"foreign: perhaps it is recorded"}},
		"the bank's reference": {records{booked("B-7711", "paid")}, moves{on(23, -5, "fee", "ref=B-7711")}, wants{"before:"}},
		"on top of a payout":   {records{payout(lostOne, "paid", 40)}, moves{withFee}, wants{"before: -5.00 EUR are a fee -> tallyvault treasury debit --account treasury --amount 5.00"}},
		"past the ledger":      {records{paidTo("wire 1", "paid", "payer/city", ibanOfCity)}, moves{on(23, -5, "iban="+ibanOfCity)}, wants{"foreign: debit --account payer/city --amount 5.00"}},
	})
	r := Match(statementOf(moves{withFee}), ledgerOf(records{payout(lostOne, "paid", 40), booked("debit 2026-12-23 5.00", "paid")}))[0]
	if sumOf(r.Records).Int64() != -4500 || r.Next != "" {
		t.Errorf("a payout and its fee: %v, with records of %v", r, sumOf(r.Records))
	}
}
