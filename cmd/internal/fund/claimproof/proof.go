// Package claimproof verifies the proof of a claim without a network, and describes it.
//
// The proof is one JSON file. It has the receipts of the claim in bundles, the signed readings, the samples, and the seals.
// [Verify] checks the links between them as for a walk, and computes all figures from the receipts. A bundle shows that
// its receipts are genuine, but anybody can take one out. Only the seals of enough nodes show that none is missing.
package claimproof

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"

	"github.com/go-json-experiment/json"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/treasury"
)

// Report has the facts that a proof shows.
type Report struct {
	Claim     api.Claim `json:"claim"`
	Readings  int       `json:"readings"`
	Signed    int       `json:"signed"` // readings whose signature was verified; the committee vouches for the others
	Oracles   []string  `json:"oracles"`
	Samples   []Drawn   `json:"samples"`
	Unsampled int       `json:"unsampled"` // readings that no sample could have drawn
	// Unexplained is the part of the payments that no release in the proof covers, in minor units.
	Unexplained string `json:"unexplained,omitempty"`
	Completeness
	Gaps     Gaps     `json:"gaps,omitzero"`
	Warnings []string `json:"warnings,omitempty"` // about its units
	Visits   Visits   `json:"visits"`

	walked    receipt.Walked
	agreement *fsm.ThresholdReceipt // its version at the last settlement
}

// checker adds the receipts of a proof, in the order of their leaves.
type checker struct {
	Report
	books    claim.Memory
	name     claim.Name
	newest   *fsm.ThresholdReceipt // version of the agreement so far
	linked   []receipt.Proven
	payments claim.Payments
}

// Verify checks all parts of a proof, and that they belong together. The error is about the first contradiction.
func Verify(v *receipt.Verifier, file []byte) (Report, error) {
	// Package encoding/json would take "Units" for "units", and so verify other values than a browser shows.
	var f File
	if err := json.Unmarshal(file, &f); err != nil {
		return Report{}, fmt.Errorf("the proof is corrupt or truncated: %w", err)
	}
	name, err := claim.ParseName(f.Claim)
	if f.Format != Format {
		err = fmt.Errorf("its format is %.40q, and this release reads %q", f.Format, Format)
	}
	if err != nil {
		return Report{}, err
	}
	c := checker{name: name}
	if err := c.addBundles(v, f); err != nil {
		return Report{}, err
	}
	if c.Completeness, err = checkSeals(v, &f, name); err != nil {
		return Report{}, err
	}
	if c.walked, err = (receipt.Walk{Commands: f.Commands, Readings: f.Readings}).Follow(c.linked); err != nil {
		return Report{}, err
	}
	g := cmp.Or(v.Genesis, &genesis.Signed{})
	units := c.unitsOf(g, &f)
	c.Claim = claimview.Proven(name, c.books.Markets(name), c.payments, func(market string) string { return units[market] })
	c.Claim.Amounts.Recovered = claimview.Recovered(c.Claim.Amounts, c.uncollected())
	c.Unexplained = unexplained(c.Claim.Amounts)
	if err := c.addSamples(g, f.Samples); err != nil {
		return Report{}, err
	}
	c.Gaps = c.findGaps(f.Samples)
	return c.Report, nil
}

// uncollected returns the sum of the claim's corrections whose last receipt is their opening.
func (c *checker) uncollected() *big.Int {
	last := map[string]*fsm.DisputeReceipt{}
	for _, p := range c.linked {
		if r, is := p.Body.(*fsm.DisputeReceipt); is {
			last[fsm.NumberKey(r.Market, r.Dispute)] = r
		}
	}
	sum := new(big.Int)
	for _, r := range last {
		if _, corrects := claim.CorrectedClaim(&c.books, r); corrects && r.Status == fsm.DisputeOpen {
			sum.Add(sum, r.Gross.Big())
		}
	}
	return sum
}

// unexplained returns the part of the payments that the releases do not cover, or "".
func unexplained(a api.ClaimAmounts) string {
	short := decimal.MustSum(a.Sent, a.Paid)
	if short.Sub(short, decimal.MustSum(a.Released)).Sign() <= 0 {
		return ""
	}
	return short.String()
}

// addBundles adds the receipts of both members, in the order of their leaves.
func (c *checker) addBundles(v *receipt.Verifier, f File) error {
	list, err := verifyAll(v, f.Bundles)
	if err != nil {
		return err
	}
	more, err := verifyAll(v, f.More)
	if err != nil {
		return err
	}
	for next := uint64(0); len(list)+len(more) > 0; {
		from, add := &list, c.add
		if len(list) == 0 || len(more) > 0 && more[0].Leaf < list[0].Leaf {
			from, add = &more, c.addMore
		}
		p := (*from)[0]
		*from = (*from)[1:]
		if p.Leaf < next || !add(p) {
			return fmt.Errorf("the receipt in leaf %d is there twice, or does not belong to claim %s", p.Leaf, c.name)
		}
		next = p.Leaf + 1
	}
	return nil
}

func verifyAll(v *receipt.Verifier, bundles []api.Bundle) (all []receipt.Proven, err error) {
	for _, b := range bundles {
		list, err := v.VerifyBundle(b)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return all, nil
}

// addMore is add for the further receipts: transfers that came back, and the history of units that waited above a
// ceiling. They are no part of the walk, so none may be about a settlement of the claim itself. A seal does not
// say in which member a receipt is, and moving it here must hide nothing.
func (c *checker) addMore(p receipt.Proven) bool {
	switch b := p.Body.(type) {
	case *fsm.WithdrawalReceipt:
		return c.addPayment(b)
	case *fsm.ThresholdReceipt:
		if d, account, returns := claim.ReturnIn(p.Leaf, b); returns {
			return account == c.account() && c.payments.Return(d)
		}
		if b.Command == fsm.TypeSetAgreement.String() {
			return false
		}
	case *fsm.ReleaseReceipt:
		return false
	case *fsm.DisputeReceipt:
		if c.books.Terms(b.Market, b.Settlement).Name == c.name {
			return false
		}
	case *fsm.NoticeReceipt:
		if claim.CutTerms(&c.books, b).Name == c.name {
			return false
		}
	case *fsm.SettlementReceipt:
		if b.Payer != c.name.Payer || b.Provider != c.name.Provider || claim.MonthOf(b.ToMeasuredAt) == c.name.Month {
			return false
		}
	}
	claim.Add(&c.books, p.Leaf, p.Body)
	return true
}

func (c *checker) account() string { return string(treasury.Provider(c.name.Provider)) }

// add reports whether a receipt can belong to the claim. The walk checks the links of releases and disputes.
func (c *checker) add(p receipt.Proven) bool {
	switch b := p.Body.(type) {
	case *fsm.ThresholdReceipt:
		c.newest = b
		return b.Command == fsm.TypeSetAgreement.String() && b.Fact("agreement") == c.name.Pair()
	case *fsm.WithdrawalReceipt:
		return c.addPayment(b)
	case *fsm.SettlementReceipt:
		if c.name != (claim.Name{Payer: b.Payer, Provider: b.Provider, Month: claim.MonthOf(b.ToMeasuredAt)}) {
			return false
		}
		if c.books.Terms(b.Market, b.Settlement).Meter == "" { // the second receipt only brings the payer's money
			c.linked, c.agreement = append(c.linked, p), c.newest
		}
	case *fsm.NoticeReceipt:
		if b.Fact("agreement") != c.name.Pair() {
			return false
		}
		if claim.CutTerms(&c.books, b).Name == c.name { // others state the waiting units of an earlier month
			c.linked = append(c.linked, p)
		}
	default:
		c.linked = append(c.linked, p)
	}
	claim.Add(&c.books, p.Leaf, p.Body)
	return true
}

func (c *checker) addPayment(b *fsm.WithdrawalReceipt) bool {
	for part := 1; part <= claim.MaxParts; part++ {
		if slices.Contains(c.name.PaymentIDs(part), b.Withdrawal) && b.Account == c.account() {
			c.payments.Record(part, b)
			return true
		}
	}
	return false
}
