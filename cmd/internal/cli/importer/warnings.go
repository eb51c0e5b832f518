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
func warnings(p intake.Plan, m api.Meter, maxGapMs int64) (list []string) {
	if n := sort.Search(len(p.Readings), func(i int) bool { return p.Readings[i].MeasuredAt >= intake.EarliestBaseline(m) }); m.Base == nil && n > 0 {
		energy := p.Readings[min(n, len(p.Readings)-1)].Register - p.Readings[0].Register
		list = append(list, fmt.Sprintf("meter %s counts from %s on. Its %s from before that will be rejected, and %s never paid, unless the oracles have observed its register themselves",
			m.Meter, words.Time(m.CountsFrom), phrase.Count(uint64(n), "reading"), unit.Fixed(energy, m.Decimals, m.Unit)))
	}
	if p.Skipped != nil && narrow.AtStart(m) {
		list = append(list, fmt.Sprintf("meter %s starts at %s, and the file at %s. The energy between them is not in its readings", m.Meter, words.Time(m.CountsFrom), words.Time(p.Skipped.To)))
	} else if p.Skipped != nil {
		list = append(list, gapWarning(m.Meter, p.Skipped.From-1, p.Skipped.To))
	}
	if p.Contradicts != nil {
		list = append(list, fmt.Sprintf("meter %s: at %s, the file has the register %s and the cluster %s. Only the file's growth is sent, so that difference stays. "+
			"If an earlier value was an estimate, import corrected values from then until now",
			m.Meter, words.Time(p.Mark.MeasuredAt), unit.Quantity(*p.Contradicts, m.Decimals, m.Unit), unit.Quantity(p.Mark.Register, m.Decimals, m.Unit)))
	}
	if size, _ := unit.Power(unit.KWh, m.Unit); size < 0 && int(m.Decimals)+size < intervals.DefaultDecimals {
		list = append(list, fmt.Sprintf("meter %s counts steps of %s, so less than that at the end of the file is not counted", m.Meter, unit.Fixed(1, m.Decimals, m.Unit)))
	}
	before, refunded := p.Mark, uint64(0)
	if m.Base != nil && m.Newest == nil {
		refunded = uint64(m.Base.Refunded - m.Waiting)
	}
	for _, r := range p.Readings {
		if before != nil {
			grown, elapsed := r.Register-before.Register, r.MeasuredAt-before.MeasuredAt
			if grown-min(grown, refunded) > oracle.MostUnits(uint64(m.Capacity), elapsed, maxGapMs) {
				return append(list, overCapacity(m, r.MeasuredAt, elapsed, maxGapMs))
			}
		}
		before, refunded = &narrow.Mark{Register: r.Register, MeasuredAt: r.MeasuredAt}, 0
	}
	return list
}

func gapWarning(meter string, from, to int64) string {
	return fmt.Sprintf("meter %s has no values from %s to %s, so that energy is not sent. If you get them later, import them with --add-missing",
		meter, words.Time(from), words.Time(to))
}

// gapWarnings names the gaps in the file that its new readings will span.
func (m importedMeter) gapWarnings() (list []string) {
	if m.Wrong != "" {
		return nil
	}
	for _, g := range m.GapList {
		if m.Mark == nil || g.To > m.Mark.MeasuredAt {
			list = append(list, gapWarning(m.Meter, g.From, g.To))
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
	return fmt.Sprintf("meter %s counts more than its capacity of %s, first at %s. Such readings will be rejected: is the unit of the file right?",
		m.Meter, capacity, words.Time(at))
}

// holdBack takes out the meters whose last readings were rejected, if the file lacks that energy. Their own file
// must come first, so that they become readings again.
func (d *importPlan) holdBack(ctx context.Context, node *client.Client) error {
	gaps := map[string]narrow.Period{}
	for _, p := range d.plans {
		if p.Skipped != nil {
			gaps[p.Meter] = *p.Skipped
		}
	}
	if len(gaps) == 0 {
		return nil
	}
	rejected := map[string]bool{}
	if err := narrow.EachRejected(ctx, node, d.market.Market, gaps, func(r api.Reading) { rejected[r.Meter] = true }); err != nil {
		return err
	}
	d.plans = slices.DeleteFunc(d.plans, func(p intake.Plan) bool { return rejected[p.Meter] })
	for i, m := range d.Meters {
		if rejected[m.Meter] {
			d.Meters[i].planned = planned{}
			d.Meters[i].Wrong = fmt.Sprintf("meter %s is not sent: its readings after %s were rejected, and this file lacks their energy. Import their file again first, or give up that energy with --skip-rejected",
				m.Meter, words.Time(gaps[m.Meter].From-1))
		}
	}
	return nil
}
