package treasury

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

func DepositCommand() *cli.Command {
	return &cli.Command{
		Name:  "deposit",
		Usage: "create the command that records money received from outside the cluster",
		Description: `The reference is that of the bank for the payment, not that of the payer. Each one counts
once, so a payment entered twice is credited once.

   tallyvault deposit --account payer/grid --amount 1500.00 --reference "bank 2025-17" \
      --key ann.key --genesis genesis.json --post

A file of the bank records all payments whose text names an account, such as payer/grid, with
the bank's own references. You sign them one after the other. Everything else is listed, with
the reason, and exit status 1. To look first, use --check.

   tallyvault deposit --camt statement.xml --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(AccountFlags()[1],
			&cli.StringFlag{Name: "account", Usage: "`ACCOUNT` that receives the money, such as payer/grid"},
			shell.AmountToType("amount", "money received"),
			&cli.StringFlag{Name: "reference", Usage: "`TEXT` that identifies the payment"},
			&cli.StringFlag{Name: "camt", Usage: "`FILE` of the bank (camt.053 or camt.054) with the payments"},
			signing.UsedReferencesFlag(),
		),
		Before: shell.NeedsUnless("camt", "account", "amount", "reference"),
		Action: deposit,
	}
}

func deposit(c *cli.Context) error {
	if c.IsSet("camt") {
		return depositAnswers(c)
	}
	account := c.String("account")
	if account != string(treasury.Treasury) && !strings.Contains(account, "/") {
		return shell.WithAdvice(shell.Usage("--account %s: want treasury, payer/NAME or provider/NAME", account), "Did you mean payer/%s or provider/%s?", account, account)
	}
	amount, err := shell.TypedAmount(c, "amount")
	if err != nil {
		return err
	}
	if err := signing.CheckUnusedReferences(c, false, c.String("reference")); err != nil {
		return err
	}
	if err := warnOfSameDeposit(c, c.String("account"), c.String("reference"), amount); err != nil {
		return err
	}
	return signing.RunThreshold(c, "deposit", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.Deposit{
			ThresholdHeader: h, Account: account, Asset: treasury.Asset, Amount: amount, Reference: c.String("reference"),
		}, nil
	})
}
