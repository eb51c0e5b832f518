package treasury

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
)

func treasuryPayoutsCommand() *cli.Command {
	flags := signing.ThresholdFlags(append([]cli.Flag{
		formatFlag(formatText, formatCSV, formatSEPA),
		&cli.StringFlag{Name: "again", Usage: "write the file or list with this `ID` again, such as TV-20261223-221530-3F9A"},
		NotAtBankFlag(), TakeFromFlag(),
		&cli.BoolFlag{Name: "retry", Usage: "also retry failed transfers, and include those that a recovery left as not sent"},
		&cli.BoolFlag{Name: "by-hand", Usage: "prepare manual transfers to any kind of account instead of a SEPA file (implied unless the currency is EUR)"},
		shell.RowsFlag(),
	}, AccountFlags()...)...)
	return &cli.Command{
		Name: "payouts", Usage: "list pending bank transfers, or write a file for the bank",
		Description: `Lists the withdrawals and the payments to payees that wait for a bank transfer. Those without a
valid IBAN, and those that failed or were not sent before a recovery, are listed separately with
the reason. NEW marks an account to which its owner has never been paid. TAKES marks a withdrawal
with the money of a monthly claim, which "claim pay" should pay instead.

   tallyvault treasury payouts
   tallyvault treasury payouts --format csv --out 2026-12-24.csv

--format sepa writes a pain.001 file for the bank. The admins first record a reference for every
transfer. One admin posts that command, and the others approve it. Then write the file, with the
ID that was shown to the first admin. Save the committee's bank account beforehand with
"tallyvault use".

   tallyvault use --holder "Solar Fund" --iban "DE89 3704 0044 0532 0130 00"
   tallyvault treasury payouts --key ann.key --post
   tallyvault command approve ID --key ben.key
   tallyvault treasury payouts --format sepa --again TV-20261223-221530-3F9A --out 2026-12-24.xml

If you have all keys, do this in one step: pass --submit, --format sepa, --out and a --key for
each admin. After an interruption, run the same command again: it resumes, and nothing is paid
twice.

Outside SEPA, the same steps produce a list of transfers that you make manually, each with its
reference.

   tallyvault treasury payouts --by-hand --key ann.key --post
   tallyvault treasury payouts --format csv --again TV2612233F9A --out 2026-12-24.csv

From protocol version 4 on, the cluster records who writes a file or list, and no other admin gets
its transfers. If the bank never got them, another admin adds --not-at-bank --take-from ADMIN.`,
		Flags:  append(slices.DeleteFunc(flags, func(f cli.Flag) bool { return f.Names()[0] == "out" }), shell.OutFlag("the list, or the file for the bank,")),
		Action: treasuryPayouts,
	}
}

// AccountFlags describe the bank account of the committee.
func AccountFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "holder", Usage: "`NAME` of the holder of the committee's bank account"},
		&cli.StringFlag{Name: "iban", Usage: "`IBAN` of the committee's bank account"},
		&cli.StringFlag{Name: "bic", Usage: "`BIC` of its bank, if the bank requires one"},
		&cli.StringFlag{Name: "holder-address", Usage: "postal `ADDRESS` of the holder, for transfers to or from countries such as CH and GB: \"Hauptstr. 12, 4020 Linz, AT\""},
	}
}

func treasuryPayouts(c *cli.Context) error {
	format, err := shell.Choice(c, "format")
	if err != nil {
		return err
	}
	if err := CheckTakeFrom(c); err != nil {
		return err
	}
	switch mode, bank := signing.ModeOf(c), format == formatSEPA; {
	case bank && (c.Bool("by-hand") || bankname.IsList(c.String("again"))):
		return shell.Usage("manual transfers are in a list, not in a file for the bank: use --format csv or text")
	case c.IsSet("again") && !mode.Post && !mode.DryRun:
		return writeAgain(c, strings.ToUpper(c.String("again")))
	case mode.Addressed() || mode.Previews():
		return recordPayouts(c)
	case bank:
		return shell.Usage("a file for the bank has only transfers whose references are recorded: add --submit and the keys of the admins, or --again with the ID of an earlier file")
	}
	p, err := readPayouts(c)
	if err != nil {
		return err
	}
	for _, f := range p.bank.Cautions(p.Ready) {
		if !f.New {
			shell.WarnOfInput(c, "%s", f)
		}
	}
	if format == formatCSV {
		return writeWhole(c, table.Sheet{Rows: p.rows(), Numbers: []string{"Amount"}}.CSV)
	}
	if c.Bool("json") {
		return shell.PrintJSON(c, p)
	}
	width := resultWidth(c)
	defer shell.PrintTakes(c, p.recorded...)
	return shell.WriteOutput(c, []byte(width.Fold(phrase.Escape(p.text(width)))))
}

// PayingAccount returns the bank account of the committee.
func PayingAccount(c *cli.Context) (sepa.Account, error) {
	if !c.IsSet("holder") || !c.IsSet("iban") {
		err := shell.Usage("--holder and --iban must be given: the file names the bank account that pays")
		if shell.InPage(c) {
			return sepa.Account{}, err
		}
		return sepa.Account{}, shell.WithAdvice(err, "Save them once: tallyvault use --holder NAME --iban IBAN")
	}
	a, err := sepa.NewAccount(c.String("holder"), c.String("iban"), c.String("bic"), c.String("holder-address"))
	if err != nil {
		return a, shell.Usage("%v", err)
	}
	return a, nil
}
