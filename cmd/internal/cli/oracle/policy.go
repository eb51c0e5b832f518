package oracle

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func oraclePolicyCommand() *cli.Command {
	return &cli.Command{
		Name:  "policy",
		Usage: "check an agent's policy, or print an example or the schema",
		Description: `A policy is a JSON object with a list of rules. The first rule that matches the market
and the meter of a reading decides. Quantities are strings such as "6 kW" or "0.5 kWh".
The schema documents every field, and editors can use it:

   tallyvault oracle policy example --out policy.json
   tallyvault oracle policy schema > oracle_policy.schema.json
   tallyvault oracle policy check policy.json`,
		Subcommands: []*cli.Command{oraclePolicyExampleCommand(), oraclePolicyCheckCommand(), oraclePolicySchemaCommand()},
	}
}

func oraclePolicyExampleCommand() *cli.Command {
	return shell.ExampleCommand("print a policy, as a file to edit", `basic    limits of plausibility for households and roofs (the default)
faults   rules that detect inverters which are stuck, jump or fail
schema   the JSON Schema of a policy

The agent needs only the policy. An editor finds the schema if it lies beside the policy under
the name in "$schema":

   tallyvault oracle policy example --out policy.json
   tallyvault oracle policy example schema --out oracle_policy.schema.json`,
		shell.Example{Name: "basic", File: "oracle_policy.json"}, shell.Example{Name: "faults", File: "oracle_policy_faults.json"},
		shell.Example{Name: "schema", File: "oracle_policy.schema.json"})
}

func oraclePolicySchemaCommand() *cli.Command {
	return &cli.Command{
		Name:        "schema",
		Usage:       "print the JSON Schema of a policy",
		Description: "The schema describes every field of a policy.\n\n   tallyvault oracle policy schema > oracle_policy.schema.json",
		Flags:       []cli.Flag{shell.TypedJSONFlag()}, // the schema is JSON with or without it
		Action: func(c *cli.Context) error {
			schema, err := agent.Schema()
			if err != nil {
				return err
			}
			return shell.Printf(c, "%s", schema)
		},
	}
}

func oraclePolicyCheckCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "check a policy and summarise it",
		ArgsUsage: "FILE",
		Description: `Reports errors with line and column, and warns of rules that never apply, have no limits or
use hold. With a cluster, it also checks the units, and warns of a rate below a meter's
capacity. It reads each reference from its file or URL, and shows its meters and period; one
that cannot be read is a warning. --meter shows which rule applies to a meter.

   tallyvault oracle policy check policy.json
   tallyvault oracle policy check policy.json --market energy \
      --meter roof-1`,
		Flags: shell.ReadFlags(
			shell.MarketFlag(),
			&cli.StringFlag{Name: "meter", Usage: "show the rule for the meter with this `ID`"},
		),
		Action: oraclePolicyCheck,
	}
}

// policyReport is the result of a check.
type policyReport struct {
	Rules      int      `json:"rules"`
	Markets    []string `json:"markets"`
	References []string `json:"references"`
	Default    string   `json:"default"`
	Warnings   []string `json:"warnings"`
	Rule       *int     `json:"rule,omitempty"` // the rule for --meter; 0 is the default vote

	Series []referenceSummary `json:"series,omitempty"` // the references with a file or URL
}

func oraclePolicyCheck(c *cli.Context) error {
	file := c.Args().First()
	p, err := agent.ReadPolicy(file)
	if err != nil {
		return err
	}
	report := policyReport{
		Rules: len(p.Rules), Markets: p.Markets(), References: []string{}, Default: string(p.Default), Warnings: append([]string{}, p.Warnings()...),
	}
	rates, err := compareWithCluster(c, p)
	if err != nil {
		return fmt.Errorf("policy %s: %w", file, err)
	}
	report.Warnings = append(report.Warnings, rates...)
	report.References = append(report.References, slices.Sorted(maps.Keys(p.References))...)
	if report.Series = summarizeReferences(c.Context, p); len(report.Series) > 0 {
		shell.WarnOfInput(c, "a reference must be a measurement. An estimate or a forecast excludes honest energy wherever it is too low.")
	}
	if meter := c.String("meter"); meter != "" {
		_, rule := p.RuleFor(c.String("market"), meter)
		report.Rule = &rule
	}
	return shell.PrintProse(c, report, report.words(file, c.String("market"), c.String("meter")))
}

// compareWithCluster checks the units of a policy, and returns the warnings about its rates and price series. The check of a
// file needs no cluster, so an unreachable one is only reported.
func compareWithCluster(c *cli.Context, p agent.Policy) (warnings []string, _ error) {
	var markets []api.Market
	err := importer.AskOnce(c, func(ctx context.Context, node *client.Client) (err error) {
		if markets, err = shell.FetchMarkets(ctx, node); err != nil {
			return err
		}
		for _, market := range markets {
			if !slices.Contains(p.Markets(), market.Market) {
				continue
			}
			meters, err := shell.FetchMeters(ctx, node, market.Market)
			if err != nil {
				return err
			}
			warnings = append(warnings, rateWarnings(p, market.MarketRow, meters)...)
		}
		return nil
	})
	if err != nil {
		cause, _ := words.Cause(err)
		shell.PrintMessage(c, "Units and rates were not compared with the registered meters, which needs --genesis and --key: %s\n", cause)
	}
	return append(warnings, p.SeriesWarnings(markets)...), p.CheckUnits(markets)
}

// rateWarnings returns one warning for each rule that allows some meters less than their capacity.
func rateWarnings(p agent.Policy, market api.MarketRow, meters []api.Meter) (warnings []string) {
	evaluator, byRule := agent.NewEvaluator(p, nil), map[int][]string{}
	for _, m := range meters {
		if warning, rule := evaluator.RateWarning(m.Market, m.Meter, agent.FactsOf(market, m)); warning != "" {
			byRule[rule] = append(byRule[rule], warning)
		}
	}
	for _, rule := range slices.Sorted(maps.Keys(byRule)) {
		warning := byRule[rule][0]
		if n := len(byRule[rule]); n > 1 {
			warning += fmt.Sprintf(" (this concerns %d meters)", n)
		}
		warnings = append(warnings, warning)
	}
	return warnings
}

func (r policyReport) words(file, market, meter string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s is a valid policy with %d rules for %s. Default: %s.\n", file, r.Rules, strings.Join(r.Markets, ", "), r.Default)
	if len(r.References) > 0 {
		fmt.Fprintf(&b, "It compares readings with %s.\n", strings.Join(r.References, ", "))
	}
	for _, s := range r.Series {
		b.WriteString(s.words())
	}
	for _, w := range r.Warnings {
		fmt.Fprintf(&b, "Warning: %s.\n", w)
	}
	switch {
	case r.Rule == nil:
	case *r.Rule == 0:
		fmt.Fprintf(&b, "No rule applies to meter %s of market %s. Default: %s.\n", meter, market, r.Default)
	default:
		fmt.Fprintf(&b, "Rule %d applies to meter %s of market %s.\n", *r.Rule, meter, market)
	}
	return b.String()
}
