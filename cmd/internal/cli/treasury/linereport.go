package treasury

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/lineplan"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/treasury"
)

// lineReport prints what record-statement makes of the lines. The review shows those that it signs.
type lineReport struct {
	c *cli.Context
	lineplan.Request
	lineplan.Plan
}

// printFile prints what a signer must know of the file before the review.
func (r lineReport) printFile() {
	for _, note := range r.Statement.Notes {
		shell.PrintMessage(r.c, "%s\n", note)
	}
	if r.Excess > 0 {
		shell.CautionOfInput(r.c, "the cluster keeps at most %s undecided lines, so it will NOT record %s. Decide some, and then record this file again.",
			phrase.Number(treasury.MaxUndecided), phrase.Count(uint64(r.Excess), "line"))
	}
	printSections(r.c, words.Rows{Title: "Not booked, so no lines", List: words.Each(r.Statement.Unbooked, unreadRow)})
}

func (r lineReport) lineRow(n treasury.Line) words.Row {
	return words.Row{Subject: words.BankLine(r.Ledger.Money, n)}
}

// end lists all that is left to do, and returns an error if there is any.
func (r lineReport) end() error {
	var void, waiting []words.Row
	for _, row := range r.Rows {
		if row.Line.State == treasury.LineVoid && !row.Changes && row.InFile {
			void = append(void, r.changeRow(row.Line, "reopen", "if the bank has it:"))
		}
		step := words.Step{Command: "tallyvault command approve " + phrase.Quote(row.Waits)}
		if row.Waits != "" && !slices.ContainsFunc(waiting, func(known words.Row) bool { return known.Steps[0] == step }) {
			waiting = append(waiting, words.Row{Subject: "the command " + row.Waits, Steps: []words.Step{step}})
		}
	}
	open := []words.Rows{
		{Title: "NOT recorded: another currency or account", Open: true, List: words.Each(r.Statement.Unread, unreadRow)},
		{Title: "NOT recorded: only a notification has them, so record the statement of their day", Open: true, List: words.Each(r.Notified, r.lineRow)},
		{Title: "NOT recorded: a status report has no lines", Open: true, List: words.Each(r.Reports, r.reportRow)},
		{Title: "Recorded, but NOT in this file", Open: true, List: words.Each(r.Surplus, r.surplusRow)},
		{Title: "The balance does NOT follow", Open: true, List: words.Each(r.Gaps, r.gapRow)},
		{Title: "UNDECIDED", Open: true, List: words.Each(r.Undecided(), r.undecidedRow)},
	}
	printSections(r.c, words.Rows{Title: "Void, so they do not count", List: void}, words.Rows{Title: "Posted before, and not approved yet", List: waiting})
	printSections(r.c, open...)
	r.printSums()
	r.noteOtherAccounts()
	switch {
	case !slices.ContainsFunc(open, func(section words.Rows) bool { return len(section.List) > 0 }):
		return nil
	case shell.InPage(r.c):
		return errors.New("not everything is decided: see the open rows on this page")
	}
	return errors.New("not everything is decided: see the list above")
}

func (r lineReport) reportRow(m *matching.Result) words.Row {
	record := advice.Command("treasury record-payout").With("statement", r.c.Args().First()).With("post")
	return words.Row{Subject: recording{money: r.Ledger.Money}.describe(m), Text: words.Line(m.Reason), Steps: []words.Step{{Command: record.String()}}}
}

// withStep adds the command that changes a line. Only the file has the parts of a sum.
func (r lineReport) withStep(row words.Row, text string, change doubt.Flag, needsFile bool) words.Row {
	command := advice.Command("treasury record-statement").With("post")
	own := advice.Line{}.With(change.Name, change.Value)
	if needsFile {
		own = slices.Insert(own, 0, r.c.Args().First())
	}
	if !shell.IsSaved(r.c, "iban") || r.c.IsSet("bank-account") {
		own = own.With("bank-account", r.BankAccount)
	}
	row.Steps = append(row.Steps, words.Step{Text: text, Command: slices.Insert(command, len(command)-1, own...).String()})
	return row
}

// changeRow returns a line with the command that reopens or voids it.
func (r lineReport) changeRow(n treasury.Line, flag, text string) words.Row {
	return r.withStep(r.lineRow(n), text, doubt.Flag{Name: flag, Value: words.LineName(r.Ledger.Money, n)}, false)
}

func (r lineReport) surplusRow(n treasury.Line) words.Row {
	return r.changeRow(n, "void", "if the bank has no such line, or has it under another day:")
}

func (r lineReport) gapRow(g banklines.Gap) words.Row {
	step := fmt.Sprintf("record one statement with all of the days from %s to %s", g.From, g.Until)
	return words.Row{Subject: g.Describe(r.Ledger.Money), Steps: []words.Step{{Text: step}}}
}

func (r lineReport) undecidedRow(row *lineplan.Row) words.Row {
	shown := r.lineRow(row.Line)
	shown.Text = words.Line(row.Reason)
	if hold := words.LineHold(r.Ledger.Money, row.Line); hold != "" {
		shown.Details = []string{hold}
	}
	if row.Advice != "" {
		shown.Steps = shell.StepsIn(row.Advice)
	}
	other := doubt.With(lineplan.DecideFlag, words.LineName(r.Ledger.Money, row.Line)+"=ITEM").Means("it is another payment or account")
	for _, choice := range append(slices.Clone(row.Choices), other) {
		shown = r.withStep(shown, "if "+choice.Meaning+":", choice.Flags[0], row.HasParts())
	}
	return shown
}

// printSums prints how many lines of the file, and how much money, have each result.
func (r lineReport) printSums() {
	now := "recorded now"
	switch mode := signing.ModeOf(r.c); {
	case len(r.Commands) == 0:
		shell.PrintMessage(r.c, "There is nothing new to record.\n")
	case !mode.Sends():
		now += ", if it is sent"
	case mode.Post:
		now += ", once it is approved"
	}
	if r.c.NArg() == 0 {
		return
	}
	titles := []string{now, "recorded before", "undecided", "void"}
	counts, sums := make([]uint64, len(titles)), make([][2]big.Int, len(titles))
	for _, row := range r.Rows {
		at := slices.Index([]bool{
			row.Line.State == treasury.LineDecided && row.Changes, row.Line.State == treasury.LineDecided, row.Line.State == treasury.LineUndecided, true,
		}, true)
		if sum := &sums[at][0]; row.InFile {
			if !row.Line.Credit {
				sum = &sums[at][1]
			}
			counts[at]++
			sum.Add(sum, banklines.Signed(row.Line))
		}
	}
	t := words.Table{Header: []string{"", "lines", "came in", "went out"}, Right: []int{1, 2, 3}}
	for at, title := range titles {
		if title != "void" || counts[at] > 0 {
			t.Rows = append(t.Rows, []string{title, phrase.Number(counts[at]), r.Ledger.Money.Amount(sums[at][0].String()), r.Ledger.Money.Amount(sums[at][1].String())})
		}
	}
	shell.PrintMessage(r.c, "%s", t.Fit(terminal.WidthOf(r.c.App.ErrWriter)))
}

// noteOtherAccounts names the other bank accounts that have undecided lines, since a run is about one.
func (r lineReport) noteOtherAccounts() {
	for _, account := range r.Book.BankAccounts() {
		isOpen := func(n treasury.Line) bool { return n.State == treasury.LineUndecided }
		if account != r.BankAccount && slices.ContainsFunc(r.Book.Of(account).Lines, isOpen) {
			command := advice.Command("treasury record-statement").With("bank-account", account).With("post")
			shell.Advise(r.c, "Another bank account has undecided lines:", command.String())
		}
	}
}
