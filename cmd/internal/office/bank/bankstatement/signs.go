package bankstatement

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// emptyWord stands for an empty cell among the words for the sign.
const emptyWord = "(empty)"

// knownSign reports whether a word is known to mark money that came in or went out.
func knownSign(word string) (in, known bool) {
	in = wordIn.MatchString(word)
	return in, in || wordOut.MatchString(word)
}

// signOf reports what the flags or the known words say of a word in the column for the sign.
func (t *sheet) signOf(word string) (in, known bool) {
	switch {
	case hasWord(t.InWords, word):
		return true, true
	case hasWord(t.OutWords, word):
		return false, true
	case t.InWords != nil && t.OutWords == nil && !t.saved:
		return false, word != emptyWord
	}
	return knownSign(word)
}

// signWord returns the cell of a line in a column for the sign.
func (t *sheet) signWord(i, column int) string {
	return first(fold(t.lines[i].Cell(column)), emptyWord)
}

// signColumn is a column that has, or may have, the signs of the amounts in words.
type signColumn struct {
	column  int
	known   map[string]bool // the words with a meaning, and whether money came in
	unknown []string        // the other words beside amounts without a sign
	certain bool
}

// readSignColumn collects the words beside the amounts.
func (t *sheet) readSignColumn(column, amount int) signColumn {
	c := signColumn{column: column, known: map[string]bool{}}
	amounts := t.valuesOf(amount, '.')
	seen := map[string]bool{}
	for i := range t.lines {
		l := &t.lines[i]
		if l.kind != dated || l.problem != nil || seen[l.Cell(column)] || amounts[i].isBlank() {
			continue
		}
		word := t.signWord(i, column)
		switch in, known := t.signOf(word); {
		case known:
			c.known[word] = in
		case !l.mayMove() || amounts[i].signed || !t.hasMoney(i, amount):
			continue
		case len(c.unknown) > fewWords:
			return c
		case !slices.Contains(c.unknown, word):
			c.unknown = append(c.unknown, word)
		}
		seen[l.Cell(column)] = true
	}
	return c
}

// signColumns returns the one column that certainly has the signs of the amounts, or else those that may have them.
func (t *sheet) signColumns(amount int) (list []signColumn) {
	if column := t.certainSignColumn(amount); column != none {
		c := t.readSignColumn(column, amount)
		c.certain = true
		return []signColumn{c}
	}
	if t.profiles[amount].signed || t.savedSigns == signsAlways || t.InWords != nil || t.OutWords != nil {
		return nil
	}
	for column := range t.width {
		if t.maySign(column, amount) {
			list = append(list, t.readSignColumn(column, amount))
		}
	}
	return list
}

// certainSignColumn returns the column that a flag, its title or all of its words show to have the signs, or none.
func (t *sheet) certainSignColumn(amount int) int {
	if t.money.sign != none {
		return t.money.sign
	}
	isFlagged := func(word string) bool { return hasWord(t.InWords, word) || hasWord(t.OutWords, word) }
	isKnown := func(word string) bool {
		_, known := knownSign(word)
		return known || isFlagged(word)
	}
	titled := slices.DeleteFunc(t.titled(titleSide), func(column int) bool { return column == amount || t.profiles[column].fraction })
	if slices.Contains(titled, amount+1) { // another one may belong to the balance
		return amount + 1
	}
	if len(titled) > 0 {
		return titled[0]
	}
	found := none
	for column := range t.width {
		if column == amount || !t.isFree(column) {
			continue
		}
		if slices.ContainsFunc(t.words(column), isFlagged) {
			return column
		}
		if found == none && t.InWords == nil && t.hasOnlySigns(column, isKnown) {
			found = column
		}
	}
	return found
}

// hasOnlySigns reports whether a column has only known words. One of nothing but dashes is empty.
func (t *sheet) hasOnlySigns(column int, isKnown func(word string) bool) bool {
	list := t.words(column)
	return only(list, isKnown) && (!only(list, isBlank) || t.profiles[column].others > 0)
}

// allMeanings is the number of unknown words for which meanings returns every way.
const allMeanings = 3

// meanings returns the ways to understand the words of a column: each of its unknown words as the only one for money
// that came in, two of three, all and none.
func (c signColumn) meanings() (list []map[string]bool) {
	with := func(in ...string) map[string]bool {
		words := maps.Clone(c.known)
		for _, word := range c.unknown {
			words[word] = slices.Contains(in, word)
		}
		return words
	}
	for _, word := range c.unknown {
		list = append(list, with(word))
	}
	if len(c.unknown) == allMeanings {
		for i := range c.unknown {
			list = append(list, with(slices.Delete(slices.Clone(c.unknown), i, i+1)...))
		}
	}
	if len(c.unknown) > 1 {
		list = append(list, with(c.unknown...))
	}
	return append(list, with())
}

// isUnsigned reports whether a reading takes amounts for money that came in, only because nothing gives them a sign.
func (t *sheet) isUnsigned(r *reading) bool {
	return r.amount != none && r.side == none && !r.byBalance && !t.profiles[r.amount].signed
}

// askForBareAmounts returns a question if a column marks some amounts as credits, and nothing shows what the others are.
func (t *sheet) askForBareAmounts(r *reading) error {
	isNewToMapping := t.savedSigns == signsShown || t.savedSigns == signsAbsent
	isSettled := t.money.flagged && !isNewToMapping || r.fit == fits || r.fit == fitsAtEnds
	if isSettled || r.amount == none || r.side != none {
		return nil
	}
	if !t.profiles[r.amount].marksOnlyCredits() {
		return nil
	}
	name := t.name(r.amount)
	return doubt.Ask(fmt.Sprintf("the column %q marks some amounts as credits, and the others have no sign", name),
		doubt.With("amount-column", name).Means("all of it came in"),
		doubt.With("out-column", name).Means("those without a sign went out"))
}

// askForPayments returns a question if amounts have no sign, and the only other side is their beneficiary. Such a table may
// list the payments that the holder has made.
func (t *sheet) askForPayments(r *reading) error {
	isConfirmed := t.money.flagged && t.savedSigns != signsShown
	if !t.isUnsigned(r) || isConfirmed || r.fit == fits || slices.ContainsFunc(lettersOf(t.titles.Cell(r.amount)), isCredit) {
		return nil
	}
	isFilled := func(column int) bool { return len(t.classesOf(column).written()) > 0 }
	if slices.ContainsFunc(t.titled(titleSender), isFilled) {
		return nil
	}
	for _, column := range t.titled(titleRecipient) {
		isOwn := only(t.classesOf(column).words, t.isOwnAccount)
		if isFilled(column) && !isOwn && !t.hasTitle(column, titleEitherSide) {
			name := t.name(r.amount)
			return doubt.Ask(fmt.Sprintf("no amount has a sign, and the column %q names who got the money", t.name(column)),
				doubt.With("out-column", name).Means("all of it went out"), doubt.With("amount-column", name).Means("all of it came in"))
		}
	}
	return nil
}

// hasMinusDebits reports whether most amounts that a reading marks as debits have a minus too.
func (t *sheet) hasMinusDebits(r *reading) bool {
	if r.out != none {
		return t.profiles[r.out].minus > t.profiles[r.out].plain
	}
	if r.side == none || t.profiles[r.amount].minus == 0 {
		return false
	}
	lead := 0
	for i, v := range t.valuesOf(r.amount, '.') {
		if in, known := r.words[t.signWord(i, r.side)]; known && !in && v.minor != nil && t.lines[i].mayMove() {
			lead -= v.minor.Sign()
		}
	}
	return lead > 0
}

// checkSignWords refuses a word for the sign that no column has.
func (t *sheet) checkSignWords(r *reading) error {
	words := slices.Concat(t.InWords, t.OutWords)
	if len(words) == 0 || r.amount == none || r.side != none || r.byBalance {
		return nil
	}
	return fmt.Errorf("no column has the word %q: omit --in-word and --out-word, check the spelling, or add --sign-column",
		strings.Join(words, ", "))
}
