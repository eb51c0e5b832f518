// Package oracle has the noun oracle: votes by hand, the agent, and its policy.
package oracle

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/keys"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/prices"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:  "oracle",
		Usage: "vote on readings and prices, and manage oracles",
		Subcommands: []*cli.Command{
			oracleAttestCommand(), oracleAgentCommand(), oracleCheckCommand(), oracleExplainCommand(), oraclePolicyCommand(), prices.OracleCommand(),
			oracleReadingsCommand(), keys.RegisterCommand("oracle"), keys.PartyListCommand("oracle"), keys.RemoveCommand("oracle"), oracleWeightCommand(), keys.OracleRecordCommand(),
		},
	}
}

func oracleWeightCommand() *cli.Command {
	return &cli.Command{
		Name:  "weight",
		Usage: "set an oracle's voting weight in a market",
		Description: `The weight applies from the next epoch. With weight 0 the oracle has no vote.

   tallyvault oracle weight --market energy --oracle oracle-d --weight 1 \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			shell.MarketFlag(),
			&cli.StringFlag{Name: "oracle", Usage: "`NAME` of the oracle"},
			&cli.Uint64Flag{Name: "weight", Usage: "voting weight"},
		),
		Before: shell.Needs("oracle", "weight"),
		Action: func(c *cli.Context) error {
			return signing.RunThreshold(c, "set_oracle_weight", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.SetOracleWeight{ThresholdHeader: h, OracleWeight: genesis.OracleWeight{
					Market: c.String("market"), Oracle: c.String("oracle"), Weight: c.Uint64("weight"),
				}}, nil
			})
		},
	}
}

func oracleReadingsCommand() *cli.Command {
	return &cli.Command{
		Name:  "readings",
		Usage: "list the readings that are waiting for votes",
		Description: `Shows the open readings of a market with the votes so far.

   tallyvault oracle readings --market energy --key oracle-a.key \
      --genesis genesis.json`,
		Flags: append([]cli.Flag{shell.MarketFlag(), shell.ReaderKeyFlag(), shell.StaleFlag(), shell.JSONFlag()}, shell.ClusterFlags()...),
		Action: shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
			list, err := liveReadings(ctx, node, c.String("market"), 1, 1<<64-1)
			if err != nil {
				return err
			}
			if c.Bool("json") {
				return shell.PrintJSON(c, list)
			}
			meters, err := metersOfReadings(ctx, node, list)
			if err != nil {
				return err
			}
			if len(list) == 0 {
				importer.NameOtherMarkets(ctx, c, node)
			}
			table := readingTable(list, meters)
			table.Optional = []string{"status", "measured", "register", "required"}
			table.Empty = fmt.Sprintf("No readings of market %s are waiting for votes.", c.String("market"))
			return shell.PrintTable(c, table)
		}),
	}
}

// liveReadings fetches the open readings with numbers from first to last, as their providers
// signed them. It leaves out a base on which two nodes disagree.
func liveReadings(ctx context.Context, node *client.Client, market string, first, last uint64) ([]api.Reading, error) {
	list := []api.Reading{}
	for after := first - 1; ; {
		page, err := node.OpenReadings(ctx, market, after, url.Values{"limit": {"1000"}})
		if err != nil {
			return nil, fmt.Errorf("requesting readings: %w", err)
		}
		for _, r := range page.Readings.Readings {
			if uint64(r.Number) > last {
				return list, nil
			}
			if _, differs := page.OtherBases[uint64(r.Number)]; differs {
				r.Base = nil
			}
			list = append(list, r)
		}
		if page.Next == "" {
			return list, nil
		}
		next, err := strconv.ParseUint(page.Next, 10, 64)
		if err != nil || next <= after {
			return nil, fmt.Errorf("requesting readings: a node continues the list after %q", page.Next)
		}
		after = next
	}
}

// metersOfReadings reads the meters of readings.
func metersOfReadings(ctx context.Context, node *client.Client, list []api.Reading) (map[string]api.Meter, error) {
	ids := map[string]bool{}
	for _, r := range list {
		ids[r.Meter] = true
	}
	meters, err := narrow.Meters(ctx, node, slices.Collect(maps.Keys(ids)))
	if err != nil {
		return nil, fmt.Errorf("requesting the meters of the readings: %w", err)
	}
	return meters, nil
}

// readingTable shows registers in the unit of the market, as the display of a meter does. The
// excluded total is that of the meter so far.
func readingTable(list []api.Reading, meters map[string]api.Meter) words.Table {
	table := words.Table{
		Header: []string{"number", "meter", "register", "since base", "excluded", "measured", "status", "accept", "reject", "required"},
		Prose:  "since base",
	}
	for _, r := range list {
		row := []string{fmt.Sprint(uint64(r.Number)), r.Meter, "", "", "", words.Time(r.MeasuredAt), r.Status, "", "", ""}
		if r.Register != nil {
			row[2] = shown(meters[r.Meter], *r.Register)
			if r.Base != nil {
				row[3] = increase(meters[r.Meter], r.Base.Register, *r.Register)
				row[4] = shown(meters[r.Meter], r.Base.Excluded)
				if m := meters[r.Meter]; m.Waiting > 0 {
					row[3] += ", of which " + shown(m, m.Waiting) + " waited"
				}
			}
		}
		if r.Tally != nil {
			row[7], row[8], row[9] = fmt.Sprint(uint64(r.Tally.Accept)), fmt.Sprint(uint64(r.Tally.Reject)), fmt.Sprint(uint64(r.Tally.Required))
		}
		table.Rows = append(table.Rows, row)
	}
	return table
}

// increase returns the difference of two registers. It is negative if the register went
// back.
func increase(m api.Meter, from, to api.Uint64) string {
	if to < from {
		return "-" + shown(m, from-to)
	}
	return shown(m, to-from)
}

func shown(m api.Meter, n api.Uint64) string { return unit.Cell(uint64(n), m.Decimals, m.Unit) }
