package keys

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func providerServiceCommand() *cli.Command {
	command := shell.ListCommand("service", "how much the providers delivered in the last day", "tallyvault provider service", nil,
		func(ctx context.Context, _ *cli.Context, node *client.Client) ([]api.ProviderService, error) {
			return client.ReadAll(ctx, node, api.GetProviderService, nil)
		},
		[]string{"provider", "delivered", "expected", "availability", "latency"}, serviceRow)
	command.Usage = "show how much each provider delivered in the last day, and how late"
	command.Description = `The time is at least a day, and ends with the last whole epoch. The latency is the median time
from a measurement to its acceptance by the committee. If a gateway sends many readings of a
meter at once, the newest one counts.

   tallyvault provider service --key auditor.key --genesis genesis.json`
	return command
}

func serviceRow(s api.ProviderService) []string {
	row := []string{s.Provider, phrase.Number(uint64(s.Delivered)), phrase.Number(uint64(s.Expected)), "", ""}
	if s.AvailabilityPpm != nil {
		row[3] = shell.RoundPercent(*s.AvailabilityPpm)
	}
	if s.LatencyMs != nil {
		row[4] = (time.Duration(*s.LatencyMs) * time.Millisecond).String()
	}
	return row
}
