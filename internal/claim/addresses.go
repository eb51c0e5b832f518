package claim

import (
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/treasury"
)

// IsMistyped reports whether an address has an IBAN of SEPA that is wrong. Other numbers cannot be checked.
func IsMistyped(address string) bool {
	return slices.ContainsFunc(treasury.IBANs(address), func(n treasury.IBAN) bool {
		const shortest = 13 // of a part that is meant as an IBAN
		return errors.Is(n.Err, treasury.ErrMistypedIBAN) && len(n.Number) >= shortest
	})
}
