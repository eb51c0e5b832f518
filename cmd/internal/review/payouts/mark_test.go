package payouts

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestOnlyAPayeeHasAnInvoiceBesideItsRegisteredAccount(t *testing.T) {
	const registered = "Acme GmbH, DE02120300000000202051"
	for account, want := range map[string]string{"payee/acme": "to its registered account", "provider/acme": "not registered"} {
		w := api.Withdrawal{Account: account, Payee: registered + ", invoice 77", Registered: registered, NewAddress: true}
		if got := NewMark(w); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", account, got, want)
		}
	}
}
