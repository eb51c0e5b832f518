package bankstatement

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// rival is a column that may have the amounts after a charge.
type rival struct {
	column int
	charge int // the column with the difference, or none
}

// rivalsOf returns the columns that arithmetic or a title relates to the amounts of a reading, unless the balances prove these.
func (t *sheet) rivalsOf(r *reading) (list []rival) {
	if r.fit == fits || r.fit == fitsAtEnds || r.fees != nil {
		return nil
	}
	others := slices.DeleteFunc(t.guesses(), func(column int) bool {
		return column == r.side || slices.Contains(r.numbersIn(), column) || !t.profiles[column].moves()
	})
	for _, column := range others {
		if t.hasTitle(column, titleSent) || t.hasTitle(column, titleGross) || !t.differs(r, column) {
			continue
		}
		i := slices.IndexFunc(others, func(charge int) bool { return charge != column && t.isDifference(r, column, charge) })
		switch {
		case i >= 0:
			list = append(list, rival{column, others[i]})
		case t.hasTitle(column, titleSettled) || t.isLittleLess(r, column):
			list = append(list, rival{column, none})
		}
	}
	return list
}

// holdsForAll reports whether a test holds for each movement and the size of its number in a column.
func (t *sheet) holdsForAll(r *reading, column int, test func(e entry, size *big.Int) bool) bool {
	values := t.valuesOf(column, r.mark)
	for e := range t.movements(r) {
		if v := values[e.index]; !v.isBlank() && (v.err != nil || !test(e, new(big.Int).Abs(v.minor))) {
			return false
		}
	}
	return true
}

func (t *sheet) differs(r *reading, column int) bool {
	return !t.holdsForAll(r, column, func(e entry, size *big.Int) bool { return size.CmpAbs(e.amount) == 0 })
}

// distance returns by how much a size differs from that of an amount.
func distance(size, amount *big.Int) *big.Int {
	return new(big.Int).Sub(size, new(big.Int).Abs(amount))
}

// isDifference reports whether a column differs from the amounts by a smaller number in another one.
func (t *sheet) isDifference(r *reading, column, charge int) bool {
	charges := t.valuesOf(charge, r.mark)
	return t.holdsForAll(r, column, func(e entry, size *big.Int) bool {
		fee, err := charges[e.index].orZero()
		return err == nil && distance(size, e.amount).CmpAbs(fee) == 0 && fee.CmpAbs(size) <= 0
	})
}

// isLittleLess reports whether a column leaves the account with less than the amounts do, by up to a tenth.
func (t *sheet) isLittleLess(r *reading, column int) bool {
	const parts = 10
	return t.holdsForAll(r, column, func(e entry, size *big.Int) bool {
		gap := distance(size, e.amount)
		return gap.Sign() != e.amount.Sign() && gap.Mul(gap, big.NewInt(parts)).CmpAbs(e.amount) <= 0
	})
}

// askForNet returns a question if another column may have what reached the account. A flag for this file settles that.
func (t *sheet) askForNet(r *reading) error {
	if !r.named || t.money.flagged && !t.saved {
		return nil
	}
	rivals := t.rivalsOf(r)
	if len(rivals) == 0 {
		return nil
	}
	own := t.moneyFlags(r)
	var others []doubt.Answer
	for _, other := range rivals {
		own = own.And("ignore-column", t.name(other.column))
		if other.charge != none {
			others = append(others, doubt.With("fee-column", t.name(other.charge)))
			continue
		}
		net := doubt.With("amount-column", t.name(other.column))
		for _, column := range r.moneyIn() {
			net = net.And("ignore-column", t.name(column))
		}
		others = append(others, net)
	}
	problem := fmt.Sprintf("the column %q may have the amounts after a charge, and no balance shows which ones the bank booked", t.name(rivals[0].column))
	return doubt.Ask(problem, append(others, own)...)
}

// askForStatus returns a question if a column may say that a row moved no money, and no balance shows that it did.
func (t *sheet) askForStatus(r *reading) error {
	var unproven []entry
	for column := range t.width {
		if column == r.side || slices.Contains(r.numbersIn(), column) || t.hasRole(column) {
			continue
		}
		if unproven == nil {
			unproven = t.unproven(r)
		}
		if t.hasTitle(column, titleFailure) {
			if err := t.askForFailures(column, unproven); err != nil {
				return err
			}
			continue
		}
		if err := t.askForRemarks(r, column, unproven); err != nil {
			return err
		}
		if c := t.classesOf(column); len(unproven) > 0 && t.mayHaveStatuses(r, c) {
			problem := fmt.Sprintf("the column %q has %s, and no balance shows that all rows moved money", t.name(column), strings.Join(c.words, ", "))
			return doubt.Ask(problem, append(t.statusAnswers(c), t.statusAnswer(c, nil).Means("all rows are booked"))...)
		}
	}
	return nil
}

// unproven returns the movements that no balance follows. The result is not nil.
func (t *sheet) unproven(r *reading) []entry {
	list := []entry{}
	hasProof := r.fit == fits || r.fit == fitsAtEnds
	if hasProof && r.sequence.newest != none && isAmount(t.lines[r.sequence.newest].Cell(r.balance)) {
		return list
	}
	for e := range t.entries(r) {
		switch {
		case e.err != nil:
		case hasProof && e.balance != nil:
			list = list[:0]
		case e.amount.Sign() != 0:
			list = append(list, e)
		}
	}
	return list
}

// fewStatuses is the number of different statuses that a short statement has.
const fewStatuses = 3

// mayHaveStatuses reports whether a column has some words under a title such as Result. Under an unknown title, one of
// its words must stand beside money in both directions.
func (t *sheet) mayHaveStatuses(r *reading, c classes) bool {
	words := c.written()
	if !only(words, twoWords.MatchString) || len(c.words) > fewWords || only(c.words, wordYes.MatchString) {
		return false
	}
	if t.hasTitle(c.column, titleOutcome) {
		return true
	}
	if !t.hasUnknownWords(c) || t.hasTexts(c) || t.isOnlyText(c.column) {
		return false
	}
	ways := map[string]int{}
	for e := range t.movements(r) {
		word := t.signWord(e.index, c.column)
		if word != emptyWord && ways[word] == -e.amount.Sign() {
			return true
		}
		ways[word] = e.amount.Sign()
	}
	return false
}

// hasUnknownWords reports whether a column has two or three classes, and neither its title nor a word explains them.
func (t *sheet) hasUnknownWords(c classes) bool {
	words := c.written()
	if len(c.words) < 2 || len(c.words) > fewStatuses || !only(words, twoWords.MatchString) {
		return false
	}
	isKnownTitle := t.hasTitle(c.column, titleKind) || t.hasTitle(c.column, titleGroup) || t.hasHarmlessTitle(c.column)
	isKnownWord := func(word string) bool {
		return isMeans(word) || isCredit(word) || mentionsDebit(word) || isHarmlessCell(word)
	}
	return t.isFree(c.column) && !isKnownTitle && !slices.ContainsFunc(words, isKnownWord)
}

// statusAnswers returns an answer for each word of a column as the one for rows that moved no money, and for two of three.
func (t *sheet) statusAnswers(c classes) (list []doubt.Answer) {
	words := c.written()
	for i, word := range words {
		list = append(list, t.statusAnswer(c, []string{word}))
		if len(words) == fewStatuses {
			list = append(list, t.statusAnswer(c, slices.Delete(slices.Clone(words), i, i+1)))
		}
	}
	return list
}

func (t *sheet) statusAnswer(c classes, unbooked []string) doubt.Answer {
	a := doubt.With("status-column", t.name(c.column))
	for _, word := range c.words {
		if slices.Contains(unbooked, word) {
			a = a.And("unbooked-word", word)
		} else {
			a = a.And("booked-word", word)
		}
	}
	return a
}

// askForFailures returns a question if a movement has a mark in a column such as Cancelled or Error.
func (t *sheet) askForFailures(column int, unproven []entry) error {
	var unbooked doubt.Answer
	var marks []string
	for _, e := range unproven {
		l := &t.lines[e.index]
		if word := fold(l.Cell(column)); !wordNo.MatchString(word) {
			unbooked.Flags = append(unbooked.Flags, doubt.Flag{Name: "ignore-line", Value: strconv.Itoa(l.Line)})
			marks = append(marks, word)
		}
	}
	if len(marks) == 0 {
		return nil
	}
	problem := fmt.Sprintf(mayHaveFailed, unbooked.Flags[0].Value, marks[0], t.name(column))
	booked := doubt.With("ignore-column", t.name(column))
	if c := t.classesOf(column); canBeFlags(c.words) {
		unbooked = t.statusAnswer(c, marks)
		booked = t.statusAnswer(c, nil)
	}
	return doubt.Ask(problem, unbooked.Means("it moved no money"), booked.Means("it is booked"))
}

// mayHaveFailed is the problem of a line, its cell and the column of that.
const mayHaveFailed = "line %s has %.40q in the column %q, and no balance shows that it moved money"

// remarkEnd matches what follows a status in a remark such as "Failed - invalid account".
var remarkEnd = lazyregexp.New(` ?[-:;,(].*`)

// askForRemarks returns a question if a cell begins with a status of rows that moved no money. The main text of a row
// counts only if the row lacks its balance, because a transfer that comes back has such a text too.
func (t *sheet) askForRemarks(r *reading, column int, unproven []entry) error {
	isMainText := column == t.one(titleText) || t.hasTitle(column, titleDescription) || t.isOnlyText(column)
	if t.profiles[column].others == 0 || isMainText && (r.balance == none || r.fit != fits) {
		return nil
	}
	var lines, booked doubt.Answer
	var cells, statuses []string
	for _, e := range unproven {
		l := &t.lines[e.index]
		if status := t.leadingStatus(l.Cell(column)); status != "" {
			lines.Flags = append(lines.Flags, doubt.Flag{Name: "ignore-line", Value: strconv.Itoa(l.Line)})
			cells = append(cells, fold(l.Cell(column)))
			statuses = filled(append(statuses, status)...)
		}
	}
	if len(cells) == 0 {
		return nil
	}
	for _, status := range statuses {
		booked = booked.And("booked-word", status)
	}
	problem := fmt.Sprintf(mayHaveFailed, lines.Flags[0].Value, cells[0], t.name(column))
	if c := t.classesOf(column); !isMainText && canBeFlags(c.words) {
		lines = t.statusAnswer(c, cells)
	}
	return doubt.Ask(problem, lines.Means("it moved no money"), booked.Means("it is booked"))
}

// leadingStatus returns the status of a row without money with which a cell begins, or "".
func (t *sheet) leadingStatus(cell string) string {
	cell = fold(cell)
	status, _, _ := strings.Cut(cell, " ")
	status = remarkEnd.ReplaceAllString(status, "")
	if hasWord(t.Booked, status) || !t.isUnbooked(status) {
		return ""
	}
	if remarkEnd.ReplaceAllString(cell, "") != status && !wordFailed.MatchString(status) { // such as "reserved seats"
		return ""
	}
	return status
}

// canBeFlags reports whether all classes of a column can be given as statuses. A comma separates the values of a
// flag, and an account must remain a text.
func canBeFlags(words []string) bool {
	return len(words) <= fewWords && !slices.ContainsFunc(words, func(word string) bool { return strings.ContainsAny(word, ",/0123456789") })
}
