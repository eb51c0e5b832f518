package treasury

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func treasuryDebitCommand() *cli.Command {
	return &cli.Command{
		Name: "debit", Usage: "record a bank fee or another loss from the bank account",
		Description: `Debits an account without a transfer. If its balance is too low, the account owes the amount and
is debited as soon as it has the money. From protocol version 4 on, "treasury record-statement"
books the fees on a statement. For a wrong deposit use "deposit reverse". A reference is refused
before you sign if it was used before, or if a posted or delayed command has it.

   tallyvault treasury debit --account treasury --amount 4.90 --reference "debit 2026-12-31 4.90" \
      --note "bank fee" --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.StringFlag{Name: "account", Value: string(treasury.Treasury), Usage: "`ACCOUNT` to debit: treasury, payer/NAME or provider/NAME"},
			shell.AmountToType("amount", "money that is gone"), referenceFlag(),
			&cli.StringFlag{Name: "note", Usage: "explanatory `TEXT` for the books and the owner's statement"},
		),
		Before: shell.Needs("amount", "reference", "note"),
		Action: func(c *cli.Context) error {
			amount, err := shell.TypedAmount(c, "amount")
			if err = cmp.Or(checkAccount(c), err); err != nil {
				return err
			}
			return runDebit(c, fsm.Debit{Account: c.String("account"), Amount: amount, Reference: typedReference(c), Note: c.String("note")})
		},
	}
}

// checkAccount checks the form of --account.
func checkAccount(c *cli.Context) error {
	if account := c.String("account"); account != string(treasury.Treasury) && !strings.Contains(account, "/") {
		return shell.WithAdvice(shell.Usage("--account %s: want treasury, payer/NAME or provider/NAME", account), "Did you mean payer/%s or provider/%s?", account, account)
	}
	return nil
}

func referenceFlag() cli.Flag {
	return &cli.StringFlag{Name: "reference", Usage: "`TEXT` that identifies the bank transfer; each reference can be used once"}
}

// typedReference returns --reference in the form that the cluster accepts.
func typedReference(c *cli.Context) string {
	reference := payouts.Encode(c.String("reference"))
	if reference != c.String("reference") && reference != "" {
		shell.PrintMessage(c, "The cluster stores this reference as %q.\n\n", reference)
	}
	return reference
}

// runDebit signs a debit.
func runDebit(c *cli.Context, b fsm.Debit) error {
	return signing.RunThreshold(c, "debit", func(h fsm.ThresholdHeader) (any, error) {
		b.ThresholdHeader = h
		return b, nil
	})
}

// accountNamed returns the account with an id or with that of its owner. It is empty if the reader has none such.
func accountNamed(ctx context.Context, node *client.Client, name string) (api.Account, error) {
	list, err := shell.FetchAccounts(ctx, node)
	if i := slices.IndexFunc(list, func(a api.Account) bool {
		return a.Account == name || a.Account == string(treasury.Payer(name)) || a.Account == string(treasury.Provider(name))
	}); i >= 0 {
		return list[i], nil
	}
	return api.Account{}, err
}

// reverseDeposit debits the account and the amount that the receipt of a deposit has.
func reverseDeposit(c *cli.Context) error {
	d, money, err := findDeposit(c, cmp.Or(c.Args().Get(1), c.String("reference")))
	if err != nil {
		return err
	}
	amount, err := strict.ParseAmount(d.Amount)
	stated := amount
	if err == nil && c.IsSet("amount") {
		stated, err = shell.AmountFlag(c, money, "amount")
	}
	if err != nil {
		return err
	}
	back := payouts.Encode(payouts.ReturnOf + d.Reference)
	if stated != amount || c.IsSet("account") && c.String("account") != d.Account {
		return shell.WithAdvice(fmt.Errorf("this is another deposit than you describe: %s", review.DepositWords(d, money)),
			"Pass the account and the amount as they were recorded, not the correct ones. If the bank reversed only a part: tallyvault treasury debit --account %s --amount PART --reference %s --note TEXT --post",
			phrase.Quote(d.Account), phrase.Quote(back))
	}
	if err := runDebit(c, fsm.Debit{Account: d.Account, Amount: amount, Reference: back, Note: cmp.Or(c.String("note"), "reversal of the deposit "+d.Reference)}); err != nil {
		return err
	}
	shell.Advise(c, "If the bank has the money, record it rightly once the reversal has taken effect:",
		"tallyvault deposit --account ACCOUNT --amount AMOUNT --reference "+phrase.Quote(payouts.Encode(payouts.CorrectionOf+d.Reference))+" --post")
	return nil
}

func findDeposit(c *cli.Context, reference string) (d api.Deposit, money phrase.Money, err error) {
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return d, money, err
	}
	defer done()
	found, err := client.Read(ctx, node, api.GetDeposits, url.Values{"reference": {payouts.Encode(reference)}})
	if err != nil {
		return d, money, fmt.Errorf("looking up the deposit %q: %w", reference, err)
	}
	if len(found.Deposits) == 0 || payouts.Normal(found.Deposits[0].Reference) != payouts.Normal(reference) {
		return d, money, shell.WithAdvice(fmt.Errorf("no deposit has the reference %q", reference), "The statement of the account shows its references: tallyvault statement NAME")
	}
	money, err = shell.ClusterMoney(ctx, c, node)
	return found.Deposits[0], money, err
}
