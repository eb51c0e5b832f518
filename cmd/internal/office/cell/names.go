package cell

import (
	"slices"
	"strings"
)

// monthNames are in the larger languages of Europe, and in Swahili, Indonesian and Arabic. The English one is first.
var monthNames = [12]string{
	"january januar jänner janvier enero janeiro gennaio januari styczen январь січень ιανουάριος يناير",
	"february februar février febrero fevereiro febbraio februari luty февраль лютий φεβρουάριος فبراير",
	"march märz maerz mrz mars marzo marco maart mrt machi maret marzec март березень μάρτιος μαρτίου مارس",
	"april avril abril aprile aprili kwiecien апрель квітень απρίλιος أبريل",
	"may mai mayo maio maggio mei maj май мая травень μάιος μαΐου μαϊου مايو",
	"june juni juin junio junho giugno czerwiec июнь червень ιούνιος ιουνίου يونيو",
	"july juli juillet julio julho luglio julai lipiec июль липень ιούλιος ιουλίου يوليو",
	"august août agosto augustus agosti agustus sierpien август серпень αύγουστος αυγούστου أغسطس",
	"september septembre septiembre setembro settembre septemba wrzesien сентябрь вересень σεπτέμβριος سبتمبر",
	"october oktober octobre octubre outubro ottobre oktoba październik октябрь жовтень οκτώβριος أكتوبر",
	"november novembre noviembre novembro novemba listopad ноябрь листопад νοέμβριος νοεμβρίου نوفمبر",
	"december dezember décembre decembre diciembre dezembro dicembre desemba desember grudzien декабрь грудень δεκέμβριος ديسمبر",
}

// shortestMonthName is the length of an abbreviation, in letters.
const shortestMonthName = 3

// A monthWord is the name of a month, or its beginning.
type monthWord struct {
	month   int  // 0 if two months begin with it
	isPlain bool // a whole name, or an English abbreviation
}

var monthWords = findMonthWords()

func findMonthWords() map[string]monthWord {
	words := map[string]monthWord{}
	for i, names := range monthNames {
		for place, name := range strings.Fields(names + " " + Fold(names)) {
			letters := []rune(name)
			for length := shortestMonthName; length <= len(letters); length++ {
				beginning := string(letters[:length])
				word, isKnown := words[beginning]
				if !isKnown {
					word.month = i + 1
				} else if word.month != i+1 {
					word.month = 0
				}
				word.isPlain = word.isPlain || place == 0 || length == len(letters)
				words[beginning] = word
			}
		}
	}
	return words
}

// MonthNamed returns the month from 1 to 12 that a word in lower case names or abbreviates, or 0. isPlain is false for
// the abbreviations of other languages than English: "out" and "set" are words too.
func MonthNamed(word string) (month int, isPlain bool) {
	found := monthWords[word]
	return found.month, found.isPlain
}

// MonthInDate is like [MonthNamed] for a word that stands in a date. Its first letters decide, so it may be inflected.
func MonthInDate(word string) int {
	letters := []rune(word)
	for _, length := range []int{shortestMonthName + 1, shortestMonthName} {
		if month := monthWords[string(letters[:min(len(letters), length)])].month; month > 0 {
			return month
		}
	}
	return 0
}

// weekdays has their names and usual abbreviations in the common languages, folded.
var weekdays = strings.Fields(`monday tuesday tues wednesday weds thursday thurs friday saturday sunday
	montag dienstag mittwoch donnerstag freitag samstag sonnabend sonntag lundi mardi mercredi jeudi vendredi samedi dimanche
	lunes martes miercoles jueves viernes sabado domingo lunedi martedi mercoledi giovedi venerdi sabato domenica
	segunda terca quarta quinta sexta maandag dinsdag woensdag donderdag vrijdag zaterdag zondag
	mandag tirsdag tisdag onsdag torsdag fredag lordag sondag maanantai tiistai keskiviikko torstai perjantai lauantai sunnuntai
	pn poniedzialek wtorek sroda czwartek pt piatek sobota niedziela`)

// isWeekday reports whether a word has two or more letters, and a name of a weekday begins with it.
func isWeekday(word string) bool {
	return len(word) > 1 && slices.ContainsFunc(weekdays, func(name string) bool { return strings.HasPrefix(name, word) })
}

// zones has the UTC offsets in hours of abbreviations that are clear without knowing the country.
var zones = map[string]int{
	"wet": 0, "west": 1, "bst": 1, "cet": 1, "cest": 2, "mez": 1, "mesz": 2, "eet": 2, "eest": 3,
	"mst": -7, "mdt": -6, "pst": -8, "pdt": -7, "akst": -9, "akdt": -8, "hst": -10,
	"awst": 8, "aest": 10, "aedt": 11, "nzst": 12, "nzdt": 13, "sast": 2,
}

// sharedZones are abbreviations that several countries use, with the zones of two of them.
var sharedZones = map[string][]string{
	"est": {"America/New_York", "Australia/Sydney"},
	"edt": {"America/New_York", "Australia/Sydney"},
	"cst": {"America/Chicago", "Asia/Shanghai"},
	"cdt": {"America/Chicago", "America/Havana"},
}

// IsZone reports whether a word in lower case is the abbreviation of a time zone.
func IsZone(word string) bool {
	_, known := zones[word]
	return known || sharedZones[word] != nil
}

// Zone returns the UTC offset that an abbreviation stands for, in seconds. If several countries use it, it returns
// the zones of two of them.
func Zone(word string) (offset int, shared []string) { return zones[word] * 3600, sharedZones[word] }
