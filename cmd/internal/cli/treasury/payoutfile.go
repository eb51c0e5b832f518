package treasury

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// maxBankFile bounds a file for the bank: 400 transfers take less than 300 KiB.
const maxBankFile = 1 << 20

// payByFile records the references of transfers and then writes them to a file for the bank. The signed
// command is saved beside that file before it is sent. After an interruption the next run sends the same
// command again, which takes effect once, and writes what it recorded.
func payByFile(c *cli.Context) error {
	out := c.String("out")
	if out == "" || out == "-" {
		return shell.Usage("--out must name the file for the bank: after an interruption, the same command continues with it")
	}
	from, err := PayingAccount(c)
	if err != nil {
		return err
	}
	saved := out + ".command"
	e, id, err := interruptedPayouts(c, saved)
	if file, readErr := limited.ReadFile(out, maxBankFile); err == nil && readErr == nil && sepa.ID(file) == id {
		err = fs.ErrNotExist // only the removal was interrupted
		if removed := os.Remove(saved); removed != nil {
			return removed
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		if written, err := isWritten(c, out); written || err != nil {
			return err
		}
		if e, id, err = signPayouts(c); err == nil {
			err = shell.CreateFile(saved, append(e.JSON(), '\n'))
		}
	}
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	outcome, err := node.Submit(ctx, e)
	_, status, err := signing.ReportSent(ctx, c, node, e, outcome, err)
	if err != nil || status == shell.ExitUnknown {
		shell.PrintMessage(c, "Run the same command again: it continues with %s.\n", saved)
		return shell.StatusOr(status, err)
	}
	list, err := payoutsOfFile(ctx, c, node, id)
	if err != nil {
		return err
	}
	if len(list) == 0 && status == shell.ExitDone {
		return shell.WithAdvice(fmt.Errorf("the transfers of %s are recorded, but the node shows none", id), "Run the same command again: it continues with %s.", saved)
	}
	if len(list) > 0 {
		err = writeBankFile(ctx, c, node, from, id, list)
		if err != nil && !errors.Is(err, errLeftOut) {
			return err
		}
		status = shell.ExitDone // the file has what was recorded; the outcome has named the others
	}
	return errors.Join(os.Remove(saved), shell.StatusOr(status, err))
}

// interruptedPayouts returns the command that an interrupted run has saved, and the ID of its file.
func interruptedPayouts(c *cli.Context, saved string) (e envelope.Envelope, id string, err error) {
	if e, err = signing.ReadCommand(c, saved); err != nil {
		return e, "", err
	}
	parsed, err := command.Parse(e)
	if err != nil {
		return e, "", err
	}
	if b, ok := parsed.Body().(*fsm.Payout); ok && len(b.Payouts) > 0 {
		id = payouts.FileOf(b.Payouts[0].Reference)
	}
	if id == "" {
		return e, "", fmt.Errorf("%s is no command with the transfers of a file", saved)
	}
	shell.PrintMessage(c, "Continuing with the transfers of %s, which an earlier run has signed.\n", id)
	return e, id, nil
}

// isWritten reports whether a complete file for the bank is there. It is an error if payments came after it.
func isWritten(c *cli.Context, out string) (bool, error) {
	file, err := limited.ReadFile(out, maxBankFile)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	id := sepa.ID(file)
	if err != nil || id == "" {
		return false, errors.Join(err, fmt.Errorf("%s exists already and is no file for a bank: name another file", out))
	}
	p, err := readPayouts(c)
	if err != nil {
		return false, err
	}
	shell.PrintMessage(c, "%s is complete, with the transfers of %s. It stays as it is.\n", out, id)
	if len(p.Ready) > 0 {
		return true, shell.WithAdvice(fmt.Errorf("%s came after it", phrase.Count(uint64(len(p.Ready)), "payout")), "Name another file for them: --out FILE.")
	}
	return true, nil
}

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
	e, id, err := signPayouts(c)
	if err != nil {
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

// signPayouts signs the command for all transfers that are ready.
func signPayouts(c *cli.Context) (e envelope.Envelope, id string, err error) {
	build, id, err := preparePayouts(c)
	if err != nil {
		return e, id, err
	}
	e, g, err := signing.BuildThreshold(c, "payout", build)
	if err == nil {
		e, err = signing.ReviewAndSign(c, e, g)
	}
	return e, id, err
}

// postPayouts lets the other admins approve the references.
func postPayouts(c *cli.Context) error {
	build, id, err := preparePayouts(c)
	if err != nil {
		return err
	}
	if err := signing.RunThreshold(c, "payout", build); err != nil || !c.Bool("post") {
		return err
	}
	what := "file for the bank"
	if payouts.IsList(id) {
		what = "list of the transfers"
	}
	shell.PrintMessage(c, "When it is approved, write the %s: %s\n", what, againCommand(id))
	return nil
}

// againCommand returns the command that writes recorded transfers.
func againCommand(id string) string {
	if payouts.IsList(id) {
		return "tallyvault treasury payouts --format csv --again " + phrase.Quote(id) + " --out FILE"
	}
	return "tallyvault treasury payouts --format sepa --again " + phrase.Quote(id) + " --out FILE"
}

// preparePayouts shows the transfers that are ready and returns the payload that records their references.
func preparePayouts(c *cli.Context) (build func(fsm.ThresholdHeader) (any, error), id string, err error) {
	p, err := readPayouts(c)
	if err != nil {
		return nil, "", err
	}
	if err := shell.Connected(p.addTexts)(c); err != nil {
		return nil, "", err
	}
	warnOfPosted(c, p.Ready)
	if !payouts.Euros(p.money) && !p.bank.ByHand {
		return nil, "", shell.WithAdvice(fmt.Errorf("the money of this cluster is written like %s, and a SEPA file needs euros with cents", p.money.Amount("1250")),
			"For a list of transfers in this money, use --format csv. If it is euros, name it once: tallyvault asset set --name Euro --symbol EUR --decimals 2 --post")
	}
	for _, t := range p.Apart {
		shell.PrintMessage(c, "Not in the file: %s to %+q: %s (withdrawal %s)\n", p.money.Amount(t.Withdrawal.Amount), t.Withdrawal.Payee, t.Problem, t.Withdrawal.ID)
	}
	if len(p.Ready) == 0 {
		err := errors.New("no transfer is to be made")
		if len(p.Files) > 0 && p.Files[0].ID != "" {
			err = shell.WithAdvice(err, "To write the last file again: %s", againCommand(p.Files[0].ID))
		}
		return nil, "", err
	}
	if id = payouts.NewID(time.Now(), uint16(rand.Uint32())); p.bank.ByHand {
		id = payouts.NewListID(time.Now(), uint16(rand.Uint32()))
	}
	for _, t := range p.Ready {
		if !p.bank.ByHand && t.To.LacksAddress(p.bank.Own) {
			shell.PrintMessage(c, "%+q has no postal address. Some banks refuse a transfer across the border of the EEA without one.\n", t.Withdrawal.Payee)
		}
	}
	rows, err := payoutRows(id, shell.FirstRows(c, p.Ready))
	if err != nil {
		return nil, "", err
	}
	if more := len(p.Ready) - len(rows); more > 0 {
		shell.PrintMessage(c, "One file has at most %s. Run the command again with another --out for the other %d.\n", phrase.Count(uint64(len(rows)), "transfer"), more)
		p.Ready = p.Ready[:len(rows)]
	}
	shell.PrintMessage(c, "%s, %s in all, as %s:\n%s\n", phrase.Count(uint64(len(rows)), "transfer"), p.money.Amount(sumOf(p.Ready)), id, p.table())
	return func(h fsm.ThresholdHeader) (any, error) { return fsm.Payout{ThresholdHeader: h, Payouts: rows}, nil }, id, nil
}

// warnOfPosted names the posted commands with references for some of the same transfers. The cluster takes only one
// of them. It says nothing if the reader may not see them.
func warnOfPosted(c *cli.Context, ready []payouts.Transfer) {
	ctx, nodes, done, err := signing.ConnectToInboxes(c)
	if err != nil {
		return
	}
	defer done()
	waiting, _ := waitingCommands(ctx, c, nodes)
	isReady := func(row fsm.PayoutRow) bool {
		return slices.ContainsFunc(ready, func(t payouts.Transfer) bool { return t.Withdrawal.ID == hex.EncodeToString(row.Withdrawal[:]) })
	}
	for _, w := range waiting {
		if b, is := w.body.(*fsm.Payout); is && slices.ContainsFunc(b.Payouts, isReady) {
			shell.PrintMessage(c, "POSTED BEFORE: %s has some of these transfers, and waits for signatures. Only one command can record them: tallyvault command approve %s\n",
				payouts.FileOf(b.Payouts[0].Reference), phrase.Quote(w.id))
		}
	}
}

// addTexts adds the texts for the recipients. A transfer without one is listed apart.
func (p *pendingPayouts) addTexts(ctx context.Context, c *cli.Context, node *client.Client) error {
	ready := p.Ready
	p.Ready = nil
	for _, t := range ready {
		var err error
		if t.Text, err = textForRecipient(ctx, c, node, t.Withdrawal); err != nil {
			t.Problem = err.Error()
			p.Apart = append(p.Apart, t)
			continue
		}
		p.Ready = append(p.Ready, t)
	}
	return nil
}

// payoutRows returns the rows of a command that records transfers. One command may not have room for all.
func payoutRows(id string, list []payouts.Transfer) ([]fsm.PayoutRow, error) {
	var rows []fsm.PayoutRow
	for i, t := range list {
		withdrawal, err := envelope.ParseIdentity(t.Withdrawal.ID)
		terms, err2 := payouts.Terms(t.Withdrawal)
		if err := errors.Join(err, err2); err != nil {
			return nil, fmt.Errorf("the node describes a withdrawal wrongly: %w", err)
		}
		rows = append(rows, fsm.PayoutRow{Withdrawal: withdrawal, Reference: payouts.Reference(id, i), PaymentTerms: terms})
	}
	return payouts.Fitting(rows), nil
}
