package oracle

import (
	"cmp"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func oracleAttestCommand() *cli.Command {
	return &cli.Command{
		Name:  "attest",
		Usage: "review readings and vote on them manually",
		Description: `Shows the open readings from --from to --to, asks for confirmation, and sends your votes. It accepts
all of them except those named by --reject. The vote contains a hash of the readings
shown, so it cannot count for others. A long range becomes several commands, with one question
and a summary; --verbose lists every reading.

   tallyvault oracle attest --market energy --from 7 --to 12 --reject 9 \
      --key oracle-a.key --genesis genesis.json

Registers are cumulative, so a rejected jump comes back with the next reading. Accept that
one and exclude the jump: --exclude states all units on the meter's register that do not
count, those of earlier votes included, and why: rate, step, night or dark. They are never
paid if enough oracles agree. From protocol version 2, a verifier can also state not_found, not_working,
duplicate, ineligible, no_evidence or sample. The total is in the unit of the market, or has
its own, such as 18.5kWh.

   tallyvault oracle attest --market energy --from 10 --to 10 \
      --exclude 10:18.5:step --key oracle-a.key --genesis genesis.json

It warns if a reading of a claim would count other units than it states. Use "claim sign" there.`,
		Flags: append([]cli.Flag{
			shell.MarketFlag(),
			&cli.Uint64Flag{Name: "from", Usage: "`NUMBER` of the first reading"},
			&cli.Uint64Flag{Name: "to", Usage: "`NUMBER` of the last reading"},
			&cli.Uint64SliceFlag{Name: "reject", Usage: "`NUMBER` of a reading to reject, repeatable"},
			&cli.StringSliceFlag{Name: "exclude", Usage: "`NUMBER:TOTAL:REASON` of an accepted reading whose register has units that do not count, repeatable"},
			&cli.StringFlag{Name: "lane", Value: "15", Usage: "sequence of nonces to use; an agent with the same key uses lanes from 0 up"},
			shell.KeyFlag("the oracle"), shell.RowsFlag(), shell.YesFlag(), signing.ValidForFlag(), shell.JSONFlag(), signing.WaitFinalFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("from", "to", "key", "genesis"),
		Action: oracleAttest,
	}
}

func oracleAttest(c *cli.Context) error {
	first, last := c.Uint64("from"), c.Uint64("to")
	if first < 1 || last < first {
		return shell.Usage("--from %d --to %d: readings are numbered from 1, and the range must not be empty", first, last)
	}
	key, err := shell.SigningKey(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	list, err := liveReadings(ctx, node, c.String("market"), first, last)
	if err != nil {
		return err
	}
	b, err := attestation(c.String("market"), list, c.Uint64Slice("reject"))
	if err != nil {
		return err
	}
	meters, err := metersOfReadings(ctx, node, list)
	if err != nil {
		return err
	}
	if b.Exclusions, err = exclusions(c.StringSlice("exclude"), b, list, meters); err != nil {
		return err
	}
	if err := cmp.Or(checkFindings(ctx, node, b.Exclusions), checkOwnVotes(ctx, node, key, b, list)); err != nil {
		return err
	}
	parts, err := claimcheck.SplitVotes(b, list, shell.MostRows(c, oracle.MaxAttested))
	if err != nil {
		return err
	}
	showReadings(c, list, meters, len(parts) == 1 || c.Bool("verbose"))
	return signing.Sequence{
		Commands: signing.Singles("attest", len(parts), func(i int, h fsm.Header) any {
			parts[i].Header = h
			return parts[i]
		}),
		Summary: len(parts) > 1, Advisory: true,
		Resume: func(done int) string {
			return fmt.Sprintf("To continue, run this again with --from %d.", parts[done].Ranges[0].From)
		},
	}.Run(c)
}

// showReadings prints the readings of a vote, either each one or a summary for each meter.
func showReadings(c *cli.Context, list []api.Reading, meters map[string]api.Meter, each bool) {
	width := terminal.WidthOf(c.App.ErrWriter)
	if !each {
		shell.PrintMessage(c, "%s\n", meterTable(list, meters, width))
		return
	}
	table := readingTable(list, meters)
	table.Optional = []string{"status", "required", "reject", "accept", "measured"}
	table.OnStderr = true
	shell.PrintMessage(c, "%s\n", table.Fit(width))
}
