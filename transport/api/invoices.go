package api

// Invoice is an invoice that a disbursement pays.
type Invoice struct {
	Number string `json:"number"`
	Amount string `json:"amount" doc:"minor units"`
}

// Purpose has the invoices of a transfer to a payee.
type Purpose struct {
	Invoices    []Invoice      `json:"invoices,omitempty"`
	SameInvoice []Disbursement `json:"same_invoice,omitempty" doc:"payments that may have paid one of them before"`
}
