package explorer

import (
	"net/http"
	"strings"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// result is an object that fits the words of a reader. A part of it is empty if the object has none.
type result struct {
	choice
	state
	Note   string // what it is
	At     int64
	Amount string
}

// results describes objects such as withdrawal/ID. The API names at most eight.
func (v *visit) results(f frame, objects []string) []result {
	list := make([]result, 0, len(objects))
	for i, link := range f.links(objects) {
		row := result{choice: link}
		if i < maxNamed {
			row.describe(v, f, objects[i])
		}
		list = append(list, row)
	}
	return list
}

func (r *result) describe(v *visit, f frame, object string) {
	kind, name, _ := strings.Cut(object, "/")
	switch kind {
	case api.KindDisbursement:
		found := part(v, api.GetDisbursement.Of(name), stale(), http.StatusNotFound)
		if found == nil {
			return
		}
		d := found.Disbursement
		r.Name, r.Note, r.state, r.At, r.Amount = d.Title, "Payment to "+f.Recipient(d), f.State(d), f.Since(d), d.Amount
	case api.KindReceipt:
		found := allowed(v, api.GetReceipt.Of(name), nil, http.StatusNotFound)
		if found.Happened == nil {
			return
		}
		content, err := receipt.Parse(found.Body)
		if err != nil {
			v.fail(err)
			return
		}
		r.Note, r.Name, r.Amount = r.Name, found.Happened.Headline, found.Happened.Amount
		r.At = content.Head.At
	default:
		r.explained(f, allowed(v, api.GetExplain.Of(object), stale(), http.StatusNotFound))
	}
}

// explained takes the state, the time and the amount from an explanation.
func (r *result) explained(f frame, e api.Explanation) {
	r.Word = strings.ReplaceAll(e.Status, "_", " ")
	switch {
	case e.Withdrawal != nil:
		r.Name, r.Note, r.state, r.At, r.Amount = e.Withdrawal.Payee, "Bank transfer", f.TransferState(*e.Withdrawal), e.Withdrawal.Changed.At, e.Withdrawal.Amount
	case e.Dispute != nil:
		r.At, r.Amount = e.Dispute.OpenedAt, e.Dispute.Gross
	case e.Reading != nil:
		r.Note, r.At = "Meter "+e.Reading.Meter, e.Reading.MeasuredAt
	case e.Settlement != nil:
		r.Note, r.At, r.Amount = "Meter "+e.Settlement.Meter, e.Settlement.ToMeasuredAt, e.Settlement.Net
	}
}
