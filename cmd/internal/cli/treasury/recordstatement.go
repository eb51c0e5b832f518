package treasury

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/lineplan"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

func recordStatementCommand() *cli.Command {
	return &cli.Command{
		Name: "record-statement", Usage: "record a whole bank statement", ArgsUsage: "[FILE]",
		Description: `Records each line of a statement with its bookings: deposits, fees, and paid or returned
transfers. A line counts once, so you can record a file again, also in another format. FILE is
` + bankFormats + `.

   tallyvault treasury record-statement statement.xml --key ann.key --post

A line in doubt is recorded as undecided. Such a debit holds back the transfers that it may have
paid. The exit status is 1 while a line is undecided, or if the balance does not follow from the
recorded lines. On a terminal you are asked about each one. You can also decide it later:

   tallyvault treasury record-statement --decide 2027-01-29:+250.00=treasury --key ann.key --post

LINE is the day and the amount as the list shows them, or the bank's reference. A decision has one
or more of these items, separated by commas:

   ID               the payment that it made or brings back, or a whole file
   ACCOUNT          a deposit or a debit of this account, for the rest
   ACCOUNT:AMOUNT   the same, for a part of the line
   payee/NAME       a supplier's refund, or for a debit: hold that payee back
   noted            the books need nothing, as between your own accounts
   noted:REFERENCE  the books have it, under this reference
   later            leave it undecided

To correct a line, reopen it. That reverses its deposits and debits, and books the return of its
paid transfers. --void does the same for a line that the bank does not have.

   tallyvault treasury record-statement --reopen 2027-01-29:+250.00 \
      --decide 2027-01-29:+250.00=payer/city --key ann.key --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(append([]cli.Flag{
			&cli.StringSliceFlag{Name: lineplan.DecideFlag, Usage: "what a line is, as `LINE=ITEM,ITEM`; repeatable"},
			&cli.StringSliceFlag{Name: "reopen", Usage: "take back the decision on this `LINE`; repeatable"},
			&cli.StringSliceFlag{Name: "void", Usage: "take back this `LINE`, which the bank does not have; repeatable"},
			shell.ChoiceFlag(cli.StringFlag{
				Name: lineplan.EqualLinesFlag, Usage: "`WHICH` lines they are if the file has the day and the amount of recorded ones, and nothing tells them apart",
			}, lineplan.EqualSame, lineplan.EqualNew),
		}, readingFlags()...)...),
		Action: recordLines,
	}
}

func recordLines(c *cli.Context) error {
	request, err := readRequest(c)
	if err != nil {
		return err
	}
	plan, err := planAsking(c, request)
	if err != nil {
		return err
	}
	report := lineReport{c: c, Request: request, Plan: plan}
	report.printFile()
	err = signing.RunSeveral(c, fsm.TypeRecordStatement.String(), len(plan.Commands), func(i int, h fsm.ThresholdHeader) any {
		plan.Commands[i].ThresholdHeader = h
		return plan.Commands[i]
	})
	if err != nil {
		return err
	}
	return report.end()
}

// readRequest reads the file, if there is one, and all that the cluster knows of the bank.
func readRequest(c *cli.Context) (r lineplan.Request, err error) {
	if _, err := lineplan.ParseDecisions(c.StringSlice(lineplan.DecideFlag)); err != nil {
		return r, shell.Usage("--decide: %v", err)
	}
	if c.IsSet(lineplan.EqualLinesFlag) {
		if r.EqualLines, err = shell.Choice(c, lineplan.EqualLinesFlag); err != nil {
			return r, err
		}
	}
	if c.NArg() > 0 {
		file, err := readWholeStatement(c, c.Args().First())
		if err != nil {
			return r, err
		}
		r.Statement = file.Statement
	}
	ctx, nodes, done, err := shell.Connect(c)
	if err != nil {
		return r, err
	}
	defer done()
	// A command that is approved meanwhile must be in one of the lists, so the order matters.
	if !signing.ModeOf(c).Submit { // a run with all signatures does not wait for posted lines
		if r.Posted, err = review.PostedStatements(ctx, nodes); err != nil {
			return r, err
		}
	}
	if r.Book, err = banklines.Read(ctx, nodes); err != nil {
		return r, err
	}
	if r.Ledger, err = readLedger(ctx, c, nodes); err != nil {
		return r, err
	}
	admins, err := review.ReadAdminRules(ctx, nodes)
	if err != nil {
		return r, err
	}
	r.HasDelay = admins.DelayEpochs > 0
	// Ignore results that are posted but not approved. If one conflicts with a line, the cluster refuses the later one.
	r.Ledger.Proposed = nil
	for _, record := range r.Ledger.Records {
		record.Proposals = nil
	}
	r.Reopen, r.Void = c.StringSlice("reopen"), c.StringSlice("void")
	r.BankAccount, err = bankAccountOf(c, r)
	return r, err
}

// bankAccountOf returns the bank account of a run, in the spelling that the cluster knows.
func bankAccountOf(c *cli.Context, r lineplan.Request) (string, error) {
	own, err := ownIBAN(c)
	if err != nil {
		return "", err
	}
	book := r.Book
	for _, p := range r.Posted {
		book = book.After(p.RecordStatement)
	}
	known := book.BankAccounts()
	named := strings.Join(strings.Fields(cmp.Or(c.String("bank-account"), own, r.Statement.Account)), " ")
	if named == "" && c.NArg() == 0 && len(known) <= 1 {
		return strings.Join(known, ""), nil
	}
	if named == "" {
		return "", shell.Usage("name the bank account with --iban, or with --bank-account if it is no IBAN. To save it: tallyvault use --iban IBAN")
	}
	for _, isIt := range []func(a, b string) bool{treasury.SameAddress, bankstatement.SameAccount} {
		if at := slices.IndexFunc(known, func(account string) bool { return isIt(account, named) }); at >= 0 {
			return known[at], nil
		}
	}
	return named, nil
}

// planAsking makes the plan. A person who signs is asked about each undecided line, until she stops.
func planAsking(c *cli.Context, r lineplan.Request) (lineplan.Plan, error) {
	asks := signing.ModeOf(c).Sends() && shell.CanAsk(c)
	plan, _, err := shell.ReadAsking(c, doubt.Reader[*lineplan.Plan]{Read: func(answers []doubt.Flag) (*lineplan.Plan, error) {
		decisions := slices.Clone(c.StringSlice(lineplan.DecideFlag))
		for _, answer := range answers {
			if answer.Name == lineplan.EqualLinesFlag {
				r.EqualLines = answer.Value
			} else {
				decisions = append(decisions, strings.Split(answer.Value, ",")...)
			}
		}
		var err error
		if r.Decisions, err = lineplan.ParseDecisions(decisions); err != nil {
			return nil, err
		}
		plan, err := lineplan.Make(r)
		if err != nil {
			return nil, err
		}
		for _, row := range plan.Undecided() {
			if asks && !row.IsPutOff && row.Waits == "" {
				problem := fmt.Sprintf("what is the line %s? %s", words.BankLine(r.Ledger.Money, row.Line), words.Line(row.Reason))
				return &plan, &doubt.Question{Problem: problem, Answers: append(row.Choices, row.Later(r.Ledger.Money)), CanWait: true}
			}
		}
		return &plan, nil
	}})
	switch {
	case plan != nil:
		return *plan, c.Context.Err()
	case errors.As(err, new(*doubt.Question)):
		return lineplan.Plan{}, fmt.Errorf("nothing is recorded from %s: %w", c.Args().First(), err)
	}
	return lineplan.Plan{}, fmt.Errorf("nothing is recorded: %w", err)
}
