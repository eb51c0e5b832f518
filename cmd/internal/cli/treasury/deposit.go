package treasury

import (
	"cmp"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

func DepositCommand() *cli.Command {
	return &cli.Command{
		Name: "deposit", Usage: "record money received from outside, or reverse a deposit", ArgsUsage: "[reverse] [REFERENCE]",
		Description: `Use the bank's reference for the payment, not the payer's. Each reference counts once, so a
payment entered twice is credited once. If it is already recorded with the same account and
amount, --post reports that and succeeds.

   tallyvault deposit --account payer/grid --amount 1500.00 --reference "bank 2025-17" \
      --key ann.key --genesis genesis.json --post

For a bank statement, use "treasury record-statement". Before protocol version 4, --statement
records all payments whose text names an account, such as payer/grid, with the amounts that the
bank booked. You confirm them together. A row that needs a decision is listed with the reason and
the next step, and the exit status is 1. To preview the result, pass --check.

   tallyvault deposit --statement statement.xml --key ann.key --genesis genesis.json --post

"deposit reverse" debits what a deposit has credited. It compares --account and --amount with the
receipt, and prints the reference for the corrected deposit. No later statement credits the
reversed one again.

   tallyvault deposit reverse "bank 2025-17" --account payer/grid --amount 1500.00 --key ann.key --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(append([]cli.Flag{
			&cli.StringFlag{Name: "account", Usage: "`ACCOUNT` that receives the money, such as payer/grid"},
			shell.AmountToType("amount", "money received"),
			&cli.StringFlag{Name: "reference", Usage: "`TEXT` that identifies the payment"},
			&cli.StringFlag{Name: "note", Usage: "with reverse: explanatory `TEXT` for the books and the owner's statement"},
		}, statementFlags()...)...),
		Before: checkDeposit,
		Action: deposit,
	}
}

func checkDeposit(c *cli.Context) error {
	switch first := c.Args().First(); {
	case first == "reverse" && (c.Args().Get(1) == "") == (c.String("reference") == ""):
		return shell.Usage("name the deposit to reverse once, by its reference: tallyvault deposit reverse REFERENCE --post")
	case first == "reverse":
		return cmp.Or(shell.Needs()(c), refuseFlags(c, "reverse applies to one deposit", "statement", "camt"))
	case c.NArg() > 0:
		return shell.Usage("%s takes no arguments other than reverse REFERENCE, found %q", c.Command.HelpName, first)
	case hasStatement(c):
		return nil
	}
	return shell.RequireFlags(c, "account", "amount", "reference")
}

func deposit(c *cli.Context) error {
	if c.NArg() > 0 {
		return reverseDeposit(c)
	}
	if hasStatement(c) {
		return depositStatement(c)
	}
	if err := checkAccount(c); err != nil {
		return err
	}
	account, reference := c.String("account"), typedReference(c)
	amount, err := shell.TypedAmount(c, "amount")
	if err != nil {
		return err
	}
	if err := signing.CheckUnusedReferences(c, false, reference); err != nil {
		return err
	}
	return signing.RunThreshold(c, "deposit", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.Deposit{
			ThresholdHeader: h, Account: account, Asset: treasury.Asset, Amount: amount, Reference: reference,
		}, nil
	})
}
