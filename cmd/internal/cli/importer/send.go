package importer

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// send sends the planned readings and prints the result.
func (d importPlan) send(ctx context.Context, c *cli.Context, node *client.Client, g *genesis.Signed) error {
	key, err := shell.SigningKey(c)
	if err != nil {
		return err
	}
	p, err := signing.HeadersFor(c)
	if err != nil {
		return err
	}
	bar := NewSendBar(c, d.toSend())
	result, ended := intake.Send(ctx, intake.Config{
		Client: node, Signer: command.Signer{External: key.Signer, Cluster: g.Cluster, Era: p.Era}, Market: d.market,
		ClockSync: c.String("clock-sync"), MeterStatus: c.String("meter-status"),
		Timeout: c.Duration("timeout"), Room: c.Duration("room"), Progress: bar.Show, ReadingsPerCommand: shell.MostRows(c, fsm.MaxReadings),
	}, d.plans, d.meters)
	bar.End()
	d.sent = &importResult{
		Accepted: result.Accepted, There: result.AlreadyAccepted, Refused: result.Refused(),
		Refusals: result.Refusals, Unsent: result.Unsent,
	}
	d.doubtAdditions(result)
	if c.Bool("wait-final") && result.Accepted > 0 && ended == nil {
		waiting, cancel := shell.TimeLimit(ctx, c)
		defer cancel()
		outcome, err := node.AwaitFinal(waiting, result.Last)
		d.sent.Final, ended = outcome.Final, err
	}
	if ended == nil {
		d.sent.Oracles = d.awaitVerdict(ctx, c, node)
	}
	if err := d.report(c); err != nil {
		return err
	}
	return d.status(ended)
}

// verdictPatience is the longest time to wait for the oracles. Agents vote within seconds, people
// within hours.
const verdictPatience = 10 * time.Second

// awaitVerdict returns the oracles' decisions about the file, or nil if they cannot be read.
func (d importPlan) awaitVerdict(ctx context.Context, c *cli.Context, node *client.Client) *intake.Verdict {
	spans := map[string]intake.Span{}
	for _, m := range d.Meters {
		if m.Wrong == "" {
			spans[m.Meter] = intake.Span{From: cmp.Or(m.resentFrom, m.lateFrom, m.From), To: max(m.To, m.lastAdded), IsFirst: m.meter.Base == nil, Earlier: d.market.LastReading}
		}
	}
	if len(spans) == 0 {
		return nil
	}
	patience := min(verdictPatience, c.Duration("room"))
	ctx, cancel := transfer.WithTimeout(ctx, patience+c.Duration("timeout"))
	defer cancel()
	v, err := intake.AwaitVerdict(ctx, node, d.market.Market, spans, patience)
	if err != nil {
		shell.PrintMessage(c, "The oracles' decisions are unknown: %v\n", err)
		return nil
	}
	return &v
}

// status returns the error that ends the command after its report.
func (d importPlan) status(ended error) error {
	switch {
	case errors.Is(ended, client.ErrUnknown):
		return shell.WithAdvice(ended, "Run the same command again: it finds out what there is and sends the rest.")
	case ended != nil:
		return shell.WithAdvice(ended, "Accepted readings count. Run the same command again to send the rest.")
	case d.sent.Refused > 0 || len(d.sent.Unsent) > 0 || len(d.wrong()) > 0 || d.Refused > 0, d.sent.Oracles != nil && d.sent.Oracles.LeavesEnergyOut():
		return shell.ExitStatus(shell.ExitRefused)
	}
	return nil
}

// sendBar draws a progress bar if standard error is a terminal.
type sendBar struct{ bar *progressbar.ProgressBar }

func NewSendBar(c *cli.Context, readings int) *sendBar {
	if c.App.ErrWriter != os.Stderr || !shell.OnTerminal(os.Stderr) || readings == 0 {
		return &sendBar{}
	}
	return &sendBar{progressbar.NewOptions(readings,
		progressbar.OptionSetWriter(os.Stderr), progressbar.OptionSetDescription("readings"),
		progressbar.OptionShowCount(), progressbar.OptionShowIts(), progressbar.OptionClearOnFinish())}
}

func (b *sendBar) Show(done int, waiting string) {
	if b.bar == nil {
		return
	}
	text := "readings"
	if waiting != "" {
		text += ", " + waiting
	}
	b.bar.Describe(text)
	_ = b.bar.Set(done) // the import continues without a bar
}

func (b *sendBar) End() {
	if b.bar != nil {
		_ = b.bar.Finish()
	}
}
