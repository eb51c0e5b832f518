package portalcsv

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// series are words that number the parts of a flow, which count together: tariffs and phases.
var series = topicOf(`ht nt hp hc t controlled general super tarif- tariff- rate peak offpeak off on shoulder day night high low normal tag nacht hochtarif- niedertarif- dag nat laag hoog daluren piek dal
	heures pleines creuses punta llano valle fascia phase- fase- zone period periode p f l r s channel kanal tagstrom- nachtstrom- hiver ete haute basse saison`)

// neutral words say nothing about the origin or the use of energy.
var neutral = topicOf(`from to the in into of and per for by on at with my our your total- sum all aus von vom im in ins dem das der die des und fur zum zur mein- de la le les el los las du des en a al au van het een naar uit
	fra til av fran och i z ze do od przed po bilans- godzin- active activ- activa attiv- actief aktiv- wirk- czynn- act aktywn- main- mains ac gross brutto hour- hourly quarter- daily real actual gemessen- measured wolumen- energii elektrycznej
	sieci siec red rede rete reseau nettet natet net nett da na della dalla rete id no nr raw value- s`)

// vocabulary has the topics of energy and its flows.
var vocabulary = []topic{topicImport, topicExport, topicDelivery, topicProduction, topicEnergy, topicRegister, topicNet, topicMeter, topicTotal, topicDaily, topicUnit}

// isForeign reports whether a name has a word that the reader does not know. It may be that of a
// room or a device, or change the meaning of the others.
func (l label) isForeign() bool {
	return slices.ContainsFunc(l.words, func(word string) bool {
		known := isSeries(word) || isYear(word) || neutral.has(word) || units[word].kind != noUnit
		for _, t := range vocabulary {
			known = known || t.has(word)
		}
		return !known
	})
}

// isSeries reports whether a word is a small number, a letter with any number, or the name of a tariff or phase.
func isSeries(word string) bool {
	letters := strings.TrimRight(word, "0123456789")
	return len(letters) == 1 || len(word)-len(letters) < 4 && (letters == "" || series.has(letters))
}

func isYear(word string) bool { return len(word) == 4 && word > "1990" && word < "2100" }

// quantity returns the words of a name that are the same for all parts of a flow.
func (l label) quantity() string {
	var kept []string
	for _, word := range l.words {
		switch {
		case isYear(word):
			kept = append(kept, word)
		case !isSeries(word) && !neutral.has(word) && units[word].kind == noUnit && strings.Trim(word, "0123456789") != "":
			kept = append(kept, strings.TrimRight(word, "0123456789"))
		}
	}
	return strings.Join(kept, " ")
}

// suspicion is a reason why a column may not count beside another one.
type suspicion struct {
	other *group
	words string // with %q for the title of the other one
}

func (g *group) suspect(other *group, words string) {
	g.suspicions = append(g.suspicions, suspicion{other, words})
}

// checkAlternatives returns a question if a column that nothing explains may still be no further energy. Columns
// count beside each other if they have different flows, are parts of one by tariff or phase, have titles of one
// pattern, or are at least three alike, as in a sheet of meters.
func (c *collector) checkAlternatives(groups []*group) error {
	o := c.b.Options()
	if o.NamesEnergy() || len(groups) == 0 || c.layout.values[groups[0].column].length > 0 {
		return nil
	}
	if g := groups[0]; len(groups) == 1 && c.isDoubtful(g) {
		return c.layout.askValueColumn(fmt.Sprintf("the column %q may have energy or something else", g.label.text))
	}
	if o.ExportColumn == "" {
		c.suspectFlows(groups)
	}
	usual := usualGroup(groups)
	for i, g := range groups {
		if words := c.unlike(g, usual, len(groups)); words != "" {
			g.suspect(usual, words)
		}
		if c.isDoubtful(g) {
			g.suspect(groups[(i+1)%len(groups)], unknownMeaning)
		}
	}
	c.suspectStrangers(groups)
	for _, g := range groups {
		for _, s := range g.suspicions {
			if s.other.reason == "" && (o.Layout != intervals.Wide || s.words == mayBePart) {
				return c.askColumns(g, s, groups)
			}
		}
	}
	return nil
}

const (
	mayBePart      = "may be a part of the energy in %q, or not from the meter"
	unknownMeaning = "has an unknown meaning beside %q"
)

func (c *collector) isDoubtful(g *group) bool {
	return c.layout.values[g.column].doubtful && !g.explains
}

// suspectFlows suspects each column whose flow another one has, and each of unknown meaning beside a known flow.
func (c *collector) suspectFlows(groups []*group) {
	known := map[string]*group{} // the first column of each flow; "" for the first of all
	for _, g := range groups {
		if g.flow != "" && !g.foreign {
			known[g.flow], known[""] = cmp.Or(known[g.flow], g), cmp.Or(known[""], g)
		}
	}
	for _, g := range groups {
		other := known[g.flow]
		if g.flow == string(intervals.Net) {
			other = cmp.Or(known[string(intervals.Import)], other)
		}
		if other != nil && other.column != g.column && (g.flow == "" || !c.areParts(g, other)) {
			g.suspect(other, mayBePart)
		}
	}
}

// suspectStrangers suspects columns whose titles do not show that they are peers: if they have almost the same
// values, or if only one of two has a title of energy. Two names, such as roof and barn, are two meters with a note.
// A person who names the meters knows the columns.
func (c *collector) suspectStrangers(groups []*group) {
	named := c.b.Options().Meters
	if len(groups) > fewColumns || len(named) > 0 && !slices.Contains(named, "*") {
		return
	}
	for i, g := range groups {
		for _, other := range groups[:i] {
			switch {
			case !c.areStrangers(g, other):
			case g.figures.Falls > 0 && g.figures.Values > 2 && g.isNearCopyOf(other, 30):
				g.suspect(other, "has almost the values of %q, as a second meter of the same energy has")
			case len(groups) > 2:
			case g.foreign != other.foreign:
				g.suspect(other, "may be a further meter beside %q, or something else, such as gas or money")
			default:
				c.b.Note("the columns %q and %q count as two meters; if one has gas or money, add --ignore-column", other.label.text, g.label.text)
			}
		}
	}
}

// areStrangers reports whether two columns have values, and titles that are not ids, flows, tariffs or of one pattern.
func (c *collector) areStrangers(a, b *group) bool {
	switch {
	case a.column == b.column, a.figures.IsZero(), b.figures.IsZero(), a.isAddend && b.isAddend:
		return false
	case arePeers(a, b), hasDigit(a.label.text) && hasDigit(b.label.text) && a.foreign && b.foreign:
		return false
	case a.flow != "" && b.flow != "": // see suspectFlows
		return false
	}
	return c.b.Options().ExportColumn == "" && !(a.label.is(series) && b.label.is(series))
}

// usualGroup returns the group that most probably has energy: a small one of those that explain others, else of those
// with intervals, else of all.
func usualGroup(groups []*group) *group {
	list := groups
	for _, wanted := range []func(*group) bool{
		func(g *group) bool { return !g.figures.IsZero() },
		func(g *group) bool { return g.flow != string(intervals.Export) && g.flow != production },
		func(g *group) bool { return g.explains },
		func(g *group) bool { return g.shape == evidence.Intervals },
	} {
		if some := slices.DeleteFunc(slices.Clone(list), func(g *group) bool { return !wanted(g) }); len(some) > 0 {
			list = some
		}
	}
	list = slices.SortedStableFunc(slices.Values(list), func(a, b *group) int { return cmp.Compare(a.figures.Highest, b.figures.Highest) })
	return list[(len(list)-1)/4]
}

// unlike returns the words for a difference between two groups that two meters would not have, or "".
func (c *collector) unlike(g, usual *group, columns int) string {
	peers, few := arePeers(g, usual), columns <= fewColumns
	switch {
	case g.column == usual.column, g.figures.IsZero(), haveOwnFlows(g, usual), g.explains && !c.isUnknownBesideMeter(g, usual):
		return ""
	case c.isUnknownBesideMeter(g, usual):
		return unknownMeaning
	case peers && c.b.Options().Values != "" && !few:
		return ""
	case g.mayCount() != usual.mayCount() || g.shape == evidence.Falling:
		return "may be a counter or a balance beside %q"
	case g.isSparserThan(usual):
		return "has fewer values than %q, as a sum or a counter of each day has"
	case few && c.isOutOfScale(g, usual):
		return "has values of another size than %q"
	case few && !peers && g.foreign && (usual.explains || g.unit.kind == noUnit && g.figures.Values < 3):
		return unknownMeaning
	}
	return ""
}

// isUnknownBesideMeter reports whether a title is unknown, and cannot name a meter because each row does. Titles that
// differ from the usual one only in a number, such as that of a phase, have its meaning.
func (c *collector) isUnknownBesideMeter(g, usual *group) bool {
	return len(c.layout.ids) > 0 && g.foreign && !g.label.is(series) && !arePeers(g, usual)
}

// mayCount reports whether a group may be a register.
func (g *group) mayCount() bool { return g.shape.IsRegister() || g.shape == evidence.Unclear }

// isSparserThan reports whether a group has at most a value a day, and another one several.
func (g *group) isSparserThan(other *group) bool {
	isDaily := g.step >= dayMs-hourMs || g.figures.Values == len(g.streams)
	return isDaily && other.figures.Values >= 2*g.figures.Values
}

// isOutOfScale reports whether the values of a group are far above those of another, as those of a voltage, a
// balance or another unit are. Many values with a unit of energy may be those of a large customer.
func (c *collector) isOutOfScale(g, other *group) bool {
	const manyValues = 10
	f := g.figures
	scale := max(other.figures.Highest, -other.figures.Lowest)
	switch {
	case g.mayCount() && other.mayCount() && c.b.Options().Values != intervals.IntervalEnergy:
		return false
	case g.shape.IsRegister() && other.shape.IsRegister(), g.unit.kind != noUnit && f.Values >= manyValues:
		return false
	case f.IsLevel():
		return f.Lowest/otherScale > scale
	}
	return f.Highest/otherScale/otherScale > scale && !arePeers(g, other)
}

// arePeers reports whether two titles differ only in a number, a letter, a tariff or a phase.
func arePeers(a, b *group) bool { return a.quantity == b.quantity && a.unit == b.unit }

// haveOwnFlows reports whether the titles of two groups name different flows.
func haveOwnFlows(a, b *group) bool {
	isNamed := func(g *group) bool { return g.flow != "" && g.flow != string(intervals.Net) }
	return isNamed(a) && isNamed(b) && a.flow != b.flow
}

// areParts reports whether two columns of one flow are parts of it, by tariff or phase. They are not if one is a
// total, if other times stand between them, or if they have the same sum in other units or intervals.
func (c *collector) areParts(g, other *group) bool {
	a, b := c.layout.values[g.column].index, c.layout.values[other.column].index
	if (g.step != other.step || g.unit != other.unit) && g.energy() > 0 && isNear(g.energy(), other.energy(), 20) ||
		slices.ContainsFunc(c.layout.otherTimes, func(i int) bool { return i > min(a, b) && i < max(a, b) }) {
		return false
	}
	if g.total != other.total && g.figures.Varies() && other.figures.Varies() {
		return false
	}
	return g.quantity == other.quantity || g.label.is(series) && other.label.is(series) && !g.foreign && !other.foreign
}

// traits are the facts about the name of a column.
type traits struct {
	label          label
	named, flow    string // the flow that it names; that, or import for energy without any other word
	quantity       string
	foreign, daily bool
	total          bool
}

func (c *collector) traitsOf(column int) traits {
	v := c.layout.values[column]
	l := c.layout.columns[v.index].label
	t := traits{l, c.layout.flow(v), c.layout.flow(v), l.quantity(), l.isForeign(), l.is(topicDaily), l.namesTotal()}
	if t.flow == "" && !t.foreign && (!l.is(topicMeter) || l.is(topicRegister)) {
		t.flow = string(intervals.Import)
	}
	return t
}

// askColumns asks whether a column counts beside another one.
func (c *collector) askColumns(unclear *group, s suspicion, groups []*group) error {
	var answers []doubt.Answer
	exported := slices.IndexFunc(groups, func(g *group) bool { return g.flow == string(intervals.Export) })
	for _, g := range []*group{s.other, unclear} {
		answer := doubt.With("value-column", c.columnOf(g).ref())
		if g.flow == string(intervals.Import) && exported >= 0 {
			answer = answer.And("export-column", c.columnOf(groups[exported]).ref())
		}
		answers = append(answers, answer)
	}
	if len(groups) > 2 {
		for _, g := range toIgnore(unclear, s.other, groups) {
			answers = append(answers, doubt.With("ignore-column", c.columnOf(g).ref()))
		}
	}
	answers = append(answers, c.asOpeningAndClosing(unclear, s.other)...)
	answers = append(answers, c.allColumns(groups).Means("all of them"))
	problem := fmt.Sprintf("the column %q "+s.words, unclear.label.text, s.other.label.text)
	return doubt.Ask(problem, answers...)
}

// toIgnore returns the groups that a person may want to leave out, the two in question first.
func toIgnore(unclear, other *group, groups []*group) []*group {
	const shown = 6
	list := []*group{unclear, other}
	for _, g := range groups {
		if len(groups) <= shown && !slices.Contains(list, g) {
			list = append(list, g)
		}
	}
	return list
}

// asOpeningAndClosing returns the answer that two groups have the readings at both ends of each interval, if they can.
func (c *collector) asOpeningAndClosing(opening, closing *group) []doubt.Answer {
	if opening.figures.Highest > closing.figures.Highest {
		opening, closing = closing, opening
	}
	a, b := opening.figures, closing.figures
	if a.Falls+b.Falls > 0 || a.Values != b.Values || a.Lowest > b.Lowest || a.Highest < b.Highest/2 {
		return nil
	}
	answer := doubt.With("value-column", c.columnOf(closing).ref()).And("opening-column", c.columnOf(opening).ref())
	return []doubt.Answer{answer.Means("their difference")}
}

// allColumns returns the answer that each group counts.
func (c *collector) allColumns(groups []*group) doubt.Answer {
	if len(groups) > mostNames {
		hasPart := func(g *group) bool {
			return slices.ContainsFunc(g.suspicions, func(s suspicion) bool { return s.words == mayBePart })
		}
		if len(c.layout.ids) > 0 || slices.ContainsFunc(groups, hasPart) {
			return doubt.Like("--meter-columns NAME,NAME")
		}
		return doubt.With("layout", string(intervals.Wide))
	}
	var all []string
	for _, g := range groups {
		all = append(all, c.columnOf(g).ref())
	}
	answer := doubt.With("meter-columns", strings.Join(all, ","))
	if len(c.layout.ids) > 0 {
		answer = answer.And("meter-column", c.layout.columns[c.layout.ids[0]].ref())
	}
	return answer
}

func (c *collector) columnOf(g *group) *column {
	return c.layout.columns[c.layout.values[g.column].index]
}
