package payouts

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Address returns the payment address for files and lists. A withdrawal never changes its own, but the admins can
// register the same account under a corrected name. The result is then the registered address.
func Address(w api.Withdrawal) string {
	if w.Registered == w.Payee || !treasury.AccountID(w.Account).IsPaidTo(w.Payee, w.Registered) {
		return w.Payee
	}
	registered, err := sepa.FindRecipient(w.Registered)
	if err != nil || registered.Check() != nil {
		return w.Payee
	}
	stated, _ := sepa.FindRecipient(w.Payee) // an address that no file can have is not the same
	if stated == registered || (isChosen(w, registered.Name) && !isRepeat(w)) {
		return w.Payee
	}
	return w.Registered
}

// isChosen reports whether the address of a withdrawal may differ from the registered one on purpose. An owner writes
// the name in her request herself. A proposal can add the number of an invoice to the registered name.
func isChosen(w api.Withdrawal, registeredName string) bool {
	if treasury.AccountID(w.Account).IsPayee() {
		return strings.Contains(w.Payee, registeredName) && !treasury.IsRegisteredAddress(w.Payee, w.Registered)
	}
	return w.ID != "" && w.ID != fsm.PayoutID(w.Reference).String()
}

// isRepeat reports whether an earlier transfer has failed. The result is the same before and after the next payout,
// so the file has the name that the signers saw.
func isRepeat(w api.Withdrawal) bool {
	return w.Payouts > 1 || (w.Payouts == 1 && w.State == treasury.Failed.String())
}

// correctedName returns a clause with the name that replaces the one in a withdrawal, or "".
func correctedName(w api.Withdrawal) string {
	address := Address(w)
	if address == w.Payee {
		return ""
	}
	to, _ := sepa.FindRecipient(address) // Address has checked it
	return fmt.Sprintf("the bank gets the REGISTERED NAME %+q with this IBAN, not the name in the payout command", to.BankName())
}
