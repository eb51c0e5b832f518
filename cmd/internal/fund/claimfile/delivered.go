package claimfile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
)

// The words of the titles that are known to mean delivered energy. They are whole words, since a compound such as
// Verbrauchslimit has the meaning of its other part.
var (
	deliveredWords = listOf(`delivered delivery deliveries supplied consumed consumption usage use used sold billed claimed metered import imported
		energy electricity units quantity value wh kwh mwh gwh kilowatt watt
		verbrauch stromverbrauch energieverbrauch gesamtverbrauch tagesverbrauch monatsverbrauch istverbrauch haushaltsverbrauch abrechnungsverbrauch
		bezug netzbezug strombezug lieferung geliefert gelieferte energie wirkenergie strom menge wert
		verbruik maandverbruik stroomverbruik afname levering geleverd
		consommation conso consommee livree fournie electricite valeur
		consumo consumida consumata energia entregada suministrada fornecida erogata prelievo valor valore
		forbrug forbruk forbrukning energi kulutus zuzycie pobor odber spotreba`)
	// counterWords name the counter of that energy.
	counterWords = listOf(`register reading readings read rdg counter index cumulative accumulated lifetime totalizer
		zahlerstand zaehlerstand meterstand stand releve lectura lettura leitura odczyt`)
	// neutralWords may stand beside the others. The lists of fillers, tariffs, months and qualifiers have more.
	neutralWords = listOf(`active actual power customer household grid for by hour hours hourly daily interval off gesamt im en
		end ending closing final present latest new curr close fin finale atual nouveau nouvel neuer aktueller`)
)

// namesDelivered reports whether the words of a title are known to mean delivered energy, or its counter. One unknown
// word is enough to change the meaning, as in "Available energy".
func namesDelivered(words []string) bool {
	naming := slices.Concat(deliveredWords, counterWords)
	known := slices.Concat(naming, neutralWords, fillerWords, tariffWords, monthWords, plainQualifiers)
	return naming.in(words) && known.covers(words)
}

// isDelivered reports whether the title of a column is known to mean delivered energy. It may also name a period.
func (c *column) isDelivered() bool {
	if c.documented {
		return true
	}
	if len(c.months) == 0 {
		return namesDelivered(c.meaning.Words)
	}
	_, words := c.grid.mentions(c.title)
	return namesDelivered(slices.DeleteFunc(words, dayNumber.MatchString))
}

// checkOnlyColumn asks about the only column of values, unless its title, a flag or other columns show its meaning.
func (s *sheet) checkOnlyColumn() error {
	c := s.onlyValues()
	if c == nil || c == s.flagged || s.Options.Values != "" || c.isDelivered() {
		return nil
	}
	isRange := s.opening != nil && s.closing != nil
	if isRange || len(s.parts)+len(s.added) > 0 {
		return nil
	}
	return askDelivered(c.title, c.flag)
}

// checkOnlySeries is [sheet.checkOnlyColumn] for a table that the importer has read. The titles of a wide table name meters.
func (r *reader) checkOnlySeries(s intervals.Summary, g *grid) error {
	o := r.Options
	isStated := o.NamesEnergy() || o.ExportColumn != "" || o.Values != ""
	isKnown := slices.ContainsFunc(s.Layouts, func(l doubt.Layout) bool { return l.IsKnown })
	if isStated || isKnown || s.Layout != intervals.Long || len(s.ValueColumns) != 1 {
		return nil
	}
	title := s.ValueColumns[0]
	if namesDelivered(portalcsv.WordsOf(title)) {
		return nil
	}
	if g != nil && g.PlaceOf(title) >= 0 && g.columns[g.PlaceOf(title)].isDelivered() {
		return nil
	}
	return askDelivered(title, title)
}

func askDelivered(title, flag string) error {
	problem := fmt.Sprintf("the header %.40q is not known to mean delivered energy, and no other column has that", cmp.Or(title, flag))
	return doubt.Ask(problem, doubt.With("value-column", flag).Means("it counts delivered energy"))
}
