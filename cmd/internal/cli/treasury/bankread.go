package treasury

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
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

// sharedVariables are the flags whose variables have the usual names. Those of the others begin with BANK_, because
// the importer has flags of the same names for other files.
var sharedVariables = []string{"amount-column", "out-column", "ignore-column", "in-word", "booked-word", "dates"}

// readingFlags say how the file of a bank is read.
func readingFlags() (flags []cli.Flag) {
	for _, s := range bankstatement.Settings() {
		var variables []string
		if !slices.Contains(sharedVariables, s.Name) {
			variables = []string{shell.VariableOf("bank-" + s.Name)}
		}
		if s.Repeatable() {
			flags = append(flags, &cli.StringSliceFlag{Name: s.Name, Usage: "csv: " + s.Usage + ", repeatable", EnvVars: variables})
		} else {
			flags = append(flags, &cli.StringFlag{Name: s.Name, Usage: "csv: " + s.Usage, EnvVars: variables})
		}
	}
	return append(flags,
		&cli.StringFlag{Name: "bank-format", Usage: "csv: read the table with the answers that you have saved under this `NAME`"},
		&cli.StringFlag{Name: "save-bank-format", Usage: "csv: save how the table was read under a `NAME`, for --bank-format NAME next time"},
		AccountFlags()[1],
		&cli.StringFlag{Name: "bank-account", Usage: "`NUMBER` of the committee's bank account as the file has it, if that is no IBAN"},
		signing.UsedReferencesFlag(),
	)
}

// readStatement reads the file of a bank, and asks the questions that it leaves open. It refuses that of another
// account than the committee's, if that is known.
func readStatement(c *cli.Context, path string, money phrase.Money) (bankstatement.Statement, error) {
	o, err := statementOptions(c, money)
	if err != nil {
		return bankstatement.Statement{}, err
	}
	s, _, err := shell.ReadAsking(c, bankstatement.Reader(shell.Files(c), path, o))
	switch name := c.String("bank-format"); {
	case errors.As(err, new(*bankstatement.OtherAccountError)):
		return s, shell.WithAdvice(err, "Download the statement of the committee's account. If this is one of its accounts, name it with --iban, or with --bank-account if it is no IBAN.")
	case err != nil && name != "":
		return s, shell.WithAdvice(err, "It was read with --bank-format %[1]s. If the bank has changed its table, read it without that, and with --save-bank-format %[1]s.", phrase.Quote(name))
	case err != nil:
		return s, err
	}
	return s, saveBankFormat(c, s)
}

// statementOptions returns the saved format with the flags on top.
func statementOptions(c *cli.Context, money phrase.Money) (bankstatement.Options, error) {
	o, err := savedBankFormat(c.String("bank-format"))
	if err != nil {
		return o, err
	}
	for _, s := range bankstatement.Settings() {
		values := c.StringSlice(s.Name)
		if !s.Repeatable() {
			values = []string{c.String(s.Name)}
		}
		for _, value := range values {
			if value == "" && s.Name != "booked-word" { // an empty cell can mark a booked row
				continue
			}
			if err := o.Set(s.Name, value); err != nil {
				return o, shell.Usage("%v", err)
			}
		}
	}
	own, err := ownIBAN(c)
	if err != nil {
		return o, err
	}
	o.Money = money
	o.Account = cmp.Or(c.String("bank-account"), own)
	return o, nil
}

// savedBankFormat returns the options that are saved under a name, or none for "".
func savedBankFormat(name string) (o bankstatement.Options, err error) {
	if name == "" {
		return o, nil
	}
	text, err := settings.ReadBankFormat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return o, shell.Usage("--bank-format %s: you have saved none with this name; save one with --save-bank-format", phrase.Quote(name))
	}
	if err != nil {
		return o, err
	}
	if o, err = bankstatement.ParseAnswers(text); err != nil {
		return o, fmt.Errorf("the bank format %s, %w", name, err)
	}
	return o, nil
}

// saveBankFormat saves how a table was read, for the next file of the same bank.
func saveBankFormat(c *cli.Context, s bankstatement.Statement) error {
	name := c.String("save-bank-format")
	switch {
	case name == "":
		return nil
	case s.Answers == nil:
		return shell.Usage("--save-bank-format is for csv files and workbooks; other files need no answers")
	case s.Check() != nil:
		shell.PrintMessage(c, "The answers are not saved, because the file has problems with them.\n")
		return nil //nolint:nilerr // the verb reports these problems
	}
	path, err := settings.WriteBankFormat(name, bankstatement.FormatAnswers(s.Answers))
	if err != nil {
		return fmt.Errorf("saving the bank format: %w", err)
	}
	shell.PrintMessage(c, "Saved the answers in %s. Next time: --bank-format %s\n", path, name)
	if len(s.Unsaved) > 0 {
		shell.PrintMessage(c, "Not saved, because it holds only for this file: %s\n", doubt.Typed(s.Unsaved))
	}
	return nil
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
