package statement

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The owner of a withdrawal reads in her statement that it has not arrived, and what she can do.
func TestWithdrawalsThatHaveNotArrived(t *testing.T) {
	now := time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC).UnixMilli()
	d := Data{Money: phrase.Money{Symbol: "EUR", Decimals: 2}}
	d.Role, d.Account, d.From, d.Until, d.Now = "provider", "sunny", "2026-12-01", "2027-01-01", now
	for _, state := range []string{"requested", "sent", "unknown", "failed"} {
		d.Waiting = append(d.Waiting, api.Withdrawal{ID: "9c56", State: state, Amount: "300", Payee: "IBAN 7", Reference: "TV-1", Requested: api.Moment{At: now}})
	}
	var text strings.Builder
	if err := Text(&text, d, terminal.None); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"No movements in December 2026 so far.", "2026-12-24    3.00  IBAN 7  waits until the committee makes the bank transfer",
		"bank transfer TV-1; the answer of its bank is not recorded yet", "finds out whether the bank transfer TV-1 arrived",
		"came back", "tallyvault treasury cancel-withdrawal 9c56",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no %q in\n%s", want, text.String())
		}
	}
}

func TestMoneyOfClaimsIsNotToBeWithdrawn(t *testing.T) {
	for byClaims, want := range map[bool]string{false: "treasury withdraw requests", true: "do not withdraw it"} {
		d := Data{Money: phrase.Money{Symbol: "EUR", Decimals: 2}, Provider: &api.Position{}, ByClaims: byClaims}
		if got := d.now().Rows[0][2]; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
