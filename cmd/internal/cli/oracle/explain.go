package oracle

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/agent"
)

func oracleExplainCommand() *cli.Command {
	return &cli.Command{
		Name:  "explain",
		Usage: "show how and why an agent voted, from its decision log",
		Description: `Reads the decision log of an agent, which may be running, and prints the matching votes,
oldest first: the vote, the reason, the value found, the limit, and the number of the rule
in the policy.

   tallyvault oracle explain --decision-log decisions --number 12
   tallyvault oracle explain --decision-log decisions --meter roof-1 \
      --vote reject --last 10
   tallyvault oracle explain --reasons`,
		Flags: []cli.Flag{
			decisionLogFlag(),
			&cli.StringFlag{Name: "market", Usage: "only this market (`ID`)"},
			&cli.Uint64Flag{Name: "number", Usage: "only the reading with this `NUMBER`"},
			&cli.StringFlag{Name: "meter", Usage: "only this meter (`ID`)"},
			shell.ChoiceFlag(cli.StringFlag{Name: "vote", Usage: "only this `VOTE`"}, string(agent.Accept), string(agent.Reject), string(agent.Abstain)),
			shell.ChoiceFlag(cli.StringFlag{Name: "reason", Usage: "only this `REASON`"}, reasonNames()...),
			&cli.IntFlag{Name: "last", Usage: "only the newest `N` matching votes"},
			&cli.BoolFlag{Name: "reasons", Usage: "list the reasons and what they mean"},
			shell.JSONFlag(),
		},
		Before: shell.NeedsAnd(func(c *cli.Context) error {
			if c.Bool("reasons") {
				return nil
			}
			return shell.RequireFlags(c, "decision-log")
		}),
		Action: oracleExplain,
	}
}

func reasonNames() []string {
	return words.Each(agent.Reasons(), func(r agent.ReasonMeaning) string { return string(r.Reason) })
}

func oracleExplain(c *cli.Context) error {
	if c.Bool("reasons") {
		return listReasons(c)
	}
	wanted, err := decisionFilter(c)
	if err != nil {
		return err
	}
	last := c.Int("last")
	var found []agent.Decision
	err = agent.ReadDecisions(c.String("decision-log"), func(d agent.Decision) error {
		if !wanted(d) {
			return nil
		}
		if last == 0 {
			return printDecision(c, d)
		}
		if found = append(found, d); len(found) > last {
			found = found[1:]
		}
		return nil
	})
	if errors.Is(err, agent.ErrNoDecisions) {
		return shell.WithAdvice(err, "An agent writes one if you start it with --decision-log FILE.")
	}
	if err != nil {
		return err
	}
	for _, d := range found {
		if err := printDecision(c, d); err != nil {
			return err
		}
	}
	return nil
}

// decisionFilter returns the filter that the flags describe.
func decisionFilter(c *cli.Context) (func(agent.Decision) bool, error) {
	vote, reason := agent.Vote(c.String("vote")), agent.Reason(c.String("reason"))
	if vote != "" && vote != agent.Accept && vote != agent.Reject && vote != agent.Abstain {
		return nil, shell.Usage("--vote %s: want accept, reject or abstain", vote)
	}
	if reason != "" && !slices.Contains(reasonNames(), string(reason)) {
		return nil, shell.Usage("--reason %s is not known: tallyvault oracle explain --reasons lists them", reason)
	}
	if c.Int("last") < 0 {
		return nil, shell.Usage("--last %d is negative", c.Int("last"))
	}
	return func(d agent.Decision) bool {
		return (!c.IsSet("market") || d.Market == c.String("market")) &&
			(!c.IsSet("number") || uint64(d.Number) == c.Uint64("number")) &&
			(!c.IsSet("meter") || d.Meter == c.String("meter")) &&
			(vote == "" || d.Vote == vote) && (reason == "" || d.Reason == reason)
	}, nil
}

func printDecision(c *cli.Context, d agent.Decision) error {
	if c.Bool("json") {
		line, err := json.Marshal(d)
		if err != nil {
			return err
		}
		return shell.Printf(c, "%s\n", line)
	}
	return shell.Prosef(c, "%s", decisionWords(d))
}

func decisionWords(d agent.Decision) string {
	var b strings.Builder
	by := "the policy's default"
	if d.Rule > 0 {
		by = fmt.Sprintf("rule %d", d.Rule)
	}
	if d.Reason == agent.UnknownMeter {
		by = "reject_unknown_meters"
	}
	fmt.Fprintf(&b, "%s: %s reading %d of market %s by %s (%s): %s\n", words.Time(d.At), d.Vote, d.Number, d.Market, by, d.Reason, d.Explanation)
	fmt.Fprintf(&b, "   meter %s, register %d, measured %s", d.Meter, d.Register, words.Time(d.MeasuredAt))
	if d.Earlier != nil {
		fmt.Fprintf(&b, "; before it %d at %s", d.Earlier.Register, words.Time(d.Earlier.MeasuredAt))
	}
	if d.Excluded > 0 {
		fmt.Fprintf(&b, "; %d units of it do not count%s", d.Excluded, unit.Beside(d.Cause))
	}
	if d.Observed != nil {
		fmt.Fprintf(&b, "; observed %d", *d.Observed)
	}
	b.WriteString("\n")
	if d.Limit != "" {
		fmt.Fprintf(&b, "   found %s, limit %s\n", d.Value, d.Limit)
	}
	return b.String()
}

func listReasons(c *cli.Context) error {
	meanings := map[agent.Reason]string{}
	table := words.Table{Header: []string{"reason", "effect", "meaning"}, Prose: "meaning"}
	for _, r := range agent.Reasons() {
		meanings[r.Reason] = r.Means
		table.Rows = append(table.Rows, []string{string(r.Reason), r.Effect, r.Means})
	}
	return shell.Print(c, meanings, table.Fit(shell.OutputWidth(c)))
}
