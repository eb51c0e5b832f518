package treasury

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/transport/api"
)

// An admin confirms a transfer by its owner and its account, so no width may hide them.
func TestPayoutListKeepsItsColumns(t *testing.T) {
	ready := payouts.Transfer{Withdrawal: api.Withdrawal{Account: "provider/sunny", Amount: "125000", NewAddress: true}}
	ready.To.Name, ready.To.IBAN = "Sunny Roofs Cooperative of the Lower Valley", "DE89370400440532013000"
	apart := payouts.Transfer{
		Withdrawal: api.Withdrawal{ID: strings.Repeat("5e", 32), Account: "provider/windy", Amount: "700", Payee: "wallet-0712345678"},
		Problem:    "the address has no IBAN, so a file for the bank cannot contain it",
	}
	list := pendingPayouts{Ready: []payouts.Transfer{ready}, Apart: []payouts.Transfer{apart}}
	for _, width := range []terminal.Width{40, 80, 120} {
		text := list.text(width)
		for _, want := range []string{"provider/sunny", ready.To.IBAN, "NEW", "provider/windy", "wallet-0712345678", "5e5e5e5e"} {
			if !strings.Contains(text, want) {
				t.Errorf("%d columns lack %s:\n%s", width, want, text)
			}
		}
	}
}
