package explorer

import (
	"cmp"
	"net/url"

	"github.com/tallyvault/tallyvault/transport/api"
)

type payersView struct {
	frame
	Found api.Payers // those whose money ends first
	More  string     // address of the page with the next ones
	First bool       // whether this is the first page
}

const partiesShown = 100 // payers or providers on one page

func payersPage(v *visit) any {
	f := v.frame("Payers", "Payers")
	after := v.request.URL.Query().Get("after")
	out := payersView{frame: f, First: after == ""}
	out.Found = read(v, api.GetPayers, stale("soonest", "true", "after", after, "limit", decimal(partiesShown)))
	if out.Found.Next != "" {
		out.More = out.Link("/payers?" + url.Values{"after": {out.Found.Next}}.Encode())
	}
	return out
}

// Lead says whose money ends first.
func (p payersView) Lead() string {
	if !p.First || len(p.Found.Payers) == 0 {
		return ""
	}
	first := p.Found.Payers[0]
	name := cmp.Or(first.DisplayName, first.Payer)
	switch {
	case p.Some(first.Receivable):
		return name + " has no money left and owes " + p.Amount(first.Receivable) + "."
	case first.LastsMs != nil:
		return "The money of " + name + " ends first: it lasts for " + p.Lasts(first.LastsMs) + "."
	}
	return "They have paid in enough for everything so far."
}
