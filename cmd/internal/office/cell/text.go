package cell

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/width"
)

// Fold converts a text to lower case without accents, so that Énergie and ENERGIE are one
// word. It converts special spaces and signs to the usual ones.
func Fold(text string) string {
	if IsASCII(text) {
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

// IsASCII reports whether a text has no other characters.
func IsASCII(text string) bool {
	for i := range len(text) {
		if text[i] >= 0x80 {
			return false
		}
	}
	return true
}

// Western returns a text with the digits 0 to 9 for those of other scripts, and with the usual forms of wide
// characters, as East Asian keyboards type them.
func Western(text string) string {
	if IsASCII(text) {
		return text
	}
	return strings.Map(func(r rune) rune {
		const arabicPoint = '٫'
		if r == arabicPoint {
			return '.'
		}
		if !unicode.IsDigit(r) {
			return r
		}
		zero := r // Unicode has the digits of each script in a row.
		for unicode.IsDigit(zero - 1) {
			zero--
		}
		return '0' + (r-zero)%10
	}, width.Fold.String(text))
}

// Normal is like [Western], and also has the spaces and signs of ASCII. It drops the marks for the direction of writing.
func Normal(text string) string {
	if IsASCII(text) {
		return text
	}
	return strings.TrimSpace(Western(strings.Map(normalRune, text)))
}

func normalRune(c rune) rune {
	switch {
	case c < utf8.RuneSelf:
		return c
	case unicode.Is(unicode.Cf, c):
		return -1
	case unicode.IsSpace(c):
		return ' '
	case c == '−', c == '–':
		return '-'
	case c == '’', c == '٬':
		return '\''
	}
	return c
}

// IsDigit reports whether a byte is one of 0 to 9.
func IsDigit(c byte) bool { return c >= '0' && c <= '9' }

// IsDigits reports whether a text has digits, and nothing else.
func IsDigits(text string) bool {
	for i := range len(text) {
		if !IsDigit(text[i]) {
			return false
		}
	}
	return text != ""
}
