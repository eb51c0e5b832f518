package importer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// importPlan is the result of comparing the file with the cluster, before anything is sent.
type importPlan struct {
	imported
	market api.Market
	meters map[string]api.Meter
	plans  []intake.Plan
	prices *prices // nil unless the time sets the price
}

// planImport reads the meters' state from the cluster and decides which readings to send.
func planImport(ctx context.Context, c *cli.Context, node *client.Client, file intervals.File, named []NamedSeries) (importPlan, error) {
	ctx, cancel := shell.TimeLimit(ctx, c)
	defer cancel()
	d := importPlan{imported: newImported(file, named)}
	ids := words.Each(named, func(n NamedSeries) string { return n.ID })
	ctx = readonce.Ensure(ctx)
	defer readonce.Ahead(ctx, func(ctx context.Context) { _, _ = narrow.Meters(ctx, node, ids) })()
	market, known, err := narrow.Market(ctx, node, c.String("market"))
	if err != nil {
		return d, err
	}
	if !known {
		return d, fmt.Errorf("the cluster has no market %s; tallyvault market list shows them", c.String("market"))
	}
	d.market, d.asked = market, true
	d.timeSetsPrice = intake.BoundsOf(market, time.Now()).TimeSetsPrice()
	if d.meters, err = narrow.Meters(ctx, node, ids); err != nil {
		return d, err
	}
	beginnings, err := intake.Beginnings(ctx, node, market.Market, d.meters)
	if err != nil {
		return d, err
	}
	for i, n := range named {
		out := &d.Meters[i]
		m, ok := d.meters[n.ID]
		switch {
		case !ok:
			out.Wrong = fmt.Sprintf("meter %s is not registered: tallyvault meter register --meter %s --market %s "+
				"--provider NAME --payer NAME --capacity QUANTITY --interval TIME --post", n.ID, phrase.Quote(n.ID), phrase.Quote(market.Market))
		case m.Market != d.market.Market:
			out.Wrong = fmt.Sprintf("meter %s belongs to market %s: use tallyvault %s import", n.ID, m.Market, phrase.Quote(m.Market))
		}
		if out.Wrong != "" {
			continue
		}
		out.meter = m
		if err := d.planMeter(out, n.Series, beginnings[n.ID]); err != nil {
			return d, err
		}
	}
	if !c.Bool("skip-rejected") {
		err = d.holdBack(ctx, node)
	}
	if err == nil && d.timeSetsPrice {
		d.prices, err = d.readPrices(ctx, node, shell.KnownMoney(c))
	}
	return d, err
}

// planMeter decides which readings of one registered meter to send.
func (d *importPlan) planMeter(out *importedMeter, series intervals.Series, beginning intake.Beginning) error {
	m := out.meter
	decimals, err := intake.Decimals(d.market.Unit, m.Decimals)
	if err != nil {
		return err
	}
	within := intake.BoundsOf(d.market, time.Now())
	if 2*series.Shortest() < m.IntervalMs { // The file has a value every few seconds or minutes.
		within.Every = m.IntervalMs
	}
	resumed := beginning.Resume(m, out.From, within.Oldest, d.market.MaxGapMs)
	plan, err := intake.NewPlan(series, m.Meter, decimals, resumed.Mark, within)
	if err != nil {
		return err
	}
	out.LeftOut = cutAtLimits(&plan, m)
	unpriced := d.cutAtPrices(&plan, d.market)
	out.LeftOut = append(out.LeftOut, cutAtCapacity(&plan, m, d.market)...)
	out.Warnings = d.warnings(plan, m, d.market.MaxGapMs)
	out.addResumption(resumed)
	plan.Readings = slices.Insert(plan.Readings, 0, resumed.Resend...)
	out.planned = planned{Mark: plan.Mark, ToSend: new(len(plan.Readings)), There: plan.Covered, TooOld: plan.TooOld, Future: plan.Future, Torn: plan.Straddling}
	out.Unpriced = unpriced
	d.plans = append(d.plans, plan)
	return nil
}
