package payouts

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
)

// TextOf returns the text of a disbursement for its recipient. The invoice numbers come first, since banks cut long texts.
func TextOf(d api.Disbursement) string {
	var numbers []string
	for _, e := range d.ExpectedReceipts { // older nodes state no invoices
		if number, is := invoice.Number(e.Account); is {
			numbers = append(numbers, number)
		}
	}
	text := cmp.Or(d.Memo, d.Title)
	if len(numbers) == 1 && invoice.SameNumber(numbers[0], text) {
		return numbers[0]
	}
	return strings.Join(append(numbers, text), ", ")
}

// InvoiceMark names the invoices of a transfer and another payment with one of their numbers, or returns "".
func InvoiceMark(w api.Withdrawal) string {
	if w.Purpose == nil {
		return ""
	}
	var marks []string
	if len(w.Purpose.Invoices) > 0 {
		marks = append(marks, invoiceNames(w.Purpose.Invoices))
	}
	if same := w.Purpose.SameInvoice; len(same) > 0 && same[0].SameNumber != "" {
		marks = append(marks, fmt.Sprintf("PAID TWICE? Compare it with the disbursement %.12s", same[0].ID))
	}
	return strings.Join(marks, "; ")
}

func invoiceNames(list []api.Invoice) string {
	return phrase.List(words.Each(list, func(i api.Invoice) string { return "invoice " + quoted.Text(i.Number) }), "and")
}

// invoiceFindings names the invoices of a transfer, and the payments that may have paid them.
func (b Books) invoiceFindings(w api.Withdrawal) (found []Finding) {
	if w.Purpose == nil {
		return nil
	}
	transfer := Describe(w, b.Money)
	if len(w.Purpose.Invoices) > 0 {
		found = append(found, Finding{Cause: transfer + ": it pays " + invoiceNames(w.Purpose.Invoices), Informs: true, ordinary: true})
	}
	for _, other := range w.Purpose.SameInvoice {
		cause := fmt.Sprintf("%s: is this invoice paid twice? The disbursement %.12s, %s, of %s has %s",
			transfer, other.ID, quoted.Text(other.Title), b.Money.Amount(other.Amount), invoice.Shared(other.SameNumber, other.Amount == w.Amount))
		found = append(found, Finding{Cause: cause, Next: "Compare them before you pay: tallyvault treasury status " + phrase.Quote(w.ID)})
	}
	return found
}
