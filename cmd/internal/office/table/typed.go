package table

import (
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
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
func Share(text string) (*big.Rat, bool) {
	found := percentage.FindStringSubmatch(cell.Western(text))
	if found == nil {
		return nil, false
	}
	return new(big.Rat).SetString(strings.Replace(found[1]+found[2], ",", ".", 1) + "e-2")
}
