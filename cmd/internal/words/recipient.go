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
