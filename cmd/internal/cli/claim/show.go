package claim

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

func showCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show the state of a claim, and who must act", ArgsUsage: "CLAIM",
		Description: `"claim sheet" writes the same figures for each meter.

   tallyvault claim show grant/sola/2026-11`,
		Flags: shell.ReadFlags(), Before: shell.NeedsAnd(checkNames),
		Action: connected(func(r *run) error {
			list, err := r.claims()
			if err != nil {
				return err
			}
			defer r.printTakes(list[0])
			return shell.PrintProse(r.c, list[0], r.describe(list[0]))
		}),
	}
}

// printTakes says who has the claim's transfers that wait for the bank.
func (r *run) printTakes(c api.Claim) {
	var sent []string
	for _, p := range c.Payments {
		if p.State == treasury.Sent.String() {
			sent = append(sent, p.Withdrawal)
		}
	}
	ctx, cancel := r.step()
	defer cancel()
	shell.PrintTakesOf(ctx, r.c, r.node, string(treasury.Provider(c.Provider)), sent...)
}

func (r *run) describe(c api.Claim) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Claim %s of %s, %s: %s\n%s\n", c.Name(), phrase.Called(c.ProviderDisplayName, c.Provider), count(int(c.Rows), "meter"), stageOf(c), c.Sentence)
	if c.Command != "" {
		fmt.Fprintf(&b, "Next, %s: %s\n", c.Actor, c.Command)
	}
	fmt.Fprintf(&b, "\n%s", words.ClaimTable(r.money, c))
	if c.Returned > 0 {
		fmt.Fprintf(&b, "Rejected or expired, and in no figure: %s. The sheet names them.\n", count(int(c.Returned), "row"))
	}
	if c.Days() != "" {
		fmt.Fprintf(&b, "Submitted on %s, and decided %s days later.\n", words.Time(c.SubmittedAt-c.SubmittedAt%1000), c.Days())
	}
	return b.String()
}

func stageOf(c api.Claim) string {
	if c.Rehearsal {
		return c.Stage + " (rehearsal)"
	}
	return c.Stage
}
