package treasury

import (
	"cmp"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

func recordPayoutCommand() *cli.Command {
	return &cli.Command{
		Name: "record-payout", Usage: "record the results of bank transfers", ArgsUsage: "[ID]",
		Description: `Reads a bank statement or a payment status report (pain.002). It matches the transfers by their
references and compares the amounts. Before you sign, it lists every movement and how it will be
recorded. If one needs a decision, the exit status is 1. That includes an unexplained credit with
the amount of a transfer, and a transfer that the bank holds. From protocol version 4 on, record
statements with "treasury record-statement" instead.

   tallyvault treasury record-payout --statement statement.xml --key ann.key --post

Without --statement, it records the result of one transfer:

   tallyvault treasury record-payout ID --reference "wire 7" --result paid --key ann.key --post

After a recovery, the list has the whole command for each transfer whose record was lost.
During the pause, --all-lost records all of them whose account the statement names:

   tallyvault treasury record-payout --statement statement.xml --all-lost --key ann.key --post

--lost records one. It debits the account, so that its owner cannot withdraw the same money
again. An account that lacks the money owes it; the same command with --result failed cancels
that debt:

   tallyvault treasury record-payout --lost payer/city --amount 12.50 --payee "City, AT61 1904 3002 3457 3201" \
      --reference "wire 9" --key ann.key --post

The same form cancels an owed correction that was a mistake:

   tallyvault treasury record-payout --lost provider/sola --amount 350.00 --reference "correction connections/1" \
      --result failed --key ann.key --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(append([]cli.Flag{
			&cli.StringFlag{Name: "lost", Usage: "`ACCOUNT` whose withdrawal was paid and then lost in a recovery"},
			shell.AmountToType("amount", "with --lost: money that the bank paid"),
			&cli.StringFlag{Name: "payee", Usage: "with --lost: the recipient on the bank statement, as `TEXT`"},
			&cli.BoolFlag{Name: "all-lost", Usage: "with --statement, in the pause after a recovery: also record the transfers whose records were lost"},
			referenceFlag(),
			shell.ChoiceFlag(cli.StringFlag{Name: "result", Usage: "`RESULT` of the transfer (unknown blocks a second attempt)"},
				treasury.Paid.String(), treasury.Failed.String(), treasury.Unknown.String()),
			shell.RowsFlag(),
		}, statementFlags()...)...),
		Before: checkRecordPayout,
		Action: recordPayout,
	}
}

func checkRecordPayout(c *cli.Context) error {
	switch {
	case c.IsSet("lost") && (c.NArg() > 0 || hasStatement(c)):
		return shell.Usage("--lost records one transfer that has no ID: pass neither an ID nor --statement")
	case c.Bool("all-lost") && !hasStatement(c):
		return shell.Usage("--all-lost needs --statement, which has the transfers")
	case c.IsSet("lost") && c.String("result") == "failed": // the reference names the owed row
		return shell.RequireFlags(c, "amount", "reference")
	case c.IsSet("lost"):
		return shell.RequireFlags(c, "amount", "payee", "reference")
	case c.IsSet("amount") || c.IsSet("payee"):
		return shell.Usage("--amount and --payee are for --lost: the cluster has the terms of all other withdrawals")
	case hasStatement(c):
		return nil
	}
	if err := shell.RequireArguments(c, 1, 1); err != nil {
		return err
	}
	return shell.RequireFlags(c, "reference", "result")
}

func recordPayout(c *cli.Context) (err error) {
	b := fsm.RecordPayout{Result: c.String("result")}
	switch {
	case c.IsSet("lost"): // a recovery has lost its withdrawal
		b.Account, b.Payee, b.Result = c.String("lost"), c.String("payee"), cmp.Or(b.Result, "paid")
		b.Amount, err = shell.TypedAmount(c, "amount")
	case hasStatement(c):
		return recordStatement(c)
	default:
		b.Withdrawal, b.PaymentTerms, err = requestedPayout(c)
	}
	if err != nil {
		return err
	}
	return signing.RunThreshold(c, "record_payout", func(h fsm.ThresholdHeader) (any, error) {
		b.ThresholdHeader, b.Reference = h, typedReference(c)
		return b, nil
	})
}
