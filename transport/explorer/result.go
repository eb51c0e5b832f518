package explorer

import (
	"net/url"
	"strings"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// result is an object that fits the words of a reader. A part of it is empty if the object has none.
type result struct {
	choice
	Note        string // what it is
	Word, Class string // its state
	At          int64
	Amount      string
}

// results describes objects such as withdrawal/ID. The API names at most eight.
func (v *visit) results(f frame, objects []string) ([]result, error) {
	list := make([]result, 0, len(objects))
	for i, link := range f.links(objects) {
		row := result{choice: link}
		if i < maxNamed {
			if err := row.describe(v, f, objects[i]); err != nil && !isMissing(err) {
				return nil, err
			}
		}
		list = append(list, row)
	}
	return list, nil
}

func (r *result) describe(v *visit, f frame, object string) error {
	kind, name, _ := strings.Cut(object, "/")
	switch kind {
	case api.KindDisbursement:
		found, err := part[api.OneDisbursement](v, "/v1/treasury/disbursements/"+url.PathEscape(name), stale())
		if err != nil || found == nil {
			return err
		}
		d := found.Disbursement
		state := f.State(d)
		r.Name, r.Note, r.Word, r.Class, r.At, r.Amount = d.Title, "Payment to "+f.Recipient(d), state.Word, state.Class, f.Since(d), d.Amount
	case api.KindReceipt:
		found, err := part[api.OneReceipt](v, "/v1/receipts/"+url.PathEscape(name), nil)
		if err != nil || found == nil || found.Happened == nil {
			return err
		}
		content, err := receipt.Parse(found.Body)
		if err != nil {
			return err
		}
		r.Note, r.Name, r.Amount = r.Name, found.Happened.Headline, found.Happened.Amount
		r.At = content.Head.At
	default:
		found, err := part[api.Explanation](v, "/v1/explain/"+url.PathEscape(object), stale())
		if err != nil || found == nil {
			return err
		}
		r.explained(f, *found)
	}
	return nil
}

// explained takes the state, the time and the amount from an explanation.
func (r *result) explained(f frame, e api.Explanation) {
	r.Word = strings.ReplaceAll(e.Status, "_", " ")
	switch {
	case e.Withdrawal != nil:
		state := f.TransferState(e.Withdrawal.State)
		r.Name, r.Note, r.Word, r.Class, r.At, r.Amount = e.Withdrawal.Payee, "Bank transfer", state.Word, state.Class, e.Withdrawal.Changed.At, e.Withdrawal.Amount
	case e.Dispute != nil:
		r.At, r.Amount = e.Dispute.OpenedAt, e.Dispute.Gross
	case e.Reading != nil:
		r.Note, r.At = "Meter "+e.Reading.Meter, e.Reading.MeasuredAt
	case e.Settlement != nil:
		r.Note, r.At, r.Amount = "Meter "+e.Settlement.Meter, e.Settlement.ToMeasuredAt, e.Settlement.Net
	}
}
