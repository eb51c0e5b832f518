package explorer

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/treasury"
)

// fundFrame is the frame of a page that only a fund has in its menu. Elsewhere it belongs to the providers.
func (v *visit) fundFrame(here, title string) frame {
	f := v.frame(here, title)
	if !f.IsFund() {
		f.Here = members
	}
	return f
}

type agreementsView struct {
	Frame      frame
	Agreements []api.Agreement
	More       string // address of the page with the next ones
}

// agreementsPage lists all agreements that the reader may read, or those of a payer or a provider.
func agreementsPage(v *visit) any {
	out, asked := agreementsView{Frame: v.fundFrame("Agreements", "Agreements")}, v.request.URL.Query()
	payer, provider := asked.Get(api.KindPayer), asked.Get(api.KindProvider)
	list := newer(v, api.GetAgreements, stale("payer", payer, "provider", provider, "after", asked.Get("after"), "limit", decimalText(partiesShown)))
	out.Agreements = list.Agreements
	out.More = out.Frame.nextPage("/agreements", "after", list.Next, url.Values{"payer": {payer}, "provider": {provider}})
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
	Frame     frame
	Agreement api.Agreement
	Claims    []api.Claim         // the newest first
	History   []api.ListedReceipt // the newest first
	Older     string              // address of the page on which the history goes on
}

func agreementPage(v *visit) any {
	out := agreementView{Frame: v.fundFrame("Agreements", "")}
	payer, provider := v.request.PathValue(api.KindPayer), v.request.PathValue(api.KindProvider)
	out.Agreement = read(v, api.GetAgreement.Of(payer, provider), stale()).Agreement
	out.Frame.Title = out.Frame.Parties(out.Agreement)
	out.Claims = newer(v, api.GetClaims, stale("payer", payer, "provider", provider, "limit", "12")).Claims
	if out.Agreement.Payer == "" && v.reads.Missing() {
		return nil // the next read depends on the agreement
	}
	query := stale("about", api.KindAgreement+" "+payer+"/"+provider, "before", v.request.URL.Query().Get("before"), "limit", "20")
	if out.Agreement.Monthly { // a ceiling cuts each meter by itself, and the claims have the sums
		query.Set("kind", fsm.KindThreshold)
	}
	history := read(v, api.GetReceiptList, query)
	out.History, out.Older = history.All(), out.Frame.nextPage("/agreements/"+payer+"/"+provider, "before", history.Next, nil)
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
	Frame frame
	api.ClaimList
	More string // address of the page with the next ones
}

// claimsPage shows the results by month of delivery.
func claimsPage(v *visit) any {
	out, asked := claimsView{Frame: v.fundFrame("Claims", "Claims")}, v.request.URL.Query()
	payer, provider := asked.Get(api.KindPayer), asked.Get(api.KindProvider)
	month := asked.Get("month")
	out.ClaimList = newer(v, api.GetClaims, stale("payer", payer, "provider", provider, "month", month, "after", asked.Get("after"), "limit", decimalText(partiesShown)))
	v.fail(v.behind) // the page has nothing else
	out.More = out.Frame.nextPage("/claims", "after", out.Next, url.Values{"payer": {payer}, "provider": {provider}, "month": {month}})
	return out
}

// claimsShown is the number of unfinished claims that a part of another page reads.
const claimsShown = 50

// monthlyClaims returns claims that people verify, for a part of another page. In a fund, these are the unfinished ones with
// the totals of all. A node of an older release lists the newest instead.
func (v *visit) monthlyClaims(f frame, filter ...string) (list api.ClaimList, known bool) {
	if f.provisional {
		return list, false
	}
	if f.IsFund() {
		query := stale(append(filter, "overview", "true", "limit", decimalText(claimsShown))...)
		if _, err := try(v, api.GetClaims, query); !isRefusedFilter(err) {
			return late(v, "the claims", api.GetClaims, query)
		}
		v.lack("the totals of the claims", &api.Problem{Cause: "The response came from a node of an older release."})
	}
	list, known = late(v, "the claims", api.GetClaims, stale(append(filter, "limit", "20")...))
	list.Claims = slices.DeleteFunc(list.Claims, func(c api.Claim) bool { return !c.Monthly })
	return list, known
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
	Frame      frame
	Claim      api.Claim
	Struck     []api.ClaimRow
	selection  string // of the struck rows
	MoreStruck string // address of the page with the next ones
	OlderNode  bool   // it states no ended contests

	Takes map[string]string // who has each transfer that waits for the bank, by withdrawal
}

func claimPage(v *visit) any {
	out, path := claimView{Frame: v.fundFrame("Claims", "")}, v.request.PathValue
	out.Claim = read(v, api.GetClaim.Of(path(api.KindPayer), path(api.KindProvider), path("month")), stale()).Claim
	out.Frame.Title = cmp.Or(out.Claim.ProviderDisplayName, out.Claim.Provider) + ", " + out.Claim.Month
	out.readTakes(v)
	if out.HasStruck() {
		out.readStruck(v, api.GetClaimRows.Of(path(api.KindPayer), path(api.KindProvider), path("month")))
	}
	return out
}

func (c *claimView) readTakes(v *visit) {
	isSent := func(p api.ClaimPayment) bool { return p.State == treasury.Sent.String() }
	if !c.Frame.Reader.Everything || !slices.ContainsFunc(c.Claim.Payments, isSent) {
		return
	}
	c.Takes = map[string]string{}
	sent := stale("state", treasury.Sent.String(), "account", string(treasury.Provider(c.Claim.Provider)))
	for _, w := range allowed(v, api.GetWithdrawals, sent).Withdrawals {
		c.Takes[w.ID] = cmp.Or(w.TakeClause(), "not taken")
	}
}

// ReadsTransfers reports whether the reader may open the pages of the claim's transfers.
func (c claimView) ReadsTransfers() bool {
	return c.Frame.Party(api.KindProvider, c.Claim.Provider).Link != ""
}

// ClaimWord writes a stage of a claim, or the title of an amount. The API calls a transfer sent once it is approved.
func (f frame) ClaimWord(word string) string {
	if strings.EqualFold(word, api.ClaimSent) {
		return "Ordered"
	}
	return f.Capital(word)
}

// struckShown is the number of struck rows on one page.
const struckShown = 25

// HasStruck reports whether the claim has struck rows.
func (c claimView) HasStruck() bool { return c.has(claimview.AllStruck) }

func (c claimView) has(selection string) bool {
	return slices.ContainsFunc(c.Claim.Results, func(r api.ClaimResults) bool { return claimview.IsStruck(r, selection) })
}

// Selections lists the choices of struck rows, if the claim has both findings and a deduction.
func (c claimView) Selections() []choice {
	isDeducted := func(r api.ClaimResults) bool {
		return slices.ContainsFunc(r.Reasons, func(one api.ClaimReason) bool { return one.Reason == oracle.ExcludedSample })
	}
	if !c.has(claimview.Findings) || !slices.ContainsFunc(c.Claim.Results, isDeducted) {
		return nil
	}
	list := c.Frame.filters("/claims/"+c.Claim.Name(), "struck", c.selection, []filter{
		{"Without the sample's deduction", claimview.Findings}, {"All struck rows", claimview.AllStruck},
	})
	for i := range list {
		list[i].Link += "#struck"
	}
	return list
}

// readStruck reads a page of struck rows. A node of an older release cannot select them, so the page searches its next rows.
func (c *claimView) readStruck(v *visit, route api.Route[api.ClaimRows]) {
	after := v.request.URL.Query().Get("after")
	c.selection = claimview.Findings
	if v.request.URL.Query().Get("struck") == claimview.AllStruck || !c.has(claimview.Findings) {
		c.selection = claimview.AllStruck
	}
	page, err := try(v, route, stale("struck", c.selection, "after", after, "limit", decimalText(struckShown)))
	c.OlderNode = isRefusedFilter(err)
	if c.OlderNode {
		page, err = try(v, route, stale("after", after, "limit", "1000"))
	}
	v.fail(err)
	c.Struck = slices.DeleteFunc(page.Rows, func(r api.ClaimRow) bool { return !claimview.IsStruck(r.ClaimResults, c.selection) })
	if len(c.Struck) > struckShown {
		c.Struck = c.Struck[:struckShown]
		page.Next = c.Struck[struckShown-1].Meter
	}
	c.MoreStruck = c.Frame.nextPage("/claims/"+c.Claim.Name(), "after", page.Next, url.Values{"struck": {c.selection}})
}

// Eligible writes the units of a row that are not struck out.
func (c claimView) Eligible(r api.ClaimRow) string {
	units, err := claimview.Eligible(r.ClaimResults)
	if err != nil {
		return noNumber
	}
	return c.Frame.Quantity(units, r.Unit)
}

// Contest says how a contest of a row stands.
func (c claimView) Contest(r api.ClaimRow, contest api.ClaimContest) fate {
	quantity := func(n api.Uint64) string { return unit.Quantity(uint64(n), r.Decimals, r.Unit) }
	switch {
	case contest.Status == fsm.DisputeOpen:
		return fate{Word: "Not decided yet", Why: quantity(contest.Units)}
	case contest.Status == fsm.DisputeDismissed:
		return fate{Word: "Dismissed", Why: quantity(contest.Units)}
	case contest.Upheld < contest.Units:
		return fate{Word: "Upheld in part", Why: quantity(contest.Upheld) + " of " + quantity(contest.Units)}
	}
	return fate{Word: "Upheld", Why: quantity(contest.Upheld)}
}

// MayProve reports whether "claim proof" works for the reader. A proof has the provider's bank transfers.
func (c claimView) MayProve() bool {
	return c.Claim.HasVerdict() && (c.Frame.Reader.Everything || c.Frame.Reader.Principal == c.Claim.Provider)
}

// Quantity writes units of a market as people count them.
func (frame) Quantity(units, of string) string { return unit.ForPeople(units, of) }

// NextSteps returns the reader's buttons for the stage of the claim, or else the command that a node suggests.
// A verdict and a decision have their forms beside the sheet.
func (c claimView) NextSteps() (steps []*suggestion) {
	name, month := c.Claim.Name(), c.Claim.Month
	switch c.Claim.Stage {
	case api.ClaimVerifying:
		steps = append(steps,
			c.Frame.Command("tallyvault claim submit FILE --month %s --payer %s", month, c.Claim.Payer),
			c.Frame.Command("tallyvault claim sample --month %s --count NUMBER --out FILE", month),
			c.Frame.Command("tallyvault claim sample FILE"),
			c.Frame.Command("tallyvault claim sheet %s --sample FILE --out FILE", name))
	case api.ClaimPayable:
		if len(c.Claim.Returns) > 0 { // the account may be closed
			steps = append(steps, c.Frame.Command("tallyvault account set %s ADDRESS --post", c.Claim.Provider))
		}
	case api.ClaimSent:
		steps = append(steps, c.Frame.Command("tallyvault claim pay %s --out FILE", name))
	}
	steps = buttons(steps...)
	isBesideSheet := c.Frame.Token != "" && (c.Claim.Stage == api.ClaimVerifying || c.Claim.Stage == api.ClaimContested)
	if next := c.Frame.Suggestion(c.Claim.Command); next.Text != "" && next.IsShown() && !isBesideSheet {
		steps = append(steps, next)
	}
	return steps
}
