package treasury

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// payByList records the references of transfers outside SEPA, and then writes their list.
func payByList(c *cli.Context) error {
	p, err := readPayouts(c)
	if err != nil {
		return err
	}
	out := c.String("out")
	switch _, err := os.Lstat(out); {
	case !p.bank.ByHand:
		return shell.Usage("--submit writes a file for the bank: add --format sepa, or --by-hand for a list")
	case c.String("format") == formatCSV && (out == "" || out == "-"):
		return shell.Usage("--out must name the file for the list")
	case err == nil:
		return shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", out), "Name another file, or remove that one.")
	}
	build, id, err := preparePayouts(c)
	if err != nil {
		return err
	}
	e, g, err := signing.BuildThreshold(c, "payout", build)
	if err != nil {
		return err
	}
	if e, err = signing.ReviewAndSign(c, e, g); err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	outcome, err := node.Submit(ctx, e)
	_, status, err := signing.ReportSent(ctx, c, node, e, outcome, err)
	if err == nil && (status == shell.ExitDone || len(outcome.Refused) > 0) {
		err = writeList(c, id)
	}
	if err != nil || status == shell.ExitUnknown {
		shell.PrintMessage(c, "If the references are recorded, this writes the list: %s\n", againCommand(id))
	}
	return shell.StatusOr(status, err)
}

// writeList writes the recorded transfers of a list that have no result yet.
func writeList(c *cli.Context, id string) error {
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	recorded, err := payoutsOfFile(ctx, c, node, id)
	if err != nil {
		return err
	}
	if len(recorded) == 0 {
		return notRecorded(id)
	}
	var list []payouts.Transfer
	for _, p := range recorded {
		if p.Withdrawal.State != treasury.Sent.String() || payouts.Normal(p.Withdrawal.Reference) != p.Reference {
			shell.PrintMessage(c, "Not in the list: %s, which is %s now.\n", strings.ToUpper(p.Reference), p.Withdrawal.State)
			continue
		}
		t := payouts.Bank{Money: money, ByHand: true}.NewTransfer(p.Withdrawal)
		if t.Text, err = textForRecipient(ctx, c, node, p.Withdrawal); err != nil {
			return err
		}
		list = append(list, t)
	}
	if len(list) == 0 {
		return errors.New("the bank has answered for every transfer of " + id)
	}
	if err := errors.Join(printNew(ctx, c, node, money, list), warnOfPause(ctx, c, node), printList(c, money, list)); err != nil {
		return err
	}
	shell.PrintMessage(c, "%s: %s, %s in all. Make each once, and begin its text with its reference: the statement confirms it by that.\n",
		id, phrase.Count(uint64(len(list)), "transfer"), money.Amount(sumOf(list)))
	return nil
}

func printList(c *cli.Context, money phrase.Money, list []payouts.Transfer) error {
	if c.Bool("json") && c.String("format") != formatCSV {
		return shell.PrintJSON(c, list)
	}
	cells, lines := [][]string{{"Reference", "Amount", "Currency", "Pay to", "IBAN", "Text", "From", "Withdrawal"}}, [][]string{{"REFERENCE", "AMOUNT", "PAY TO", "TEXT"}}
	for _, t := range list {
		w := t.Withdrawal
		cells = append(cells, []string{w.Reference, money.Plain(w.Amount), money.Symbol, w.Payee, t.To.IBAN, t.Text, w.Account, w.ID})
		lines = append(lines, []string{w.Reference, money.Amount(w.Amount), fmt.Sprintf("%q", w.Payee), fmt.Sprintf("%q", t.Text)})
	}
	if c.String("format") == formatCSV {
		return writeSheet(c, cells)
	}
	return shell.WriteOutput(c, []byte(phrase.Escape(words.Columns(lines))))
}
