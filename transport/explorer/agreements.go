package explorer

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

type agreementsView struct {
	frame
	Agreements []api.Agreement
	More       string // address of the page with the next ones
}

// agreementsPage lists all agreements that the reader may read, or those of a payer or a provider.
func agreementsPage(v *visit) any {
	out, asked := agreementsView{frame: v.frame("Providers", "Agreements")}, v.request.URL.Query()
	payer, provider := asked.Get(api.KindPayer), asked.Get(api.KindProvider)
	list := newer(v, api.GetAgreements, stale("payer", payer, "provider", provider, "after", asked.Get("after"), "limit", decimal(partiesShown)))
	out.Agreements = list.Agreements
	out.More = out.nextPage("/agreements", "after", list.Next, url.Values{"payer": {payer}, "provider": {provider}})
	return out
}

// Lead counts the agreements of this page that need a decision.
func (a agreementsView) Lead() string {
	n := uint64(0)
	for _, one := range a.Agreements {
		if len(one.Warnings) > 0 && one.Warnings[len(one.Warnings)-1].Kind != api.Ended {
			n++
		}
	}
	if n == 0 {
		return "Each fixes the prices, the dates and the ceiling between a payer and a provider."
	}
	return phrase.Count(n, "agreement") + " on this page " + phrase.Verb(n, "is", "are") + " at or near a ceiling or an end."
}

type agreementView struct {
	frame
	Agreement api.Agreement
	History   []api.ListedReceipt // the newest first
}

func agreementPage(v *visit) any {
	out := agreementView{frame: v.frame("Providers", "")}
	out.Agreement = read(v, api.GetAgreement.Of(v.request.PathValue(api.KindPayer), v.request.PathValue(api.KindProvider)), stale()).Agreement
	out.Title = out.Parties(out.Agreement)
	out.History = read(v, api.GetReceiptList, stale("about", api.KindAgreement+" "+out.Agreement.Name(), "limit", "20")).All()
	return out
}

// Parties names an agreement by its payer and its provider.
func (f frame) Parties(a api.Agreement) string {
	return cmp.Or(a.PayerDisplayName, a.Payer) + " pays " + cmp.Or(a.ProviderDisplayName, a.Provider)
}

// Current returns the lines of an agreement that hold now, or its only one.
func (f frame) Current(a api.Agreement) []api.AgreementLine {
	now := f.now.UnixMilli()
	return slices.DeleteFunc(slices.Clone(a.Lines), func(l api.AgreementLine) bool {
		return len(a.Lines) > 1 && (l.From > now || l.Until != 0 && l.Until < now)
	})
}
