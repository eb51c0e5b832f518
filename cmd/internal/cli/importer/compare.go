package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/client"
)

// compare compares the intervals before each meter's newest reading with the cluster, and adds what is asked for.
func (d *importPlan) compare(ctx context.Context, c *cli.Context, node *client.Client) error {
	meters := map[string]*importedMeter{}
	for i := range d.Meters {
		meters[d.Meters[i].Meter] = &d.Meters[i]
	}
	plans := make([]*intake.Plan, len(d.plans))
	for i := range d.plans {
		plans[i] = &d.plans[i]
	}
	adds := c.Bool("add-missing")
	_, err := narrow.Each(ctx, plans, func(ctx context.Context, p *intake.Plan) (none struct{}, err error) {
		ctx, cancel := shell.TimeLimit(ctx, c)
		defer cancel()
		return none, d.compareMeter(ctx, node, meters[p.Meter], p, adds)
	})
	return err
}

func (d *importPlan) compareMeter(ctx context.Context, node *client.Client, m *importedMeter, p *intake.Plan, adds bool) error {
	from, needsLedger := p.ComparesFrom(m.meter.RebasedAt)
	if !needsLedger || narrow.AtStart(m.meter) || m.resentFrom != 0 { // other messages name that energy
		return nil
	}
	ledger, err := intake.ReadLedger(ctx, node, d.market, m.meter, from)
	if _, isRefusal := errors.AsType[*client.Refused](err); isRefusal {
		if narrow.IsRefusedFilter(err) {
			err = errors.New("that needs a node of v1.4.0 or later")
		}
		m.notCompared(p.Mark.MeasuredAt, err.Error(), adds)
		return nil
	}
	if err != nil {
		return err
	}
	if from < ledger.KnownFrom {
		m.notCompared(ledger.KnownFrom, "the cluster lists no earlier readings", adds)
	}
	m.Differences = p.Compare(ledger)
	d.addMissing(m, p, adds)
	if p.HasLate(ledger) || m.lastAdded != 0 {
		m.lateFrom = p.Mark.MeasuredAt + 1
	}
	for _, difference := range m.Differences {
		if err := m.explain(ctx, node, difference, adds); err != nil {
			return err
		}
	}
	return nil
}

// notCompared reports energy that may be missing. That is a failure only if the user has asked to add it.
func (m *importedMeter) notCompared(until int64, reason string, adds bool) {
	text := fmt.Sprintf("meter %s: the file's energy before %s is not compared with the cluster, and none of it is added: %s", m.Meter, words.Time(until), reason)
	if adds {
		m.LeftOut = append(m.LeftOut, text)
	} else {
		m.Warnings = append(m.Warnings, text)
	}
}

// addMissing adds missing energy if that is asked for. Displaced energy follows from an earlier such request.
func (d *importPlan) addMissing(m *importedMeter, p *intake.Plan, adds bool) {
	var wanted []*intake.Difference
	for i, difference := range m.Differences {
		if difference.Finding == intake.Displaced || difference.Finding == intake.Missing && adds {
			wanted = append(wanted, &m.Differences[i])
		}
	}
	p.Add(wanted, m.meter, intake.BoundsOf(d.market, time.Now()), d.market.MaxGapMs)
	if m.ToSend = new(len(p.Readings)); slices.ContainsFunc(wanted, func(d *intake.Difference) bool { return d.Added > 0 }) {
		m.lastAdded = p.Readings[len(p.Readings)-1].MeasuredAt
		m.Warnings = append(m.Warnings, fmt.Sprintf("meter %s: the added energy makes its next readings high. If the oracles exclude some of it, "+
			"ask one to run tallyvault oracle check with this file", m.Meter))
	}
}

func (m *importedMeter) quantity(units uint64) string {
	return unit.Quantity(units, m.meter.Decimals, m.meter.Unit)
}

// explain turns a difference into a warning, or into a reason for the exit status 1.
func (m *importedMeter) explain(ctx context.Context, node *client.Client, d intake.Difference, adds bool) error {
	both := fmt.Sprintf("meter %s: from %s to %s, the file has %s and the cluster %s. ",
		m.Meter, words.Time(d.From), words.Time(d.To), m.quantity(d.File), m.quantity(d.Cluster))
	const longerFile = "Import a file, or a zip archive of files, that covers all of that time"
	switch left := m.quantity(d.Units - d.Added); d.Finding {
	case intake.Missing, intake.Displaced:
		if d.Finding == intake.Missing && !adds {
			m.LeftOut = append(m.LeftOut, both+"If the file is right, add the missing "+left+" with --add-missing")
		} else if d.Added < d.Units {
			m.LeftOut = append(m.LeftOut, both+"The meter's limits leave no room yet for "+left+": import the file again later with --add-missing")
		}
	case intake.Unknown:
		m.LeftOut = append(m.LeftOut, both+"The file covers only a part of the time that the cluster counts as one, so it is unknown whether "+
			left+" are missing, and they are not added. "+longerFile)
	case intake.Unchecked:
		m.Warnings = append(m.Warnings, both+"The file covers only a part of that time, so its energy is not checked. "+longerFile)
	case intake.BeforeStart:
		m.Warnings = append(m.Warnings, both+"That is before the start or exchange that the admins set, so the difference of "+left+" is never added")
	case intake.Surplus:
		next, err := returnAdvice(ctx, node, m.meter, d)
		m.Warnings = append(m.Warnings, both+"If the file is right, "+left+" too much are counted. "+next)
		return err
	}
	return nil
}

// additions lists the energy that later readings get.
func (i imported) additions(verb string) (text string) {
	for _, m := range i.Meters {
		for _, d := range m.Differences {
			if d.Added > 0 {
				text += fmt.Sprintf("meter %s: %s from %s to %s %s to its next readings.\n", m.Meter, m.quantity(d.Added), words.Time(d.From), words.Time(d.To), verb)
			}
		}
	}
	return text
}

// doubtAdditions fails an import with added energy if another one has sent some of its readings meanwhile.
func (i imported) doubtAdditions(result intake.Result) {
	for at := range i.Meters {
		if m := &i.Meters[at]; m.lastAdded != 0 && result.AlreadyAccepted > 0 {
			m.LeftOut = append(m.LeftOut, fmt.Sprintf("meter %s: another import ran at the same time, so energy may still be missing. Run this one again", m.Meter))
		}
	}
}
