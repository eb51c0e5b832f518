package bankstatement

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// otherColumns is the answer for a table whose amounts are in none of the columns that a question offers.
var otherColumns = doubt.Like("--amount-column TITLE, or --in-column TITLE and --out-column TITLE")

// topic is one thing in which readings can differ.
type topic struct {
	problem func(list []*reading) string
	answer  func(r *reading) doubt.Answer
}

// topics are in the order in which a person is asked.
func (t *sheet) topics() []topic {
	return []topic{
		{t.amountsProblem, t.amountsAnswer},
		{t.feesProblem, t.feesAnswer},
		{t.endsProblem, endsAnswer},
		{orderProblem, orderAnswer},
		{t.oldestProblem, oldestAnswer},
		{t.markProblem, markAnswer},
	}
}

// ask returns the question about the first topic that changes the movements. Without a proof, that is the amounts.
func (t *sheet) ask(list []*reading, proven bool) error {
	topics := t.topics()
	chosen := 0
	if proven {
		chosen = t.firstOpen(list, topics)
	}
	answers := distinct(list, topics[chosen].answer)
	if chosen > 0 {
		return doubt.Ask(topics[chosen].problem(list), answers...)
	}
	// A long list becomes several questions: the columns with the amounts, the one with the signs, and its words.
	for _, coarser := range []func(*reading) doubt.Answer{t.signColumnAnswer, t.moneyFlags} {
		if fewer := distinct(list, coarser); len(answers) > fewAnswers && len(fewer) > 1 && !slices.ContainsFunc(fewer, t.isGiven) {
			answers = fewer
		}
	}
	if len(distinct(list, t.moneyFlags)) == 1 {
		answers = append(answers, t.statusesInsteadOfSigns(list)...)
	}
	if len(distinct(list, t.signColumnAnswer)) == 1 && slices.ContainsFunc(list, func(r *reading) bool { return len(r.words) > allMeanings }) {
		answers = append(answers, otherWords)
	}
	if len(t.money.possible) > mostGuesses && !t.money.flagged {
		answers = append(answers, otherColumns)
	}
	return doubt.Ask(t.amountsProblem(list), answers...)
}

// fewAnswers is the number of answers among which a person can choose at once.
const fewAnswers = 6

// otherWords is the answer for a column with more words than a question can combine.
var otherWords = doubt.Like("--in-word WORD for each word that marks money that came in")

// distinct returns the different answers of some readings.
func distinct(list []*reading, answerOf func(*reading) doubt.Answer) (answers []doubt.Answer) {
	for _, r := range list {
		answer := answerOf(r)
		if !slices.ContainsFunc(answers, func(known doubt.Answer) bool { return slices.Equal(known.Flags, answer.Flags) }) {
			answers = append(answers, answer)
		}
	}
	return answers
}

// isGiven reports whether an answer has only flags that the options have already, so that it would settle nothing.
func (t *sheet) isGiven(a doubt.Answer) bool {
	flags := lookup{sheet: t}
	for _, s := range t.settings() {
		for _, f := range a.Flags {
			if f.Name == s.Name && !slices.Contains(flags.all(s.values()), flags.or(f.Value, none)) {
				return false
			}
		}
	}
	return true
}

// signColumnAnswer leaves the words for the sign to the next question.
func (t *sheet) signColumnAnswer(r *reading) doubt.Answer {
	if r.side == none {
		return t.amountsAnswer(r)
	}
	return t.moneyFlags(r).And("sign-column", t.name(r.side))
}

// statusesInsteadOfSigns returns the answers in which a column that may have the signs says whether a row is booked.
func (t *sheet) statusesInsteadOfSigns(list []*reading) (answers []doubt.Answer) {
	for column := range t.width {
		isGuessed := func(r *reading) bool { return r.fit != fits && slices.Contains(r.unusedSigns, column) }
		if slices.ContainsFunc(list, isGuessed) && t.hasUnknownWords(t.classesOf(column)) {
			answers = append(answers, t.statusAnswers(t.classesOf(column))...)
		}
	}
	return answers
}

// firstOpen returns the first topic whose answer changes the movements when all later ones have the same answers.
func (t *sheet) firstOpen(list []*reading, topics []topic) int {
	groupBy := func(some []topic) map[string][]*reading {
		groups := map[string][]*reading{}
		for _, r := range list {
			key := ""
			for _, one := range some {
				key += doubt.Typed(one.answer(r).Flags) + "\n"
			}
			groups[key] = append(groups[key], r)
		}
		return groups
	}
	// A later answer that alone leaves no doubt is enough.
	for i := len(topics) - 1; i > 0; i-- {
		groups := slices.Collect(maps.Values(groupBy(topics[i:])))
		if !slices.ContainsFunc(groups, func(group []*reading) bool { return !t.agree(group) }) && len(groupBy(topics[i:i+1])) > 1 {
			return i
		}
	}
	return 0
}

func (t *sheet) amountsProblem(list []*reading) string {
	r := list[0]
	has := func(f fit) bool { return slices.ContainsFunc(list, func(r *reading) bool { return r.fit == f }) }
	if has(fails) && has(fits) {
		return "its headers and its balances disagree on the amounts"
	}
	sameColumns := !slices.ContainsFunc(list, func(other *reading) bool { return !slices.Equal(other.moneyIn(), r.moneyIn()) })
	var sides []string
	for _, other := range list {
		if other.side != none {
			sides = filled(append(sides, strconv.Quote(t.name(other.side)))...)
		}
	}
	switch {
	case sameColumns && len(sides) > 1:
		return "no amount has a sign, and one of the columns " + strings.Join(sides, ", ") + " may show it"
	case sameColumns && r.side != none:
		words := slices.Sorted(maps.Keys(r.words))
		return fmt.Sprintf("no amount has a sign, and the column %q has %s", t.name(r.side), strings.Join(words, ", "))
	case sameColumns && len(r.moneyIn()) == 1:
		return fmt.Sprintf("nothing shows whether the column %q has money that came in or went out", t.name(r.moneyIn()[0]))
	}
	return "neither a header nor a balance shows which column has the money that came in or went out. There are " + strings.Join(t.names(), ", ")
}

// amountsAnswer returns the flags that leave only the columns and signs of a reading.
func (t *sheet) amountsAnswer(r *reading) doubt.Answer {
	a := t.amountFlags(r)
	for _, column := range slices.Concat(t.withoutSigns(r), t.leftOut(r)) {
		a = a.And("ignore-column", t.name(column))
	}
	if r.guessedFee {
		a = a.And("fee-column", t.name(r.fees[0]))
	}
	switch {
	case r.byBalance:
		return a.Means("the balance shows the signs")
	case t.isUnsigned(r):
		return a.Means("all of it came in")
	case r.amount == none && r.in == none:
		return a.Means("all of it went out")
	}
	return a
}

// withoutSigns returns the columns that may have signs, and for which a reading has no use.
func (t *sheet) withoutSigns(r *reading) []int {
	if r.side != none || r.byBalance { // its flags name the source of the signs
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.unusedSigns), func(column int) bool { return slices.Contains(r.numbersIn(), column) })
}

// andColumn returns an answer with a flag for a column, unless that is none.
func (t *sheet) andColumn(a doubt.Answer, flag string, column int) doubt.Answer {
	if column == none {
		return a
	}
	return a.And(flag, t.name(column))
}

// moneyFlags returns the flags that name the columns with the amounts of a reading.
func (t *sheet) moneyFlags(r *reading) doubt.Answer {
	a := t.andColumn(doubt.Answer{}, "amount-column", r.amount)
	if t.Amount != "" && r.out != none {
		a = t.andColumn(a, "amount-column", r.in) // beside --out-column it means the same, and it is given
	} else {
		a = t.andColumn(a, "in-column", r.in)
	}
	return t.andColumn(a, "out-column", r.out)
}

// amountFlags returns the flags that name the columns and signs of a reading.
func (t *sheet) amountFlags(r *reading) doubt.Answer {
	a := t.andColumn(t.moneyFlags(r), "sign-column", r.side)
	if r.byBalance {
		a = t.andColumn(a, "balance-column", r.balance)
		a = t.andColumn(a, "sign-column", r.balance)
	}
	for _, word := range slices.Sorted(maps.Keys(r.words)) {
		if r.words[word] {
			a = a.And("in-word", word)
		} else {
			a = a.And("out-word", word)
		}
	}
	return a
}

func (t *sheet) feesProblem([]*reading) string {
	return fmt.Sprintf("the column %q has fees, and no balance shows whether the amounts include them", t.name(t.openFees()[0]))
}

func (t *sheet) feesAnswer(r *reading) (a doubt.Answer) {
	flag, meaning := "fee-column", "the bank took them in addition"
	if r.fees == nil {
		flag, meaning = "ignore-column", "they are included"
	}
	for _, column := range t.openFees() {
		a = a.And(flag, t.name(column))
	}
	return a.Means(meaning)
}

func (t *sheet) endsProblem(list []*reading) string {
	r := list[slices.IndexFunc(list, func(r *reading) bool { return r.ends != endsMove })]
	i := r.sequence.newest
	switch r.ends {
	case endsOpening:
		return fmt.Sprintf("line %d may be the opening balance, or the first money on the account", t.lines[r.sequence.oldest].Line)
	case endsTotalled:
		i = r.sequence.lastRow
	}
	return fmt.Sprintf("line %d has the sum of the other rows, so it may be a balance or a total", t.lines[i].Line)
}

func endsAnswer(r *reading) doubt.Answer { return doubt.With("end-rows", r.ends) }

func orderProblem([]*reading) string { return "the balances fit both orders of its rows" }

func orderAnswer(r *reading) doubt.Answer { return doubt.With("row-order", r.sequence.order) }

func (t *sheet) oldestProblem(list []*reading) string {
	r := list[slices.IndexFunc(list, func(r *reading) bool { return r.byBalance })]
	return fmt.Sprintf("only the balance shows the signs, and none stands before the oldest movement in line %d", t.lines[r.sequence.oldest].Line)
}

// oldestAnswer returns the direction of the oldest movement. Without signs by the balance, it makes no difference.
func oldestAnswer(r *reading) doubt.Answer { return doubt.With("oldest-row", first(r.oldest, cameIn)) }

func (t *sheet) markProblem(list []*reading) string {
	example := "an amount"
	for _, column := range list[0].numbersIn() {
		if cell := t.profiles[column].marks.example; cell != "" {
			example = cell
			break
		}
	}
	return fmt.Sprintf("no amount shows whether %s has a fraction or thousands", example)
}

func markAnswer(r *reading) doubt.Answer {
	if r.mark == ',' {
		return doubt.With("decimal", decimalComma)
	}
	return doubt.With("decimal", decimalPoint)
}

// answers returns the flags that read the next file of this bank as this one was read. It has nothing that only holds
// for this file, such as the number of a line.
func (t *sheet) answers(r *reading) []doubt.Flag {
	own := t.Options
	own.Amount, own.In, own.Out, own.Sign = "", "", "", ""
	own.IgnoreLines, own.Oldest = nil, ""
	if own.Ends == endsMove {
		own.Ends = ""
	}
	own.Dates = t.provenDates
	own.Fees = nil
	for _, column := range r.fees {
		own.Fees = append(own.Fees, t.name(column))
	}
	if r.balance != none {
		own.Balance = t.name(r.balance)
	}
	if shown := t.marksOf(r).shown; own.Decimal == "" && len(shown) == 1 {
		own.Decimal = markAnswer(&reading{mark: shown[0]}).Flags[0].Value
	}
	for _, other := range t.rivalsOf(r) {
		own.Ignore = append(slices.Clip(own.Ignore), t.name(other.column))
	}
	flags := t.amountFlags(r).Flags
	for _, f := range own.flags() {
		if f.Value = fold(f.Value); !slices.Contains(flags, f) {
			flags = append(flags, f)
		}
	}
	for _, word := range t.seenWords(r) {
		flags = append(flags, doubt.Flag{Name: seenKey, Value: word})
	}
	if slices.ContainsFunc(flags, isNumber) {
		flags = append(flags, doubt.Flag{Name: shapeKey, Value: t.describeShape()})
	}
	return flags
}

// unsaved returns the flags that hold only for this file.
func (t *sheet) unsaved() (flags []doubt.Flag) {
	for _, number := range t.IgnoreLines {
		flags = append(flags, doubt.Flag{Name: "ignore-line", Value: number})
	}
	if t.Oldest != "" {
		flags = append(flags, doubt.Flag{Name: "oldest-row", Value: t.Oldest})
	}
	if t.Ends == endsMove {
		flags = append(flags, doubt.Flag{Name: "end-rows", Value: t.Ends})
	}
	return flags
}

func isNumber(f doubt.Flag) bool {
	_, err := strconv.Atoi(f.Value)
	return err == nil && strings.HasSuffix(f.Name, "-column")
}
