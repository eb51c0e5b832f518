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

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

var (
	errLeftOut     = errors.New("the transfers that are named above are not written")
	errNotRecorded = errors.New("no transfer is recorded")
)

const (
	// notAtBank is the flag with which a person states that a file was never uploaded. The books cannot tell.
	notAtBank = "not-at-bank"
	// claimList names the list of some claims, which has no ID.
	claimList = "The list"
)

// A writer writes recorded transfers to --out: as a file for the bank with --format sepa, and else as a list.
type writer struct {
	c    *cli.Context
	node *client.Client
	bank payouts.Bank
	from sepa.Account // only for a file
	left error        // errLeftOut, once it has named a transfer that waits and is not written
}

// withWriter does the work of a writer. Its result is errLeftOut if all went well but for some transfers.
func withWriter(c *cli.Context, work func(context.Context, *writer) error) error {
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) (err error) {
		w := &writer{c: c, node: node}
		if w.bank, err = ReadBank(ctx, c, node); err != nil {
			return err
		}
		w.bank.NoAddress = false // a file without the address is refused whole, and written again with it
		if w.bank.ByHand = c.String("format") != formatSEPA; !w.bank.ByHand {
			if w.from, err = PayingAccount(c); err != nil {
				return err
			}
		}
		if err := work(ctx, w); err != nil {
			return err
		}
		return w.left
	})(c)
}

// writeAgain writes the file or the list with an ID.
func writeAgain(c *cli.Context, id string) error {
	switch _, undated := payouts.TimeOf(id); {
	case c.String("format") != formatSEPA && !payouts.IsList(id) && !payouts.IsClaimFile(id):
		return shell.Usage("--again writes a file for the bank: add --format sepa. The ID of a list looks like TV2612233F9A")
	case c.String("format") == formatSEPA && undated != nil && !payouts.IsClaimFile(id):
		return shell.Usage("--again: %v", undated)
	}
	return withWriter(c, func(ctx context.Context, w *writer) error { return w.writeID(ctx, id) })
}

func (w *writer) writeID(ctx context.Context, id string) error {
	prefix := id + "-"
	if payouts.IsClaimFile(id) {
		prefix = payouts.ClaimPrefix
	}
	list, err := w.recorded(ctx, prefix)
	if err != nil {
		return err
	}
	return w.writeFile(ctx, id, list)
}

// writeFile writes those of some recorded transfers that belong to a file or a list.
func (w *writer) writeFile(ctx context.Context, id string, all []payouts.Recorded) error {
	list := slices.DeleteFunc(slices.Clone(all), func(r payouts.Recorded) bool { return r.File != id })
	if len(list) == 0 {
		return shell.WithAdvice(fmt.Errorf("%s: %w", id, errNotRecorded), "Perhaps the other admins have not approved it yet: tallyvault command pending")
	}
	for _, r := range list {
		switch {
		case r.Waits():
		case !w.bank.ByHand && r.Withdrawal.State == treasury.Unknown.String():
			return shell.WithAdvice(fmt.Errorf("the result of %s is unknown, so the bank may have this file already", strings.ToUpper(r.Reference)),
				"Record its statement first: tallyvault treasury record-payout --statement FILE --post")
		case payouts.IsFile(id) && w.c.Bool(notAtBank) && r.Withdrawal.State != treasury.Paid.String():
			shell.PrintMessage(w.c, "Not in the file: %s, which has ended.\n", strings.ToUpper(r.Reference))
		case payouts.IsFile(id):
			return shell.WithAdvice(fmt.Errorf("the bank has answered for %s, so it has this file already", strings.ToUpper(r.Reference)),
				"If the admins have recorded it as failed before the file was ever written, add --%s.", notAtBank)
		case w.bank.ByHand:
			shell.PrintMessage(w.c, "Not in the list: %s, which is %s now.\n", strings.ToUpper(r.Reference), r.Withdrawal.State)
		default:
			shell.PrintMessage(w.c, "WARNING: %s has a result, so it is left out, and the bank may have this file already.\n", strings.ToUpper(r.Reference))
		}
	}
	if list = slices.DeleteFunc(list, func(r payouts.Recorded) bool { return !r.Waits() }); len(list) == 0 {
		return errors.New("the bank has answered for every transfer of " + id)
	}
	if w.bank.ByHand {
		return w.write(ctx, id, list, w.printList)
	}
	if !payouts.Euros(w.bank.Money) {
		return shell.WithAdvice(errors.New("SEPA transfers euros only"), "No file was written. Without --format, you get a list for the transfers by hand.")
	}
	return w.write(ctx, id, list, func(ready []payouts.Transfer) error {
		text, err := payouts.SEPA(id, w.from, ready, time.Now())
		if err != nil {
			return err
		}
		if w.c.IsSet("again") { // another person than the signers may give it to the bank
			shell.PrintMessage(w.c, "%s", pendingPayouts{Ready: ready, bank: w.bank}.table())
		}
		return shell.WriteOutput(w.c, text)
	})
}

// write plans recorded transfers once more, since the books may have changed, and gives those that are ready to put.
func (w *writer) write(ctx context.Context, name string, list []payouts.Recorded, put func([]payouts.Transfer) error) error {
	inOrder, err := narrow.Each(ctx, list, func(ctx context.Context, r payouts.Recorded) (string, error) {
		if err := decimal.Check(r.Withdrawal.Amount); err != nil {
			return "", err
		}
		if r.Claim.Provider != "" {
			return "Claim " + r.Claim.String(), nil
		}
		return textForRecipient(ctx, w.c, w.node, r.Withdrawal)
	})
	if err != nil {
		return err
	}
	var candidates []api.Withdrawal
	texts := map[string]string{}
	for i, r := range list {
		r.Withdrawal.NewAddress = w.bank.Open[r.Withdrawal.ID].NewAddress
		candidates, texts[r.Withdrawal.ID] = append(candidates, r.Withdrawal), inOrder[i]
	}
	ready, apart := payouts.Plan(candidates, w.bank)
	for _, t := range apart {
		w.leaveOut("%s: %s\n  If the bank does not have it, you can record: tallyvault treasury record-payout %s --reference %s --result failed --post",
			payouts.Describe(t.Withdrawal, w.bank.Money), t.Why(), phrase.Quote(t.Withdrawal.ID), phrase.Quote(t.Withdrawal.Reference))
	}
	if slices.ContainsFunc(apart, payouts.Transfer.Held) { // Written again after the hold, it would repeat the others.
		next := "Or name only the other claims."
		if name != claimList {
			next = "Then: " + againCommand(name)
		}
		return shell.WithAdvice(errors.New("nothing was written, since a file or list is written whole"),
			"Wait until the hold has ended, or record that transfer as failed. %s", next)
	}
	if len(ready) == 0 {
		return nil
	}
	for i := range ready {
		t := &ready[i]
		t.SetText(texts[t.Withdrawal.ID])
		if !w.bank.ByHand && sepa.CutsText(t.Text) {
			shell.PrintMessage(w.c, "WARNING: a bank takes 140 characters, so the recipient does not get the end of %+q. Tell her if it names the invoice.\n", t.Text)
		}
	}
	for _, f := range w.bank.Cautions(ready) {
		shell.PrintMessage(w.c, "WARNING: %s\n", f)
	}
	if err := put(ready); err != nil {
		return err
	}
	advice := "Give the file to your bank only once: it may pay a second one too."
	if w.bank.ByHand {
		advice = "Make each once, and begin its text with its reference: the statement confirms it by that."
	}
	shell.PrintMessage(w.c, "%s: %s, %s in all. %s\n", name, phrase.Count(uint64(len(ready)), "transfer"), w.bank.Money.Amount(payouts.Sum(ready)), advice)
	return nil
}

func (w *writer) leaveOut(format string, args ...any) {
	shell.PrintMessage(w.c, "NOT in the file: "+format+"\n", args...)
	w.left = errLeftOut
}

// recorded returns the transfers whose references have a prefix, as two nodes state them: a single one could put
// other bank accounts or amounts into the file. A person who names only one node with --api trusts it.
func (w *writer) recorded(ctx context.Context, prefix string) ([]payouts.Recorded, error) {
	var all []api.Payout
	for query := (url.Values{"reference": {prefix}, "limit": {"1000"}}); ; {
		page, err := w.confirmedPage(ctx, query)
		if err != nil {
			return nil, err
		}
		list, next := page.Items()
		if all = append(all, list...); next == "" {
			break
		}
		query.Set("after", next)
	}
	if prefix != payouts.ClaimPrefix {
		return payouts.InFiles(all, nil), nil
	}
	agreements, err := fetchNewer(ctx, w.node, api.GetAgreements, nil)
	return payouts.InFiles(all, payouts.PairsOf(agreements)), err
}

func (w *writer) confirmedPage(ctx context.Context, query url.Values) (page api.Payouts, err error) {
	stated, err := client.ReadToCompare(ctx, w.node, api.GetPayouts, query)
	if len(stated) == 0 {
		return page, fmt.Errorf("requesting the recorded transfers: %w", err)
	}
	page, first := stated[0].Answer, stated[0].Node
	if shell.TrustsOneNode(w.c) {
		shell.PrintMessage(w.c, "Only %s has stated the bank accounts in this file, since --api names no other node.\n", first)
		return page, nil
	}
	if len(stated) == 1 {
		if err == nil {
			err = errors.New("there is no other node")
		}
		return page, shell.WithAdvice(fmt.Errorf("no second node confirms the bank accounts: %w", err),
			"Run the same command again when another node answers. If you trust %s alone, name only its address with --api.", first)
	}
	again, second := stated[1].Answer, stated[1].Node
	if !slices.EqualFunc(page.Payouts, again.Payouts, sameTransfer) || page.Next != again.Next {
		return page, shell.WithAdvice(fmt.Errorf("%w: %s and %s state different transfers; no file was written", client.ErrFalseAnswer, first, second),
			"If a result was recorded just now, run the same command again. Otherwise leave out the wrong node with --api.")
	}
	return page, nil
}

// sameTransfer compares all that goes into a file. Nodes of different releases state different further members.
func sameTransfer(a, b api.Payout) bool {
	terms := func(p api.Payout) [8]string {
		w := p.Withdrawal
		return [...]string{p.Reference, w.ID, w.State, w.Account, w.DisplayName, w.Amount, w.Payee, w.Reference}
	}
	return terms(a) == terms(b) && a.Withdrawal.Requested == b.Withdrawal.Requested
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

func (w *writer) sheet(list []payouts.Transfer, columns payouts.Columns) table.Sheet {
	return table.Sheet{Rows: payouts.List(list, w.bank.Money, columns), Numbers: []string{payouts.AmountTitle}}
}

func (w *writer) printList(list []payouts.Transfer) error {
	if w.c.String("format") == formatCSV {
		return writeWhole(w.c, w.sheet(list, payouts.OfWithdrawals).CSV)
	}
	if w.c.Bool("json") {
		return shell.PrintJSON(w.c, list)
	}
	lines := [][]string{{"REFERENCE", "AMOUNT", "PAY TO", "TEXT"}}
	for _, t := range list {
		lines = append(lines, []string{t.Withdrawal.Reference, w.bank.Money.Amount(t.Withdrawal.Amount), fmt.Sprintf("%q", t.Withdrawal.Payee), fmt.Sprintf("%q", t.Text)})
	}
	return shell.WriteOutput(w.c, []byte(phrase.Escape(words.Columns(lines))))
}
