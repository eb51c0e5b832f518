package bankstatement

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Options say whose statement is expected, and answer the questions that a table can raise. A column is named by its
// title or its number.
type Options struct {
	Money phrase.Money
	// Account is the IBAN of the account, or the number by which the file names it. If it is empty, the file
	// must have only one.
	Account string
	// Find finds the confirmed mapping of a table, and may be nil. Shipped is one of [ShippedFormats], or "".
	Find    doubt.Finder
	Shipped string

	Amount  string // the column with all amounts; beside Out, that with money that came in
	In, Out string // the columns with money that came in and went out
	Sign    string // the column with words for the sign, or that of Balance

	Date, Balance, Reference, Party, Currency string
	Fees, Texts, Statuses, Ignore             []string

	InWords, OutWords []string // in the column for the sign
	Booked, Unbooked  []string // further words in a column for the status
	CurrencyWords     []string
	IgnoreLines       []string

	Decimal, Dates, Order, Oldest, Ends string // one of the choices of their settings

	shape string // of the table for which these options were saved, if they have a column's number
	saved bool   // they were given for another file

	savedIgnores int      // how many of Ignore are saved
	seen         []string // the words that these columns had, if they could have signs
	savedSigns   string   // whether the amounts had signs when a mapping was confirmed
	savedEnds    bool     // only a mapping has Ends
	savedDates   bool     // only a mapping has the order of day and month
}

// The orders of a date such as 03/04/26.
const (
	DayFirst   = "day-first"
	MonthFirst = "month-first"
)

// The further forms of a day that is only a number: 261221, and the 46377 of a spreadsheet.
const (
	yearFirst  = "year-first"
	serialDays = "serial"
)

// The choices of the other settings.
const (
	decimalPoint, decimalComma = "point", "comma"
	oldestFirst, newestFirst   = "oldest-first", "newest-first"
	cameIn, wentOut            = "in", "out"
	endsMove, endsTotalled     = "movements", "total"
	endsBalances, endsOpening  = "balances", "opening"
)

// Setting is a flag that says how a table is read.
type Setting struct {
	Name, Usage string
	Choices     []string // nil for a flag that takes any value

	one  *string
	many *[]string
}

// Repeatable reports whether the flag can have several values.
func (s Setting) Repeatable() bool { return s.many != nil }

func (s Setting) values() []string {
	if s.Repeatable() {
		return *s.many
	}
	return filled(*s.one)
}

// Settings lists the flags that [Options.Set] takes.
func Settings() []Setting { return new(Options).settings() }

func (o *Options) settings() []Setting {
	const column = "`HEADER` or number of the column "
	return []Setting{
		{Name: "date-column", one: &o.Date, Usage: column + "with the dates"},
		{Name: "amount-column", one: &o.Amount, Usage: column + "with the amounts"},
		{Name: "in-column", one: &o.In, Usage: column + "for money that came in"},
		{Name: "out-column", one: &o.Out, Usage: column + "for money that went out, or for fees on top of the amounts"},
		{Name: "fee-column", many: &o.Fees, Usage: column + "for fees on top of the amounts"},
		{Name: "balance-column", one: &o.Balance, Usage: column + "with the balance after each row"},
		{Name: "sign-column", one: &o.Sign, Usage: column + "with words for in and out, or of --balance-column if only that shows the signs"},
		{Name: "in-word", many: &o.InWords, Usage: "a `WORD` that marks money that came in; without --out-word, all others mark money that went out"},
		{Name: "out-word", many: &o.OutWords, Usage: "a `WORD` that marks money that went out"},
		{Name: "reference-column", one: &o.Reference, Usage: column + "with the bank's references"},
		{Name: "text-column", many: &o.Texts, Usage: column + "with the payer's text"},
		{Name: "party-column", one: &o.Party, Usage: column + "with the name of the counterparty"},
		{Name: "currency-column", one: &o.Currency, Usage: column + "with the currency of the amounts"},
		{Name: "currency-word", many: &o.CurrencyWords, Usage: "a `WORD` with which the bank writes the cluster's currency"},
		{Name: "status-column", many: &o.Statuses, Usage: column + "that says whether a row is booked"},
		{Name: "booked-word", many: &o.Booked, Usage: "an additional `WORD` that marks a booked row in a column for the status"},
		{Name: "unbooked-word", many: &o.Unbooked, Usage: "an additional `WORD` that marks a row that moved no money"},
		{Name: "ignore-column", many: &o.Ignore, Usage: "`HEADER` or number of a column to ignore"},
		{Name: "ignore-line", many: &o.IgnoreLines, Usage: "`NUMBER` of a line to ignore"},
		{
			Name: "decimal", one: &o.Decimal, Choices: []string{decimalPoint, decimalComma},
			Usage: "decimal `MARK`, if amounts such as 750.250 are ambiguous",
		},
		{
			Name: "dates", one: &o.Dates, Choices: []string{DayFirst, MonthFirst, yearFirst, serialDays},
			Usage: "`FORMAT` of ambiguous dates such as 03/04/26, 260403 (year-first) or 46115 (serial)",
		},
		{
			Name: "row-order", one: &o.Order, Choices: []string{oldestFirst, newestFirst},
			Usage: "`ORDER` of the rows of one day, if it is not detected",
		},
		{
			Name: "oldest-row", one: &o.Oldest, Choices: []string{cameIn, wentOut},
			Usage: "`DIRECTION` of the oldest movement, if only the balance shows the signs",
		},
		{
			Name: "end-rows", one: &o.Ends, Choices: []string{endsMove, endsBalances, endsOpening, endsTotalled},
			Usage: "`KIND` of the first and the last row, if their sums are ambiguous",
		},
	}
}

// Set applies a flag. The command line, the answers to questions and saved formats all use it. A copy of the
// options keeps its values.
func (o *Options) Set(flag, value string) error {
	settings := o.settings()
	i := slices.IndexFunc(settings, func(s Setting) bool { return s.Name == flag })
	if i < 0 {
		return fmt.Errorf("--%s is no flag for a bank's table", flag)
	}
	s := settings[i]
	if s.Choices != nil && !slices.Contains(s.Choices, value) {
		return fmt.Errorf("--%s %q: want %s", flag, value, strings.Join(s.Choices, " or "))
	}
	if s.many == &o.IgnoreLines {
		if _, err := strconv.Atoi(value); err != nil {
			return fmt.Errorf("--%s %q: want the number of a line", flag, value)
		}
	}
	if s.Repeatable() {
		*s.many = append(slices.Clip(*s.many), value)
	} else {
		*s.one = value
	}
	return nil
}

// With returns a copy of the options with further flags.
func (o Options) With(flags []doubt.Flag) (Options, error) {
	for _, f := range flags {
		if err := o.Set(f.Name, f.Value); err != nil {
			return o, err
		}
	}
	return o, nil
}

// flags returns the settings that have a value.
func (o Options) flags() (flags []doubt.Flag) {
	for _, s := range o.settings() {
		for _, value := range s.values() {
			flags = append(flags, doubt.Flag{Name: s.Name, Value: value})
		}
	}
	return flags
}
