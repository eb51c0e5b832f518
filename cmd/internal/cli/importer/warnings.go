package importer

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// cutAtLimits takes the readings out of a plan that the meter no longer accepts. It names these, and intervals before its start.
func cutAtLimits(p *intake.Plan, m api.Meter) (leftOut []string) {
	if p.Covered > 0 && narrow.AtStart(m) {
		leftOut = append(leftOut, fmt.Sprintf("meter %s starts at %s, so %s from before that %s not sent. "+
			"Until it credits a reading, the admins can move its start: tallyvault meter set --help", m.Meter, words.Time(m.CountsFrom),
			phrase.Count(uint64(p.Covered), "interval"), phrase.Verb(uint64(p.Covered), "is", "are")))
		p.Covered = 0
	}
	retired := func(r intake.Reading) bool { return m.Until != 0 && r.MeasuredAt > m.Until }
	n := slices.IndexFunc(p.Readings, func(r intake.Reading) bool { return retired(r) || m.Highest != 0 && r.Register > uint64(m.Highest) })
	if n < 0 {
		return leftOut
	}
	from := p.Readings[max(n-1, 0)].Register
	if n == 0 && p.Mark != nil {
		from = p.Mark.Register
	}
	lost := fmt.Sprintf("%s with %s", phrase.Count(uint64(len(p.Readings)-n), "reading"), unit.Fixed(p.Readings[len(p.Readings)-1].Register-from, m.Decimals, m.Unit))
	why := fmt.Sprintf("meter %s may show at most %s. Not sent: %s. The admins can raise the limit: tallyvault meter set --meter %s --highest REGISTER --post",
		m.Meter, unit.Fixed(uint64(m.Highest), m.Decimals, m.Unit), lost, phrase.Quote(m.Meter))
	if retired(p.Readings[n]) {
		why = fmt.Sprintf("meter %s is retired since %s. Not sent: %s. If it was moved, import the file for its successor, with --meter %s",
			m.Meter, words.Time(m.Until), lost, phrase.Quote(p.Name+"=SUCCESSOR"))
	}
	p.Readings = p.Readings[:n]
	return append(leftOut, why)
}

// warnings names the readings of a plan that the cluster will reject.
func (i imported) warnings(p intake.Plan, m api.Meter, maxGapMs int64) (list []string) {
	if n := sort.Search(len(p.Readings), func(i int) bool { return p.Readings[i].MeasuredAt >= intake.EarliestBaseline(m) }); m.Base == nil && n > 0 {
		energy := p.Readings[min(n, len(p.Readings)-1)].Register - p.Readings[0].Register
		list = append(list, fmt.Sprintf("meter %s counts from %s on. Its %s from before that will be rejected, and %s never paid, unless the oracles have observed its register themselves",
			m.Meter, words.Time(m.CountsFrom), phrase.Count(uint64(n), "reading"), unit.Fixed(energy, m.Decimals, m.Unit)))
	}
	if p.Skipped != nil && narrow.AtStart(m) {
		list = append(list, fmt.Sprintf("meter %s starts at %s, and the file at %s. The energy between them is not in its readings", m.Meter, words.Time(m.CountsFrom), words.Time(p.Skipped.To)))
	} else if p.Skipped != nil {
		list = append(list, i.gapWarning(m.Meter, p.Skipped.From-1, p.Skipped.To))
	}
	if p.Contradicts != nil {
		list = append(list, fmt.Sprintf("meter %s: at %s, the file has the register %s and the cluster %s. Only the file's growth is sent, so that difference stays. "+
			"If an earlier value was an estimate, import corrected values from then until now",
			m.Meter, words.Time(p.Mark.MeasuredAt), unit.Quantity(*p.Contradicts, m.Decimals, m.Unit), unit.Quantity(p.Mark.Register, m.Decimals, m.Unit)))
	}
	if size, _ := unit.Power(unit.KWh, m.Unit); size < 0 && int(m.Decimals)+size < intervals.DefaultDecimals {
		list = append(list, fmt.Sprintf("meter %s counts steps of %s, so less than that at the end of the file is not counted", m.Meter, unit.Fixed(1, m.Decimals, m.Unit)))
	}
	if at, elapsed, isOver := firstOverCapacity(p, m, maxGapMs); isOver {
		list = append(list, overCapacity(m, at, elapsed, maxGapMs)+". Such readings will be rejected: is the unit of the file right?")
	}
	return list
}

// firstOverCapacity returns the time of the first reading that exceeds the meter's capacity, and the time since the one before.
func firstOverCapacity(p intake.Plan, m api.Meter, maxGapMs int64) (at, elapsedMs int64, isOver bool) {
	var refunded uint64
	if m.Base != nil && m.Newest == nil {
		refunded = uint64(m.Base.Refunded - m.Waiting)
	}
	for before, r := range p.Steps() {
		grown, elapsed := r.Register-before.Register, r.MeasuredAt-before.MeasuredAt
		if grown-min(grown, refunded) > oracle.MostUnits(uint64(m.Capacity), elapsed, maxGapMs) {
			return r.MeasuredAt, elapsed, true
		}
		refunded = 0
	}
	return 0, 0, false
}

func (i imported) gapWarning(meter string, from, to int64) string {
	return fmt.Sprintf("meter %s has no values from %s to %s, so that energy is not sent. %s",
		meter, words.Time(from), words.Time(to), i.ifAddable("If you get them later, import them with --add-missing"))
}

// gapWarnings names the gaps in the file that its new readings will span.
func (i imported) gapWarnings(m importedMeter) (list []string) {
	if m.Wrong != "" {
		return nil
	}
	for _, g := range m.GapList {
		if m.Mark == nil || g.To > m.Mark.MeasuredAt {
			list = append(list, i.gapWarning(m.Meter, g.From, g.To))
		}
	}
	if more := m.Gaps - len(m.GapList); more > 0 {
		list = append(list, fmt.Sprintf("meter %s has %s more in the file", m.Meter, phrase.Count(uint64(more), "gap")))
	}
	return list
}

// addResumption reports the expired reading that is sent again, and the units that it cannot save.
func (m *importedMeter) addResumption(r intake.Resumption) {
	if len(r.Resend) > 0 {
		at := r.Resend[0].MeasuredAt
		m.resentFrom = min(at, m.From)
		m.Warnings = append(m.Warnings, fmt.Sprintf("meter %s has no baseline, so its expired reading of %s is sent again. "+
			"If the oracles miss it again, repeat the import", m.Meter, words.Time(at)))
	}
	if r.Lost > 0 {
		m.LeftOut = append(m.LeftOut, fmt.Sprintf("meter %s: its first %s will never be paid: those readings expired, "+
			"and are too old or too far from the later ones to be its baseline. "+
			"Settle them with the payer; meter register --start prevents this for new meters",
			m.Meter, unit.Fixed(r.Lost, m.meter.Decimals, m.meter.Unit)))
	}
}

func overCapacity(m api.Meter, at, elapsedMs, maxGapMs int64) string {
	capacity := unit.Fixed(uint64(m.Capacity), m.Decimals, m.Unit) + " an hour"
	if elapsedMs > maxGapMs {
		capacity += " for the market's longest gap of " + phrase.Duration(maxGapMs)
	}
	return fmt.Sprintf("meter %s counts more than its capacity of %s, first at %s", m.Meter, capacity, words.Time(at))
}

// holdBack takes out the meters for which an earlier file must come first. Either their last readings were rejected and
// this file lacks that energy, or it skips energy that a price series would not let anybody add later.
func (d *importPlan) holdBack(ctx context.Context, node *client.Client) error {
	gaps, reasons := map[string]narrow.Period{}, map[string]string{}
	for _, p := range d.plans {
		if p.Skipped == nil {
			continue
		}
		gaps[p.Meter] = *p.Skipped
		if d.timeSetsPrice && !narrow.AtStart(d.meters[p.Meter]) && p.SkipsEnergy() {
			reasons[p.Meter] = fmt.Sprintf("it has no values from %s to %s, and in a market with a price series they cannot be added later. Import their file first",
				words.Time(p.Mark.MeasuredAt), words.Time(p.Skipped.To))
		}
	}
	if len(gaps) == 0 {
		return nil
	}
	err := narrow.EachRejected(ctx, node, d.market.Market, gaps, func(r api.Reading) {
		reasons[r.Meter] = fmt.Sprintf("its readings after %s were rejected, and this file lacks their energy. Import their file again first", words.Time(gaps[r.Meter].From-1))
	})
	if err != nil {
		return err
	}
	d.plans = slices.DeleteFunc(d.plans, func(p intake.Plan) bool { return reasons[p.Meter] != "" })
	for i, m := range d.Meters {
		if reason := reasons[m.Meter]; reason != "" {
			d.Meters[i].planned = planned{}
			d.Meters[i].Wrong = fmt.Sprintf("meter %s is not sent: %s, or give up that energy with --skip-rejected", m.Meter, reason)
		}
	}
	return nil
}
