package market

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// withoutKnown leaves out the meters that are registered or posted with the same terms. So a list can grow, and a run
// that broke off can be repeated. If no node answers, all stay. from is the time of the flags.
func withoutKnown(c *cli.Context, meters []listedMeter, from int64) ([]listedMeter, error) {
	if shell.ReadingKey(c) == "" || !c.Bool("post") && !c.Bool("submit") && !c.Bool("check") {
		return meters, nil
	}
	node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: true})
	if err != nil {
		return meters, nil //nolint:nilerr // the signature reports it
	}
	defer node.Close()
	ctx, cancel := context.WithTimeout(c.Context, signing.Patience(c))
	defer cancel()
	// A time that comes from the clock is another one in each run.
	byClock := !c.IsSet("counts-from") || strings.HasSuffix(c.String("counts-from"), " ago")
	rest := slices.Clone(meters)
	leaveOut := func(known map[string]fsm.MeterRow, why string) {
		all := len(rest)
		rest = slices.DeleteFunc(rest, func(m listedMeter) bool {
			if byClock && m.CountsFrom == from {
				m.CountsFrom = known[m.Meter].CountsFrom
			}
			return known[m.Meter] == m.MeterRow
		})
		if left := all - len(rest); left > 0 {
			shell.PrintMessage(c, "Left out: %s of the file, %s\n", phrase.Count(uint64(left), "meter"), why)
		}
	}
	leaveOut(registered(ctx, node, c.String("market"), meters), "registered already")
	if !c.Bool("submit") {
		leaveOut(posted(ctx, node, c.String("market")), "posted already: tallyvault command pending")
	}
	switch {
	case len(rest) > 0:
		return rest, nil
	case c.Bool("json") && c.Bool("submit"): // A program gets the cluster's refusal.
		return meters, nil
	}
	return nil, errors.New("it has no new meter")
}

func registered(ctx context.Context, node *client.Client, market string, meters []listedMeter) map[string]fsm.MeterRow {
	ids, rows := make([]string, len(meters)), map[string]fsm.MeterRow{}
	for i, m := range meters {
		ids[i] = m.Meter
	}
	there, _ := intake.Meters(ctx, node, ids) // the cluster refuses a meter that it has
	for id, m := range there {
		if m.Market == market {
			rows[id] = fsm.MeterRow{Meter: id, Provider: m.Provider, Payer: m.Payer, Capacity: uint64(m.Capacity), IntervalMs: m.IntervalMs, Decimals: m.Decimals, CountsFrom: m.CountsFrom}
		}
	}
	return rows
}

func posted(ctx context.Context, node *client.Client, market string) map[string]fsm.MeterRow {
	rows := map[string]fsm.MeterRow{}
	in, _ := node.Inbox(ctx) // without it, no command is posted
	for _, p := range in.Commands {
		parsed, err := command.Parse(p.Command)
		if err != nil || len(p.Signers) == 0 {
			continue
		}
		if b, is := parsed.Body().(*fsm.RegisterMeters); is && b.Market == market {
			for _, row := range b.Meters {
				rows[row.Meter] = row
			}
		}
	}
	return rows
}
