package portalcsv

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// category is the meaning of a text that distinguishes the registers of a meter.
type category struct {
	direction intervals.Direction
	reason    string // why its rows are not electricity from or into the grid
}

// describe returns the meaning of a category, which most rows share with others.
func (c *collector) describe(text string) category {
	if text == "" {
		return category{}
	}
	return c.known.get(text, categoryOf)
}

func categoryOf(text string) category {
	l, u := newLabel(text), headerUnit(text)
	out := category{direction: l.direction(), reason: l.asideReason()}
	switch {
	case u.kind == otherUnit:
		out.reason = u.reason
	case l.is(topicGas):
		out.reason = "gas"
	case l.is(topicCost) && !l.is(series): // The low rate is a tariff.
		out.reason = money
	case out.direction == "" && l.is(topicOther) && !l.is(topicProduction) && !l.is(topicEnergy):
		out.reason = "not energy"
	}
	return out
}

// dropRepeated leaves out the rows of a meter that repeat the energy of others at the same times:
// the difference of import and export, and the total of tariffs.
func (c *collector) dropRepeated(list []*stream) ([]*stream, error) {
	has := func(d intervals.Direction) bool {
		return slices.ContainsFunc(list, func(s *stream) bool { return s.direction == d })
	}
	both := has(intervals.Import) && has(intervals.Export)
	var kept []*stream
	for _, s := range list {
		reason := ""
		switch sum, others := sumBeside(s, list); {
		case both && s.direction == intervals.Net:
			reason = "the difference of import and export"
		case others > 0 && newLabel(s.category).namesTotal() && isRounded(sum, sumOf(s)):
			reason = "the sum of other rows"
		case others > 0 && newLabel(s.category).is(topicTotal):
			return nil, fmt.Errorf("the rows of %q may have the energy of other rows again: import the file without them", s.category)
		}
		if reason == "" {
			kept = append(kept, s)
		} else if err := c.b.Ignore(strings.TrimSpace(s.id+" "+s.category), reason, len(s.entries)); err != nil {
			return nil, err
		}
	}
	return kept, nil
}

// sumBeside adds up the other streams with the same direction. Those of a register count too, as
// its readings add up like its energy.
func sumBeside(s *stream, list []*stream) (sum int64, others int) {
	for _, other := range list {
		if other != s && other.direction == s.direction {
			sum = evidence.Sum(sum, sumOf(other))
			others++
		}
	}
	return sum, others
}

func sumOf(s *stream) (sum int64) {
	for _, e := range s.entries {
		sum = evidence.Sum(sum, e.number.Micros())
	}
	return sum
}

// explainMeters finds the rows that have the sum of the other meters in a column. It leaves them out if their name is
// that of a total, and asks about any other.
func (c *collector) explainMeters(groups []*group) error {
	if len(c.layout.ids) == 0 {
		return nil
	}
	for _, g := range groups {
		s, isSum := c.findSumOfMeters(g)
		if s == nil {
			continue
		}
		if isSum && cell.IsTotal(s.id) {
			g.streams = slices.DeleteFunc(g.streams, func(other *stream) bool { return other == s })
			c.measure([]*group{g})
			if err := c.b.Ignore(c.nameOf(s), "the sum of other rows", len(s.entries)); err != nil {
				return err
			}
		} else if len(c.b.Options().Meters) == 0 {
			problem := fmt.Sprintf("the rows of %q may be the sum of other meters", s.id)
			return doubt.Ask(problem, c.allMetersBut(s, g).Means("without them"), doubt.With("meter", "*").Means("all of them"))
		}
	}
	return nil
}

// findSumOfMeters returns the stream that is a total by its name or by its values, and whether it has the sum of the others.
func (c *collector) findSumOfMeters(g *group) (found *stream, isSum bool) {
	if len(g.streams) < 2 {
		return nil, false
	}
	var all, largest int64
	counting := 0
	for _, s := range g.streams {
		sum := sumOf(s)
		all = evidence.Sum(all, sum)
		if sum > 0 {
			counting++
		}
		if sum > largest || found == nil {
			found, largest = s, sum
		}
	}
	if at := slices.IndexFunc(g.streams, func(s *stream) bool { return cell.IsTotal(s.id) }); at >= 0 {
		return g.streams[at], isRounded(all-sumOf(g.streams[at]), sumOf(g.streams[at]))
	}
	if counting > 2 && isRounded(all-largest, largest) && c.isSumInEachRow(found, g) {
		return found, true
	}
	return nil, false
}

func (c *collector) isSumInEachRow(total *stream, g *group) bool {
	columnOf := func(s *stream) evidence.Column {
		return evidence.NewColumn(map[string]evidence.Series{"": s.series()}, g.step, evidence.KWh)
	}
	var parts []evidence.Column
	for _, s := range g.streams {
		if s != total && s.id != total.id {
			parts = append(parts, columnOf(s))
		}
	}
	if len(parts) < 2 || total.neverFalls() && !g.mayCount() {
		return false
	}
	found := evidence.Relate(columnOf(total), evidence.Add(parts...), c.days())
	return found.Relation == evidence.Copy && found.Proven(1)
}

// allMetersBut returns the answer that selects the other meters of a group.
func (c *collector) allMetersBut(left *stream, g *group) doubt.Answer {
	answer := doubt.Like("--meter NAME for each other meter")
	if len(g.streams) > mostNames || len(c.layout.values) > 1 {
		return answer
	}
	for _, s := range g.streams {
		if s != left {
			answer = answer.And("meter", c.nameOf(s))
		}
	}
	return answer
}

// explainRows explains the types of rows in each group.
func (c *collector) explainRows(groups []*group) ([]*group, error) {
	var all []*group
	for _, g := range groups {
		parts, err := c.explainTypes(g)
		if err != nil {
			return nil, err
		}
		all = append(all, parts...)
	}
	return all, nil
}

// explainTypes treats the types of rows like columns, since some platforms write the use, the counter and the credit
// below each other. It returns the group itself if the types are alike, else a group for each type that counts.
func (c *collector) explainTypes(g *group) ([]*group, error) {
	if !slices.ContainsFunc(g.streams, func(s *stream) bool { return s.category != "" }) {
		return []*group{g}, nil
	}
	types := groupBy(g.streams, func(s *stream) string { return s.category })
	if len(types) < 2 || len(types) > fewColumns || g.unit.kind == powerUnit {
		return []*group{g}, nil
	}
	var parts []*group
	for _, streams := range types {
		parts = append(parts, g.partOf(streams))
	}
	c.measure(parts)
	x := explainer{c: c, groups: parts}
	x.byRelations()
	x.asBalances()
	kept, err := x.report()
	if err != nil {
		return nil, err
	}
	followOthers(kept)
	usual := usualGroup(kept)
	if err := c.checkTypes(kept, usual); err != nil {
		return nil, err
	}
	if len(kept) == len(parts) && !slices.ContainsFunc(kept, usual.isOtherKind) {
		return []*group{g}, nil
	}
	for _, part := range kept {
		part.traits = g.traits
		part.suspicions = g.suspicions
	}
	return kept, nil
}

// partOf returns a group for the streams of one type, which takes the place of the title.
func (g *group) partOf(streams []*stream) *group {
	l := newLabel(streams[0].category)
	if g.label.isRegister() {
		l.words = append(l.words, g.label.words...)
	}
	flow := string(streams[0].direction)
	if flow == "" && l.is(topicProduction) {
		flow = production
	}
	t := traits{label: l, named: flow, flow: flow, quantity: l.quantity(), foreign: l.isForeign(), daily: l.is(topicDaily), total: l.namesTotal()}
	return &group{column: g.column, unit: g.unit, streams: streams, traits: t, isType: true}
}

// isOtherKind reports whether only one of two groups with energy is a register or a balance.
func (g *group) isOtherKind(other *group) bool {
	isUse := func(g *group) bool { return !g.mayCount() && g.shape != evidence.Falling }
	return isUse(g) != isUse(other) && !g.figures.IsZero() && !other.figures.IsZero()
}

// checkTypes asks which types of rows count if one may be no further energy, unless the options choose among them.
func (c *collector) checkTypes(parts []*group, usual *group) error {
	at := slices.IndexFunc(parts, func(g *group) bool {
		isSuspect := slices.ContainsFunc(g.suspicions, func(s suspicion) bool { return s.other.reason == "" })
		return isSuspect || g.isOtherKind(usual) && !haveOwnFlows(g, usual)
	})
	if o := c.b.Options(); at < 0 || len(o.Meters) > 0 || len(o.Claim.Channels) > 0 {
		return nil
	}
	var answers []doubt.Answer
	for _, part := range parts {
		answer := doubt.Like("--meter " + phrase.Quote("NAME/"+part.label.text))
		if len(part.streams) <= mostNames {
			for _, s := range part.streams {
				answer = answer.And("meter", c.nameOf(s))
			}
		}
		answers = append(answers, answer)
	}
	answers = append(answers, doubt.With("meter", "*").Means("all of them"))
	return doubt.Ask(fmt.Sprintf("the rows of %q may be a counter, a balance or a sum beside the other rows", parts[at].label.text), answers...)
}
