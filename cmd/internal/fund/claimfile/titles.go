package claimfile

import (
	"slices"
	"strings"

	"golang.org/x/text/currency"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

var energyUnits = []string{"Wh", "kWh", "MWh"}

// The documented titles. A column with one of them has its role whatever its cells are.
var (
	meterTitle       = table.Column{Title: "meter", Also: []string{"meter id", "meter no", "meter no.", "meter number", "meter serial"}}
	dateTitle        = table.Column{Title: "date", Also: []string{"day"}}
	unitTitle        = table.Column{Title: "unit"}
	previousTitle    = table.Column{Title: "previous register", Units: energyUnits}
	deliveredTitle   = table.Column{Title: "delivered", Also: []string{"kwh delivered", "claimed"}, Units: energyUnits}
	usageTitle       = table.Column{Title: "consumption", Also: []string{"usage"}}
	energyTitle      = table.Column{Title: "energy", Also: []string{"wh", "kwh", "mwh", "quantity"}}
	registerTitle    = table.Column{Title: "register", Also: []string{"reading", "meter reading", "end reading"}, Units: energyUnits}
	connectionsTitle = table.Column{Title: "connections", Also: []string{"connection", "connected"}}
)

// A kind is the meaning that its title gives to a column of numbers.
type kind int

const (
	unknownKind kind = iota
	harmless         // money or a count: it cannot change the energy
	unlikely         // a word says so, but the title has others too
	someEnergy       // the energy of the period, or a counter
	usedEnergy       // the energy of the period
	opening          // the counter at the beginning
	closing          // the counter at the end
	eitherEnd        // one of two counters, such as Last reading
)

// documentedKinds are the documented titles of the columns with energy.
var documentedKinds = []struct {
	title table.Column
	kind  kind
}{{deliveredTitle, usedEnergy}, {usageTitle, usedEnergy}, {energyTitle, someEnergy}, {previousTitle, opening}, {registerTitle, closing}}

// A wordList has words in lower case. One that ends with a hyphen may continue there.
type wordList []string

func listOf(text string) wordList { return strings.Fields(text) }

func (l wordList) has(word string) bool {
	return slices.ContainsFunc(l, func(entry string) bool {
		stem, isOpen := strings.CutSuffix(entry, "-")
		return word == stem || isOpen && strings.HasPrefix(word, stem)
	})
}

// in reports whether the list has one of some words.
func (l wordList) in(words []string) bool { return slices.ContainsFunc(words, l.has) }

// covers reports whether the list has all of some words.
func (l wordList) covers(words []string) bool {
	return !slices.ContainsFunc(words, func(word string) bool { return !l.has(word) })
}

// Words that the importer's vocabulary lacks. They are frozen: a title without any of them leads to a question, never to a guess.
var (
	openingWords  = listOf("prev from before first open bf debut inicial iniziale")
	closingWords  = listOf("present this to after curr close cf fin finale atual")
	readingWords  = listOf("reading- read rdg leitura- releve- lectura-")
	fillerWords   = listOf("meter energy value kwh wh mwh in of at the de du del total")
	usageWords    = listOf("consum- conso usage used deliver- supplied verbrauch- verbruik-")
	asideWords    = listOf("balance- credit- remaining limit- target average avg mean max- min expected forecast- ytd threshold per")
	harmlessWords = listOf(`no nr number id sn code phone mobile tel telephone contact account acct tariff- tarif- tier class category fee fees paid payment-
		vat tax arrears debt charge lat latitude lon lng longitude gps size people persons members age zip postcode ward zone capacity phase- days months
		year token receipt invoice pole voltage customer household house ref reference band group type block plot room floor occupant resident adult children
		bulb lamp light socket appliance panel feeder transformer breaker amp ksh ush tsh naira cfa fcfa rs`)
	tariffWords = listOf("day night peak offpeak shoulder ht nt hp hc nacht- nuit noche")

	// plainEnergyWords make a title that names energy, and nothing else.
	plainEnergyWords = listOf("units energy kwh wh mwh in billed")
	// plainQualifiers say nothing against the energy of the month.
	plainQualifiers = listOf(`this current monthly period billing claimed metered monatlich- maandelijks- mensuel- mensual mensal mensile
		monatsverbrauch maandverbruik istverbrauch haushaltsverbrauch abrechnungsverbrauch`)
	// undeliveredWords name energy beside that which a meter has delivered.
	undeliveredWords = listOf("generat- produc- loss- lost")
	// prepaidWords name energy that a customer has paid for, and may not have used.
	prepaidWords = listOf("purchas- bought vend- token- topup- recharg-")
	// allowanceWords name energy that is still to come, which no counter shows.
	allowanceWords = listOf("credit- remaining limit- target expected forecast-")

	// eventWords name a date that says nothing of the month of delivery.
	eventWords = listOf(`install- commission- since connect- register- registr- join- birth- creat- paid payment- due print- export- generat- issue- updat-
		invoice- agreement contract- tariff- expir- valid activat- signed submi- prepared by name customer visit- inspect- calibrat- purchas- recharge-`)
)

// capitals matches three capitals at the end of a title.
var capitals = lazyregexp.New(`(?:^|[( _])([A-Z]{3})\)?$`)

// currencyIn returns the code of a currency at the end of a title in lower case, such as kes, or "".
func currencyIn(title string) string {
	found := capitals.FindStringSubmatch(title)
	if found == nil {
		return ""
	}
	if _, err := currency.ParseISO(found[1]); err != nil {
		return ""
	}
	return strings.ToLower(found[1])
}

// kindOf returns the kind of a column of numbers. The words are those of its title, without a month.
func kindOf(title string, m portalcsv.Meaning, words []string) kind {
	words = strings.Fields(abbreviations.Replace(" " + strings.Join(words, " ") + " "))
	hasUnits := m.Unit != "" || slices.Contains(words, "units")
	isEnergy := hasUnits || m.Energy
	code := currencyIn(title)
	switch counter := counterKind(m, words); {
	case m.Other && m.Unit != "":
		return unlikely
	case m.Other, code != "" && !hasUnits && strings.HasSuffix(title, ")"):
		return harmless
	case counter != unknownKind:
		return counter
	case m.Money && !hasUnits && bracketed.MatchString(title): // the remark is a currency
		return asideKind(portalcsv.WordsOf(bracketed.ReplaceAllString(title, "")), "")
	case asideWords.in(words), (m.Money || code != "") && !hasUnits:
		return asideKind(words, code)
	case m.Opening, m.Export, openingWords.in(words), slices.Contains(words, "last"):
		return unknownKind
	case m.Register, readingWords.in(words):
		return closing
	case slices.Contains(words, "total") && (isEnergy || m.Usage):
		return someEnergy // of the month, or since the meter was new
	case isEnergy && listOf("end ending closing final").in(words):
		return someEnergy // Consumption at end may be a counter
	case usageWords.in(words), m.Usage && m.Unit != "":
		return usedEnergy
	case isEnergy:
		return someEnergy
	case slices.ContainsFunc(words, isHarmless), m.Meter:
		return asideKind(words, "")
	}
	return unknownKind
}

// isPrepaid reports whether the title of a column names purchases, and no use.
func (c *column) isPrepaid() bool {
	words := c.meaning.Words
	isTopUp := strings.Contains(" "+strings.Join(words, " "), " top up")
	return (isTopUp || prepaidWords.in(words)) && !usageWords.in(words)
}

// qualifier returns a word of the title that may change its meaning, as "date" does in Consumption to date, or "".
func (c *column) qualifier() string {
	_, words := c.grid.mentions(c.title)
	if len(c.months) == 0 {
		words = c.meaning.Words
	}
	known := slices.Concat(usageWords, fillerWords, plainEnergyWords, tariffWords, monthWords, plainQualifiers)
	for _, word := range words {
		isYear := len(word) == len("2026") && whole(word) > 0
		if isYear || !known.has(word) && !portalcsv.IsKnownWord(word) || portalcsv.MeaningOf(word).Register {
			return word
		}
	}
	return ""
}

// spansMonths reports whether a title names several months, and not the days of one billing period.
func (c *column) spansMonths() bool {
	months, words := c.grid.mentions(c.title)
	months = slices.Compact(months)
	isOnePeriod := len(months) == 2 && months[1] == months[0]+1 && slices.ContainsFunc(words, dayNumber.MatchString)
	return len(months) > 1 && !isOnePeriod
}

// namesEnergy reports whether a title has a word for energy beside its unit.
func (c *column) namesEnergy() bool {
	return c.kind == usedEnergy || slices.Contains(c.meaning.Words, "energy")
}

// isUndelivered reports whether the title of a column names energy that never adds to the delivered one.
func (c *column) isUndelivered() bool {
	return c.isPrepaid() || undeliveredWords.in(c.meaning.Words) || portalcsv.IsAside(c.title)
}

func isHarmless(word string) bool {
	return harmlessWords.has(word) || harmlessWords.has(strings.TrimSuffix(word, "s"))
}

// asideKind returns the kind of a title that names no energy. It is harmless only if all its words say so, which a
// unit of energy never does. code is that of its currency.
func asideKind(words []string, code string) kind {
	isOther := func(word string) bool {
		isMoney := word == code && len(words) > 1 || portalcsv.MeaningOf(word).Money
		return !isHarmless(word) && !asideWords.has(word) && word != "total" && !isMoney
	}
	if slices.ContainsFunc(words, isOther) {
		return unlikely
	}
	return harmless
}

// isAside reports whether a title makes energy unlikely.
func (k kind) isAside() bool { return k == harmless || k == unlikely }

// abbreviations joins the letters of S/N, and of B/F and C/F for brought and carried forward.
var abbreviations = strings.NewReplacer(" b f ", " bf ", " c f ", " cf ", " s n ", " sn ")

// counterKind returns the kind of a title that only names one end of a counter, such as Opening reading or End (kWh).
// Previous month (kWh) is no such title.
func counterKind(title portalcsv.Meaning, words []string) kind {
	found := unknownKind
	isReading := title.Register || readingWords.in(words)
	for _, word := range words {
		switch m := portalcsv.MeaningOf(word); {
		case m.Opening, openingWords.has(word):
			found = opening
		case m.Closing, closingWords.has(word):
			found = closing
		case word == "last":
			found = eitherEnd
		case m.Register, readingWords.has(word), fillerWords.has(word), isReading && monthWords.has(word):
		default:
			return unknownKind
		}
	}
	return found
}

// bracketed matches the remark of a title.
var bracketed = lazyregexp.New(`[(\[](?:in )?([^()\[\]]+)[)\]]`)

// unitIn returns the unit of energy that a text names, or "".
func unitIn(text string) string { return spelledUnit(text, portalcsv.MeaningOf(text).Unit) }

// spelledUnit spells a unit of a text as quantities do. A small m means milli.
func spelledUnit(text, lower string) string {
	prefix, isEnergy := strings.CutSuffix(lower, "wh")
	switch {
	case !isEnergy:
		return lower
	case prefix == "k", prefix == "m" && strings.Contains(text, "mWh"):
		return prefix + "Wh"
	}
	return strings.ToUpper(prefix) + "Wh"
}

// isUnit reports whether a cell has a unit of energy, and nothing else.
func isUnit(cell string) bool {
	const longest = len("in kilowatt hours")
	if len(cell) > longest || strings.ContainsAny(cell, "0123456789") {
		return false
	}
	m := portalcsv.MeaningOf(cell)
	return m.Unit != "" && listOf("in kwh wh mwh gwh kilowatt- watt- hour-").covers(m.Words)
}
