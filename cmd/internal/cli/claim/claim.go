// Package claim has the verbs of a fund's month. Each verb compares its file with the cluster first, and skips
// finished steps, so it can be run again after an interruption.
package claim

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Command returns the noun claim.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "claim",
		Usage: "submit, verify, pay and prove the results of a month",
		Description: `A claim covers the readings of one payer and one provider that were measured in one month. Its
name has the form grant/sola/2026-11. The company submits it, and the verifier fills in its sheet
and signs. The company may contest the verdict, the admins decide and pay, and anybody can
verify the proof.

   tallyvault claim list`,
		Subcommands: []*cli.Command{
			templateCommand(), submitCommand(), sampleCommand(), sheetCommand(), signCommand(), approveCommand(), contestCommand(), decideCommand(), payCommand(),
			correctCommand(), showCommand(), listCommand(), proofCommand(),
		},
	}
}

func nameOf(c api.Claim) claim.Name {
	n, _ := claim.ParseName(c.Name()) // the requests for a wrong one fail
	return n
}

func (r *run) say(format string, args ...any) { shell.PrintMessage(r.c, format, args...) }

// show returns the problems of a plan as an error. If there are none, it shows the notes on so many commands.
func (r *run) show(f fund.Findings, commands int) error {
	if len(f.Problems) == 0 {
		r.showNotes(f, commands > 0)
		return nil
	}
	file := cmp.Or(r.c.Args().First(), r.c.String("month"))
	problems := slices.Compact(f.Problems)
	rows := words.Each(problems, func(p fund.Problem) words.Row { return words.Row{Line: p.Line, Text: p.Text} })
	err := fmt.Errorf("%s:\n%s", file, listed(words.Each(problems, fund.Problem.String)))
	return shell.WithAdvice(shell.WithRows(err, file, rows), "Nothing was signed.")
}

// showNotes prints the notes of a plan, unless a person will read them in a review.
func (r *run) showNotes(f fund.Findings, reviewFollows bool) {
	if reviewFollows && shell.ShowsReviews(r.c) {
		*shell.Preface(r.c) = f.Review
		return
	}
	for _, note := range f.Notes {
		r.say("%s\n", note)
	}
}

// listed writes the first texts, each on a line.
func listed(texts []string) string {
	return "  " + strings.Join(words.FirstOf(texts, words.ShownProblems), "\n  ")
}

func count(n int, noun string) string { return phrase.Count(uint64(n), noun) }

func monthFlag() cli.Flag {
	return &cli.StringFlag{Name: "month", Usage: "`MONTH` of delivery, such as 2026-11"}
}

// needsClaims checks that the command line names claims or a month.
func needsClaims(c *cli.Context) error {
	if c.Args().Present() == c.IsSet("month") {
		return shell.Usage("name claims such as grant/sola/2026-11, or pass --month, but not both")
	}
	return checkNames(c)
}

func checkNames(c *cli.Context) error {
	for _, name := range c.Args().Slice() {
		if _, err := claim.ParseName(name); err != nil {
			return shell.Usage("%v", err)
		}
	}
	return checkMonth(c)
}

func checkMonth(c *cli.Context) error {
	if _, err := claim.ParseMonth(c.String("month")); err != nil && c.IsSet("month") {
		return shell.Usage("--month: %v", err)
	}
	return nil
}

// mostRows returns the limit of rows in one command that the command line sets.
func (r *run) mostRows() int { return shell.MostRows(r.c, math.MaxInt) }

// signerFlags are the flags of a verb that signs with one key.
func signerFlags(whose string, own ...cli.Flag) []cli.Flag {
	check := &cli.BoolFlag{Name: "check", Usage: "only check the file, and show what would be signed"}
	own = append(own, shell.KeyFlag(whose), shell.YesFlag(), shell.RowsFlag(), signing.ValidForFlag(), check, shell.TypedJSONFlag())
	return append(own, shell.ClusterFlags()...)
}

// send runs a sequence in the manner of all verbs of a claim. A second run completes any part of it.
func (r *run) send(s signing.Sequence) error {
	again := "The same command line continues with the others."
	if shell.InPage(r.c) {
		again = "The same upload continues with the others."
	}
	s.Node = r.node
	s.Summary, s.Quiet = true, true
	s.Repeatable = true
	s.Resume = func(int) string { return again }
	r.recordSent(&s)
	err := s.Run(r.c)
	if err == nil && signing.ModeOf(r.c).Check {
		return shell.PrintIfJSON(r.c, r.sent)
	}
	if err == nil && len(s.Commands) > 1 && signing.ModeOf(r.c).Sends() {
		r.say("Sent %s. The node is adding them up.\n", count(len(s.Commands), "command"))
	}
	return err
}

// report prints the stages of some claims, and returns these in the same order.
func (r *run) report(names ...claim.Name) ([]api.Claim, error) {
	claims, err := readEach(r, names, r.claim)
	if err != nil {
		return nil, err
	}
	if r.c.Bool("json") {
		r.sent.Claims = claims
		return claims, shell.PrintJSON(r.c, r.sent)
	}
	for i, c := range claims {
		if err := r.printStage(names[i], c); err != nil {
			return nil, err
		}
	}
	return claims, nil
}

func (r *run) printStage(n claim.Name, c api.Claim) error {
	a, decided := c.Amounts, ""
	if c.Stage != api.ClaimVerifying || a.Open != a.Claimed {
		decided = fmt.Sprintf(", %s struck out, %s beyond the agreement, %s accepted", r.money.Amount(a.Struck), r.money.Amount(a.Beyond), r.money.Amount(a.Accepted))
	}
	err := shell.Prosef(r.c, "%s: %s claimed%s.\n  %s\n", n, r.money.Amount(a.Claimed), decided, c.Sentence)
	for _, results := range c.Results {
		if carried := strings.TrimPrefix(results.Fractions, "-"); carried != "" {
			r.say("  The sums of %s differ by %s, since each meter carries its rounding between months.\n", results.Market, r.money.Amount(carried))
		}
	}
	return err
}

// recordSent makes a sequence add its accepted commands to the result of the run.
func (r *run) recordSent(s *signing.Sequence) {
	r.sent = sentClaims{Commands: len(s.Commands), Accepted: []string{}}
	next := s.Accepted
	s.Accepted = func(i int, o api.Outcome) error {
		r.sent.Accepted = append(r.sent.Accepted, o.ID)
		if next == nil {
			return nil
		}
		return next(i, o)
	}
}
