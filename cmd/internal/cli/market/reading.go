package market

import (
	"context"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func ReadingCommand() *cli.Command {
	return &cli.Command{
		Name:        "reading",
		Usage:       "list rejected and open readings",
		Subcommands: []*cli.Command{readingListCommand()},
	}
}

// Values of --status.
const (
	statusRejected = "rejected"
	statusOpen     = "open"
)

func readingListCommand() *cli.Command {
	list := shell.ListCommand("list", "rejected readings with their reasons, or open readings", "tallyvault reading list --meter roof-1",
		[]cli.Flag{
			shell.ChoiceFlag(cli.StringFlag{Name: "status", Value: statusRejected, Usage: "only readings with this `STATUS`"}, statusRejected, statusOpen),
			&cli.StringFlag{Name: "meter", Usage: "only readings of this `METER`"},
			&cli.StringFlag{Name: "market", Usage: "only readings of this `MARKET` (default: all; of open readings, those of energy)"},
		},
		fetchReadings, words.Table{
			Header: []string{"reading", "meter", "measured", "status", "reason"},
			Prose:  "reason", Optional: []string{"status", "measured"},
			Empty: "No readings with this status. --status selects rejected or open readings.",
		},
		func(r api.Reading) []string {
			reason := r.Cause
			if r.Tally != nil {
				reason = fmt.Sprintf("accepted by weight %d of the required %d", r.Tally.Accept, r.Tally.Required)
			}
			return []string{fmt.Sprintf("%s/%d", r.Market, r.Number), r.Meter, words.Time(r.MeasuredAt), r.Status, reason}
		})
	list.Description += "\n\nThe next accepted reading of a meter covers the time of a rejected one only if the meter had a baseline.\n" +
		"While a reading is open, \"tallyvault explain tally/energy/17\" shows the votes."
	return list
}

func fetchReadings(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Reading, error) {
	query := url.Values{}
	if c.IsSet("market") {
		query.Set("market", c.String("market"))
	}
	if c.IsSet("meter") {
		query.Set("meter", c.String("meter"))
	}
	switch status := c.String("status"); status {
	case statusRejected:
		return client.ReadAll(ctx, node, api.GetRejectedReadings, query)
	case statusOpen:
		if !c.IsSet("market") {
			query.Set("market", "energy")
		}
		return client.ReadAll(ctx, node, api.GetReadings, query)
	default:
		return nil, shell.Usage("--status must be %s or %s, found %q", statusRejected, statusOpen, status)
	}
}
