package treasury

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func treasuryWithdrawCommand() *cli.Command {
	return &cli.Command{
		Name: "withdraw", Usage: "request a payout from your account",
		Description: `For providers and payers. The cluster reserves the amount immediately. Then the admins record a
reference, make the bank transfer under it, and record the result. The output shows the
withdrawal ID. If the admins have registered your bank account, the money can go only there, and
you need no --payee.

   tallyvault treasury withdraw --amount 12.50 --key sunny.key --genesis genesis.json
   tallyvault treasury withdraw --amount 12.50 --payee "Sunny Meier, AT61 1904 3002 3457 3201" --key sunny.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			shell.AmountToType("amount", "money to pay out"),
			&cli.StringFlag{Name: "payee", Usage: "bank details or another `TEXT` that names the recipient (default: your registered account)"},
		}, signing.SingleFlags()...),
		Before: shell.Needs("amount"),
		Action: withdraw,
	}
}

func withdraw(c *cli.Context) error {
	amount, err := shell.TypedAmount(c, "amount")
	if err != nil {
		return err
	}
	return signing.Single{
		Name: "withdraw",
		Build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
			payee, err := withdrawalAddress(ctx, c, node, amount)
			return fsm.Withdraw{Header: h, Amount: amount, Payee: payee}, err
		},
	}.Run(c)
}

// withdrawalAddress returns --payee, or the registered account of the signer. It refuses another one, and with --check
// an amount that the account cannot pay.
func withdrawalAddress(ctx context.Context, c *cli.Context, node *client.Client, amount strict.Amount) (string, error) {
	owner, err := shell.KeyOwner(ctx, c, node)
	var a api.Account
	if err == nil {
		a, err = accountNamed(ctx, node, owner.Principal)
	}
	switch typed := c.String("payee"); {
	case err != nil && !c.IsSet("payee"): // with an address, the cluster's answer says more
		return "", fmt.Errorf("looking up your registered account: %w", err)
	case a.PayoutAddress == "" && !c.IsSet("payee"):
		return "", shell.Usage("--payee is required, because the admins have registered no account for %s", owner.Principal)
	case a.PayoutAddress != "" && typed != "" && !treasury.AccountID(a.Account).IsPaidTo(typed, a.PayoutAddress):
		return "", shell.WithAdvice(fmt.Errorf("%s is paid only to its registered account %s, and not to %s", a.Account, quoted.Text(a.PayoutAddress), quoted.Text(typed)),
			"Nothing was signed. Omit --payee, or ask the admins to register the other one: tallyvault account set %s ADDRESS --post", phrase.Quote(owner.Principal))
	}
	address := cmp.Or(c.String("payee"), a.PayoutAddress)
	if a.Account == "" || !signing.ModeOf(c).Check { // the cluster answers at once
		return address, nil
	}
	books := payouts.Books{Money: shell.KnownMoney(c), Accounts: map[string]api.Account{a.Account: a}}
	for _, found := range books.Check([]fsm.PayoutRow{{PaymentTerms: fsm.PaymentTerms{Account: a.Account, Amount: amount, Payee: address}}}) {
		if found.Holds {
			return "", shell.WithAdvice(errors.New(found.Cause), "%s", found.Next)
		}
	}
	return address, nil
}

func treasuryCancelWithdrawalCommand() *cli.Command {
	return &cli.Command{
		Name: "cancel-withdrawal", Usage: "cancel a withdrawal that you requested", ArgsUsage: "ID",
		Description: `For the owner of the account, for example after a wrong IBAN. The money returns to the account
immediately. This works until the admins have recorded the bank transfer, and again after one
that failed. "tallyvault treasury withdrawals" shows the ID.

   tallyvault treasury cancel-withdrawal ID --key sunny.key --genesis genesis.json`,
		Flags: signing.SingleFlags(),
		Action: func(c *cli.Context) error {
			id, err := shell.IDArgument(c, api.KindWithdrawal)
			if err != nil {
				return err
			}
			return signing.RunSingle(c, "cancel_withdrawal", func(h fsm.Header) (any, error) { return fsm.CancelWithdrawal{Header: h, Withdrawal: id}, nil })
		},
	}
}

func treasuryPayoutCommand() *cli.Command {
	return &cli.Command{
		Name: "payout", Usage: "record a payout's bank reference before you transfer it", ArgsUsage: "[ID]",
		Description: `   tallyvault treasury payout ID --reference "wire 7" --key ann.key --genesis genesis.json --post

With --to, it pays a provider or a payer without a withdrawal request, and only to the registered
account. A company then needs no key that can withdraw.

   tallyvault treasury payout --to sunny --amount 120.00 --reference "sunny 2026-11" --key ann.key --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(referenceFlag(),
			&cli.StringFlag{Name: "to", Usage: "instead of an ID: `NAME` of a provider or payer with a registered account"}, shell.AmountToType("amount", "with --to: money to pay out"),
		),
		Before: func(c *cli.Context) error {
			if !c.IsSet("to") && (!c.IsSet("amount") || c.NArg() > 0) {
				return cmp.Or(shell.RequireArguments(c, 1, 1), shell.RequireFlags(c, "reference"), refuseFlags(c, "a withdrawal has its own amount", "amount"))
			}
			if c.NArg() > 0 {
				return shell.Usage("pass the ID of a withdrawal or --to, not both")
			}
			return shell.RequireFlags(c, "to", "amount", "reference")
		},
		Action: func(c *cli.Context) error {
			find := requestedPayout
			if c.IsSet("to") {
				find = unrequestedPayout
			}
			id, terms, err := find(c)
			if err != nil {
				return err
			}
			b := fsm.Payout{Withdrawal: id, Reference: typedReference(c), PaymentTerms: terms}
			return signing.RunThreshold(c, "payout", func(h fsm.ThresholdHeader) (any, error) {
				b.ThresholdHeader = h
				return b, nil
			})
		},
	}
}

// refuseFlags returns an error if one of the flags is set.
func refuseFlags(c *cli.Context, why string, names ...string) error {
	if i := slices.IndexFunc(names, c.IsSet); i >= 0 {
		return shell.Usage("%s, so --%s does not work with it", why, names[i])
	}
	return nil
}

// requestedPayout reads the terms of the withdrawal in the first argument, so that the other admins find them in the command.
func requestedPayout(c *cli.Context) (id [32]byte, terms fsm.PaymentTerms, err error) {
	if id, err = shell.IDArgument(c, api.KindWithdrawal); err != nil {
		return id, terms, err
	}
	err = shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		e, err := node.Explain(ctx, api.KindWithdrawal+"/"+shell.ArgumentID(c))
		if err != nil {
			return err
		}
		if e.Withdrawal == nil {
			return fmt.Errorf("withdrawal %s was cancelled by its owner, or recalled", shell.ArgumentID(c))
		}
		terms, err = payouts.Terms(*e.Withdrawal)
		return err
	})(c)
	return id, terms, err
}

// unrequestedPayout returns the terms of a payout to the registered account of --to.
func unrequestedPayout(c *cli.Context) (none [32]byte, terms fsm.PaymentTerms, err error) {
	err = shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		money, err := shell.ClusterMoney(ctx, c, node)
		if err != nil {
			return err
		}
		amount, err := shell.AmountFlag(c, money, "amount")
		if err != nil {
			return err
		}
		a, err := accountNamed(ctx, node, c.String("to"))
		terms = fsm.PaymentTerms{Account: a.Account, Amount: amount, Payee: a.PayoutAddress}
		switch id := treasury.AccountID(a.Account); {
		case err != nil:
			return err
		case !id.Spendable() || id == treasury.Treasury:
			return shell.WithAdvice(fmt.Errorf("--to %s: no provider or payer has this name", c.String("to")), "See tallyvault accounts. A payee is paid by a vote: tallyvault treasury submit --to NAME --amount AMOUNT --title TEXT")
		case a.PayoutAddress == "":
			return shell.WithAdvice(fmt.Errorf("%s has no registered account, so only its owner can request a payout", a.Account), "Register one: tallyvault account set --help")
		}
		if problem := payouts.ProblemByHand(api.Withdrawal{Payee: terms.Payee}); problem != "" && !signing.ModeOf(c).ToFile() {
			return shell.WithAdvice(errors.New(problem+"."), "Nothing was signed.")
		}
		return nil
	})(c)
	return none, terms, err
}

func treasuryRecallCommand() *cli.Command {
	return &cli.Command{
		Name: "recall", Usage: "cancel withdrawals on behalf of their owners", ArgsUsage: "[ID...]",
		Description: `For withdrawals that are requested or failed, if their owners cannot cancel them. The money
returns to the account. The money of a payment to a payee returns to the treasury.

   tallyvault treasury recall ID --key ann.key --genesis genesis.json --post

After a recovery, recall those of providers and payers that were never sent. Their owners may
have cancelled them in the lost history, and can request them again if they still want the money.

   tallyvault treasury recall --not-sent --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(shell.RowsFlag(), &cli.BoolFlag{Name: "not-sent", Usage: "instead of IDs: all withdrawals of providers and payers that a recovery left as not sent"}),
		Before: func(c *cli.Context) error {
			if c.Bool("not-sent") == (c.NArg() > 0) {
				return shell.Usage("pass either the IDs of withdrawals or --not-sent")
			}
			return nil
		},
		Action: recall,
	}
}

func recall(c *cli.Context) error {
	names, err := wholeIDs(c, api.KindWithdrawal)
	if err != nil {
		return err
	}
	if c.Bool("not-sent") {
		err = shell.Connected(func(ctx context.Context, _ *cli.Context, node *client.Client) error {
			list, err := client.ReadAll(ctx, node, api.GetWithdrawals, url.Values{"state": {treasury.Failed.String()}})
			for _, w := range list {
				if payouts.NotSent(w) && !treasury.AccountID(w.Account).IsPayee() {
					names = append(names, w.ID)
				}
			}
			return err
		})(c)
	}
	var ids [][32]byte
	for _, name := range names {
		id, wrong := envelope.ParseIdentity(name)
		ids, err = append(ids, id), errors.Join(err, wrong)
	}
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		shell.PrintMessage(c, "No withdrawal of a provider or payer is left as not sent.\n")
		return nil
	}
	parts := slices.Collect(slices.Chunk(ids, shell.MostRows(c, treasury.MaxRecalls)))
	return signing.RunSeveral(c, "recall", len(parts), func(i int, h fsm.ThresholdHeader) any { return fsm.Recall{ThresholdHeader: h, Withdrawals: parts[i]} })
}

// wholeIDs returns the ids that the arguments stand for, each once.
func wholeIDs(c *cli.Context, kind string) (ids []string, err error) {
	for _, typed := range c.Args().Slice() {
		id, err := shell.WholeID(c, kind, typed)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}
