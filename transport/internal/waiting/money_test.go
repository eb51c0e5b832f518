package waiting

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// People have voted on the text of a payment to a payee. That of a withdrawal is its owner's alone.
func TestOtherDigitsBesideARegisteredAddress(t *testing.T) {
	for account, warns := range map[string]bool{"payee/acme": false, "provider/acme": true} {
		w := api.Withdrawal{Account: account, Registered: "Acme, AT61 1904 3002 3457 3201", Payee: "Acme, invoice 17, AT61 1904 3002 3457 3201"}
		if got := AddressWarning(w); (got != "") != warns {
			t.Errorf("%s: %q", account, got)
		}
	}
}
