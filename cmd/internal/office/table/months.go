package table

import "strings"

// monthNames are in the larger languages of Europe, and in Swahili, Indonesian and Arabic. The English one is first.
// A name with accents also stands without them.
var monthNames = [12]string{
	"january januar jänner janner janvier enero janeiro gennaio januari styczen январь січень ιανουάριος يناير",
	"february februar février fevrier febrero fevereiro febbraio februari luty февраль лютий φεβρουάριος فبراير",
	"march märz marz maerz mrz mars marzo marco maart mrt machi maret marzec март березень μάρτιος μαρτίου مارس",
	"april avril abril aprile aprili kwiecien апрель квітень απρίλιος أبريل",
	"may mai mayo maio maggio mei maj май мая травень μάιος μαιος μαΐου μαϊου مايو",
	"june juni juin junio junho giugno czerwiec июнь червень ιούνιος ιουνίου يونيو",
	"july juli juillet julio julho luglio julai lipiec июль липень ιούλιος ιουλίου يوليو",
	"august août aout agosto augustus agosti agustus sierpien август серпень αύγουστος αυγούστου أغسطس",
	"september septembre septiembre setembro settembre septemba wrzesien сентябрь вересень σεπτέμβριος سبتمبر",
	"october oktober octobre octubre outubro ottobre oktoba październik pazdziernik октябрь жовтень οκτώβριος أكتوبر",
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
		for place, name := range strings.Fields(names) {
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
