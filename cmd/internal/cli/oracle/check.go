package oracle

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/crosscheck"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/unit"
)

func oracleCheckCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "check held settlements against a grid operator's file",
		ArgsUsage: "FILE",
		Description: `Reads any file that "tallyvault energy import" reads, and compares it with the settlements
that are still held. For each meter it reports the kWh settled and measured, the money at
stake and the deadline for a dispute. A settlement is compared only if the file has measured
values for all of its time: gaps and estimates never count as zero. It also reports energy
that oracles excluded although the file confirms it. In a market with a price series it
also compares values, and so finds energy that was reported at dearer times.

   tallyvault oracle check grid.csv --tz Europe/Berlin --key olga.key
   tallyvault oracle check grid.csv --tz Europe/Berlin \
      --meter DE0012=roof-1 --dispute --key olga.key

--dispute opens a not_owed dispute for each surplus beyond the tolerance, and claims the
confirmed energy with the reason excluded, after a review. With a series, energy that was not
measured is a false_reading, and only a surplus of value is not_owed. An oracle needs no bond.
Running it again, or as another oracle, opens nothing twice.

The exit status is 1 if a surplus is not disputed, if confirmed energy is not claimed, if a
meter of the file or its value was not compared, or if the file has unusable rows, gaps or
estimates. See runbooks/disputes.md.`,
		Flags: slices.Concat([]cli.Flag{
			shell.MarketFlag(),
			&cli.StringSliceFlag{Name: "meter", Usage: "`NAME[=ID]` of a meter in the file and its ID in the cluster, repeatable; '*' adds all others (default: all meters)"},
			&cli.StringFlag{Name: "tolerance", Value: "2%", Usage: "`PERCENT` of the measured energy, or of its value, by which a meter may be too high"},
			&cli.StringFlag{Name: "min-surplus", Value: "0.1kWh", Usage: "`ENERGY` by which a meter may be too high in any case"},
			&cli.StringSliceFlag{Name: "count-status", Usage: "further `STATUS` of values that were measured, repeatable"},
			&cli.BoolFlag{Name: "dispute", Usage: "dispute the surpluses, and claim the excluded energy that the file confirms", EnvVars: shell.Env("CHECK_DISPUTE")},
			shell.KeyFlag("the oracle"), shell.YesFlag(), signing.ValidForFlag(), shell.RowsFlag(), signing.WaitFinalFlag(), shell.JSONFlag(),
		}, importer.FormatFlags(), []cli.Flag{importer.SaveFormatFlag()}, shell.ClusterFlags()),
		Before: shell.NeedsAnd(checkTolerance, "key", "genesis"),
		Action: oracleCheck,
	}
}

func checkTolerance(c *cli.Context) error {
	_, err := checkRequest(c)
	return err
}

// checkRequest returns the request of the flags, without the file.
func checkRequest(c *cli.Context) (r crosscheck.Request, err error) {
	r = crosscheck.Request{Market: c.String("market"), CountedStatus: words.Each(c.StringSlice("count-status"), intervals.QualityWord)}
	percent, hasSign := strings.CutSuffix(strings.TrimSpace(c.String("tolerance")), "%")
	percent, rest := unit.Split(strings.TrimSpace(percent))
	isPercent := hasSign && rest == "" && unit.IsNumber(percent)
	if isPercent {
		r.TolerancePpm, err = strconv.ParseUint(unit.Shift(percent, 4), 10, 64)
	}
	if !isPercent || err != nil || r.TolerancePpm > 1_000_000 {
		return r, shell.Usage("--tolerance %q: pass a percentage up to 100 with its sign, such as 1.5%%; --min-surplus takes kWh", c.String("tolerance"))
	}
	number, typed := unit.Split(c.String("min-surplus"))
	size, isEnergy := unit.Power(typed, unit.KWh)
	if !isEnergy || !unit.IsNumber(number) {
		return r, shell.Usage("--min-surplus %q: pass energy with its unit, such as 0.5kWh", c.String("min-surplus"))
	}
	r.LeastKWh = unit.Shift(number, size)
	return r, nil
}

func oracleCheck(c *cli.Context) error {
	request, err := checkRequest(c)
	if err != nil {
		return err
	}
	file, err := importer.ReadIntervals(c, c.Args().First(), intervals.Limit{})
	if err != nil {
		return err
	}
	named, err := importer.SelectedMeters(file)
	if err != nil {
		return err
	}
	if err := importer.UseRegistered(c, named); err != nil {
		return err
	}
	request.Series = map[string]intervals.Series{}
	for _, n := range named {
		request.Series[n.ID] = n.Series
	}
	shell.PrintMessage(c, "%s", importer.Describe(file, named))
	report, err := readReport(c, request)
	if err != nil {
		return err
	}
	report.RowsRefused, report.EmptyValues = file.Summary.Skipped, file.Summary.Empty
	if !c.Bool("json") {
		if err := report.print(c); err != nil {
			return err
		}
	}
	if c.Bool("dispute") {
		err = disputeDifferences(c, report)
	}
	if c.Bool("json") {
		err = errors.Join(err, shell.PrintJSON(c, report))
	}
	if err != nil {
		return err
	}
	return report.status(c)
}

func readReport(c *cli.Context, request crosscheck.Request) (*checkReport, error) {
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return nil, err
	}
	defer done()
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return nil, err
	}
	found, err := crosscheck.Check(ctx, node, request)
	if err != nil {
		return nil, err
	}
	return newCheckReport(request, found, money), nil
}
