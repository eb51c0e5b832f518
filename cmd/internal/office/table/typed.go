package table

import (
	"math/big"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// ticks has the cells of a ticked box and of an empty one: TRUE and FALSE as spreadsheets save them in their languages,
// and the marks that people type. A cross such as ✗ is neither, since it means yes in some countries and no in others.
var ticks = ticksOf(
	"true wahr vrai verdadero verdadeiro vero waar sant sand sann tosi prawda pravda igaz doğru истина x yes all ✓ ✔ ☑ ☒ ✅ 🗸 🗹 √",
	"false falsch faux falso onwaar falskt falsk usann epätosi fałsz nepravda hamis yanlış yanliş ложь no none ☐ □ ⬜",
)

func ticksOf(ticked, empty string) map[string]bool {
	all := map[string]bool{}
	for word := range strings.FieldsSeq(ticked + " " + empty) {
		all[word] = false
	}
	for word := range strings.FieldsSeq(ticked) {
		all[word] = true
	}
	return all
}

// Tick reads a cell that is a box to tick. No number is one.
func Tick(cell string) (ticked, isBox bool) {
	const asPicture = "\ufe0e\ufe0f" // these select how a sign is drawn
	ticked, isBox = ticks[strings.ToLower(strings.TrimRight(cell, asPicture))]
	return ticked, isBox
}

// percentage matches 80%, 12,5 % and %80. A share has no thousands, so either mark is the decimal one.
var percentage = lazyregexp.New(`(?i)^(?:` + shareDigits + `[\s\p{Zs}]*(?:[%٪]|per ?cent)|% ?` + shareDigits + `)$`)

const shareDigits = `([0-9]{1,20}(?:[.,][0-9]{1,40})?)`

// Share reads a percentage as a part of 1.
func Share(cell string) (*big.Rat, bool) {
	found := percentage.FindStringSubmatch(Western(cell))
	if found == nil {
		return nil, false
	}
	return new(big.Rat).SetString(strings.Replace(found[1]+found[2], ",", ".", 1) + "e-2")
}

// Western returns a text with the digits 0 to 9 for those of other scripts, and with the usual forms of wide
// characters, as East Asian keyboards type them.
func Western(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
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
