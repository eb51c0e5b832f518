package explorer

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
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
	list := newer(v, api.GetAgreements, stale("payer", payer, "provider", provider, "after", asked.Get("after"), "limit", decimalText(partiesShown)))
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
	Claims    []api.Claim         // the newest first
	History   []api.ListedReceipt // the newest first
}

func agreementPage(v *visit) any {
	out := agreementView{frame: v.frame("Providers", "")}
	payer, provider := v.request.PathValue(api.KindPayer), v.request.PathValue(api.KindProvider)
	out.Agreement = read(v, api.GetAgreement.Of(payer, provider), stale()).Agreement
	out.Title = out.Parties(out.Agreement)
	out.Claims = newer(v, api.GetClaims, stale("payer", payer, "provider", provider, "limit", "12")).Claims
	out.History = read(v, api.GetReceiptList, stale("about", api.KindAgreement+" "+payer+"/"+provider, "limit", "20")).All()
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

type claimsView struct {
	frame
	api.ClaimList
	More string // address of the page with the next ones
}

// claimsPage shows the results by month of delivery.
func claimsPage(v *visit) any {
	out, asked := claimsView{frame: v.frame("Providers", "Claims")}, v.request.URL.Query()
	payer, provider := asked.Get(api.KindPayer), asked.Get(api.KindProvider)
	out.ClaimList = newer(v, api.GetClaims, stale("payer", payer, "provider", provider, "after", asked.Get("after"), "limit", decimalText(partiesShown)))
	v.fail(v.behind) // the page has nothing else
	out.More = out.nextPage("/claims", "after", out.Next, url.Values{"payer": {payer}, "provider": {provider}})
	return out
}

// monthlyClaims returns the newest claims that people verify, for a part of another page.
func (v *visit) monthlyClaims(filter ...string) (claims []api.Claim, known bool) {
	list, known := late(v, "the claims", api.GetClaims, stale(append(filter, "limit", "20")...))
	return slices.DeleteFunc(list.Claims, func(c api.Claim) bool { return !c.Monthly }), known
}

// Lead counts the claims of this page that wait for somebody.
func (c claimsView) Lead() string {
	n := uint64(len(slices.DeleteFunc(slices.Clone(c.Claims), func(one api.Claim) bool { return one.Actor == "" })))
	if n == 0 {
		return "The results of each month of delivery. No claim on this page waits for anybody."
	}
	return phrase.Count(n, "claim") + " on this page " + phrase.Verb(n, "waits", "wait") + " for somebody."
}

// claimGroup is the claims of one month on a page, with the sums of all its claims.
type claimGroup struct {
	api.ClaimMonth
	Claims []api.Claim
}

// Groups returns the claims by month.
func (c claimsView) Groups() (groups []claimGroup) {
	rest := c.Claims
	for _, month := range c.Months {
		n := 0
		for n < len(rest) && rest[n].Month == month.Month {
			n++
		}
		if n > 0 {
			groups, rest = append(groups, claimGroup{month, rest[:n]}), rest[n:]
		}
	}
	return groups
}

type claimView struct {
	frame
	Claim api.Claim
}

func claimPage(v *visit) any {
	out, path := claimView{frame: v.frame("Providers", "")}, v.request.PathValue
	out.Claim = read(v, api.GetClaim.Of(path(api.KindPayer), path(api.KindProvider), path("month")), stale()).Claim
	out.Title = cmp.Or(out.Claim.ProviderDisplayName, out.Claim.Provider) + ", " + out.Claim.Month
	return out
}

// MayProve reports whether "claim proof" works for the reader. A proof has the provider's bank transfers.
func (c claimView) MayProve() bool {
	return c.Claim.HasVerdict() && (c.Reader.Everything || c.Reader.Principal == c.Claim.Provider)
}

// Quantity writes units of a market as people count them.
func (c claimView) Quantity(units, of string) string { return unit.ForPeople(units, of) }
