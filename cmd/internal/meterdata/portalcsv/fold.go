package portalcsv

import (
	"cmp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// fold converts a text to lower case without accents, so that Énergie and ENERGIE are one
// word. It converts special spaces and signs to the usual ones.
func fold(text string) string {
	if isASCII(text) {
		return strings.ReplaceAll(strings.ToLower(text), "\t", " ")
	}
	var out strings.Builder
	for _, r := range norm.NFKD.String(strings.ToLower(text)) {
		switch plain, known := foldedRunes[r]; {
		case known:
			out.WriteString(plain)
		case unicode.IsSpace(r):
			out.WriteByte(' ')
		case !unicode.Is(unicode.Mn, r):
			out.WriteRune(r)
		}
	}
	return out.String()
}

var foldedRunes = map[rune]string{
	'ß': "ss", 'ø': "o", 'ł': "l", 'æ': "ae", 'đ': "d", 'ı': "i", 'œ': "oe", '−': "-", '–': "-", '—': "-", '’': "'", '´': "'", '`': "'",
}

func isASCII(text string) bool {
	for i := range len(text) {
		if text[i] >= 0x80 {
			return false
		}
	}
	return true
}

// months has the first letters of the names of months in the common languages, folded. Of two
// matches, the longer one counts.
var months = map[string]int{
	"jan": 1, "ene": 1, "gen": 1, "sty": 1,
	"feb": 2, "fev": 2, "lut": 2, "fevr": 2,
	"mar": 3, "mae": 3, "mrz": 3, "mrt": 3, "maa": 3, "marz": 3, "mars": 3,
	"apr": 4, "abr": 4, "avr": 4, "kwi": 4,
	"may": 5, "mai": 5, "maj": 5, "mei": 5, "mag": 5,
	"jun": 6, "juin": 6, "giu": 6, "cze": 6,
	"jul": 7, "juil": 7, "lug": 7, "lip": 7,
	"aug": 8, "ago": 8, "aou": 8, "sie": 8,
	"sep": 9, "set": 9, "wrz": 9,
	"oct": 10, "okt": 10, "ott": 10, "out": 10, "paz": 10,
	"nov": 11, "lis": 11,
	"dec": 12, "dez": 12, "dic": 12, "des": 12, "gru": 12,
}

// monthOf returns the month with a name or an abbreviation, or 0.
func monthOf(word string) int {
	return cmp.Or(months[word[:min(len(word), 4)]], months[word[:min(len(word), 3)]])
}

// weekdays has the first two letters of the names of weekdays in the common languages.
const weekdays = " mo tu we th fr sa su di mi do so lu ma me je ve mi ju vi do gi se te qu on to lo ti ke pe la wo vr za zo pn wt sr cz pt so ni "

func isWeekday(word string) bool { return strings.Contains(weekdays, " "+word[:2]+" ") }
