package market

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client"
)

func MeterCommand() *cli.Command {
	return &cli.Command{
		Name:  "meter",
		Usage: "register, change, move, retire and exchange meters",
		Subcommands: []*cli.Command{
			meterRegisterCommand(), meterListCommand(), meterShowCommand(), meterSetCommand(), meterMoveCommand(), meterRetireCommand(), meterExchangeCommand(),
		},
	}
}

func meterRegisterCommand() *cli.Command {
	return &cli.Command{
		Name:  "register",
		Usage: "register meters",
		Description: `Describe one meter with flags, or up to 10,000 in a CSV or xlsx file. The capacity is the most
that the meter can count in an hour: a number in the unit of the market, or with its own, such as
6kW. The interval is the time between readings. With 3 decimals, the register counts steps of
0.001. The markets energy, storage, compute and ad have a default interval and default decimals.
In a market of MWh you must pass the decimals: 6 for a meter that counts Wh.

   tallyvault meter register --meter m-1 --provider pv-1 --payer grid \
      --capacity 6.0 --interval 15m --decimals 3 --key ann.key --genesis genesis.json --post
   tallyvault meter register --file meters.csv --key ann.key --genesis genesis.json --post

   meters.csv:
      meter,provider,payer,capacity,interval,decimals
      m-1,pv-1,grid,6.0,15m,3

A long list becomes several commands, which share one batch ID and one confirmation. Meters that
are registered or posted with the same terms are skipped, so you can submit a list again.

Units are paid from the registration on. To pay for an earlier backlog, pass the time of the
first reading with --counts-from.

The first reading that oracles accept is the baseline, and earlier units are never paid. With
--start, or a column start, units are paid from that register on. It is the register at
--counts-from, which then defaults to now in trials too. A start requires a reachable node and
protocol version 2.` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(append([]cli.Flag{
			shell.MarketFlag(), meterFileFlag(), &cli.StringFlag{Name: "meter", Usage: "`ID` of the meter"},
			shell.RowsFlag(), importer.DecimalFlag(), startFlag(),
		}, termFlags()...)...),
		Before: shell.NeedsAnd(checkMeterFlags),
		Action: meterRegister,
	}
}

func meterFileFlag() cli.Flag {
	return &cli.StringFlag{Name: "file", Usage: "CSV or xlsx `FILE` of meters"}
}

// termFlags describe a new meter.
func termFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "provider", Usage: "`NAME` of the provider, who submits the readings and is paid"},
		&cli.StringFlag{Name: "payer", Usage: "`NAME` of the payer"},
		&cli.StringFlag{Name: "capacity", Usage: "maximum that the meter can count in an hour, in the unit of the market or such as 5kW"},
		&cli.StringFlag{Name: "interval", Usage: "time between readings, such as 15m (default: the usual one in energy, storage, compute and ad; other markets have none)"},
		&cli.StringFlag{Name: "decimals", Usage: "decimals of the register (default: the usual ones of the market, if it has any)"},
		&cli.StringFlag{Name: "counts-from", Usage: "`TIME` from which the meter's units are paid: 2026-11-23 in UTC, 2026-11-23T10:00:00+03:00, or \"10d ago\" (default: now; in trials without --start, a year ago)"},
	}
}

func checkMeterFlags(c *cli.Context) error {
	if err := shell.RefuseEmpty(c, "start"); err != nil {
		return err
	}
	switch {
	case c.IsSet("file") && c.IsSet("start"):
		return shell.Usage("--start is the register of one meter: with --file, add a column start")
	case c.IsSet("file"):
		return nil
	case usualInterval(c.String("market")) == "":
		return shell.RequireFlags(c, "meter", "provider", "payer", "capacity", "interval")
	}
	return shell.RequireFlags(c, "meter", "provider", "payer", "capacity")
}

func meterRegister(c *cli.Context) error {
	market := c.String("market")
	from, err := countsFrom(c)
	if err != nil {
		return err
	}
	counted, err := importer.UnitOf(c, market)
	if err != nil {
		return err
	}
	list, err := metersToRegister(c, market, counted)
	if err != nil {
		return err
	}
	rows, err := list.registrations(market, counted, from)
	if err != nil {
		if list.path == "" {
			err = shell.Usage("%v", err)
		}
		return err
	}
	if list.hasStart() {
		return withoutTimeout(func(c *cli.Context, node *client.Client) error {
			return list.registerWithStart(c, node, from)
		})(c)
	}
	return list.register(c, rows, from)
}

// register signs and sends the rows of meters without a start. from is the time of the flags.
func (l meterList) register(c *cli.Context, rows []fsm.MeterRow, from int64) error {
	mode := signing.ModeOf(c)
	sendsFile := l.path != "" && mode.Addressed()
	if sendsFile || mode.MayRepeat() {
		switch rest, waiting := withoutKnown(c, rows, from); {
		case len(rest) > 0:
			rows = rest
		case mode.MayRepeat():
			return reportKnown(c, rows, waiting)
		case mode.Submit && !c.Bool("json"): // A program gets the cluster's refusal.
			return l.named(errors.New("it has no new meter"))
		}
	}
	parts := splitRegistrations(c, rows)
	return l.send(c, "register_meters", len(parts), func(i int, h fsm.ThresholdHeader) any {
		return &fsm.RegisterMeters{ThresholdHeader: h, Market: c.String("market"), Meters: parts[i]}
	}, func(i, row int) string { return parts[i][row].Meter })
}

func splitRegistrations(c *cli.Context, rows []fsm.MeterRow) [][]fsm.MeterRow {
	body := func(part []fsm.MeterRow) any { return &fsm.RegisterMeters{Meters: part} }
	return splitMeters("register_meters", rows, shell.MostRows(c, fsm.MaxMetersPerCommand), body)
}

func registerColumns(counted string) []table.Column {
	return meterColumns(len(importer.MeterColumns), counted, slices.Concat(importer.MeterColumns, []string{"market", "counts from", "start", "unit"})...)
}

// metersToRegister returns the meters of the file, or the one of the flags.
func metersToRegister(c *cli.Context, market, counted string) (l meterList, err error) {
	cells := map[string]string{"start": c.String("start")}
	for _, name := range importer.MeterColumns {
		if cells[name] = c.String(name); c.IsSet(name) && c.IsSet("file") {
			shell.PrintMessage(c, "not read: --%s, because the file has its own\n", name)
		}
	}
	if c.IsSet("file") {
		return readMeterFile(c, c.String("file"), registerColumns(counted))
	}
	if cells["interval"] = cmp.Or(cells["interval"], usualInterval(market)); cells["decimals"] == "" {
		if cells["decimals"], err = usualDecimals(market, counted, "3"); err != nil {
			return l, shell.Usage("--decimals: %v", err)
		}
	}
	return meterList{rows: []listedMeter{{cells: cells}}}, nil
}

// registrations reads meters of one market. Their units count from a time, unless they have their own.
func (l meterList) registrations(market, counted string, from int64) (rows []fsm.MeterRow, err error) {
	calendar := l.calendar(entered.Calendar{Now: time.Now()})
	err = l.each(func(r listedMeter) error {
		r.markNew()
		if err := r.require(importer.MeterColumns...); err != nil {
			return err
		}
		if other := r.cells["market"]; other != "" && other != market {
			return fmt.Errorf("the market is %.64q, but --market is %s: a file has the meters of one market", other, market)
		}
		ch, err := parseTerms(r, counted, calendar)
		if err == nil {
			rows = append(rows, fsm.MeterRow{
				Meter: ch.Meter, Provider: *ch.Provider, Payer: *ch.Payer, Capacity: *ch.Capacity, IntervalMs: *ch.IntervalMs, Decimals: *ch.Decimals,
				CountsFrom: *cmp.Or(ch.CountsFrom, &from),
			})
		}
		return err
	})
	return rows, err
}

// calendar returns a calendar that has seen all dates of the list.
func (l meterList) calendar(c entered.Calendar) *entered.Calendar {
	for _, r := range l.rows {
		c.Observe(r.cells["counts from"])
		c.Observe(r.cells["until"])
	}
	return &c
}

func (r listedMeter) require(titles ...string) error {
	if at := slices.IndexFunc(titles, func(title string) bool { return r.cells[title] == "" }); at >= 0 {
		return errors.New("the " + titles[at] + " is missing")
	}
	return nil
}

// trialArchive is how old the readings may be that people import into a trial.
const trialArchive = 366 * 24 * time.Hour

// countsFrom returns the time from which the meters' units count, in unix ms, or 0 for the time of the registration.
func countsFrom(c *cli.Context) (int64, error) {
	if !c.IsSet("counts-from") {
		return usualCountsFrom(c)
	}
	return timeInUTC(c, "counts-from", time.Now())
}

// timeInUTC is like [timeIn], and also reads a day or a time without a zone. The default is now.
func timeInUTC(c *cli.Context, flag string, now time.Time) (int64, error) {
	at, err := timeIn(c, flag, now, now.UnixMilli())
	if err != nil { // Released scripts rely on the forms of timeIn.
		if at, err = (&entered.Calendar{Now: now}).Begin(c.String(flag)); err != nil {
			return 0, shell.Usage("--%s %q: %v", flag, c.String(flag), err)
		}
	}
	return at, nil
}

// usualCountsFrom is countsFrom without the flag. Clusters for trials accept archives.
func usualCountsFrom(c *cli.Context) (int64, error) {
	g, err := shell.ReadGenesis(c)
	if err != nil || g.Profile != genesis.ProfileTrial && g.Profile != genesis.ProfileDemo {
		return 0, err
	}
	return time.Now().Add(-trialArchive).UnixMilli(), nil
}
