package lineplan

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// The cluster adds the paid accounts to a line that it refuses, so a stored line can have more than a command may state.
func TestALineKeepsItsPaidAccountsUpToTheLimit(t *testing.T) {
	l := fsm.StatementLine{Accounts: []string{"payee/acme"}, Bookings: []fsm.Booking{{Kind: string(treasury.BookPaid), Account: "payee/acme"}}}
	for len(l.Accounts) < treasury.MaxBookings {
		l.Accounts = append(l.Accounts, fmt.Sprint("payee/s", len(l.Accounts)))
	}
	if !slices.Equal(trimmed(l).Accounts, l.Accounts) {
		t.Error("a line within the limit loses an account")
	}
	l.Accounts = append(l.Accounts, "payee/roofer")
	if got := trimmed(l).Accounts; !slices.Equal(got, l.Accounts[1:]) {
		t.Errorf("a line above the limit keeps %d accounts, want all but the paid one", len(got))
	}
}
