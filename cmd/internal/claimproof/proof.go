// Package claimproof verifies the proof of a claim without a network, and describes it.
//
// The proof is one JSON file. It has the receipts of the claim in bundles, the signed readings, and the samples.
// [Verify] checks the links between them as for a walk, and computes all figures from the receipts.
package claimproof

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/treasury"
)

// Format is the value of the member "format" in the file.
const Format = "tallyvault claim v1"

// MaxFile bounds the file, and the page that contains it.
const MaxFile = 1 << 30

// File is the proof of a claim.
type File struct {
	Format string `json:"format"`
	Claim  string `json:"claim"`
	// Units are those of the markets. Nobody has signed them, so those of the genesis come first.
	Units    map[string]string     `json:"units"`
	Bundles  []api.Bundle          `json:"bundles"`
	Commands []api.SignedCommand   `json:"commands"`
	Readings []receipt.ReadingText `json:"readings"`
	Samples  []*claim.Sample       `json:"samples"`
	// More has the receipts that the verifier of v1.1.1 would refuse or misread. That one ignores the member.
	More []api.Bundle `json:"more,omitempty"`
}

// Is reports whether a file begins like the proof of a claim, also after another program has indented it.
func Is(file []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(file), []byte("{")) && bytes.Contains(file[:min(len(file), 100)], []byte(`"tallyvault claim v`))
}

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
	var f File
	if err := json.Unmarshal(file, &f); err != nil {
		return Report{}, fmt.Errorf("the proof is damaged or cut short: %w", err)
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
	if c.walked, err = (receipt.Walk{Commands: f.Commands, Readings: f.Readings}).Follow(c.linked); err != nil {
		return Report{}, err
	}
	g := cmp.Or(v.Genesis, &genesis.Signed{})
	for _, m := range g.Markets {
		if _, named := f.Units[m.Market]; named {
			f.Units[m.Market] = m.Unit
		}
	}
	c.Claim = claimview.Proven(name, c.books.Markets(name), c.payments, func(market string) string { return cmp.Or(f.Units[market], "units") })
	c.Unexplained = unexplained(c.Claim.Amounts)
	err = c.addSamples(g, f.Samples)
	return c.Report, err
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
// ceiling. They are no part of the walk, so none may be a settlement of the claim itself.
func (c *checker) addMore(p receipt.Proven) bool {
	switch b := p.Body.(type) {
	case *fsm.WithdrawalReceipt:
		return c.addPayment(b)
	case *fsm.ThresholdReceipt:
		if d, account, returns := claim.ReturnIn(p.Leaf, b); returns {
			return account == c.account() && c.payments.Return(d)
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
