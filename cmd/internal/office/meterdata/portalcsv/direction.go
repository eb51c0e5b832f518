package portalcsv

import (
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// The codes of registers of active energy: OBIS numbers, and the Spanish AE and AS.
var (
	importCode = lazyregexp.New(`(^|[^0-9.])1\.(8|9|29)\.|^ae($|[^a-z])`)
	exportCode = lazyregexp.New(`(^|[^0-9.])2\.(8|9|29)\.|^as($|[^a-z])`)
)

// signAfter and signBefore match the signs of names such as A+, Active- and +P.
var (
	signAfter  = lazyregexp.New(`([A-Za-z0-9]) ?([+-])($| *[(\[]| *$|[ _]?[kMkm]?[Ww][Hh]?$)`)
	signBefore = lazyregexp.New(`^([+-]) ?([A-Za-z])`)
)

// spellSigns replaces the signs in the name of a register, which an id cannot have.
func spellSigns(name string) string {
	words := strings.NewReplacer("+", "plus", "-", "minus")
	if at := signAfter.FindStringSubmatchIndex(name); at != nil {
		return name[:at[3]] + " " + words.Replace(name[at[4]:at[5]]) + name[at[5]:]
	}
	if at := signBefore.FindStringSubmatchIndex(name); at != nil {
		return words.Replace(name[at[2]:at[3]]) + " " + name[at[4]:]
	}
	return name
}

// intoGrid and outOfGrid match phrases such as "to the grid" in the common languages.
const theGrid = ` (the |das |het |la |le |il )?(grid|netz|net|nett|nettet|natet|reseau|red|rede|rete|sieci|site)\b`

var (
	intoGrid  = lazyregexp.New(`\b(to|into|til|till|ins|in das|ans|naar|do|vers|alla|a)` + theGrid)
	outOfGrid = lazyregexp.New(`\b(from|aus dem|vom|fra|fran|van|z|ze|du|de|da|dalla|della)` + theGrid)
)

// afterBalance is a part of Polish names: import and export of an hour have been subtracted.
const afterBalance = "po bilans"

// direction returns the flow of energy that a name implies, seen from the customer.
func (l label) direction() intervals.Direction {
	text, words := cell.Fold(l.text), strings.Join(l.words, " ")
	into := intoGrid.MatchString(words)
	spelled := spellSigns(l.text)
	switch {
	case spelled != l.text && strings.Contains(spelled, "plus"):
		return intervals.Import
	case spelled != l.text:
		return intervals.Export
	case importCode.MatchString(text):
		return intervals.Import
	case exportCode.MatchString(text):
		return intervals.Export
	case strings.Contains(words, afterBalance), l.is(topicNet) && !into && !outOfGrid.MatchString(words):
		return intervals.Net
	case strings.Contains(text, "/") && l.isSigned():
		return l.positive()
	case l.is(topicExport) || into || l.has("grid") && l.has("out"):
		return intervals.Export
	case l.is(topicProduction):
		return ""
	case l.is(topicImport) || outOfGrid.MatchString(words):
		return intervals.Import
	}
	return ""
}

// isSigned reports whether a name has both directions, such as "export(+)/import(-)".
func (l label) isSigned() bool {
	found := map[intervals.Direction]bool{}
	for part := range strings.SplitSeq(l.text, "/") {
		found[newLabel(part).direction()] = true
	}
	return found[intervals.Import] && found[intervals.Export]
}

// positive returns the direction of the values above zero in a column with both directions.
func (l label) positive() intervals.Direction {
	for part := range strings.SplitSeq(l.text, "/") {
		if strings.Contains(part, "+") && newLabel(part).direction() == intervals.Export {
			return intervals.Export
		}
	}
	return intervals.Net
}
