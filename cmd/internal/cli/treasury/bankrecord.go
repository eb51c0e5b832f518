package treasury

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// recording is the file of a bank, compared with the cluster.
type recording struct {
	bankstatement.Statement
	money    phrase.Money
	results  []*matching.Result
	hasLines bool // the cluster's protocol version records the bank's lines
}

// readWholeStatement reads the file of a bank. Its balances must add up, and every row must be understood.
func readWholeStatement(c *cli.Context, path string) (r recording, err error) {
	ctx, nodes, done, err := shell.Connect(c)
	if err != nil {
		return r, err
	}
	defer done()
	if r.money, err = shell.ClusterMoney(ctx, c, nodes); err != nil {
		return r, err
	}
	if r.Statement, err = readStatement(c, path, r.money); err != nil {
		return r, err
	}
	if err := r.checkRows(c); err != nil {
		return r, shell.WithAdvice(fmt.Errorf("nothing is recorded from %s:\n  %w", path, err),
			"Download the file again, whole and unchanged, or in another format. If a line is not a transaction, skip it with --ignore-line. "+
				"If the bank wrote it so, ask the bank, and record single movements manually.")
	}
	return r, nil
}

// matchStatement compares the file that --statement names with the cluster.
func matchStatement(c *cli.Context) (r recording, err error) {
	if c.IsSet("statement") && c.IsSet("camt") {
		return r, shell.Usage("pass --statement or --camt, not both: put several files into one zip archive")
	}
	if r, err = readWholeStatement(c, c.String("statement")+c.String("camt")); err != nil {
		return r, err
	}
	ctx, nodes, done, err := shell.Connect(c) // with a new time limit, since the questions of the file may have taken long
	if err != nil {
		return r, err
	}
	defer done()
	ledger, err := readLedger(ctx, c, nodes)
	if err != nil {
		return r, err
	}
	status, _ := nodes.Status(ctx) // it only decides about a hint
	r.hasLines = hasBankRecords(status)
	ledger.RecordLost = c.Bool("all-lost")
	r.results = matching.Match(r.Statement, ledger)
	if !r.hasLines || r.with(matching.Now) == nil {
		return r, nil
	}
	book, err := banklines.Read(ctx, nodes)
	matching.DoubtDecided(r.results, book.Lines)
	return r, err
}

// checkRows returns why nothing may be recorded. A page gets the rows that are not understood as a table.
func (r recording) checkRows(c *cli.Context) error {
	table := words.Rows{Title: "Rows that are not understood", Open: true}
	for _, u := range r.Unread {
		if !u.Foreign {
			table.List = append(table.List, words.Row{Line: u.Line, Subject: words.Line(strings.Join(u.Cells, " | ")), Text: u.Problem})
		}
	}
	if len(table.List) == 0 || !shell.ListInPage(c, table) {
		return r.Check()
	}
	r.Unread = nil // the table has them, and other problems remain
	return errors.Join(fmt.Errorf("this release does not understand %s", phrase.Count(uint64(len(table.List)), "row")), r.Check())
}

// with returns the movements with an outcome.
func (r recording) with(outcome matching.Outcome) []*matching.Result {
	return slices.DeleteFunc(slices.Clone(r.results), func(m *matching.Result) bool { return m.Outcome != outcome })
}

// depositStatement records the money that came in according to the bank. Each deposit is a command of its own, so one
// that is refused does not stop the others. The cluster accepts a reference once, so a file can be read again.
func depositStatement(c *cli.Context) error {
	if err := refuseFlags(c, "--statement makes a command for each payment in the file", "account", "amount", "reference", "out", "dry-run"); err != nil {
		return err
	}
	if signing.ModeOf(c).ToFile() {
		return shell.Usage("--statement sends a command for each deposit: add --post and your --key, or --submit and --key for every admin who signs. To look first, add --check")
	}
	r, err := matchStatement(c)
	if err != nil {
		return err
	}
	for _, m := range r.with(matching.Now) {
		if m.Deposit == nil {
			m.Outcome, m.Reason, m.Next = matching.Foreign, "it is about a payout, which treasury record-payout --statement records", ""
		}
	}
	r.print(c)
	list := r.with(matching.Now)
	build := func(i int, h fsm.ThresholdHeader) (any, error) {
		d := list[i].Deposit
		amount := uint128.FromBig(new(big.Int).Set(d.Amount)) // FromBig changes its argument
		return fsm.Deposit{ThresholdHeader: h, Account: d.Account, Asset: treasury.Asset, Amount: amount, Reference: d.Reference}, nil
	}
	results, err := signing.Multisig{Name: "deposit", N: len(list), Build: build}.Run(c)
	if err != nil {
		return err
	}
	for i, result := range results {
		if result.Failed {
			list[i].Outcome = matching.Open
		}
		if result.Reason != "" {
			shell.PrintMessage(c, "NOT recorded: %s: %s\n", r.describe(list[i]), result.Reason)
		}
	}
	return r.end(c)
}

// recordStatement records the results of payouts according to the bank.
func recordStatement(c *cli.Context) error {
	if c.IsSet("result") || c.IsSet("reference") {
		return shell.Usage("--statement has the references and results itself")
	}
	r, err := matchStatement(c)
	if err != nil {
		return err
	}
	all, movements, err := r.payoutResults()
	if err != nil {
		return err
	}
	results := payouts.Fitting(shell.FirstRows(c, all))
	for _, m := range movements[len(results):] {
		m.Outcome, m.Reason, m.Next = matching.Open, "one command has no room for all its results", ""
	}
	r.print(c)
	if more := len(all) - len(results); more > 0 {
		shell.PrintMessage(c, "One command records %s. Run it again for the other %d.\n", phrase.Count(uint64(len(results)), "result"), more)
	}
	if lost := slices.DeleteFunc(r.with(matching.Open), func(m *matching.Result) bool { return !m.Lost }); len(lost) > 0 {
		shell.PrintMessage(c, "In the pause after a recovery, the same command with --all-lost also records %s above.\n", phrase.Count(uint64(len(lost)), "lost payout"))
	}
	if len(results) == 0 {
		shell.PrintMessage(c, "There is nothing to record.\n")
	} else if err := signing.RunThreshold(c, "record_payout", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RecordPayout{ThresholdHeader: h, Results: results}, nil
	}); err != nil {
		return err
	}
	return r.end(c)
}

// payoutResults returns the results to record, and the movement of each. Lost payouts come last, since they may pay
// a withdrawal whose earlier transfer has failed.
func (r recording) payoutResults() (all []fsm.PayoutResult, movements []*matching.Result, err error) {
	known := 0
	for _, m := range r.results {
		if m.Income && (m.Outcome == matching.Now || m.Outcome == matching.Open) {
			m.Outcome, m.Reason, m.Next = matching.Foreign, "it is money that came in, for deposit --statement", ""
		}
		for _, change := range m.Changes {
			p, at := change.Payout, len(all)
			result := fsm.PayoutResult{Reference: p.Reference, Result: change.State.String()}
			result.PaymentTerms, err = payouts.Terms(api.Withdrawal{ID: p.Withdrawal, Account: p.Account, Amount: strings.TrimPrefix(p.Amount.String(), "-"), Payee: p.Payee})
			if err == nil && p.Withdrawal != "" {
				result.Withdrawal, err = envelope.ParseIdentity(p.Withdrawal)
				at, known = known, known+1
			}
			if err != nil {
				return nil, nil, fmt.Errorf("the node describes the payout %q wrongly: %w", p.Reference, err)
			}
			all, movements = slices.Insert(all, at, result), slices.Insert(movements, at, m)
		}
	}
	return all, movements, nil
}

// print lists everything in the file, and last what needs a decision.
func (r recording) print(c *cli.Context) {
	for _, note := range r.Notes {
		shell.PrintMessage(c, "%s\n", note)
	}
	printSections(c, []words.Rows{
		{Title: "Not booked, so no movements", List: words.Each(r.Unbooked, unreadRow)},
		{Title: "Recorded before", List: words.Each(r.with(matching.Before), r.row)},
		{Title: "Not ours", List: words.Each(r.with(matching.Foreign), r.row)},
		{Title: "To record", List: words.Each(r.with(matching.Now), r.row)},
		{Title: "NOT recorded: another currency or account", Open: true, List: words.Each(r.Unread, unreadRow)},
		{Title: "NOT recorded: needs a decision", Open: true, List: words.Each(r.with(matching.Open), r.row)},
	}...)
	if r.hasLines && len(r.Movements) > 0 {
		shell.PrintMessage(c, "This records no line of the bank. \"treasury record-statement FILE\" records the whole file at once, "+
			"and holds back the payments that were made by hand.\n")
	}
}

func printSections(c *cli.Context, sections ...words.Rows) {
	for _, section := range sections {
		if len(section.List) > 0 && !shell.ListInPage(c, section) {
			lines := strings.Join(words.Each(section.List, lineOf), "\n  ")
			shell.PrintMessage(c, "%s (%s):\n  %s\n", section.Title, phrase.Number(uint64(len(section.List))), lines)
		}
	}
}

func unreadRow(u bankstatement.Unread) words.Row { return words.Row{Subject: u.String()} }

// lineOf writes a row for the terminal.
func lineOf(row words.Row) string {
	text := row.Subject
	if row.Text != "" {
		text += ": " + row.Text
	}
	for _, detail := range row.Details {
		text += "\n    " + detail
	}
	if len(row.Steps) > 0 {
		text += "\n" + nextWords(strings.Join(words.Each(row.Steps, words.Step.String), "\n"))
	}
	return text
}

// describe returns a movement on one line. The bank's texts are quoted, since strangers write them.
func (r recording) describe(m *matching.Result) string {
	text, party := fmt.Sprintf("%s %s %s", m.Date.Format(time.DateOnly), r.money.Plain(m.Amount.String()), r.money.Symbol), " from %q"
	if m.Amount.Sign() < 0 {
		party = " to %q"
	} else if m.Amount.Sign() == 0 {
		text, party = "rejection", " of the transfer to %q"
	}
	if m.Hold != nil {
		text = "hold"
	}
	for _, part := range []struct{ format, text string }{
		{party, m.Party}, {", %q", m.Text}, {", order %q", m.Order}, {", file %q", m.File}, {", reference %q", m.Reference()},
	} {
		if part.text != "" {
			text += fmt.Sprintf(part.format, part.text)
		}
	}
	return text
}

// row returns a movement with what becomes of it.
func (r recording) row(m *matching.Result) words.Row {
	row := words.Row{Subject: r.describe(m), Text: words.Line(m.Reason)}
	switch {
	case m.Outcome != matching.Now:
		row.Steps = shell.StepsIn(m.Next)
	case m.Deposit != nil:
		row.Text = "for " + m.Deposit.Account
	case len(m.Changes) > 0:
		row.Text = ""
		for _, change := range m.Changes {
			p := change.Payout
			amount := r.money.Amount(strings.TrimPrefix(p.Amount.String(), "-"))
			detail := fmt.Sprintf("%s, %s to %q: %s", strings.ToUpper(p.Reference), amount, p.Payee, change.State)
			if change.State == treasury.Failed {
				detail += ": " + words.Line(m.Reason)
			}
			row.Details = append(row.Details, detail)
		}
	}
	return row
}

// nextWords writes the next step, which may have several commands, each on a line.
func nextWords(next string) string {
	return "    next: " + phrase.Escape(strings.ReplaceAll(next, "\n", "\n          "))
}

// errUnrecorded ends a command that has left out a movement of the bank.
var errUnrecorded = errors.New("not everything is recorded: see the list above")

// end prints the sums of the four outcomes.
func (r recording) end(c *cli.Context) error {
	now := matching.Now.String()
	switch mode := signing.ModeOf(c); {
	case len(r.with(matching.Now)) == 0:
	case !mode.Sends():
		now += ", if it is sent"
	case mode.Post:
		now += ", once it is approved"
	}
	width := terminal.WidthOf(c.App.ErrWriter)
	if len(r.Movements) > 0 || len(r.Rejections) == 0 {
		shell.PrintMessage(c, "%s", sumTable(matching.SumsOf(r.results), r.money, now).Fit(width))
	}
	if len(r.Rejections) > 0 {
		shell.PrintMessage(c, "%s", reportTable(matching.ReportSumsOf(r.results), r.money, now).Fit(width))
	}
	switch {
	case len(r.with(matching.Open))+len(r.Unread) == 0:
		return nil
	case shell.InPage(c):
		return errors.New("not everything is recorded: see the open rows on this page")
	}
	return errUnrecorded
}

// sumTable returns a table of the sums, with a name for the first outcome.
func sumTable(sums []matching.Sum, money phrase.Money, now string) words.Table {
	t := words.Table{Header: []string{"", "movements", "came in", "went out"}, Right: []int{1, 2, 3}}
	for _, s := range sums {
		t.Rows = append(t.Rows, []string{s.Outcome, phrase.Number(uint64(s.Movements)), money.Amount(s.In), money.Amount(s.Out)})
	}
	t.Rows[0][0] = now
	return t
}

// reportTable returns the same table for the transfers that the bank rejects or holds.
func reportTable(sums []matching.ReportSum, money phrase.Money, now string) words.Table {
	t := words.Table{Header: []string{"", "transfers", "rejected or held"}, Right: []int{1, 2}}
	for _, s := range sums {
		t.Rows = append(t.Rows, []string{s.Outcome.String(), phrase.Number(uint64(s.Transfers)), money.Amount(s.Amount.String())})
	}
	t.Rows[0][0] = now
	return t
}
