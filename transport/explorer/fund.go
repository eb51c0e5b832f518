package explorer

import (
	"cmp"
	"html/template"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// IsFund reports whether the cluster pays monthly claims. The node decides that; see [api.Uses].
func (f frame) IsFund() bool { return f.Reader.Uses.Claims }

// ShowsGateways reports whether the pages have the parts about steady readings: days, idle meters and single receipts.
func (f frame) ShowsGateways() bool { return !f.IsFund() || f.Reader.Uses.Gateways }

// showsTreasury reports whether the menu and the first page have the treasury.
func (f frame) showsTreasury() bool { return !f.IsFund() || f.Reader.Uses.Treasury }

const (
	fundRows      = 1000 // agreements and payers in the sums of a page
	ceilingsShown = 8
	monthsShown   = 12
)

// fund is the part of a page about monthly claims: those that the reader may read, or those of one party.
type fund struct {
	Frame      frame
	Claims     api.ClaimList   // its overview is nil if the claims could not be read
	Agreements []api.Agreement // the fullest first, and ended ones last
	Balance    string          // of the payers; empty if the page has none
	Partial    bool            // there are more agreements or payers than the sums have
	OfCompany  bool
	filter     url.Values
}

// fund reads that part. Either name can be empty. It returns nil outside a fund, and for a party that has only gateways.
func (v *visit) fund(f frame, payer, provider string) *fund {
	if !f.IsFund() {
		return nil
	}
	out := &fund{Frame: f, OfCompany: provider != "", filter: url.Values{"payer": {payer}, "provider": {provider}}}
	out.Claims, _ = v.monthlyClaims(f, "payer", payer, "provider", provider) // the page has the gap
	agreed := newer(v, api.GetAgreements, stale("payer", payer, "provider", provider, "limit", decimalText(fundRows)))
	out.Agreements, out.Partial = agreed.Agreements, agreed.Next != ""
	if f.ShowsGateways() {
		out.Agreements = slices.DeleteFunc(out.Agreements, func(a api.Agreement) bool { return !a.Monthly })
	}
	slices.SortStableFunc(out.Agreements, func(a, b api.Agreement) int { return cmp.Compare(fullness(b), fullness(a)) })
	switch {
	case payer != "":
		out.Balance = read(v, api.GetPayerPosition.Of(payer), stale()).Balance
	case provider == "" && f.Reader.Everything:
		out.readBalance(v)
	}
	if f.ShowsGateways() && len(out.Agreements) == 0 && !out.Partial {
		return nil
	}
	return out
}

// readBalance adds up the money of the payers. Beside gateways, only those with an agreement for claims count.
func (d *fund) readBalance(v *visit) {
	list := allowed(v, api.GetPayers, stale("limit", decimalText(fundRows)))
	d.Partial = d.Partial || list.Next != ""
	d.Balance = "0"
	for _, p := range list.Payers {
		if !d.Frame.ShowsGateways() || slices.ContainsFunc(d.Agreements, func(a api.Agreement) bool { return a.Payer == p.Payer }) {
			d.Balance = total(d.Balance, p.Balance)
		}
	}
}

// HasEnded reports whether the last line of an agreement is over.
func (frame) HasEnded(a api.Agreement) bool { return hasEnded(a) }

func hasEnded(a api.Agreement) bool {
	return slices.ContainsFunc(a.Warnings, func(w api.AgreementWarning) bool { return w.Kind == api.Ended })
}

// fullness orders agreements by the used share of their ceiling.
func fullness(a api.Agreement) float64 {
	switch {
	case hasEnded(a):
		return -2
	case a.Ceiling == "":
		return -1
	}
	return float(a.Used) / max(float(a.Ceiling), 1)
}

// ceilings add up the agreements that have not ended.
type ceilings struct {
	Ceiling, Remaining string // empty if none has a ceiling
	Unlimited          int
}

// Ceilings returns those sums.
func (d *fund) Ceilings() (sum ceilings) {
	for _, a := range d.Agreements {
		switch {
		case hasEnded(a):
		case a.Ceiling == "":
			sum.Unlimited++
		default:
			sum.Ceiling, sum.Remaining = total(sum.Ceiling, a.Ceiling), total(sum.Remaining, a.Remaining)
		}
	}
	return sum
}

// Fullest returns the agreements that the first page lists.
func (d *fund) Fullest() []api.Agreement { return d.Agreements[:min(len(d.Agreements), ceilingsShown)] }

// OfVerifier reports whether the part is about verdicts. A verifier has no money in the fund, and may not read its balance.
func (d *fund) OfVerifier() bool { return d.Balance == "" && !d.OfCompany }

// Unpaid returns the parts of the owed amount that are still on their way to the companies; see [api.ClaimAmounts].
func (frame) Unpaid(t api.ClaimTotals) string {
	return total(t.Amounts.Unfunded, t.Amounts.Held, t.Payable, t.Amounts.Sent)
}

// Sentence answers the first question of the reader, or is empty if the claims are unknown.
func (d *fund) Sentence() string {
	f, all := d.Frame, d.Claims.Overview
	if all == nil {
		return ""
	}
	unpaid := f.Unpaid(all.ClaimTotals)
	switch {
	case len(all.Months) == 0:
		return "There is no claim yet."
	case f.Some(unpaid) && !d.OfVerifier():
		return "The fund still owes " + f.Amount(unpaid) + "."
	case f.Some(all.Amounts.Open):
		return "Claims of " + f.Amount(all.Amounts.Open) + " wait for a verdict."
	case all.Undecided > 0:
		return f.Count(all.Undecided, "claim") + " " + phrase.Verb(uint64(all.Undecided), "is", "are") + " not decided yet."
	case d.OfVerifier():
		return "Every claim has its verdict."
	case f.Some(all.Amounts.Paid):
		return "The fund has paid " + f.Amount(all.Amounts.Paid) + ", and owes nothing."
	}
	return "The fund owes nothing."
}

// Months returns the months that the page shows, the newest first.
func (d *fund) Months() []api.MonthTotals {
	if d.Claims.Overview == nil {
		return nil
	}
	all := d.Claims.Overview.Months
	return all[:min(len(all), monthsShown)]
}

// ClaimsOf returns the address of the claims of a month, or of all months.
func (d *fund) ClaimsOf(month string) string {
	if month != "" && d.OfCompany && len(d.Agreements) == 1 {
		return d.Frame.Link("/claims/" + d.Agreements[0].Name() + "/" + month)
	}
	query := maps.Clone(d.filter)
	query.Set("month", month)
	return d.Frame.Link("/claims?" + query.Encode())
}

const monthLayout = "2006-01"

// MonthName writes a month such as 2026-11 in words.
func (frame) MonthName(month string) string {
	first, err := time.Parse(monthLayout, month)
	if err != nil {
		return month
	}
	return first.Format("January 2006")
}

// Chart draws the money of the year up to the newest claim. A month without a claim keeps its place.
func (d *fund) Chart() template.HTML {
	f, months := d.Frame, d.Months()
	if len(months) == 0 {
		return ""
	}
	newest, err := time.Parse(monthLayout, months[0].Month)
	if err != nil {
		return ""
	}
	const fewest = 6 // a single bar would be a block
	var list []bar
	for ago := monthsShown - 1; ago >= 0; ago-- {
		first := newest.AddDate(0, -ago, 0)
		one := bar{name: first.Format("Jan"), title: first.Format("January 2006") + ": no claim"}
		if i := slices.IndexFunc(months, func(m api.MonthTotals) bool { return m.Month == first.Format(monthLayout) }); i >= 0 {
			a, unpaid := months[i].Amounts, f.Unpaid(months[i].ClaimTotals)
			one.title = first.Format("January 2006") + ": " + f.Amount(a.Paid) + " paid, " + f.Amount(unpaid) + " still owed"
			one.class, one.value = "s4", float(a.Paid)
			one.above = []bar{{class: "s2", value: float(unpaid)}, {class: "s1", value: float(a.Rehearsed)}, {class: "s0", value: float(a.Open)}}
		} else if len(list) == 0 && ago >= fewest {
			continue
		}
		list = append(list, one)
	}
	return bars(list, 150, "Paid, owed and unverified money by month of delivery. The table below has the figures.", f.axis)
}
