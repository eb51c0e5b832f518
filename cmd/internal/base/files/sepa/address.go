package sepa

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/language"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// outsideEEA are the countries of SEPA outside the European Economic Area. Jersey, Guernsey and the Isle of Man
// have the IBANs of GB.
var outsideEEA = []string{"AD", "AL", "CH", "GB", "GI", "MC", "MD", "ME", "MK", "RS", "SM", "VA"}

// NeedsAddress reports whether a transfer between these IBANs needs postal addresses.
func NeedsAddress(ibans ...string) bool {
	return slices.ContainsFunc(ibans, func(iban string) bool { return slices.Contains(outsideEEA, iban[:min(len(iban), 2)]) })
}

// Address is a postal address, with the elements of pain.001 in their order. Banks want town and country apart.
type Address struct {
	Street   string `xml:"StrtNm,omitempty"`
	Postcode string `xml:"PstCd,omitempty"`
	Town     string `xml:"TwnNm"`
	Country  string `xml:"Ctry"`
}

// Lengths in an address.
const (
	streetLength = 70
	townLength   = 35
)

var (
	postcodeFirst = lazyregexp.New(`^((?:[A-Z]{1,2}-)?\d{4} ?[A-Z]{2}|(?:[A-Z]{1,2}-)?\d{3,5}(?:-\d{3})?|\d{2,3}[- ]\d{2,3}) (\pL.*)$`)
	postcodeLast  = lazyregexp.New(`^(\pL.*?) ([A-Z]{1,2}\d[A-Z\d]? ?\d[A-Z]{2})$`)
)

// cutAddress returns the address in the last parts of a text, and the parts before its town. Without a country it
// takes that of an IBAN, and wants a postcode.
func cutAddress(text, iban string) (a *Address, before []string) {
	before = strings.Split(text, ",")
	last := func() string { return strings.TrimSpace(before[len(before)-1]) }
	a = &Address{Country: iban[:2]}
	country := countryOf(last())
	named := country != "" && len(before) > 1
	if named {
		a.Country, before = country, before[:len(before)-1]
	}
	if part := postcodeFirst.FindStringSubmatch(last()); part != nil {
		a.Postcode, a.Town = part[1], part[2]
	} else if part := postcodeLast.FindStringSubmatch(last()); part != nil {
		a.Postcode, a.Town = part[2], part[1]
	} else if named {
		a.Town = last()
	}
	if a.Town = latin(a.Town, townLength); a.Town == "" {
		return nil, nil
	}
	return a, before[:len(before)-1]
}

// countryOf returns the country that a code of two capitals names, or "".
func countryOf(code string) string {
	region, err := language.ParseRegion(code)
	if err != nil || !region.IsCountry() || len(code) != 2 || code != strings.ToUpper(code) {
		return ""
	}
	return region.Canonicalize().String()
}

// parseAddress reads the address of an account's holder.
func parseAddress(text, iban string) (*Address, error) {
	a, street := cutAddress(text, iban)
	if a == nil || len(street) == 0 || isForeign(text) {
		return nil, fmt.Errorf(`%q is no postal address in Latin letters: want street, town and country, such as "Hauptstr. 12, 4020 Linz, AT"`, text)
	}
	a.Street = latin(strings.Join(street, ","), streetLength)
	return a, nil
}

// party returns the name of a recipient, and apart from it the postal address if one is wanted.
func (r Recipient) party(withAddress bool) party {
	name, address := cutName(r.Name)
	p := party{Name: spelledOut(name)}
	if a, before := cutAddress(address, r.IBAN); a != nil && withAddress {
		a.Street = latin(strings.Join(before, ","), streetLength)
		p.Address = a
	}
	return p
}

// BankName returns the name as a file has it: in the characters that banks accept, and without a postal address.
func (r Recipient) BankName() string { return r.party(false).Name }

// LacksAddress reports whether some banks want a postal address of the recipient that is not known.
func (r Recipient) LacksAddress(from string) bool {
	return NeedsAddress(from, r.IBAN) && r.party(true).Address == nil
}
