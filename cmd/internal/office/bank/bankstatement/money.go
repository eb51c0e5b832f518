package bankstatement

import (
	"errors"
	"fmt"
	"slices"
)

// moneyColumns are the columns with numbers, by the roles that flags or known titles give them.
type moneyColumns struct {
	flagged  bool  // a flag names the amounts, so no other column can have them
	amounts  []int // each may have all amounts
	in, out  int
	sign     int
	balances []int
	fees     []int // that the amounts may include
	charged  []int // fees that a flag puts on top of the amounts
	possible []int // all that could have amounts or balances, and are neither balances nor fees by name
}

// findMoney gives the columns with numbers the roles that flags and titles state.
func (t *sheet) findMoney() error {
	flags := lookup{sheet: t}
	m := &t.money
	amount := flags.or(t.Amount, none)
	m.in = flags.or(t.In, none)
	m.out = flags.or(t.Out, none)
	m.sign = flags.or(t.Sign, none)
	m.charged = flags.all(t.Fees)
	m.balances = flags.all([]string{t.Balance})
	if flags.err != nil {
		return flags.err
	}
	if amount != none && m.in != none {
		return errors.New("--amount-column and --in-column exclude each other, also in a saved format: pass only one")
	}
	if t.hasTitle(m.out, titleFee) && m.in == none {
		m.charged = append(m.charged, m.out)
		m.out = none
	}
	if m.out != none && m.in == none {
		m.in, amount = amount, none
	}
	if amount != none {
		m.amounts = []int{amount}
	}
	m.flagged = amount != none || m.in != none || m.out != none
	t.sortNumbers(slices.Concat([]int{amount, m.in, m.out, m.sign}, m.charged, m.balances))
	t.takeTitles()
	return nil
}

// sortNumbers finds the balances, the fees and the other columns with numbers, apart from those that flags have taken.
func (t *sheet) sortNumbers(taken []int) {
	m := &t.money
	for column, p := range t.profiles {
		switch {
		case p.amounts == 0 || t.hasRole(column) || slices.Contains(taken, column):
		case p.amounts < p.others && (t.titles.Cells == nil || t.hasTitle(column, titleText)):
		case t.hasTitle(column, titleBalance):
			if t.Balance == "" {
				m.balances = append(m.balances, column)
			}
		case t.hasTitle(column, titleFee):
			if m.charged == nil {
				m.fees = append(m.fees, column)
			}
		case t.mayHaveMoney(column):
			m.possible = append(m.possible, column)
		}
	}
}

// mayHaveMoney tells a column of amounts from one with codes, or with the numbers of the rows.
func (t *sheet) mayHaveMoney(column int) bool {
	p := t.profiles[column]
	switch {
	case t.isTitledMoney(column):
		return true
	case p.amounts < p.others:
		return false
	case p.fraction || p.signed:
		return true
	}
	return !p.code && !t.hasTitle(column, titleText) && !t.hasTitle(column, titleAside)
}

// directionOf returns the direction of the money that a title states, or "".
func (t *sheet) directionOf(column int) string {
	in, out := t.hasTitle(column, titleIn), t.hasTitle(column, titleOut)
	switch {
	case in == out || t.hasTitle(column, titleAside):
		return ""
	case in:
		return cameIn
	}
	return wentOut
}

// takeTitles finds the amounts by their titles. Beside a flag, a title only adds the other one of two columns.
func (t *sheet) takeTitles() {
	m := &t.money
	in, out := t.onlyColumnFor(cameIn), t.onlyColumnFor(wentOut)
	isPair := in != none && out != none && t.profiles[in].amounts+t.profiles[out].amounts > 0
	if m.flagged {
		if isPair && (m.in == in && m.out == none || m.out == out && m.in == none) {
			m.in, m.out = in, out
		}
		return
	}
	m.amounts = t.titledAmounts()
	switch {
	case isPair:
		m.in, m.out = in, out
	case len(m.amounts) > 0:
	case slices.Contains(m.possible, in):
		m.in = in
	case slices.Contains(m.possible, out):
		m.out = out
	}
}

// onlyColumnFor returns the one column whose title states a direction, or none. It is empty if no money went that way.
func (t *sheet) onlyColumnFor(direction string) int {
	found := none
	for column, p := range t.profiles {
		hasText := p.amounts == 0 && p.others > 0 && !t.replacesAmounts(column)
		isOther := t.hasRole(column) || t.hasTitle(column, titleBalance) || t.hasTitle(column, titleFee)
		if hasText || isOther || t.directionOf(column) != direction {
			continue
		}
		if found != none {
			return none
		}
		found = column
	}
	return found
}

// replacesAmounts reports whether a column is filled only in rows without an amount. Its cells are damaged amounts then.
func (t *sheet) replacesAmounts(column int) bool {
	for i := range t.lines {
		if l := &t.lines[i]; !l.mayMove() || isBlank(l.Cell(column)) {
			continue
		}
		if slices.ContainsFunc(t.money.possible, func(other int) bool { return t.isTitledMoney(other) && t.hasMoney(i, other) }) {
			return false
		}
	}
	return true
}

func (t *sheet) isTitledMoney(column int) bool {
	return t.directionOf(column) != "" || t.hasTitle(column, titleAmount)
}

// titledAmounts returns the columns whose titles state that they have all amounts.
func (t *sheet) titledAmounts() []int {
	var titled, exact []int
	for _, column := range t.money.possible {
		bothWays := t.hasTitle(column, titleIn) && t.hasTitle(column, titleOut)
		isAmounts := t.hasTitle(column, titleAmount) || bothWays
		if !isAmounts || t.directionOf(column) != "" || t.hasTitle(column, titleSent) && !t.hasTitle(column, exactAmount) {
			continue
		}
		if t.mayGoOneWay(column) {
			continue
		}
		titled = append(titled, column)
		if t.hasTitle(column, exactAmount) {
			exact = append(exact, column)
		}
	}
	if len(exact) == 1 {
		return exact
	}
	return titled
}

// mayGoOneWay reports whether a column with the title of amounts may have only those of one direction. It has no
// signs then. Its title has a further word, or another column with such a title is empty, or it is empty itself.
func (t *sheet) mayGoOneWay(column int) bool {
	switch p := t.profiles[column]; {
	case p.signed:
		return false
	case !p.moves():
		return slices.ContainsFunc(t.money.possible, func(other int) bool { return t.profiles[other].moves() })
	case !t.hasPlainTitle(column) && t.certainSignColumn(column) == none && (p.plain == 1 || len(t.money.balances) == 0):
		return true
	}
	return slices.ContainsFunc([]int{column - 1, column + 1}, func(other int) bool {
		isAlike := t.hasTitle(other, titleAmount) && !t.hasTitle(column, exactAmount) && !t.hasTitle(other, titleSent)
		isTwin := t.titles.Cell(other) == t.titles.Cell(column)
		return t.isBlankColumn(other) && (isAlike || isTwin || t.directionOf(other) == cameIn)
	})
}

// hasPlainTitle reports whether a title names nothing but the amount, its currency and its scale.
func (t *sheet) hasPlainTitle(column int) bool {
	title := titleScaled.ReplaceAllString(t.titles.Cell(column), " ")
	isPlain := func(word string) bool {
		isMoney := isCurrency(word) || checkCurrency(word, t.Money) == nil || word == spellingOf(t.Options).local
		return isMoney || hasWord(t.CurrencyWords, word) || plainAmount.MatchString(word) || titleMinor.MatchString(word)
	}
	return only(lettersOf(title), isPlain) && !titleMinus.MatchString(title)
}

// hasMinorUnits reports whether a column has whole numbers of the money's smallest unit, by its title.
func (t *sheet) hasMinorUnits(column int) bool {
	const centDecimals = 2
	name := titleMinor.FindString(t.titles.Cell(column))
	fitsMoney := name == "minor" || name == "fils" || t.Money.Decimals == centDecimals
	return name != "" && fitsMoney && !t.profiles[column].fraction && !t.hasTitle(column, titleBothUnits)
}

// checkScale refuses a reading if the title of one of its columns states a scale that is not understood.
func (t *sheet) checkScale(r *reading) error {
	for _, column := range r.numbersIn() {
		isMinor := t.hasTitle(column, titleMinor) && !t.hasTitle(column, titleBothUnits)
		if t.hasTitle(column, titleScaled) || isMinor && !t.hasMinorUnits(column) {
			return fmt.Errorf("the header %q says that its numbers are not in whole %s: download the statement with exact amounts, or correct the header",
				t.titles.Cell(column), t.Money.Symbol)
		}
	}
	return nil
}

// currencyInTitle returns the currency in the title of a column, or "".
func (t *sheet) currencyInTitle(column int) string {
	for _, word := range titleCurrency.FindAllString(t.titles.Cell(column), -1) {
		if isCurrency(word) && word != "all" {
			return word
		}
	}
	return ""
}

type valuesKey struct {
	column int
	mark   byte
}

// valuesOf returns the cells of a column as amounts, one for each line, or nil for no column.
func (t *sheet) valuesOf(column int, mark byte) []value {
	if column == none {
		return nil
	}
	if t.profiles[column].marks.open == "" {
		mark = t.likelyMark(column)
	}
	key := valuesKey{column, mark}
	if t.values[key] == nil {
		list := make([]value, len(t.lines))
		money := t.Money
		if t.hasMinorUnits(column) {
			money.Decimals = 0
		}
		for i := range t.lines {
			list[i] = parseValue(t.lines[i].Cell(column), money, mark)
		}
		t.values[key] = list
	}
	return t.values[key]
}

// likelyMark returns the decimal mark for the totals of a column whose movements leave no doubt.
func (t *sheet) likelyMark(column int) byte {
	if shown := t.profiles[column].marks.shown; shown != "" {
		return shown[0]
	}
	return 0
}

// hasMoney reports whether a line has an amount other than 0 in a column.
func (t *sheet) hasMoney(i, column int) bool {
	v := t.valuesOf(column, '.')[i]
	if v.err != nil {
		return isAmount(t.lines[i].Cell(column))
	}
	return v.minor != nil && v.minor.Sign() != 0
}

// alternate reports whether both columns have amounts, and no movement has one in both.
func (t *sheet) alternate(a, b int) bool {
	if a == b || !t.profiles[a].moves() || !t.profiles[b].moves() {
		return false
	}
	for i := range t.lines {
		if t.lines[i].mayMove() && t.hasMoney(i, a) && t.hasMoney(i, b) {
			return false
		}
	}
	return true
}

// partners returns the columns that have amounts just where a column has none.
func (t *sheet) partners(column int) []int {
	return slices.DeleteFunc(slices.Clone(t.money.possible), func(other int) bool { return !t.alternate(column, other) })
}

// hasBlankNeighbour reports whether a column may be one of two, of which the other has no movement in this file.
func (t *sheet) hasBlankNeighbour(column int) bool {
	return t.isBlankColumn(column-1) || t.isBlankColumn(column+1)
}

// isBlankColumn reports whether a column has nothing but zeros, and its title allows amounts.
func (t *sheet) isBlankColumn(column int) bool {
	if column < 0 || column >= t.width || !t.isFree(column) {
		return false
	}
	isOther := t.hasTitle(column, titleAside) || t.hasTitle(column, titleFee) || t.hasTitle(column, titleBalance)
	return !isOther && !t.profiles[column].moves() && t.profiles[column].others == 0
}
