// Package claim has the verbs of a fund's month. Each verb compares its file with the cluster first, and skips
// finished steps, so it can be run again after an interruption.
package claim

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Command returns the noun claim.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "claim",
		Usage: "submit, verify, pay and prove the results of a month",
		Description: `A claim is the readings of one payer and one provider that were measured in one month. Its name
is like grant/sola/2026-11. The company submits it, the verifier fills in its sheet and signs, the
company may contest, the admins decide and pay, and anybody can check its proof.

   tallyvault claim list`,
		Subcommands: []*cli.Command{
			submitCommand(), sampleCommand(), sheetCommand(), signCommand(), approveCommand(), contestCommand(), decideCommand(), payCommand(),
			correctCommand(), showCommand(), listCommand(), proofCommand(),
		},
	}
}

// A run is one verb with its connection. Each of its requests has the whole --timeout.
type run struct {
	c     *cli.Context
	node  *client.Client
	money phrase.Money
}

func connected(work func(*run) error) cli.ActionFunc {
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		money, err := shell.ClusterMoney(ctx, c, node)
		if err != nil {
			return err
		}
		return work(&run{c: c, node: node, money: money})
	})
}

func (r *run) step() (context.Context, context.CancelFunc) {
	return shell.TimeLimit(r.c.Context, r.c)
}

func read[T any](r *run, route api.Route[T], query url.Values) (T, error) {
	ctx, cancel := r.step()
	defer cancel()
	return client.Read(ctx, r.node, route, query)
}

func readAll[P api.Paged[T], T any](r *run, route api.Route[P], query url.Values) ([]T, error) {
	ctx, cancel := r.step()
	defer cancel()
	return client.ReadAll(ctx, r.node, route, query)
}

func routeOf[T any](route api.Route[T], n claim.Name) api.Route[T] {
	return route.Of(n.Payer, n.Provider, n.Month)
}

func nameOf(c api.Claim) claim.Name {
	n, _ := claim.ParseName(c.Name()) // the requests for a wrong one fail
	return n
}

func (r *run) say(format string, args ...any) { shell.PrintMessage(r.c, format, args...) }

// show returns the problems of a plan as an error. If there are none, it prints the notes.
func (r *run) show(f fund.Findings) error {
	if len(f.Problems) == 0 {
		for _, note := range f.Notes {
			r.say("%s\n", note)
		}
		return nil
	}
	problems := slices.Compact(words.Each(f.Problems, fund.Problem.String))
	return shell.WithAdvice(fmt.Errorf("%s:\n%s", cmp.Or(r.c.Args().First(), r.c.String("month")), listed(problems)), "Nothing was signed.")
}

// listed writes the first texts, each on a line.
func listed(texts []string) string {
	return "  " + strings.Join(words.FirstOf(texts, words.ShownProblems), "\n  ")
}

func count(n int, noun string) string { return phrase.Count(uint64(n), noun) }

// signer returns the owner of --key, who must have a role.
func (r *run) signer(role, task string) (string, error) {
	ctx, cancel := r.step()
	defer cancel()
	key, err := shell.KeyOwner(ctx, r.c, r.node)
	if err == nil && key.Role != role {
		err = shell.WithAdvice(fmt.Errorf("this is the key of %s %s, and only the %s %s", key.Role, key.Principal, role, task), "Give that key with --key. Nothing was signed.")
	}
	return key.Principal, err
}

func monthFlag() cli.Flag {
	return &cli.StringFlag{Name: "month", Usage: "`MONTH` of delivery, such as 2026-11"}
}

// needsClaims checks that the command line names claims or a month.
func needsClaims(c *cli.Context) error {
	if c.Args().Present() == c.IsSet("month") {
		return shell.Usage("name claims such as grant/sola/2026-11, or give --month, but not both")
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

func (r *run) claim(n claim.Name) (api.Claim, error) {
	one, err := read(r, routeOf(api.GetClaim, n), nil)
	if client.IsCode(err, string(fsm.NotFound)) {
		err = noClaim(n)
	}
	return one.Claim, err
}

func noClaim(n claim.Name) error {
	err := fmt.Errorf("there is no claim %s that your key may read", n)
	return shell.WithAdvice(err, "It begins when its company submits. This lists yours: tallyvault claim list")
}

// claims returns the claims that the command line names, each once, or those of --month.
func (r *run) claims() (list []api.Claim, err error) {
	if !r.c.Args().Present() {
		if list, err = readAll(r, api.GetClaims, url.Values{"month": {r.c.String("month")}}); err == nil && len(list) == 0 {
			err = shell.WithAdvice(fmt.Errorf("there is no claim for %s that your key may read", r.c.String("month")), "This lists yours: tallyvault claim list")
		}
		return list, err
	}
	for _, text := range r.c.Args().Slice() {
		n, _ := claim.ParseName(text) // checkNames has accepted it
		if slices.ContainsFunc(list, func(c api.Claim) bool { return nameOf(c) == n }) {
			continue
		}
		one, err := r.claim(n)
		if err != nil {
			return nil, err
		}
		list = append(list, one)
	}
	return list, nil
}

// rows returns the rows of some claims, which must exist.
func (r *run) rows(names []claim.Name) (map[claim.Name][]api.ClaimRow, error) {
	all := map[claim.Name][]api.ClaimRow{}
	for _, n := range names {
		rows, err := readAll(r, routeOf(api.GetClaimRows, n), nil)
		if client.IsCode(err, string(fsm.NotFound)) || err == nil && len(rows) == 0 {
			err = noClaim(n)
		}
		if err != nil {
			return nil, err
		}
		all[n] = rows
	}
	return all, nil
}

// namedRows returns the claims that the command line selects, with their rows.
func (r *run) namedRows() (names []claim.Name, a fund.Answers, err error) {
	claims, err := r.claims()
	if err != nil {
		return nil, a, err
	}
	names = words.Each(claims, nameOf)
	a.Rows, err = r.rows(names)
	return names, a, err
}

// meters returns the meters of the pairs of some claims.
func (r *run) meters(names ...claim.Name) (map[string]api.Meter, error) {
	byID := map[string]api.Meter{}
	for _, n := range names {
		list, err := readAll(r, api.GetMeters, url.Values{"payer": {n.Payer}, "provider": {n.Provider}})
		if err != nil {
			return nil, err
		}
		for _, m := range list {
			byID[m.Meter] = m
		}
	}
	return byID, nil
}

// openReadings returns the meters of the pairs of some claims, and the open readings of their markets. The values are those
// that the providers signed, and two nodes agree on them.
func (r *run) openReadings(names ...claim.Name) (meters map[string]api.Meter, open []api.Reading, err error) {
	if meters, err = r.meters(names...); err != nil {
		return nil, nil, err
	}
	markets := map[string]bool{}
	for _, m := range meters {
		markets[m.Market] = markets[m.Market] || m.Pending > 0
	}
	bar := shell.NewProgressOf(r.c, "readings")
	defer bar.End()
	for market, more := range markets {
		for after := uint64(0); more; {
			ctx, cancel := r.step()
			page, err := r.node.OpenReadings(ctx, market, after, url.Values{"limit": {"1000"}})
			cancel()
			if err != nil {
				return nil, nil, fmt.Errorf("requesting the open readings of market %s: %w", market, err)
			}
			for _, one := range page.Readings.Readings {
				open, after = append(open, one), uint64(one.Number)
			}
			more = page.Next != "" && len(page.Readings.Readings) > 0
			bar.Show(after, uint64(page.Last))
		}
	}
	return meters, open, nil
}

// mostRows returns the limit of rows in one command that the command line sets.
func (r *run) mostRows() int { return shell.MostRows(r.c, math.MaxInt) }

// signerFlags are the flags of a verb that signs with one key.
func signerFlags(whose string, own ...cli.Flag) []cli.Flag {
	check := &cli.BoolFlag{Name: "check", Usage: "only check the file, and show what would be signed"}
	own = append(own, shell.KeyFlag(whose), shell.YesFlag(), shell.RowsFlag(), signing.ValidForFlag(), check)
	return append(own, shell.ClusterFlags()...)
}

// sendAll gives the commands of a plan to the sender. accepted may be nil.
func (r *run) sendAll(commands []signing.Single, accepted func(i int, o api.Outcome) error) error {
	return r.send(signing.Sequence{Commands: commands, Accepted: accepted})
}

// send runs a sequence in the manner of all verbs of a claim.
func (r *run) send(s signing.Sequence) error {
	again := "The same command line continues with the others."
	if shell.InPage(r.c) {
		again = "The same upload continues with the others."
	}
	s.Node = r.node
	s.Summary, s.Quiet = true, true
	s.Resume = func(int) string { return again }
	err := s.Run(r.c)
	if err == nil && len(s.Commands) > 1 && signing.ModeOf(r.c).Sends() {
		r.say("Sent %s. The node is adding them up.\n", count(len(s.Commands), "command"))
	}
	return err
}

// report prints the stage of a claim, and returns it.
func (r *run) report(n claim.Name) (api.Claim, error) {
	c, err := r.claim(n)
	if err != nil {
		return c, err
	}
	a, decided := c.Amounts, ""
	if c.Stage != api.ClaimVerifying || a.Open != a.Claimed {
		decided = fmt.Sprintf(", %s struck out, %s beyond the agreement, %s accepted", r.money.Amount(a.Struck), r.money.Amount(a.Beyond), r.money.Amount(a.Accepted))
	}
	err = shell.Prosef(r.c, "%s: %s claimed%s.\n  %s\n", n, r.money.Amount(a.Claimed), decided, c.Sentence)
	for _, results := range c.Results {
		if carried := strings.TrimPrefix(results.Fractions, "-"); carried != "" {
			r.say("  The sums of %s differ by %s, since each meter carries its rounding between months.\n", results.Market, r.money.Amount(carried))
		}
	}
	return c, err
}
