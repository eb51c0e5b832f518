package review

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// A claimPayment is a row of a payout under the reference of a claim.
type claimPayment struct {
	fsm.PayoutRow
	position int // among all rows
	month    claim.Month
}

// checkClaims compares the payments of claims with the figures of two nodes. A node states them only when its index
// has reached its state.
func (r *reviewer) checkClaims(ctx context.Context, rows []fsm.PayoutRow) (found []payouts.Finding, err error) {
	var all []claimPayment
	for i, row := range rows {
		if month, isClaim := payouts.MonthOf(payouts.Normal(row.Reference)); isClaim && row.IsUnrequested() {
			all = append(all, claimPayment{row, i, month})
		}
	}
	for _, ofMonth := range words.GroupBy(all, func(p claimPayment) claim.Month { return p.month }) {
		query := url.Values{"month": {ofMonth[0].month.String()}, "limit": {"1000"}}
		if provider, is := strings.CutPrefix(ofMonth[0].Account, string(treasury.Provider(""))); is && len(ofMonth) == 1 {
			query.Set("provider", provider)
		}
		byNode, err := readClaimsTwice(ctx, r.Node, query)
		if err != nil {
			return nil, fmt.Errorf("requesting the claims of %s from two nodes: %w", ofMonth[0].month, err)
		}
		for _, p := range ofMonth {
			found = append(found, p.compare(byNode, r.money()))
		}
	}
	return found, nil
}

// readClaimsTwice returns the claims that each of two nodes states.
func readClaimsTwice(ctx context.Context, node *client.Client, query url.Values) (byNode [][]api.Claim, err error) {
	for {
		pages, err := client.ReadFromTwo(ctx, node, api.GetClaims, query)
		if err != nil {
			return nil, err
		}
		if byNode == nil {
			byNode = make([][]api.Claim, len(pages))
		}
		for i := range min(len(pages), len(byNode)) {
			for _, answer := range pages[i].Claims {
				c, err := claimview.Complete(answer)
				if err != nil {
					return nil, err
				}
				byNode[i] = append(byNode[i], c)
			}
		}
		if pages[0].Next == "" || pages[0].Next == query.Get("after") {
			return byNode, nil
		}
		query.Set("after", pages[0].Next)
	}
}

// compare holds the payment back if one node's figures do not allow it. Otherwise it describes the claim.
func (p claimPayment) compare(byNode [][]api.Claim, money phrase.Money) payouts.Finding {
	var allowed, held []payouts.Finding
	for _, claims := range byNode {
		if f := p.check(claims, money); f.Holds {
			held = append(held, f)
		} else {
			allowed = append(allowed, f)
		}
	}
	if len(held) == 0 {
		return allowed[0]
	}
	if len(allowed) > 0 {
		held[0].Next = "Another node states other figures. If they still differ in a minute, report that to their operators. " + held[0].Next
	}
	return held[0]
}

func (p claimPayment) check(claims []api.Claim, money phrase.Money) payouts.Finding {
	f := payouts.Finding{Row: p.position, Holds: true}
	i := slices.IndexFunc(claims, func(c api.Claim) bool { return p.partOf(c) > 0 })
	if i < 0 {
		f.Cause = fmt.Sprintf("the reference %s is that of a claim, but of none of %s", quoted.Text(p.Reference), quoted.Text(p.Account))
		f.Next = "Use another reference, or pay a claim with tallyvault claim pay."
		return f
	}
	c := claims[i]
	f.Next = "Take the command back if it is posted, and see what is due: tallyvault claim show " + phrase.Quote(c.Name())
	if f.Cause = notNextPart(c, p.partOf(c)); f.Cause != "" {
		return f
	}
	if f.Cause = abovePayable(c, p.Amount, money); f.Cause != "" {
		return f
	}
	return p.describe(c, money)
}

// partOf returns the part of a claim that the row pays, or 0.
func (p claimPayment) partOf(c api.Claim) int {
	if p.Account != string(treasury.Provider(c.Provider)) {
		return 0
	}
	if n, part := claim.PaidBy(c.Payer, c.Provider, p.Reference); n.String() == c.Name() {
		return part
	}
	return 0
}

// notNextPart objects to any part but that after the highest recorded one. Two parts from one state would both pass the rules.
func notNextPart(c api.Claim, part int) string {
	if part == c.NextPart {
		return ""
	}
	return fmt.Sprintf("it pays part %d of claim %s, whose next part is %d", part, c.Name(), c.NextPart)
}

// abovePayable objects to a payment that would take the money of other claims.
func abovePayable(c api.Claim, amount fsm.Amount, money phrase.Money) string {
	if amount.Big().Cmp(decimal.MustSum(c.Payable)) <= 0 {
		return ""
	}
	return fmt.Sprintf("it pays %s for claim %s, which has only %s payable", money.Amount(amount.String()), c.Name(), money.Amount(c.Payable))
}

// describe names the claim of a payment, with its figures.
func (p claimPayment) describe(c api.Claim, money phrase.Money) payouts.Finding {
	a := c.Amounts
	figures := []string{money.Amount(a.Owed) + " owed", money.Amount(a.Paid) + " paid"}
	rest := decimal.MustSum(c.Payable)
	rest.Sub(rest, p.Amount.Big())
	for _, one := range []struct{ amount, title string }{
		{a.Sent, "sent"}, {a.SetOff, "set off"}, {a.Held, "held"}, {a.Fee, "fee"}, {rest.String(), "left payable"},
	} {
		if decimal.MustSum(one.amount).Sign() > 0 {
			figures = append(figures, money.Amount(one.amount)+" "+one.title)
		}
	}
	text := fmt.Sprintf("Claim %s, part %d, gets %s: %s", c.Name(), p.partOf(c), money.Amount(p.Amount.String()), strings.Join(figures, ", "))
	if slices.ContainsFunc(c.Returns, func(back api.ClaimPayment) bool { return back.Part == p.partOf(c)-1 }) {
		return payouts.Finding{Row: p.position, Cause: text + ". The part before CAME BACK, so confirm the account with the company first"}
	}
	return payouts.Finding{Row: p.position, Informs: true, Cause: text, Figures: []screen.Fact{
		{Label: "Claim", Value: fmt.Sprintf("%s, part %d", quoted.Name(c.Name()), p.partOf(c))},
		{Label: "Claimed", Value: money.Amount(a.Claimed)},
		{Label: "Struck out", Value: money.Amount(a.Struck)},
		{Label: "Balance", Value: strings.Join(figures, ", ")},
	}}
}

// reportClaim shows the figures of a lone claim as a table, and returns the other findings. Several claims keep a line each.
func (r *reviewer) reportClaim(found []payouts.Finding) (others []payouts.Finding) {
	if len(found) != 1 || found[0].Figures == nil {
		return found
	}
	r.reported = append(r.reported, screen.Section{Facts: found[0].Figures})
	return nil
}
