package treasury

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/accounting"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func treasuryExportCommand() *cli.Command {
	return &cli.Command{
		Name: "export", Usage: "export the books, or all treasury data as JSON",
		Description: `The books have a transaction for every receipt that moved money. Export them as a journal for
hledger or Beancount, or as CSV with one row for each posting. --balances writes one row for each
account instead. runbooks/accounting.md explains the accounts.

A month begins with its opening balances, which equal the closing balances of the month
before. Days begin at midnight UTC. The command fails if the receipts do not add up to the
balances in the cluster's ledger.

With --bank-days the books follow the statements that the admins have recorded, and close with
the bank's balances. A payment is an expense from its execution. If the balances show a gap
between statements, or a line is undecided or not booked yet, the file says so and the exit status
is 1. If no statement covers the end of the period, a warning and the file say so, and the status
is 0. Without the flag, a transfer has the day of its record, and a payment is an expense from its
approval.

   tallyvault treasury export --month 2026-11 --bank-days --format hledger --out 2026-11.journal
   tallyvault treasury export --month 2026-11 --bank-days --format csv --out 2026-11.csv
   tallyvault treasury export --month 2026-11 --bank-days --format csv --balances --out balances.csv
   tallyvault treasury export --from 2026-01-01 --until 2027-01-01 --bank-days --format beancount --out 2026.beancount

JSON is the exact response of /v1/treasury/export, the same from every node at the same log
entry. /v1/schemas/TreasuryExport documents the fields.

   tallyvault treasury export --json --out treasury.json --key auditor.key --genesis genesis.json`,
		Flags: slices.Concat([]cli.Flag{
			formatFlag(formatJSON, formatHledger, formatBeancount, formatCSV),
			&cli.BoolFlag{Name: "balances", Usage: "with --format csv: one row for each account"},
			&cli.BoolFlag{Name: "bank-days", Usage: "follow the bank's recorded statements: their days and their balances"},
		}, PeriodFlags(), shell.ReadFlags(shell.OutFlag("the export"))),
		Action: treasuryExport,
	}
}

func treasuryExport(c *cli.Context) error {
	write, err := bookWriter(c)
	if err != nil {
		return err
	}
	period, err := PeriodOf(c)
	if err != nil {
		return err
	}
	if write == nil && period != (accounting.Period{}) {
		return shell.Usage("the JSON export has no period: choose --format hledger, beancount or csv")
	}
	if write == nil && c.Bool("bank-days") {
		return shell.Usage("--bank-days is for the books: choose --format hledger, beancount or csv")
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	if write == nil {
		export, err := OpenExport(ctx, node, nil)
		if err != nil {
			return err
		}
		defer export.Close()
		return shell.WriteOutputFrom(c, export)
	}
	writeBooks := func(books *accounting.Books) error {
		return writeWhole(c, func(out io.Writer) error { return write(books, out) })
	}
	if c.Bool("bank-days") {
		return exportBankDays(ctx, c, node, period, writeBooks)
	}
	books, err := readBooks(ctx, c, node, period, true)
	if err != nil {
		return err
	}
	if err := writeBooks(books); err != nil {
		return err
	}
	if status, err := node.Status(ctx); err == nil && hasBankRecords(status) { // the file is whole without this hint
		shell.PrintMessage(c, "These books have the days of the records. For books that close with the bank's statements, add --bank-days.\n")
	}
	return nil
}

// exportBankDays writes books that follow the bank. It also writes incomplete ones, since they show where the money is missing.
func exportBankDays(ctx context.Context, c *cli.Context, node *client.Client, period accounting.Period, write func(*accounting.Books) error) error {
	status, err := node.Status(ctx)
	if err != nil {
		return fmt.Errorf("requesting the protocol version: %w", err)
	}
	books, err := readBankBooks(ctx, c, node, period)
	if err != nil {
		return err
	}
	if err := write(books); err != nil {
		return err
	}
	if !hasBankRecords(status) {
		shell.WarnOfInput(c, "the committee runs protocol version %d, which cannot record the bank's statements. record-statement offers the activation of version 4.", status.Rules.Active)
	}
	findings := books.Findings()
	for _, f := range findings {
		shell.WarnOfInput(c, "%s", f.Text)
		for _, detail := range f.Details {
			shell.PrintVerbatim(c, "  "+detail+"\n") // a payer's text may look like a command
		}
		shell.PrintMessage(c, "  %s\n", f.Next)
	}
	if slices.ContainsFunc(findings, func(f accounting.Finding) bool { return f.Incomplete }) {
		return shell.WithAdvice(errors.New("the books are written, but they are incomplete"), "Take the steps above, and export again under a new file name.")
	}
	return nil
}

// OpenExport returns the exact answer of the API. The caller must close it.
func OpenExport(ctx context.Context, node *client.Client, query url.Values) (io.ReadCloser, error) {
	return node.GetStream(ctx, string(api.GetTreasuryExport), query)
}

// bookWriter returns the function that writes the chosen format, or nil for JSON.
func bookWriter(c *cli.Context) (func(*accounting.Books, io.Writer) error, error) {
	format, err := formatOf(c)
	if err != nil {
		return nil, err
	}
	if c.Bool("balances") && format != formatCSV {
		return nil, shell.Usage("--balances is for --format csv")
	}
	switch format {
	case formatJSON:
		return nil, nil
	case formatHledger:
		return (*accounting.Books).WriteJournal, nil
	case formatBeancount:
		return (*accounting.Books).WriteBeancount, nil
	case formatCSV:
		if c.Bool("balances") {
			return (*accounting.Books).WriteBalances, nil
		}
		return (*accounting.Books).WriteTable, nil
	}
	return nil, shell.Usage("--format %q: want json, hledger, beancount or csv", format)
}
