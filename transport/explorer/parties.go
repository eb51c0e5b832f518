package explorer

import (
	"cmp"

	"github.com/tallyvault/tallyvault/transport/api"
)

type providersView struct {
	Frame     frame
	Providers []api.Provider
	More      string // address of the page with the next ones
	service   map[string]api.ProviderService
}

// Delivered returns the share of the expected readings that a provider delivered in the last day, or "" if none
// was expected.
func (p providersView) Delivered(provider string) string {
	share := p.service[provider].AvailabilityPpm
	if share == nil {
		return ""
	}
	return p.Frame.Share(*share - *share%1_000)
}

func providersPage(v *visit) any {
	out := providersView{Frame: v.frame("Providers", "Providers")}
	query := stale("after", v.request.URL.Query().Get("after"), "limit", decimalText(partiesShown))
	list := read(v, api.GetProviders, query)
	out.Providers, out.More = list.Providers, out.Frame.nextPage("/providers", "after", list.Next, nil)
	if out.Frame.provisional || !out.Frame.ShowsGateways() {
		return out
	}
	out.service = map[string]api.ProviderService{}
	service, _ := late(v, "what the providers delivered in a day", api.GetProviderService, query) // of the same providers
	for _, s := range service.Providers {
		out.service[s.Provider] = s
	}
	return out
}

type payersView struct {
	Frame frame
	Found api.Payers // those whose money ends first
	More  string     // address of the page with the next ones
	First bool       // whether this is the first page
}

const partiesShown = 100 // payers or providers on one page

func payersPage(v *visit) any {
	f := v.frame("Payers", "Payers")
	after := v.request.URL.Query().Get("after")
	out := payersView{Frame: f, First: after == ""}
	out.Found = read(v, api.GetPayers, stale("soonest", "true", "after", after, "limit", decimalText(partiesShown)))
	out.More = out.Frame.nextPage("/payers", "after", out.Found.Next, nil)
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
	case p.Frame.Some(first.Receivable):
		return name + " has no money left and owes " + p.Frame.Amount(first.Receivable) + "."
	case first.LastsMs != nil && p.Frame.ShowsGateways():
		return "The money of " + name + " ends first: it lasts for " + p.Frame.Lasts(first.LastsMs) + "."
	}
	return "They have paid in enough for everything so far."
}
