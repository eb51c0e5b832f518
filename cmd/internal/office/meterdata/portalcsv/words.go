package portalcsv

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// topic is a subject that the name of a column or the text of a cell can have, given by its words.
type topic []term

// The topics have their words in the common languages of portals, folded. A word
// with a hyphen at one end may continue there; all others are whole words.
var (
	topicStart = topicOf(`start- from von ab begin- beginn- debut- du desde inicio- da dal inizio- van vanaf od fra- opening`)
	topicEnd   = topicOf(`end ends ende ending endtime enddate endzeit enddatum to until till bis fin fine hasta al tot einde- do til slut- thru through closing`)
	topicDate  = topicOf(`date- datum- fecha- data dato when timestamp- unix- epoch- time- zeit- tid- tiempo- horodat- heure- ora ts day tag jour dia dag giorno measured_at measured reading_datetime
		interval_start period-`)
	topicHour = topicOf(`hour- hora- stunde- heure- ora ore uur std he period- settlement interval- intervall- periodo- quarter- viertelstunde- time-
		tijd- tid timme- time godzina- uhrzeit- zeit klok- sp`)
	topicMeter = topicOf(`meter- zahler- zaehler- zahlpunkt- zaehlpunkt- messstelle- messlokation- marktlokation- malo melo nmi esiid mpan mprn ean- cups prm pdl pod gsrn
		serial- seriennummer- device- gerat- geraet- site- household- customer- kunde- lclid entity- sensor- compteur- contador- contatore- contract-
		vertrag- installation- anlage- plant- inverter- wechselrichter- aansluit- maler- malepunkt- mittauspiste- kayttopaik- wohnung- raum room- apartment- flat logement- vivienda- lokal- matare- licznik- account- point- punkt- property- building- nr`)
	topicCategory = topicOf(`register- type- typ direction- richtung- energierichtung- channel- kanal- flow- obis- kennzahl- description- omschrijving- beschreibung- bezeichnung-
		grandeur- sparte- medium commodity- fuel- energietrager- fluide- measure- messgrosse- variable- parameter- stream- field tipo- sens art name- metric- series- grootheid- tariff- tarif- status`)
	topicQuality = topicOf(`quality- qualitat- qualitaet- qualite- calidad- qualita- kwaliteit- status- statut- estado- stato ersatzwert- estimat- flag- validat- validier- validit-
		plausib- metodo- obtencion- metodoobtencion nature- kennzeichen- herkunft- actual- readtype source`)
	topicUnit = topicOf(`unit units uom einheit- unite unidad- unita eenheid- enhet- enhed- jednostka-`)
	topicCost = topicOf(`-cost- termino -price- -preis- -kosten- prix- cout- coste- precio- importe costo- -prezzo- -prijs- betrag- montant- pris- bill- -rate charges amount- bedrag- revenue- savings- credit- spend- earning- erlos- vergutung- rechnung- facture- belopp- kwota- cena-`)
	topicGas  = topicOf(`gas gaz kaasu- aardgas- -erdgas- gasverbrauch- gasusage- gasconsumption-`)
	// topicOther is neither energy nor a part of the row's identity.
	topicOther = topicOf(`temp temp- -temperatur- humidity- feuchte- soc soe battery_level ladezustand- autark- autarq- selfsufficiency voltage- spannung- tension- voltaje- current currently- instant- momentan- actueel- ampere- stromstarke- courant- corriente-
		freq- frequenz- factor cosphi co2- carbon- emission- -irradi- -einstrahlung- radiation- wind- wasser- water- eau agua- -reactive- -blind- -reaktiv- apparent- scheinleistung- speed- count- days tage`)
	topicPeak       = topicOf(`max max- maximum- peak- spitze- hochst- hoechst- pico- punta- min minimum- contracted- subscribed-`)
	topicRegister   = topicOf(`register- registers meterreading- meterstand- zahlerstand- zaehlerstand- -stand index- indice cumul- kumul- lifetime- counter- lectura- lettura- avlasning- aflasning- odczyt- stan totalizer- totaliser- accumulat- akkumul- etotal gesamtertrag-`)
	topicNet        = topicOf(`net nett netto- neto- differenz- difference- ecart diferencia- differenza- verschil roznica- zbilans- netusage netenergy saldo- balance- solde- bilan- bilanz-`)
	topicExport     = topicOf(`ruckliefer- ylijaama- eingespeis- ret -export- -einspeis- feedin- feed injec- injet- -inject- inyec- inyect- innmat- refoul- terug- retour- return- surplus- -exceden- -vertid- -immess- cedut- -uberschuss- -ueberschuss- inmatning- sold reverse received oddan- eksport- esport- exporte- fed`)
	topicDelivery   = topicOf(`lieferung- geliefert- levering- leverans- leveret levert livraison livree dodavk-`)
	topicProduction = topicOf(`-produc- -produk- -produz- -generat- prodott- tuotanto- vyrob- -generac- generad- gerada- solar- -solar pv photovolt- fotovolt- yield- -ertrag- -erzeug- opwek- opgewek- harvest- inverter- wechselrichter- zonne-`)
	topicImport     = topicOf(`-import- house entnahme- entnommen- odber- kulutus- odebran- -consum- consom- conso usage- use used -verbrauch- -bezug- soutir- prelev- prelievo- afname- verbruik- forbrug- forbruk- uttag- pobor- pobran- zuzycie- purchas- bought load- last- delivered- geleverd- demand-
		household- home grid- netz- supply- strom-`)
	topicEnergy = topicOf(`energy- -energi- energie- -energie- electric- elektr- electri- elettric- strom- kwh wh mwh power- leistung- puissance- potencia- potenza- vermogen- effekt- watt- value- wert- valeur- valor- valore- waarde- varde- vaerdi- verdi- wartosc- reading- menge- volume- quantity- quantit- cantidad-`)
	topicIssued = topicOf(`revision- creat- updat- modif- issue- print- process- invoice- due bill- erstellt- rechnungs- facture- factur- import-`)
	topicDaily  = topicOf(`today- daily- tages- heute- eday day jour- dia diario- giornalier- dag- vandaag- etoday`)
	topicPower  = topicOf(`-power- pwr wattage -leistung- -puissance- -potencia- -potenza- -vermogen- -effekt -effekten effektut- effektforb- moc mocy -teho vykon prikon`)
	topicLoad   = topicOf(`load demand lastgang`)
	// topicInterval names the energy of an interval. Import and export are also the names of registers.
	topicInterval = topicOf(`usage use used consum- consom- conso -verbrauch verbruik forbrug forbruk- kulutus zuzycie interval- delta`)
	topicBalance  = topicOf(`balance remaining remain left saldo solde guthaben- restguthaben- restant- prepaid`)
	// topicStock names energy that is kept, and so can fall as a balance does.
	topicStock = topicOf(`avail- unused stored stock reserve- level allowance- quota- -credit- -kredit- -guthaben- -saldo- -tegoed- rest- verfugbar- disponib- beschikba- tilgjeng- tillgang- dostepn-`)
	// topicNamedEnergy is the part of topicEnergy that names energy itself, and the words for its flow from the grid.
	topicNamedEnergy = topicOf(`-energy- -energi- electricity strom import- -bezug- delivered- geleverd- afname- soutir- prelev- prelievo- pobor- odber-`)
	topicTotal       = topicOf(cell.TotalWords + ` total- merged- combined- gesamt- totaal- subtotal- average- avg mittelwert- durchschnitt- moyenne- media gemiddelde- min max minimum maximum count anzahl zwischensumme- i.alt`)
)

// term is one word of a topic.
type term struct {
	text        string
	open, close bool // other letters may stand before or after it
}

func topicOf(words string) (list topic) {
	for _, word := range strings.Fields(words) {
		list = append(list, term{strings.Trim(word, "-"), strings.HasPrefix(word, "-"), strings.HasSuffix(word, "-")})
	}
	return list
}

// label is a text with its words.
type label struct {
	text  string
	words []string
}

// newLabel splits the name of a column into folded words, also where it joins them by capital
// letters, as in LclId.
func newLabel(name string) label {
	var spaced strings.Builder
	for i, r := range name {
		if i > 0 && r >= 'A' && r <= 'Z' && name[i-1] >= 'a' && name[i-1] <= 'z' {
			spaced.WriteByte(' ')
		}
		spaced.WriteRune(r)
	}
	text := joinUnit(cell.Fold(spaced.String()))
	return label{text: name, words: splitWords(text)}
}

// mentions reports whether the words, with spaces between them, contain one of the parts.
func (l label) mentions(parts ...string) bool { return hasPart(strings.Join(l.words, " "), parts...) }

// is reports whether a word of the label belongs to a topic.
func (l label) is(t topic) bool { return slices.ContainsFunc(l.words, t.has) }

func (t topic) has(word string) bool {
	return slices.ContainsFunc(t, func(one term) bool { return len(one.text) <= len(word) && one.matches(word) })
}

func (t term) matches(word string) bool {
	switch {
	case t.open && t.close:
		return strings.Contains(word, t.text)
	case t.open:
		return strings.HasSuffix(word, t.text)
	case t.close:
		return strings.HasPrefix(word, t.text)
	}
	return word == t.text
}

// has reports whether the label contains words in this order.
func (l label) has(words ...string) bool {
	for i := range l.words {
		if i+len(words) <= len(l.words) && slices.Equal(l.words[i:i+len(words)], words) {
			return true
		}
	}
	return false
}

// withoutDirection returns the words that do not name a direction or a number, so that the
// columns of import and export of one register have the same name.
func (l label) withoutDirection() string {
	var kept []string
	for _, word := range l.words {
		if !topicImport.has(word) && !topicExport.has(word) && !topicProduction.has(word) && strings.Trim(word, "0123456789") != "" {
			kept = append(kept, strings.TrimRight(word, "0123456789"))
		}
	}
	return strings.Join(kept, " ")
}

// hasPart reports whether a text contains one of the parts.
func hasPart(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// Meaning is the meaning of a title by its words alone. The reader of a company's sheet shares the vocabulary.
type Meaning struct {
	Words []string // in lower case, and without accents
	Unit  string   // of energy, in lower case; empty if the title names none

	Meter, Quality   bool
	Opening, Closing bool // the reading at one end of an interval
	Register, Usage  bool
	Energy           bool // a general word, such as energy or value
	Export           bool
	Money, Other     bool // no energy
	Power            bool // without a unit
	Total            bool // it names a sum
}

// MeaningOf returns the meaning of a title.
func MeaningOf(title string) Meaning {
	l, u := newLabel(title), headerUnit(title)
	if u.kind == noUnit {
		u = headerUnit(strings.Join(l.words, " ")) // as in energyKwh
	}
	m := Meaning{
		Words: l.words, Meter: l.is(topicMeter), Quality: l.is(topicQuality), Opening: l.is(openingWords), Closing: l.is(closingWords),
		Register: l.is(topicRegister), Usage: l.is(topicImport), Energy: l.is(topicEnergy), Export: l.is(topicExport), Total: l.is(topicTotal),
		Money: u.reason == money || u.kind != energyUnit && l.is(topicCost),
		Power: u.kind == noUnit && (l.isPower() || powerLike.MatchString(title)),
		Other: u.kind == otherUnit || u.kind == powerUnit || l.is(topicGas),
	}
	if u.kind == energyUnit {
		m.Unit = string(u.name)
	}
	return m
}

// WordsOf returns [Meaning.Words] alone, which is much cheaper.
func WordsOf(text string) []string { return newLabel(text).words }

// IsKnownWord reports whether the vocabulary of energy, flows and tariffs has a word. It must have the beginning of
// a compound, which qualifies the rest: Jahresverbrauch is the use of a year.
func IsKnownWord(word string) bool {
	if isSeries(word) || neutral.has(word) || units[word].kind != noUnit {
		return true
	}
	begins := func(t term) bool { return strings.HasPrefix(word, t.text) && t.matches(word) }
	return slices.ContainsFunc(vocabulary, func(t topic) bool { return slices.ContainsFunc(t, begins) })
}
