package market

import (
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// withoutKnown leaves out the meters that are registered or posted with the same terms. So a list can grow, and a run
// that broke off can be repeated. If no node answers, all stay. from is the time of the flags. waiting are the commands
// with the posted meters.
func withoutKnown(c *cli.Context, meters []fsm.MeterRow, from int64) (rest []fsm.MeterRow, waiting []envelope.Envelope) {
	same := func(m, known fsm.MeterRow) bool {
		if m.CountsFrom == from && couldHaveGiven(c, from, known.CountsFrom) {
			m.CountsFrom = known.CountsFrom
		}
		return m == known
	}
	source := ", "
	if c.IsSet("file") {
		source = " of the file, "
	}
	rest = slices.Clone(meters)
	_ = importer.AskOnce(c, func(ctx context.Context, node *client.Client) error { // the signature reports a failure
		registered, warnings := review.RegisteredMeters(ctx, node, c.String("market"), meters)
		for _, warning := range warnings {
			shell.WarnOfInput(c, "%s", warning.Text)
		}
		rest = leaveOut(c, rest, source+"registered already", func(m fsm.MeterRow) bool { return same(m, registered[m.Meter]) })
		rows, commands := postedMeters(ctx, c, node)
		needed := make([]bool, len(commands))
		rest = leaveOut(c, rest, source+postedAlready, func(m fsm.MeterRow) bool {
			// A meter that is registered with other terms stays, so that it is refused.
			if _, taken := registered[m.Meter]; taken || !same(m, rows[m.Meter].MeterRow) {
				return false
			}
			needed[rows[m.Meter].command] = true
			return true
		})
		for i, e := range commands {
			if needed[i] {
				waiting = append(waiting, e)
			}
		}
		return nil
	})
	return rest, waiting
}

// couldHaveGiven reports whether an earlier run with the same --counts-from could have given the recorded time. A time
// that comes from the clock is later in each run. An earlier one asks for units that the record leaves out.
func couldHaveGiven(c *cli.Context, from, recorded int64) bool {
	if !c.IsSet("counts-from") {
		return true
	}
	text := c.String("counts-from")
	byClock := strings.EqualFold(text, "now") || strings.HasSuffix(text, " ago")
	return byClock && from >= recorded
}

// postedMeter is a row of a registration that waits for approval.
type postedMeter struct {
	fsm.MeterRow
	command int // its place among the commands
}

// postedMeters returns the registrations in --market that wait for approval, and their rows by meter. They count only
// for a file, and not for a run that takes effect at once.
func postedMeters(ctx context.Context, c *cli.Context, node *client.Client) (rows map[string]postedMeter, commands []envelope.Envelope) {
	if signing.ModeOf(c).Submit || !c.IsSet("file") {
		return nil, nil
	}
	rows = map[string]postedMeter{}
	for p, parsed := range signing.Posted(ctx, c, node, fsm.TypeRegisterMeters) {
		b, is := parsed.Body().(*fsm.RegisterMeters)
		if !is || b.Market != c.String("market") || len(c.StringSlice("key")) >= p.Required {
			continue
		}
		if len(p.Declined) > 0 { // An admin who has declined can only approve a new command.
			continue
		}
		for _, row := range b.Meters {
			rows[row.Meter] = postedMeter{row, len(commands)}
		}
		commands = append(commands, p.Command)
	}
	return rows, commands
}

// reportKnown ends a run whose meters are all registered, or in the waiting commands.
func reportKnown(c *cli.Context, meters []fsm.MeterRow, waiting []envelope.Envelope) error {
	if len(waiting) > 0 {
		return signing.PostAgain(c, waiting)
	}
	needless := signing.Multisig{Name: "register_meters", N: 1, Out: c.String("out"), Build: func(_ int, h fsm.ThresholdHeader) (any, error) {
		return &fsm.RegisterMeters{ThresholdHeader: h, Market: c.String("market"), Meters: splitRegistrations(c, meters)[0]}, nil
	}}
	return needless.ReportRecorded(c, phrase.Count(uint64(len(meters)), "meter"))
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

// postedChanges returns the changes of meters that wait for approval. With --submit they do not count.
func postedChanges(c *cli.Context, node *client.Client) map[string]fsm.MeterChange {
	if signing.ModeOf(c).Submit {
		return nil
	}
	ctx, cancel := shell.TimeLimit(shell.ShareReads(c.Context, c), c)
	defer cancel()
	rows := map[string]fsm.MeterChange{}
	for _, parsed := range signing.Posted(ctx, c, node, fsm.TypeSetMeters) {
		for _, row := range parsed.Body().(*fsm.SetMeters).Meters {
			rows[row.Meter] = row
		}
	}
	return rows
}
