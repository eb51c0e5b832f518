package sepa

import (
	"math"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// spelled are letters that are not a basic letter with a mark, and signs with a usual replacement.
var spelled = strings.NewReplacer(
	"ä", "ae", "ö", "oe", "ü", "ue", "Ä", "Ae", "Ö", "Oe", "Ü", "Ue", "ß", "ss", "æ", "ae", "Æ", "Ae", "œ", "oe", "Œ", "Oe",
	"ø", "o", "Ø", "O", "đ", "d", "Đ", "D", "ł", "l", "Ł", "L", "þ", "th", "Þ", "Th", "ð", "d", "ı", "i", "ħ", "h", "Ħ", "H", "ŋ", "n", "Ŋ", "N", "ŧ", "t", "Ŧ", "T", "&", "+", "_", "-", "\"", "'", "’", "'", "–", "-",
)

// spell separates letters from their marks.
func spell(text string) string { return norm.NFD.String(spelled.Replace(norm.NFC.String(text))) }

// isForeign reports whether a text has letters that latin would leave out, such as Greek ones. A name
// without them is another name.
func isForeign(text string) bool {
	return strings.IndexFunc(spell(text), func(c rune) bool { return c > unicode.MaxASCII && unicode.IsLetter(c) }) >= 0
}

// spelledOut writes a name with the characters that every bank in SEPA accepts.
func spelledOut(name string) string { return latin(name, math.MaxInt) }

// latin writes a text with the characters that every bank in SEPA accepts, and shortens it.
func latin(text string, most int) string {
	text = strings.Map(func(c rune) rune {
		switch {
		case c < unicode.MaxASCII && (unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune("/-?:().,'+", c)):
			return c
		case unicode.Is(unicode.Mn, c):
			return -1
		}
		return ' '
	}, spell(text))
	text = strings.Join(strings.Fields(text), " ")
	return strings.TrimSpace(text[:min(len(text), most)])
}
