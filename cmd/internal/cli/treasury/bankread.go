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
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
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
		&cli.StringFlag{Name: "statement", Usage: "bank statement `FILE`: " + bankFormats},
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
		switch {
		case s.Repeatable():
			flags = append(flags, &cli.StringSliceFlag{Name: s.Name, Usage: "csv: " + s.Usage + ", repeatable", EnvVars: variables})
		case s.Choices != nil:
			flags = append(flags, shell.ChoiceFlag(cli.StringFlag{Name: s.Name, Usage: "csv: " + s.Usage, EnvVars: variables}, s.Choices...))
		default:
			flags = append(flags, &cli.StringFlag{Name: s.Name, Usage: "csv: " + s.Usage, EnvVars: variables})
		}
	}
	return append(append(flags, mapping.Flags()...),
		&cli.StringFlag{Name: "bank-format", Usage: "csv: use the saved format with this `NAME`, or the built-in " + phrase.List(bankstatement.ShippedFormats(), "or")},
		&cli.StringFlag{Name: "save-bank-format", Usage: "csv: save the layout for later files, for --require-mapping and for --bank-format `NAME`"},
		AccountFlags()[1],
		&cli.StringFlag{Name: "bank-account", Usage: "`NUMBER` of the committee's bank account as the file has it, if that is no IBAN"},
		signing.UsedReferencesFlag(),
	)
}

// readStatement reads the file of a bank with its confirmed mapping, and asks the questions that it leaves open. It refuses
// that of another account than the committee's, if that is known.
func readStatement(c *cli.Context, path string, money phrase.Money) (s bankstatement.Statement, err error) {
	o, format, err := namedBankFormat(c.String("bank-format"))
	if err != nil {
		return s, err
	}
	own, err := ownIBAN(c)
	if err != nil {
		return s, err
	}
	o.Money, o.Account = money, cmp.Or(c.String("bank-account"), own)
	given := tableFlags(c)
	if _, err := o.With(given); err != nil {
		return s, shell.Usage("%v", err)
	}
	file, err := bankstatement.Open(shell.Files(c), path)
	if err != nil {
		return s, err
	}
	s, err = mapping.Read(c, mapping.File[bankstatement.Statement]{
		Path: path, Owner: mapping.Owner{Kind: mapping.Bank, Account: o.Account}, Format: format, Flags: given,
		Read: func(flags []doubt.Flag, find doubt.Finder) (s bankstatement.Statement, _ []doubt.Layout, err error) {
			answered, err := o.With(flags)
			if err != nil {
				return s, nil, err
			}
			answered.Find = find
			if s, err = bankstatement.Read(file, answered); err != nil {
				return s, nil, fmt.Errorf("%s: %w", path, err)
			}
			return s, s.Layouts, nil
		},
		Sum:      func(s bankstatement.Statement) string { return s.Sums(money) },
		IsSound:  func(s bankstatement.Statement) bool { return s.Check() == nil },
		SaveFlag: "save-bank-format", FormatFlag: "bank-format",
		Save: func(s bankstatement.Statement, _ []doubt.Flag, mappings string) error {
			return saveBankFormat(c, s, mappings)
		},
	})
	switch {
	case errors.As(err, new(*bankstatement.OtherAccountError)):
		return s, shell.WithAdvice(err, "Download the statement of the committee's account. If this is one of its accounts, name it with --iban, or with --bank-account if it is no IBAN.")
	case errors.Is(err, mapping.ErrUnconfirmed):
		return s, fmt.Errorf("%s: %w", path, err)
	case err != nil && format.Text != "":
		return s, shell.WithAdvice(err, "It was read with --bank-format %[1]s. If the bank has changed its table, read it without that, and with --save-bank-format %[1]s.", phrase.Quote(format.Name))
	}
	return s, err
}

// tableFlags returns the flags of the command line that say how a table is read.
func tableFlags(c *cli.Context) (flags []doubt.Flag) {
	for _, s := range bankstatement.Settings() {
		values := c.StringSlice(s.Name)
		if !s.Repeatable() {
			values = []string{c.String(s.Name)}
		}
		for _, value := range values {
			if value != "" || s.Name == "booked-word" { // an empty cell can mark a booked row
				flags = append(flags, doubt.Flag{Name: s.Name, Value: value})
			}
		}
	}
	return flags
}

// namedBankFormat returns the options of a saved or shipped format, or none for "". A saved one comes first, since a
// later release may ship its name.
func namedBankFormat(name string) (o bankstatement.Options, format mapping.Format, err error) {
	if format.Name = name; name == "" {
		return o, format, nil
	}
	format.Text, err = settings.ReadBankFormat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist) && slices.Contains(bankstatement.ShippedFormats(), name):
		return bankstatement.Options{Shipped: name}, format, nil
	case errors.Is(err, fs.ErrNotExist):
		return o, format, shell.Usage("--bank-format %s: you have saved none with this name; save one with --save-bank-format", phrase.Quote(name))
	case err != nil:
		return o, format, err
	}
	if o, err = bankstatement.ParseAnswers(format.Text); err != nil {
		return o, format, fmt.Errorf("the bank format %s: %w", name, err)
	}
	return o, mapping.SavedFormat(name, format.Text), nil
}

// saveBankFormat saves how a table was read, for the next file of the same bank.
func saveBankFormat(c *cli.Context, s bankstatement.Statement, mappings string) error {
	if s.Answers == nil {
		return shell.Usage("--save-bank-format is for csv files and workbooks; other formats have a fixed layout")
	}
	name := c.String("save-bank-format")
	path, err := settings.WriteBankFormat(name, bankstatement.FormatAnswers(s.Answers)+mappings)
	if err != nil {
		return fmt.Errorf("saving the bank format: %w", err)
	}
	shell.PrintMessage(c, "Saved the bank format in %s. Next time: --bank-format %s\n", path, name)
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
