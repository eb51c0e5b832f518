package words

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/treasury"
)

// LineName returns the name by which people refer to a line of the bank: its day, its amount with a sign, and its
// number unless that is 0, such as 2027-01-31:-4.90:1.
func LineName(money phrase.Money, n treasury.Line) string {
	text := quoted.Name(n.Day) + ":" + signOfLine(n) + money.Plain(n.Amount.String())
	if n.Number > 0 {
		text += fmt.Sprint(":", n.Number)
	}
	return text
}

func signOfLine(n treasury.Line) string {
	if n.Credit {
		return "+"
	}
	return "-"
}

// BankLine describes a line without its bookings. The bank's texts are quoted, since strangers write them.
func BankLine(money phrase.Money, n treasury.Line) string {
	text := LineName(money, n)
	if n.Evidence.Text != "" {
		text += " " + quoted.Text(n.Evidence.Text)
	}
	if n.Evidence.ID != "" && !strings.HasPrefix(n.Evidence.ID, "~") { // that is a hash of a row, and says nothing to people
		text += ", reference " + quoted.Text(n.Evidence.ID)
	}
	if n.Evidence.Balance != "" {
		text += ", balance " + signedAmount(money, n.Evidence.Balance)
	}
	return text
}

// LineEffects says what a line does to the books, in one clause for its state and one for each booking.
func LineEffects(money phrase.Money, n treasury.Line) (clauses []string) {
	isShown := func(account treasury.AccountID) bool {
		return slices.ContainsFunc(n.Bookings, func(k treasury.Booking) bool { return k.Account == account })
	}
	others := slices.DeleteFunc(slices.Clone(n.Accounts), isShown)
	switch hold := LineHold(money, n); {
	case n.State == treasury.LineVoid:
		clauses = append(clauses, "VOID: the bank has no such line")
	case hold != "":
		clauses, others = append(clauses, "UNDECIDED: "+hold), nil
	case n.State == treasury.LineUndecided:
		clauses = append(clauses, "UNDECIDED")
	}
	if len(others) > 0 { // they count only if a veto makes a debit undecided
		clauses = append(clauses, "it concerns "+accountList(others))
	}
	return append(clauses, bookings(money, n)...)
}

// LineHold says what a line holds back, or returns "".
func LineHold(money phrase.Money, n treasury.Line) string {
	if n.State != treasury.LineUndecided || n.Credit {
		return ""
	}
	var held []string
	if !slices.Equal(n.Accounts, []treasury.AccountID{treasury.Treasury}) && len(n.Accounts) > 0 {
		held = append(held, accountList(n.Accounts))
	}
	if n.HoldsBackByAmount() {
		held = append(held, "this amount")
		if rest := n.Unexplained(); !rest.IsZero() && rest != n.Amount {
			held = append(held, "its unexplained "+money.Amount(rest.String()))
		}
	}
	if held == nil {
		return ""
	}
	return "it holds back all transfers of " + strings.Join(held, ", and of ")
}

func accountList(accounts []treasury.AccountID) string {
	return phrase.List(Each(accounts, func(account treasury.AccountID) string { return quoted.Name(string(account)) }), "and")
}

func bookings(money phrase.Money, n treasury.Line) []string {
	return Each(n.Bookings, func(k treasury.Booking) string { return Booking(money, k) })
}

// RevisedLine describes the revision of a line that a command asks for, without its bookings.
func RevisedLine(money phrase.Money, n treasury.Line) string {
	if n.Revision == 1 {
		return BankLine(money, n)
	}
	return fmt.Sprintf("%s, in place of its revision %d", BankLine(money, n), n.Revision-1)
}

// Booking describes one booking of a line.
func Booking(money phrase.Money, k treasury.Booking) string {
	amount, account, reference := money.Amount(k.Amount.String()), quoted.Name(string(k.Account)), quoted.Text(k.Reference)
	switch {
	case k.Kind == treasury.BookDeposit:
		return fmt.Sprintf("credit %s to %s, as %s", amount, account, reference)
	case k.Kind == treasury.BookDebit:
		return fmt.Sprintf("debit %s from %s, as %s", amount, account, reference)
	case k.Kind == treasury.BookPaid:
		return fmt.Sprintf("the transfer %s of %s to %s is paid", reference, amount, account)
	case k.Kind == treasury.BookFailed:
		return fmt.Sprintf("the transfer %s of %s to %s came back", reference, amount, account)
	case !k.Kind.IsNoted():
		return "the unknown booking " + quoted.Name(string(k.Kind))
	}
	direction := "out"
	if k.Kind.IsCredit() {
		direction = "in"
	}
	if k.Reference == "" {
		return fmt.Sprintf("%s %s, WITHOUT a record in the books", amount, direction)
	}
	if k.Account != "" {
		return fmt.Sprintf("%s %s, booked before for %s as %s", amount, direction, account, reference)
	}
	return fmt.Sprintf("%s %s, noted for %s", amount, direction, reference)
}

// BankBalance describes one end of a statement, or returns "" if the statement has none.
func BankBalance(money phrase.Money, b *fsm.BankBalance) string {
	if b == nil {
		return ""
	}
	return signedAmount(money, b.Amount) + " on " + quoted.Name(b.Day)
}

// signedAmount writes minor units with a sign. Until the cluster has checked them, they may be any text.
func signedAmount(money phrase.Money, minor string) string {
	if n, valid := new(big.Int).SetString(minor, 10); !valid || n.String() != minor {
		return quoted.Text(minor)
	}
	return money.Amount(minor)
}

// StatementLines returns the revisions that a statement asks for.
func StatementLines(b *fsm.RecordStatement) []treasury.Line {
	return Each(b.Lines, func(l fsm.StatementLine) treasury.Line { return l.Line(b.BankAccount) })
}

func (d Describer) statement(b *fsm.RecordStatement) []string {
	money := d.ClusterMoney()
	lines := []string{fmt.Sprintf("Records %s of the bank account %+q. Each counts by itself.", phrase.Count(uint64(len(b.Lines)), "line"), b.BankAccount)}
	if b.Opening != nil {
		lines = append(lines, "Opening balance: "+BankBalance(money, b.Opening)+".")
	}
	for i, n := range StatementLines(b) {
		lines = append(lines, fmt.Sprintf("%d. %s: %s.", i+1, RevisedLine(money, n), strings.Join(LineEffects(money, n), "; ")))
	}
	if b.Closing != nil {
		lines = append(lines, "Closing balance: "+BankBalance(money, b.Closing)+".")
	}
	return lines
}

func take(b *fsm.TakeTransfers) []string {
	lines := []string{
		fmt.Sprintf("States that the signer takes %s to the bank, in the document %+q.", phrase.Count(uint64(len(b.References)), "transfer"), b.Document),
		"References: " + strings.Join(Each(b.References, quoted.Text), ", ") + ".",
	}
	if b.Replaces != nil {
		lines = append(lines, fmt.Sprintf("TAKES THEM OVER from %s and the document %+q. If the bank has that document, they are paid twice.", name(b.Replaces.By), b.Replaces.Document))
	}
	return lines
}
