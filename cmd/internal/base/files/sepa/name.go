package sepa

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

const (
	legalForms = `(?:AB|AG|AS|A/S|ApS|B\.?V|e\.? ?[GUV]|GbR|g?GmbH|Inc|KG|Lda|Limited|LL[CP]|Ltd|N\.?V|OG|Oy|(?i:plc|S\.?A\.?R\.?L|S\.?r\.?[lo])|S\.?[AL]|SAS|SE|S\.?p\.?A|UG)\.?`
	// streetEndings end the name of a street that is one word.
	streetEndings = `(?:str\.?|stra(?:ss|ß)e|gasse|weg|platz|allee|straat|laan|gracht|gatan|vej|katu)`
)

var (
	company    = lazyregexp.New(`(?:^| )` + legalForms + `$`)
	streetWord = lazyregexp.New(`(?i)` + streetEndings + `(?: |$)|\b(?:street|road|lane|avenue|rue|via|piazza|calle|rua|ul|box|postfach|postbus|c/o)\b`)
	// behindCompany matches a company and a street with its number, without a comma between them.
	behindCompany = lazyregexp.New(`^(.* ` + legalForms + `)[ /-]+(\pL\D* \d+[a-z]?(?: \d{4,5} \pL\D*)?)$`)
	anyPostcode   = lazyregexp.New(`\b\d{4,5} \pL|\b[A-Z]{1,2}\d[A-Z\d]? \d[A-Z]{2}\b`)
)

// cutName splits the text beside an IBAN into the holder's name, which banks verify, and the postal address behind it.
func cutName(text string) (name, address string) {
	name, address = cutAtComma(text)
	if joined := behindCompany.FindStringSubmatch(name); joined != nil && (streetWord.MatchString(joined[2]) || anyPostcode.MatchString(joined[2])) {
		return joined[1], strings.Trim(joined[2]+", "+address, ", ")
	}
	return name, address
}

func cutAtComma(text string) (name, address string) {
	var parts []string
	for part := range strings.SplitSeq(strings.ReplaceAll(text, ";", ","), ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	end := 0 // of the last legal form, behind which a name does not continue
	for i, part := range parts {
		if company.MatchString(part) {
			end = i + 1
		} else if end > 0 || i > 0 && beginsAddress(parts[i:]) {
			end = cmp.Or(end, i)
			return strings.Join(parts[:end], ", "), strings.Join(parts[end:], ", ")
		}
	}
	return text, ""
}

// beginsAddress reports whether the first of the last parts of a text is a street or a town. Names have commas and
// numbers too, as in "Meier, Anna" and "Solar Fund, Series 2".
func beginsAddress(parts []string) bool {
	hasNumber := func(part string) bool { return strings.ContainsAny(part, "0123456789") }
	first, rest := parts[0], parts[1:]
	switch {
	case postcodeFirst.MatchString(first) || anyPostcode.MatchString(first):
		return true
	case hasNumber(first):
		return len(rest) > 0 || streetWord.MatchString(first)
	case len(rest) == 1 && !company.MatchString(rest[0]) && countryOf(rest[0]) != "":
		return true
	}
	return streetWord.MatchString(first) && slices.ContainsFunc(rest, hasNumber)
}
