package bankstatement

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/doubt"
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
	var answers []doubt.Answer
	for _, r := range list {
		answer := topics[chosen].answer(r)
		if !slices.ContainsFunc(answers, func(known doubt.Answer) bool { return slices.Equal(known.Flags, answer.Flags) }) {
			answers = append(answers, answer)
		}
	}
	if chosen == 0 && len(t.money.possible) > mostGuesses {
		answers = append(answers, otherColumns)
	}
	return doubt.Ask(topics[chosen].problem(list), answers...)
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
		return "its titles and its balances disagree on the amounts"
	}
	sameColumns := !slices.ContainsFunc(list, func(other *reading) bool { return !slices.Equal(other.moneyIn(), r.moneyIn()) })
	switch {
	case sameColumns && r.side != none:
		words := slices.Sorted(maps.Keys(r.words))
		return fmt.Sprintf("no amount has a sign, and the column %q has %s", t.name(r.side), strings.Join(words, ", "))
	case sameColumns && len(r.moneyIn()) == 1:
		return fmt.Sprintf("nothing shows whether the column %q has money that came in or went out", t.name(r.moneyIn()[0]))
	}
	return "neither a title nor a balance shows which column has the money that came in or went out. There are " + strings.Join(t.names(), ", ")
}

// amountsAnswer returns the flags that leave only the columns and signs of a reading.
func (t *sheet) amountsAnswer(r *reading) doubt.Answer {
	a := t.amountFlags(r)
	for _, column := range slices.Concat(r.unusedSigns, t.leftOut(r)) {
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

// amountFlags returns the flags that name the columns and signs of a reading.
func (t *sheet) amountFlags(r *reading) (a doubt.Answer) {
	name := func(flag string, column int) {
		if column != none {
			a = a.And(flag, t.name(column))
		}
	}
	name("amount-column", r.amount)
	if t.Amount != "" && r.out != none {
		name("amount-column", r.in) // beside --out-column it means the same, and it is given
	} else {
		name("in-column", r.in)
	}
	name("out-column", r.out)
	name("sign-column", r.side)
	if r.byBalance {
		name("balance-column", r.balance)
		name("sign-column", r.balance)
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
	flags := t.amountFlags(r).Flags
	for _, s := range own.settings() {
		for _, value := range s.values() {
			if f := (doubt.Flag{Name: s.Name, Value: fold(value)}); !slices.Contains(flags, f) {
				flags = append(flags, f)
			}
		}
	}
	if slices.ContainsFunc(flags, isNumber) {
		flags = append(flags, doubt.Flag{Name: shapeKey, Value: t.describeShape()})
	}
	return flags
}

func isNumber(f doubt.Flag) bool {
	_, err := strconv.Atoi(f.Value)
	return err == nil && strings.HasSuffix(f.Name, "-column")
}
