package accounting

import (
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

const giro = bank + ":giro"

// A history is a cluster on 2026-12-24.
type history struct {
	receipts   [][]byte
	statements []*fsm.RecordStatement
	owed       []api.Withdrawal
}

// statementOf returns a statement of 2026 that closes on a day such as "10-31". A line is "10-02 -490", and then
// "void" or bookings such as " / debit 490 fee 1". It computes the closing balance.
func statementOf(account string, opening int, until string, lines ...string) *fsm.RecordStatement {
	s, balance := &fsm.RecordStatement{BankAccount: account}, opening
	for _, text := range lines {
		parts := strings.Split(text, " / ")
		words := strings.Fields(parts[0])
		signed, _ := strconv.Atoi(words[1])
		l := fsm.StatementLine{Day: "2026-" + words[0], Credit: signed > 0, Amount: amount(uint64(max(signed, -signed))), Void: len(words) > 2}
		for _, booking := range parts[1:] {
			words := append(strings.SplitN(booking, " ", 3), "")
			minor, _ := strconv.ParseUint(words[1], 10, 64)
			l.Bookings = append(l.Bookings, fsm.Booking{Kind: words[0], Amount: amount(minor), Reference: words[2]})
		}
		if !l.Void {
			balance += signed
		}
		s.Lines = append(s.Lines, l)
	}
	s.Opening = &fsm.BankBalance{Day: s.Lines[0].Day, Amount: fmt.Sprint(opening)}
	s.Closing = &fsm.BankBalance{Day: "2026-" + until, Amount: fmt.Sprint(balance)}
	return s
}

// debited returns the receipts of a debit.
func debited(day, account string, minor uint64, reference string) [][]byte {
	r := fsm.WithdrawalReceipt{
		ReceiptHead: head(fsm.KindWithdrawal, day), Withdrawal: fsm.DebitID(reference), Account: account, Asset: treasury.Asset, Amount: amount(minor), Payee: "note", By: "ann,ben",
	}
	r.Step, r.Action, r.State, r.Legs = 1, "withdraw", "requested", []fsm.ReceiptLeg{{From: account, To: "leaving", Amount: r.Amount}}
	list := [][]byte{strict.Encode(r)}
	r.Step, r.Action, r.State, r.Legs, r.Reference = 2, "payout", "sent", nil, reference
	list = append(list, strict.Encode(r))
	r.Step, r.Action, r.State, r.Legs = 3, "paid", "paid", []fsm.ReceiptLeg{{From: "leaving", To: "external/BLOCK", Amount: r.Amount}}
	return append(list, strict.Encode(r))
}

func (h history) books(t *testing.T, month string) *Books {
	t.Helper()
	period, _ := Month(month) // the whole time for ""
	e := exportOf(t, "2026-12-24", h.receipts...)
	e.Owed = h.owed
	b, err := New(e, euros, period)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.FollowBank(banklines.Book{}.After(h.statements...)); err != nil {
		t.Fatal(err)
	}
	if err := addAll(b, h.receipts...); err != nil {
		t.Fatal(err)
	}
	return b
}

// closes checks some closing balances of a month, and its findings. Each of those is a part of the finding's text and
// details, after "!" if the books are incomplete.
func (h history) closes(t *testing.T, month string, balances map[string]int64, findings ...string) {
	t.Helper()
	b := h.books(t, month)
	for account, want := range balances {
		got := new(big.Int)
		if b.closing[account] != nil {
			got = b.closing[account]
		}
		if got.Cmp(big.NewInt(want)) != 0 {
			t.Errorf("%s ends with %v in %s, want %d:\n%s", month, got, account, want, journalOf(t, b))
		}
	}
	fits := func(f Finding, want string) bool {
		part, incomplete := strings.CutPrefix(want, "!")
		return f.Incomplete == incomplete && strings.Contains(f.Text+"\n"+strings.Join(f.Details, "\n"), part)
	}
	if got := b.Findings(); !slices.EqualFunc(got, findings, fits) {
		t.Errorf("%s has the findings %+v, want %q", month, got, findings)
	}
}

// routine is autumn with statements. The first is of a month before the founding, and the second spans two months.
// The fee of October is recorded in November.
func routine() history {
	return history{
		receipts: slices.Concat(autumn(), debited("2026-11-06", "treasury", 490, "fee 1")),
		statements: []*fsm.RecordStatement{
			statementOf("Giro", 0, "08-31", "08-30 100000 / noted_in 100000 BANK;  1 | x"),
			statementOf("giro", 100000, "10-31", "09-29 50000 / deposit 50000 bank 2", "10-31 -490 / debit 490 fee 1"),
			statementOf("giro", 149510, "11-30", "11-04 -300 / paid 300 =wire, 7"),
		},
	}
}

func TestMonthsCloseWithTheBank(t *testing.T) {
	h := routine()
	h.closes(t, "2026-07", map[string]int64{giro: 0}, "begin after the period, on 2026-08-30")
	h.closes(t, "2026-08", map[string]int64{giro: 100000, suspense: 0, "liabilities:payers:city": -100000})
	h.closes(t, "2026-09", map[string]int64{giro: 150000, suspense: 0, debits: 0})
	h.closes(t, "2026-10", map[string]int64{giro: 149510, suspense: 0, debits: 490, "liabilities:payouts": 0})
	h.closes(t, "2026-11", map[string]int64{giro: 149210, suspense: 0, debits: 0, "liabilities:payouts": 0})
	h.closes(t, "2026-12", map[string]int64{giro: 149210, suspense: 0}, "end on 2026-11-30, before 2026-12-24")

	const fee = `
2026-10-31 * bank | debit
    assets:bank:giro  -4.90 EUR
    assets:suspense  4.90 EUR
`
	text := journalOf(t, h.books(t, "2026-10"))
	for _, want := range []string{fee, "2026-10-31 * (21) treasury | fee 1, debit (note)\n    expenses:debits  4.90 EUR", "assets:bank:giro  0.00 EUR = 1495.10 EUR"} {
		if !strings.Contains(text, want) {
			t.Errorf("October lacks %s:\n%s", want, text)
		}
	}
	if text := journalOf(t, h.books(t, "2026-11")); strings.Contains(text, "fee 1") {
		t.Errorf("November names the fee of October:\n%s", text)
	}
}

func TestReservationIsNoExpense(t *testing.T) {
	const acme = "expenses:payees:acme"
	h := routine()
	h.closes(t, "2026-10", map[string]int64{acme: 0, approved: 0, reserved: -300, appropriations: 300})
	h.closes(t, "2026-11", map[string]int64{acme: 300, reserved: 0, appropriations: 0})

	none := "no statement of the bank is recorded"
	vetoed := history{receipts: append(autumn()[:6], paid("2026-11-02", 3, "veto", "timelocked", "cancelled", fsm.ReceiptLeg{From: "treasury/reserved", To: "treasury"}))}
	vetoed.closes(t, "2026-11", map[string]int64{acme: 0, reserved: 0, appropriations: 0, suspense: 150000}, none)
	back := history{receipts: append(autumn()[:7], paid("2026-11-02", 4, "rollback", "executed", "rolled_back", fsm.ReceiptLeg{From: "payee/acme/held", To: "treasury"}))}
	back.closes(t, "2026-11", map[string]int64{acme: 0, reserved: 0, appropriations: 0}, none)
}

func TestMoneyThatComesBackLowersItsExpense(t *testing.T) {
	const acme, refund = "expenses:payees:acme", "refund from payee/acme B9"
	for name, tt := range map[string]struct {
		line     string
		receipts [][]byte
		want     map[string]int64
	}{
		"a refund": {"12-02 120 / deposit 120 " + refund, [][]byte{deposited("2026-12-20", "treasury", "120", refund)}, map[string]int64{acme: -120}},
		"a refund that was a mistake": {
			"12-02 120 void / noted_in 120 " + refund + " / debit 120 return of " + refund,
			append([][]byte{deposited("2026-12-20", "treasury", "120", refund)}, debited("2026-12-21", "treasury", 120, "return of "+refund)...),
			map[string]int64{acme: 0, debits: 0},
		},
		"a fee":            {"12-02 490 / deposit 490 return of fee 1", [][]byte{deposited("2026-12-20", "treasury", "490", "return of fee 1")}, map[string]int64{debits: -490}},
		"money of a payer": {"12-02 120 / deposit 120 " + refund, [][]byte{deposited("2026-12-20", "payer/city", "120", refund)}, map[string]int64{acme: 0}},
	} {
		t.Run(name, func(t *testing.T) {
			h := routine()
			h.receipts, h.statements = append(h.receipts, tt.receipts...), append(h.statements, statementOf("giro", 149210, "12-24", tt.line))
			maps.Copy(tt.want, map[string]int64{contributions: -50000, suspense: 0})
			h.closes(t, "2026-12", tt.want)
		})
	}
}

// Released programs book these deposits as contributions.
func TestPlainBooksHaveNoRefunds(t *testing.T) {
	receipts := append(routine().receipts, deposited("2026-12-20", "treasury", "120", "refund from payee/acme B9"), deposited("2026-12-20", "treasury", "490", "return of fee 1"))
	b, err := New(exportOf(t, "2026-12-24", receipts...), euros, Period{})
	if err == nil {
		err = addAll(b, receipts...)
	}
	if err != nil || b.closing[contributions].Int64() != -50610 || strings.Contains(journalOf(t, b), "acme | refund") {
		t.Errorf("%v\n%s", err, journalOf(t, b))
	}
}

func TestCorrectedDepositStaysInItsMonth(t *testing.T) {
	h := history{
		receipts: slices.Concat([][]byte{deposited("2026-10-02", "payer/city", "700", "B4")}, debited("2026-11-09", "payer/city", 700, "return of B4"),
			[][]byte{deposited("2026-11-09", "payer/town", "700", "correction of B4")}),
		statements: []*fsm.RecordStatement{statementOf("giro", 0, "11-30", "09-30 700 / noted_in 700 B4 / debit 700 return of B4 / deposit 700 correction of B4")},
	}
	for _, month := range []string{"2026-09", "2026-10", "2026-11"} {
		h.closes(t, month, map[string]int64{giro: 700, suspense: 0, "liabilities:payers:city": 0, "liabilities:payers:town": -700})
	}
}

func TestSuspenseIsExplained(t *testing.T) {
	h := history{
		receipts: [][]byte{deposited("2026-09-02", "treasury", "900", "before the lines"), deposited("2026-12-05", "treasury", "11", "typo")},
		statements: []*fsm.RecordStatement{
			statementOf("giro", 900, "10-15", "10-01 -200 / noted_out 200", "10-15 -30 / noted_out 30"),
			statementOf("giro", 670, "12-24", "10-15 30 / noted_in 30", "10-31 -70 / noted_out 70 TV-1", "11-02 70 / failed 70 TV-1"), // it continues a day
			statementOf("savings", 0, "12-24", "10-02 200 / noted_in 200"),
		},
	}
	h.closes(t, "2026-10", map[string]int64{giro: 630, bank + ":savings": 200, suspense: 70},
		"the ledger has 0.70 EUR more than the bank\n2026-10-01  9.00 EUR  from before the period\n2026-10-01  -9.00 EUR  bank | balance before the first recorded line\n2026-10-31  0.70 EUR  bank | debit")
	h.closes(t, "2026-11", map[string]int64{giro: 700, suspense: 0})
	h.closes(t, "2026-12", map[string]int64{giro: 700, suspense: 11}, "2026-12-05  0.11 EUR  (11) treasury | typo, deposit, in no line of the bank")
}

// troubled has a gap in October, an undecided line in November, and a debit that waits in December, on a day that the
// cluster has not reached. Its second bank account has no balances.
func troubled() history {
	h := history{
		receipts: [][]byte{deposited("2026-10-02", "treasury", "900", "B1")},
		statements: []*fsm.RecordStatement{
			statementOf("giro", 0, "09-29", "09-03 900 / deposit 900 B1"),
			statementOf("giro", 850, "11-30", "10-20 -5 / noted_out 5", "10-20 5 / noted_in 5", "11-04 -100"),
			statementOf("giro", 750, "12-25", "12-25 -7 / debit 7 fee 2"),
			statementOf("Épargne 1", 0, "12-01", "12-01 3 / noted_in 3"),
		},
	}
	h.statements[1].Lines[2].Text = `x; y | "z" date:2020-01-01`
	h.statements[3].Opening = nil
	return h
}

func TestIncompleteBooks(t *testing.T) {
	h := troubled()
	gap, undecided := "!from 2026-09-29 to 2026-10-20 the bank's balance falls by 0.50 EUR", "!2026-11-04  -1.00 EUR  bank | undecided debit"
	h.closes(t, "2026-09", map[string]int64{giro: 900, suspense: 0}, gap)
	h.closes(t, "2026-10", map[string]int64{giro: 850, suspense: 50}, gap, "that no recorded line explains")
	h.closes(t, "2026-11", map[string]int64{giro: 750, suspense: 150}, undecided, "1.50 EUR more")
	h.closes(t, "2026-12", map[string]int64{giro: 743, suspense: 154}, "has balances", undecided, `!0.07 EUR  debit "fee 2"`, "not zero on 2026-12-25")

	b := h.books(t, "2026-11")
	for i, write := range []func(io.Writer) error{b.WriteJournal, b.WriteBeancount, b.WriteTable, b.WriteBalances} {
		var out strings.Builder
		if err := write(&out); err != nil || strings.Count(out.String(), "INCOMPLETE: the books have 1 undecided line") != 1 {
			t.Errorf("format %d: %v\n%s", i, err, out.String())
		}
	}

	h.owed = []api.Withdrawal{{Account: "treasury", Amount: "7", Reference: "Fee 2"}}
	h.closes(t, "2026-12", nil, "has balances", undecided, "not zero")
}

func TestLongFindingsAreShortened(t *testing.T) {
	var lines []string
	for i := range maxDetails + 3 {
		lines = append(lines, fmt.Sprint("10-01 ", i+1))
	}
	h := history{statements: []*fsm.RecordStatement{statementOf("giro", 0, "10-31", lines...)}}
	h.closes(t, "2026-10", map[string]int64{giro: 91}, "!\nand 3 more", "the bank has 0.91 EUR more")
}

// The last day of a table is that of its last movement, so books whose statements end early may be whole.
func TestBooksSayWhereTheirStatementsEnd(t *testing.T) {
	h := troubled()
	h.statements = h.statements[:1]
	h.closes(t, "2026-10", nil, "end on 2026-09-29, before 2026-10-31")
	b := h.books(t, "2026-10")
	for i, write := range []func(io.Writer) error{b.WriteJournal, b.WriteBeancount, b.WriteTable, b.WriteBalances} {
		var out strings.Builder
		if err := write(&out); err != nil || strings.Count(out.String(), "NOT CONFIRMED: the recorded balances of "+giro+" end on 2026-09-29") != 1 {
			t.Errorf("format %d: %v\n%s", i, err, out.String())
		}
	}
}
