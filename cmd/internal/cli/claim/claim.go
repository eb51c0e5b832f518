// Package claim has the verbs of a fund's month. Each verb compares its file with the cluster first, and skips
// finished steps, so it can be run again after an interruption.
package claim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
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
			showCommand(), listCommand(), proofCommand(),
		},
	}
}

// A run is one verb with its connection. Each of its requests has the whole --timeout.
type run struct {
	c        *cli.Context
	node     *client.Client
	money    phrase.Money
	problems []string
	planned  []string // lines that describe what is to be signed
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
	return context.WithTimeout(r.c.Context, r.c.Duration("timeout"))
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

// problem records a fault of a file. line is 0 if it concerns no single one.
func (r *run) problem(line int, format string, args ...any) {
	if line > 0 {
		format = fmt.Sprint("line ", line, ": ", format)
	}
	r.problems = append(r.problems, fmt.Sprintf(format, args...))
}

func (r *run) plans(format string, args ...any) {
	r.planned = append(r.planned, fmt.Sprintf(format+"\n", args...))
}

// refusal names the problems. If there are none, it prints what is planned.
func (r *run) refusal() error {
	if len(r.problems) == 0 {
		r.say("%s", strings.Join(r.planned, ""))
		r.planned = nil
		return nil
	}
	return shell.WithAdvice(errors.New(strings.TrimPrefix(r.c.Args().First()+":\n", ":\n")+listed(slices.Compact(r.problems))), "Nothing was signed.")
}

// listed writes the first texts, each on a line.
func listed(texts []string) string {
	if more := len(texts) - signing.ShownProblems; more > 0 {
		texts = append(texts[:signing.ShownProblems:signing.ShownProblems], fmt.Sprintf("and %d more", more))
	}
	return "  " + strings.Join(texts, "\n  ")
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
		err = shell.WithAdvice(fmt.Errorf("there is no claim %s that your key may read", n), "It begins when its company submits. This lists yours: tallyvault claim list")
	}
	return one.Claim, err
}

// claims returns the claims that the command line names, each once, or those of --month.
func (r *run) claims() (list []api.Claim, err error) {
	if !r.c.Args().Present() {
		if list, err = readAll(r, api.GetClaims, url.Values{"month": {r.c.String("month")}}); err == nil && len(list) == 0 {
			err = shell.WithAdvice(fmt.Errorf("there is no claim for %s that your key may read", r.c.String("month")), "This lists yours: tallyvault claim list")
		}
		return list, err
	}
	seen := map[claim.Name]bool{}
	for _, text := range r.c.Args().Slice() {
		if n, _ := claim.ParseName(text); !seen[n] { // checkNames has accepted it
			one, failed := r.claim(n)
			list, err, seen[n] = append(list, one), cmp.Or(err, failed), true
		}
	}
	return list, err
}

// rows returns the meters of a claim.
func (r *run) rows(n claim.Name) ([]api.ClaimRow, error) {
	return readAll(r, routeOf(api.GetClaimRows, n), nil)
}

// meters returns the meters of a pair.
func (r *run) meters(n claim.Name) (map[string]api.Meter, error) {
	list, err := readAll(r, api.GetMeters, url.Values{"payer": {n.Payer}, "provider": {n.Provider}})
	byID := map[string]api.Meter{}
	for _, m := range list {
		byID[m.Meter] = m
	}
	return byID, err
}

// signerFlags are the flags of a verb that signs with one key.
func signerFlags(whose string, own ...cli.Flag) []cli.Flag {
	own = append(own, shell.KeyFlag(whose), shell.YesFlag(), shell.RowsFlag(), signing.ValidForFlag(), &cli.BoolFlag{Name: "check", Usage: "only check the file, and show what would be signed"})
	return append(own, shell.ClusterFlags()...)
}

// lane is the sequence of nonces for the commands of claims.
const lane = "14"

// send signs and sends n commands after one question, and calls accepted for each outcome. It stops at a refusal.
func (r *run) send(name string, n int, build func(i int, h fsm.Header) any, accepted func(i int, o api.Outcome)) error {
	key, err := shell.SigningKey(r.c)
	if err == nil && shell.InPage(r.c) {
		err = r.decode(name, n, key.ID(), build)
	}
	if err == nil {
		err = shell.Confirm(r.c, "Sign and send this?")
	}
	if err != nil {
		return err
	}
	signer, bar, sent := envelope.KeyID(key.ID()), shell.NewProgressOf(r.c, "commands"), false
	defer func() {
		if bar.End(); sent && n > 1 {
			r.say("Sent %s. The node is adding them up.\n", count(n, "command"))
		}
	}()
	one := func(i int) error {
		ctx, cancel := r.step()
		defer cancel()
		nonce, err := r.node.NextNonce(ctx, signer, lane)
		headers, failed := signing.HeadersFor(r.c)
		if err != nil || failed != nil {
			return cmp.Or(err, failed)
		}
		e, err := signing.Unsigned(name, build(i, headers.Single(lane, nonce, &signer)))
		if err == nil {
			e, err = command.SignWith(e, key)
		}
		if err != nil {
			return err
		}
		ctx, cancel = r.step() // the time for a touch does not count
		defer cancel()
		_, outcome, err := r.node.SubmitNumberedWith(ctx, e, key.Signer, nil)
		if shell.NoteOutcome(r.c, outcome); err == nil && accepted != nil {
			accepted(i, outcome)
		}
		return err
	}
	for i := range n {
		bar.Show(uint64(i), uint64(n))
		if err := one(i); err != nil {
			r.say("%d of %s took effect. The same %s continues with the others.\n", i, count(n, "command"), map[bool]string{false: "command line", true: "upload"}[shell.InPage(r.c)])
			return err
		}
	}
	sent = true
	return nil
}

// decode describes the commands that send will sign. They get their nonces later.
func (r *run) decode(name string, n int, signer envelope.KeyID, build func(i int, h fsm.Header) any) error {
	g, err := shell.ReadGenesis(r.c)
	headers, failed := signing.HeadersFor(r.c)
	if err := cmp.Or(err, failed); err != nil {
		return err
	}
	describer := shell.Describer(r.c, g)
	text := fmt.Sprintf("%s, %s for cluster %+q\n", name, count(n, "command"), g.Name)
	for i := range n {
		e, err := signing.Unsigned(name, build(i, headers.Single(lane, 1, &signer)))
		lines, failed := describer.Effect(e)
		if err := cmp.Or(err, failed); err != nil {
			return err
		}
		text += "  " + strings.Join(lines, "\n  ") + "\n"
	}
	shell.Describe(r.c, text+"  you sign as  "+describer.Signer(signer)+"\n")
	return nil
}

// report prints the stage of some claims.
func (r *run) report(names ...claim.Name) error {
	for _, n := range names {
		c, err := r.claim(n)
		if err != nil {
			return err
		}
		a, decided := c.Amounts, ""
		if c.Stage != api.ClaimVerifying || a.Open != a.Claimed {
			decided = fmt.Sprintf(", %s struck out, %s beyond the agreement, %s accepted", r.money.Amount(a.Struck), r.money.Amount(a.Beyond), r.money.Amount(a.Accepted))
		}
		if err := shell.Prosef(r.c, "%s: %s claimed%s.\n  %s\n", n, r.money.Amount(a.Claimed), decided, c.Sentence); err != nil {
			return err
		}
		for _, results := range c.Results {
			if carried := strings.TrimPrefix(results.Fractions, "-"); carried != "" {
				r.say("  The sums of %s differ by %s, since each meter carries its rounding between months.\n", results.Market, r.money.Amount(carried))
			}
		}
	}
	return nil
}
