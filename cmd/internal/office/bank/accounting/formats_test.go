package accounting

import (
	"encoding/csv"
	"io"
	"math/big"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

const october = `
commodity 1000.00 EUR
account assets:bank  ; type:C
account equity:contributions  ; type:E
account expenses:payees:acme  ; type:X
account income:fees  ; type:R
account liabilities:approved  ; type:L
account liabilities:held:fees  ; type:L
account liabilities:held:providers:sun_2.x  ; type:L
account liabilities:payers:city  ; type:L
account liabilities:providers:sun_2.x  ; type:L

2026-10-01 * committee | opening balances
    assets:bank  1500.00 EUR
    equity:contributions  -500.00 EUR
    liabilities:payers:city  -1000.00 EUR

2026-10-01 * (12) city | settlement energy/1: meter roof of sun_2.x
    liabilities:payers:city  30.00 EUR
    liabilities:held:providers:sun_2.x  -29.70 EUR
    liabilities:held:fees  -0.30 EUR

2026-10-07 * (14) acme | payment "\"Cable\", 2 / x": approved, with its money reserved
    expenses:payees:acme  3.00 EUR
    liabilities:approved  -3.00 EUR

2026-10-31 * (15) sun_2.x | settlement energy/1 can no longer be disputed
    liabilities:held:providers:sun_2.x  29.70 EUR
    liabilities:providers:sun_2.x  -29.70 EUR
    liabilities:held:fees  0.30 EUR
    income:fees  -0.30 EUR

2026-10-31 * committee | closing balances, as in the cluster's ledger
    assets:bank  0.00 EUR = 1500.00 EUR
    equity:contributions  0.00 EUR = -500.00 EUR
    expenses:payees:acme  0.00 EUR = 3.00 EUR
    income:fees  0.00 EUR = -0.30 EUR
    liabilities:approved  0.00 EUR = -3.00 EUR
    liabilities:held:fees  0.00 EUR = 0.00 EUR
    liabilities:held:providers:sun_2.x  0.00 EUR = 0.00 EUR
    liabilities:payers:city  0.00 EUR = -970.00 EUR
    liabilities:providers:sun_2.x  0.00 EUR = -29.70 EUR
`

func journalOf(t *testing.T, b *Books) string {
	t.Helper()
	var text strings.Builder
	if err := b.WriteJournal(&text); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestJournal(t *testing.T) {
	if text := journalOf(t, booksOf(t, "2026-10")); !strings.HasSuffix(text, october) {
		t.Errorf("October is\n%s\nwant\n%s", text, october)
	}
}

// rowsOf reads a table as a program would.
func rowsOf(t *testing.T, text string) [][]string {
	t.Helper()
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(text, "\ufeff"))).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

// sum adds up a column of amounts, in minor units.
func sum(rows [][]string, column int) *big.Int {
	total := new(big.Int)
	for _, row := range rows[1:] {
		if v, ok := new(big.Int).SetString(strings.Replace(row[column], ".", "", 1), 10); ok {
			total.Add(total, v)
		}
	}
	return total
}

func TestTables(t *testing.T) {
	var table, balances strings.Builder
	b := booksOf(t, "2026-11")
	if err := b.WriteTable(&table); err != nil {
		t.Fatal(err)
	}
	if err := b.WriteBalances(&balances); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"Date,Receipt,Party,Description,Bank reference,Account,Debit,Credit,Currency\n",
		"2026-11-01,,committee,opening balances,,assets:bank,1500.00,,EUR\n",
		"2026-11-05,20,acme,bank transfer arrived (AT61 1904),\"'=wire, 7\",liabilities:payouts,3.00,,EUR\n",
		"2026-11-05,20,acme,bank transfer arrived (AT61 1904),\"'=wire, 7\",assets:bank,,3.00,EUR\n",
	} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("the table lacks %s:\n%s", want, table.String())
		}
	}
	for _, want := range []string{"assets:bank,Asset,1500.00,,,3.00,1497.00,,EUR\n", "equity:results,Equity,2.70,,,,2.70,,EUR\n"} {
		if !strings.Contains(balances.String(), want) {
			t.Errorf("the balances lack %s:\n%s", want, balances.String())
		}
	}
	for _, pair := range []struct {
		text          string
		debit, credit int
	}{{table.String(), 6, 7}, {balances.String(), 2, 3}, {balances.String(), 4, 5}, {balances.String(), 6, 7}} {
		rows := rowsOf(t, pair.text)
		if debit, credit := sum(rows, pair.debit), sum(rows, pair.credit); debit.Cmp(credit) != 0 || debit.Sign() == 0 {
			t.Errorf("columns %d and %d have %v and %v:\n%s", pair.debit, pair.credit, debit, credit, pair.text)
		}
	}
}

// Owed money is named in the files of the present period only, so that the file of a past month never changes.
func TestOwedMoneyIsNamed(t *testing.T) {
	for month, want := range map[string]int{"2026-12": 1, "2026-11": 0} {
		period, _ := Month(month)
		e := exportOf(t, "2026-12-24", autumn()...)
		e.Owed = []api.Withdrawal{{Account: "payer/city", Amount: "27000", Payee: "City\n2026-12-01 x", Reference: "wire 9", Changed: api.Moment{At: head("", "2026-11-20").At}}}
		b, err := New(e, euros, period)
		if err == nil {
			err = addAll(b, autumn()...)
		}
		if err != nil {
			t.Fatal(err)
		}
		for i, write := range []func(io.Writer) error{b.WriteJournal, b.WriteBeancount, b.WriteTable, b.WriteBalances} {
			var out strings.Builder
			if err := write(&out); err != nil || strings.Count(out.String(), "payer/city owes 270.00 EUR") != want || i < 2 && strings.Contains(out.String(), "\n2026-12-01 x") {
				t.Errorf("%s, format %d: %v\n%s", month, i, err, out.String())
			}
		}
	}
}
