package portalcsv

import (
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

// weekdays has the first two letters of the names of weekdays in the common languages.
const weekdays = " mo tu we th fr sa su di mi do so lu ma me je ve mi ju vi do gi se te qu on to lo ti ke pe la wo vr za zo pn wt sr cz pt so ni "

func isWeekday(word string) bool { return strings.Contains(weekdays, " "+word[:2]+" ") }
