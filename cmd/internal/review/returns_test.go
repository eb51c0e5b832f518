package review

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestAReturnIsComparedWithItsTransfer(t *testing.T) {
	b := &fsm.Deposit{Account: "provider/sola", Amount: fsm.Amount{Lo: 27_000}}
	for _, c := range []struct{ state, account, amount, want string }{
		{"paid", "provider/sola", "27000", ""},
		{"", "", "", "NO transfer"},
		{"sent", "provider/sola", "27000", "NO transfer"},
		{"paid", "provider/luna", "27000", "ANOTHER account"},
		{"paid", "provider/sola", "2700", "ANOTHER amount than its transfer, which paid 27.00 USD"},
	} {
		got := returnDoubt(b, api.Withdrawal{State: c.state, Account: c.account, Amount: c.amount}, phrase.Money{Symbol: "USD", Decimals: 2})
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
