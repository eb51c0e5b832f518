package payouts

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestTextOf(t *testing.T) {
	one := []api.ExpectedReceipt{{Account: "invoice:RE-7"}}
	for want, d := range map[string]api.Disbursement{
		"Roof":             {Title: "Roof", ExpectedReceipts: []api.ExpectedReceipt{{Account: "hardware"}}},
		"order 5":          {Title: "Roof", Memo: "order 5"},
		"RE-7":             {Title: "Roof", Memo: "re 7", ExpectedReceipts: one},
		"RE-7, RE-8, Roof": {Title: "Roof", ExpectedReceipts: append(one, api.ExpectedReceipt{Account: "invoice:RE-8"})},
	} {
		if got := TextOf(d); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestInvoiceMark(t *testing.T) {
	w := api.Withdrawal{Purpose: &api.Purpose{Invoices: []api.Invoice{{Number: "RE-7"}}, SameInvoice: []api.Disbursement{{ID: "abc", SameNumber: "RE-7"}}}}
	if got, want := InvoiceMark(w), `invoice "RE-7"; PAID TWICE? Compare it with the disbursement abc`; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestOnlyASharedInvoiceIsACaution(t *testing.T) {
	purpose := &api.Purpose{Invoices: []api.Invoice{{Number: "RE-7"}}}
	books, ready := Books{Money: euro}, []Transfer{{Withdrawal: api.Withdrawal{ID: "5e", Account: acme, Amount: "700", Purpose: purpose}}}
	if found := books.Cautions(ready); len(found) > 0 {
		t.Errorf("an ordinary invoice has %v", found)
	}
	purpose.SameInvoice = []api.Disbursement{{ID: "abc", Amount: "700", SameNumber: "RE-7"}}
	if found := books.Cautions(ready); len(found) != 1 || !strings.Contains(found[0].Cause, "paid twice?") {
		t.Errorf("a duplicate has %v", found)
	}
}
