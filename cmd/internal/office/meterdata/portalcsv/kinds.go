package portalcsv

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// series returns the values of a stream for comparisons.
func (s *stream) series() evidence.Series {
	return evidence.Series{Count: len(s.entries), At: func(i int) (ms, value int64) {
		return s.entries[i].label(), s.entries[i].number.Micros()
	}}
}

// days returns the zone in which the days of the file begin.
func (c *collector) days() *time.Location { return cmp.Or(c.layout.clocks(), c.zone, time.UTC) }

// measure collects the facts about the values of each group, and judges each group alone.
func (c *collector) measure(groups []*group) {
	for _, g := range groups {
		g.figures = evidence.Figures{}
		g.signs = signs{}
		for _, s := range g.streams {
			g.figures.Add(s.series(), c.days())
			g.signs.add(s, cmp.Or(c.layout.clocks(), time.UTC))
		}
		g.step = cmp.Or(stepOf(g.streams), c.b.Options().Interval.Milliseconds())
		g.power, g.highPower = g.usualPowers()
		g.shape = evidence.Intervals
		if g.unit.kind != powerUnit && c.layout.values[g.column].opening == 0 {
			g.shape = g.figures.Judge(c.hintsOf(g))
		}
	}
}

// hintsOf returns the facts that the titles give about a group.
func (c *collector) hintsOf(g *group) evidence.Hints {
	l := c.layout
	first := g.streams[0].entries
	edges := l.hasEnds() || l.values[g.column].length > 0 || len(first) > 0 && first[0].extent == wholeMonth && c.finest < wholeMonth
	hints := evidence.Hints{
		Register:  g.label.isRegister(),
		Usage:     g.label.is(topicInterval) && !g.label.is(topicTotal) && !g.label.isBalance(),
		Daily:     g.daily,
		Energy:    g.label.namesEnergy() && !c.isUnlikeConfirmed(g),
		Foreign:   g.label.isForeign(),
		Edges:     edges,
		EndLabels: c.b.Options().Labels == intervals.LabelEnd,
		NoUnit:    g.unit.kind == noUnit,
		Step:      g.step,
		Power:     g.power,
	}
	sinksBesideUnknown := l.hasUnknown && g.figures.IsLevel() && g.figures.Rises == 0 && !g.label.is(topicInterval)
	hints.Balance = g.label.isBalance() || sinksBesideUnknown && !hints.NamesOnlyEnergy()
	if at := l.labelColumn(); at != none && !hints.Register && !hints.Daily {
		hints.NamedEdge = l.columns[at].label.is(topicStart) || l.columns[at].label.isEnd() || l.period != none
	}
	return hints
}

func (l label) isRegister() bool { return l.is(topicRegister) || l.has("meter", "reading") }

func (l label) isBalance() bool { return l.is(topicBalance) || l.has("credit") }

// namesEnergy reports whether a title has a word for energy or its flow, or is only a unit of energy. The title of a
// register or of a stock does not count.
func (l label) namesEnergy() bool {
	if l.isRegister() || l.isBalance() || l.is(topicStock) {
		return false
	}
	topics := []topic{topicNamedEnergy, topicInterval, topicProduction, topicExport, topicDelivery}
	return slices.ContainsFunc(topics, l.is) || unitOf(l.text).kind == energyUnit
}

// followOthers gives a group that proves nothing alone the shape of similar groups. The columns of one export have
// the same kind if they differ only in direction, tariff or meter.
func followOthers(groups []*group) {
	if !slices.ContainsFunc(groups, (*group).isOpen) {
		return
	}
	families := map[string]*family{}
	for _, g := range groups {
		for _, name := range g.families() {
			if families[name] == nil {
				families[name] = &family{}
			}
			families[name].add(g)
		}
	}
	hasRegister := slices.ContainsFunc(groups, func(g *group) bool { return g.shape.IsRegister() })
	for _, g := range groups {
		for _, name := range g.families() {
			if g.isOpen() {
				g.shape = families[name].shapeOf(g, name == ofMeters, len(groups))
			}
		}
		if g.shape == evidence.FlatRate && hasRegister && !g.figures.IsZero() {
			g.shape = evidence.Unclear
		}
	}
}

// isOpen reports whether the values of a group prove no shape.
func (g *group) isOpen() bool { return g.shape == evidence.Unclear || g.shape == evidence.FlatRate }

// ofMeters is the family of all groups whose titles may be the names of meters.
const ofMeters = "*"

// families returns the names of the families that a group belongs to, the closer one first.
func (g *group) families() []string {
	switch {
	case g.unit.kind == powerUnit:
		return nil
	case g.foreign, g.flow == "", g.quantity == "":
		return []string{g.label.withoutDirection(), ofMeters}
	}
	return []string{g.label.withoutDirection()}
}

// family has the shapes that similar groups have proven.
type family struct {
	registers, intervals bool
	highest              int64 // of the intervals
}

func (f *family) add(g *group) {
	f.registers = f.registers || g.shape.IsRegister()
	if g.shape == evidence.Intervals {
		f.intervals = true
		f.highest = max(f.highest, g.figures.Highest)
	}
}

// shapeOf returns the shape of the family if a group fits it, else the group's own. A loose family needs a closer fit.
func (f *family) shapeOf(g *group, loose bool, columns int) evidence.Shape {
	likeRegister := g.figures.Creeps() && g.figures.Highest > evidence.SmallValue
	switch {
	case f.registers == f.intervals:
	case f.registers && g.figures.Falls == 0 && (!loose || likeRegister):
		return evidence.Register
	case f.intervals && g.figures.RisesByChance(columns) && f.hasScaleOf(g):
		return evidence.Intervals
	}
	return g.shape
}

// hasScaleOf reports whether the values of a group are as small as the intervals. One that stands still resembles them
// in nothing else, so it must not be above them.
func (f *family) hasScaleOf(g *group) bool {
	standsStill := g.figures.Rises+g.figures.Falls == 0 && g.figures.Values > len(g.streams)
	if standsStill {
		return g.figures.Highest <= f.highest
	}
	return g.figures.Highest/otherScale <= f.highest
}

// otherScale is the ratio at which two columns no longer resemble each other.
const otherScale = 10

// manySteps is the number of steps in one direction that chance does not explain.
const manySteps = 10

// decideKind decides the kind of a group's values, or returns a question.
func (c *collector) decideKind(g *group) error {
	given := cmp.Or(c.b.Options().Values, c.confirmedKind(g))
	switch {
	case g.unit.kind == powerUnit:
		g.kind = intervals.AveragePower
		return nil
	case given == intervals.RegisterValue && c.layout.values[g.column].opening > 0: // The values are differences already.
		g.kind = intervals.IntervalEnergy
		return nil
	case given != "":
		g.kind = given
		g.large = g.isRegister() || g.power > evidence.MostSite/10
		g.restarts = g.isRegister() && g.figures.Restarts(g.step)
		return nil
	case g.shape.IsRegister():
		g.kind = intervals.RegisterValue
		g.restarts = g.shape == evidence.DailyRegister
		return g.checkUnit(evidence.Watts(g.figures.Counted, g.figures.Span))
	case g.shape == evidence.Unclear && g.isSteady():
	case g.shape == evidence.Unclear:
		return g.askKind()
	case g.shape == evidence.Falling:
		return c.askBalance(g)
	case g.power > evidence.MostSite && c.layout.values[g.column].opening == 0:
		return doubt.Ask(fmt.Sprintf("the values of %q would be an average power of %d kW", g.label.text, g.power/1000),
			doubt.With("values", "register"), doubt.With("unit", "wh"), doubt.With("values", "interval"))
	}
	g.kind = intervals.IntervalEnergy
	if err := c.checkMeters(g); err != nil {
		return err
	}
	if g.mayBeLoad() {
		return askUnit("the column %q may have power, and has no unit", g.label.text)
	}
	return g.checkUnit(g.highPower)
}

// checkMeters returns a question if one meter in a column of intervals may be a register: its values never fall, and
// are far above those of the meters whose values do.
func (c *collector) checkMeters(g *group) error {
	if len(g.streams) < 2 || len(c.b.Options().Meters) > 0 || c.layout.values[g.column].opening > 0 {
		return nil
	}
	var still *stream
	highest, level := int64(0), int64(evidence.SmallValue)
	for _, s := range g.streams {
		var f evidence.Figures
		if s.neverFalls() {
			f.Add(s.series(), time.UTC)
		}
		if f.Values > 1 && f.Creeps() && f.Lowest > level {
			still, level = s, f.Lowest
		}
		if f.Rises >= manySteps && f.Span >= dayMs && f.Highest > level { // A new register begins as low as the intervals.
			still, level = s, f.Highest
		}
	}
	if still == nil {
		return nil
	}
	for _, s := range g.streams {
		if !s.neverFalls() {
			highest = max(highest, s.highest())
		}
	}
	if highest == 0 || level/otherScale <= highest {
		return nil
	}
	problem := fmt.Sprintf("the values of meter %q never fall and are far above the others, as the readings of a register are", c.nameOf(still))
	return doubt.Ask(problem, doubt.With("values", "interval"), c.allMetersBut(still, g).Means("without it"))
}

func (s *stream) neverFalls() bool {
	return slices.IsSortedFunc(s.entries, func(a, b entry) int { return cmp.Compare(a.number.Micros(), b.number.Micros()) })
}

func (s *stream) highest() (value int64) {
	for _, e := range s.entries {
		value = max(value, e.number.Micros())
	}
	return value
}

// noteFlatRate names the first group that counts as intervals only because its value is small and round.
func (c *collector) noteFlatRate(groups []*group) {
	at := slices.IndexFunc(groups, func(g *group) bool { return g.shape == evidence.FlatRate && !g.figures.IsZero() })
	if at >= 0 && c.b.Options().Values == "" && c.confirmedKind(groups[at]) == "" {
		c.b.Note("the small, round values of %q count as energy of each interval; for readings of a register, pass --values register", groups[at].label.text)
	}
}

// isSteady reports whether values that hardly move fall about as often as they rise, which no register does.
func (g *group) isSteady() bool {
	f := g.figures
	return !g.label.isRegister() && min(f.Rises, f.Falls) >= manySteps && max(f.Rises, f.Falls) < 2*min(f.Rises, f.Falls)
}

func (g *group) askKind() error {
	fact := "never fall"
	if g.figures.Falls > 0 {
		fact = "rarely fall, or hardly move"
	} else if g.figures.Rises == 0 {
		fact = "never change"
	}
	problem := fmt.Sprintf("the values of %q %s: they may be energy of intervals, or the readings of a register", g.label.text, fact)
	return doubt.Ask(problem, oneOf("values", "interval", "register")...)
}

func (c *collector) askBalance(g *group) error {
	answers := []doubt.Answer{doubt.With("values", "interval")}
	if len(c.layout.ignored) > 0 {
		answers = append(answers, doubt.With("ignore-column", c.columnOf(g).ref()))
	}
	problem := fmt.Sprintf("the values of %q fall as those of a balance do; if they are one, the import needs a column with the use", g.label.text)
	return doubt.Ask(problem, answers...)
}

// mayBeLoad reports whether a title without a unit names a load or a demand, and kW would give other energy than kWh.
func (g *group) mayBeLoad() bool {
	isLoad := g.label.is(topicLoad) && !g.label.is(topicInterval) && !g.label.has("energy")
	return isLoad && g.unit.kind == noUnit && g.step > 0 && g.step < hourMs && !g.figures.IsZero()
}

// checkUnit returns a question if the file names no unit, and the power would be too much for a home
// if the values were in kWh.
func (g *group) checkUnit(power int64) error {
	if g.unit.kind != noUnit || power <= 2*evidence.MostHome {
		return nil
	}
	problem := fmt.Sprintf("the file names no unit, and the values of %q would be %d kW if they were in kWh", g.label.text, power/1000)
	return doubt.Ask(problem, oneOf("unit", "wh", "w", "kwh")...)
}

// usualPowers returns the median of the average powers without values of zero, and one that few
// values exceed. Single absurd values do not change them.
func (g *group) usualPowers() (median, high int64) {
	var powers []int64
	for _, s := range g.streams {
		for _, e := range s.entries[:min(len(s.entries), maxMedian)] {
			if e.number.Sign() != 0 {
				powers = append(powers, evidence.Watts(e.number.Abs().Micros(), g.step))
			}
		}
	}
	if len(powers) == 0 {
		return 0, 0
	}
	slices.Sort(powers)
	return powers[len(powers)/2], powers[len(powers)*9/10]
}

// maxMedian is the number of values of a meter that decide its usual power.
const maxMedian = 1000

func (g *group) isRegister() bool { return g.kind == intervals.RegisterValue }
