package payouts

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/internal/bankname"
)

// Documents has the transfers that one computer has written, by their references in [Normal] form. All lists count as
// one document: a list is a view of the transfers that still wait, and people write it repeatedly.
type Documents map[string]Written

// Written is a transfer as it is in its document.
type Written struct {
	Document string `json:"document"` // the ID of a SEPA file, or [bankname.AnyList]
	Position int    `json:"position"`
	// After a recovery, a lost reference can be recorded again with other terms.
	Amount string `json:"amount"`
	Payee  string `json:"payee"`

	From string `json:"from,omitempty"` // the IBAN that pays a SEPA file; earlier releases did not keep it
}

// Of returns the document of a reference, or "".
func (d Documents) Of(reference string) string { return d[Normal(reference)].Document }

// File returns the ID of the SEPA file with a reference, or "".
func (d Documents) File(reference string) string {
	if id := d.Of(reference); id != bankname.AnyList {
		return id
	}
	return ""
}

// References returns those of a file, in its order.
func (d Documents) References(id string) []string {
	list := slices.DeleteFunc(slices.Collect(maps.Keys(d)), func(r string) bool { return d[r].Document != id })
	slices.SortFunc(list, func(a, b string) int { return d[a].Position - d[b].Position })
	return list
}

// SameFile returns the ID of the file that has exactly these transfers, and the transfers in its order, or "".
func (d Documents) SameFile(list []Transfer) (id string, ordered []Transfer) {
	id = d.File(list[0].Withdrawal.Reference)
	for _, reference := range d.References(id) {
		i := slices.IndexFunc(list, func(t Transfer) bool { return Normal(t.Withdrawal.Reference) == reference })
		if i < 0 || list[i].Withdrawal.Amount != d[reference].Amount || list[i].Withdrawal.Payee != d[reference].Payee {
			return "", nil
		}
		ordered = append(ordered, list[i])
	}
	if len(ordered) != len(list) {
		return "", nil
	}
	return id, ordered
}

// From returns the IBAN for which a file was written, or "".
func (d Documents) From(id string) string {
	if references := d.References(id); len(references) > 0 {
		return d[references[0]].From
	}
	return ""
}

// With returns the documents after one more is written, for the IBAN from. A file that loses a transfer to it is void
// as a whole.
func (d Documents) With(id, from string, list []Transfer) Documents {
	next, void := Documents{}, map[string]bool{}
	for _, t := range list {
		void[d.File(t.Withdrawal.Reference)] = true
	}
	for reference, written := range d {
		if !void[written.Document] {
			next[reference] = written
		}
	}
	for i, t := range list {
		w := t.Withdrawal
		next[Normal(w.Reference)] = Written{Document: id, Position: i, Amount: w.Amount, Payee: w.Payee, From: from}
	}
	return next
}
