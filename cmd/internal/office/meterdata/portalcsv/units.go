package portalcsv

import (
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// unitKind is the quantity that a unit measures.
type unitKind int

const (
	noUnit unitKind = iota
	energyUnit
	powerUnit
	otherUnit // money, volume, temperature and so on
)

// unit is a unit in a header or beside a number.
type unit struct {
	kind     unitKind
	name     intervals.Unit
	exponent int    // the power of ten that converts a value to kWh or W
	reason   string // why values in other units are not electricity
}

// Reasons why values are not electricity.
const (
	money    = "money"
	volume   = "a volume"
	reactive = "reactive or apparent"
)

var units = func() map[string]unit {
	known := map[string]unit{
		"wh":  {energyUnit, intervals.Wh, -3, ""},
		"kwh": {energyUnit, intervals.KWh, 0, ""},
		"mwh": {energyUnit, intervals.MWh, 3, ""},
		"gwh": {energyUnit, "gwh", 6, ""},
		"w":   {powerUnit, intervals.W, 0, ""},
		"kw":  {powerUnit, intervals.KW, 3, ""},
		"mw":  {powerUnit, "mw", 6, ""},
	}
	for same, as := range map[string]string{"watt": "w", "watts": "w", "kilowatt": "kw", "kilowatts": "kw", "kwhr": "kwh", "kwhrs": "kwh", "whr": "wh", "kwhs": "kwh"} {
		known[same] = known[as]
	}
	for reason, names := range map[string]string{
		money:                   "€ $ £ ¤ eur euro euros usd gbp chf sek nok dkk pln czk huf aud nzd cad p pence penny ct ct. cent cents c$ kr zl kc ft",
		volume:                  "m3 nm3 sm3 ft3 ccf mcf l liter litre liters litres gal",
		"gas or heat":           "therm therms btu mj gj j kj mmbtu",
		"a temperature":         "°c °f c f k celsius fahrenheit",
		"a percentage":          "% percent prozent",
		reactive:                "var kvar varh kvarh mvarh va kva vah kvah mva",
		"a voltage or current":  "v kv volt volts mv a ma amp amps ampere hz",
		"emissions":             "g kg t gco2 kgco2 kgco2e gco2e",
		"a length of time":      "s sec min minutes minuten h hours days",
		"weather or a pressure": "w/m2 kwh/m2 wh/m2 m/s km/h mm bar hpa lux",
	} {
		for _, name := range strings.Fields(names) {
			known[name] = unit{kind: otherUnit, reason: reason}
		}
	}
	return known
}()

// unitOf returns the unit that a whole text names, in brackets or not.
func unitOf(text string) unit {
	text = cell.Fold(strings.Trim(strings.TrimSpace(text), "[](){}"))
	return units[shortUnits(withoutIn(text))]
}

// shortUnits converts the long names and odd spellings of units of energy and power.
func shortUnits(text string) string {
	text = spelledOut.Replace(text)
	if !cell.IsASCII(text) {
		text = otherScripts.Replace(cyrillicHours.ReplaceAllString(text, "wh"))
	}
	if !strings.Contains(text, "wh") {
		return text
	}
	return eachHour.ReplaceAllString(text, "${1}w")
}

// cyrillicHours matches Wh in Russian and Ukrainian. otherScripts converts its prefixes, and the Chinese names.
var (
	cyrillicHours = lazyregexp.New(`вт ?[·⋅∙*./-]? ?(?:час|ч|год)`)
	otherScripts  = strings.NewReplacer("кwh", "kwh", "мwh", "mwh", "千瓦时", "kwh", "兆瓦时", "mwh", "瓦时", "wh")
)

// eachHour matches kWh/h, which is kW.
var eachHour = lazyregexp.New(`\b([kmg]?)wh ?(?:/|per|pro|par|por|al) ?(?:h|hr|hour|std|stunde|heure|hora|ora|uur)\b`)

// withoutIn removes the preposition from "in kWh".
func withoutIn(text string) string {
	return strings.TrimPrefix(strings.TrimPrefix(text, "in "), "en ")
}

var spelledOut = strings.NewReplacer(
	"kw.h", "kwh", "kw-h", "kwh", "kw*h", "kwh", "kw·h", "kwh", "kw h", "kwh", "kw/h", "kwh",
	"kilowatt-hours", "kwh", "kilowatt hours", "kwh", "kilowatt-hour", "kwh", "kilowatthours", "kwh", "kilowatthour", "kwh",
	"kilowattstunden", "kwh", "kilowattheures", "kwh", "kilovatios hora", "kwh", "kilowattora", "kwh", "kilowattuur", "kwh",
	"watt-hours", "wh", "watt hours", "wh", "watt-hour", "wh", "watthours", "wh", "wattstunden", "wh", "wattheures", "wh",
	"m^3", "m3", "m^2", "m2",
)

var (
	splitUnit = lazyregexp.New(`\b(?:([km])[ -]?)?w[ -]?h\b`)
	ofEnergy  = lazyregexp.New(`\b[km]?wh?\b`)
	bracketed = lazyregexp.New(`[(\[{]([^()\[\]{}]*)[)\]}]`)
	// price matches amounts of money or emissions for each unit of energy.
	price    = lazyregexp.New(`(/| per | pro | je | par | por | al )k?m?wh\b`)
	specific = lazyregexp.New(`\bk?wh? ?/ ?(m2|kwp?|kva|km)\b`)
)

// headerUnit returns the unit in the name of a column: in brackets, as a word of its own, or
// as the last letter.
func headerUnit(name string) unit {
	text := shortUnits(joinUnit(cell.Fold(name)))
	switch {
	case strings.Contains(text, "/") && specific.MatchString(text):
		return unit{kind: otherUnit, reason: "a ratio"}
	case price.MatchString(text) && !strings.Contains(text, "kwh/"):
		return unit{kind: otherUnit, reason: "a price"}
	}
	groups := bracketed.FindAllStringSubmatch(text, -1)
	for i := len(groups) - 1; i >= 0; i-- {
		inside := withoutIn(strings.TrimSpace(groups[i][1]))
		if u := units[inside]; u.kind != noUnit && (u.kind != otherUnit || len(inside) > 1 || !ofEnergy.MatchString(text)) { // Wh (A) is a phase.
			return u
		}
		if first, _, more := strings.Cut(inside, "/"); more && units[first].kind == energyUnit {
			return units[first] // such as kWh/30 min
		}
	}
	if u := units[text]; u.kind == energyUnit || u.kind == powerUnit {
		return u
	}
	words := splitWords(text)
	for i, word := range words {
		if u := units[word]; u.kind != noUnit && (len(word) > 2 || word == "wh" || word == "kw" || word == "m3" || i > 0 && i == len(words)-1 && word == "w") {
			return u
		}
	}
	for _, sign := range []string{"€", "$", "£", "%", "°c", "°f"} {
		if strings.Contains(text, sign) {
			return units[sign]
		}
	}
	return unit{}
}

// joinUnit joins the letters of kWh where a program has separated them, as in t1_k_wh.
func joinUnit(text string) string {
	return splitUnit.ReplaceAllString(strings.ReplaceAll(text, "_", " "), "${1}wh")
}

// splitWords returns the words of a folded text, which may be joined by signs.
func splitWords(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r < 0x80
	})
}
