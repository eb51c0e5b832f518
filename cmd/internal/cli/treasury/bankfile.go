package treasury

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// writeBankFileAgain writes the file of transfers that were recorded before.
func writeBankFileAgain(c *cli.Context) error {
	id := strings.ToUpper(c.String("again"))
	if _, err := payouts.TimeOf(id); err != nil {
		return shell.Usage("--again: %v", err)
	}
	from, err := PayingAccount(c)
	if err != nil {
		return err
	}
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		list, err := recordedPayouts(ctx, c, node, id)
		if err != nil {
			return err
		}
		return writeBankFile(ctx, c, node, from, id, list)
	})(c)
}

// recordedPayouts is like payoutsOfFile, but refuses an ID without transfers.
func recordedPayouts(ctx context.Context, c *cli.Context, node *client.Client, id string) ([]api.Payout, error) {
	list, err := payoutsOfFile(ctx, c, node, id)
	if err == nil && len(list) == 0 {
		err = shell.WithAdvice(fmt.Errorf("no transfer of %s is recorded", id), "Perhaps the other admins have not approved it yet: tallyvault command pending")
	}
	return list, err
}

// payoutsOfFile returns the recorded transfers of a file, as two nodes state them: a single one could put
// other bank accounts into the file. Who names only one node with --api trusts it.
func payoutsOfFile(ctx context.Context, c *cli.Context, node *client.Client, id string) ([]api.Payout, error) {
	query := url.Values{"reference": {id + "-"}, "limit": {"1000"}}
	var list, again api.Payouts
	first, err := node.GetFrom(ctx, string(api.GetPayouts), query, &list)
	if err != nil {
		return nil, fmt.Errorf("requesting the transfers of %s: %w", id, err)
	}
	if shell.TrustsOneNode(c) {
		shell.PrintMessage(c, "Only %s has stated the bank accounts in this file, since --api names no other node.\n", first)
		return list.Payouts, nil
	}
	second, err := node.GetFrom(ctx, string(api.GetPayouts), query, &again, first)
	if err != nil {
		return nil, shell.WithAdvice(fmt.Errorf("no second node confirms the bank accounts in %s: %w", id, err),
			"Run the same command again when another node answers. If you trust %s alone, name only its address with --api.", first)
	}
	if !slices.EqualFunc(list.Payouts, again.Payouts, sameTransfer) {
		return nil, fmt.Errorf("%w: %s and %s state different transfers of %s; no file was written. If a result was recorded just now, run the same command again. Otherwise leave out the wrong node with --api",
			client.ErrFalseAnswer, first, second, id)
	}
	return list.Payouts, nil
}

// sameTransfer compares all that goes into a file. Nodes of different releases state different further members.
func sameTransfer(a, b api.Payout) bool {
	terms := func(p api.Payout) [8]string {
		w := p.Withdrawal
		return [...]string{p.Reference, w.ID, w.State, w.Account, w.DisplayName, w.Amount, w.Payee, w.Reference}
	}
	return terms(a) == terms(b)
}

// printNew names the transfers of a file or list whose owners have never been paid to their accounts.
func printNew(ctx context.Context, c *cli.Context, node *client.Client, money phrase.Money, list []payouts.Transfer) error {
	sent, err := client.ReadAll(ctx, node, api.GetWithdrawals, url.Values{"state": {treasury.Sent.String()}})
	for _, w := range sent {
		if w.NewAddress && slices.ContainsFunc(list, func(t payouts.Transfer) bool { return t.Withdrawal.ID == w.ID }) {
			shell.PrintMessage(c, "%s: %s.\n", transferWords(w, money), newMark(w))
		}
	}
	return err
}

// errLeftOut ends a command that has written a file without some recorded transfers.
var errLeftOut = errors.New("the file lacks the transfers that are named above")

// writeBankFile writes recorded transfers. It refuses those that the bank has answered: it has their file.
func writeBankFile(ctx context.Context, c *cli.Context, node *client.Client, from sepa.Account, id string, list []api.Payout) error {
	at, err := payouts.TimeOf(id)
	if err != nil {
		return err
	}
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	bank := payouts.Bank{Money: money, Own: from.IBAN}
	file, ready, left := sepa.File{ID: id, Made: at, On: time.Now(), From: from}, []payouts.Transfer{}, error(nil)
	for _, p := range list {
		reference := p.Withdrawal.Reference
		if current, _ := treasury.NormalizeReference(reference); p.Withdrawal.State != treasury.Sent.String() || current != p.Reference {
			return fmt.Errorf("the bank has answered for %s, so it has this file already", strings.ToUpper(p.Reference))
		}
		t := bank.NewTransfer(p.Withdrawal)
		if t.Problem != "" {
			shell.PrintMessage(c, "NOT in the file: %s to %+q: %s. Its owner can cancel it when you have recorded: tallyvault treasury record-payout %s --reference %s --result failed --post\n",
				money.Amount(p.Withdrawal.Amount), p.Withdrawal.Payee, t.Problem, phrase.Quote(p.Withdrawal.ID), phrase.Quote(reference))
			left = errLeftOut
			continue
		}
		if t.Text, err = textForRecipient(ctx, c, node, p.Withdrawal); err != nil {
			return err
		}
		ready = append(ready, t)
		file.Transfers = append(file.Transfers, t.Order(reference))
	}
	text, err := file.XML()
	if err != nil {
		return err
	}
	if c.IsSet("again") { // another person than the signers may give it to the bank
		shell.PrintMessage(c, "%s", pendingPayouts{Ready: ready, money: money}.table())
	}
	if err := errors.Join(printNew(ctx, c, node, money, ready), warnOfPause(ctx, c, node)); err != nil {
		return err
	}
	if err := shell.WriteOutput(c, text); err != nil {
		return err
	}
	shell.PrintMessage(c, "%s: %s, %s in all. Give the file to your bank only once: it may pay a second one too.\n",
		id, phrase.Count(uint64(len(ready)), "transfer"), money.Amount(sumOf(ready)))
	return left
}

func warnOfPause(ctx context.Context, c *cli.Context, node *client.Client) error {
	summary, err := client.Read(ctx, node, api.GetTreasurySummary, nil)
	if slices.Contains(summary.Paused, "all") {
		shell.PrintMessage(c, "WARNING: all payments are paused, but a pause cannot stop the bank. Do not give it these transfers before you know the reason: tallyvault status\n")
	}
	return err
}

// textForRecipient returns the text on the recipient's bank statement: the invoice, or the cluster that pays.
func textForRecipient(ctx context.Context, c *cli.Context, node *client.Client, w api.Withdrawal) (string, error) {
	if !treasury.AccountID(w.Account).IsPayee() {
		g, err := shell.ReadGenesis(c)
		if err != nil {
			return "", err
		}
		_, owner, _ := strings.Cut(w.Account, "/") // not the whole account: a transfer that comes back must not look like a deposit
		return g.Name + ": payout of " + owner, nil
	}
	d, err := client.Read(ctx, node, api.GetDisbursement.Of(w.ID), nil)
	if err != nil {
		return "", fmt.Errorf("reading the text of payment %s: %w", w.ID, err)
	}
	if d.Source == nil {
		return "", shell.WithAdvice(fmt.Errorf("the node does not have the text of payment %s", w.ID), "Use another node: --api URL.")
	}
	if d.Memo != "" {
		return d.Memo, nil
	}
	return d.Title, nil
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
	recorded, err := recordedPayouts(ctx, c, node, id)
	if err != nil {
		return err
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
