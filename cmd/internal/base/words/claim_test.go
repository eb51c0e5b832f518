package words

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestAProofHasItsOwnTitlesForTheRest(t *testing.T) {
	for want, c := range map[string]api.Claim{
		"In all Paid 10.00 EUR Paid above the owed amount 3.00 EUR": {Payable: "0", Amounts: api.ClaimAmounts{Paid: "1000", Overpaid: "300"}},
		"In all Paid 10.00 EUR Not paid under this claim 2.00 EUR":  {Payable: "200", Amounts: api.ClaimAmounts{Paid: "1000", Overpaid: "0"}},
	} {
		table := ProvenClaimTable(phrase.Money{Symbol: "EUR", Decimals: 2}, c)
		if got := strings.Join(strings.Fields(table), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
