package explorer

import (
	"github.com/tallyvault/tallyvault/transport/api"
)

// members is the entry of the menu for providers, payers and everybody else who has a key.
const members = "Members"

const (
	partiesShown   = 100 // providers or payers on their own part of the page
	partiesPreview = 25  // of each, where the page has both
)

// membersView is the page Members. A list is nil if the chosen part of the page does not have it.
type membersView struct {
	Frame     frame
	Parts     []choice
	Providers *providerList
	Payers    *payerList
	Keys      *keyList
}

type providerList struct {
	Rows    []api.Provider
	More    string // address of the page with the next ones
	service map[string]api.ProviderService
}

type payerList struct {
	Rows    []api.Payer // those whose money ends first
	Count   api.Uint64  // on all pages
	Balance string      // of all of them
	More    string      // address of the page with the next ones
	First   bool        // whether this is the first page
}

// members returns the page without its lists, for the part at a path.
func (v *visit) members(path string) membersView {
	out := membersView{Frame: v.frame(members, members)}
	if !out.Frame.Reader.Everything {
		return out
	}
	for _, part := range []filter{{"Providers and payers", "/members"}, {"Providers", "/providers"}, {"Payers", "/payers"}, {"Roles and keys", "/people"}} {
		out.Parts = append(out.Parts, choice{Name: part.Name, Link: out.Frame.Link(part.Value), Chosen: part.Value == path})
	}
	return out
}

// membersPage lists the first providers and payers. A reader who may see only herself gets her keys too.
func membersPage(v *visit) any {
	out := v.members("/members")
	reader := out.Frame.Reader
	if out.Frame.provisional {
		return nil // the reads depend on the reader's role
	}
	if reader.Everything || reader.Role == api.KindProvider {
		out.Providers = v.providerList(out.Frame, partiesPreview)
	}
	if reader.Everything || reader.Role == api.KindPayer {
		out.Payers = v.payerList(out.Frame, partiesPreview)
	}
	if !reader.Everything {
		out.Keys = v.keyList(out.Frame)
	}
	return out
}

func providersPage(v *visit) any {
	out := v.members("/providers")
	out.Providers = v.providerList(out.Frame, partiesShown)
	return out
}

func payersPage(v *visit) any {
	out := v.members("/payers")
	out.Payers = v.payerList(out.Frame, partiesShown)
	return out
}

func peoplePage(v *visit) any {
	out := v.members("/people")
	out.Keys = v.keyList(out.Frame)
	return out
}

func (v *visit) providerList(f frame, limit int) *providerList {
	query := stale("after", v.request.URL.Query().Get("after"), "limit", decimalText(limit))
	list := read(v, api.GetProviders, query)
	out := &providerList{Rows: list.Providers, More: f.nextPage("/providers", "after", list.Next, nil)}
	if f.provisional || !f.ShowsGateways() {
		return out
	}
	out.service = map[string]api.ProviderService{}
	service, _ := late(v, "what the providers delivered in a day", api.GetProviderService, query) // of the same providers
	for _, s := range service.Providers {
		out.service[s.Provider] = s
	}
	return out
}

func (v *visit) payerList(f frame, limit int) *payerList {
	after := v.request.URL.Query().Get("after")
	found := read(v, api.GetPayers, stale("soonest", "true", "after", after, "limit", decimalText(limit)))
	return &payerList{
		Rows: found.Payers, Count: found.Count, Balance: found.Balance,
		More: f.nextPage("/payers", "after", found.Next, nil), First: after == "",
	}
}

// Delivered returns the share of the expected readings that a provider delivered in the last day, or "" if none
// was expected.
func (m membersView) Delivered(provider string) string {
	share := m.Providers.service[provider].AvailabilityPpm
	if share == nil {
		return ""
	}
	return m.Frame.Share(*share - *share%1_000)
}

// Lead says whose money ends first, if the page has the payers.
func (m membersView) Lead() string {
	switch {
	case !m.Frame.Reader.Everything && m.Keys != nil:
		return "You see only yourself. The scopes of your keys limit what they can sign."
	case m.Keys != nil:
		return "The scopes of a key limit what it can sign."
	case m.Payers == nil || !m.Payers.First || len(m.Payers.Rows) == 0:
		return "Payers pay providers for what their meters deliver."
	}
	first := m.Payers.Rows[0]
	name := m.Frame.Person(first.Payer)
	switch {
	case m.Frame.Some(first.Receivable):
		return name + " owes " + m.Frame.Amount(first.Receivable) + " and has " + m.Frame.Amount(first.Balance) + "."
	case first.LastsMs != nil && m.Frame.ShowsGateways():
		return "The money of " + name + " ends first: it lasts for " + m.Frame.Lasts(first.LastsMs) + "."
	}
	return "The payers have paid in enough for everything so far."
}
