package treasury

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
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

// Advice that does not apply can cost money: a recall or a manual transfer of what the bank has paid already.
func TestPayoutListAdvisesWhatApplies(t *testing.T) {
	const iban = "Acme, AT61 1904 3002 3457 3201"
	verbs := []string{"record-statement", "cancel-withdrawal", "recall ID", "--not-sent", "--repeats", "--by-hand"}
	for want, w := range map[string]api.Withdrawal{
		"record-statement":                        {Account: "payee/acme", State: "requested", Payee: iban, HeldBack: true},
		"recall ID, --repeats":                    {Account: "payee/acme", State: "failed", Payee: iban, Reference: "P1"},
		"cancel-withdrawal, recall ID":            {Account: "payer/city", State: "failed", Payee: iban, Reference: "P1"},
		"cancel-withdrawal, recall ID, --by-hand": {Account: "payer/city", State: "requested", Payee: "wallet-0712345678"},
		"--not-sent":                              {Account: "payer/city", State: "failed", Payee: iban},
	} {
		w.ID, w.Amount = "5e", "700"
		var list pendingPayouts
		list.bank.Money = phrase.Money{Symbol: "EUR", Decimals: 2}
		list.Ready, list.Apart = payouts.Plan([]api.Withdrawal{w, w}, list.bank)
		text := list.text(terminal.None)
		named := slices.DeleteFunc(slices.Clone(verbs), func(verb string) bool { return !strings.Contains(text, verb) })
		if strings.Join(named, ", ") != want || strings.Count(text, named[0]) != 1 {
			t.Errorf("want %s, once:\n%s", want, text)
		}
	}
}
