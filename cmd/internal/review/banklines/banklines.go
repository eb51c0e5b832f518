// Package banklines reads the bank's lines and statements that the cluster has recorded, and checks that their
// balances follow each other. The rules check no balance, since one bad file would then block all later ones.
package banklines

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Book has recorded lines, by key, and the statements in the order of their records.
type Book struct {
	Lines      []treasury.Line
	Statements []Statement
}

// A Statement has the balances of a recorded statement, in minor units.
type Statement struct {
	BankAccount      string
	From, Until      string // the day of its first line, and that of its closing balance
	Opening, Closing *big.Int
}

// Posted is a statement that waits for signatures.
type Posted struct {
	ID string
	*fsm.RecordStatement
}

// Read reads all lines and statements. A cluster has none before protocol version 4.
func Read(ctx context.Context, node *client.Client) (b Book, err error) {
	err = narrow.All(ctx,
		narrow.Into(&b.Lines, func(ctx context.Context) ([]treasury.Line, error) { return readLines(ctx, node, nil) }),
		narrow.Into(&b.Statements, func(ctx context.Context) ([]Statement, error) { return readStatements(ctx, node) }))
	return b, err
}

// ReadUndecided reads the undecided lines of all bank accounts.
func ReadUndecided(ctx context.Context, node *client.Client) ([]treasury.Line, error) {
	return readLines(ctx, node, url.Values{"state": {string(treasury.LineUndecided)}})
}

// ReadFrom reads the lines of all bank accounts from a day on.
func ReadFrom(ctx context.Context, node *client.Client, day time.Time) ([]treasury.Line, error) {
	return readLines(ctx, node, url.Values{"from": {day.UTC().Format(time.DateOnly)}})
}

func readLines(ctx context.Context, node *client.Client, query url.Values) (lines []treasury.Line, err error) {
	list, err := client.ReadAll(ctx, node, api.GetBankLines, query)
	if err != nil && !client.IsCode(err, string(fsm.NotFound)) { // an older node has no such list
		return nil, fmt.Errorf("requesting the recorded lines of the bank: %w", err)
	}
	for _, shown := range list {
		n, err := lineOf(shown)
		if err != nil {
			return nil, fmt.Errorf("%w: line %.100q: %w", client.ErrFalseAnswer, shown.Line, err)
		}
		lines = append(lines, n)
	}
	return lines, nil
}

func lineOf(l api.BankLine) (n treasury.Line, err error) {
	n = treasury.Line{
		BankAccount: l.BankAccount, Day: l.Day, Credit: l.Credit, Number: l.Number,
		Revision: l.Revision, State: treasury.LineState(l.State),
		Evidence: treasury.LineEvidence{ID: l.ID, Format: l.Format, Balance: l.Balance, Text: l.Text},
	}
	for _, account := range l.Accounts {
		n.Accounts = append(n.Accounts, treasury.AccountID(account))
	}
	for _, k := range l.Bookings {
		amount, err := decimal.Amount(k.Amount)
		if err != nil {
			return n, err
		}
		n.Bookings = append(n.Bookings, treasury.Booking{
			Kind: treasury.BookingKind(k.Kind), Amount: amount, Reference: k.Reference, Account: treasury.AccountID(k.Account),
		})
	}
	n.Amount, err = decimal.Amount(l.Amount)
	return n, err
}

func readStatements(ctx context.Context, node *client.Client) (statements []Statement, err error) {
	list, err := client.ReadAll(ctx, node, api.GetBankStatements, nil)
	if err != nil && !client.IsCode(err, string(fsm.NotFound)) {
		return nil, fmt.Errorf("requesting the recorded statements of the bank: %w", err)
	}
	for _, s := range list {
		statements = withStatement(statements, s.BankAccount, (*fsm.BankBalance)(s.Opening), (*fsm.BankBalance)(s.Closing))
	}
	return statements, nil
}

// withStatement adds a statement that has both balances. One balance alone does not say which lines lead to it.
func withStatement(list []Statement, bankAccount string, opening, closing *fsm.BankBalance) []Statement {
	if opening == nil || closing == nil {
		return list
	}
	s := Statement{BankAccount: bankAccount, From: opening.Day, Until: closing.Day, Opening: number(opening.Amount), Closing: number(closing.Amount)}
	if s.Opening == nil || s.Closing == nil {
		return list
	}
	return append(list, s)
}

// number returns nil for a text that is no number.
func number(text string) *big.Int {
	n, _ := new(big.Int).SetString(text, 10)
	return n
}

// Signed returns the amount of a line, below zero for a debit.
func Signed(n treasury.Line) *big.Int {
	amount := n.Amount.Big()
	if !n.Credit {
		amount.Neg(amount)
	}
	return amount
}

// Balances returns the balances before and after a line, or nil if its file had none.
func Balances(n treasury.Line) (before, after *big.Int) {
	if after = number(n.Evidence.Balance); after == nil {
		return nil, nil
	}
	return new(big.Int).Sub(after, Signed(n)), after
}

// BankAccounts returns the bank accounts of the book, each in the spelling that it has first.
func (b Book) BankAccounts() (list []string) {
	seen := map[string]bool{}
	add := func(account string) {
		if !seen[account] && !slices.ContainsFunc(list, func(known string) bool { return treasury.SameAddress(known, account) }) {
			list = append(list, account)
		}
		seen[account] = true
	}
	for _, n := range b.Lines {
		add(n.BankAccount)
	}
	for _, s := range b.Statements {
		add(s.BankAccount)
	}
	return list
}

// Of returns the part of the book that is about one bank account.
func (b Book) Of(bankAccount string) Book {
	other := map[string]bool{}
	isOther := func(account string) bool {
		if _, known := other[account]; !known {
			other[account] = !treasury.SameAddress(account, bankAccount)
		}
		return other[account]
	}
	return Book{
		Lines:      slices.DeleteFunc(slices.Clone(b.Lines), func(n treasury.Line) bool { return isOther(n.BankAccount) }),
		Statements: slices.DeleteFunc(slices.Clone(b.Statements), func(s Statement) bool { return isOther(s.BankAccount) }),
	}
}

// Name returns the bank account of a book that has exactly one, as the keys of lines spell it.
func (b Book) Name() string {
	n := treasury.Line{Day: "day", BankAccount: b.BankAccounts()[0]}
	return strings.Fields(n.Key())[1]
}

// ByKey returns the lines by their keys.
func (b Book) ByKey() map[string]treasury.Line {
	lines := make(map[string]treasury.Line, len(b.Lines))
	for _, n := range b.Lines {
		lines[n.Key()] = n
	}
	return lines
}

// After returns the book as it would be after some commands, if the cluster accepted all their bookings.
func (b Book) After(commands ...*fsm.RecordStatement) Book {
	lines, after := b.ByKey(), Book{Statements: slices.Clone(b.Statements)}
	for _, c := range commands {
		for _, l := range c.Lines {
			if n := l.Line(c.BankAccount); n.Revision == lines[n.Key()].Revision+1 {
				lines[n.Key()] = n
			}
		}
		after.Statements = withStatement(after.Statements, c.BankAccount, c.Opening, c.Closing)
	}
	for _, key := range slices.Sorted(maps.Keys(lines)) {
		after.Lines = append(after.Lines, lines[key])
	}
	return after
}
