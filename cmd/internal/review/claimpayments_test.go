package review

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestAPaymentIsComparedWithBothNodes(t *testing.T) {
	name, _ := claim.ParseName("grant/sola/2026-11")
	states := func(payable string, next int) []api.Claim {
		c := api.Claim{Payer: "grant", Provider: "sola", Month: "2026-11", Payable: payable, NextPart: next}
		c.Amounts = api.ClaimAmounts{Owed: "1000", Paid: "400"}
		other := c
		other.Payer, other.Payable = "bank", "9999"
		return []api.Claim{other, c}
	}
	const sola = "provider/sola"
	for title, test := range map[string]struct {
		account       string
		first, second []api.Claim
		holds         bool
		text          string
	}{
		"all that is payable":    {sola, states("600", 2), states("600", 2), false, "grant/sola/2026-11, part 2, gets 6.00 EUR: 10.00 EUR owed, 4.00 EUR paid"},
		"a share":                {sola, states("700", 2), states("700", 2), false, "1.00 EUR left payable"},
		"too much":               {sola, states("599", 2), states("599", 2), true, "only 5.99 EUR payable"},
		"too much for one node":  {sola, states("600", 2), states("0", 2), true, "Another node states other figures"},
		"before the first part":  {sola, states("600", 1), states("600", 1), true, "whose next part is 1"},
		"below a recorded part":  {sola, states("600", 4), states("600", 4), true, "whose next part is 4"},
		"from another account":   {"provider/kivu", states("600", 2), states("600", 2), true, "but of none of"},
		"unknown to one of them": {sola, nil, states("600", 2), true, "but of none of"},
	} {
		terms := fsm.PaymentTerms{Account: test.account, Amount: fsm.Amount{Lo: 600}}
		p := claimPayment{PayoutRow: fsm.PayoutRow{Reference: name.Reference(2), PaymentTerms: terms}}
		f := p.compare([][]api.Claim{test.first, test.second}, phrase.Money{Symbol: "EUR", Decimals: 2})
		if f.Holds != test.holds || !strings.Contains(f.String(), test.text) {
			t.Errorf("%s: %+v", title, f)
		}
	}
}

func TestFirstTransfersShareOneCaution(t *testing.T) {
	first := func(account, amount string) payouts.Finding {
		return payouts.Finding{New: true, Transfer: &api.Withdrawal{Account: account, Amount: amount, NewAddress: true}}
	}
	var r reviewer
	others := r.cautionNewAccounts([]payouts.Finding{first("provider/sola", "5"), {Holds: true}, first("provider/kivu", "7")})
	want := fmt.Sprintf("CAUTION: confirm the bank account by phone for %s to provider/sola and %s to provider/kivu (NEW", r.money().Amount("5"), r.money().Amount("7"))
	if len(others) != 1 || len(r.findings) != 1 || !strings.HasPrefix(r.findings[0].String(), want) {
		t.Errorf("got %v, beside %v", r.findings, others)
	}
}
