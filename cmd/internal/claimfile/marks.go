package claimfile

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/portalcsv"
)

// A column of words under an unknown title may be a status in any language. It needs a decision unless its title or
// its cells show that it describes the customer, the place or the tariff.

// fewWords is the highest number of different statuses or tariffs in a column.
const fewWords = 5

var (
	// labelWords name a column that describes a meter, and says nothing about its reading.
	labelWords = listOf(`name- surname firstname lastname customer- client- consumer owner tenant holder beneficiar- user household- house- family gender sex occupation business
		village- town city site- location place area region district county country province state ward zone sector community settlement estate parish subcounty lga
		street road address plot block building floor flat unit room grid minigrid project programme program cluster branch feeder transformer line pole phase
		tariff- tarif- plan package rate band tier class category segment group currency company provider operator agent officer reader collector technician staff
		make model brand manufacturer vendor technology email note- remark- comment- description weekday
		nom prenom nombre nome naam nama jina mteja kijiji mtaa kata wilaya mkoa eneo kunde- ort dorf ville commune quartier localite aldea pueblo comunidad aldeia bairro desa
		adresse direccion endereco sexe sexo categori- kategorie bemerkung- observa- maelezo`)
	// typeWords name such a column too, unless one of its cells is a sound status.
	typeWords = listOf("type kind typ tipo aina source use purpose")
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
	if typeWords.in(c.meaning.Words) || c.most(isName) {
		return false
	}
	return !c.describesMeters()
}

func (c *column) isLabelTitle() bool {
	words := c.meaning.Words
	return c.meaning.Money || labelWords.in(words) || otherStatuses.in(words) || eventWords.in(words)
}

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
