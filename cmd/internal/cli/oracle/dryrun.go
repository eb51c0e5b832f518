package oracle

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// dryRunFlags select the readings of a dry run.
func dryRunFlags() []cli.Flag {
	return append([]cli.Flag{
		&cli.BoolFlag{Name: "dry-run", Usage: "check past readings, show the votes and the energy that would be paid, and send nothing"},
		&cli.IntFlag{Name: "readings", Value: 10_000, Usage: "with --dry-run: number of readings to check per market, the newest first"},
		&cli.StringFlag{Name: "input", Usage: "with --dry-run: check a `FILE` of interval values instead"},
		&cli.StringFlag{Name: "market", Usage: "with --input: market whose rules apply (default: that of the policy, if it has only one)"},
		&cli.StringSliceFlag{Name: "meter", Usage: "with --input: `NAME[=ID]` of a meter in the file and its ID in the policy, repeatable (default: all meters)"},
		&cli.IntFlag{Name: "decimals", Value: 3, Usage: "with --input: decimals of the registers; without --genesis, of a kWh (default: those for Wh)"},
		&cli.StringFlag{Name: "capacity", Usage: "with --input: registered capacity of the meters, such as 5kW (default: the one that an import proposes)"},
		shell.JSONFlag(), mapping.YesFlag(),
	}, importer.FormatFlags()...)
}

// oracleDryRun checks past readings against a policy.
func oracleDryRun(c *cli.Context, policy agent.Policy) error {
	log, _, err := shell.Logger(c)
	if err != nil {
		return err
	}
	library := agent.NewSeriesCacheWithTables(policy, log, readReferenceTable)
	if err := library.Load(c.Context); err != nil {
		shell.PrintMessage(c, "Some references cannot be read: %v\n", err)
	}
	for _, warning := range policy.Warnings() {
		shell.WarnOfInput(c, "%s.", warning)
	}
	run := agent.NewDryRun(policy, library.Current())
	if c.IsSet("input") {
		err = dryRunFile(c, policy, run)
	} else {
		err = dryRunCluster(c, policy, run)
	}
	if err != nil {
		return err
	}
	return shell.PrintProse(c, map[string]any{"meters": append([]agent.MeterCount{}, run.Counts()...)}, dryRunWords(run.Counts(), shell.OutputWidth(c)))
}

// dryRunFile checks a file as if the meters had been read at the end of each interval.
func dryRunFile(c *cli.Context, policy agent.Policy, run *agent.DryRun) error {
	market := c.String("market")
	if markets := policy.Markets(); market == "" && len(markets) == 1 {
		market = markets[0]
	}
	if market == "" {
		return shell.Usage("--market must be given: the policy has rules for %s", strings.Join(policy.Markets(), ", "))
	}
	if err := policy.CheckUnits([]api.Market{{MarketRow: api.MarketRow{Market: market, Unit: unit.KWh}}}); err != nil {
		return err
	}
	file, err := importer.ReadIntervals(c, c.String("input"), intervals.Limit{})
	if err != nil {
		return err
	}
	importer.PrintProblems(c, file.Summary)
	named, err := importer.SelectedMeters(file)
	if err != nil {
		return err
	}
	decimals := c.Int("decimals")
	if c.IsSet("decimals") {
		counted, err := importer.UnitOf(c, market)
		if err != nil {
			return err
		}
		size, _ := unit.Power(unit.KWh, counted)
		decimals += size
		shell.PrintMessage(c, "The registers and the limits without a unit count steps of %s kWh.\n", unit.Shift("1", -max(min(decimals, 20), -20)))
	}
	past, err := fileReadings(named, file.Summary.Meters, market, decimals)
	if err != nil {
		return err
	}
	if err := useCapacity(c, policy, past, decimals); err != nil {
		return err
	}
	run.Run(past)
	return nil
}

// useCapacity says which limits a file lacks. With --capacity, its meters become like registered ones in the profile production.
func useCapacity(c *cli.Context, policy agent.Policy, past []agent.PastReading, decimals int) error {
	shell.PrintMessage(c, "The market's longest gap is unknown for a file, so it limits nothing here.\n")
	if !c.IsSet("capacity") {
		shell.PrintMessage(c, "The registered capacity is unknown too: each meter gets one above its highest value. Pass --capacity to find jumps.\n")
		return nil
	}
	capacity, err := entered.FromFlag.Capacity(c.String("capacity"), unit.KWh, uint8(decimals))
	if err != nil {
		return shell.Usage("--capacity %v", err)
	}
	if capacity == 0 {
		return shell.Usage("--capacity must be above zero")
	}
	production, err := genesis.Preset(genesis.ProfileProduction)
	if err != nil {
		return err
	}
	evaluator := agent.NewEvaluator(policy, nil)
	for i := range past {
		r := &past[i]
		r.Facts.Capacity, r.Facts.SkewMs = capacity, production.Markets[0].SkewMs
		if i > 0 && r.Meter == past[i-1].Meter {
			continue
		}
		if warning, _ := evaluator.RateWarning(r.Market, r.Meter, r.Facts); warning != "" {
			shell.WarnOfInput(c, "%s.", warning)
		}
	}
	return nil
}

// fileReadings returns the registers of a file's meters, which have the capacity that an import
// would propose.
func fileReadings(named []importer.NamedSeries, meters []intervals.MeterSummary, market string, decimals int) (past []agent.PastReading, err error) {
	peaks := map[string]uint64{}
	for _, m := range meters {
		peaks[m.ID] = m.PeakW
	}
	facts := agent.Facts{Unit: 1}
	for range decimals {
		facts.Unit *= 10
	}
	for _, n := range named {
		points, err := n.Series.Points(decimals)
		if err != nil {
			return nil, err
		}
		facts.Capacity = importer.ProposedCapacity(peaks[n.Series.ID]) * facts.Unit / 1000
		for _, p := range points {
			facts.IntervalMs = p.MeasuredAt - p.IntervalStart
			past = append(past, agent.PastReading{Reading: agent.Reading{
				Market: market, Meter: n.ID, Register: agent.Register{Value: p.Register, MeasuredAt: p.MeasuredAt}, Facts: facts,
			}})
		}
	}
	return past, nil
}

// dryRunCluster checks past readings of the cluster.
func dryRunCluster(c *cli.Context, policy agent.Policy, run *agent.DryRun) error {
	if c.Int("readings") < 1 {
		return shell.Usage("--readings %d: the minimum is 1", c.Int("readings"))
	}
	_, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	ctx := c.Context
	markets, err := shell.FetchMarkets(ctx, node)
	if err != nil {
		return fmt.Errorf("requesting the markets: %w", err)
	}
	if err := policy.CheckUnits(markets); err != nil {
		return err
	}
	for _, name := range policy.Markets() {
		row := api.MarketRow{Market: name} // of an unknown market there are no readings
		if i := slices.IndexFunc(markets, func(m api.Market) bool { return m.MarketRow.Market == name }); i >= 0 {
			row = markets[i].MarketRow
		}
		if err := dryRunMarket(c, node, row, policy, run); err != nil {
			return err
		}
	}
	return nil
}

// dryRunMarket checks past readings of one market.
func dryRunMarket(c *cli.Context, node *client.Client, market api.MarketRow, policy agent.Policy, run *agent.DryRun) error {
	meters, err := shell.FetchMeters(c.Context, node, market.Market)
	if err != nil {
		return fmt.Errorf("requesting the meters: %w", err)
	}
	facts := map[string]agent.Facts{}
	for _, m := range meters {
		facts[m.Meter] = agent.FactsOf(market, m)
	}
	readings, err := pastReadings(c.Context, c, node, market.Market, uint64(c.Int("readings")))
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "Checking %d readings of market %s.\n", len(readings), market.Market)
	bases := map[string]*agent.Register{}
	past := make([]agent.PastReading, 0, len(readings))
	for _, r := range readings {
		mine := agent.Register{Value: uint64(*r.Register), MeasuredAt: r.MeasuredAt}
		known, registered := facts[r.Meter]
		past = append(past, agent.PastReading{Reading: agent.Reading{
			Market: market.Market, Meter: r.Meter, Register: mine, AcceptedAt: r.AcceptedAt, Base: bases[r.Meter],
			Facts: known, Unknown: policy.RejectUnknownMeters && !registered,
		}, Outcome: outcomeOf(r.Status)})
		if outcomeOf(r.Status) == agent.OutcomeAccepted {
			bases[r.Meter] = &mine
		}
	}
	run.Run(past)
	return nil
}

// outcomeOf returns what the cluster decided about a reading with this status.
func outcomeOf(status string) agent.Outcome {
	switch status {
	case "baseline", "credited", "settled":
		return agent.OutcomeAccepted
	case "rejected":
		return agent.OutcomeRejected
	}
	return agent.OutcomeUnknown
}

// parallelReads is the number of closed readings requested at the same time.
const parallelReads = 8

// pastReadings returns the newest readings of a market, open or closed, ordered by the time
// of measurement.
func pastReadings(ctx context.Context, c *cli.Context, node *client.Client, market string, most uint64) ([]api.Reading, error) {
	query := url.Values{"market": {market}, "after": {strconv.FormatUint(1<<64-1, 10)}, "limit": {"1"}}
	page, err := client.Read(ctx, node, api.GetReadings, query)
	if err != nil {
		return nil, fmt.Errorf("requesting the readings of market %s: %w", market, err)
	}
	last := uint64(page.Last)
	first := last - min(last, most) + 1
	readings := make([]api.Reading, last-first+1)
	bar := importer.NewSendBar(c, len(readings))
	defer bar.End()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelReads)
	for i := range readings {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error {
			one, err := client.Read(ctx, node, api.GetReading.Of(market, first+uint64(i)), url.Values{"consistency": {"stale"}})
			if err != nil && !client.IsCode(err, "NotFound") {
				return fmt.Errorf("requesting reading %d of market %s: %w", first+uint64(i), market, err)
			}
			readings[i] = one.Reading
			return nil
		})
		bar.Show(i+1, "")
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	readings = slices.DeleteFunc(readings, func(r api.Reading) bool { return r.Register == nil })
	slices.SortStableFunc(readings, func(a, b api.Reading) int { return cmp.Compare(a.MeasuredAt, b.MeasuredAt) })
	return readings, nil
}
