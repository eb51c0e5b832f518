package market

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/gateway"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// PresetNouns are the nouns of the markets that a new cluster has.
func PresetNouns() []*cli.Command {
	return words.Each(genesis.MarketPresets(), func(m genesis.MarketPreset) *cli.Command { return TradeCommand(m.Market.Market) })
}

// TradeCommand is the noun of a market, whose id is its name. The help names the device and the
// unit if the market is a preset one. For any other one, only the cluster knows them.
func TradeCommand(market string) *cli.Command {
	preset, known := genesis.PresetMarket(market)
	row := preset.Market
	if !known {
		row = genesis.Market{Market: market, Noun: "meter", Unit: "the unit of the market"}
	}
	command := &cli.Command{
		Name:        market,
		Usage:       fmt.Sprintf("submit readings of a %s, in %s", row.Noun, row.Unit),
		Hidden:      !known,
		Subcommands: []*cli.Command{submitReadingCommand(row), gateway.Command(row)},
	}
	if _, err := intake.Decimals(row.Unit, preset.Decimals); err == nil || !known { // the files contain energy
		command.Subcommands = append(command.Subcommands, importer.Command(market), importer.FormatsCommand(market))
	}
	return command
}

func submitReadingCommand(m genesis.Market) *cli.Command {
	return &cli.Command{
		Name:  "submit-reading",
		Usage: "sign and send one reading of a " + m.Noun,
		Description: fmt.Sprintf(`Signs the reading and sends it. If the outcome is unknown (exit status 3), the signed
command is saved to a file: submit that file again instead of signing another reading.
With --out it is always saved, before it is sent.

--register is the total that the %[2]s shows, in %[3]s. After the number you can name
another size of the unit, with the prefix k, M, G, T or P or none.
--register-units is the same value as a whole number of the register's smallest steps.

   tallyvault %[1]s submit-reading --meter m-1 --register 1500.25 \
      --key pv-1.key --genesis genesis.json --wait-final`, m.Market, m.Noun, m.Unit),
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "market", Value: m.Market, Hidden: true, Usage: "`ID` of the market", EnvVars: shell.Env("READING_MARKET")},
			&cli.StringFlag{Name: "meter", Usage: "`ID` of the " + m.Noun},
			&cli.StringFlag{Name: "register", Usage: "register value in " + m.Unit + ", such as 1500.25"},
			&cli.Uint64Flag{Name: "register-units", Usage: "register value as a whole number of the meter's smallest steps; instead of --register"},
			&cli.StringFlag{Name: "measured-at", Usage: "when the register was read: 2025-10-09T12:15:00Z, or \"1h ago\" (default: now)"},
			&cli.StringFlag{Name: "clock-sync", Value: "ntp", Usage: "source of the meter's time"},
			&cli.StringFlag{Name: "meter-status", Value: "ok", Usage: "status reported by the meter"},
			&cli.StringFlag{Name: "supersedes", Usage: "`ID` of the pending reading that this one replaces"},
			&cli.StringFlag{Name: "lane", Usage: "sequence of nonces to use (default: one for each meter)"},
			shell.KeyFlag("the provider"), signing.ValidForFlag(), shell.JSONFlag(), signing.WaitFinalFlag(), shell.OutFlag("the signed command"),
			&cli.BoolFlag{Name: "wait-closed", Usage: "wait until the reading is settled, rejected or expired"},
		}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(checkRegister, "meter", "key", "genesis"),
		Action: submitReading,
	}
}

func checkRegister(c *cli.Context) error {
	if c.IsSet("register") == c.IsSet("register-units") {
		return shell.Usage("pass either --register or --register-units")
	}
	return nil
}

func submitReading(c *cli.Context) error {
	key, err := shell.SigningKey(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	planning := shell.ShareReads(ctx, c)
	defer readonce.Ahead(planning, signing.NonceAhead(c, node, key.ID(), command.MeterLane(c.String("meter"))))()
	b, err := buildReading(planning, c, node)
	if err != nil {
		return err
	}
	reading := signing.Singles("submit_reading", 1, func(_ int, h fsm.Header) any {
		b.Header = h
		return b
	})
	return signing.Sequence{Commands: reading, Lane: command.MeterLane(b.Meter), Node: node, Unasked: true, Accepted: func(_ int, o api.Outcome) error {
		if !c.Bool("wait-final") && !c.Bool("wait-closed") {
			return nil
		}
		return waitForReading(ctx, c, node, o.Result["number"])
	}}.Run(c)
}

// pastTime parses a time with its zone, or a span before now such as "1h ago".
func pastTime(flag, text string, now time.Time) (time.Time, error) {
	if text == "now" {
		return now, nil
	}
	if span, ok := strings.CutSuffix(text, " ago"); ok {
		if d, err := words.ParseDuration(span); err == nil {
			return now.Add(-d), nil
		}
	} else if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return at, nil
	}
	return time.Time{}, shell.Usage("--%s %q: want a time with its zone, such as 2025-10-09T12:15:00Z, or a span such as \"1h ago\"", flag, text)
}

// timeIn returns the time in a flag in unix ms, or usual if the flag is not set.
func timeIn(c *cli.Context, flag string, now time.Time, usual int64) (int64, error) {
	if !c.IsSet(flag) {
		return usual, nil
	}
	at, err := pastTime(flag, c.String(flag), now)
	return at.UnixMilli(), err
}

// buildReading returns the reading in the flags, without a header.
func buildReading(ctx context.Context, c *cli.Context, node *client.Client) (b fsm.SubmitReading, err error) {
	b = fsm.SubmitReading{
		Market: c.String("market"), Meter: c.String("meter"),
		Quality: fsm.Quality{ClockSync: c.String("clock-sync"), MeterStatus: c.String("meter-status")},
	}
	if b.MeasuredAt, err = timeIn(c, "measured-at", time.Now(), time.Now().UnixMilli()); err != nil {
		return b, err
	}
	if c.IsSet("supersedes") {
		whole, err := shell.WholeID(c, api.KindCommand, c.String("supersedes"))
		if err != nil {
			return b, err
		}
		id, err := envelope.ParseIdentity(whole)
		if err != nil {
			return b, err
		}
		b.Supersedes = (*[32]byte)(&id)
	}
	b.Register, err = register64(ctx, c, node, b.MeasuredAt)
	return b, err
}

// register64 returns the register value in the meter's smallest steps. To convert a decimal
// number, it reads the number of decimals from the cluster.
func register64(ctx context.Context, c *cli.Context, node *client.Client, at int64) (uint64, error) {
	if c.IsSet("register-units") {
		return c.Uint64("register-units"), nil
	}
	defer readonce.Ahead(ctx, marketsAhead(node))()
	meter, err := meterNamed(ctx, node, c.String("meter"))
	if err != nil {
		return 0, err
	}
	if meter.Market != c.String("market") {
		return 0, fmt.Errorf("meter %s belongs to market %s: tallyvault %s submit-reading", meter.Meter, meter.Market, phrase.Quote(meter.Market))
	}
	text := c.String("register")
	n, err := typedQuantity(ctx, node, "--register", text, meter.Market, meter.Decimals)
	asKWh, unfit := entered.ParseQuantity(text+" "+unit.KWh, meter.Unit, meter.Decimals) // this fails if the text has a unit
	if err != nil || unfit != nil || asKWh >= n || !isWithinCapacity(meter, asKWh, at, math.MaxInt64) {
		return n, err
	}
	if m, _, err := narrow.Market(ctx, node, meter.Market); err == nil && !isWithinCapacity(meter, n, at, m.MaxGapMs) {
		shell.WarnOfInput(c, "--register %s is sent as %s, which is far over the capacity of meter %s. If you meant kWh, send it again as %[1]skWh.",
			text, review.QuantityOf(meter, api.Uint64(n)), meter.Meter)
	}
	return n, nil
}

// marketsAhead returns a step for [readonce.Ahead] that makes the reads of [narrow.Market].
func marketsAhead(node *client.Client) func(context.Context) {
	return func(ctx context.Context) { _, _, _ = narrow.Market(ctx, node, "") }
}

// isWithinCapacity reports whether a meter can have counted from its newest register to another one by some time.
func isWithinCapacity(m api.Meter, register uint64, at, maxGapMs int64) bool {
	mark := narrow.MarkOf(m)
	if mark == nil || register < mark.Register {
		return false
	}
	return register-mark.Register <= oracle.MostUnits(uint64(m.Capacity), max(at-mark.MeasuredAt, m.IntervalMs), maxGapMs)
}

// typedQuantity reads the value of a flag as register units of a meter. Only a value with a unit takes a request.
func typedQuantity(ctx context.Context, node *client.Client, flag, text, market string, decimals uint8) (n uint64, err error) {
	var m api.Market
	if _, typed := entered.SplitQuantity(text); typed != "" {
		if m, _, err = narrow.Market(ctx, node, market); err != nil {
			return 0, err
		}
	}
	if n, err = entered.ParseQuantity(text, m.Unit, decimals); err != nil {
		return 0, shell.Usage("%s: %v", flag, err)
	}
	return n, nil
}

// betweenLooks is the pause between two requests for a reading.
const betweenLooks = 250 * time.Millisecond

// waitForReading prints the status of a reading. With --wait-closed it first waits until the
// reading is closed.
func waitForReading(ctx context.Context, c *cli.Context, node *client.Client, number string) error {
	for {
		r, err := client.Read(ctx, node, api.GetReading.Of(c.String("market"), number), nil)
		if err != nil {
			return fmt.Errorf("requesting reading %s: %w", number, err)
		}
		open := r.Status == "pending" || r.Status == "accepted"
		if !open || !c.Bool("wait-closed") {
			return cmp.Or(printReading(c, r, open), printCut(ctx, c, node, r.Reading))
		}
		select {
		case <-ctx.Done():
			return &shell.SentError{Status: shell.ExitUnknown, Cause: printReading(c, r, true)}
		case <-time.After(betweenLooks):
		}
	}
}

// printCut says if an agreement took units out of the settlement of a reading.
func printCut(ctx context.Context, c *cli.Context, node *client.Client, r api.Reading) error {
	var body struct{ Settlement api.Uint64 }
	if r.Receipt == nil || c.Bool("json") || json.Unmarshal(r.Receipt.Body, &body) != nil || body.Settlement == 0 {
		return nil //nolint:nilerr // no settlement closed it
	}
	set, err := oneSettlement(ctx, node, r.Market, uint64(body.Settlement))
	if err != nil || set.Cut == nil {
		return err
	}
	units, err := marketUnits(ctx, node)
	return cmp.Or(err, shell.Prosef(c, "Its settlement %s/%d is %s.\n", r.Market, set.Number, review.CutText(set.Cut, units[r.Market])))
}

func printReading(c *cli.Context, r api.OneReading, open bool) error {
	text := fmt.Sprintf("reading %d of market %s: %s", r.Number, r.Market, r.Status)
	if r.Reason != "" {
		text += " (" + r.Reason + ")"
	}
	if open && r.Tally != nil {
		text += fmt.Sprintf("; accepted by weight %d of the required %d", r.Tally.Accept, r.Tally.Required)
	}
	if r.Receipt != nil {
		text += "; receipt at leaf " + shell.Number(r.Receipt.Leaf)
	}
	uncredited := r.Status == "rejected" || r.Status == "quorum_failed"
	if uncredited && r.Cause != "" {
		text += "\n" + sentence.Of(words.Line(r.Cause))
	}
	err := shell.PrintProse(c, r, text+"\n")
	if err == nil && uncredited {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return err
}
