package market

import (
	"cmp"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// RowFlags change single parameters of a market, in a genesis or in a set_market command.
func RowFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "noun", Usage: "kind of device that is read, such as meter"},
		&cli.StringFlag{Name: "unit", Usage: "unit that it counts, such as kWh"},
		&cli.StringFlag{Name: "unit-price", Usage: "price of one unit, an `AMOUNT` such as 12.50, or of another size, such as 0.0812/kWh"},
		&cli.BoolFlag{Name: "for-series", Usage: "suit a price series: count energy in MWh, and give readings a day for their quorum"},
		&cli.UintFlag{Name: "fee-bps", Usage: "fee for the treasury, in hundredths of a percent"},
		&cli.DurationFlag{Name: "skew", Usage: "maximum error of a signer's clock"},
		&cli.DurationFlag{Name: "max-reading-age", Usage: "maximum age of a reading"},
		&cli.DurationFlag{Name: "max-gap", Usage: "longest time between two readings for which a meter's capacity counts"},
		&cli.UintFlag{Name: "deviation-ppm", Usage: "maximum difference between a reading and the median of the oracles, in parts per million"},
		&cli.UintFlag{Name: "quorum-ppm", Usage: "share of the oracle weight that must accept a reading, in parts per million, above 500000"},
		&cli.Uint64Flag{Name: "expiry-blocks", Usage: "blocks after which a reading without quorum expires"},
		shell.InsteadOf("expiry-blocks", "90m"),
		&cli.Uint64Flag{Name: "dispute-window-blocks", Usage: "blocks for which settled amounts are held before release"},
		shell.InsteadOf("dispute-window-blocks", "14d"),
		shell.AmountToType("dispute-bond", "smallest bond of a payer or provider who disputes a settlement"),
		&cli.UintFlag{Name: "dispute-epochs", Usage: "epochs in which the admins should decide a dispute"},
		shell.InsteadOf("dispute-epochs", "3d"),
		&cli.UintFlag{Name: "slashing-rate-bps", Usage: "fine for a false reading, in hundredths of a percent of the refund"},
		shell.ChoiceFlag(cli.StringFlag{Name: "mode", Usage: "settlement `MODE`, per reading or per interval"}, oracle.ModeRealTime, oracle.ModeBatch),
		&cli.Uint64Flag{Name: "batch-interval-blocks", Usage: "blocks whose readings one settlement covers in mode batch (default: a day)"},
		shell.InsteadOf("batch-interval-blocks", "6h"),
		&cli.UintFlag{Name: "max-pending-per-meter", Usage: "maximum number of pending readings per meter"},
		&cli.UintFlag{Name: "max-live-readings", Usage: "maximum number of open readings in the market"},
		shell.ChoiceFlag(cli.StringFlag{Name: "stage", Usage: "`STAGE` of the market (a rehearsal moves no money)"}, oracle.StageLive, oracle.StageRehearsal),
	}
}

// ApplyRowFlags changes the parameters whose flags are set. g has the lengths of blocks and epochs. It
// refuses what the cluster would refuse after all admins have signed.
func ApplyRowFlags(c *cli.Context, money phrase.Money, m *genesis.Market, g *genesis.Genesis) error {
	if err := shell.SetCounts(c, g, "expiry-blocks", "dispute-window-blocks", "dispute-epochs", "batch-interval-blocks"); err != nil {
		return err
	}
	if c.Bool("for-series") {
		if err := suitSeries(c, m, g); err != nil {
			return err
		}
	}
	if isOtherSize(c.String("unit"), m.Unit) && !c.IsSet("unit-price") {
		return shell.Usage("--unit %s needs --unit-price: the price so far is for one %s", c.String("unit"), m.Unit)
	}
	setGiven(c, c.String, map[string]*string{"noun": &m.Noun, "unit": &m.Unit, "stage": &m.Stage, "mode": &m.Mode})
	setGiven(c, c.Uint64, map[string]*uint64{
		"expiry-blocks": &m.ExpiryBlocks, "dispute-window-blocks": &m.DisputeWindowBlocks, "batch-interval-blocks": &m.BatchIntervalBlocks,
	})
	setGiven(c, func(flag string) uint32 { return ClampUint32(c.Uint(flag)) }, map[string]*uint32{
		"fee-bps": &m.FeeBps, "deviation-ppm": &m.DeviationPpm, "quorum-ppm": &m.QuorumThresholdPpm,
		"dispute-epochs": &m.DisputeEpochs, "slashing-rate-bps": &m.SlashingRateBps,
		"max-pending-per-meter": &m.MaxPendingPerMeter, "max-live-readings": &m.MaxLiveReadings,
	})
	setGiven(c, func(flag string) int64 { return c.Duration(flag).Milliseconds() }, map[string]*int64{
		"skew": &m.SkewMs, "max-reading-age": &m.MaxReadingAgeMs, "max-gap": &m.MaxGapMs,
	})
	if err := applyAmounts(c, money, m); err != nil {
		return err
	}
	if err := cmp.Or(checkSeriesPrice(c, money, *m), completeMode(c, m, g.BlocksPerDay())); err != nil {
		return err
	}
	_, _, refusal := fsm.SilentOracles(*m, nil)
	if refusal == nil {
		return nil
	}
	field := refusal.Field("field")
	flag := shell.Typed(c, cmp.Or(rowFlagOf[field], strings.ReplaceAll(field, "_", "-")))
	return shell.WithAdvice(shell.Usage("--%s: the cluster refuses this value: %s", flag, refusal.Field("reason")), "docs/limits.md has the bounds.")
}

// setGiven reads each flag that is set into its parameter.
func setGiven[T any](c *cli.Context, read func(flag string) T, parameters map[string]*T) {
	for flag, into := range parameters {
		if c.IsSet(flag) {
			*into = read(flag)
		}
	}
}

// isOtherSize reports whether two units are different sizes of one. [unit.Power] accepts more spellings in its second argument.
func isOtherSize(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	up, _ := unit.Power(a, b)
	down, _ := unit.Power(b, a)
	return up != 0 || down != 0
}

// applyAmounts changes the price and the bond of a market, which may be 0, if their flags are set.
func applyAmounts(c *cli.Context, money phrase.Money, m *genesis.Market) (err error) {
	if c.IsSet("unit-price") {
		if m.UnitPrice, err = entered.ParsePrice(shell.AmountText(c, money, "unit-price"), money, m.Unit); err != nil {
			return shell.Usage("--unit-price: %v", err)
		}
	}
	if !c.IsSet("dispute-bond") {
		return nil
	}
	var bond fsm.Amount
	if c.String("dispute-bond") != "0" {
		bond, err = shell.AmountFlag(c, money, "dispute-bond")
	}
	if m.DisputeBond = bond.Lo; err == nil && bond.Hi != 0 {
		err = shell.Usage("--dispute-bond %s: this is too much for a market", c.String("dispute-bond"))
	}
	return err
}

// rowFlagOf has the flags whose names differ from those of their parameters.
var rowFlagOf = map[string]string{
	"id": "market", "skew_ms": "skew", "max_reading_age_ms": "max-reading-age", "max_gap_ms": "max-gap", "quorum_threshold_ppm": "quorum-ppm",
}

// completeMode gives a market the interval that belongs to its mode: in mode batch a day, unless the
// flags or the market have another one.
func completeMode(c *cli.Context, m *genesis.Market, day uint64) error {
	given, flag := c.IsSet("batch-interval-blocks"), shell.Typed(c, "batch-interval-blocks")
	switch {
	case m.Mode != oracle.ModeBatch && m.Mode != oracle.ModeRealTime:
		return shell.Usage("--mode %q: want %s or %s", m.Mode, oracle.ModeRealTime, oracle.ModeBatch)
	case m.Mode == oracle.ModeRealTime && given:
		return shell.Usage("--%s needs --mode %s: in mode %s each reading is settled individually", flag, oracle.ModeBatch, oracle.ModeRealTime)
	case m.Mode == oracle.ModeRealTime:
		m.BatchIntervalBlocks = 0
	case m.BatchIntervalBlocks == 0 && given:
		return shell.Usage("--%s 0: to settle each reading individually, use --mode %s", flag, oracle.ModeRealTime)
	case m.BatchIntervalBlocks == 0:
		m.BatchIntervalBlocks = day
	}
	return nil
}

// ClampUint32 converts a number to 32 bits. A number that is too large becomes the maximum,
// which every rule rejects; it must not wrap around to a valid one.
func ClampUint32(n uint) uint32 { return uint32(min(n, 1<<32-1)) }

// BlockFlags set the time parameters of a cluster.
func BlockFlags() []cli.Flag {
	return []cli.Flag{
		&cli.DurationFlag{Name: "block", Usage: "time between blocks"},
		&cli.Uint64Flag{Name: "epoch-blocks", Usage: "blocks per epoch"},
		shell.InsteadOf("epoch-blocks", "1h"),
		&cli.DurationFlag{Name: "allowance", Usage: "maximum by which a leader can move time ahead of the committee's clocks"},
	}
}

// ApplyTimeFlags changes the time parameters whose flags are set. A settlement still covers a day.
func ApplyTimeFlags(c *cli.Context, g *genesis.Genesis) error {
	if c.IsSet("block") {
		g.BlockMs = ClampUint32(uint(c.Duration("block") / time.Millisecond))
		for i := range g.Markets {
			if m := &g.Markets[i]; m.Mode == oracle.ModeBatch {
				m.BatchIntervalBlocks = g.BlocksPerDay()
			}
		}
	}
	if c.IsSet("allowance") {
		g.AllowanceMs = ClampUint32(uint(c.Duration("allowance") / time.Millisecond))
	}
	err := shell.SetCounts(c, g, "epoch-blocks")
	if c.IsSet("epoch-blocks") {
		g.EpochBlocks = c.Uint64("epoch-blocks")
	}
	return err
}
