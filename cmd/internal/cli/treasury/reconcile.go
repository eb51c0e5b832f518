package treasury

import (
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func treasuryReconcileCommand() *cli.Command {
	return &cli.Command{
		Name: "reconcile", Usage: "compare a bank statement with the books", ArgsUsage: "STATEMENT",
		Description: `STATEMENT is a file from the committee's bank: CSV, or camt.053, also several in a zip archive.
Movements are found by the reference of the transfer and the amount. The others are listed
with the reason and the next step: those that only the bank has, and those that only the books
have. Nothing is changed.

   tallyvault treasury reconcile statement.csv --month 2026-11 --key auditor.key --genesis genesis.json

The column with the amounts is found by its title or by the balance. If that is not clear, name
it. Rows that cannot be read are listed, and the exit status is 1.

   tallyvault treasury reconcile statement.csv --amount-column "Paid in" --out-column "Paid out"`,
		Flags: append(append(shell.PeriodFlags(),
			&cli.StringFlag{Name: "amount-column", Usage: "`TITLE` or number of the column with the amounts in a CSV file"},
			&cli.StringFlag{Name: "out-column", Usage: "`TITLE` or number of the column for money that went out, if it has its own"},
			AccountFlags()[1], signing.UsedReferencesFlag(), shell.ReaderKeyFlag(), shell.StaleFlag(), shell.JSONFlag()), shell.ClusterFlags()...),
		Action: treasuryReconcile,
	}
}

// errUnread ends a comparison that may lack a movement.
var errUnread = errors.New("not every movement on the statement was read: see the list above")

func treasuryReconcile(c *cli.Context) error {
	period, err := shell.PeriodOf(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	statement, err := readStatement(c, money)
	if err != nil {
		return err
	}
	books, err := readBooks(ctx, c, node, period)
	if err != nil {
		return err
	}
	if err := continueOldBooks(c, books); err != nil {
		return err
	}
	r, err := books.Reconcile(statement)
	if err != nil {
		return err
	}
	err = shell.Print(c, r, reconciliationWords(r, money))
	if err == nil && (len(r.Unread) > 0 || r.Missing != "0") {
		return errUnread
	}
	return err
}

// readStatement reads the file that the command names.
func readStatement(c *cli.Context, money phrase.Money) (bankstatement.Statement, error) {
	path := c.Args().First()
	statement, err := bankstatement.Read(path, money, bankstatement.Columns{Amount: c.String("amount-column"), Out: c.String("out-column")})
	if err != nil {
		return statement, err
	}
	return statement, checkAccounts(c, path, statement.Accounts)
}

// checkAccounts refuses a bank's file about another account than the committee's, if that is known.
func checkAccounts(c *cli.Context, path string, accounts []string) error {
	if !c.IsSet("iban") {
		return nil
	}
	own, err := sepa.FindRecipient(c.String("iban"))
	if err != nil {
		return shell.Usage("--iban: %v", err)
	}
	for _, account := range accounts {
		if account != own.IBAN {
			return shell.WithAdvice(fmt.Errorf("%s is about the account %s, and yours is %s", path, account, own.IBAN), "If both belong to the committee, name the other one with --iban.")
		}
	}
	return nil
}

func reconciliationWords(r accounting.Reconciliation, money phrase.Money) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d of %s on the statement are in the books", r.Matched, phrase.Count(uint64(r.Movements), "movement"))
	if r.First != "" {
		fmt.Fprintf(&b, ", from %s to %s", r.First, r.Last)
	}
	b.WriteString(".\n")
	if len(r.Unread) > 0 {
		fmt.Fprintf(&b, "\nNOT READ, %s:\n", phrase.Count(uint64(len(r.Unread)), "row"))
	}
	for _, u := range r.Unread {
		fmt.Fprintf(&b, "  %d: %s\n    %s\n", u.Line, words.Line(strings.Join(u.Cells, " | ")), u.Problem)
	}
	if r.Missing != "0" {
		fmt.Fprintf(&b, "\nThe balance on the statement changes by %s more than its movements add up to. A row is missing or misread.\n", money.Amount(r.Missing))
	}
	writeDifferences(&b, "In the books with another reference, probably", r.Perhaps, money)
	writeDifferences(&b, "Only on the statement", r.Statement, money)
	if len(r.Books) > 0 {
		rows := [][]string{{"  date", "amount", "reference", "party", "receipt"}}
		for _, t := range r.Books {
			rows = append(rows, []string{"  " + t.At.Format("2006-01-02"), money.Amount(t.Amount), words.Line(t.Reference), words.Line(t.Party), t.Receipt})
		}
		b.WriteString("\nOnly in the books:\n" + words.Columns(rows, 1))
	}
	b.WriteString("\n" + balanceWords(r, money))
	return b.String()
}

func writeDifferences(b *strings.Builder, title string, list []accounting.Difference, money phrase.Money) {
	if len(list) > 0 {
		fmt.Fprintf(b, "\n%s:\n", title)
	}
	for _, d := range list {
		fmt.Fprintf(b, "  %s  %s  %s\n    %s\n", d.Date, money.Amount(d.Amount), words.Line(d.Text), words.Line(d.Reason))
		if d.Next != "" {
			fmt.Fprintf(b, "    next: %s\n", d.Next)
		}
	}
}

// balanceWords compares the balances. If the statement has none, it says with which it should end.
func balanceWords(r accounting.Reconciliation, money phrase.Money) string {
	number := func(text string) *big.Int {
		n, _ := new(big.Int).SetString(text, 10)
		return n
	}
	sum := func(plus, minus string) string { return new(big.Int).Sub(number(plus), number(minus)).String() }
	differences := sum(r.OnlyStatement, r.OnlyBooks)
	if r.AtBank == nil {
		expected := sum(r.InBooks.Closing, sum("0", differences))
		return fmt.Sprintf("The books end with %s in the bank. With the differences, the statement should end with %s.\n", money.Amount(r.InBooks.Closing), money.Amount(expected))
	}
	before := sum(r.AtBank.Opening, r.InBooks.Opening)
	rows := [][]string{
		{"", "bank", "assets:bank", "difference"},
		{"at the beginning", money.Number(r.AtBank.Opening), money.Number(r.InBooks.Opening), money.Number(before)},
		{"only on the statement", "", "", money.Number(r.OnlyStatement)},
		{"only in the books", "", "", money.Number(sum("0", r.OnlyBooks))},
		{"at the end", money.Number(r.AtBank.Closing), money.Number(r.InBooks.Closing), money.Number(sum(r.AtBank.Closing, r.InBooks.Closing))},
	}
	return words.Columns(rows, 1, 2, 3)
}
