package treasury

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

var (
	errLeftOut     = errors.New("the transfers that are named above are not written")
	errNotRecorded = errors.New("no transfer is recorded")
)

// notAtBank is the flag with which a person states that a file was never uploaded. The books cannot show that.
const notAtBank = "not-at-bank"

// NotAtBankFlag lets a new file or list replace an earlier one.
func NotAtBankFlag() cli.Flag {
	return &cli.BoolFlag{Name: notAtBank, Usage: "write a new file or list without the closed transfers, because the bank never received the earlier one"}
}

// A writer writes recorded transfers to --out: as a file for the bank with --format sepa, and else as a list.
type writer struct {
	c      *cli.Context
	node   *client.Client
	bank   payouts.Bank
	memory *memory
	stated []api.Payout // all that it has read
	from   sepa.Account // only for a file
	left   error        // errLeftOut, once it has named a transfer that waits and is not written

	takes        payouts.Takes // of the transfers that it has read
	recordsTakes bool          // the cluster's protocol version has takes
	taker        taker
	warnedOfPaid bool // the file that it replaces has a paid transfer, and it has said so
}

// withWriter does the work of a writer. Its result is errLeftOut if all went well but for some transfers.
func withWriter(c *cli.Context, work func(context.Context, *writer) error) error {
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) (err error) {
		w := &writer{c: c, node: node, memory: memoryOf(c), takes: payouts.Takes{}}
		if w.bank, err = ReadBank(ctx, c, node); err != nil {
			return err
		}
		w.bank.NoAddress = false // a file without the address is refused whole, and written again with it
		if w.bank.ByHand = c.String("format") != formatSEPA; !w.bank.ByHand {
			if w.from, err = PayingAccount(c); err != nil {
				return err
			}
		}
		status, err := node.Status(ctx)
		if err != nil {
			return fmt.Errorf("requesting the protocol version: %w", err)
		}
		w.recordsTakes = hasBankRecords(status)
		unlock, err := w.memory.lock(ctx)
		if err != nil {
			return err
		}
		defer unlock()
		w.memory.read()
		if err := work(ctx, w); err != nil {
			return err
		}
		return w.left
	})(c)
}

// writeAgain writes the file or the list with an ID.
func writeAgain(c *cli.Context, id string) error {
	switch _, undated := payouts.TimeOf(id); {
	case c.String("format") != formatSEPA && !bankname.IsList(id) && !payouts.IsClaimFile(id):
		return shell.Usage("--again writes a file for the bank: add --format sepa. The ID of a list looks like TV2612233F9A")
	case c.String("format") == formatSEPA && undated != nil && !payouts.IsClaimFile(id):
		return shell.Usage("--again: %v", undated)
	}
	return withWriter(c, func(ctx context.Context, w *writer) error { return w.writeID(ctx, id) })
}

func (w *writer) writeID(ctx context.Context, id string) error {
	all, err := w.recorded(ctx, w.prefixOf(id))
	if err != nil {
		return err
	}
	if list := ofFile(all, id); len(list) > 0 {
		return w.writeFile(ctx, id, list)
	}
	references := w.memory.own.References(id)
	if len(references) == 0 {
		references = w.takes.File(id, all)
	}
	list := withReferences(all, references)
	if len(list) == 0 || len(list) < len(references) {
		return shell.WithAdvice(fmt.Errorf("%s: %w", id, errNotRecorded), "Perhaps the other admins have not approved it yet, or another computer wrote it for some claims: tallyvault command pending")
	}
	return w.writeFile(ctx, id, list)
}

// prefixOf returns the beginning of the references in a file or list.
func (w *writer) prefixOf(id string) string {
	references := w.memory.References(id)
	for _, open := range w.bank.Open {
		if open.Document == id {
			references = append(references, open.Reference)
		}
	}
	switch {
	case len(references) > 0 && !payouts.IsClaim(references[0]): // it may be the rest of a file of withdrawals
		return bankname.FileOf(references[0]) + "-"
	case payouts.IsClaimFile(id):
		return payouts.ClaimPrefix
	}
	return id + "-"
}

func ofFile(all []payouts.Recorded, id string) []payouts.Recorded {
	return slices.DeleteFunc(slices.Clone(all), func(r payouts.Recorded) bool { return r.File != id })
}

// withReferences returns the transfers with some references, in the order of those.
func withReferences(all []payouts.Recorded, references []string) (list []payouts.Recorded) {
	for _, reference := range words.Each(references, payouts.Normal) {
		if i := slices.IndexFunc(all, func(r payouts.Recorded) bool { return r.Reference == reference }); i >= 0 {
			list = append(list, all[i])
		}
	}
	return list
}

// writeFile writes the transfers of a file or a list. id is "" for a selection of claims.
func (w *writer) writeFile(ctx context.Context, id string, list []payouts.Recorded) error {
	waiting := waitingOf(list)
	if !w.bank.ByHand {
		if !bankname.Euros(w.bank.Money) {
			return shell.WithAdvice(errors.New("SEPA transfers euros only"), "No file was written. Without --format, you get a list for manual transfers.")
		}
		w.nameManual(list)
		list = slices.DeleteFunc(slices.Clone(list), payouts.Recorded.IsManual)
	}
	for _, r := range list {
		if err := w.checkResult(id, r); err != nil {
			return err
		}
	}
	switch {
	case len(waiting) == 0:
		return errors.New("a result is recorded for every transfer of " + id)
	case w.bank.ByHand:
		return w.writeList(ctx, id, list, w.printList)
	case len(list) == 0:
		return errors.New("no SEPA file was written, since all these transfers are manual ones")
	}
	return w.writeSEPA(ctx, id, list)
}

// plan plans the waiting transfers once more, since the books may have changed, and returns those that are ready.
func (w *writer) plan(ctx context.Context, id string, list []payouts.Recorded) ([]payouts.Transfer, error) {
	list = waitingOf(list)
	texts, err := narrow.Each(ctx, list, func(ctx context.Context, r payouts.Recorded) (string, error) {
		if err := decimal.Check(r.Withdrawal.Amount); err != nil {
			return "", err
		}
		if r.Claim.Provider != "" {
			return "Claim " + r.Claim.String(), nil
		}
		return textForRecipient(ctx, w.c, w.node, r.Withdrawal)
	})
	if err != nil {
		return nil, err
	}
	var candidates []api.Withdrawal
	position := map[string]int{}
	for i, r := range list {
		marked := w.bank.Open[r.Withdrawal.ID]
		r.Withdrawal.NewAddress, r.Withdrawal.CameBack, r.Withdrawal.DuplicateOf = marked.NewAddress, marked.CameBack, marked.DuplicateOf
		r.Withdrawal.Purpose = marked.Purpose
		candidates, position[r.Withdrawal.ID] = append(candidates, r.Withdrawal), i
	}
	ready, apart := payouts.Plan(candidates, w.bank)
	if err := w.leaveApart(id, apart); err != nil {
		return nil, err
	}
	if !w.bank.ByHand { // the ID of a file depends on the order
		slices.SortFunc(ready, func(a, b payouts.Transfer) int { return position[a.Withdrawal.ID] - position[b.Withdrawal.ID] })
	}
	for i, t := range ready {
		ready[i].SetText(texts[position[t.Withdrawal.ID]])
	}
	for _, f := range w.bank.Cautions(ready) {
		shell.WarnOfInput(w.c, "%s", f)
	}
	return ready, nil
}

// leaveApart names the transfers that are not ready. One that is held stops the others too.
func (w *writer) leaveApart(id string, apart []payouts.Transfer) error {
	wait := "Wait until the hold is lifted, or record that transfer as failed."
	if slices.ContainsFunc(apart, payouts.Transfer.MayBePaid) {
		wait = "Take the step above."
	}
	rows := words.Rows{Title: "Not in the file", List: words.Each(apart, w.apartRow)}
	inPage := len(apart) > 0 && shell.ListInPage(w.c, rows)
	if inPage {
		w.left = errLeftOut
	} else {
		for _, row := range rows.List {
			lines := words.Each(row.Steps, func(s words.Step) string { return strings.TrimSpace(s.Text + " " + s.Command) })
			w.leaveOut("%s: %s", row.Subject, strings.Join(lines, "\n  "))
		}
	}
	if slices.ContainsFunc(apart, payouts.Transfer.Held) { // Written again after the hold, it would repeat the others.
		next := "Or name only the other claims."
		if id != "" && inPage {
			next = "Then download it again."
		} else if id != "" {
			next = "Then: " + againCommand(id)
		}
		return shell.WithAdvice(errors.New("nothing was written, since a file or list is written whole"), "%s %s", wait, next)
	}
	return nil
}

// apartRow says why a transfer is not ready, and what an admin can do.
func (w *writer) apartRow(t payouts.Transfer) words.Row {
	row := words.Row{Subject: payouts.Describe(t.Withdrawal, w.bank.Money), Steps: shell.StepsIn(t.Why())}
	if !t.MayBePaid() {
		record := fmt.Sprintf("tallyvault treasury record-payout %s --reference %s --result failed --post", phrase.Quote(t.Withdrawal.ID), phrase.Quote(t.Withdrawal.Reference))
		row.Steps = append(row.Steps, words.Step{Text: "If the bank does not have it, you can record:", Command: record})
	}
	return row
}

func (w *writer) leaveOut(format string, args ...any) {
	shell.PrintMessage(w.c, "NOT in the file: "+format+"\n", args...)
	w.left = errLeftOut
}

// recorded returns the transfers whose references have a prefix, as two nodes state them: a single one could put
// other bank accounts or amounts into the file. A person who names only one node with --api trusts it.
func (w *writer) recorded(ctx context.Context, prefix string) (inFiles []payouts.Recorded, err error) {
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
	w.stated = append(w.stated, all...)
	var agreements []api.Agreement
	if prefix == payouts.ClaimPrefix {
		if agreements, err = fetchNewer(ctx, w.node, api.GetAgreements, nil); err != nil {
			return nil, err
		}
	}
	for _, p := range all {
		w.takes.Add(p.Withdrawal)
		w.recordsTakes = w.recordsTakes || showsTakes(p.Withdrawal) // the status is that of one node
	}
	inFiles = payouts.InFiles(all, payouts.PairsOf(agreements))
	w.memory.addTakes(w.takes, inFiles)
	return inFiles, nil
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
			"Run the same command again when another node responds. If you trust %s alone, name only its address with --api.", first)
	}
	again, second := stated[1].Answer, stated[1].Node
	if !slices.EqualFunc(page.Payouts, again.Payouts, sameTransfer) || page.Next != again.Next {
		return page, shell.WithAdvice(fmt.Errorf("%w: %s and %s state different transfers; no file was written", client.ErrFalseAnswer, first, second),
			"If a result was recorded just now, run the same command again. Otherwise exclude the wrong node with --api.")
	}
	return page, nil
}

// sameTransfer compares all that goes into a file. Nodes of different releases state different further members.
func sameTransfer(a, b api.Payout) bool {
	terms := func(p api.Payout) [11]string {
		w := p.Withdrawal
		return [...]string{p.Reference, w.ID, w.State, w.Account, w.DisplayName, w.Amount, w.Payee, payouts.Address(w), w.Reference, w.TakenBy, w.Document}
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
	return payouts.TextOf(d.Disbursement), nil
}

func (w *writer) sheet(list []payouts.Transfer, columns payouts.Columns) table.Sheet {
	return table.Sheet{Rows: payouts.List(list, w.bank.Money, columns), Numbers: []string{payouts.AmountTitle}}
}

func (w *writer) printList(list []payouts.Transfer) error {
	if w.c.String("format") == formatCSV {
		return writeWhole(w.c, w.sheet(list, payouts.OfWithdrawals).CSV)
	}
	if w.c.Bool("json") {
		return shell.PrintJSON(w.c, append([]payouts.Transfer{}, list...))
	}
	transfers := words.Table{Header: []string{"REFERENCE", "AMOUNT", "PAY TO", "TEXT"}, Prose: "TEXT"}
	for _, t := range list {
		transfers.Rows = append(transfers.Rows, []string{t.Withdrawal.Reference, w.bank.Money.Amount(t.Withdrawal.Amount), fmt.Sprintf("%q", payouts.Address(t.Withdrawal)), fmt.Sprintf("%q", t.Text)})
	}
	return shell.WriteOutput(w.c, []byte(phrase.Escape(transfers.Fit(resultWidth(w.c)))))
}
