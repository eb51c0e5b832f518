package market

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// withoutKnown leaves out the meters that are registered or posted with the same terms. So a list can grow, and a run
// that broke off can be repeated. If no node answers, all stay. from is the time of the flags.
func withoutKnown(c *cli.Context, meters []fsm.MeterRow, from int64) ([]fsm.MeterRow, error) {
	if !c.Bool("post") && !c.Bool("submit") && !c.Bool("check") {
		return meters, nil
	}
	// A time that comes from the clock is another one in each run.
	byClock := !c.IsSet("counts-from") || strings.EqualFold(c.String("counts-from"), "now") || strings.HasSuffix(c.String("counts-from"), " ago")
	rest := slices.Clone(meters)
	without := func(known map[string]fsm.MeterRow, why string) {
		rest = leaveOut(c, rest, " of the file, "+why, func(m fsm.MeterRow) bool {
			if byClock && m.CountsFrom == from {
				m.CountsFrom = known[m.Meter].CountsFrom
			}
			return known[m.Meter] == m
		})
	}
	_ = importer.AskOnce(c, func(ctx context.Context, node *client.Client) error { // the signature reports a failure
		without(registered(ctx, node, c.String("market"), meters), "registered already")
		rows := map[string]fsm.MeterRow{}
		for _, b := range posted[fsm.RegisterMeters](ctx, c, node) {
			for _, row := range b.Meters {
				if b.Market == c.String("market") {
					rows[row.Meter] = row
				}
			}
		}
		without(rows, postedAlready)
		return nil
	})
	switch {
	case len(rest) > 0:
		return rest, nil
	case c.Bool("json") && c.Bool("submit"): // A program gets the cluster's refusal.
		return meters, nil
	}
	return nil, errors.New("it has no new meter")
}

const postedAlready = "posted already: tallyvault command pending"

// leaveOut deletes meters from a list, and prints how many and why.
func leaveOut[Meter any](c *cli.Context, list []Meter, why string, needless func(Meter) bool) []Meter {
	rest := slices.DeleteFunc(list, needless)
	if left := len(list) - len(rest); left > 0 {
		shell.PrintMessage(c, "Left out: %s%s\n", phrase.Count(uint64(left), "meter"), why)
	}
	return rest
}

func registered(ctx context.Context, node *client.Client, market string, meters []fsm.MeterRow) map[string]fsm.MeterRow {
	ids, rows := words.Each(meters, func(m fsm.MeterRow) string { return m.Meter }), map[string]fsm.MeterRow{}
	there, _ := intake.Meters(ctx, node, ids) // the cluster refuses a meter that it has
	for id, m := range there {
		if m.Market == market {
			rows[id] = fsm.MeterRow{Meter: id, Provider: m.Provider, Payer: m.Payer, Capacity: uint64(m.Capacity), IntervalMs: m.IntervalMs, Decimals: m.Decimals, CountsFrom: m.CountsFrom}
		}
	}
	return rows
}

// posted returns the bodies of one kind that wait for approval. With --submit they do not count.
func posted[Body any](ctx context.Context, c *cli.Context, node *client.Client) (list []*Body) {
	if c.Bool("submit") {
		return nil
	}
	for _, parsed := range signing.Posted(ctx, node) {
		if b, is := parsed.Body().(*Body); is {
			list = append(list, b)
		}
	}
	return list
}

// postedChanges returns the changes of meters that wait for approval.
func postedChanges(c *cli.Context, node *client.Client) map[string]fsm.MeterChange {
	ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
	defer cancel()
	rows := map[string]fsm.MeterChange{}
	for _, b := range posted[fsm.SetMeters](ctx, c, node) {
		for _, row := range b.Meters {
			rows[row.Meter] = row
		}
	}
	return rows
}
