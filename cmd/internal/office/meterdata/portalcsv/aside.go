package portalcsv

// aside is a kind of energy or power that the meter at the grid does not count, or that another
// column has too.
type aside struct {
	reason string
	words  topic
}

const (
	battery    = "energy into or out of a battery"
	aPart      = "a part of another column"
	comparison = "a forecast, a target or another comparison"
)

// averages are words for comparisons of energy. The average of power is energy.
var averages = topicOf(`average- avg durchschnitt- mittelwert- moyenne- media gemiddeld- gjennomsnitt- gennemsnit-`)

var asides = []aside{
	{battery, topicOf(`batter- batterij- akku- accu akumulator- bateri- speicher- powerwall- discharg- charged entlad- beladung- rozladowan- ladowani-`)},
	{"heat", topicOf(`heat fernwarme- warme warmemenge- warmte fjernvarme- fjarrvarme- chaleur- teleriscald- cieplo- ciepla kaukolampo- steam`)},
	{comparison, topicOf(`forecast- prognos- -prognose predict- previs- prevu- pronostic- expected erwartet- budget- target- ziel- objectif- objetivo- obiettivo- planned geplant- baseline-
		benchmark- neighbo- nachbar- voisin- vecin- vicin- buren similar efficient vorjahr- vorjahres- nominal- nenn- installed installiert-`)},
	{"a limit", topicOf(`limit- -limit -grenze -grenzwert abregel- threshold- grenswaarde- limite`)},
	{aPart, topicOf(`varav heraf hvorav josta davon thereof waarvan dont restnetz- restbezug- anteil- ideell- eigendeckung- energiegemeinschaft- community-`)},
	{"losses", topicOf(`loss losses verlust- -verlust -verluste perte- perdid- perdit- verlies- straty`)},
	{"avoided or saved", topicOf(`avoided saved saving- gespart- vermieden- einspar-`)},
}

// IsAside reports whether a title names energy that is not imported, such as a forecast or a part of another column.
func IsAside(title string) bool { return newLabel(title).asideReason() != "" }

// asideReason returns the reason why the energy with this name is not imported, or "".
func (l label) asideReason() string {
	if l.mentions("last year", "previous year") {
		return "another year"
	}
	if l.has("of", "which") || l.has("di", "cui") || l.has("w", "tym") {
		return aPart
	}
	for _, one := range asides {
		if l.is(one.words) && !(one.reason == "heat" && l.is(pumps)) {
			return one.reason
		}
	}
	return ""
}

// pumps are words for a heat pump, which uses electricity.
var pumps = topicOf(`pump- pomp-`)
