package words

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
)

// paidTo states the bank account that a file for the bank pays for an address, so that people compare
// exactly this one.
func paidTo(address string) string {
	r, err := sepa.FindRecipient(address)
	if err != nil {
		return fmt.Sprintf("No file for the bank can pay to this address: %v.", err)
	}
	return fmt.Sprintf("Bank transfers go to the IBAN %s.", r.IBAN)
}

// bankGets states the recipient and the account of one transfer, which need not be those of the owner of the money.
func bankGets(address string) string {
	r, err := sepa.FindRecipient(address)
	switch {
	case err != nil:
		return fmt.Sprintf("To be made by hand, to exactly this address: %v.", err)
	case r.Name == "":
		return fmt.Sprintf("The bank gets the IBAN %s, with the name of the account's owner.", r.IBAN)
	}
	return fmt.Sprintf("The bank gets the recipient %+q and the IBAN %s.", r.Name, r.IBAN)
}
