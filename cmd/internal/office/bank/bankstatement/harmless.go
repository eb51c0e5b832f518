package bankstatement

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// classes are the different cells of a column in the rows that may be movements. An empty cell is [emptyWord].
type classes struct {
	column int
	words  []string // at most one more than fewWords
	rows   int      // that were read to find them
}

func (t *sheet) classesOf(column int) classes {
	if c, known := t.classes[column]; known {
		return c
	}
	c := classes{column: column}
	seen := map[string]bool{}
	for i := 0; i < len(t.lines) && len(c.words) <= fewWords; i++ {
		l := &t.lines[i]
		if !l.mayMove() || t.hasOnlyBalance(l) {
			continue
		}
		c.rows++
		if !seen[l.Cell(column)] {
			seen[l.Cell(column)] = true
			c.words = filled(append(c.words, t.signWord(i, column))...)
		}
	}
	t.classes[column] = c
	return c
}

// hasOnlyBalance reports whether a line has nothing in the columns that flags or titles name for the amounts.
func (t *sheet) hasOnlyBalance(l *line) bool {
	m := t.money
	if len(m.amounts) == 0 && m.in == none && m.out == none {
		return false
	}
	isEmpty := func(column int) bool { return l.Cell(column) == "" }
	return isEmpty(m.in) && isEmpty(m.out) && !slices.ContainsFunc(m.amounts, func(column int) bool { return !isEmpty(column) })
}

// written returns the classes without that of the empty cells.
func (c classes) written() []string {
	return slices.DeleteFunc(slices.Clone(c.words), func(word string) bool { return word == emptyWord || isBlank(word) })
}

// maySign reports whether a column could have the signs of amounts that have none. Every column could, unless its
// role, its title or its cells show that it is harmless.
func (t *sheet) maySign(column, amount int) bool {
	c := t.classesOf(column)
	switch {
	case column == amount || len(c.written()) == 0:
		return false
	case slices.Contains(t.money.balances, column) || slices.Contains(t.money.charged, column):
		return false
	case t.ignored[column] && !t.hasNewWords(c):
		return false
	case t.showsOwnSide(c):
		return true
	case t.hasRole(column) && !t.ignored[column]:
		return false
	}
	return t.mayDivide(c, amount)
}

// hasNewWords reports whether only a saved format ignores a column, and the file for which it was saved lacked one of its words.
func (t *sheet) hasNewWords(c classes) bool {
	given := (&lookup{sheet: t}).all(t.Ignore[t.savedIgnores:])
	return !slices.Contains(given, c.column) && !only(c.words, func(word string) bool { return slices.Contains(t.seen, word) })
}

// mayDivide reports whether the cells of a column without a role could divide the rows by their direction.
func (t *sheet) mayDivide(c classes, amount int) bool {
	words := c.written()
	switch {
	case t.hasTitle(c.column, titleText) || t.hasTitle(c.column, titleComment):
		return slices.ContainsFunc(words, func(word string) bool { return len(word) > 1 && wordOut.MatchString(word) })
	case t.hasHarmlessTitle(c.column) || only(words, isHarmlessCell):
		return false
	case only(words, isCode):
		return slices.Contains(t.money.amounts, amount) && t.mayBeCodes(c) || t.hasTwoDigits(c)
	case only(c.words, isMeans) || only(c.words, isCredit):
		return false
	case t.hasTitle(c.column, titleKind):
		return true
	case t.hasTexts(c):
		return false
	case slices.ContainsFunc(words, mentionsDebit):
		return true
	case len(c.words) > 2 && len(t.money.balances) > 0: // the balances test all rows but one
		return false
	}
	return len(c.words) <= fewWords && (len(c.words) > 1 || !t.hasTitle(c.column, titleGroup) || t.maySortExpenses(c.column))
}

// maySortExpenses reports whether a column may have the categories of a card's expenses. No balance speaks against that,
// and no row names an account such as payer/city, as a deposit does.
func (t *sheet) maySortExpenses(column int) bool {
	namesAccount := func(r table.Row) bool { return slices.ContainsFunc(r.Cells, accountName.MatchString) }
	return t.hasTitle(column, titleCategory) && len(t.money.balances) == 0 && !slices.ContainsFunc(t.rows, namesAccount)
}

// hasHarmlessTitle reports whether a title names a party, a number, a place, a time or money.
func (t *sheet) hasHarmlessTitle(column int) bool {
	if t.hasTitle(column, titleKind) || t.hasTitle(column, titleGroup) {
		return false
	}
	titles := []*lazyregexp.Regexp{titleAside, titleOtherSide, titleNumber, titleMoney, titleBalance}
	if slices.ContainsFunc(titles, func(title *lazyregexp.Regexp) bool { return t.hasTitle(column, title) }) {
		return true
	}
	isMoney := t.isTitledMoney(column) || t.hasTitle(column, titleFee) || t.hasTitle(column, titleNet)
	return isMoney && only(t.words(column), isAmount)
}

// isHarmlessCell reports whether a cell is a day, a time, a currency, money with a fraction or a long number.
func isHarmlessCell(word string) bool {
	const longNumber = 5 // digits
	isMoney := isAmount(word) && strings.ContainsAny(word, ".,")
	if isMoney || countDigits(word) >= longNumber {
		return true
	}
	return cell.IsDay(word) || clockIn(word) != "" || isCurrency(strings.ToUpper(word))
}

func countDigits(word string) (count int) {
	for i := range len(word) {
		if cell.IsDigit(word[i]) {
			count++
		}
	}
	return count
}

// code matches a cell such as 2, 495, D01 or INV-17.
var code = lazyregexp.New(`^[\pL-]*\d[\pL\d'-]*$`)

func isCode(word string) bool { return code.MatchString(word) }

// mayBeCodes tells codes for the kinds of movements from the numbers of rows and receipts.
func (t *sheet) mayBeCodes(c classes) bool {
	const shortDigits, shortLength = 3, 4
	isShort := func(word string) bool { return countDigits(word) <= shortDigits && len(word) <= shortLength }
	words := c.written()
	switch {
	case t.hasTitle(c.column, titleKind):
		return true
	case len(c.words) > fewWords || !only(words, isShort):
		return false
	case len(c.words) == 1:
		return !isAmount(words[0]) || len(words[0]) == 1 && c.column > 0
	case t.profiles[c.column].counts:
		return c.column > 0 && len(c.words) == 2 && len(words[0]) == 1
	}
	return true
}

// hasTwoDigits reports whether a column has only two codes such as 0 and 1, which cannot be the numbers of the rows.
func (t *sheet) hasTwoDigits(c classes) bool {
	words := c.written()
	numbersRows := t.profiles[c.column].counts && !slices.Contains(words, "0")
	isSmall := func(word string) bool { return word == "0" || word == "1" || word == "2" }
	return len(words) == 2 && only(words, isSmall) && !numbersRows
}

// numbered matches a text such as "invoice 12".
var numbered = lazyregexp.New(`\pL \d+$`)

// hasTexts reports whether a column has what people write: an account, a number, or the only phrases of the table.
func (t *sheet) hasTexts(c classes) bool {
	words := c.written()
	isText := func(word string) bool {
		return accountName.MatchString(word) || numbered.MatchString(word) || isHarmlessCell(word)
	}
	switch {
	case slices.ContainsFunc(words, isText):
		return true
	case !t.isOnlyText(c.column):
		return false
	case t.titles.Cells == nil && len(words) == 1:
		return true
	}
	repeats := len(c.words) <= 2 && c.rows > 2
	return !only(words, anyWord.MatchString) && (!repeats || !only(words, twoWords.MatchString))
}

// isOnlyText reports whether no other column can have the texts of the movements.
func (t *sheet) isOnlyText(column int) bool {
	for other, p := range t.profiles {
		if other != column && p.others > 0 && !t.hasRole(other) {
			return false
		}
	}
	return true
}

// lettersOf returns the runs of letters in a cell.
func lettersOf(cell string) []string {
	return strings.FieldsFunc(cell, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsMark(c) })
}

// isMeans reports whether a cell has nothing but words for the means of a payment.
func isMeans(cell string) bool {
	return len(lettersOf(cell)) > 0 && len(besideMeans(cell)) == 0
}

// meansPhrases are names of means whose words have another meaning by themselves.
var meansPhrases = strings.NewReplacer("credit transfer", "transfer", "faster payment", "transfer")

// besideMeans returns the words of a cell that name no means of a payment.
func besideMeans(cell string) []string {
	return slices.DeleteFunc(lettersOf(meansPhrases.Replace(cell)), wordMeans.MatchString)
}

// isCredit reports whether a cell has a word for money that came in, and otherwise only words for its means.
func isCredit(cell string) bool {
	return only(besideMeans(cell), func(word string) bool { return wordIn.MatchString(word) || wordCredit.MatchString(word) })
}

func mentionsDebit(cell string) bool {
	return slices.ContainsFunc(lettersOf(cell), func(word string) bool { return wordOut.MatchString(word) || wordDebit.MatchString(word) })
}

// showsOwnSide reports whether a column of senders or recipients may show that the holder of the account has paid.
func (t *sheet) showsOwnSide(c classes) bool {
	if slices.ContainsFunc(c.words, t.isOwnAccount) {
		return c.column != t.account && (!only(c.words, t.isOwnAccount) || t.hasTitle(c.column, titleSender))
	}
	if !t.hasTitle(c.column, titleRecipient) || t.hasTitle(c.column, titleSender) {
		return t.tradesPlaces(c)
	}
	// One recipient of several senders is the holder.
	return slices.ContainsFunc(t.titled(titleSender), func(other int) bool {
		senders := t.classesOf(other).written()
		return len(senders) > 0 && (len(c.words) > 1 || len(senders) == 1)
	})
}

func (t *sheet) isOwnAccount(word string) bool {
	own := first(t.Account, t.ownAccount)
	return own != "" && ibanIn(strings.ToUpper(word)) == own
}

// tradesPlaces reports whether an IBAN of a column stands in an earlier column of other rows, under any titles.
func (t *sheet) tradesPlaces(c classes) bool {
	for _, word := range c.words {
		if len(c.words) == 1 || onlyIBAN(strings.ToUpper(word)) == "" {
			continue
		}
		for other := range c.column {
			if words := t.classesOf(other).words; len(words) > 1 && slices.Contains(words, word) {
				return true
			}
		}
	}
	return false
}

// seenWords returns the words of the ignored columns that could have signs. A saved format keeps them, so that another
// word in a later file is a question.
func (t *sheet) seenWords(r *reading) []string {
	list := t.seen
	for column := range t.width {
		if !t.ignored[column] || !t.isUnsigned(r) {
			continue
		}
		if c := t.classesOf(column); len(c.written()) > 0 && (t.showsOwnSide(c) || t.mayDivide(c, r.amount)) {
			list = slices.Concat(list, c.words)
		}
	}
	return filled(list...)
}
