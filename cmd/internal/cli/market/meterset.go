package market

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// setTitles are the columns of a sheet for meter set. All but the first and the last are flags too.
var setTitles = []string{"meter", "market", "provider", "payer", "capacity", "interval", "decimals", "counts from", "start", "until", "highest", "unit"}

func meterSetCommand() *cli.Command {
	return &cli.Command{
		Name:      "set",
		ArgsUsage: "[METER...]",
		Usage:     "change meters, and register unknown ones",
		Description: `Name the meters, or list up to 10,000 in a CSV or xlsx file whose headers are the flag names.
The flags fill its empty cells. An omitted term stays unchanged, and meters that already have
these terms are skipped. A number is in the unit of the market, unless it has its own.

Capacity, interval, until and highest can always change. The other terms are fixed once the
meter has credited a reading, or with the baseline if "meter register" added it. Then
"tallyvault meter move" gives it a successor.

   tallyvault meter set --meter roof-1 --meter roof-2 --capacity 12kW --key ann.key --genesis genesis.json --post
   tallyvault meter set --meter roof-3 --provider sunny --payer city --capacity 5kW \
      --start REGISTER --counts-from DAY --key ann.key --genesis genesis.json --post
   tallyvault meter set --file meters.csv --key ann.key --genesis genesis.json --post

With --start, the first reading is paid from this register on. Without it, that reading is the
baseline. A meter with --start 0 --highest 1 --decimals 0 is paid once.` + signing.ThresholdHelp,
		Flags: meterListFlags(append(termFlags(),
			&cli.StringFlag{Name: "market", Usage: "`ID` of the market (default for a new meter: energy)"},
			startFlag(),
			&cli.StringFlag{Name: "highest", Usage: "highest register that is accepted, or none"},
			untilFlag(", or none"),
		)...),
		Before: shell.NeedsAnd(checkNamedMeters, "genesis"),
		Action: withoutTimeout(meterSet),
	}
}

func meterRetireCommand() *cli.Command {
	return &cli.Command{
		Name:      "retire",
		ArgsUsage: "[METER...]",
		Usage:     "retire meters",
		Description: `Readings that are measured after --until are refused. Earlier ones are still accepted and paid.
Units that wait for room below a ceiling need a reading, so they are never paid afterwards.

   tallyvault meter retire --meter roof-1 --key ann.key --genesis genesis.json --post
   tallyvault meter retire --file meters.csv --until 2036-12-31 --key ann.key --genesis genesis.json --post

The cluster refuses a time before the meter's last credited reading. If the meter still sends,
choose a time by which all admins have signed. To undo a retirement: meter set --until none.` + signing.ThresholdHelp,
		Flags:  meterListFlags(untilFlag(" (default: now)")),
		Before: shell.NeedsAnd(checkNamedMeters, "genesis"),
		Action: withoutTimeout(meterRetire),
	}
}

func meterListFlags(own ...cli.Flag) []cli.Flag {
	own = append([]cli.Flag{&cli.StringSliceFlag{Name: "meter", Usage: "`ID` of a meter, repeatable; the same as an argument"}, meterFileFlag(), importer.DecimalFlag()}, own...)
	return signing.ThresholdFlags(append(own, shell.RowsFlag(), &cli.StringFlag{Name: "tz", Value: "UTC", Usage: "time `ZONE` of days, such as Africa/Nairobi or +03:00"})...)
}

func untilFlag(more string) cli.Flag {
	return &cli.StringFlag{Name: "until", Usage: "last day or `TIME` of measuring, such as 2026-12-31 or 2026-12-31T18:00:00Z" + more}
}

func checkNamedMeters(c *cli.Context) error {
	if (c.IsSet("meter") || c.NArg() > 0) == c.IsSet("file") {
		return shell.Usage("name the meters, or pass --file, but not both")
	}
	return shell.RefuseEmpty(c, words.Each(slices.Concat(setTitles[1:], moveTitles[1:]), flagOf)...)
}

// flagOf returns the flag that fills the empty cells of a column.
func flagOf(title string) string {
	return strings.ReplaceAll(title, " ", "-")
}

// withoutTimeout is [shell.Connected] for work that goes on after a question. Each of its steps has the whole --timeout.
func withoutTimeout(work func(*cli.Context, *client.Client) error) cli.ActionFunc {
	return shell.Connected(func(_ context.Context, c *cli.Context, node *client.Client) error { return work(c, node) })
}

// namedMeters returns the meters of --meter or --file with these columns, and what the cluster knows of them. Flags fill empty cells.
// The file may also have the columns in others.
func namedMeters(c *cli.Context, node *client.Client, titles []string, others ...string) (l meterList, s meterState, err error) {
	zone, err := intervals.ParseZone(c.String("tz"))
	if err != nil {
		return l, s, shell.Usage("--tz: %v", err)
	}
	for _, id := range append(c.Args().Slice(), c.StringSlice("meter")...) {
		l.rows = append(l.rows, listedMeter{cells: map[string]string{"meter": id}})
	}
	if c.IsSet("file") {
		if l, err = readMeterFile(c, c.String("file"), meterColumns(1, "kWh", slices.Concat(titles, others)...)); err != nil {
			return l, s, err
		}
	}
	for _, r := range l.rows {
		for _, title := range titles[1:] {
			r.cells[title] = cmp.Or(r.cells[title], c.String(flagOf(title)))
		}
	}
	s, err = readMeterState(c, node, l, zone)
	return l, s, err
}

// metersToEnd is [namedMeters] for retire and move, which accept the list that registered the meters.
func metersToEnd(c *cli.Context, node *client.Client, titles ...string) (meterList, meterState, error) {
	l, s, err := namedMeters(c, node, titles, registeredTitles...)
	if err != nil {
		return l, s, err
	}
	if c.IsSet("until") {
		l.dated = nil
	}
	return l, s, s.checkEnding(l)
}

func meterSet(c *cli.Context, node *client.Client) error {
	l, s, err := namedMeters(c, node, setTitles)
	if err != nil {
		return err
	}
	rows, err := s.changes(c, node, l, "energy")
	if err != nil {
		return err
	}
	return l.sendChanges(c, rows)
}

func meterRetire(c *cli.Context, node *client.Client) error {
	l, s, err := metersToEnd(c, node, "meter", "until")
	if err != nil {
		return err
	}
	err = l.each(func(r listedMeter) error {
		m, err := s.meter(r)
		if strings.EqualFold(r.cells["until"], none) {
			return fmt.Errorf("a retirement needs a time; to undo one: tallyvault meter set --meter %s --until none --post", phrase.Quote(m.Meter))
		}
		if r.cells["until"] == "" {
			r.cells["until"] = time.UnixMilli(endOf(m, s.calendar.Now)).UTC().Format(time.RFC3339Nano)
		}
		return err
	})
	if err != nil {
		return err
	}
	rows, err := s.changes(c, node, l, "")
	if err != nil {
		return err
	}
	return l.sendChanges(c, rows)
}

// MeterCommands reads a sheet as meter set does, and returns the commands without their headers. market is that of new
// meters for which the sheet names none, and zone that of its days. The parties need not be registered yet.
func MeterCommands(c *cli.Context, node *client.Client, path, market string, zone *time.Location) ([]*fsm.SetMeters, error) {
	l, err := readMeterFile(c, path, meterColumns(1, "kWh", setTitles...))
	if err != nil {
		return nil, err
	}
	s, err := readMeterState(c, node, l, zone)
	if err != nil {
		return nil, err
	}
	rows, err := s.changes(c, node, l, market)
	return splitChanges(rows, shell.MostRows(c, fsm.MaxMetersPerCommand)), err
}

// changes returns the rows that give the meters their listed terms, without those that are posted. market is that of new meters.
func (s meterState) changes(c *cli.Context, node *client.Client, l meterList, market string) ([]fsm.MeterChange, error) {
	rows, unreadStarts, err := s.differences(l, market)
	if err != nil {
		return nil, err
	}
	if unreadStarts > 0 {
		shell.PrintMessage(c, "not read: the start of %s, which is fixed since a reading counts\n", phrase.Count(unreadStarts, "meter"))
	}
	rows = leaveOut(c, rows, " with these terms already", func(ch fsm.MeterChange) bool { return ch == fsm.MeterChange{Meter: ch.Meter} })
	for i, ch := range rows { // Signers can read a quantity only with its market and decimals.
		if m, known := s.meters[ch.Meter]; known && cmp.Or(ch.Capacity, ch.Start, review.Unless(ch.Highest, 0)) != nil {
			rows[i].Market, rows[i].Decimals = cmp.Or(ch.Market, &m.Market), cmp.Or(ch.Decimals, &m.Decimals)
		}
	}
	waiting := postedChanges(c, node)
	rows = leaveOut(c, rows, ", "+postedAlready, func(ch fsm.MeterChange) bool {
		ch.CountsFrom = cmp.Or(ch.CountsFrom, waiting[ch.Meter].CountsFrom) // the usual one comes from the clock
		return reflect.DeepEqual(ch, waiting[ch.Meter])
	})
	from, err := usualCountsFrom(c)
	for i, ch := range rows {
		if _, known := s.meters[ch.Meter]; !known && ch.Start == nil && ch.CountsFrom == nil && from != 0 {
			rows[i].CountsFrom = &from
		}
	}
	return rows, err
}

// splitChanges never divides the two rows that move a meter.
func splitChanges(rows []fsm.MeterChange, most int) (list []*fsm.SetMeters) {
	for _, part := range splitMeters("set_meters", rows, max(2, most-most%2), func(part []fsm.MeterChange) any { return &fsm.SetMeters{Meters: part} }) {
		list = append(list, &fsm.SetMeters{Meters: part})
	}
	return list
}

// sendChanges signs and sends changes of the meters in the list.
func (l meterList) sendChanges(c *cli.Context, rows []fsm.MeterChange) error {
	parts := splitChanges(rows, shell.MostRows(c, fsm.MaxMetersPerCommand))
	if len(parts) == 0 {
		shell.PrintMessage(c, "Nothing to sign.\n")
		return nil
	}
	return l.send(c, "set_meters", len(parts), func(i int, h fsm.ThresholdHeader) any {
		return &fsm.SetMeters{ThresholdHeader: h, Meters: parts[i].Meters}
	}, func(i, row int) string { return parts[i].Meters[row].Meter })
}
