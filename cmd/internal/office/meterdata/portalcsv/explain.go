package portalcsv

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// explainer finds the columns that follow from the energy in others. The numbers show a relation. Titles only lower
// the evidence that it needs.
type explainer struct {
	c      *collector
	groups []*group
	pairs  int // of groups that may be compared
}

const (
	// fewColumns are all compared with each other. A file with more is a sheet of meters.
	fewColumns = 12
	// mostPairs bounds the comparisons in such a sheet.
	mostPairs = 20_000
)

// explain leaves out the groups that others explain, and names each with its reason. A group whose relation to
// another may be chance keeps that suspicion.
func (c *collector) explain(groups []*group) ([]*group, error) {
	if len(groups) < 2 || c.b.Options().NamesEnergy() {
		return groups, nil
	}
	x := explainer{c: c, groups: groups}
	x.byTitles()
	x.asTotals()
	x.byRelations()
	x.asBalances()
	x.dropTentative()
	return x.report()
}

// dropTentative leaves out the unknown columns that explain no register.
func (x *explainer) dropTentative() {
	for _, g := range x.groups {
		if g.reason == "" && !g.explains && x.c.layout.values[g.column].tentative {
			g.reason = unknownName
		}
	}
}

// report names the explained groups as ignored, and returns the others.
func (x *explainer) report() ([]*group, error) {
	var kept []*group
	for _, g := range x.groups {
		if g.reason == "" {
			kept = append(kept, g)
		} else if err := x.c.b.Ignore(g.label.text, g.reason, g.figures.Values); err != nil {
			return nil, err
		}
	}
	return kept, nil
}

// byTitles explains the groups whose titles name what they are, if another group has that energy.
func (x *explainer) byTitles() {
	for _, rule := range []struct {
		reason  string
		mayBe   func(g *group) bool // few columns may, so that a file with many is not compared pair by pair
		repeats func(g, other *group) bool
	}{
		{"average power; the rows of energy count", func(g *group) bool { return g.unit.kind == powerUnit }, isPowerOf},
		{"the part of another register that belongs to the day", func(g *group) bool { return g.daily && g.shape.IsRegister() }, isDailyOf},
		{"the energy that another column has, measured at another place", (*group).isProduction, isMeasuredTwice},
	} {
		for _, g := range x.groups {
			repeats := func(other *group) bool { return other != g && other.reason == "" && rule.repeats(g, other) }
			if g.reason == "" && rule.mayBe(g) && slices.ContainsFunc(x.groups, repeats) {
				g.reason = rule.reason
			}
		}
	}
}

// isPowerOf reports whether other rows of the same meters have the energy of this power.
func isPowerOf(g, other *group) bool {
	return other.unit.kind == energyUnit && other.column == g.column && !slices.ContainsFunc(g.streams, func(s *stream) bool {
		return !slices.ContainsFunc(other.streams, func(same *stream) bool { return same.id == s.id && same.direction == s.direction })
	})
}

// asBalances explains the groups whose titles name a balance that does not fit the energy, as one in money.
func (x *explainer) asBalances() {
	if !slices.ContainsFunc(x.groups, (*group).mayBeUse) {
		return
	}
	for _, g := range x.groups {
		if g.reason == "" && g.isNamedBalance() {
			g.reason = "a balance"
		}
	}
}

// isNamedBalance reports whether a title names a balance. Energy with both signs may be that of both directions.
func (g *group) isNamedBalance() bool {
	return g.label.isBalance() && (g.figures.Lowest >= 0 || g.unit.kind == noUnit)
}

func (g *group) mayBeUse() bool {
	return g.reason == "" && !g.label.isBalance() && (g.flow == "" || g.flow == string(intervals.Import))
}

// isDailyOf reports whether a register of the day grows like another one of the same flow.
func isDailyOf(g, other *group) bool {
	return other.shape.IsRegister() && !other.daily && g.named == other.named && isNear(g.energy(), other.energy(), 50)
}

func (g *group) isProduction() bool {
	return g.flow == production && !g.foreign && !g.shape.IsRegister()
}

// isMeasuredTwice reports whether a column of production has almost the values of another one, as
// the yield of an inverter and that of its modules.
func isMeasuredTwice(g, other *group) bool {
	if !other.isProduction() || g.quantity == other.quantity || g.unit.kind != other.unit.kind && other.unit.kind == powerUnit {
		return false
	}
	return g.energy() <= other.energy() && g.isNearCopyOf(other, 10)
}

// isNearCopyOf reports whether each value differs from that of another group by no more than one part of many.
func (g *group) isNearCopyOf(other *group, parts int64) bool {
	near := func(a, b entry) bool { return isNear(a.number.Micros(), b.number.Micros(), parts) }
	return slices.EqualFunc(g.streams, other.streams, func(a, b *stream) bool {
		return len(a.entries) <= len(b.entries) && slices.EqualFunc(a.entries, b.entries[:len(a.entries)], near)
	})
}

// energy returns about how much a group counts, in millionths of a kWh.
func (g *group) energy() int64 {
	if g.shape.IsRegister() {
		return g.figures.Counted
	}
	return g.signs.positive
}

// keyOf names the meter of a stream within its group.
func (g *group) keyOf(s *stream) string {
	if g.isType {
		return s.id
	}
	return s.id + "\x00" + s.category
}

// numbers returns the values of a group for comparisons.
func (g *group) numbers() evidence.Column {
	if g.compared.Meters != nil {
		return g.compared
	}
	meters := make(map[string]evidence.Series, len(g.streams))
	for _, s := range g.streams {
		meters[g.keyOf(s)] = s.series()
	}
	whole := int64(evidence.KWh)
	if one, err := intervals.FromMicros(whole).TimesTenTo(g.unit.exponent); err == nil {
		whole = one.Micros()
	}
	g.compared = evidence.NewColumn(meters, g.step, whole)
	return g.compared
}

// byRelations compares the groups with those that may have intervals, and the rest with the registers.
func (x *explainer) byRelations() {
	var candidates []int
	for i, g := range x.groups {
		if g.reason == "" && g.unit.kind != powerUnit && !g.figures.IsZero() && x.mayBeDerived(g) {
			candidates = append(candidates, i)
		}
	}
	if len(candidates) == 0 {
		return
	}
	reach := min(len(x.groups), max(2, mostPairs/len(candidates)/2))
	x.pairs = len(candidates) * min(len(x.groups)-1, 2*reach)
	for _, ofRegisters := range []bool{false, true} {
		for _, at := range slices.Backward(candidates) {
			for _, source := range x.around(at, reach) {
				if x.groups[at].reason == "" && mayBeSource(source, x.groups[at], ofRegisters) {
					x.relate(x.groups[at], source, ofRegisters)
				}
			}
		}
	}
}

// mayBeDerived reports whether a group is worth comparing. In a sheet of meters, only those that stand out are.
func (x *explainer) mayBeDerived(g *group) bool {
	first, f := x.groups[0], g.figures
	switch {
	case len(x.groups) <= fewColumns, g.shape != evidence.Intervals:
		return true
	case g.step != first.step, g.unit != first.unit:
		return true
	}
	return f.MostlyRepeats() || f.IsLevel() && f.Falls > f.Rises
}

// around returns the groups near one, the nearest first. A sheet may also have all counters after all intervals.
func (x *explainer) around(at, reach int) []*group {
	n := len(x.groups)
	var list []*group
	for distance := 1; distance <= reach; distance++ {
		if at >= distance {
			list = append(list, x.groups[at-distance])
		}
		if at+distance < n {
			list = append(list, x.groups[at+distance])
		}
	}
	if reach < n {
		list = append(list, x.groups[(at+n/2)%n])
	}
	return list
}

// mayBeSource reports whether a group may have the energy from which another follows, as intervals or as a register.
func mayBeSource(source, derived *group, asRegister bool) bool {
	switch {
	case source.reason != "", source.label.text == derived.label.text, source.unit.kind == powerUnit, contradictFlows(source, derived):
		return false
	case source.isNamedBalance():
		return false
	case asRegister:
		return source.figures.Rises > 0 && (source.shape.IsRegister() || source.shape == evidence.Unclear)
	}
	return !source.shape.IsRegister()
}

// contradictFlows reports whether one title names energy from the grid, and the other energy that is fed in or produced.
func contradictFlows(a, b *group) bool {
	gives := func(g *group) bool { return g.named == string(intervals.Export) || g.named == production }
	takes := func(g *group) bool { return g.named == string(intervals.Import) }
	return gives(a) && takes(b) || takes(a) && gives(b)
}

// relationWords describe a column by its relation to the one in %q.
var relationWords = map[evidence.Relation]string{
	evidence.Counter:   "a counter of the energy in %q",
	evidence.Balance:   "a balance that falls by the energy in %q",
	evidence.PeriodSum: "the sum of %q over a longer period",
	evidence.Copy:      "the energy in %q again",
	evidence.Multiple:  "a multiple of %q, such as its price",
}

// relate explains a group by a source, or notes a suspicion.
func (x *explainer) relate(g, source *group, asRegister bool) {
	energy := source.numbers()
	if asRegister {
		energy = energy.Increases()
	}
	found := evidence.Relate(g.numbers(), energy, x.c.days())
	switch {
	case found.Relation == evidence.Unrelated:
	case x.isProven(found, g, source) && x.yields(found, g, source, asRegister):
		x.drop(found, g, source, asRegister)
	case len(x.groups) <= fewColumns && isSuspicious(found, g, source):
		g.suspect(source, "may be "+relationWords[found.Relation])
	}
}

// isProven reports whether the numbers prove a relation, or the numbers and the titles together.
func (x *explainer) isProven(found evidence.Finding, g, source *group) bool {
	switch {
	case found.Proven(x.pairs):
		return true
	case found.Checks == 0 && x.c.b.Options().Values == intervals.RegisterValue:
		return false // Both are registers.
	case found.Relation == evidence.Counter && g.label.isRegister() && g.figures.Values == len(g.streams):
		return true // A single reading has no energy.
	case len(x.groups) > fewColumns:
		return false
	}
	switch found.Relation {
	case evidence.Counter:
		return g.label.isRegister() || found.Checks > 0 && (g.daily || g.shape.IsRegister())
	case evidence.Balance:
		return g.label.isBalance()
	case evidence.PeriodSum:
		return g.daily || g.total
	case evidence.Copy:
		return g.quantity == source.quantity || x.isDifference(g)
	default:
		return false
	}
}

// yields reports whether a group must give way to its source. Two meters can have the same values.
func (x *explainer) yields(found evidence.Finding, g, source *group, asRegister bool) bool {
	inOtherUnit := g.unit.kind == energyUnit && source.unit.kind == energyUnit && g.unit != source.unit
	isCoarser := inOtherUnit && g.numbers().Resolution >= source.numbers().Resolution
	switch found.Relation {
	case evidence.Multiple:
		return false // Either column may be the energy.
	case evidence.Copy:
		return !asRegister && !x.isDifference(source) && (isCoarser || x.isDifference(g))
	case evidence.Counter:
		return !asRegister || isCoarser || source.figures.Falls == 0 && (g.daily && !source.daily || g.figures.Falls > 0)
	default:
		return true
	}
}

// isDifference reports whether the values of a group are the differences of two readings in each row.
func (x *explainer) isDifference(g *group) bool { return x.c.layout.values[g.column].opening > 0 }

// drop leaves out one of two groups with the same energy. The relation proves the kind of the other one.
func (x *explainer) drop(found evidence.Finding, g, source *group, asRegister bool) {
	if found.Relation == evidence.Counter && !asRegister && x.c.b.Options().Values == intervals.RegisterValue {
		source.reason = fmt.Sprintf("the differences of the register in %q", g.label.text)
		g.shape, g.explains = evidence.Register, true
		return
	}
	g.reason = fmt.Sprintf(relationWords[found.Relation], source.label.text)
	source.explains = true
	if found.Relation == evidence.Balance && found.Breaks > 0 {
		x.asTopUps(g, source, asRegister)
	}
	switch {
	case found.Relation == evidence.Copy && !x.isDifference(g), found.Checks == 0:
	case !asRegister:
		source.shape = evidence.Intervals
	case found.Relation == evidence.Counter && found.Breaks == 0: // Equal steps are those of a copy too.
	case source.figures.Falls == 0:
		source.shape = evidence.Register
	}
}

// asTopUps explains the groups by whose values a balance rises.
func (x *explainer) asTopUps(balance, use *group, asRegister bool) {
	if len(x.groups) > fewColumns {
		return
	}
	energy := use.numbers()
	if asRegister {
		energy = energy.Increases()
	}
	for _, g := range x.groups {
		mayBe := g != use && g.reason == "" && !contradictFlows(g, use)
		if mayBe && evidence.AreTopUps(g.numbers(), balance.numbers(), energy, x.c.days()) {
			g.reason = fmt.Sprintf("the top-ups of the balance in %q", balance.label.text)
		}
	}
}

// isSuspicious reports whether a relation without proof is worth a question.
func isSuspicious(found evidence.Finding, g, source *group) bool {
	switch {
	case !found.Plausible(), haveOwnFlows(g, source):
		return false
	case found.Relation == evidence.Balance && found.Checks <= found.Breaks && g.figures.Highest <= 2*source.figures.Highest:
		return false // A credit lasts for more than two intervals.
	case found.Relation == evidence.Multiple:
		return g.unit.kind == noUnit && g.figures.Varies() && !arePeers(g, source)
	case found.Relation == evidence.PeriodSum && g.figures.Values == source.figures.Values && !source.figures.Varies():
		return false // Two flat rates.
	case !arePeers(g, source):
		return true
	case found.Relation == evidence.Copy, source.shape.IsRegister():
		return false
	}
	return found.Checks > found.Breaks+1 || g.figures.IsLevel() && g.figures.Lowest > source.figures.Highest
}

// isNear reports whether two numbers differ by no more than one part of many.
func isNear(a, b, parts int64) bool {
	difference := a - b
	return max(difference, -difference) <= max(a, b)/parts
}
