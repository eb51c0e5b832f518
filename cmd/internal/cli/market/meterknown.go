package market

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// withoutKnown leaves out the meters that are registered or posted with the same terms. So a list can grow, and a run
// that broke off can be repeated. If no node answers, all stay.
func withoutKnown(c *cli.Context, meters []listedMeter) []listedMeter {
	if !c.IsSet("key") || !c.Bool("post") && !c.Bool("submit") && !c.Bool("check") {
		return meters
	}
	node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: true})
	if err != nil {
		return meters
	}
	defer node.Close()
	ctx, cancel := context.WithTimeout(c.Context, signing.Patience(c))
	defer cancel()
	meters = leaveOut(c, meters, registered(ctx, node, c.String("market"), meters), "registered already")
	if c.Bool("submit") {
		return meters
	}
	return leaveOut(c, meters, posted(ctx, node, c.String("market")), "posted already: tallyvault command pending")
}

// leaveOut removes the known meters. The time from which a meter counts is no part of its terms here, because a run
// may take it from the clock.
func leaveOut(c *cli.Context, meters []listedMeter, known map[string]fsm.MeterRow, why string) []listedMeter {
	all := len(meters)
	var late *fsm.MeterRow
	meters = slices.DeleteFunc(meters, func(m listedMeter) bool {
		other, wanted := known[m.Meter], m.CountsFrom
		m.CountsFrom = other.CountsFrom
		if other == m.MeterRow && wanted != 0 && (other.CountsFrom == 0 || wanted < other.CountsFrom) {
			late = &other
		}
		return other == m.MeterRow
	})
	if left := all - len(meters); left > 0 {
		shell.PrintMessage(c, "Left out: %s of the file, %s\n", phrase.Count(uint64(left), "meter"), why)
	}
	if late != nil && late.CountsFrom != 0 {
		shell.PrintMessage(c, "warning: those keep the later time from which their units count, such as %s for %s\n", words.Time(late.CountsFrom), late.Meter)
	}
	return meters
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
