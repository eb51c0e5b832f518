package accounting

import (
	"math/big"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
)

// reconcile compares books with rows of a day, a text and an amount.
func reconcile(t *testing.T, b *Books, rows ...string) Reconciliation {
	t.Helper()
	statement, err := bankstatement.Parse([]byte("Date;Text;Amount\n"+strings.Join(rows, "\n")), bankstatement.Options{Money: euros})
	if err != nil {
		t.Fatal(err)
	}
	r, err := b.Reconcile(statement, matching.Ledger{Accounts: []string{"payer/city"}})
	if err != nil {
		t.Fatal(err)
	}
	checkSums(t, r)
	return r
}

// checkSums adds up the differences: with them, the books have changed as much as the bank account.
func checkSums(t *testing.T, r Reconciliation) {
	t.Helper()
	number := func(text string) *big.Int {
		n, ok := new(big.Int).SetString(text, 10)
		if !ok {
			t.Fatalf("%q is no number", text)
		}
		return n
	}
	statement, books := new(big.Int), new(big.Int)
	for _, d := range r.Statement {
		statement.Add(statement, number(d.Amount))
	}
	for _, transfer := range r.Books {
		books.Add(books, number(transfer.Amount))
	}
	if statement.String() != r.OnlyStatement || books.String() != r.OnlyBooks {
		t.Errorf("the differences add up to %v and %v, not %s and %s", statement, books, r.OnlyStatement, r.OnlyBooks)
	}
}

// digests matches the identity of a row in a reference.
var digests = regexp.MustCompile(`~[\w.]+`)

// inShort returns one line for each difference.
func inShort(list []Difference) string {
	var lines []string
	for _, d := range list {
		line := d.Amount + " " + d.Reason
		if d.Next != "" {
			line += " -> " + digests.ReplaceAllString(d.Next, "~")
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// TestReconcile compares November with a statement that lacks one movement and has others too many.
func TestReconcile(t *testing.T) {
	receipts := append(autumn(),
		deposited("2026-11-06", "payer/city", "20000", "BANK 3"), deposited("2026-11-06", "payer/city", "10000", "bank 4"),
		deposited("2026-11-30", "payer/city", "100", "bank 6"), deposited("2026-12-01", "payer/city", "7000", "bank 5"),
	)
	period, _ := Month("2026-11")
	b, err := New(exportOf(t, "2026-12-24", receipts...), euros, period)
	if err == nil {
		err = addAll(b, receipts...)
	}
	if err != nil {
		t.Fatal(err)
	}
	r := reconcile(t, b, "2026-10-31;another month;1,00",
		"2026-11-01;bank 3;200,00", "2026-11-02;=WIRE,7;-3,00", "2026-11-02;=wire, 7;-3,00", "2026-11-05;bank 5 city;70,00",
		"2026-11-06;bank 2;500,00", "2026-11-07;wire 8;-3,00", "2026-11-09;bank 6;1,00", "2026-11-10;payer/city;99,00")
	if r.Movements != 8 || r.Matched != 3 || len(r.Books) != 1 || r.Books[0].Reference != "bank 4" || r.InBooks != (Side{"150000", "179800"}) || r.First != "2026-11-01" {
		t.Errorf("%+v", r)
	}
	want := `-300 the statement has this payout twice -> ask the bank
7000 it was recorded on 2026-12-01, in another period
50000 its text has the reference "bank 2", which was recorded on 2026-09-30 for treasury -> if it is other money: tallyvault deposit --account ACCOUNT --amount 500.00 --reference '2026-11-06 500.00' --post
-300 money went out, and no payout has its reference: a fee of the bank, or a payment past the ledger -> tallyvault treasury debit --account treasury --amount 3.00 --reference 'debit 2026-11-07 3.00' --note 'fee of the bank' --post
9900 no deposit has its reference or amount -> tallyvault deposit --account payer/city --amount 99.00 --reference '2026-11-10 99.00 payer/city' --post`
	if got := inShort(r.Statement); got != want {
		t.Errorf("differences\n%s\nwant\n%s", got, want)
	}
}

// TestAdvice covers each reason. No advice may lose money or record it twice.
func TestAdvice(t *testing.T) {
	const id = "a48b"
	const bothLines = "\nand: tallyvault deposit --account treasury --amount 4.00 --reference '2026-11-10 4.00 provider/sun' --post" +
		"\nand: tallyvault treasury debit --account treasury --amount 4.00 --reference 'debit of the failed wire 9' --note 'a transfer that came back' --post"
	pay, fail := "tallyvault treasury record-payout a48b --reference 'wire 9' --result paid --post", "tallyvault treasury record-payout a48b --reference 'wire 9' --result failed --post"
	for name, test := range map[string]struct {
		state string // of a payout of 4.00 with the reference "wire 9"
		rows  []string
		want  string
	}{
		"not recorded":            {"sent", []string{"2026-11-09;wire 9;-4.00"}, "-400 its result is not recorded -> " + pay},
		"came back":               {"sent", []string{"2026-11-09;wire 9;-4.00", "2026-11-10;RETURN WIRE 9;4.00"}, "-400 a payout that came back: see the movement with the return\n400 the payout came back -> " + fail},
		"came back, newest first": {"unknown", []string{"2026-11-10;RETURN WIRE 9;4.00", "2026-11-09;wire 9;-4.00"}, "-400 a payout that came back: see the movement with the return\n400 the payout came back -> " + fail},
		"came back later":         {"paid", []string{"2026-11-09;wire 9;-4.00", "2026-11-10;wire 9;4.00"}, "400 the payout came back after it was recorded as paid, so the money belongs to Sun again -> tallyvault deposit --account provider/sun --amount 4.00 --reference 'return of wire 9' --post"},
		"recorded as failed":      {"failed", []string{"2026-11-09;wire 9;-4.00", "2026-11-10;wire 9;4.00"}, ""},
		"only its return":         {"failed", []string{"2026-11-10;wire 9;4.00"}, "400 the payout \"wire 9\" that came back, recorded as failed"},
		"returned without text":   {"sent", []string{"2026-11-10;payout to provider/sun;4.00"}, "400 perhaps it is the payout \"wire 9\" to Sun, which came back: nothing else explains its amount -> if it brings back the payout \"wire 9\" to Sun: " + fail + bothLines + "\nif it is other money: tallyvault deposit --account ACCOUNT --amount 4.00 --reference '2026-11-10 4.00 provider/sun' --post"},
		"sent without text":       {"sent", []string{"2026-11-10;Sun;-4.00"}, "-400 perhaps it is the payout \"wire 9\" to Sun, whose result is not recorded -> " + pay + "\nif it is a fee or another payment: tallyvault treasury debit --account treasury --amount 4.00 --reference 'debit 2026-11-10 4.00' --note 'payment past the ledger' --post"},
		"another amount":          {"paid", []string{"2026-11-09;wire 9;-3.00"}, "-300 the books have another amount for \"wire 9\", -4.00 EUR -> if it is a fee in full, and no transfer: tallyvault treasury debit --account treasury --amount 3.00 --reference 'debit 2026-11-09 3.00 ~' --note 'fee of the bank' --post\nif the bank paid too little, ask the bank: tallyvault explain receipt/90\nif it is paid in parts, give one statement with all of them"},
		"chargeback":              {"paid", []string{"2026-11-09;RE-77;60.00", "2026-11-10;RE-77 chargeback;-60.00"}, "-6000 the bank took back the deposit \"RE-77\" of City -> tallyvault deposit reverse RE-77 --post"},
		"the same text again":     {"paid", []string{"2026-11-09;RE-77;60.00", "2026-11-10;RE-77;60.00"}, "6000 no deposit has its reference or amount, and its text names no account such as payer/city -> tallyvault deposit --account ACCOUNT --amount 60.00 --reference '2026-11-10 60.00' --post"},
		"the balance is no match": {"paid", []string{"2026-11-09;RE-77;6.00;60.00", "2026-11-10;x;0.01;60.01"}, "600 the books have another amount for \"RE-77\", 60.00 EUR -> if it is other money: tallyvault deposit --account ACCOUNT --amount 6.00 --reference '2026-11-09 6.00' --post\n1 no deposit has its reference or amount, and its text names no account such as payer/city -> tallyvault deposit --account ACCOUNT --amount 0.01 --reference '2026-11-10 0.01' --post"},
	} {
		b := booksOf(t, "2026-11")
		b.keep(matching.Record{Reference: "wire 9", State: test.state, Amount: big.NewInt(-400), At: b.period.From, Receipt: "90", Party: "Sun", Account: "provider/sun", Withdrawal: id})
		b.keep(matching.Record{Reference: "RE-77", State: matching.Deposited, Amount: big.NewInt(6000), At: b.period.From, Receipt: "91", Party: "City"})
		if got := inShort(reconcile(t, b, test.rows...).Statement); got != test.want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, test.want)
		}
	}
}

// TestOtherReference finds money that was recorded with another reference, so that nobody records it twice.
func TestOtherReference(t *testing.T) {
	b := booksOf(t, "2026-11")
	b.keep(matching.Record{Reference: "B2026", State: matching.Deposited, Amount: big.NewInt(77700), At: b.period.From, Receipt: "92", Party: "Brewery"})
	b.keep(matching.Record{Reference: "wire 9", State: "paid", Amount: big.NewInt(-400), At: b.period.From, Receipt: "93", Withdrawal: "a", Account: "provider/sun"})
	b.keep(matching.Record{Reference: "B2027", State: matching.Deposited, Amount: big.NewInt(400), At: b.period.From, Receipt: "94", Party: "Sun", Account: "provider/sun"})
	r := reconcile(t, b, "2026-11-20;RE-5 Brewery AG;777.00", "2026-11-21;RE-5 Brewery AG;777.00", "2026-11-22;wire 9;-4.00", "2026-11-23;wire 9 returned;4.00")
	want := `77700 perhaps it is recorded: receipt 92 of 2026-11-01 has the same amount for Brewery, with the reference "B2026" -> tallyvault explain receipt/92
400 perhaps it is recorded: receipt 94 of 2026-11-01 has the same amount for Sun, with the reference "B2027" -> tallyvault explain receipt/94`
	if got := inShort(r.Perhaps); got != want || len(r.Statement) != 1 || !strings.Contains(r.Statement[0].Next, "deposit") || len(r.Books) != 1 {
		t.Errorf("%s\n%+v", got, r)
	}
}

// TestSums matches a movement with all payouts of a file.
func TestSums(t *testing.T) {
	b := booksOf(t, "2026-11")
	for i, reference := range []string{"TV-20261110-080000-3F9A-0001", "TV-20261110-080000-3F9A-0002"} {
		b.keep(matching.Record{Reference: reference, State: "paid", Amount: big.NewInt([]int64{-300, -1250}[i]), At: b.period.From, Withdrawal: "p"})
	}
	r := reconcile(t, b, "2026-11-10;TV-20261110-080000-3F9A 2 payments;-15.50", "2026-11-11;TV-20261110-080000-3F9A-0002;-12.50")
	if r.Matched != 1 || len(r.Statement) != 1 || r.Statement[0].Reason != "the statement has this payout twice" || len(r.Books) != 1 {
		t.Errorf("%+v", r)
	}
}

// TestAFailedPayoutAndItsReturn has them in the books, also as a part of a sum.
func TestAFailedPayoutAndItsReturn(t *testing.T) {
	const file = "TV-20261110-080000-3F9A"
	b := booksOf(t, "2026-11")
	b.keep(matching.Record{Reference: file + "-0001", State: "paid", Amount: big.NewInt(-300), At: b.period.From.AddDate(0, 0, 12), Withdrawal: "p"})
	b.keep(matching.Record{Reference: file + "-0002", State: "failed", Amount: big.NewInt(-1250), At: b.period.From, Withdrawal: "q"})
	back := "2026-11-11;RVSL " + file + "-0002;12.50"
	for _, rows := range [][]string{
		{"2026-11-10;" + file + " 2 payments;-15.50", back},
		{"2026-11-10;" + file + "-0001;-3.00", "2026-11-10;" + file + "-0002;-12.50", back},
	} {
		if r := reconcile(t, b, rows...); r.Matched != len(rows) || len(r.Statement) != 0 || r.OnlyBooks != "-300" { // the books have another payout
			t.Errorf("%+v", r)
		}
	}
}

func TestOtherMonth(t *testing.T) {
	day := booksOf(t, "2026-11").period.From.AddDate(0, 1, 0)
	_, err := booksOf(t, "2026-11").Reconcile(bankstatement.Statement{Movements: []bankstatement.Movement{{Date: day, Amount: big.NewInt(5)}}}, matching.Ledger{})
	if err == nil || !strings.Contains(err.Error(), "from 2026-12-01 to 2026-12-01") {
		t.Errorf("December's statement in November: %v", err)
	}
}

// After a migration, the transfers of the old cluster stand for the deposits that carried the balances.
func TestContinue(t *testing.T) {
	receipts := [][]byte{deposited("2026-11-10", "payer/city", "6500", "migration 1f payer/city"), deposited("2026-11-12", "payer/city", "100", "bank 3")}
	period, _ := Month("2026-11")
	b, err := New(exportOf(t, "2026-12-24", receipts...), euros, period)
	if err == nil {
		err = addAll(b, receipts...)
	}
	if err != nil {
		t.Fatal(err)
	}
	b.Continue([]*matching.Record{
		{Reference: "bank 1", Account: "payer/city", Party: "payer/city", Receipt: "7", Amount: big.NewInt(5000), State: matching.Deposited, Archived: true, At: period.From.AddDate(0, 0, -3)},
		{Reference: "bank 2", Account: "payer/city", Party: "payer/city", Receipt: "8", Amount: big.NewInt(2000), State: matching.Deposited, Archived: true, At: period.From.AddDate(0, 0, 1)},
		{Reference: "wire 1", Account: "provider/sun", Party: "provider/sun", Receipt: "9", Amount: big.NewInt(-500), State: "paid", Archived: true, At: period.From.AddDate(0, 0, 2)},
	}, "migration 1f ")
	r := reconcile(t, b, "2026-11-01;bank 1;50,00", "2026-11-02;bank 2;20,00", "2026-11-12;bank 3;1,00", "2026-11-13;Sun;-5,00")
	if r.Matched != 2 || len(r.Books) != 0 || r.InBooks != (Side{"5000", "6600"}) {
		t.Errorf("%+v", r)
	}
	want := `5000 it was recorded on 2026-10-29, in another period
-500 perhaps it is recorded: receipt 9 of 2026-11-03 has the same amount for provider/sun, with the reference "wire 1" -> tallyvault receipt get --archive MIGRATION 9`
	if got := inShort(append(r.Statement, r.Perhaps...)); got != want {
		t.Errorf("differences\n%s\nwant\n%s", got, want)
	}
}
