package treasury

import (
	"errors"
	"fmt"
	"strings"
)

// ibanLengths are the lengths of IBANs in the countries that take part in SEPA.
var ibanLengths = map[string]int{
	"AD": 24, "AL": 28, "AT": 20, "BE": 16, "BG": 22, "CH": 21, "CY": 28, "CZ": 24, "DE": 22, "DK": 18, "EE": 20, "ES": 24, "FI": 18, "FR": 27,
	"GB": 22, "GI": 23, "GR": 27, "HR": 21, "HU": 28, "IE": 22, "IS": 26, "IT": 27, "LI": 21, "LT": 20, "LU": 20, "LV": 21, "MC": 27, "MD": 24,
	"ME": 22, "MK": 19, "MT": 31, "NL": 18, "NO": 15, "PL": 28, "PT": 25, "RO": 24, "RS": 22, "SE": 24, "SI": 19, "SK": 24, "SM": 27, "VA": 22,
}

// ErrMistypedIBAN is the fault of a number of a SEPA country with the wrong length or wrong check digits.
var ErrMistypedIBAN = errors.New("its IBAN has a typing error")

// An ibanFault is a value, so that the results for equal numbers compare as equal.
type ibanFault struct {
	text string
	kind error // may be nil
}

func (f ibanFault) Error() string { return f.text }
func (f ibanFault) Unwrap() error { return f.kind }

func mistyped(format string, args ...any) error {
	return ibanFault{ErrMistypedIBAN.Error() + ": " + fmt.Sprintf(format, args...), ErrMistypedIBAN}
}

// IBAN is a part of a payment address that looks like the number of a bank account.
type IBAN struct {
	Number   string // without spaces, in upper case
	From, To int    // its place in the text
	Err      error  // why it is no valid IBAN, or nil
	Problem  string // the text of Err, or ""
}

// IBANs returns the parts of a text that begin like an IBAN: two letters and two digits at the beginning
// of a word. Spaces, dots and dashes inside do not matter.
func IBANs(text string) (list []IBAN) {
	for at := 0; at+4 <= len(text); at++ {
		if at > 0 && isAlphanumeric(text[at-1]) || !isLetter(text[at]) || !isLetter(text[at+1]) || !isDigit(text[at+2]) || !isDigit(text[at+3]) {
			continue
		}
		n := cutIBAN(text, at)
		if list = append(list, n); n.Problem == "" {
			at = n.To - 1
		}
	}
	return list
}

// cutIBAN returns the IBAN that begins at a place of a text.
func cutIBAN(text string, from int) IBAN {
	country, number, end := strings.ToUpper(text[from:from+2]), []byte(nil), from
	length := ibanLengths[country]
	for ; end < len(text) && len(number) != length; end++ {
		if c := text[end]; isAlphanumeric(c) {
			number = append(number, c)
		} else if c != ' ' && c != '.' && c != '-' {
			break
		}
	}
	n := IBAN{Number: strings.ToUpper(string(number)), From: from, To: end}
	switch {
	case length == 0:
		n.Err = ibanFault{text: country + " is no country of SEPA: make this transfer by hand"}
	case len(number) < length:
		n.Err = mistyped("it has %d characters, and one of %s has %d", len(number), country, length)
	case end < len(text) && isAlphanumeric(text[end]):
		n.Err = mistyped("it is too long, and one of %s has %d characters", country, length)
	case !checksMatch(n.Number):
		n.Err = mistyped("the check digits do not match")
	}
	if n.Err != nil {
		n.Problem = n.Err.Error()
	}
	return n
}

func isDigit(c byte) bool        { return c >= '0' && c <= '9' }
func isLetter(c byte) bool       { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' }
func isAlphanumeric(c byte) bool { return isDigit(c) || isLetter(c) }

// checksMatch verifies the check digits: the number modulo 97 must be 1 (ISO 7064). The first four
// characters count last, and letters count as 10 to 35.
func checksMatch(number string) bool {
	rest := 0
	for _, c := range number[4:] + number[:4] {
		if c >= 'A' {
			rest = (rest*100 + int(c-'A') + 10) % 97
		} else {
			rest = (rest*10 + int(c-'0')) % 97
		}
	}
	return rest == 1
}
