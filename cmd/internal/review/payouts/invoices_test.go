package payouts

import (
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
