package banklines

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// statement parses "100: 3+50 4-20 5-20:1", an opening balance and lines with their days in January. It computes the
// balances. A line that ends with "v" voids the one with its key.
func statement(text string) *fsm.RecordStatement {
	opening, lines, _ := strings.Cut(text, ": ")
	balance, _ := strconv.Atoi(opening)
	b := &fsm.RecordStatement{BankAccount: "giro 1"}
	for word := range strings.FieldsSeq(lines) {
		var day, amount int
		var l fsm.StatementLine
		_, _ = fmt.Sscanf(word, "%1d%d:%d", &day, &amount, &l.Number)
		balance += amount
		l.Day, l.Credit, l.Amount, l.Balance = fmt.Sprintf("2027-01-%02d", day), amount > 0, fsm.Amount{Lo: uint64(max(amount, -amount))}, fmt.Sprint(balance)
		if l.Void = strings.HasSuffix(word, "v"); l.Void {
			l.Seen = 1
		}
		b.Lines = append(b.Lines, l)
	}
	if !b.Lines[0].Void {
		b.Opening = &fsm.BankBalance{Day: b.Lines[0].Day, Amount: opening}
		b.Closing = &fsm.BankBalance{Day: b.Lines[len(b.Lines)-1].Day, Amount: fmt.Sprint(balance)}
	}
	return b
}

func TestGaps(t *testing.T) {
	for name, tt := range map[string]struct {
		statements []string
		start      int64
		want       string
	}{
		"one after the other":          {[]string{"100: 1+50 2-20", "130: 4-30"}, 100, ""},
		"out of order":                 {[]string{"130: 4-30", "100: 1+50 2-20"}, 100, ""},
		"overlapping":                  {[]string{"100: 1+50 2-20", "150: 2-20 4-30", "100: 1+50"}, 100, ""},
		"one is missing":               {[]string{"100: 1+50", "130: 4-30"}, 100, "01..04 -20"},
		"it comes late":                {[]string{"100: 1+50", "130: 4-30", "150: 2-20"}, 100, ""},
		"a day in three parts":         {[]string{"130: 1-25", "100: 1+50", "150: 1-20"}, 100, ""},
		"the middle of a day is lost":  {[]string{"100: 1+50", "130: 1-25"}, 100, "01..01 -20"},
		"a day that ends as it began":  {[]string{"100: 1-70", "30: 1+70", "100: 2+5"}, 100, ""},
		"one entry under two days":     {[]string{"100: 1+50 2-20", "100: 1+50 3-20"}, 100, "01..03 20"},
		"one of the two is void":       {[]string{"100: 1+50 2-20", "100: 1+50 3-20", "150: 3-20v"}, 100, ""},
		"a file of another account":    {[]string{"100: 3+50", "900: 1+7 2+8"}, 900, "02..03 -815"},
		"that file is void":            {[]string{"100: 3+50", "900: 1+7 2+8", "900: 1+7v 2+8v"}, 100, ""},
		"an overdrawn account":         {[]string{"10: 1-50", "-40: 2-50"}, 10, ""},
		"the gap does not blame later": {[]string{"100: 1+50", "130: 4-30", "100: 6+1"}, 100, "01..04 -20"},
	} {
		var book Book
		for _, text := range tt.statements {
			book = book.After(statement(text))
		}
		var got []string
		for _, g := range book.Gaps() {
			got = append(got, fmt.Sprintf("%s..%s %v", g.From[8:], g.Until[8:], g.Missing))
		}
		if start := book.Runs()[0].Opening; strings.Join(got, ", ") != tt.want || start.Cmp(big.NewInt(tt.start)) != 0 {
			t.Errorf("%s: the book starts with %v and has the gaps %q, want %d and %q", name, start, got, tt.start, tt.want)
		}
		if later := book.GapsAt("2027-01-05", "2027-01-09"); len(later) > 0 {
			t.Errorf("%s: later days have the gaps %v", name, later)
		}
	}
}

func TestOpeningIsBeforeLinesWithoutBalances(t *testing.T) {
	bare := statement("0: 1+50 2-20")
	bare.Opening, bare.Closing = nil, nil
	if _, balance := (Book{}).After(bare).Opening(); balance != nil {
		t.Errorf("lines without balances begin with %v", balance)
	}
	book := Book{}.After(bare, statement("130: 4-30"))
	if day, balance := book.Opening(); day != "2027-01-01" || balance.String() != "100" || book.Name() != "giro1" {
		t.Errorf("%s begins on %s with %v", book.Name(), day, balance)
	}
}

func TestBankAccountsAreComparedLikeAddresses(t *testing.T) {
	first, second, other := statement("0: 1+5"), statement("5: 2+5"), statement("70: 1+5")
	second.BankAccount, other.BankAccount = "GIRO-1", "savings"
	book := Book{}.After(first, second, other)
	if own := book.Of("giro1"); len(book.BankAccounts()) != 2 || len(own.Lines) != 2 || len(own.Statements) != 2 || own.Gaps() != nil {
		t.Errorf("the accounts are %q, and one of them has %+v", book.BankAccounts(), own)
	}
}
