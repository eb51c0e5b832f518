package oracle

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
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
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func oracleCheckCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "check held settlements against a grid operator's file",
		ArgsUsage: "FILE",
		Description: `Reads any file that "tallyvault energy import" reads, and compares it with the settlements
that are still held. For each meter it reports the kWh settled and measured, the money at
stake and the deadline for a dispute. A settlement is compared only if the file has measured
values for all of its time: gaps and estimates never count as zero.

   tallyvault oracle check grid.csv --tz Europe/Berlin --key olga.key
   tallyvault oracle check grid.csv --tz Europe/Berlin \
      --meter DE0012=roof-1 --dispute --key olga.key

--dispute opens a not_owed dispute for each surplus beyond the tolerance, after a review.
Running it again, or as another oracle, opens nothing twice.

The exit status is 1 if a surplus is not disputed, if a meter of the file was not compared,
or if the file has unusable rows, gaps or estimates. See runbooks/disputes.md.`,
		Flags: slices.Concat([]cli.Flag{
			shell.MarketFlag(),
			&cli.StringSliceFlag{Name: "meter", Usage: "`NAME[=ID]` of a meter in the file and its ID in the cluster, repeatable; '*' adds all others (default: all meters)"},
			&cli.StringFlag{Name: "tolerance", Value: "2%", Usage: "`PERCENT` of the measured energy by which a meter may be too high"},
			&cli.StringFlag{Name: "min-surplus", Value: "0.1kWh", Usage: "`ENERGY` by which a meter may be too high in any case"},
			&cli.StringSliceFlag{Name: "count-status", Usage: "further `STATUS` of values that were measured, repeatable"},
			&cli.BoolFlag{Name: "dispute", Usage: "dispute the surpluses", EnvVars: shell.Env("CHECK_DISPUTE")},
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
		err = disputeSurpluses(c, report)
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

// checkDisputable refuses disputes that would rest on a doubtful file, or give away the signer's money.
func (r *checkReport) checkDisputable() error {
	if r.RowsRefused > 0 { // of two values for one time, the reader keeps the first
		return shell.WithAdvice(errors.New("nothing is disputed, because the file has unusable rows"), "Correct or delete them, and run the check again.")
	}
	for _, m := range r.Meters {
		if len(m.Surpluses) > 0 && m.terms.Provider == r.reader {
			return shell.WithAdvice(fmt.Errorf("meter %s is your own, so a dispute would refund its surplus immediately", m.Meter),
				"Pass an oracle's key. To refund a settlement yourself, use tallyvault dispute open.")
		}
	}
	return nil
}

// disputeSurpluses disputes the surpluses for which the signer has room, the largest first, and marks them in the report.
func disputeSurpluses(c *cli.Context, report *checkReport) error {
	list := report.surpluses()
	if err := report.checkDisputable(); len(list) > 0 && err != nil {
		return err
	}
	if room := max(0, oracle.MaxOpenDisputes-report.openByReader); len(list) > room {
		shell.PrintMessage(c, "warning: you can have %d open disputes, so the %d smallest are omitted. Run the check again when the admins have decided some, or as another oracle.\n",
			oracle.MaxOpenDisputes, len(list)-room)
		slices.SortStableFunc(list, func(a, b *checkedSurplus) int { return b.gross.Cmp(a.gross) })
		list = list[:room]
	}
	slices.SortFunc(list, func(a, b *checkedSurplus) int { return cmp.Compare(a.Settlement, b.Settlement) })
	parts := slices.Collect(slices.Chunk(list, shell.MostRows(c, fsm.MaxDisputesPerCommand)))
	note := fmt.Sprintf("measured less in the file %.40s", phrase.Escape(filepath.Base(c.Args().First())))
	commands := signing.Singles("dispute", len(parts), func(i int, h fsm.Header) any {
		return fsm.Dispute{Header: h, Market: report.Market, Reason: oracle.NotOwed, Note: note, Disputes: words.Each(parts[i], (*checkedSurplus).objection)}
	})
	return signing.Sequence{Commands: commands, Repeatable: true, Quiet: c.Bool("json"), Accepted: func(i int, _ api.Outcome) error {
		for _, s := range parts[i] {
			s.Opened = true
		}
		return nil
	}}.Run(c)
}
