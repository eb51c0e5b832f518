package treasury

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func recordPayoutCommand(reference cli.Flag) *cli.Command {
	return &cli.Command{
		Name: "record-payout", Usage: "record the results of bank transfers", ArgsUsage: "[ID]",
		Description: `Reads a statement or notification of the bank (camt.053 or camt.054, also several in a zip
archive). It finds the transfers by their references and compares the amounts. Before you
sign, it lists the results that it records, everything that it does not record and why, and
the money that came in.

   tallyvault treasury record-payout --camt statement.xml --key ann.key --post

Without --camt, it records the result of one transfer:

   tallyvault treasury record-payout ID --reference "wire 7" --result paid --key ann.key --post

During the pause after a recovery, --lost records a transfer whose withdrawal was lost. It
debits the account, so that its owner cannot withdraw the same money again. An account that
lacks the money owes it; the same command with --result failed takes that back:

   tallyvault treasury record-payout --lost payer/city --amount 12.50 --payee "City, AT61 1904 3002 3457 3201" \
      --reference "wire 9" --key ann.key --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(append([]cli.Flag{
			&cli.StringFlag{Name: "camt", Usage: "`FILE` with the answer of the bank"},
			signing.UsedReferencesFlag(),
			&cli.StringFlag{Name: "lost", Usage: "`ACCOUNT` whose withdrawal was paid and then lost in a recovery"},
			shell.AmountToType("amount", "with --lost: money that the bank paid"),
			&cli.StringFlag{Name: "payee", Usage: "with --lost: the recipient on the bank statement, as `TEXT`"},
			reference, &cli.StringFlag{Name: "result", Usage: "`RESULT` of the transfer: paid, failed, or unknown (which blocks a second attempt)"},
		}, AccountFlags()[1])...),
		Before: checkRecordPayout,
		Action: recordPayout,
	}
}

func checkRecordPayout(c *cli.Context) error {
	switch {
	case c.IsSet("lost") && (c.NArg() > 0 || c.IsSet("camt")):
		return shell.Usage("--lost records one transfer that has no ID: give neither an ID nor --camt")
	case c.IsSet("lost"):
		return shell.RequireFlags(c, "amount", "payee", "reference")
	case c.IsSet("amount") || c.IsSet("payee"):
		return shell.Usage("--amount and --payee are for --lost: the cluster has the terms of all other withdrawals")
	case c.IsSet("camt"):
		return nil
	}
	if err := shell.RequireArguments(c, 1, 1); err != nil {
		return err
	}
	return shell.RequireFlags(c, "reference", "result")
}

func recordPayout(c *cli.Context) error {
	if c.IsSet("lost") {
		return recordLostPayout(c)
	}
	if c.IsSet("camt") {
		return recordAnswers(c)
	}
	id, err := shell.IDArgument(c, api.KindWithdrawal)
	if err != nil {
		return err
	}
	terms, err := termsOf(c, id)
	if err != nil {
		return err
	}
	return signing.RunThreshold(c, "record_payout", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RecordPayout{ThresholdHeader: h, Withdrawal: id, Reference: c.String("reference"), Result: c.String("result"), PaymentTerms: terms}, nil
	})
}

// recordLostPayout records a transfer whose withdrawal was lost in a recovery.
func recordLostPayout(c *cli.Context) error {
	amount, err := shell.TypedAmount(c, "amount")
	if err != nil {
		return err
	}
	terms := fsm.PaymentTerms{Account: c.String("lost"), Amount: amount, Payee: c.String("payee")}
	return signing.RunThreshold(c, "record_payout", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RecordPayout{ThresholdHeader: h, Reference: c.String("reference"), Result: cmp.Or(c.String("result"), "paid"), PaymentTerms: terms}, nil
	})
}

// termsOf reads the terms of a withdrawal, so that the other admins find them in the command.
func termsOf(c *cli.Context, id [32]byte) (fsm.PaymentTerms, error) {
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return fsm.PaymentTerms{}, err
	}
	defer done()
	e, err := node.Explain(ctx, fmt.Sprintf("%s/%x", api.KindWithdrawal, id))
	if err != nil {
		return fsm.PaymentTerms{}, err
	}
	if e.Withdrawal == nil {
		return fsm.PaymentTerms{}, fmt.Errorf("withdrawal %x was cancelled by its owner", id)
	}
	return payouts.Terms(*e.Withdrawal)
}

// errUnrecorded ends a command that has left out a transfer of the committee.
var errUnrecorded = errors.New("not everything is recorded: see the list above")

// recordAnswers records the results in the answer of a bank.
func recordAnswers(c *cli.Context) error {
	if c.IsSet("result") || c.IsSet("reference") {
		return shell.Usage("--camt has the references and results itself")
	}
	answer, err := sepa.Read(c.String("camt"))
	if err != nil {
		return err
	}
	if err := checkOwnAccount(c, answer.Bookings); err != nil {
		return err
	}
	report, err := readAnswers(c, answer.Bookings)
	if err != nil {
		return err
	}
	report.print(c)
	left := error(nil)
	if len(report.Problems) > 0 {
		left = errUnrecorded
	}
	results := payouts.Fitting(report.Results)
	if more := len(report.Results) - len(results); more > 0 {
		shell.PrintMessage(c, "One command records %s. Run it again for the other %d.\n", phrase.Count(uint64(len(results)), "result"), more)
		left = errUnrecorded
	}
	if len(results) == 0 {
		shell.PrintMessage(c, "There is nothing to record.\n")
		return left
	}
	if err := signing.RunThreshold(c, "record_payout", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RecordPayout{ThresholdHeader: h, Results: results}, nil
	}); err != nil {
		return err
	}
	return left
}

// checkOwnAccount refuses the statement of another account.
func checkOwnAccount(c *cli.Context, bookings []sepa.Booking) error {
	var accounts []string
	for _, b := range bookings {
		if b.Account != "" {
			accounts = append(accounts, b.Account)
		}
	}
	return checkAccounts(c, c.String("camt"), accounts)
}

// answers is what the files of a bank say.
type answers struct {
	payouts.Report
	credits []payouts.Credit // money that came in
}

// readAnswers compares the answers of a bank with the cluster.
func readAnswers(c *cli.Context, bookings []sepa.Booking) (a answers, err error) {
	ctx, nodes, done, err := signing.ConnectToInboxes(c)
	if err != nil {
		return a, err
	}
	defer done()
	money, err := shell.ClusterMoney(ctx, c, nodes.Client)
	if err != nil {
		return a, err
	}
	a.Report, err = payouts.Compare(bookings, money, func(beginning string) ([]api.Payout, error) { return fetchRecorded(ctx, nodes.Client, beginning) })
	if err != nil || len(a.Credits) == 0 {
		return a, err
	}
	known, err := knownDeposits(ctx, c, nodes)
	if err != nil {
		return a, err
	}
	a.credits, err = payouts.MatchCredits(a.Credits, money, known)
	return a, err
}

// print lists everything in the answers.
func (a answers) print(c *cli.Context) {
	var came []string
	for _, d := range a.credits {
		came = append(came, d.String())
	}
	for _, part := range []struct {
		title string
		lines []string
	}{
		{"To record", a.Recorded},
		{"Nothing to record", a.Known},
		{"NOT recorded, look at them", a.Problems},
		{"Other payments, which are no payouts", a.Others},
		{"Money that came in (to record it: tallyvault deposit --camt FILE)", came},
	} {
		if len(part.lines) > 0 {
			shell.PrintMessage(c, "%s (%s):\n  %s\n", part.title, phrase.Number(uint64(len(part.lines))), strings.Join(part.lines, "\n  "))
		}
	}
}
