package explorer

import (
	"net/url"

	"github.com/tallyvault/tallyvault/transport/api"
)

type providersView struct {
	frame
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
	return p.Share(*share - *share%1_000)
}

func providersPage(v *visit) any {
	out := providersView{frame: v.frame("Providers", "Providers")}
	query := stale("after", v.request.URL.Query().Get("after"), "limit", decimal(partiesShown))
	list := read(v, api.GetProviders, query)
	if out.Providers = list.Providers; list.Next != "" {
		out.More = out.Link("/providers?" + url.Values{"after": {list.Next}}.Encode())
	}
	out.service = map[string]api.ProviderService{}
	service := part(v, api.GetProviderService, query, notComputed) // of the same providers
	if service != nil {
		for _, s := range service.Providers {
			out.service[s.Provider] = s
		}
	}
	return out
}
