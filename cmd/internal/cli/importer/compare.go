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
	"github.com/tallyvault/tallyvault/transport/api"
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
	run := comparison{importPlan: d, node: node, adds: c.Bool("add-missing")}
	if err := run.readDisputes(ctx, c); err != nil {
		return err
	}
	if err := run.reportFailedLate(ctx, c, meters); err != nil {
		return err
	}
	_, err := narrow.Each(ctx, plans, func(ctx context.Context, p *intake.Plan) (none struct{}, err error) {
		ctx, cancel := shell.TimeLimit(ctx, c)
		defer cancel()
		m := meters[p.Meter]
		if d.timeSetsPrice {
			d.prices.checkGaps(m, p, c.Bool("accept-gaps"))
		}
		return none, run.compareMeter(ctx, m, p)
	})
	return err
}

// comparison has what the meters of an import share while they are compared.
type comparison struct {
	*importPlan
	node     *client.Client
	adds     bool
	disputes map[string][]api.Dispute // by meter
}

func (r *comparison) readDisputes(ctx context.Context, c *cli.Context) (err error) {
	if !slices.ContainsFunc(r.plans, func(p intake.Plan) bool { return p.Covered > 0 }) {
		return nil
	}
	ctx, cancel := shell.TimeLimit(ctx, c)
	defer cancel()
	r.disputes, err = intake.ReadDisputes(ctx, r.node, r.market.Market, r.meters, r.From)
	if _, isRefusal := errors.AsType[*client.Refused](err); isRefusal { // the key may not read them; that adds nothing twice
		return nil
	}
	return err
}

// reportFailedLate names energy of other files that an earlier import has added in vain.
func (r *comparison) reportFailedLate(ctx context.Context, c *cli.Context, meters map[string]*importedMeter) error {
	marks := map[string]narrow.Mark{}
	for _, p := range r.plans {
		if p.Mark != nil && len(p.Readings) > 0 && r.meters[p.Meter].Newest == nil {
			marks[p.Meter] = *p.Mark
		}
	}
	if len(marks) == 0 {
		return nil
	}
	ctx, cancel := shell.TimeLimit(ctx, c)
	defer cancel()
	failed, err := intake.FailedLate(ctx, r.node, r.market.Market, marks)
	for id, list := range failed {
		m := meters[id]
		for _, l := range list {
			text := fmt.Sprintf("meter %s: the readings that added its energy from %s to %s were rejected or have expired, and no later one includes it. %s",
				id, words.Time(l.From), words.Time(l.To), r.ifAddable("Import that file again with --add-missing"))
			if isCompared := m.From <= l.From && l.To <= m.To; !isCompared && !slices.Contains(m.LeftOut, text) {
				m.LeftOut = append(m.LeftOut, text)
			}
		}
	}
	return err
}

func (r *comparison) compareMeter(ctx context.Context, m *importedMeter, p *intake.Plan) error {
	from, isCovered := p.CoveredFrom()
	isNamed := narrow.AtStart(m.meter) || m.resentFrom != 0 // other messages name that energy
	if !isCovered || isNamed || p.IsWholeRegister(m.meter.RebasedAt) && r.disputes[m.Meter] == nil {
		return nil
	}
	ledger, err := intake.ReadLedger(ctx, r.node, r.market, m.meter, from)
	if _, isRefusal := errors.AsType[*client.Refused](err); isRefusal {
		if narrow.IsRefusedFilter(err) {
			err = errors.New("that needs a node of v1.4.0 or later")
		}
		m.notCompared(p.Mark.MeasuredAt, err.Error(), r.adds)
		return nil
	}
	if err != nil {
		return err
	}
	if from < ledger.KnownFrom {
		m.notCompared(ledger.KnownFrom, "the cluster lists no earlier readings", r.adds)
	}
	ledger.AddDisputes(r.disputes[m.Meter])
	m.Differences = p.Compare(ledger)
	r.addMissing(m, p)
	if p.HasLate(ledger) || m.lastAdded != 0 {
		m.lateFrom = p.Mark.MeasuredAt + 1
	}
	for _, d := range m.Differences {
		if err := r.explain(ctx, m, ledger, d); err != nil {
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

func (r *comparison) addMissing(m *importedMeter, p *intake.Plan) {
	p.Add(m.Differences, r.adds, m.meter, intake.BoundsOf(r.market, time.Now()), r.market.MaxGapMs)
	if !slices.ContainsFunc(m.Differences, func(d intake.Difference) bool { return d.Added > 0 }) {
		return
	}
	m.ToSend, m.lastAdded = new(len(p.Readings)), p.Readings[len(p.Readings)-1].MeasuredAt
	m.Warnings = append(m.Warnings, fmt.Sprintf("meter %s: the added energy makes its readings up to %s high, so oracles may delay or exclude it. "+
		"An oracle can claim excluded energy with a file that covers both times", m.Meter, words.Time(m.lastAdded)))
}

func (m *importedMeter) quantity(units uint64) string {
	return unit.Quantity(units, m.meter.Decimals, m.meter.Unit)
}

// explain turns a difference into a warning, or into a reason for the exit status 1.
func (r *comparison) explain(ctx context.Context, m *importedMeter, ledger intake.Ledger, d intake.Difference) error {
	both := fmt.Sprintf("meter %s: from %s to %s, the file has %s and the cluster %s. ",
		m.Meter, words.Time(d.From), words.Time(d.To), m.quantity(d.File), m.quantity(d.Cluster))
	longerFile := fmt.Sprintf("The cluster's readings or refunds join the time from %s to %s: import a file, or a zip archive of files, that covers all of it",
		words.Time(d.NeedsFrom), words.Time(d.NeedsTo))
	switch left := m.quantity(d.Units - d.Added); d.Finding {
	case intake.Missing, intake.Displaced:
		switch {
		case r.timeSetsPrice:
			m.LeftOut = append(m.LeftOut, both+"The missing "+left+" are worth about "+r.prices.worth(m.meter, d)+". "+neverAdded)
		case d.Finding == intake.Missing && !r.adds:
			m.LeftOut = append(m.LeftOut, both+"If the file is right, add the missing "+left+" with --add-missing")
		case d.Added < d.Units:
			m.LeftOut = append(m.LeftOut, both+"The meter's limits leave no room yet for "+left+": import the file again later with --add-missing")
		}
	case intake.AboveCapacity:
		m.LeftOut = append(m.LeftOut, both+"That is more than the meter's capacity, so nothing is added: is the unit of the file right?")
	case intake.Unknown:
		m.LeftOut = append(m.LeftOut, both+"It is unknown whether "+left+" are missing, so they are not added. "+longerFile)
	case intake.Unchecked:
		m.Warnings = append(m.Warnings, both+"That may be right. "+longerFile)
	case intake.BeforeStart:
		text := both + "That is before the meter's start or exchange at " + words.Time(ledger.Start) + ", so " + left + " are never added. If they are owed, settle them with the payer"
		if m.To <= ledger.Start {
			m.LeftOut = append(m.LeftOut, text)
		} else { // a file of the year so far would fail for ever
			m.Warnings = append(m.Warnings, text)
		}
	case intake.Surplus:
		next, err := r.returnAdvice(ctx, m.meter, ledger, d)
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
