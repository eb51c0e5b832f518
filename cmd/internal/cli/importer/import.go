// Package importer has the verbs that read files of meter data and submit their readings. Other verbs read
// their sheets with [ReadList].
package importer

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func Command(market string) *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "submit the interval values in a file as meter readings",
		ArgsUsage: "FILE",
		Description: fmt.Sprintf(`Reads half-hourly, quarter-hourly or other interval values and sends one reading for the
end of each interval. It reads csv, xlsx, nem12 (AEMO's NEM12 and NEM13), greenbutton (ESPI)
and dsmr (P1 telegrams), also packed with zip, gzip or tar; the content shows the format.
Exports of portals are read as downloaded. Import prints how it understood the file, and the
energy of one day: compare it with the portal. On a terminal you confirm a new layout once,
and later files with its headers are read in the same way. Without a terminal a new layout
gets a note, and a question stops the import and lists the flags that answer it;
--save-format confirms it for --require-mapping.

Register values continue from the meter's newest one in the cluster. You can therefore import
the same or an overlapping file again, also after a crash or from another machine: nothing is
counted twice. If a meter has too many open readings, import waits until some are closed.
Earlier intervals are compared with the cluster. If it lacks their energy, as when files
arrive out of order, --add-missing adds that to the next readings. In a market with a price
series it adds nothing, and import stops where the prices end; run it again for the rest.

The name in the file determines the ID of the meter: 10006414 becomes m-10006414, and
channel E1 of N1 in a NEM12 file becomes n1-e1. --meter sets another ID. Energy drawn from
the grid and energy fed into it are two meters. --dry-run shows meters, sums and gaps and
sends nothing; with --genesis it also shows which readings the cluster already has.

   tallyvault %[1]s import meters.csv --tz Australia/Sydney --dry-run
   tallyvault %[1]s import NEM12#site.zip --dry-run
   tallyvault %[1]s import usage.csv --tz Europe/Berlin --dates day-first \
      --save-format city --dry-run
   tallyvault %[1]s import meters.csv --tz Australia/Sydney \
      --meter 10006414=roof-7 --key sunny.key --genesis genesis.json

Import reports rows that it cannot use and continues; --strict stops at the first one.
The exit status is 0 if the cluster has all readings, 1 if rows were not used, readings
refused or not sent, or energy is missing or skipped, and 3 if outcomes are unknown.
You can always run the command again.`, market),
		Flags: append(append(append([]cli.Flag{
			&cli.StringFlag{Name: "market", Value: market, Hidden: true, Usage: "`ID` of the market", EnvVars: shell.Env("READING_MARKET")},
		}, FormatFlags()...),
			&cli.StringSliceFlag{Name: "meter", Usage: "`NAME[=ID]` of a meter in the file and its ID in the cluster, repeatable; '*' adds all others (default: all meters)"},
			SaveFormatFlag(), mapping.YesFlag(),
			&cli.BoolFlag{Name: "strict", Usage: "stop at the first row that cannot be used"},
			&cli.BoolFlag{Name: "skip-rejected", Usage: "continue after rejected readings whose energy the file lacks, or with a price series after a missing file; that energy is not paid"},
			&cli.BoolFlag{Name: "accept-gaps", Usage: "with a price series: send readings that are over 90 minutes apart, although they get the lowest price of their time"},
			&cli.BoolFlag{Name: "add-missing", Usage: "add energy that the cluster lacks before the newest reading to the next readings, within the meter's capacity"},
			&cli.BoolFlag{Name: "dry-run", Usage: "show what would be sent, and send nothing"},
			&cli.StringFlag{Name: "meters-out", Usage: "with --dry-run: write a CSV or xlsx `FILE` for meter register --file, with --provider and --payer"},
			&cli.StringFlag{Name: "provider", Usage: "with --meters-out: `NAME` of the provider, who submits the readings and is paid"},
			&cli.StringFlag{Name: "payer", Usage: "with --meters-out: `NAME` of the payer"},
			&cli.BoolFlag{Name: "rebase-time", Usage: "move all times by whole days to just before the cluster was bootstrapped (profiles demo and trial only)"},
			&cli.StringFlag{Name: "rebase-until", Usage: "with --rebase-time: `TIME` that moves to the day of the bootstrap, for files that overlap (default: the last time in the file)"},
			&cli.StringFlag{Name: "clock-sync", Value: "unstated", Usage: "source of the meters' time"},
			&cli.StringFlag{Name: "meter-status", Value: "unstated", Usage: "status of the meters, if the file has none"},
			&cli.DurationFlag{Name: "room", Value: 10 * time.Minute, Usage: "how long to wait when a meter has too many open readings"},
			shell.KeyFlag("the provider"), shell.RowsFlag(), shell.JSONFlag(), signing.WaitFinalFlag(),
		), shell.ClusterFlags()...),
		Before: shell.NeedsAnd(checkImportFlags),
		Action: importFile,
	}
}

func importFile(c *cli.Context) error {
	file, err := ReadIntervals(c, c.Args().First(), intervals.Limit{})
	if err != nil {
		return err
	}
	named, err := SelectedMeters(file)
	if err != nil {
		return err
	}
	if left := len(file.Series) - len(named); left > 0 {
		shell.PrintMessage(c, "note: %s of the file skipped, because --meter or the format names only others; --meter '*' adds them\n", phrase.Count(uint64(left), "meter"))
	}
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	if err := rebase(c, g, &file); err != nil {
		return err
	}
	if g != nil {
		if err := UseRegistered(c, named); err != nil {
			return err
		}
	}
	if c.IsSet("meters-out") {
		if err := writeMeters(c, named, file); err != nil {
			return err
		}
	}
	if g == nil {
		return showPlan(c, newImported(file, named))
	}
	_, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	ctx := c.Context // The whole command has no time limit: --timeout applies to each request.
	d, err := planImport(ctx, c, node, file, named)
	if err != nil {
		return err
	}
	if err := d.compare(ctx, c, node); err != nil {
		return err
	}
	for _, m := range d.Meters {
		if !c.Bool("dry-run") { // its output lists them
			m.Warnings = append(d.gapWarnings(m), m.Warnings...)
		}
		for _, text := range m.Warnings {
			shell.WarnOfInput(c, "%s", text)
		}
	}
	if c.Bool("dry-run") {
		return showPlan(c, d.imported)
	}
	return d.send(ctx, c, node, g)
}

func checkImportFlags(c *cli.Context) error {
	if !c.Bool("dry-run") {
		if err := shell.RequireFlags(c, "key", "genesis"); err != nil {
			return err
		}
	}
	if c.IsSet("meters-out") {
		if !c.Bool("dry-run") {
			return shell.Usage("--meters-out is for --dry-run")
		}
		if err := shell.RequireFlags(c, "provider", "payer"); err != nil {
			return err
		}
	}
	for _, name := range []string{"clock-sync", "meter-status"} {
		if intervals.QualityWord(c.String(name)) != c.String(name) {
			return shell.Usage("--%s %q: want up to 32 lower-case letters, digits, - _ and ., a letter first", name, c.String(name))
		}
	}
	return nil
}

// rebase moves the times of a historical file to a range that a test cluster accepts. The
// distance depends only on the genesis and the file, so that every import of the file moves it
// by the same number of days.
func rebase(c *cli.Context, g *genesis.Signed, file *intervals.File) error {
	if !c.Bool("rebase-time") {
		if c.IsSet("rebase-until") {
			return shell.Usage("--rebase-until needs --rebase-time")
		}
		return nil
	}
	if g == nil {
		return shell.Usage("--rebase-time needs --genesis: times move to when that cluster was bootstrapped")
	}
	if g.Profile != genesis.ProfileDemo && g.Profile != genesis.ProfileTrial {
		return shell.WithAdvice(fmt.Errorf("--rebase-time works with the profiles demo and trial; this cluster has the profile %s", g.Profile),
			"Real readings keep the times at which they were measured.")
	}
	until := file.Summary.To
	if text := c.String("rebase-until"); text != "" {
		at, err := intervals.ParseTime(text, time.UTC)
		if err != nil {
			return shell.Usage("--rebase-until: %v", err)
		}
		until = at.UnixMilli()
	}
	const day = 24 * 60 * 60 * 1000
	by := (g.CreatedAt - until) / day * day
	if by < 0 && (g.CreatedAt-until)%day != 0 {
		by -= day
	}
	file.ShiftTime(by)
	shell.PrintMessage(c, "Times are moved by %d days: the file now ends at %s.\n", by/day, words.Time(file.Summary.To))
	return nil
}
