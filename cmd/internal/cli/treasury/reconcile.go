package treasury

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
)

func treasuryReconcileCommand() *cli.Command {
	return &cli.Command{
		Name: "reconcile", Usage: "compare a bank statement with the books", ArgsUsage: "STATEMENT",
		Description: `STATEMENT is a file from the committee's bank:
` + bankFormats + `. Movements are matched by transfer reference and amount. Those that only the bank or only the
books have are listed with the reason and the next step. The command changes nothing.

   tallyvault treasury reconcile statement.csv --month 2026-11 --key auditor.key --genesis genesis.json

On a terminal you confirm the layout of a table once; --save-bank-format does so in a script.
Rows that cannot be read and balances that do not add up are listed, and the exit status is 1.

   tallyvault treasury reconcile statement.csv --in-column Inn --out-column Ut --save-bank-format sparebank`,
		Flags:  slices.Concat(PeriodFlags(), readingFlags(), shell.ReadFlags(mapping.YesFlag())),
		Action: treasuryReconcile,
	}
}

// errUnread ends a comparison that may lack a movement.
var errUnread = errors.New("not every movement on the statement was read: see the list above")

func treasuryReconcile(c *cli.Context) error {
	period, err := PeriodOf(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	statement, err := readStatement(c, c.Args().First(), money)
	if err != nil {
		return err
	}
	if len(statement.Rejections) > 0 && len(statement.Movements) == 0 {
		return shell.WithAdvice(errors.New("this is a report on rejected or held transfers (pain.002), and has no movements"), "Record it: tallyvault treasury record-payout --statement %s --check", phrase.Quote(c.Args().First()))
	}
	ctx, node, done, err = shell.Connect(c) // with a new time limit, since the questions of the file may have taken long
	if err != nil {
		return err
	}
	defer done()
	var owners matching.Ledger
	admins, err := review.ReadAdminRules(ctx, node)
	if err := cmp.Or(err, addOwners(ctx, node, &owners)); err != nil {
		return err
	}
	owners.Files = withWrittenFiles(c, owners.Files)
	books, err := readBooks(ctx, c, node, period, false)
	if err != nil {
		return err
	}
	if used, migrated, err := signing.UsedReferences(c); err != nil {
		return err
	} else if migrated { // the comparison reaches back before the migration
		books.Continue(oldRecords(used), migrate.OpeningPrefix(used.ID()))
	}
	r, err := books.Reconcile(statement, owners)
	if err != nil {
		return err
	}
	markWaitingDebits(r.Statement, admins.Waiting)
	lines, err := banklines.Read(ctx, node)
	if err != nil {
		return err
	}
	if statement.Account != "" {
		lines = lines.Of(statement.Account)
	}
	if markRecordedDays(r.Statement, lines, c.Args().First()) {
		shell.WarnOfInput(c, "record-statement has recorded lines of these days, and this comparison does not count lines. "+
			"The books that close with the bank are those of treasury export --bank-days.")
	}
	err = shell.PrintProse(c, r, reconciliationWords(r, money, shell.OutputWidth(c)))
	if err == nil && (len(r.Unread)+len(r.Gaps) > 0 || r.Missing != "0") {
		return errUnread
	}
	return err
}

// markWaitingDebits replaces the advice to sign a debit that waits for the admins' delay already.
func markWaitingDebits(list []accounting.Difference, waiting []api.WaitingCommand) {
	for _, parsed := range review.Waiting(api.AdminRules{Waiting: waiting}) {
		debit, is := parsed.Body().(*fsm.Debit)
		for i := range list {
			if is && strings.Contains(list[i].Next, " --reference "+phrase.Quote(debit.Reference)+" --note ") {
				list[i].Next = "its debit waits for the admins' delay: tallyvault command show " + phrase.Quote(parsed.Identity().String()[:12])
			}
		}
	}
}

// markRecordedDays replaces the advice for differences on days that have recorded lines, and reports whether there are
// any. Such a movement may be booked under another reference or noted, so an older command could book it twice.
func markRecordedDays(list []accounting.Difference, book banklines.Book, file string) (found bool) {
	recorded := map[string]bool{}
	for _, n := range book.Lines {
		recorded[n.Day] = true
	}
	for i, d := range list {
		found = found || recorded[d.Date]
		if recorded[d.Date] && d.Next != "" {
			list[i].Next = "its day has recorded lines, and this adds only what they lack: tallyvault treasury record-statement " + phrase.Quote(file) + " --post"
		}
	}
	return found
}

func reconciliationWords(r accounting.Reconciliation, money phrase.Money, width terminal.Width) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d of %s on the statement are in the books", r.Matched, phrase.Count(uint64(r.Movements), "movement"))
	if r.First != "" {
		fmt.Fprintf(&b, ", from %s to %s", r.First, r.Last)
	}
	b.WriteString(".\n")
	for _, note := range r.Notes {
		b.WriteString(note + "\n")
	}
	writeRows(&b, "NOT READ", r.Unread)
	writeRows(&b, "Not booked", r.Unbooked)
	for _, gap := range r.Gaps {
		fmt.Fprintf(&b, "\nIn %s.\n", gap)
	}
	if r.Missing != "0" {
		fmt.Fprintf(&b, "\nThe balance on the statement changes by %s more than its movements add up to. A row is missing or misread.\n", money.Amount(r.Missing))
	}
	writeDifferences(&b, "In the books with another reference, probably", r.Perhaps, money)
	writeDifferences(&b, "Only on the statement", r.Statement, money)
	if len(r.Books) > 0 {
		books := words.Table{Header: []string{"  date", "amount", "reference", "party", "receipt"}, Right: []int{1}, Prose: "party", Optional: []string{"receipt"}}
		for _, t := range r.Books {
			books.Rows = append(books.Rows, []string{"  " + t.At.Format("2006-01-02"), money.Amount(t.Amount), words.Line(t.Reference), words.Line(t.Party), t.Receipt})
		}
		b.WriteString("\nOnly in the books:\n" + books.Fit(width))
	}
	b.WriteString("\n" + sumTable(r.Sums, money, "to record").Fit(width))
	b.WriteString("\n" + balanceWords(r, money, width))
	return b.String()
}

func writeRows(b *strings.Builder, title string, list []bankstatement.Unread) {
	if len(list) > 0 {
		fmt.Fprintf(b, "\n%s, %s:\n", title, phrase.Count(uint64(len(list)), "row"))
	}
	for _, u := range list {
		fmt.Fprintf(b, "  %d: %s\n    %s\n", u.Line, words.Line(strings.Join(u.Cells, " | ")), words.Line(u.Problem))
	}
}

func writeDifferences(b *strings.Builder, title string, list []accounting.Difference, money phrase.Money) {
	if len(list) > 0 {
		fmt.Fprintf(b, "\n%s:\n", title)
	}
	for _, d := range list {
		fmt.Fprintf(b, "  %s  %s  %s\n    %s\n", d.Date, money.Amount(d.Amount), words.Line(d.Text), words.Line(d.Reason))
		if d.Next != "" {
			b.WriteString(nextWords(d.Next) + "\n")
		}
	}
}

// balanceWords compares the balances. If the statement has none, it says with which it should end.
func balanceWords(r accounting.Reconciliation, money phrase.Money, width terminal.Width) string {
	sum := func(plus, minus string) string {
		return new(big.Int).Sub(decimal.MustSum(plus), decimal.MustSum(minus)).String()
	}
	differences := sum(r.OnlyStatement, r.OnlyBooks)
	if r.AtBank == nil {
		expected := sum(r.InBooks.Closing, sum("0", differences))
		return fmt.Sprintf("The books end with %s in the bank. With the differences, the statement should end with %s.\n", money.Amount(r.InBooks.Closing), money.Amount(expected))
	}
	before := sum(r.AtBank.Opening, r.InBooks.Opening)
	rows := [][]string{
		{"at the beginning", money.Number(r.AtBank.Opening), money.Number(r.InBooks.Opening), money.Number(before)},
		{"only on the statement", "", "", money.Number(r.OnlyStatement)},
		{"only in the books", "", "", money.Number(sum("0", r.OnlyBooks))},
		{"at the end", money.Number(r.AtBank.Closing), money.Number(r.InBooks.Closing), money.Number(sum(r.AtBank.Closing, r.InBooks.Closing))},
	}
	return words.Table{Header: []string{"", "bank", "assets:bank", "difference"}, Rows: rows, Right: []int{1, 2, 3}}.Fit(width)
}
