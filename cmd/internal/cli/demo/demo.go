// Package demo has the commands that start a committee of their own: dev, demo and bench.
package demo

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/demo"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/format"
)

// Command runs a cluster of three nodes in this process.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "demo",
		Usage: "run a complete cluster on this machine for a few seconds",
		Description: `Starts three nodes on free loopback ports, registers providers, payers and meters, and
submits readings. Oracle agents vote on them, and the cluster settles them. The demo also
tries several attacks, and finally verifies every receipt offline. It needs no
configuration and no network. To try your own commands, use "tallyvault dev".

All four markets take part. The readings of energy come from simulated households and PV
plants, or from a file of interval values in any format of energy import. Storage volumes,
machines and places for advertisements are always simulated. So is a fifth market, solar,
whose oracles attest day-ahead prices.

   tallyvault demo
   tallyvault demo --for 60s --households 50 --pv 20 --seed 7
   tallyvault demo --input meters.csv --tz Australia/Sydney
   tallyvault demo --input wide.csv --start 2022-01-01T00:00:00Z \
      --interval 1h
   tallyvault demo --input NEM12#site.zip --format nem12
   tallyvault demo --input usage.xml --format greenbutton

--stay keeps the cluster running under a light load until you press Ctrl-C, at most for 12
hours. The demo prints the addresses of the nodes' metrics, and the file targets.json in --dir
lists them for Prometheus (file_sd_configs). In a clone of the project, "make observe" starts
both:

   tallyvault demo --stay --dir trial

With --days, the cluster starts with a history: readings, statements, payments, disputes
and changed rules of that many days. Sixty days take about fifteen seconds. Then open the
web UI with the command that the demo prints:

   tallyvault demo --stay --days 60 --dir trial

--fund plays the first month of a fund instead, with the commands that its people would type: three
companies, a sample, a contest, a ceiling that is reached, and a verified proof.

   tallyvault demo --fund

The times in a file are shifted so that its newest reading is now.`,
		Flags: append([]cli.Flag{
			&cli.DurationFlag{Name: "for", Value: 20 * time.Second, Usage: "how long providers submit readings; a slow machine needs longer"},
			&cli.BoolFlag{Name: "stay", Usage: "keep the cluster running until you press Ctrl-C, without a result"},
			&cli.BoolFlag{Name: "fund", Usage: "play the first month of a fund that pays for metered results"},
			&cli.IntFlag{Name: "days", Usage: "with --stay: start with a history of `DAYS` days, 7 to 365"},
			&cli.StringFlag{Name: "dir", Usage: "directory `DIR` for all files, empty or new (default: a new temporary one)"},
			&cli.BoolFlag{Name: "json", Usage: "print the results as JSON"},
			&cli.IntFlag{Name: "households", Value: 24, Usage: "number of simulated households"},
			&cli.IntFlag{Name: "pv", Value: 8, Usage: "number of simulated PV plants"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "seed of the simulation"},
			&cli.StringFlag{Name: "input", Usage: "`FILE` of interval values, instead of simulated households and PV plants"},
			&cli.IntFlag{Name: "meters", Value: 64, Usage: "maximum number of meters to use from the file"},
			mapping.YesFlag(),
		}, importer.FormatFlags()...),
		Before: shell.OwnChecks,
		Action: runDemo,
	}
}

func runDemo(c *cli.Context) error {
	if c.NArg() > 0 {
		return shell.Usage("demo takes no arguments, found %q", c.Args().First())
	}
	if c.Bool("fund") {
		return runFund(c)
	}
	screen := demo.NewScreen(c.App.ErrWriter)
	defer screen.Clear()
	config := demo.Config{
		For: c.Duration("for"), Households: c.Int("households"), PV: c.Int("pv"), Seed: c.Uint64("seed"),
		Version: format.Build(), Verify: demo.VerifyInChild,
		Progress: screen,
	}
	if c.Bool("stay") {
		if c.IsSet("for") || c.Bool("json") {
			return shell.Usage("--stay runs until you press Ctrl-C and has no result: omit --for and --json")
		}
		config.Stay, config.For, config.Days = true, demo.MaxFor, c.Int("days")
	} else if c.IsSet("days") {
		return shell.Usage("--days needs --stay")
	}
	if path := c.String("input"); path != "" {
		file, err := importer.ReadIntervals(c, path, intervals.Limit{Meters: c.Int("meters")})
		if err != nil {
			return err
		}
		config.Input = &file
	}
	var err error
	if config.Dir, err = demoDir(c); err != nil {
		return err
	}
	summary, err := demo.Run(c.Context, config)
	if err != nil {
		return fmt.Errorf("demo in %s: %w", config.Dir, err)
	}
	if config.Stay {
		return nil
	}
	summary.WriteText(screen)
	if c.Bool("json") {
		out, err := json.Marshal(summary)
		if err != nil {
			return err
		}
		fmt.Fprintln(c.App.Writer, string(out)) //nolint:errcheck // standard output
	}
	if !summary.Clean() {
		return fmt.Errorf("demo in %s: some checks failed, see above", config.Dir)
	}
	return nil
}

// demoDir returns the directory in --dir, or a new one.
func demoDir(c *cli.Context) (string, error) {
	if dir := c.String("dir"); dir != "" {
		return dir, nil
	}
	return os.MkdirTemp("", "tallyvault-demo-")
}

func runFund(c *cli.Context) error {
	for _, flag := range c.LocalFlagNames() {
		if !slices.Contains([]string{"fund", "stay", "dir"}, flag) {
			return shell.Usage("--fund takes only --dir and --stay: omit --%s", flag)
		}
	}
	dir, err := demoDir(c)
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	if err == nil {
		err = demo.Fund(c.Context, dir, demo.NewScreen(c.App.ErrWriter), c.Bool("stay"))
	}
	if err != nil {
		return fmt.Errorf("demo in %s: %w", dir, err)
	}
	return nil
}
