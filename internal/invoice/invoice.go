// Package invoice guesses whether two payments to one recipient are for the same invoice. No rule uses the guess, since
// it can be wrong: nodes and clients only show it to the people who propose, vote and pay.
//
// A payment states each invoice as an expected receipt with the account "invoice:NUMBER". [Payment.Match] compares:
//
//   - the numbers, if both payments have some;
//   - the numbers of one payment with whole words in the memo and the title of the other, if that has none;
//   - or else their texts: the memo, or the title of a payment without one.
//
// The amount counts only for a text that is unlikely to name an invoice: a title without a digit, or a part of a series.
package invoice

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/treasury"
)

// Stored disbursements have these words, so they cannot change.
const (
	accountPrefix = "invoice:"
	besidesBegin  = "Is owed besides the disbursement "
)

// SeriesTitle matches the title of a recurring payment: "Rent (3 of 12, every month from 2027-01-31)".
var SeriesTitle = regexp.MustCompile(`^(.*) \((\d+) of (\d+), every (\w+) from (\d{4}-\d\d-\d\d)\)$`)

// Account returns the account of the expected receipt that states an invoice.
func Account(number string) string { return accountPrefix + number }

// Number returns the number in the account of an expected receipt, if that states an invoice.
func Number(account string) (number string, is bool) {
	number, is = strings.CutPrefix(account, accountPrefix)
	return number, is && spell(number).plain != ""
}

// Besides returns the sentence with which a summary says that another payment of the invoice is no mistake.
func Besides(id string) string { return besidesBegin + id + "." }

// IsBesides reports whether a summary has the sentence of [Besides].
func IsBesides(summary, id string) bool { return strings.Contains(summary, Besides(id)) }

// A Payment has the parts of a disbursement that are compared.
type Payment struct {
	numbers []number
	words   []spelling // in which another payment's number is searched
	text    spelling
	amount  treasury.Amount

	needsAmount bool // the text alone is no match
	hasDigit    bool // in the text
}

type number struct {
	typed string
	spelling
}

// Of prepares a disbursement for comparisons.
func Of(b treasury.Body) Payment {
	memo, isSeries := spell(b.Memo), SeriesTitle.MatchString(b.Title)
	p := Payment{text: memo, amount: b.Amount}
	if memo.plain == "" {
		p.text = spell(b.Title)
	}
	p.hasDigit = strings.ContainsFunc(p.text.plain, unicode.IsDigit)
	p.needsAmount = isSeries || (memo.plain == "" && !p.hasDigit)
	for _, e := range b.Expected {
		if typed, is := Number(e.Account); is {
			p.numbers = append(p.numbers, number{typed, spell(typed)})
		}
	}
	if len(p.numbers) == 0 && !isSeries {
		p.words = wordsOf(b.Memo + " " + b.Title)
	}
	return p
}

// Match reports whether two payments may be for one invoice. The number is empty if only their texts are equal.
func (p Payment) Match(other Payment) (number string, matches bool) {
	if number = cmp.Or(p.numberIn(other), other.numberIn(p)); number != "" {
		return number, true
	}
	if len(p.numbers) > 0 && len(other.numbers) > 0 {
		return "", false
	}
	return "", p.text.isSameText(other.text) && (p.amount == other.amount || (!p.needsAmount && !other.needsAmount))
}

// numberIn returns the first of the payment's numbers that another payment has, or "".
func (p Payment) numberIn(other Payment) string {
	for _, n := range p.numbers {
		if slices.ContainsFunc(other.numbers, func(o number) bool { return n.isSameNumber(o.spelling) }) || n.isAmong(other.words) {
			return n.typed
		}
	}
	return ""
}

// TextHasDigit reports whether the text that is compared can contain an invoice's number.
func (p Payment) TextHasDigit() bool { return p.hasDigit }

// SameNumber reports whether two numbers differ only in their spelling.
func SameNumber(a, b string) bool { return spell(a).isSameNumber(spell(b)) }

// Shared names what two payments have in common, given the number from [Payment.Match].
func Shared(number string, sameAmount bool) string {
	switch {
	case number != "":
		return fmt.Sprintf("the same recipient and invoice number (%+q)", number)
	case sameAmount:
		return "the same recipient, amount and text"
	}
	return "the same recipient and text"
}
