package treasury

import (
	"context"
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

   tallyvault treasury export --month 2026-11 --format hledger --out 2026-11.journal
   tallyvault treasury export --month 2026-11 --format csv --out 2026-11.csv
   tallyvault treasury export --month 2026-11 --format csv --balances --out balances.csv
   tallyvault treasury export --from 2026-01-01 --until 2027-01-01 --format beancount --out 2026.beancount

JSON is the exact response of /v1/treasury/export, the same from every node at the same log
entry. /v1/schemas/TreasuryExport documents the fields.

   tallyvault treasury export --json --out treasury.json --key auditor.key --genesis genesis.json`,
		Flags: slices.Concat([]cli.Flag{
			formatFlag(formatJSON, formatHledger, formatBeancount, formatCSV),
			&cli.BoolFlag{Name: "balances", Usage: "with --format csv: one row for each account"},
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
	books, err := readBooks(ctx, c, node, period, true)
	if err != nil {
		return err
	}
	return writeWhole(c, func(out io.Writer) error { return write(books, out) })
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
