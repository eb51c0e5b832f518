// Package treasury has the nouns that move or list money: treasury, deposit, statement and accounts.
package treasury

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:  "treasury",
		Usage: "propose, vote on and track payments from the treasury",
		Description: `A disbursement is one payment from the treasury. Its proposer writes a draft and opens
the vote. After approval a timelock runs, then the cluster pays. For some time after that
the committee can roll the payment back. People only propose, vote and veto; the cluster
does the rest by itself.

   tallyvault treasury submit payment.json --key ann.key --genesis genesis.json
   tallyvault treasury open ID --key ann.key --genesis genesis.json
   tallyvault treasury vote ID --verdict approve --key ben.key --genesis genesis.json
   tallyvault treasury status ID --key ben.key --genesis genesis.json`,
		Subcommands: append([]*cli.Command{
			treasuryExampleCommand(), treasurySubmitCommand(), treasuryAmendCommand(),
			treasuryStep("open", "start the vote on your draft", func(h fsm.Header, id [32]byte, _ *cli.Context) (any, error) {
				return fsm.Open{Header: h, Disbursement: id}, nil
			}),
			treasuryStep("cancel", "cancel your draft", func(h fsm.Header, id [32]byte, _ *cli.Context) (any, error) {
				return fsm.Cancel{Header: h, Disbursement: id}, nil
			}),
			treasuryVoteCommand(),
			treasuryStep("queue", "count the votes now and start the timelock if possible (the cluster does this by itself)", func(h fsm.Header, id [32]byte, _ *cli.Context) (any, error) {
				return fsm.Queue{Header: h, Disbursement: id}, nil
			}),
			treasuryStep("execute", "pay now if possible, or confirm a payment that needs two people", func(h fsm.Header, id [32]byte, _ *cli.Context) (any, error) {
				return fsm.Execute{Header: h, Disbursement: id}, nil
			}),
			treasuryStep("veto", "stop a disbursement that has not been paid yet", func(h fsm.Header, id [32]byte, c *cli.Context) (any, error) {
				return fsm.Veto{Header: h, Disbursement: id, Reason: c.String("reason")}, nil
			}, shell.ReasonFlag()),
			treasuryPauseCommand(), treasuryWithdrawCommand(), treasuryCancelWithdrawalCommand(),
		}, slices.Concat(treasuryThresholdCommands(), treasuryRuleCommands(), treasuryReads())...),
	}
}

// GovCommand is another name for the treasury commands, known from other systems.
func GovCommand() *cli.Command {
	return &cli.Command{
		Name: "gov", Usage: "another name for treasury",
		Description: "   tallyvault gov treasury list --key auditor.key --genesis genesis.json",
		Subcommands: []*cli.Command{Command()},
	}
}

// treasurySubmitCommand and treasuryAmendCommand read the proposal from a file, because it
// is too long for flags.
func treasurySubmitCommand() *cli.Command {
	return &cli.Command{
		Name: "submit", Usage: "propose a disbursement (as a draft)", ArgsUsage: "FILE",
		Description: `FILE is the proposal in JSON; "-" reads standard input. Amounts are strings, in minor
units: if people write 15.00 EUR, the file has "1500". Only title, destination and amount are
required:

   {"title": "Inverter", "destination": "provider/sunny", "amount": "1500",
    "memo": "invoice 12", "deps": [], "scheduled_epoch": "0"}

For a recipient outside the cluster, use the destination payee/NAME and write its bank
account to "payee". Before the payment, the admins register both: tallyvault treasury set-payee.
The output shows the id of the disbursement. "tallyvault treasury example" prints complete proposals.
` + durationsHelp + `

   tallyvault treasury submit payment.json --key ann.key --genesis genesis.json`,
		Flags: signing.SingleFlags(),
		Action: func(c *cli.Context) error {
			return withDisbursement(c, 1, func(b fsm.DisbursementBody) error {
				return signing.Single{Name: "propose", Build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
					err := errors.Join(warnOfUnknownPayee(ctx, c, node, b.Destination), warnOfSameInvoice(ctx, c, node, b, ""))
					return fsm.Propose{Header: h, DisbursementBody: b}, err
				}}.Run(c)
			})
		},
	}
}

// warnOfUnknownPayee prints that a payment waits until its recipient is registered.
func warnOfUnknownPayee(ctx context.Context, c *cli.Context, node *client.Client, destination string) error {
	name, outside := strings.CutPrefix(destination, "payee/")
	if !outside {
		return nil
	}
	payees, err := fetchPayees(ctx, node)
	if err != nil {
		return fmt.Errorf("requesting the payees: %w", err)
	}
	if !slices.ContainsFunc(payees, func(p api.Payee) bool { return p.Payee == name }) {
		shell.PrintMessage(c, "payee/%s is not registered yet. The payment waits after its vote until the admins register it: tallyvault treasury set-payee %s --address TEXT\n\n", name, phrase.Quote(name))
	}
	return nil
}

func treasuryAmendCommand() *cli.Command {
	return &cli.Command{
		Name: "amend", Usage: "replace the contents of your draft", ArgsUsage: "ID FILE",
		Description: "FILE has the format of \"treasury submit\" and replaces the whole proposal.\n\n   tallyvault treasury amend ID payment.json --key ann.key --genesis genesis.json",
		Flags:       signing.SingleFlags(),
		Action: func(c *cli.Context) error {
			return withDisbursement(c, 2, func(b fsm.DisbursementBody) error {
				id, err := shell.IDArgument(c, api.KindDisbursement)
				if err != nil {
					return err
				}
				return signing.Single{Name: "amend", Build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
					return fsm.Amend{Header: h, Disbursement: id, DisbursementBody: b}, warnOfSameInvoice(ctx, c, node, b, shell.ArgumentID(c))
				}}.Run(c)
			})
		},
	}
}

// withDisbursement reads the proposal named by the last of n arguments.
func withDisbursement(c *cli.Context, n int, use func(fsm.DisbursementBody) error) error {
	text, err := readWithEpochs(c, c.Args().Get(n-1), nil)
	if err != nil {
		return err
	}
	var b fsm.DisbursementBody
	if err := strict.Decode(text, &b); err != nil {
		return shell.WithAdvice(shell.Usage("%s is not a disbursement: %v", c.Args().Get(n-1), err),
			`Compare it with tallyvault treasury example. Amounts are in minor units, such as "1500" for 15.00, and ids have all their digits.`)
	}
	return use(b)
}

// treasuryStep returns a command with one signature that changes one disbursement. Its own flags are required.
func treasuryStep(name, what string, build func(h fsm.Header, id [32]byte, c *cli.Context) (any, error), own ...cli.Flag) *cli.Command {
	example, needed := name+" ID", []string{}
	for _, f := range own {
		example, needed = example+" --"+f.Names()[0]+" TEXT", append(needed, f.Names()[0])
	}
	return &cli.Command{
		Name: name, Usage: what, ArgsUsage: "ID",
		Description: "ID is the id of the disbursement, as shown by tallyvault treasury list, or its first digits.\n\n   tallyvault treasury " + example + " --key ann.key --genesis genesis.json",
		Flags:       append(own, signing.SingleFlags()...),
		Before:      shell.Needs(needed...),
		Action: func(c *cli.Context) error {
			id, err := shell.IDArgument(c, api.KindDisbursement)
			if err != nil {
				return err
			}
			return signing.RunSingle(c, name, func(h fsm.Header) (any, error) { return build(h, id, c) })
		},
	}
}

func treasuryPauseCommand() *cli.Command {
	return &cli.Command{
		Name: "pause", Usage: "stop payments; resuming them takes several admins",
		Description: "Scope \"treasury\" stops disbursements. Scope \"all\" also stops withdrawals and payouts. One signature is enough.\n\n" +
			"   tallyvault treasury pause --scope treasury --reason audit --key ann.key --genesis genesis.json",
		Flags:  append([]cli.Flag{scopeFlag(), shell.ReasonFlag()}, signing.SingleFlags()...),
		Before: shell.Needs("reason"),
		Action: func(c *cli.Context) error {
			return signing.RunSingle(c, "pause", func(h fsm.Header) (any, error) {
				return fsm.Pause{Header: h, Scope: c.String("scope"), Reason: c.String("reason")}, nil
			})
		},
	}
}

func scopeFlag() cli.Flag {
	return &cli.StringFlag{Name: "scope", Value: "treasury", Usage: "payments to stop or resume: `treasury|all`"}
}

func treasuryWithdrawCommand() *cli.Command {
	return &cli.Command{
		Name: "withdraw", Usage: "request a payout from your account",
		Description: `For providers and payers. The cluster reserves the amount at once. Then the admins
record a reference, make the bank transfer under it, and record the result. The output shows the id of the withdrawal.

   tallyvault treasury withdraw --amount 12.50 --payee "Sunny Meier, AT61 1904 3002 3457 3201" --key sunny.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			shell.AmountToType("amount", "money to pay out"),
			&cli.StringFlag{Name: "payee", Usage: "bank details or another `TEXT` that names the recipient"},
		}, signing.SingleFlags()...),
		Before: shell.Needs("amount", "payee"),
		Action: func(c *cli.Context) error {
			amount, err := shell.TypedAmount(c, "amount")
			if err != nil {
				return err
			}
			warnOfAddress(c, c.String("payee"))
			return signing.RunSingle(c, "withdraw", func(h fsm.Header) (any, error) {
				return fsm.Withdraw{Header: h, Amount: amount, Payee: c.String("payee")}, nil
			})
		},
	}
}

func treasuryCancelWithdrawalCommand() *cli.Command {
	return &cli.Command{
		Name: "cancel-withdrawal", Usage: "take back a payout that you requested", ArgsUsage: "ID",
		Description: `For the owner of the account, for example after a wrong IBAN. The money returns to the account
at once. This works until the admins have recorded the bank transfer, and again after one that
failed. "tallyvault treasury withdrawals" shows the ID.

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

// treasuryThresholdCommands are the treasury commands that several admins sign.
func treasuryThresholdCommands() []*cli.Command {
	about := func(name, what, example, kind string, flags []cli.Flag, build func(c *cli.Context, h fsm.ThresholdHeader, id [32]byte) (any, error), needed ...string) *cli.Command {
		command := &cli.Command{
			Name: name, Usage: what, Description: "   tallyvault treasury " + name + " " + example + " --key ann.key --genesis genesis.json --post" + signing.ThresholdHelp,
			Flags:  signing.ThresholdFlags(flags...),
			Before: shell.Needs(needed...),
			Action: func(c *cli.Context) error {
				var id [32]byte
				if kind != "" {
					var err error
					if id, err = shell.IDArgument(c, kind); err != nil {
						return err
					}
				}
				return signing.RunThreshold(c, strings.ReplaceAll(name, "-", "_"), func(h fsm.ThresholdHeader) (any, error) { return build(c, h, id) })
			},
		}
		if kind != "" {
			command.ArgsUsage = "ID"
		}
		return command
	}
	reference := &cli.StringFlag{Name: "reference", Usage: "`TEXT` that identifies the bank transfer; each reference can be used once"}
	return []*cli.Command{
		about("rollback", "take back a payment during its rollback window", `ID --reason "wrong account"`, api.KindDisbursement, []cli.Flag{shell.ReasonFlag()},
			func(c *cli.Context, h fsm.ThresholdHeader, id [32]byte) (any, error) {
				return fsm.Rollback{ThresholdHeader: h, Disbursement: id, Reason: c.String("reason")}, nil
			}, "reason"),
		about("unpause", "resume payments", "--scope treasury", "", []cli.Flag{scopeFlag()},
			func(c *cli.Context, h fsm.ThresholdHeader, _ [32]byte) (any, error) {
				return fsm.Unpause{ThresholdHeader: h, Scope: c.String("scope")}, nil
			}),
		about("payout", "record the reference of a bank transfer that pays a withdrawal, before you make it", `ID --reference "wire 7"`, api.KindWithdrawal, []cli.Flag{reference},
			func(c *cli.Context, h fsm.ThresholdHeader, id [32]byte) (any, error) {
				terms, err := termsOf(c, id)
				return fsm.Payout{ThresholdHeader: h, Withdrawal: id, Reference: c.String("reference"), PaymentTerms: terms}, err
			}, "reference"),
		recordPayoutCommand(reference), treasuryPayoutsCommand(),
	}
}
