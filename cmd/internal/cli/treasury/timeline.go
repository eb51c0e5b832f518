package treasury

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

func treasuryTimelineCommand() *cli.Command {
	return &cli.Command{
		Name: "timeline", Usage: "show the history of a disbursement with all its receipts", ArgsUsage: "ID",
		Description: `Writes text, JSON, or a self-contained HTML page whose links open the proofs at a node. A
terminal shows one row for each step, or the whole receipts with --verbose.

   tallyvault treasury timeline ID --key auditor.key --genesis genesis.json
   tallyvault treasury timeline ID --format html --out payment.html --key auditor.key --genesis genesis.json`,
		Flags: shell.ReadFlags(
			formatFlag(formatText, formatJSON, formatHTML),
			shell.OutFlag("the history"), shell.VerboseFlag(),
		),
		Action: treasuryTimeline,
	}
}

func treasuryTimeline(c *cli.Context) error {
	if _, err := shell.IDArgument(c, api.KindDisbursement); err != nil {
		return err
	}
	format, err := formatOf(c)
	if err != nil {
		return err
	}
	draw, known := map[string]func(context.Context, *cli.Context, *client.Client) ([]byte, error){
		formatText: timelineText, formatJSON: timelineJSON, formatHTML: timelinePage,
	}[format]
	if !known {
		return shell.Usage("--format %q: want text, json or html", format)
	}
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		text, err := draw(ctx, c, node)
		if err != nil {
			return err
		}
		return shell.WriteOutput(c, text)
	})(c)
}

func timelineQuery(c *cli.Context) url.Values {
	return url.Values{"disbursement": {shell.ArgumentID(c)}}
}

func timelineJSON(ctx context.Context, c *cli.Context, node *client.Client) ([]byte, error) {
	return node.GetBytes(ctx, string(api.GetTreasuryTimeline), timelineQuery(c))
}

func timelineText(ctx context.Context, c *cli.Context, node *client.Client) ([]byte, error) {
	reader, err := shell.DescriberFrom(ctx, c, node)
	if err != nil {
		return nil, err
	}
	t, err := client.Read(ctx, node, api.GetTreasuryTimeline, timelineQuery(c))
	if err != nil {
		return nil, err
	}
	if width := resultWidth(c); width != terminal.None && !c.Bool("verbose") {
		return timelineTable(reader, t, width)
	}
	var b strings.Builder
	for i, e := range slices.Concat(t.Events, t.Returns) {
		if i == len(t.Events) {
			b.WriteString("The transfer came back:\n")
		}
		said, err := reader.Leaf(e.Body)
		if err != nil {
			return nil, err
		}
		b.WriteString(said + "  proof: " + e.Proof + "\n")
	}
	return []byte(b.String()), nil
}

// timelineTable is the history for a terminal, with one row for each step.
func timelineTable(reader words.Describer, t api.Timeline, width terminal.Width) ([]byte, error) {
	title, steps, err := reader.Timeline(slices.Concat(t.Events, t.Returns))
	if err != nil {
		return nil, err
	}
	text := title + "\n\n" + steps.Fit(width) + "\n"
	if len(t.Returns) > 0 {
		text += "The bank returned the transfer.\n"
	}
	text += "--verbose shows each receipt in full. For a proof: tallyvault receipt get LEAF\n"
	return []byte(width.Fold(phrase.Escape(text))), nil
}

// timelinePage writes the page of the explorer as a file for a board.
func timelinePage(ctx context.Context, c *cli.Context, node *client.Client) ([]byte, error) {
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return nil, err
	}
	status, err := node.Status(ctx)
	if err != nil {
		return nil, err
	}
	config := explorer.Config{Name: "Cluster " + status.Cluster, Clock: time.Now}
	if g != nil {
		config.Name, config.Prefix = g.Name, node.Members()[0].URL
	}
	if urls := c.StringSlice("api"); len(urls) > 0 {
		config.Prefix = strings.TrimRight(urls[0], "/")
	}
	config.Read = func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		query.Del("consistency") // a file is read later than a page, so it must be up to date when it is made
		body, err := node.GetBytes(ctx, path, query)
		if no, refused := errors.AsType[*client.Refused](err); refused {
			return nil, shell.PageRefusal{Refused: no} // a page can do without some answers, such as a dependency that is not proposed yet
		}
		return body, err
	}
	return explorer.PaymentFile(ctx, config, shell.ArgumentID(c))
}
