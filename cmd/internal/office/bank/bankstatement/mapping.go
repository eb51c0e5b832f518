package bankstatement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// manualTitles are those of the examples in the manual.
var manualTitles = []string{"date", "description", "reference", "amount"}

// moneyFlagNames say together where the amounts and their signs are.
var moneyFlagNames = []string{"amount-column", "in-column", "out-column", "sign-column", "in-word", "out-word", "fee-column", signsKey}

func (t *sheet) headers() []string {
	if t.titles.Cells == nil {
		return doubt.Nameless(t.width)
	}
	return t.titles.Cells
}

// mapped returns the options of a sheet on top of its confirmed mapping, or else of its shipped format.
func (t *sheet) mapped() (o Options, isShipped bool, err error) {
	lines, isShipped := t.shippedFormat()
	if t.Find != nil {
		confirmed, err := t.Find(t.headers())
		if err != nil {
			return o, false, err
		}
		if confirmed != nil {
			lines = confirmed
		}
	}
	if lines == nil {
		return t.Options, isShipped, nil
	}
	if o, err = savedOptions(t.withoutOverruled(lines)); err != nil {
		return o, false, fmt.Errorf("its mapping is corrupt: %w", err)
	}
	o.Money, o.Account, o.shape = t.Money, t.Account, cmp.Or(t.shape, o.shape)
	o.seen = slices.Concat(o.seen, t.seen)
	o.savedIgnores += t.savedIgnores
	o.savedEnds = o.Ends != "" && t.Ends == ""
	o.savedDates = t.Dates == "" && (o.Dates == DayFirst || o.Dates == MonthFirst)
	if t.Amount+t.In+t.Out != "" && !t.saved { // a flag confirms the amounts of this file
		if o.savedSigns != signsAlways {
			o.savedSigns = ""
		}
		o.saved = o.InWords != nil
	}
	o, err = o.With(t.flags())
	return o, isShipped, err
}

// withoutOverruled removes the lines of a mapping that the options contradict.
func (t *sheet) withoutOverruled(lines []doubt.Flag) []doubt.Flag {
	place := func(f doubt.Flag) int { return (&lookup{sheet: t}).or(f.Value, none) }
	hasOtherMoney := false
	for _, f := range t.flags() {
		isSame := func(line doubt.Flag) bool { return line.Name == f.Name && place(line) == place(f) }
		if slices.Contains([]string{"amount-column", "in-column", "out-column"}, f.Name) && !slices.ContainsFunc(lines, isSame) {
			hasOtherMoney = true
		}
	}
	return slices.DeleteFunc(slices.Clone(lines), func(line doubt.Flag) bool {
		hasOtherRole := func(f doubt.Flag) bool { return f.NamesColumn() && f.Name != line.Name && place(f) == place(line) }
		hasOtherWord := func(f doubt.Flag) bool { return strings.HasSuffix(f.Name, "-word") && fold(f.Value) == line.Value }
		switch {
		case hasOtherMoney && slices.Contains(moneyFlagNames, line.Name):
			return true
		case line.Name == "decimal": // Another separator means that another program has written the file.
			return !slices.Contains(lines, doubt.Flag{Name: separatorKey, Value: t.separator})
		case line.NamesColumn():
			return slices.ContainsFunc(t.flags(), hasOtherRole)
		}
		return strings.HasSuffix(line.Name, "-word") && slices.ContainsFunc(t.flags(), hasOtherWord)
	})
}

// checkMapping returns a question if the rows are of another kind than those for which a mapping was confirmed.
func (t *sheet) checkMapping(r *reading) error {
	if t.savedDates && t.contradictsDates() {
		return doubt.Ask(fmt.Sprintf("its mapping has dates %s, but they fit the other order better", t.Dates),
			doubt.With("dates", DayFirst), doubt.With("dates", MonthFirst))
	}
	if t.savedEnds && r.ends != endsMove && !t.endsAddUp(r) {
		return doubt.Ask("its mapping has a total or a balance in the first or last row, but the other rows do not add up to that",
			doubt.With("end-rows", endsMove), doubt.With("end-rows", r.ends))
	}
	if t.savedSigns != signsAbsent || !t.takesAllOneWay(r) || r.fit == fits {
		return nil
	}
	column := r.moneyIn()[0]
	name := t.name(column)
	if r.out != none && t.profiles[column].minus > 0 {
		return doubt.Ask(fmt.Sprintf("the column %q has a minus, and had none when its mapping was confirmed", name),
			doubt.With("amount-column", name).Means("money with a minus went out"), doubt.With("out-column", name).Means("it came back"))
	}
	signs := t.possibleSigns(column)
	if at := slices.IndexFunc(t.seen, isSignWord); at >= 0 && len(signs) == 0 {
		return doubt.Ask(fmt.Sprintf("the amounts were marked %q when the mapping was confirmed, and are not in this file", t.seen[at]),
			doubt.With("in-column", name).Means("all of it came in"), doubt.With("out-column", name).Means("all of it went out"))
	}
	for _, c := range signs {
		if !only(c.words, func(word string) bool { return slices.Contains(t.seen, word) }) {
			return doubt.Ask(fmt.Sprintf("the column %q has new words that may be signs: %s", t.name(c.column), strings.Join(c.words, ", ")),
				doubt.With("amount-column", name).And("sign-column", t.name(c.column)), t.moneyFlags(r).Means("they are no signs"))
		}
	}
	return nil
}

// contradictsDates reports whether more days exist in the other order of day and month, or several of them lie closer together.
func (t *sheet) contradictsDates() bool {
	const severalDays = 4 // a quarter may have nothing but three monthly payments
	own, other := t.daysIn(t.monthFirst), t.daysIn(!t.monthFirst)
	if len(own) != len(other) {
		return len(own) < len(other)
	}
	return t.hasSlashes() && spanOf(other) < spanOf(own) && len(slices.Compact(own)) >= severalDays
}

func isSignWord(word string) bool { return isCredit(word) || mentionsDebit(word) }

// takesAllOneWay reports whether only a flag says that all amounts came in, or that all went out.
func (t *sheet) takesAllOneWay(r *reading) bool {
	return r.amount == none && len(r.moneyIn()) == 1 && t.directionOf(r.moneyIn()[0]) == ""
}

// possibleSigns returns the columns with a few words that could have the signs of some amounts.
func (t *sheet) possibleSigns(amounts int) (list []classes) {
	for column := range t.width {
		c := t.classesOf(column)
		hasSigns := column != amounts && slices.ContainsFunc(c.words, isSignWord)
		if len(c.words) <= allMeanings && t.maySign(column, amounts) || t.isFree(column) && hasSigns {
			list = append(list, c)
		}
	}
	return list
}

// The roles that a person can give to a column.
var (
	dayRole       = doubt.Only("day", "date-column")
	amountRole    = doubt.Only("amount", "amount-column", "in-column", "out-column", signsKey)
	inRole        = doubt.Only("money in", "in-column", "amount-column", "sign-column", "in-word", "out-word", signsKey)
	outRole       = doubt.Only("money out", "out-column", "sign-column", "in-word", "out-word", signsKey)
	signRole      = doubt.Only("sign", "sign-column", "in-word", "out-word")
	feeRole       = doubt.Several("fee on top", "fee-column")
	balanceRole   = doubt.Only("balance", "balance-column")
	referenceRole = doubt.Only("bank's reference", "reference-column")
	partyRole     = doubt.Only("other side", "party-column")
	currencyRole  = doubt.Only("currency", "currency-column")
	statusRole    = doubt.Several("status", "status-column")
	textRole      = doubt.Role{Words: "text"} // that of every other column
	ignoredRole   = doubt.Several("not read", "ignore-column")

	screenRoles = []doubt.Role{
		dayRole, amountRole, inRole, outRole, signRole, feeRole, balanceRole, referenceRole, partyRole, currencyRole, statusRole, textRole, ignoredRole,
	}
)

// layoutOf describes a reading, and returns the mapping that reads the next table in the same way.
func (t *sheet) layoutOf(r *reading) doubt.Layout {
	l := doubt.Layout{Headers: t.headers(), IsNameless: t.titles.Cells == nil, Roles: screenRoles, Assumed: t.assumptions(r), Unsaved: t.unsaved()}
	l.IsKnown = only(filled(t.titles.Cells...), func(title string) bool { return slices.Contains(manualTitles, title) })
	roles := t.rolesOf(r)
	for column := range t.width {
		number := strconv.Itoa(column + 1)
		title := first(t.written.Cell(column), "column "+number)
		l.Columns = append(l.Columns, doubt.Column{
			Title: title, Names: []string{t.name(column), number, title}, Role: cmp.Or(roles[column], textRole.Words),
			Samples: doubt.Samples(len(t.rows), func(row int) string { return t.rows[row].Cell(column) }),
		})
	}
	l.Mapping = t.answers(r)
	if t.Date == "" {
		l.Mapping = append(l.Mapping, doubt.Flag{Name: "date-column", Value: t.name(t.day)})
	}
	if t.takesAllOneWay(r) {
		for _, c := range t.possibleSigns(r.moneyIn()[0]) {
			for _, word := range c.words {
				l.Mapping = append(l.Mapping, doubt.Flag{Name: seenKey, Value: word})
			}
		}
	}
	l.Mapping = append(l.Mapping, doubt.Flag{Name: signsKey, Value: t.signsOf(r)}, doubt.Flag{Name: separatorKey, Value: t.separator})
	return l
}

// signsOf returns the value of [signsKey] for a reading.
func (t *sheet) signsOf(r *reading) string {
	switch amounts := t.profiles[r.moneyIn()[0]]; {
	case t.savedSigns == signsAlways:
		return signsAlways
	case amounts.minus > 0:
		return signsShown
	case r.amount != none && amounts.marksOnlyCredits():
		return signsMixed
	}
	return signsAbsent
}

func (t *sheet) rolesOf(r *reading) map[int]string {
	roles := map[int]string{}
	give := func(role doubt.Role, columns ...int) {
		for _, column := range columns {
			roles[column] = role.Words
		}
	}
	give(ignoredRole, slices.Collect(maps.Keys(t.ignored))...)
	give(partyRole, t.party)
	give(referenceRole, t.reference)
	give(currencyRole, t.currency)
	give(statusRole, t.statuses...)
	give(dayRole, t.day)
	give(feeRole, r.fees...)
	give(signRole, r.side)
	give(balanceRole, r.balance)
	give(amountRole, r.amount)
	give(inRole, r.in)
	give(outRole, r.out)
	return roles
}

func (t *sheet) assumptions(r *reading) (list []doubt.Assumption) {
	switch {
	case t.isUnsigned(r):
		list = append(list, doubt.Assumption{Subject: "amounts without a sign", Value: "came in"})
	case r.byBalance:
		list = append(list, doubt.Assumption{Subject: "signs", Value: "those of the balance's changes"})
	}
	for _, word := range slices.Sorted(maps.Keys(r.words)) {
		a := doubt.Assumption{Subject: "amounts beside " + word, Value: "went out"}
		if r.words[word] {
			a.Value = "came in"
		}
		list = append(list, a)
	}
	if t.undecided || t.provenDates == DayFirst || t.provenDates == MonthFirst {
		a := doubt.Assumption{Subject: "order of dates", Value: DayFirst, Flag: "dates", Choices: []string{DayFirst, MonthFirst}}
		if t.monthFirst {
			a.Value = MonthFirst
		}
		list = append(list, a)
	}
	if mark := cmp.Or(r.mark, t.likelyMark(r.moneyIn()[0])); mark != 0 {
		value := markAnswer(&reading{mark: mark}).Flags[0].Value
		list = append(list, doubt.Assumption{Subject: "decimal mark", Value: value, Flag: "decimal", Choices: []string{decimalPoint, decimalComma}})
	}
	return list
}
