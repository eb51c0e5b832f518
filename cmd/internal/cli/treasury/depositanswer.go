package treasury

import (
	"errors"
	"strings"

	"github.com/urfave/cli/v2"
	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// errCreditsLeft ends a command that could not record all money that came in.
var errCreditsLeft = errors.New("not every payment is recorded: see the list above")

// depositAnswers records the money that came in according to the bank. Each deposit is a command of its own,
// with the reference of the bank, so one that is refused does not stop the others. The cluster accepts a
// reference once, so a file can be read again.
func depositAnswers(c *cli.Context) error {
	for _, name := range []string{"account", "amount", "reference", "out", "dry-run"} {
		if c.IsSet(name) {
			return shell.Usage("--camt makes a command for each payment in the file, so --%s does not work with it", name)
		}
	}
	if !c.Bool("submit") && !c.Bool("post") && !c.Bool("check") {
		return shell.Usage("--camt sends a command for each deposit: add --post and your --key, or --submit and --key for every admin who signs. To look first, add --check")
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
	left := error(nil)
	if len(report.Problems) > 0 {
		shell.PrintMessage(c, "Look at these transfers of the committee:\n  %s\n", strings.Join(report.Problems, "\n  "))
		left = errCreditsLeft
	}
	for _, d := range report.credits {
		shell.PrintMessage(c, "%s\n", d)
		if d.Problem != "" {
			left = errCreditsLeft
		}
	}
	for _, d := range report.credits {
		if !d.Ready() {
			continue
		}
		recorded, err := recordCredit(c, d)
		if err != nil {
			return err
		}
		if !recorded {
			left = errCreditsLeft
		}
	}
	return left
}

// recordCredit records one deposit, and reports whether nothing prevented that.
func recordCredit(c *cli.Context, d payouts.Credit) (recorded bool, err error) {
	amount, err := uint128.FromString(d.Minor)
	if err != nil {
		shell.PrintMessage(c, "%s: this is more than the ledger can hold\n", d)
		return false, nil //nolint:nilerr // The message says it.
	}
	err = signing.RunThreshold(c, "deposit", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.Deposit{ThresholdHeader: h, Account: d.Account, Asset: treasury.Asset, Amount: amount, Reference: d.BankID}, nil
	})
	if refused, ok := errors.AsType[*client.Refused](err); ok { // by the nodes that keep posted commands
		shell.PrintMessage(c, "NOT recorded: %s: %s %s\n", d, refused.Cause, refused.Recovery)
		return false, nil
	}
	if status, ok := errors.AsType[shell.ExitStatus](err); ok && status == shell.ExitRefused || errors.Is(err, shell.ErrDeclined) {
		shell.PrintMessage(c, "NOT recorded: %s\n", d)
		return false, nil
	}
	return err == nil, err
}
