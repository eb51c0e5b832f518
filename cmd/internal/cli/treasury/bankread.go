package treasury

import (
	"cmp"
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// bankFormats names the files that all commands read.
const bankFormats = "camt.052, camt.053, camt.054, MT940 or CSV, also several in a zip archive"

// statementFlags name the file of the bank that a command records.
func statementFlags() []cli.Flag {
	return append([]cli.Flag{
		&cli.StringFlag{Name: "statement", Usage: "`FILE` of the bank: " + bankFormats},
		&cli.StringFlag{Name: "camt", Usage: "the same as --statement `FILE`"},
	}, readingFlags()...)
}

// hasStatement reports whether one of these flags is given.
func hasStatement(c *cli.Context) bool { return c.IsSet("statement") || c.IsSet("camt") }

// readingFlags say how the file of a bank is read.
func readingFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "amount-column", Usage: "csv: `TITLE` or number of the column with the amounts"},
		&cli.StringFlag{Name: "out-column", Usage: "csv: `TITLE` or number of the column for money that went out, or for fees on top of the amounts"},
		&cli.StringSliceFlag{Name: "ignore-column", Usage: "csv: `TITLE` or number of a column that means nothing, repeatable"},
		&cli.StringFlag{Name: "in-word", Usage: "csv: the `WORD` that marks money that came in, if a column has the signs in words"},
		&cli.StringSliceFlag{Name: "booked-word", Usage: "csv: a further `WORD` that marks a booked row in a column for the status, repeatable"},
		&cli.StringFlag{Name: "dates", Usage: "csv: day-first or month-first, for dates such as 03/04/26 (default: detected)"},
		AccountFlags()[1],
		&cli.StringFlag{Name: "bank-account", Usage: "`NUMBER` of the committee's bank account as the file has it, if that is no IBAN"},
		signing.UsedReferencesFlag(),
	}
}

// readStatement reads the file of a bank. It refuses that of another account than the committee's, if that is known.
func readStatement(c *cli.Context, path string, money phrase.Money) (s bankstatement.Statement, err error) {
	o := bankstatement.Options{
		Money: money, Amount: c.String("amount-column"), Out: c.String("out-column"), Ignore: c.StringSlice("ignore-column"),
		In: c.String("in-word"), Booked: c.StringSlice("booked-word"), Dates: c.String("dates"),
	}
	if o.Dates != "" && o.Dates != bankstatement.DayFirst && o.Dates != bankstatement.MonthFirst {
		return s, shell.Usage("--dates %q: want %s or %s", o.Dates, bankstatement.DayFirst, bankstatement.MonthFirst)
	}
	own, err := ownIBAN(c)
	if err != nil {
		return s, err
	}
	o.Account = cmp.Or(c.String("bank-account"), own)
	if s, err = bankstatement.Read(path, o); errors.As(err, new(*bankstatement.OtherAccountError)) {
		return s, shell.WithAdvice(err, "Download the statement of the committee's account. If this is one of its accounts, name it with --iban, or with --bank-account if it is no IBAN.")
	}
	return s, err
}

// ownIBAN returns the IBAN of the committee, or "".
func ownIBAN(c *cli.Context) (string, error) {
	if !c.IsSet("iban") {
		return "", nil
	}
	own, err := sepa.FindRecipient(c.String("iban"))
	if err != nil {
		return "", shell.Usage("--iban: %v", err)
	}
	return own.IBAN, nil
}
