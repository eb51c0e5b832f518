package claimview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Complete checks the numbers of a node's answer. If the node is of v1.1.1, it adds the members that paying and lists need:
// the owed and sent amounts, and the next part. Such a node states an overpayment as a negative payable amount.
func Complete(c api.Claim) (api.Claim, error) {
	if err := CheckAmounts(c.Amounts); err != nil {
		return c, fmt.Errorf("reading the amounts of claim %s: %w", c.Name(), err)
	}
	payable, err := decimal.Int(c.Payable)
	if err != nil {
		return c, fmt.Errorf("reading the payable amount of claim %s: %w", c.Name(), err)
	}
	setPayable(&c, payable)
	if c.Amounts.Owed == "" {
		if err := completeAmounts(&c.Amounts, c.Payments); err != nil {
			return c, fmt.Errorf("reading the payments of claim %s: %w", c.Name(), err)
		}
	}
	c.Results = slices.Clone(c.Results)
	for i := range c.Results {
		if err := CompleteResults(&c.Results[i]); err != nil {
			return c, fmt.Errorf("reading the results of claim %s: %w", c.Name(), err)
		}
	}
	c.NextPart = max(c.NextPart, 1)
	for _, p := range c.Transfers() {
		c.NextPart = max(c.NextPart, p.Part+1)
	}
	return c, nil
}

// completeAmounts adds the owed and the sent amount.
func completeAmounts(a *api.ClaimAmounts, payments []api.ClaimPayment) error {
	var amounts []string
	for _, p := range payments {
		if p.State != treasury.Paid.String() && p.State != treasury.Recalled.String() {
			amounts = append(amounts, p.Amount)
		}
	}
	sent, err := decimal.Sum(amounts...)
	if err != nil {
		return err
	}
	a.Sent = sent.String()
	a.Owed = difference(a.Accepted, a.Refunded).String()
	return nil
}

// CompleteResults adds the owed part. An older node also states only the difference of the cut and the added units.
func CompleteResults(r *api.ClaimResults) error {
	if r.Owed != (api.ClaimPart{}) {
		return nil
	}
	owed, err := MeasureOf(r.Accepted)
	if err != nil {
		return err
	}
	refunded, err := MeasureOf(r.Refunded)
	if err != nil {
		return err
	}
	owed.Add(refunded.Negative())
	beyond, err := MeasureOf(r.Beyond)
	if err != nil {
		return err
	}
	if beyond.Units.Sign() < 0 {
		r.Added = Part(beyond.Negative())
	} else {
		r.Cut = r.Beyond
	}
	r.Owed = PartOrZero(owed)
	return nil
}

// MeasureOf is the inverse of [Part].
func MeasureOf(p api.ClaimPart) (*claim.Measure, error) {
	m := new(claim.Measure)
	if p == (api.ClaimPart{}) {
		return m, nil
	}
	whole, fraction, _ := strings.Cut(p.Units, ".")
	steps, err := decimal.Int(whole + fraction + strings.Repeat("0", max(claim.Decimals-len(fraction), 0)))
	if err != nil || len(fraction) > claim.Decimals {
		return nil, fmt.Errorf("%.40q is no number of units", p.Units)
	}
	amount, err := decimal.Int(p.Amount)
	if err != nil {
		return nil, err
	}
	m.Units.Set(steps)
	m.Value.Mul(amount, claim.Scale(0))
	return m, nil
}
