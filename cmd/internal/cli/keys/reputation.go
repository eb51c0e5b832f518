package keys

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func providerReputationCommand() *cli.Command {
	return &cli.Command{
		Name:      "reputation",
		Usage:     "show how reliably a provider delivers",
		ArgsUsage: "[PROVIDER]",
		Description: `The score is the expected success rate, weighted over four categories. The confidence shows how
many events it is based on. Both are informational: no rule depends on them. Older events count
less, because all counters are halved at regular intervals. --explain shows the counters and the
arithmetic. Without PROVIDER, it shows the reputation of your key's owner.

   tallyvault provider reputation sunny --explain --key auditor.key --genesis genesis.json`,
		Flags:  shell.ReadFlags(&cli.BoolFlag{Name: "explain", Usage: "show the counters and the arithmetic"}),
		Action: showRecord((*client.Client).Reputation, reputationWords),
	}
}

func OracleRecordCommand() *cli.Command {
	return &cli.Command{
		Name:      "record",
		Usage:     "count an oracle's timely, late, outvoted and missed votes",
		ArgsUsage: "[ORACLE]",
		Description: `Each decided reading on which the oracle could vote is counted once. A late vote is not a fault:
the quorum was reached before it arrived. Without ORACLE, it shows the record of your key's
owner.

   tallyvault oracle record olga --key auditor.key --genesis genesis.json`,
		Flags:  shell.ReadFlags(),
		Action: showRecord((*client.Client).OracleRecord, recordWords),
	}
}

// showRecord returns an action that prints a record of the principal in the first argument, or of the key's owner.
func showRecord[T any](fetch func(*client.Client, context.Context, string) (T, error), text func(*cli.Context, T) string) cli.ActionFunc {
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		name := c.Args().First()
		if name == "" {
			owner, err := shell.KeyOwner(ctx, c, node)
			if err != nil {
				return err
			}
			name = owner.Principal
		}
		record, err := fetch(node, ctx, name)
		if err != nil {
			return err
		}
		return shell.PrintProse(c, record, text(c, record))
	})
}

func reputationWords(c *cli.Context, r api.Reputation) string {
	text := fmt.Sprintf("Provider %s in epoch %d: score %s, confidence %s\n",
		r.Provider, r.Epoch, shell.RoundPercent(r.ScorePpm), shell.RoundPercent(r.ConfidencePpm))
	if r.Change != nil {
		did := "Suspended"
		if r.Change.Active {
			did = "Readmitted"
		}
		text += fmt.Sprintf("%s by %s on %s: %s\n", did, strings.Join(r.Change.Signers, " and "), words.Time(r.Change.At), quoted.Text(r.Change.Reason))
	}
	if c.Bool("explain") {
		text += reputationArithmetic(r, shell.OutputWidth(c))
	}
	return text
}

// reputationArithmetic shows every step from the counters to the score, with all digits.
func reputationArithmetic(r api.Reputation, width terminal.Width) string {
	t := words.Table{Header: []string{"", "successes s", "failures f", "mean (s+1)/(s+f+2)", "weight", "weight x mean"}, Right: []int{1, 2, 3, 4, 5}}
	var events, sum uint64
	for _, c := range r.Counters {
		events += uint64(c.Successes + c.Failures)
		part := uint64(c.WeightPercent) * uint64(c.MeanPpm)
		sum += part
		t.Rows = append(t.Rows, []string{
			c.Name, phrase.Decimal(uint64(c.Successes), 6), phrase.Decimal(uint64(c.Failures), 6), phrase.Decimal(uint64(c.MeanPpm), 6),
			fmt.Sprintf("0.%02d", c.WeightPercent), phrase.Decimal(part, 8),
		})
	}
	t.Rows = append(t.Rows, []string{"sum", "", "", "", "", phrase.Decimal(sum, 8)})
	return "\n" + t.Fit(width) + fmt.Sprintf(`
score       the sum, rounded down: %s
confidence  n / (n + 20) for all events, n = %s: %s
All counters are halved every %d epochs, a week with the profile production.
`, phrase.Decimal(uint64(r.ScorePpm), 6), phrase.Decimal(events, 6), phrase.Decimal(uint64(r.ConfidencePpm), 6), oracle.HalfLife)
}

func recordWords(c *cli.Context, r api.OracleRecord) string {
	t := words.Table{
		Header: []string{"market", "decided", "= in time", "+ late", "+ outvoted", "+ missed", "contradictions"},
		Right:  []int{1, 2, 3, 4, 5, 6}, Piped: map[string]string{"+ missed": "+ silent"},
	}
	for _, m := range r.Markets {
		row := []string{m.Market}
		for _, n := range []api.Uint64{m.InTime + m.Late + m.Outvoted + m.Silent, m.InTime, m.Late, m.Outvoted, m.Silent, m.Equivocations} {
			row = append(row, phrase.Number(uint64(n)))
		}
		t.Rows = append(t.Rows, row)
	}
	return t.Fit(shell.OutputWidth(c))
}

func providerServiceCommand() *cli.Command {
	command := shell.ListCommand("service", "how much the providers delivered in the last day", "tallyvault provider service", nil,
		func(ctx context.Context, _ *cli.Context, node *client.Client) ([]api.ProviderService, error) {
			return client.ReadAll(ctx, node, api.GetProviderService, nil)
		},
		words.Table{
			Header:   []string{"provider", "delivered", "expected", "availability", "latency", "late meters"},
			Optional: []string{"latency"}, Empty: "No providers to list.",
		}, serviceRow)
	command.Usage = "show each provider's availability and latency in the last day"
	command.Description = `The day ends with the last whole epoch. A reading is expected once it is a whole interval
late. The latency is the median time from the signing of readings to their acceptance by the
committee. A meter is late if its newest reading came more than an interval after its
measurement. For monthly claims see "tallyvault claim list".

   tallyvault provider service --key auditor.key --genesis genesis.json`
	return command
}

func serviceRow(s api.ProviderService) []string {
	row := []string{s.Provider, phrase.Number(uint64(s.Delivered)), phrase.Number(uint64(s.Expected)), "", "", ""}
	if s.Meters > 0 {
		row[5] = phrase.Number(uint64(s.LateMeters)) + " of " + phrase.Number(uint64(s.Meters))
	}
	if s.AvailabilityPpm != nil {
		row[3] = shell.RoundPercent(*s.AvailabilityPpm)
	}
	if s.LatencyMs != nil {
		row[4] = (time.Duration(*s.LatencyMs) * time.Millisecond).String()
	}
	return row
}
