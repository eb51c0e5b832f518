package sepa

import (
	"errors"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/treasury"
)

// Recipient is the holder of a bank account.
type Recipient struct {
	Name string // may be empty
	IBAN string // without spaces, in upper case
}

var (
	// bankCode matches a BIC with its name, which SEPA does not need.
	bankCode = lazyregexp.New(`(?i)\b(bic|swift)\b[ :.-]*[a-z0-9]{8}([a-z0-9]{3})?\b`)
	iban     = lazyregexp.New(`(?i)\biban\b`)
	// postcode matches a British one, which can begin like an IBAN.
	postcode = lazyregexp.New(`^[A-Z]{2}\d\d ?\d[A-Z]{2}\b`)
	// leftovers matches the signs that stood around an IBAN. A name keeps its own full stop and brackets.
	leftovers = lazyregexp.New(`^[ ,;:/.)-]+|(?: \.|[ ,;:/(-])+$|\([ ,;:.]*\)`)
	bracketed = lazyregexp.New(`^\(([^()]*)\)$`)
)

// maxOtherDigits bounds the digits beside the IBAN, such as those of a street. With more of them there
// could be a second account number, and a person could have compared that one with the invoice.
const maxOtherDigits = 9

// FindRecipient finds the one IBAN in a payment address. The rest of the text is the name:
// "Acme GmbH, IBAN AT61 1904 3002 3457 3201". It refuses an address with anything else that looks like
// the number of an account.
func FindRecipient(address string) (Recipient, error) {
	var r Recipient
	rest, at := "", 0
	for _, n := range treasury.IBANs(address) {
		if postcode.MatchString(address[n.From:]) {
			continue
		}
		if n.Err != nil {
			return Recipient{}, n.Err
		}
		if r.IBAN != "" && r.IBAN != n.Number {
			return Recipient{}, errors.New("it names more than one IBAN")
		}
		r.IBAN, rest, at = n.Number, rest+address[at:n.From]+" ", n.To
	}
	if r.IBAN == "" {
		return r, errors.New("it names no IBAN")
	}
	rest += address[at:]
	digits := 0
	for _, c := range rest {
		if unicode.IsDigit(c) {
			digits++
		}
	}
	if digits > maxOtherDigits {
		return Recipient{}, errors.New("it has another long number beside the IBAN: write only the name and the IBAN")
	}
	r.Name = nameIn(rest)
	return r, nil
}

// nameIn returns the name in an address without its IBAN.
func nameIn(rest string) string {
	rest = iban.ReplaceAllString(bankCode.ReplaceAllString(rest, " "), " ")
	for before := ""; rest != before; {
		before = rest
		rest = bracketed.ReplaceAllString(leftovers.ReplaceAllString(strings.Join(strings.Fields(rest), " "), ""), "$1")
	}
	return rest
}
