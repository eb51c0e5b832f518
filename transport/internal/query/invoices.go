package query

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	// maxCompared bounds the payments to one recipient that are compared, and maxSameInvoice those that are named.
	maxCompared    = 500
	maxSameInvoice = 100
)

// Invoices finds the payments of one invoice. It reads the texts of each recipient's payments once.
type Invoices struct {
	s           State
	byRecipient map[treasury.AccountID][]compared
}

// compared is a disbursement with its text.
type compared struct {
	*treasury.Disbursement
	body    treasury.Body
	payment invoice.Payment
	err     error // why the text is missing
}

// NewInvoices returns a search in a state.
func NewInvoices(s State) *Invoices {
	return &Invoices{s: s, byRecipient: map[treasury.AccountID][]compared{}}
}

func (v *Invoices) read(d *treasury.Disbursement) compared {
	body, err := bodyOf(v.s, d)
	return compared{d, body, invoice.Of(body), err}
}

// paymentsTo returns the payments that are under way or were made, without those that were recalled or came back in full.
func (v *Invoices) paymentsTo(recipient treasury.AccountID) []compared {
	list, known := v.byRecipient[recipient]
	if !known {
		page, _ := v.s.Book().List(treasury.Body{Destination: recipient}.InvoiceFilter(), maxCompared)
		v.s.OweRows(len(page))
		for _, d := range page {
			if !isReturnedInFull(v.s, d) && !isRecalled(v.s, d) {
				list = append(list, v.read(d))
			}
		}
		v.byRecipient[recipient] = list
	}
	return list
}

// Same returns the other payments for the invoice of a disbursement, the newest proposal first. There are none for a
// disbursement that ended without a payment. If a text is missing, it returns an error and the other matches.
func (v *Invoices) Same(d *treasury.Disbursement) ([]api.Disbursement, error) {
	if (!d.Status.Live() && d.Status != treasury.Finalized) || isRecalled(v.s, d) {
		return nil, nil
	}
	return v.sameAs(v.read(d))
}

func (v *Invoices) sameAs(own compared) (same []api.Disbursement, err error) {
	for _, other := range v.paymentsTo(own.Body.Destination) {
		if other.ID == own.ID || len(same) == maxSameInvoice {
			continue
		}
		if missing := cmp.Or(own.err, other.err); missing != nil {
			err = missing
		} else if number, matches := own.payment.Match(other.payment); matches {
			shown := withText(v.s, other.Disbursement, other.body)
			shown.SameNumber = number
			same = append(same, shown)
		}
	}
	return same, err
}

// PaidBefore returns those of [Invoices.Same] that call for a second look after the vote has begun.
func (v *Invoices) PaidBefore(d *treasury.Disbursement) []api.Disbursement {
	return v.paidBefore(v.read(d))
}

// paidBefore leaves out the monthly payments with one text. So without a number, a text counts if it has a digit and only
// one other payment has it, or if the other payment has the same amount and is still under way.
func (v *Invoices) paidBefore(own compared) []api.Disbursement {
	same, _ := v.sameAs(own) // a node that still fetches its journal names the others
	same = slices.DeleteFunc(same, func(other api.Disbursement) bool {
		comesFirst := uint64(other.Sequence) < own.Sequence || other.Status == treasury.Finalized.String()
		return !comesFirst || other.Status == treasury.Draft.String()
	})
	namesInvoice := len(same) == 1 && own.payment.TextHasDigit()
	return slices.DeleteFunc(same, func(other api.Disbursement) bool {
		isUnderWay := other.Ended == nil || hasTransfer(other, treasury.Requested)
		isTwin := isUnderWay && other.Amount == own.Body.Amount.String()
		return other.SameNumber == "" && !namesInvoice && !isTwin
	})
}

func hasTransfer(d api.Disbursement, state treasury.WithdrawalState) bool {
	return d.Transfer != nil && d.Transfer.State == state.String()
}

// purposeOf returns the invoices of the withdrawal with an ID, or nil if there is nothing to say.
func (v *Invoices) purposeOf(id string) *api.Purpose {
	d, err := v.s.Disbursement(id)
	if err != nil {
		return nil
	}
	own := v.read(d)
	out := api.Purpose{Invoices: invoicesIn(own.body), SameInvoice: v.paidBefore(own)}
	if len(out.Invoices)+len(out.SameInvoice) == 0 {
		return nil
	}
	return &out
}

func invoicesIn(b treasury.Body) (list []api.Invoice) {
	for _, e := range b.Expected {
		if number, is := invoice.Number(e.Account); is {
			list = append(list, api.Invoice{Number: number, Amount: e.Amount.String()})
		}
	}
	return list
}
