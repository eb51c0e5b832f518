package explorer

import (
	"slices"

	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/transport/api"
)

// matches are payments that have the same in common with the payment of a page.
type matches struct {
	Shared string
	List   []api.Disbursement
}

// SameInvoice groups the other payments that may be for the invoice.
func (p paymentView) SameInvoice() (groups []matches) {
	for _, other := range p.Payment.SameInvoice {
		shared := invoice.Shared(other.SameNumber, other.Amount == p.Payment.Amount)
		i := slices.IndexFunc(groups, func(g matches) bool { return g.Shared == shared })
		if i < 0 {
			i, groups = len(groups), append(groups, matches{Shared: shared})
		}
		groups[i].List = append(groups[i].List, other)
	}
	return groups
}

// OtherReceipts returns the expected receipts that are no invoices.
func (p paymentView) OtherReceipts() []api.ExpectedReceipt {
	return slices.DeleteFunc(slices.Clone(p.Payment.ExpectedReceipts), func(e api.ExpectedReceipt) bool {
		_, is := invoice.Number(e.Account)
		return is
	})
}
