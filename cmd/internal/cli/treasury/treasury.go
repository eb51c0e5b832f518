// Package treasury has the nouns that move or list money: treasury, deposit, statement and accounts.
package treasury

import (
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:  "treasury",
		Usage: "propose, vote on and track payments from the treasury",
		Description: `A disbursement is one payment from the treasury. Its proposer writes a draft and opens the vote.
After approval a timelock runs, then the cluster pays. For some time after that the committee can
roll the payment back. People only propose, vote and veto; the cluster does the rest
automatically.

   tallyvault treasury submit --to sunny --amount 25.00 --title Inverter --key ann.key --genesis genesis.json
   tallyvault treasury open ID --key ann.key --genesis genesis.json
   tallyvault treasury vote ID --verdict approve --key ben.key --genesis genesis.json
   tallyvault treasury status ID --key ben.key --genesis genesis.json`,
		Subcommands: append([]*cli.Command{
			treasuryExampleCommand(), treasurySubmitCommand(), treasuryAmendCommand(),
			treasuryStep("open", "start the vote on your draft", func(h fsm.Header, id [32]byte, _ *cli.Context) any {
				return fsm.Open{Header: h, Disbursement: id}
			}, treasury.Draft),
			treasuryStep("cancel", "cancel your draft", func(h fsm.Header, id [32]byte, _ *cli.Context) any {
				return fsm.Cancel{Header: h, Disbursement: id}
			}, treasury.Draft),
			treasuryVoteCommand(),
			treasuryStep("queue", "count the votes and start the timelock (normally automatic)", func(h fsm.Header, id [32]byte, _ *cli.Context) any {
				return fsm.Queue{Header: h, Disbursement: id}
			}, treasury.Voting),
			treasuryStep("execute", "pay a due disbursement, or confirm one that needs two people", func(h fsm.Header, id [32]byte, _ *cli.Context) any {
				return fsm.Execute{Header: h, Disbursement: id}
			}),
			treasuryVetoCommand(), treasuryPauseCommand(), treasuryWithdrawCommand(), treasuryCancelWithdrawalCommand(),
			treasuryRollbackCommand(), treasuryUnpauseCommand(), treasuryPayoutCommand(), recordPayoutCommand(), treasuryPayoutsCommand(),
			recordStatementCommand(),
			treasuryRecallCommand(), treasuryDebitCommand(), treasuryBudgetCommand(),
		}, slices.Concat(treasuryRuleCommands(), treasuryReads())...),
	}
}

// GovCommand is another name for the treasury commands, known from other systems.
func GovCommand() *cli.Command {
	return &cli.Command{
		Name: "gov", Usage: "alias for treasury",
		Description: "   tallyvault gov treasury list --key auditor.key --genesis genesis.json",
		Subcommands: []*cli.Command{Command()},
	}
}

// treasuryStep returns a command with one signature that changes disbursements. With statuses it has --series, which
// takes the payments that have one of them.
func treasuryStep(name, what string, build func(h fsm.Header, id [32]byte, c *cli.Context) any, statuses ...treasury.Status) *cli.Command {
	flags := signing.SingleFlags()
	if len(statuses) > 0 {
		flags = append([]cli.Flag{seriesFlag()}, flags...)
	}
	return &cli.Command{
		Name: name, Usage: what, ArgsUsage: "ID", Flags: flags,
		Description: "ID is a disbursement ID from \"tallyvault treasury list\", or its first digits.\n\n   tallyvault treasury " + name + " ID --key ann.key --genesis genesis.json",
		Action: func(c *cli.Context) error {
			ids, err := disbursementIDs(c, func(_ context.Context, _ *client.Client, d api.Disbursement) (bool, error) {
				is := slices.ContainsFunc(statuses, func(s treasury.Status) bool { return s.String() == d.Status })
				if is {
					shell.PrintMessage(c, "%s: %s\n", d.ID, quoted.Text(d.Title))
				}
				return is, nil
			})
			var steps []step
			for _, text := range ids {
				id, wrong := envelope.ParseIdentity(text)
				steps, err = append(steps, func(h fsm.Header) any { return build(h, id, c) }), errors.Join(err, wrong)
			}
			if err != nil {
				return err
			}
			return runSteps(c, name, steps)
		},
	}
}

// treasuryVetoCommand also takes the identity of a command that waits for the admins' delay.
func treasuryVetoCommand() *cli.Command {
	command := treasuryStep("veto", "stop an unpaid disbursement or a delayed admin command", func(h fsm.Header, id [32]byte, c *cli.Context) any {
		return fsm.Veto{Header: h, Disbursement: id, Reason: c.String("reason")}
	}, treasury.Draft, treasury.Voting, treasury.Queued, treasury.Timelocked)
	command.Description = `ID identifies a disbursement, or a command that "tallyvault admin rules" lists as waiting. Its
first digits are enough. --series stops all remaining payments of a series, whoever proposed them.

   tallyvault treasury veto ID --reason TEXT --key ann.key --genesis genesis.json`
	command.Flags, command.Before = append([]cli.Flag{shell.ReasonFlag()}, command.Flags...), shell.Needs("reason")
	ofDisbursement := command.Action
	command.Action = func(c *cli.Context) error {
		action := ofDisbursement
		if shell.IDDigits(api.KindCommand, c.Args().First()) == "" {
			return action(c)
		}
		if err := shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
			_, waits, err := signing.WaitingNamed(ctx, node, c.Args().First())
			if waits {
				action = c.App.Command("command").Command("veto").Action
			}
			return err
		})(c); err != nil {
			return err
		}
		return action(c)
	}
	return command
}

func treasuryPauseCommand() *cli.Command {
	return &cli.Command{
		Name: "pause", Usage: "stop payments; resuming them requires several admins",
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
	return shell.ChoiceFlag(cli.StringFlag{Name: "scope", Value: treasury.ScopeTreasury, Usage: "`SCOPE` of the pause"}, treasury.ScopeTreasury, treasury.ScopeAll)
}

func treasuryUnpauseCommand() *cli.Command {
	return &cli.Command{
		Name: "unpause", Usage: "resume payments",
		Description: "   tallyvault treasury unpause --scope treasury --key ann.key --genesis genesis.json --post" + signing.ThresholdHelp,
		Flags:       signing.ThresholdFlags(scopeFlag()),
		Action: func(c *cli.Context) error {
			return signing.RunThreshold(c, "unpause", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.Unpause{ThresholdHeader: h, Scope: c.String("scope")}, nil
			})
		},
	}
}

func treasuryRollbackCommand() *cli.Command {
	return &cli.Command{
		Name: "rollback", Usage: "reverse a payment during its rollback window", ArgsUsage: "ID",
		Description: `   tallyvault treasury rollback ID --reason "wrong account" --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags:       signing.ThresholdFlags(shell.ReasonFlag()),
		Before:      shell.Needs("reason"),
		Action: func(c *cli.Context) error {
			id, err := shell.IDArgument(c, api.KindDisbursement)
			if err != nil {
				return err
			}
			return signing.RunThreshold(c, "rollback", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.Rollback{ThresholdHeader: h, Disbursement: id, Reason: c.String("reason")}, nil
			})
		},
	}
}

// hasBankRecords reports whether the active protocol version records the bank's lines, and who takes a transfer.
func hasBankRecords(s api.Status) bool {
	return s.Rules.Active >= words.RulesNeeded(&fsm.RecordStatement{})
}
