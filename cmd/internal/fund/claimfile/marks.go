package claimfile

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
)

// A column of words under an unknown title may be a status in any language. It needs a decision unless its title or
// its cells show that it describes the customer, the place or the tariff.

// fewWords is the highest number of different statuses or tariffs in a column.
const fewWords = 5

var (
	// labelWords name a column that describes a meter, and says nothing about its reading.
	labelWords = listOf(`name- surname firstname lastname customer- client- consumer owner tenant holder beneficiar- user household- house- family gender sex women female youth productive
		occupation business
		village- town city site- location place area region district county country province state ward zone sector community settlement estate parish subcounty lga
		street road address plot block building floor flat unit room grid minigrid project programme program cluster branch feeder transformer line pole phase
		tariff- tarif- plan package rate band tier class category segment group currency company provider operator agent officer reader collector technician staff
		make model brand manufacturer vendor technology email note- remark- comment- description weekday weather tou prepaid postpaid subsid- kit system product
		nom prenom nombre nome naam nama jina mteja kijiji mtaa kata wilaya mkoa eneo kunde- ort dorf ville commune quartier localite aldea pueblo comunidad aldeia bairro desa
		adresse direccion endereco sexe sexo categori- kategorie bemerkung- observa- maelezo`)
	// typeWords name such a column too, unless one of its cells is a sound status.
	typeWords = listOf("type kind typ tipo aina source use purpose")
	// labelFillers may stand beside the words of a label.
	labelFillers = listOf("of by the de du la ya meter type no id code full first last led headed owned")
)

// marksRows reports whether a column without a role has few words that set some rows apart from others.
func (c *column) marksRows() bool {
	cells := c.distinct()
	isSame := len(cells) == 1 && c.isAlwaysFilled()
	if len(cells) == 0 || len(cells) > fewWords || isSame || c.documented || c.isLabelTitle() {
		return false
	}
	if slices.ContainsFunc(cells, isSound) {
		return true
	}
	if typeWords.in(c.meaning.Words) || c.mentionsLabel() || c.most(isName) || c.all(isTariff) {
		return false
	}
	return !c.describesMeters()
}

func isLabel(word string) bool {
	return labelWords.has(word) || otherStatuses.has(word) || eventWords.has(word)
}

// mentionsLabel reports whether a word of the title names a label. Valid and Connected name a status.
func (c *column) mentionsLabel() bool {
	words := c.meaning.Words
	return !isSoundTitle(words) && (c.meaning.Money || slices.ContainsFunc(words, isLabel))
}

// isLabelTitle reports whether the title names a label and nothing else, unlike Site check.
func (c *column) isLabelTitle() bool {
	isOther := func(word string) bool { return !isLabel(word) && !labelFillers.has(word) && !statusTitles.has(word) }
	return c.mentionsLabel() && !slices.ContainsFunc(c.meaning.Words, isOther)
}

func isTariff(cell string) bool { return tariffWords.in(portalcsv.WordsOf(cell)) }

func isSound(cell string) bool {
	words := portalcsv.WordsOf(cell)
	return len(words) > 0 && soundWords.covers(words)
}

// isName reports whether a cell has a number, or several words that each begin with a capital, as Ada Okoro does.
func isName(cell string) bool {
	words := strings.Fields(cell)
	isSmall := func(word string) bool { return !unicode.IsUpper([]rune(word)[0]) }
	isTitled := len(words) > 1 && !slices.ContainsFunc(words, isSmall) && cell != strings.ToUpper(cell)
	return hasDigit(cell) || isTitled
}

// describesMeters reports whether each meter has its own word, or keeps its word through several rows.
func (c *column) describesMeters() bool {
	const few = 3
	g := c.grid
	byMeter := map[string]string{}
	for _, at := range g.sample {
		name, cell := g.meter.of(g.Rows[at]), c.of(g.Rows[at])
		if before, has := byMeter[name]; has && before != cell {
			return false
		}
		byMeter[name] = cell
	}
	hasOwnWords := len(c.distinct()) == len(byMeter) && len(byMeter) >= few
	return hasOwnWords || len(g.sample) >= few*len(byMeter)
}

// hasMarksIn reports whether only its cells show that the column with a title has statuses. The grid may be nil.
func (g *grid) hasMarksIn(title string) bool {
	if g == nil {
		return false
	}
	at := g.PlaceOf(title)
	return at >= 0 && !g.columns[at].meaning.Quality && !g.columns[at].isStatus() && g.columns[at].marksRows()
}
