package market

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func MeterCommand() *cli.Command {
	return &cli.Command{
		Name:        "meter",
		Usage:       "register and list meters, and exchange their devices",
		Subcommands: []*cli.Command{meterRegisterCommand(), meterListCommand(), meterExchangeCommand()},
	}
}

func meterRegisterCommand() *cli.Command {
	return &cli.Command{
		Name:  "register",
		Usage: "create the command that registers meters",
		Description: `Describe one meter with flags, or up to 10,000 in a CSV or xlsx file. The capacity is the most
that the meter can count in an hour, in the unit of the market. The interval is the time
between readings. With 3 decimals, the register counts steps of 0.001. The markets energy,
storage, compute and ad have a usual interval and usual decimals, which a flag replaces.

   tallyvault meter register --meter m-1 --provider pv-1 --payer grid \
      --capacity 6.0 --interval 15m --decimals 3 --key ann.key --genesis genesis.json --post
   tallyvault meter register --file meters.csv --key ann.key --genesis genesis.json --post

   meters.csv:
      meter,provider,payer,capacity,interval,decimals
      m-1,pv-1,grid,6.0,15m,3

A long list becomes several commands, which take one question and have one id for all. Meters
that are registered or posted with the same terms are left out, so you can give a list again.

Units are paid from the registration on. To pay for a backlog from before, name the time of
the first reading with --counts-from.` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			shell.MarketFlag(),
			&cli.StringFlag{Name: "file", Usage: "CSV or xlsx `FILE` of meters"},
			&cli.StringFlag{Name: "meter", Usage: "`ID` of the meter"},
			&cli.StringFlag{Name: "provider", Usage: "`NAME` of the provider, who submits the readings and is paid"},
			&cli.StringFlag{Name: "payer", Usage: "`NAME` of the payer"},
			&cli.StringFlag{Name: "capacity", Usage: "most that the meter can count in an hour, in the unit of the market"},
			&cli.StringFlag{Name: "interval", Usage: "time between readings, such as 15m (default: the usual one)"},
			&cli.StringFlag{Name: "decimals", Usage: "decimals of the register (default: the usual ones, or 3)"},
			&cli.StringFlag{Name: "counts-from", Usage: "from when on the meter's units are paid: 2026-11-23T10:00:00Z, or \"10d ago\" (default: now; in trials, a year ago)"},
		),
		Before: shell.NeedsAnd(checkMeterFlags),
		Action: meterRegister,
	}
}

func meterRegister(c *cli.Context) error {
	from, err := countsFrom(c)
	if err != nil {
		return err
	}
	if c.IsSet("file") {
		return registerFile(c, from)
	}
	row, err := singleMeter(c)
	row.CountsFrom = from
	return signing.RunThreshold(c, "register_meters", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RegisterMeters{ThresholdHeader: h, Market: c.String("market"), Meters: []fsm.MeterRow{row}}, err
	})
}

// trialArchive is how old the readings may be that people import into a trial.
const trialArchive = 366 * 24 * time.Hour

// countsFrom returns the time from which the meters' units count, in unix ms, or 0 for the
// time of the registration. Clusters for trials accept archives.
func countsFrom(c *cli.Context) (int64, error) {
	now := time.Now()
	if c.IsSet("counts-from") {
		at, err := pastTime("counts-from", c.String("counts-from"), now)
		if err != nil {
			return 0, err
		}
		return at.UnixMilli(), nil
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return 0, err
	}
	if g.Profile == genesis.ProfileTrial || g.Profile == genesis.ProfileDemo {
		return now.Add(-trialArchive).UnixMilli(), nil
	}
	return 0, nil
}

func checkMeterFlags(c *cli.Context) error {
	if c.IsSet("file") {
		return nil
	}
	_, err := singleMeter(c)
	return err
}

// singleMeter returns the meter that the flags describe. Its market's preset has the usual
// interval and decimals.
func singleMeter(c *cli.Context) (fsm.MeterRow, error) {
	usual := map[string]string{"decimals": "3"}
	if preset, ok := genesis.PresetMarket(c.String("market")); ok {
		usual["decimals"] = strconv.Itoa(int(preset.Decimals))
		usual["interval"] = (time.Duration(preset.IntervalMs) * time.Millisecond).String()
	}
	var fields, required []string
	for _, name := range importer.MeterColumns {
		fields = append(fields, cmp.Or(c.String(name), usual[name]))
		if usual[name] == "" {
			required = append(required, name)
		}
	}
	if err := shell.RequireFlags(c, required...); err != nil {
		return fsm.MeterRow{}, err
	}
	row, err := meterRow(fields)
	if err != nil {
		return row, shell.Usage("%v", err)
	}
	return row, nil
}

// meterRow parses the fields of one meter, in the order of importer.MeterColumns.
func meterRow(fields []string) (row fsm.MeterRow, err error) {
	decimals, err := strconv.ParseUint(fields[5], 10, 8)
	if err != nil || decimals > 9 {
		return row, fmt.Errorf("decimals %q: want 0 to 9", fields[5])
	}
	interval, err := words.ParseDuration(fields[4])
	if err != nil || interval < time.Millisecond {
		return row, fmt.Errorf("interval %q: want a duration such as 15m or 1h", fields[4])
	}
	capacity, err := words.ParseRegister(fields[3], uint8(decimals))
	if err != nil {
		return row, fmt.Errorf("capacity %s", strings.TrimPrefix(err.Error(), "register "))
	}
	return fsm.MeterRow{
		Meter: fields[0], Provider: fields[1], Payer: fields[2],
		Capacity: capacity, IntervalMs: interval.Milliseconds(), Decimals: uint8(decimals),
	}, nil
}
