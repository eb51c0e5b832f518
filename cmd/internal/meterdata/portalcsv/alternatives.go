package portalcsv

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// series are words that number the parts of a flow, which count together: tariffs and phases.
var series = topicOf(`ht nt hp hc t controlled general super tarif- tariff- rate peak offpeak off on shoulder day night high low normal tag nacht hochtarif- niedertarif- dag nat laag hoog daluren piek dal
	heures pleines creuses punta llano valle fascia phase- fase- zone period periode p f l r s channel kanal tagstrom- nachtstrom- hiver ete haute basse saison`)

// neutral words say nothing about the origin or the use of energy.
var neutral = topicOf(`from to the in into of and per for by on at with my our your total- sum all aus von vom im in ins dem das der die des und fur zum zur mein- de la le les el los las du des en a al au van het een naar uit
	fra til av fran och i z ze do od przed po bilans- godzin- active activ- activa attiv- actief aktiv- wirk- czynn- act aktywn- main- mains ac gross brutto hour- hourly quarter- daily real actual gemessen- measured wolumen- energii elektrycznej
	sieci siec red rede rete reseau nettet natet net nett da na della dalla rete id no nr raw value- s`)

// isForeign reports whether a name has a word that the reader does not know. It may be that of a
// room or a device, or change the meaning of the others.
func (l label) isForeign() bool {
	return slices.ContainsFunc(l.words, func(word string) bool {
		known := isSeries(word) || isYear(word) || neutral.has(word) || units[word].kind != noUnit
		for _, t := range []topic{topicImport, topicExport, topicDelivery, topicProduction, topicEnergy, topicRegister, topicNet, topicMeter, topicTotal, topicDaily, topicUnit} {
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

// checkAlternatives returns a question if the energy of a column may be a part of another one, or
// something else. Columns count beside each other if they have different flows, are parts of one by
// tariff or phase, or if all have names of their own, as in a file of many meters.
func (c *collector) checkAlternatives(groups []*group) error {
	o := c.b.Options()
	if o.ValueColumn != "" || len(o.MeterColumns) > 0 || o.ExportColumn != "" || len(groups) > 0 && c.layout.values[groups[0].column].length > 0 {
		return nil
	}
	known := map[string]*group{} // the first column of each flow; "" for the first of all
	for _, g := range groups {
		if g.flow != "" && !g.foreign {
			known[g.flow], known[""] = cmp.Or(known[g.flow], g), cmp.Or(known[""], g)
		}
	}
	for _, g := range groups {
		other := known[g.flow]
		if other != nil && other.column != g.column && (g.flow == "" || !c.areParts(g, other)) {
			return c.askColumns(g, other, groups)
		}
	}
	return nil
}

// areParts reports whether two columns of one flow are parts of it, by tariff or phase. They are not if other times
// stand between them, or if they have the same sum in other units or intervals.
func (c *collector) areParts(g, other *group) bool {
	a, b := c.layout.values[g.column].index, c.layout.values[other.column].index
	if (g.step != other.step || g.unit != other.unit) && g.energy() > 0 && isNear(g.energy(), other.energy(), 20) ||
		slices.ContainsFunc(c.layout.otherTimes, func(i int) bool { return i > min(a, b) && i < max(a, b) }) {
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
}

func (c *collector) traitsOf(column int) traits {
	v := c.layout.values[column]
	l := c.layout.columns[v.index].label
	t := traits{l, c.layout.flow(v), c.layout.flow(v), l.quantity(), l.isForeign(), l.is(topicDaily)}
	if t.flow == "" && !t.foreign && (!l.is(topicMeter) || l.is(topicRegister)) {
		t.flow = string(intervals.Import)
	}
	return t
}

// askColumns asks whether a column counts beside another one.
func (c *collector) askColumns(unclear, known *group, groups []*group) error {
	var answers []doubt.Answer
	for _, g := range []*group{known, unclear} {
		answer := doubt.With("value-column", c.columnOf(g).ref())
		exported := slices.IndexFunc(groups, func(g *group) bool { return g.flow == string(intervals.Export) })
		if g.flow == string(intervals.Import) && exported >= 0 {
			answer = answer.And("export-column", c.columnOf(groups[exported]).ref())
		}
		answers = append(answers, answer)
	}
	var all []string
	for _, g := range groups {
		all = append(all, c.columnOf(g).ref())
	}
	if len(all) > mostNames {
		answers = append(answers, doubt.Like("--meter-columns NAME,NAME").Means("all of them"))
	} else if len(c.layout.ids) == 0 {
		answers = append(answers, doubt.With("meter-columns", strings.Join(all, ",")).Means("all of them"))
	}
	return doubt.Ask(fmt.Sprintf("the energy in %q may be a part of that in %q, or not from the meter", unclear.label.text, known.label.text), answers...)
}

func (c *collector) columnOf(g *group) *column {
	return c.layout.columns[c.layout.values[g.column].index]
}
