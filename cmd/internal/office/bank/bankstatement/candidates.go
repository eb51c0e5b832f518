package bankstatement

import "slices"

// mostGuesses is the number of columns that are tried in a role which no title or flag gives them.
const mostGuesses = 8

// candidates returns all readings that the flags allow, the likeliest first. It tests none of them.
func (t *sheet) candidates() []reading {
	list := t.amountColumns()
	for _, vary := range []func(reading) []reading{t.withSigns, t.withBalances, t.withFees, t.withMarks, t.withSequences, t.withEnds} {
		var longer []reading
		for _, r := range list {
			longer = append(longer, vary(r)...)
		}
		list = longer
	}
	return list
}

// guesses returns the columns that are tried as amounts, balances and fees. Those with fractions come first.
func (t *sheet) guesses() []int {
	var likely, others []int
	for _, column := range t.money.possible {
		if p := t.profiles[column]; p.fraction || p.signed {
			likely = append(likely, column)
		} else {
			others = append(others, column)
		}
	}
	all := append(likely, others...)
	return all[:min(len(all), mostGuesses)]
}

// amountColumns returns a reading for each column or pair of columns that may have the amounts.
func (t *sheet) amountColumns() (list []reading) {
	add := func(amount, in, out int) {
		if !slices.ContainsFunc(list, func(r reading) bool { return r.amount == amount && r.in == in && r.out == out }) {
			r := newReading(amount, in, out)
			r.foreign = checkCurrency(first(t.currencyInTitle(max(amount, in)), t.currencyInTitle(out), t.ownCurrency), t.Money)
			list = append(list, r)
		}
	}
	m := t.money
	for _, column := range m.amounts {
		add(column, none, none)
	}
	if m.in != none || m.out != none {
		add(none, m.in, m.out)
	}
	if m.flagged {
		return append(list, t.completed(list[0])...)
	}
	guesses := t.guesses()
	if moving := slices.DeleteFunc(t.guesses(), func(column int) bool { return !t.profiles[column].moves() }); len(moving) > 0 {
		guesses = moving
	}
	for _, in := range guesses {
		for _, out := range guesses {
			if t.profiles[in].minus <= t.profiles[in].plain && t.alternate(in, out) {
				add(none, in, out)
			}
		}
	}
	for _, column := range guesses {
		add(column, none, none)
		hasAll := slices.Contains(m.amounts, column) || t.hasTitle(column, titleGross) || t.hasTitle(column, titleNet)
		if p := t.profiles[column]; p.plain >= p.minus && !hasAll {
			add(none, none, column)
		}
	}
	return list
}

// completed returns a reading of one column with each second one that has amounts in the other rows.
func (t *sheet) completed(r reading) (list []reading) {
	named := r.moneyIn()
	if len(named) > 1 {
		return nil
	}
	for _, other := range t.partners(named[0]) {
		pair := newReading(none, named[0], other)
		if r.out != none {
			pair = newReading(none, other, named[0])
		}
		pair.foreign = r.foreign
		list = append(list, pair)
	}
	return list
}

// withSigns returns a reading with each source of signs: words, the amounts themselves, and the balance.
func (t *sheet) withSigns(r reading) (list []reading) {
	byBalance := r
	byBalance.byBalance = true
	switch {
	case r.amount == none:
		r.minusDebits = t.hasMinusDebits(&r)
		return []reading{r}
	case t.signsAreBalances():
		return []reading{byBalance}
	}
	columns := t.signColumns(r.amount)
	for _, c := range columns[:min(len(columns), mostGuesses)] {
		for _, words := range c.meanings() {
			worded := r
			worded.side = c.column
			worded.words = words
			worded.minusDebits = t.hasMinusDebits(&worded)
			worded.guessedWords = !c.certain || len(c.unknown) > 0
			list = append(list, worded)
		}
		if c.certain {
			return list
		}
		r.unusedSigns = append(r.unusedSigns, c.column)
	}
	switch {
	case t.profiles[r.amount].signed:
		return []reading{r}
	case t.Oldest == wentOut:
		return []reading{byBalance}
	}
	return append(list, r, byBalance)
}

// signsAreBalances reports whether the flags say that only the balance shows the signs.
func (t *sheet) signsAreBalances() bool {
	return slices.Contains(t.money.balances, t.money.sign) && t.InWords == nil && t.OutWords == nil
}

// withBalances returns a reading with each column that may have the balance, and with none if no title names one.
func (t *sheet) withBalances(r reading) (list []reading) {
	columns := t.money.balances
	if len(columns) == 0 {
		columns = slices.DeleteFunc(t.guesses(), func(column int) bool {
			return slices.Contains(r.moneyIn(), column) || column == r.side || !t.mayHaveBalances(&r, column)
		})
		columns = append(columns, none)
	}
	for _, column := range columns {
		if r.balance = column; column != none || !r.byBalance {
			list = append(list, r)
		}
	}
	return list
}

// mayHaveBalances reports whether a column has no title of amounts. Beside known amounts, numbers that follow each
// other are those of the rows. A direction in the title proves little, as in Available credit, unless the column
// alternates with one for the other direction.
func (t *sheet) mayHaveBalances(r *reading, column int) bool {
	if t.profiles[column].counts && t.isStated(r) {
		return false
	}
	if t.directionOf(column) != "" {
		isPair := t.money.in != none && t.money.out != none && t.alternate(t.money.in, t.money.out)
		return !isPair && !t.isStated(r)
	}
	return !t.hasTitle(column, exactAmount)
}

// withFees returns a reading with its fees included in the amounts and on top of them. Beside a balance, any other
// column may have fees.
func (t *sheet) withFees(r reading) []reading {
	with := func(fees ...int) reading {
		charged := r
		charged.fees = fees
		return charged
	}
	column := r.moneyIn()[0]
	switch {
	case t.money.charged != nil:
		return []reading{with(t.money.charged...)}
	case t.hasTitle(column, titleNet):
		return []reading{r}
	case t.openFees() != nil && t.hasTitle(column, titleGross):
		return []reading{with(t.openFees()...)}
	case t.openFees() != nil:
		return []reading{with(t.openFees()...), r}
	}
	list := []reading{r}
	for _, other := range t.guesses() {
		if r.balance != none && !r.byBalance && other != r.side && !slices.Contains(r.numbersIn(), other) && !t.alternate(column, other) {
			charged := with(other)
			charged.guessedFee = true
			list = append(list, charged)
		}
	}
	return list
}

// openFees returns the columns with fees by their titles, of which no flag says whether the amounts include them.
func (t *sheet) openFees() (list []int) {
	for _, column := range t.money.fees {
		if t.profiles[column].moves() {
			list = append(list, column)
		}
	}
	return list
}

// withMarks returns a reading with both decimal marks, if an amount can have either.
func (t *sheet) withMarks(r reading) []reading {
	point, comma := r, r
	point.mark = '.'
	comma.mark = ','
	switch {
	case t.Decimal == decimalPoint:
		return []reading{point}
	case t.Decimal == decimalComma:
		return []reading{comma}
	case t.marksOf(&r).open != "":
		return []reading{point, comma}
	}
	return []reading{r}
}

// withSequences returns a reading with each order of the rows. The order only matters beside balances. If these show
// the signs, the oldest movement can have either.
func (t *sheet) withSequences(r reading) (list []reading) {
	directions := []string{""}
	switch {
	case r.byBalance && t.Oldest != "":
		directions = []string{t.Oldest}
	case r.byBalance:
		directions = []string{cameIn, wentOut}
	}
	for i := range t.sequences {
		r.sequence = &t.sequences[i]
		for _, r.oldest = range directions {
			list = append(list, r)
		}
		if r.balance == none {
			break
		}
	}
	return list
}

// withEnds returns a reading whose first and last row are movements, and one in which they are balances or a total
// if their texts allow that.
func (t *sheet) withEnds(r reading) []reading {
	with := func(ends string) reading {
		other := r
		other.ends = ends
		if ends == endsBalances || ends == endsMove && t.endsWithLabels(r.sequence) {
			return t.withTurnover(other)
		}
		return other
	}
	if t.Ends != "" {
		return []reading{with(t.Ends)}
	}
	list := []reading{with(endsMove)}
	if r.guessedFee {
		return list
	}
	if t.maySummarise(r.sequence.oldest, r.side) && t.maySummarise(r.sequence.newest, r.side) {
		balanced := with(endsBalances)
		if len(balanced.turnover) > 1 { // three sums do not hold by chance
			return []reading{balanced}
		}
		list = append(list, balanced)
	}
	if r.balance != none && t.maySummarise(r.sequence.oldest, r.side) {
		list = append(list, with(endsOpening))
	}
	if t.maySummarise(r.sequence.lastRow, r.side) {
		list = append(list, with(endsTotalled))
	}
	return list
}
